package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class BackupCommandTest {
  @TempDir
  private Path folder;

  /** Splits a command line, in which {@code @} stands for the test's folder. */
  private String[] words(String line) {
    return Stream.of(line.split(" ")).map(word -> word.replace("@", folder + "/")).toArray(String[]::new);
  }

  private static boolean knowsABackup(RunningNode node) throws Exception {
    String metrics = node.ask("/metrics");
    assertTrue(metrics.contains("\nnokv_backup_age_millis "), metrics);
    return !metrics.contains("\nnokv_backup_age_millis -1");
  }

  @Test
  void backupsOfARunningNodeAreListedVerifiedAndCountForItsMetric() throws Exception {
    try (var node = new RunningNode(folder.resolve("data"))) {
      String at = " -Dbackup_upload.staging_directory=@staging -Dmetrics.listen_addr=" + node.address();
      node.store().put(new byte[] {1}, new byte[0]);
      assertFalse(knowsABackup(node));
      InProcessLauncher.run(words("backup --to file://@all/single" + at));
      Await.until("the metric has the backup", () -> knowsABackup(node));
      for (byte key = 2; key <= 3; key++) {
        node.store().put(new byte[] {key}, new byte[0]);
        InProcessLauncher.run(words("backup --keep 14d --to @all/series" + at));
      }
    }
    try (var node = new RunningNode(folder.resolve("data"))) {
      Await.until("the metric has it after a restart", () -> knowsABackup(node));
    }
    String listed = InProcessLauncher.run(words("backup list @all"));
    assertTrue(listed.matches("(?s).*series/000001 +full .*series/000002 +incremental .*single +full .*"), listed);
    InProcessLauncher.run(words("backup verify file://@all --json"));
    Files.delete(folder.resolve("all/series/000002/000001.sst"));
    var ended = InProcessLauncher.call(words("backup verify @all"));
    assertEquals(1, ended.code());
    assertTrue(ended.out().contains("000002/000001.sst is missing"), ended.out());
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> all = Files.walk(folder)) {
      return all.sorted().toList();
    }
  }

  /** Method: each kind of output, for each name that a store has, and through links in both directions. */
  @Test
  void noOutputGoesAmongTheFilesOfAStore() throws IOException {
    InProcessLauncher.run(words("put a b --workdir @data"));
    InProcessLauncher.run(words("backup --to @data/backups/full --workdir @data"));
    Files.createSymbolicLink(folder.resolve("link"), folder.resolve("data/sst"));
    Files.createSymbolicLink(folder.resolve("data/wal"), Files.move(folder.resolve("data/wal"), folder.resolve("log")));
    var lines = new ArrayList<String>();
    for (String name : folder.resolve("data").toFile().list()) {
      if (!name.equals("backups")) lines.add("export --workdir @data --rdb @data/" + name);
    }
    for (String path : List.of("@link/b", "@data/wal/b", Path.of("").toAbsolutePath().relativize(folder) + "/link")) {
      lines.add("backup --workdir @data --to " + path);
    }
    lines.addAll(List.of("backup --workdir @data --to file://@data/sst/b", "export --workdir @data --to @data/sst/b",
        "backup --workdir @data --to file://@b -Dbackup_upload.staging_directory=@data/vlog",
        "restore @data/backups/full --workdir @data/sst/b"));
    List<Path> before = files();
    for (String line : lines) {
      assertTrue(InProcessLauncher.fail(2, words(line)).contains("for its own files"), line);
      assertEquals(before, files(), line);
    }
    try (var node = new RunningNode(folder.resolve("data"))) {
      Path inside = folder.resolve("data/sst/b");
      assertThrows(InvalidArgumentException.class, () -> node.store().backup(inside, 0, bytes -> {}));
      assertThrows(InvalidArgumentException.class, () -> node.store().checkpoint(inside));
      InProcessLauncher.fail(2, words("backup --keep 1d --to @data/sst/b -Dmetrics.listen_addr=" + node.address()));
      assertFalse(Files.exists(inside));
    }
  }

  @Test
  void aTildeMeansTheHomeDirectoryInEveryLocation() {
    String home = System.getProperty("user.home");
    String here = "~/" + Path.of(home).relativize(folder) + "/";
    assumeTrue(Files.isDirectory(Path.of(home)) && !Files.isSymbolicLink(Path.of(home)));
    InProcessLauncher.run(words("put a b --workdir @data"));
    for (String line : List.of("backup --to ~full --workdir @data", "backup --after ~full --to ~next --workdir @data",
        "backup verify ~full", "restore ~full ~next --workdir @restored", "export --to ~tables --workdir @data",
        "ingest --from ~tables --workdir @ingested", "export --rdb ~dump --workdir @data")) {
      InProcessLauncher.run(words(line.replace("~", here)));
    }
    for (String name : List.of("next", "tables", "dump")) assertTrue(Files.exists(folder.resolve(name)), name);
  }

  @Test
  void theBackupOfAnotherStoreIsNotContinuedAlsoIfAllItsEntriesExpire() {
    String keep = " -Dtxn.keep_versions=1h --workdir @";
    for (String line : List.of("put own 1" + keep + "data", "put cached 1 --ttl 1h" + keep + "other",
        "backup --to @full" + keep + "other", "put own 2" + keep + "data")) {
      InProcessLauncher.run(words(line));
    }
    String errors = InProcessLauncher.call(words("backup --after @full --to @no" + keep + "data")).errors();
    assertTrue(errors.contains("another store"), errors);
  }

  /** Method: the copy has all older versions of the original, and its own write lies between two of the original's. */
  @ParameterizedTest
  @ValueSource(strings = {"put original 1", "put original 1 --ttl 5s", "delete base"})
  void aCopyOfAStoreDoesNotContinueALaterBackupOfTheOriginal(String write) {
    String keep = " -Dtxn.keep_versions=1000h --workdir @";
    for (String line : List.of("put kept 1" + keep + "data", "put base 1" + keep + "data",
        "backup --to @first" + keep + "data", "restore @first" + keep + "copy")) {
      InProcessLauncher.run(words(line));
    }
    try (KvStore copy = NoKV.options().directory(folder.resolve("copy")).set("txn.keep_versions", "1000h").open()) {
      copy.put(new byte[] {1}, new byte[0]);
      InProcessLauncher.run(words(write + keep + "data"));
      InProcessLauncher.run(words("backup --to @second" + keep + "data"));
      copy.put(new byte[] {2}, new byte[0]);
    }
    String errors = InProcessLauncher.call(words("backup --after @second --to @no" + keep + "copy")).errors();
    assertTrue(errors.contains("another store"), errors);
  }

  /** Method: the ingested entry is older than the end of the backup. */
  @Test
  void noIncrementalBackupMissesIngestedEntries() {
    String at = " --workdir @data -Dtxn.keep_versions=1h";
    for (String line : List.of("put old 1 --workdir @other", "export --to @tables --workdir @other", "put new 2" + at,
        "backup --to @before" + at, "ingest --from @tables" + at)) {
      InProcessLauncher.run(words(line));
    }
    assertTrue(InProcessLauncher.call(words("backup --after @before --to @no" + at)).errors().contains("ingested"));
    for (String line : List.of("backup --to @full" + at, "put later 3" + at, "backup --after @full --to @next" + at,
        "restore @full @next --workdir @restored", "get old --workdir @restored", "get later --workdir @restored")) {
      InProcessLauncher.run(words(line));
    }
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      backup                                     | missing --to
      backup --to @a --store-id x                | --store-id
      backup --to @a --keep 1d --after @b        | --after does not apply to --keep
      backup --to @a --keep 1d --workdir @none   | --keep needs a running node
      backup list @none                          | has no backups
      backup --workdir @a verify @b              | follow both words
      """)
  void aMistakeIsOneLine(String line, String expected) {
    String message = InProcessLauncher.fail(2, words(line));
    assertTrue(message.contains(expected), message);
  }
}
