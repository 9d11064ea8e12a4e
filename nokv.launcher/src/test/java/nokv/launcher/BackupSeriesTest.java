package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.List;
import nokv.api.ChangeOption;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.Backup;
import nokv.spi.BackupChain;
import nokv.spi.Environment;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a series grows only when the store changes, and has every state all the same. */
final class BackupSeriesTest {
  private static final byte[] KEY = {1};

  private final PluginRegistry plugins = PluginRegistry.installed();
  @TempDir
  private Path directory;

  private BackupSeries open(Node node) {
    BackupSeries.Copier copier = (to, after) -> {
      node.store().backup(Path.of(to), after == null ? 0 : Backup.read(node.vfs(), after).to(), bytes -> {});
      return Backup.read(node.vfs(), to);
    };
    var series = new BackupSeries(node.store(), node.vfs(), plugins.get(StorageEngineProvider.class, "lsm"), series(),
        copier, new PrintWriter(Writer.nullWriter()));
    node.vfs().createDirectories(series());
    series.open();
    return series;
  }

  private String series() {
    return directory.resolve("series").toString();
  }

  private List<Boolean> hasTables(Node node) {
    return BackupChain.numbered(node.vfs(), series()).stream()
        .map(backup -> !Backup.read(node.vfs(), backup).tables().isEmpty()).toList();
  }

  @Test
  void aStoreWhoseFirstBackupWasInterruptedDoesNotContinueTheSeriesOfAnother() {
    try (var threads = Environment.system(2, 256 << 20, new MetricRegistry());
        var first = Node.assemble(NodeConfig.embedded(directory.resolve("first").toString()), threads.environment(),
            plugins);
        var second = Node.assemble(NodeConfig.embedded(directory.resolve("second").toString()), threads.environment(),
            plugins)) {
      open(first).addBackup();
      first.vfs().delete(series() + "/000001/" + Backup.DESCRIPTOR);
      open(second).addBackup();
      assertThrows(InvalidArgumentException.class, () -> open(first));
    }
  }

  @Test
  void anIdleStoreAddsOneDirectoryHoweverLongItIsIdle() {
    long idle;
    try (var threads = Environment.system(2, 64 << 20, new MetricRegistry());
        var node = Node.assemble(NodeConfig.embedded(directory.resolve("data").toString()), threads.environment(),
            plugins)) {
      KvStore store = node.store();
      store.put(KEY, new byte[] {1});
      BackupSeries series = open(node);
      for (int i = 0; i < 2; i++) series.addBackup();
      long before = BackupChain.read(node.vfs(), List.of(series())).backups().getLast().to();
      series = open(node);
      series.addBackup();
      assertEquals(List.of(true, false), hasTables(node));
      idle = BackupChain.read(node.vfs(), List.of(series())).backups().getLast().to() - 1;
      assertTrue(idle >= before);

      store.put(KEY, new byte[] {2});
      store.feed("new", ColumnFamily.DEFAULT, KeyRange.ALL, ChangeOption.ONLY_NEW).close();
      series.addBackup();
      store.feed("new", ColumnFamily.DEFAULT, KeyRange.ALL).close();
      series.addBackup();
      assertEquals(List.of(true, false, true, false), hasTables(node));
    }
    for (long at : new long[] {idle, 0}) {
      Path restored = directory.resolve("restored" + at);
      NoKV.restore(restored, List.of(Path.of(series())), at);
      try (KvStore store = NoKV.open(restored)) {
        assertArrayEquals(new byte[] {(byte) (at == 0 ? 2 : 1)}, store.get(KEY));
        assertEquals(at == 0 ? 2 : 1, store.feeds().size());
      }
    }
  }
}
