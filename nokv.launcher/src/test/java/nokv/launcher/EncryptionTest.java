package nokv.launcher;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.NodeConfig;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Encryption at rest, as an operator uses it. */
@Tag("extended")
final class EncryptionTest {
  private static final String KEY = "5a".repeat(32);
  private static final String OTHER = "a5".repeat(32);
  private static final String PLAIN = "";
  private static final String SECRET = "secret";
  private static final String LARGE = SECRET.repeat(2000);

  @TempDir
  Path folder;

  /** Splits a command line, in which {@code @} stands for the test's folder. */
  private String[] arguments(String keys, String line) {
    String options = keys.isEmpty() ? "" : " -Dplugins.vfs=encrypted -Dencrypted.master_key=" + keys;
    return Stream.of((line + options).split(" ")).map(word -> word.replace("@", folder + "/")).toArray(String[]::new);
  }

  private String run(String keys, String line) {
    return InProcessLauncher.run(arguments(keys, line));
  }

  /** Creates {@code db} with data in a table, the value log and the log, {@code backup} and a checkpoint. */
  private void createStore(String key) {
    var options = NoKV.options().directory(folder.resolve("db")).set("engine.sync", "none");
    if (!key.isEmpty()) options.vfs("encrypted").set("encrypted.master_key", key);
    try (KvStore store = options.open()) {
      for (int i = 0; i < 100; i++) store.put((SECRET + i).getBytes(US_ASCII), SECRET.getBytes(US_ASCII));
      store.put("large".getBytes(US_ASCII), LARGE.getBytes(US_ASCII));
      store.checkpoint(folder.resolve("db/checkpoints/one"));
      store.backup(folder.resolve("backup"), 0, bytes -> {});
      store.put("last".getBytes(US_ASCII), SECRET.getBytes(US_ASCII));
    }
  }

  private Map<Path, String> files() throws IOException {
    var files = new TreeMap<Path, String>();
    try (var paths = Files.walk(folder)) {
      for (Path path : paths.filter(Files::isRegularFile).toList()) files.put(path, Files.readString(path, ISO_8859_1));
    }
    return files;
  }

  private void assertNoPlaintext() throws IOException {
    files().forEach((path, text) -> {
      assertTrue(text.isEmpty() || text.startsWith("nokv-enc"), path.toString());
      assertFalse(text.contains(SECRET), path.toString());
    });
  }

  private void assertWhole(String keys, String directory) {
    assertTrue(run(keys, "get large --workdir @" + directory).contains(LARGE));
    run(keys, "check --workdir @" + directory);
  }

  @Test
  void noKeyOrValueIsInAnyFileExceptAnExportForRedis() throws IOException {
    createStore(KEY);
    Path rdb = Files.writeString(folder.resolve("in.rdb"), "REDIS0010\0\u0001k\u0006secret\u00ff\0\0\0\0\0\0\0\0",
        ISO_8859_1);
    run(KEY, "import --rdb @in.rdb --workdir @db");
    Files.delete(rdb);
    run(KEY, "restore @backup --workdir @restored");
    run(KEY, "export --to @tables --workdir @db");
    run(KEY, "ingest --from @tables --workdir @ingested");
    for (String directory : List.of("restored", "ingested", "db/checkpoints/one")) assertWhole(KEY, directory);
    assertNoPlaintext();
    assertTrue(run(KEY, "export --rdb @out.rdb --workdir @db").contains("the file is not encrypted"));
    String exported = Files.readString(folder.resolve("out.rdb"), ISO_8859_1);
    assertTrue(exported.startsWith("REDIS") && exported.contains(SECRET));
  }

  @Test
  void theBackupOfAnEncryptedClusterIsPlainOnlyOnRequest() throws IOException {
    String settings = "plugins.vfs = encrypted\nencrypted { inner = mem, master_key = \"" + KEY + "\" }";
    try (var cluster = new ThreeMembers(folder, settings)) {
      String at = " --members " + cluster.members + " -Dbackup_upload.staging_directory=@staging";
      run(PLAIN, "put key " + SECRET + at);
      for (String to : List.of("@out/one", "file://@out/uploaded", "@out/series --keep 1d")) {
        String message = InProcessLauncher.fail(2, arguments(PLAIN, "backup --to " + to + at));
        assertTrue(message.contains("raft.plain_backups"), message);
        // The backup may have another key than the stores.
        run(OTHER, "backup --to " + to + at);
      }
      assertFalse(hasSecret("out") || hasSecret("staging"));
      run(PLAIN, "backup --to @plain -Draft.plain_backups=true" + at);
      assertTrue(hasSecret("plain"));
    }
  }

  private boolean hasSecret(String directory) throws IOException {
    try (var paths = Files.walk(folder.resolve(directory))) {
      for (Path path : paths.filter(Files::isRegularFile).toList()) {
        if (Files.readString(path, ISO_8859_1).contains(SECRET)) return true;
      }
    }
    return false;
  }

  @Test
  void aWrongOrMissingKeyIsNamedByEveryCommandAndChangesNothing() throws IOException {
    createStore(KEY);
    run(KEY, "export --to @tables --workdir @db");
    Map<Path, String> before = files();
    var lines = Stream.concat(
        Stream.of("repair", "check", "manifest", "vlog", "stats", "get large", "put a b", "checkpoint --name two",
            "backup --to @new", "export --to @new", "export --rdb @new", "ingest --from @tables")
            .map(command -> command + " --workdir @db"),
        Stream.of("restore @backup --workdir @new", "ingest --from @tables --workdir @new"));
    for (String line : lines.toList()) {
      String wrong = InProcessLauncher.fail(2, arguments(OTHER, line));
      assertTrue(wrong.startsWith("nokv: wrong encryption key: " + folder), line + ": " + wrong);
      String missing = InProcessLauncher.fail(2, arguments(PLAIN, line));
      assertTrue(missing.startsWith("nokv: the encryption key is missing: " + folder), line + ": " + missing);
      assertEquals(before, files(), line);
    }
  }

  @Test
  void aPlainStoreIsConvertedGetsAnotherKeyAndIsDecrypted() throws IOException {
    createStore(PLAIN);
    assertTrue(InProcessLauncher.fail(2, arguments(KEY, "put a b --workdir @db")).contains("encryption convert"));
    assertEquals(1, InProcessLauncher.call(arguments(KEY, "encryption status --workdir @db")).code());
    run(KEY, "restore @backup --workdir @restored");
    run(KEY, "encryption convert --workdir @db");
    run(KEY, "encryption convert --workdir @backup");
    assertNoPlaintext();
    assertWhole(KEY, "restored");

    run(OTHER + "," + KEY, "put a b --workdir @db");
    assertTrue(InProcessLauncher.fail(2, arguments(OTHER, "repair --workdir @db")).contains("wrong encryption key"));
    run(OTHER + "," + KEY, "encryption rekey --workdir @db");
    run(OTHER, "encryption status --workdir @db");
    assertWhole(OTHER, "db/checkpoints/one");

    run(OTHER, "encryption remove --workdir @db");
    assertWhole(PLAIN, "db");
    assertTrue(run(PLAIN, "get last --workdir @db").contains(SECRET));
  }

  @ParameterizedTest
  @ValueSource(strings = {"dump.rdb", "dump.rdb.part-7"})
  void aStoreWithAFileOfSaveDoesNotPassForEncrypted(String name) throws IOException {
    createStore(KEY);
    Files.writeString(folder.resolve("db").resolve(name), "REDIS0012" + LARGE);
    assertEquals(1, InProcessLauncher.call(arguments(KEY, "encryption status --workdir @db")).code());
    assertTrue(InProcessLauncher.fail(2, arguments(KEY, "encryption convert --workdir @db")).contains(name));
  }

  @Test
  void statusSaysWhatItHasLookedAt() throws IOException {
    createStore(KEY);
    var ofStore = InProcessLauncher
        .call(arguments(KEY, "encryption status --workdir @db --config ../raft_config.example.json"));
    assertEquals(0, ofStore.code(), ofStore::toString);
    assertFalse(ofStore.toString().contains("cluster"), ofStore::toString);
    assertTrue(InProcessLauncher.fail(2, arguments(KEY, "encryption status --workdir s3://b/full")).contains("bucket"));
    // An interrupted decryption leaves such a copy.
    Files.writeString(folder.resolve("db/sst/000099.sst.converting"), LARGE);
    assertEquals(1, InProcessLauncher.call(arguments(KEY, "encryption status --workdir @db")).code());
  }

  @Test
  void aRunningNodeAnswersCommandsWithoutTheKeyAndIsNotConverted() {
    var config = NodeConfig.embedded(folder.resolve("db").toString()).with("encrypted", "master_key", KEY)
        .withPlugins(new NodeConfig.Plugins("encrypted", "vlog", "lsm", "local", "local", List.of()));
    try (var node = new RunningNode(config.with("metrics", "listen_addr", "127.0.0.1:0"))) {
      node.store().put("large".getBytes(US_ASCII), LARGE.getBytes(US_ASCII));
      String where = " --workdir @db -Dmetrics.listen_addr=" + node.address();
      assertTrue(run(OTHER, "get large" + where).contains(LARGE));
      run(KEY, "check" + where);
      run(KEY, "encryption status" + where);
      assertTrue(InProcessLauncher.fail(1, arguments(KEY, "encryption remove" + where)).contains("stop"));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 'x'})
  void aTableSurvivesTheLossOfOneKeyRecordAndRepairReportsThatOfBoth(int filler) throws IOException {
    createStore(KEY);
    Path table = files().keySet().stream().filter(path -> path.startsWith(folder.resolve("db/sst"))).findFirst()
        .orElseThrow();
    byte[] bytes = Files.readAllBytes(table);
    Arrays.fill(bytes, 0, 4096, (byte) filler);
    Files.write(table, bytes);
    run(KEY, "repair --workdir @db");
    assertTrue(run(KEY, "get secret7 --workdir @db").contains(SECRET));

    Arrays.fill(bytes, 4096, 4608, (byte) filler);
    Files.write(table, bytes);
    assertEquals(1, InProcessLauncher.call(arguments(KEY, "check --workdir @db")).code());
    var repair = InProcessLauncher.call(arguments(KEY, "repair --workdir @db"));
    assertEquals(1, repair.code(), repair::toString);
    run(KEY, "put a b --workdir @db");
    assertTrue(run(KEY, "get last --workdir @db").contains(SECRET));
    assertWhole(KEY, "db");
  }

  /** Method: destroy both key records of each kind of file, with zeros and with garbage. */
  @ParameterizedTest
  @ValueSource(strings = {"CURRENT", "MANIFEST-", "SYNCED-LOG", "SYNCED-MANIFEST", "RESERVE", "wal/", "sst/", "vlog/"})
  void repairFinishesAfterAnyFileHasLostItsKey(String kind) throws IOException {
    for (byte filler : new byte[] {0, 'x'}) {
      Path db = folder.resolve("db" + filler);
      var options = NoKV.options().directory(db).vfs("encrypted").set("encrypted.master_key", KEY)
          .set("engine.wal_segment_size", "64KiB").set("engine.reserve_size", "1MiB");
      List<byte[]> keys = List.of(new byte[1], new byte[2], new byte[3], new byte[4]);
      try (KvStore store = options.open()) {
        for (byte[] key : keys) {
          store.put(key, new byte[key.length % 2 * 10_000]);
          if (key.length == 2) store.checkpoint(folder.resolve("flushed" + filler));
        }
      }
      Files.write(db.resolve("RESERVE"), new byte[64 << 10]); // A store of this size has none.
      var damaged = files().keySet().stream().filter(path -> path.toString().startsWith(db + "/" + kind)).toList();
      assertFalse(damaged.isEmpty());
      var pages = new byte[8192];
      Arrays.fill(pages, filler);
      for (Path path : damaged) Files.write(path, pages, StandardOpenOption.WRITE);

      var repair = InProcessLauncher.call(arguments(KEY, "repair --workdir " + db));
      assertTrue(repair.out().contains("tables_kept"), repair::toString);
      run(KEY, "check --workdir " + db);
      try (KvStore store = options.open()) {
        long kept = keys.stream().filter(key -> store.get(key) != null).count();
        assertTrue(kept >= (kind.endsWith("/") ? 2 : 4), repair::toString);
        assertEquals(kept == 4 ? 0 : 1, repair.code(), repair::toString);
        store.put(new byte[5], new byte[10_000]);
      }
      files().forEach((path, text) -> assertFalse(damaged.contains(path) && text.startsWith("x"), path::toString));
    }
  }

  @Test
  void theStoreOfAnotherProgramStaysPlainAlthoughItsFilesHaveOurNames() throws IOException {
    createStore(PLAIN);
    Files.move(folder.resolve("backup"), folder.resolve("db/monday"));
    Path other = Files.createDirectory(folder.resolve("db/other"));
    var foreign = Stream.of("CURRENT", "MANIFEST-000000", "1.sst", "1.vlog", "1.wal").map(other::resolve).toList();
    for (Path path : foreign) Files.writeString(path, "foreign");
    run(KEY, "encryption convert --workdir @db");
    assertTrue(run(KEY, "encryption status --workdir @db").contains("other/CURRENT"));
    assertTrue(
        InProcessLauncher.fail(2, arguments(KEY, "encryption convert --workdir @db/other")).contains("no store"));
    for (Path path : foreign) {
      assertEquals("foreign", Files.readString(path, ISO_8859_1));
      Files.delete(path);
    }
    assertNoPlaintext();
  }
}
