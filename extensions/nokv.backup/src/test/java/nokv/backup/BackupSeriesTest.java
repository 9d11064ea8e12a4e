package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import nokv.api.ChangeOption;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import nokv.spi.VfsFiles;
import nokv.testkit.Await;
import nokv.testkit.StoredFiles;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a series grows only when the store changes, and has every state all the same. */
final class BackupSeriesTest {
  private static final byte[] KEY = {1};

  private final PluginRegistry plugins = PluginRegistry.installed();
  private final StringWriter output = new StringWriter();
  private Runnable afterCopy = () -> {};
  @TempDir
  private Path directory;

  private BackupSeries open(Node node) {
    return open(node, false);
  }

  /** @param cluster true = the store continues any backup, as a cluster does */
  private BackupSeries open(Node node, boolean cluster) {
    BackupSeries.Copier copier = (to, after) -> {
      node.store().backup(Path.of(to), after == null ? 0 : Backup.read(node.vfs(), after).to(), bytes -> {});
      afterCopy.run();
      return Backup.read(node.vfs(), to);
    };
    var series = new BackupSeries(node.store(), cluster, node.vfs(), plugins.get(StorageEngineProvider.class, "lsm"),
        series(), copier, output::append);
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

  private void with(String store, Consumer<Node> action) {
    try (var threads = Environment.system(2, 64 << 20, new MetricRegistry());
        var node = Node.assemble(NodeConfig.embedded(directory.resolve(store).toString())
            .with("txn", "keep_versions", "1h").with("engine", "wal_segment_size", "64KiB"), threads.environment(),
            plugins)) {
      action.accept(node);
    }
  }

  private void restore(String store, long at) {
    with(store,
        node -> Restore.run(node, false, List.of(series()), at, (name, bytes, step) -> step.accept(read -> {})));
  }

  private List<Integer> restoredKeys() {
    Path restored = directory.resolve("restored");
    NoKV.restore(restored, List.of(Path.of(series())));
    try (KvStore store = NoKV.open(restored)) {
      return store.stream(ColumnFamily.DEFAULT, KeyRange.ALL).map(entry -> (int) entry.key()[0]).toList();
    }
  }

  @Test
  void aStoreThatHasGoneBackContinuesNoLaterBackup() {
    long[] lost = new long[2];
    with("data", node -> {
      node.store().put(KEY, KEY);
      BackupSeries series = open(node);
      series.addBackup();
      node.store().checkpoint(directory.resolve("back"));
      node.store().put(new byte[] {2}, KEY);
      for (int i = 0; i < 2; i++) series.addBackup();
      lost[0] = BackupChain.read(node.vfs(), List.of(series())).backups().getLast().to();
    });
    // Before its first write, after it, and after one more start.
    for (int i = 0; i < 3; i++) {
      with("back", node -> {
        Await.until("the store's time has passed the backup", () -> Timestamp.of(node.store().now() - 2, 0) > lost[0]);
        assertThrows(SnapshotTooOldException.class,
            () -> node.store().backup(directory.resolve("mixed"), lost[0], bytes -> {}));
        lost[1] = node.store().put(new byte[] {3}, KEY);
      });
    }
    with("back", node -> open(node).addBackup());
    assertEquals(List.of(1, 3), restoredKeys());
    String between = assertThrows(InvalidArgumentException.class,
        () -> NoKV.restore(directory.resolve("between"), List.of(Path.of(series())), lost[1] - 1)).getMessage();
    assertTrue(between.contains("lack the state"), between);
  }

  /** Leaves a complete backup that was not acknowledged. */
  private void addBackupAndDie(Node node) {
    afterCopy = () -> {
      throw new CancellationException();
    };
    assertThrows(CancellationException.class, open(node, true)::addBackup);
    afterCopy = () -> {};
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFeedThatHasGoneBackShowsThatAClusterHas(boolean killed) {
    with("data", node -> {
      node.store().put(KEY, KEY);
      open(node, true).addBackup();
      node.store().checkpoint(directory.resolve("back"));
      node.store().put(new byte[] {2}, KEY);
      if (killed) addBackupAndDie(node);
      else open(node, true).addBackup();
    });
    with("back", node -> open(node, true).addBackup());
    assertTrue(output.toString().contains("because the store has gone back"), output::toString);
    assertEquals(List.of(1), restoredKeys());
  }

  @Test
  void aKillBeforeTheAcknowledgementIsNotTakenForAClusterThatHasGoneBack() {
    with("data", node -> {
      open(node, true).addBackup();
      for (byte key = 1; key <= 2; key++) {
        node.store().put(new byte[] {key}, KEY);
        addBackupAndDie(node);
      }
      // The same after a backup without changes.
      long end = Backup.read(node.vfs(), series() + "/000003").to();
      Backup.writeEmpty(node.vfs(), series() + "/000004", end, end);
      open(node, true).addBackup();
    });
    assertFalse(output.toString().contains("full backup"), output::toString);
    assertEquals(List.of(1, 2), restoredKeys());
  }

  @Test
  void aSeriesWithAnEmptyLastDescriptorIsRestoredUpToItAndContinuesWithoutAGap() {
    with("data", node -> {
      node.store().put(KEY, KEY);
      open(node).addBackup();
      long second = node.store().put(new byte[] {2}, KEY);
      addBackupAndDie(node);
      StoredFiles.replace(node.vfs(), series() + "/000002/" + Backup.DESCRIPTOR, new byte[0]);
      long end = Backup.read(node.vfs(), series() + "/000001").to() - 1;
      String early = directory.resolve("early").toString();
      String advice = assertThrows(CorruptException.class, () -> restore("early", 0)).getMessage();
      assertTrue(advice.contains("interrupted") && advice.contains("--at " + end), advice);
      assertThrows(NoKVException.class, () -> NoKV.restore(Path.of(early), List.of(Path.of(series())), second));
      restore("early", end);
      with("early", restored -> assertEquals(1, restored.store().count(ColumnFamily.DEFAULT, KeyRange.ALL)));
      open(node).addBackup();
    });
    assertFalse(output.toString().contains("full backup"), output::toString);
    assertEquals(List.of(1, 2), restoredKeys());
  }

  @Test
  void aDescriptorInTheEncodingOfAnotherFileSystemIsToldFromADamagedOne() {
    with("data", node -> {
      node.store().put(KEY, KEY);
      open(node).addBackup();
      String backup = series() + "/000001";
      String descriptor = backup + "/" + Backup.DESCRIPTOR;
      byte[] plain = VfsFiles.read(node.vfs(), descriptor, 1 << 20);
      StoredFiles.replace(node.vfs(), descriptor, Base64.getEncoder().encode(plain));
      String encoded = assertThrows(CorruptException.class, () -> Backup.read(node.vfs(), backup)).getMessage();
      assertTrue(encoded.contains("plugins.vfs"), encoded);
      StoredFiles.replace(node.vfs(), descriptor, Arrays.copyOf(plain, plain.length - 20));
      String cut = assertThrows(CorruptException.class, () -> Backup.read(node.vfs(), backup)).getMessage();
      assertTrue(cut.contains("is damaged") && !cut.contains("plugins.vfs"), cut);
    });
  }

  @ParameterizedTest
  @ValueSource(strings = {"delete 000001/000001.sst", "flip 000002/000001.sst", "delete 000002/BACKUP",
      "flip 000001/BACKUP"})
  void aSeriesThatCannotBeRestoredContinuesWithAFullBackup(String damage) {
    with("data", node -> {
      BackupSeries series = open(node);
      for (byte key = 1; key <= 3; key++) {
        node.store().put(new byte[] {key}, KEY);
        series.addBackup();
      }
      String file = series() + "/" + damage.substring(damage.indexOf(' ') + 1);
      if (damage.startsWith("flip")) StoredFiles.flipBit(node.vfs(), file, 20);
      else node.vfs().delete(file);
      (damage.contains("000001/") ? open(node) : series).addBackup();
    });
    assertEquals(List.of(1, 2, 3), restoredKeys());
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
