package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.runtime.backup.BackupChain;
import nokv.service.Health;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An application has every state in its series, and goes on with a warning if no backup can be added. */
final class SeriesServiceTest {
  private final Environment.Owned threads = Environment.system(1, 64 << 20, new MetricRegistry());
  @TempDir
  private Path directory;

  @AfterEach
  void close() {
    threads.close();
  }

  private Node node(String name) {
    return Node.assemble(NodeConfig.embedded(directory.resolve(name).toString()), threads.environment(),
        PluginRegistry.installed());
  }

  private Path series() {
    return directory.resolve("series");
  }

  private boolean hasVersion(Node files, long version) {
    try {
      return BackupChain.read(files.vfs(), List.of(series().toString())).backups().getLast().to() > version;
    } catch (NoKVException e) {
      return false; // A backup is being written or replaced.
    }
  }

  @Test
  void anApplicationContinuesItsSeriesAfterARestart() {
    long[] versions = new long[2];
    try (Node files = node("unused")) {
      for (int start = 0; start < versions.length; start++) {
        try (KvStore store = NoKV.options().directory(directory.resolve("data")).services("backup-series")
            .set("backup_series.directory", series()).set("backup_series.interval", "50ms").open()) {
          long version = store.put(new byte[] {(byte) start}, new byte[0]);
          Await.until("the write is in the series", () -> hasVersion(files, version));
          versions[start] = version;
        }
      }
      assertEquals(1, BackupChain.read(files.vfs(), List.of(series().toString())).backups().stream()
          .filter(backup -> backup.from() == 0).count(), "full backups");
    }
    for (long at : new long[] {versions[1] - 1, 0}) {
      Path restored = directory.resolve("restored" + at);
      NoKV.restore(restored, List.of(series()), at);
      try (KvStore store = NoKV.open(restored)) {
        assertEquals(at == 0 ? 2 : 1, store.count(ColumnFamily.DEFAULT, KeyRange.ALL));
      }
    }
  }

  @Test
  void aSeriesWithoutADirectoryIsRefused() {
    String message = assertThrows(ConfigException.class,
        () -> NoKV.options().vfs("mem").services("backup-series").open()).getMessage();
    assertTrue(message.contains("backup_series.directory is missing"), message);
  }

  private SeriesService start(Node node) {
    var service = new SeriesService(node, series().toString(),
        node.config().with("backup_series", "interval", "50ms").options(new SeriesProvider()));
    service.started();
    return service;
  }

  private static void awaitWarning(SeriesService service, String text) {
    Await.until(text, () -> String.valueOf(service.health().reason()).contains(text));
    assertTrue(service.health().isReady());
  }

  @Test
  void aDirectoryThatIsNotItsOwnIsAWarningUntilThatIsMended() throws Exception {
    Path foreign = Files.writeString(Files.createDirectories(series()).resolve("notes"), "");
    try (Node first = node("first"); Node second = node("second")) {
      try (var service = start(first)) {
        awaitWarning(service, "is not empty");
        assertTrue(threads.environment().metrics().getGauges().containsKey("backup.series_age_millis"));
        Files.delete(foreign);
        Await.until("a backup is added", () -> service.health().equals(Health.OK));
        assertFalse(service.stats().isEmpty());
        try (var other = start(second)) {
          awaitWarning(other, "already");
        }
      }
      try (var other = start(second)) {
        awaitWarning(other, "another store");
      }
    }
  }
}
