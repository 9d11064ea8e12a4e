package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A restore through a client writes what the backups contain, or refuses before its first write. An embedded store
 * stands for the cluster, since both are a {@link KvStore}.
 */
class ClusterRestoreTest {
  private static final ColumnFamily OWN = ColumnFamily.of(77, "own");
  private static final int KEYS = 3000;

  private final Environment.Owned threads = Environment.system(2, 64 << 20, new MetricRegistry());
  private final PluginRegistry plugins = PluginRegistry.installed();
  private final Node source = Node.assemble(
      NodeConfig.embedded("data").withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()))
          .with("txn", "keep_versions", "1h"),
      threads.environment(), plugins);
  private final KvStore target = NoKV.options().vfs("mem").open();
  private final StorageEngineProvider tables = plugins.get(StorageEngineProvider.class, "lsm");
  private final ClusterRestore restore = restoreInto(target);
  /** The version of the last deletion, before the keys were overwritten. */
  private long deleted;
  private long expiry;

  private static byte[] key(int number) {
    return new byte[] {(byte) (number >> 8), (byte) number};
  }

  /** Writes a full backup and one of changes: every third key is deleted, every third overwritten. */
  @BeforeEach
  void backUp() {
    KvStore store = source.store();
    expiry = store.now() + 3_600_000;
    for (int i = 0; i < KEYS; i++) store.put(OWN, key(i), new byte[] {1}, expiry);
    store.put(key(1), new byte[2 << 20]);
    long end = store.backup(Path.of("full"), 0, bytes -> {});
    for (int i = 0; i < KEYS; i += 3) deleted = store.delete(OWN, key(i));
    for (int i = 1; i < KEYS; i += 3) store.put(OWN, key(i), new byte[] {2});
    store.backup(Path.of("later"), end, bytes -> {});
  }

  @AfterEach
  void close() {
    try (threads; source; target) {
      // closes all
    }
  }

  private void verify(String... backups) {
    BackupChain chain = BackupChain.read(source.vfs(), List.of(backups));
    var checkedBytes = new AtomicLong();
    chain.verify(tables, 0, checkedBytes::set);
    assertEquals(chain.bytes(), checkedBytes.get(), "the progress of the check");
  }

  @Test
  void writesAfterTheGivenVersionAreLeftOut() {
    for (String backup : List.of("full", "later")) restore.write(backup, deleted, bytes -> {});
    for (int i = 0; i < KEYS; i++) assertArrayEquals(i % 3 == 0 ? null : new byte[] {1}, target.get(OWN, key(i)));
  }

  @Test
  void aRestoreThatFillsTheDisksSaysThatItMustStartAgain() {
    var failure = assertThrows(DiskFullException.class,
        () -> restoreInto(fullFor(Integer.MAX_VALUE)).write("full", 0, bytes -> {}));
    assertTrue(String.valueOf(failure.getMessage()).contains("empty directories on larger disks"));
  }

  @Test
  void aRestoreWaitsForTheSpaceThatTheStoresFree() {
    restoreInto(fullFor(10)).write("full", 0, bytes -> {});
    for (int i = 0; i < KEYS; i++) assertArrayEquals(new byte[] {1}, target.get(OWN, key(i)));
  }

  private KvStore fullFor(int writes) {
    var left = new AtomicInteger(writes);
    return (KvStore) Proxy.newProxyInstance(KvStore.class.getClassLoader(), new Class<?>[] {KvStore.class},
        (proxy, method, arguments) -> method.getName().equals("writeAsync") && left.getAndDecrement() > 0
            ? CompletableFuture.failedFuture(new DiskFullException("nothing was written; remove data"))
            : method.invoke(target, arguments));
  }

  /** Its pauses take no time. */
  private ClusterRestore restoreInto(KvStore store) {
    return new ClusterRestore(store, source.vfs(), tables,
        (delay, task) -> threads.environment().timer().schedule(Duration.ZERO, task));
  }

  @Test
  void everyKeyHasTheStateOfTheLastBackup() {
    restore.requireEmpty();
    verify("full", "later");
    for (String backup : List.of("full", "later")) restore.write(backup, 0, bytes -> {});
    for (int i = 0; i < KEYS; i++) {
      var entry = target.getEntry(OWN, key(i));
      if (i % 3 == 0) {
        assertNull(entry, "key " + i);
      } else {
        assertArrayEquals(new byte[] {(byte) (i % 3 == 1 ? 2 : 1)}, entry.value(), "key " + i);
        assertEquals(i % 3 == 1 ? 0 : expiry, entry.expiryMillis(), "key " + i);
      }
    }
    assertEquals(2 << 20, target.get(key(1)).length);
    assertEquals(1, target.count(ColumnFamily.DEFAULT, KeyRange.ALL));
    assertThrows(InvalidArgumentException.class, restore::requireEmpty);
  }

  @Test
  void aClusterWithRunningGatewaysIsEmptyAndKeepsTheirRecords() {
    byte[] gateway = {4, 1, 2, 3, 4, 5, 6, 7, 8};
    byte[] secret = {5};
    byte[] user = {3, 'a'};
    for (byte[] record : List.of(gateway, secret, user)) {
      source.store().write(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, record, new byte[] {1}));
    }
    source.store().backup(Path.of("gateways"), 0, bytes -> {});
    target.write(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, secret, new byte[] {2}));

    restore.requireEmpty();
    restore.write("gateways", 0, bytes -> {});

    assertNull(target.get(ColumnFamily.REDIS_SYSTEM, gateway));
    assertArrayEquals(new byte[] {2}, target.get(ColumnFamily.REDIS_SYSTEM, secret));
    assertArrayEquals(new byte[] {1}, target.get(ColumnFamily.REDIS_SYSTEM, user));
  }

  @Test
  void theFormatLevelOfANewClusterIsNoDataAndDoesNotFall() {
    byte[] ofFirstLevel = new StandbyRecord(StandbyRecord.Phase.PROMOTED, 1, "", StandbyRecord.Position.NONE).encode();
    ofFirstLevel[0] = 1;
    source.store().put(ColumnFamily.STANDBY, StandbyRecord.key(), ofFirstLevel);
    source.store().backup(Path.of("promoted"), 0, bytes -> {});
    FormatLevel.raise(target);
    restore.requireEmpty();
    restore.write("promoted", 0, bytes -> {});
    assertEquals(FormatLevel.CURRENT, FormatLevel.read(target));
  }

  @Test
  void aFeedInAnEmptyClusterIsNamedAsTheObstacle() {
    target.feed("series", OWN, KeyRange.ALL).close();
    assertTrue(assertThrows(InvalidArgumentException.class, restore::requireEmpty).getMessage().contains("feed drop"));
    target.dropFeed("series");
    restore.requireEmpty();
  }

  @Test
  void aClusterIsMarkedUntilTheLastBackupIsWritten() {
    // The source has been restored itself.
    source.store().delete(ColumnFamily.STANDBY, UnfinishedMark.clusterKey());
    source.store().backup(Path.of("third"), Backup.read(source.vfs(), "later").to(), bytes -> {});
    restore.mark();
    assertThrows(InvalidArgumentException.class, restore::mark);
    restore.write("third", 0, bytes -> {});
    assertTrue(assertThrows(NoKVException.class, restore::requireEmpty).getMessage().contains("has not finished"));
    restore.unmark();
    assertNull(UnfinishedMark.ofCluster(target));
  }

  @Test
  void anIncompleteChainAndADamagedTableAreRefused() {
    assertThrows(InvalidArgumentException.class, () -> verify("later"));
    Vfs files = source.vfs();
    String table = Backup.read(files, "full").paths(files, "full").getFirst();
    try (var file = files.open(table, Vfs.Mode.READ_WRITE)) {
      file.write(1000, MemorySegment.ofArray(new byte[] {1, 2, 3, 4, 5, 6, 7, 8}));
    }
    String message = assertThrows(CorruptException.class, () -> verify("full", "later")).getMessage();
    assertTrue(message.contains(table), message);
  }
}
