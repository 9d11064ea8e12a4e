package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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
