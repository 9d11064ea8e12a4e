package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.SnapshotTooOldException;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.engine.lsm.LsmEngineProvider;
import nokv.raftstore.proto.Request;
import nokv.raftstore.txn.client.BackupTarget;
import nokv.runtime.backup.Backup;
import nokv.spi.Kind;
import nokv.spi.Options;
import nokv.spi.StorageEngine;
import nokv.vfs.MemVfs;
import nokv.vlog.VlogProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: a backup contains the state of all regions at one timestamp. Method: a {@link ScriptedCluster} whose clients
 * write every key of two regions in each transaction while it is backed up; the backup is restored into an engine.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class ClusterBackupTest {
  private static final int KEYS = 8;
  private static final ColumnFamily OWN = ColumnFamily.of(200, "own");
  private static final LsmEngineProvider LSM = new LsmEngineProvider();
  private static final Options OPTIONS = Options.parse("engine", LSM.options(), Map.of("table_size", "32KiB"));

  private final MemVfs disk = MemVfs.strict(1);
  private final BackupTarget target = new BackupTarget(disk, LSM, OPTIONS, false);

  private static byte[] key(int number) {
    return ((number % 2 == 0 ? "a" : "z") + number).getBytes(StandardCharsets.US_ASCII);
  }

  private static CompletionStage<Long> write(ScriptedCluster script, int round) {
    var batch = new WriteBatch();
    for (int i = 0; i < KEYS; i++) batch.put(ColumnFamily.DEFAULT, key(i), new byte[] {(byte) round});
    return script.client.writeAsync(batch);
  }

  private void restore(ScriptedCluster script, Consumer<StorageEngine> check) {
    restore(script, List.of("backup"), check);
  }

  private void restore(ScriptedCluster script, List<String> backups, Consumer<StorageEngine> check) {
    var environment = script.cluster.world.start().environment();
    var vlog = new VlogProvider();
    try (var values = vlog.open(environment, Options.parse("vlog", vlog.options(), Map.of()), disk, "restored", false);
        var engine = LSM.open(environment, OPTIONS, disk, values, "restored", false)) {
      for (String backup : backups) script.get(Backup.restore(engine, backup, bytes -> {}));
      check.accept(engine);
    }
  }

  @Test
  void aBackupUnderWritesHasAllRegionsAtOneTimestamp() {
    var script = new ScriptedCluster(1, 3, "m");
    byte[] large = new byte[50 << 10];
    large[7] = 7;
    long expiry = script.cluster.world.millis() + 3_600_000;
    script.get(script.client.writeAsync(new WriteBatch().put(OWN, key(0), large, expiry)));
    script.get(script.client.writeAsync(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, key(1), new byte[] {5}, 0)));
    script.get(script.client.writeAsync(new WriteBatch().put(OWN, key(1), new byte[] {1})));
    script.get(script.client.writeAsync(new WriteBatch().delete(OWN, key(1))));
    script.get(write(script, 0));
    var reported = new ArrayList<Long>();
    var running = script.client.backupAsync(target, "backup", 0, reported::add).toCompletableFuture();
    for (int round = 1; !running.isDone(); round++) script.get(write(script, round));
    Backup backup = running.join();
    assertEquals(backup.bytes(), reported.getLast());
    restore(script, engine -> {
      byte[] first = engine.get(0, key(0), Long.MAX_VALUE);
      assertNotNull(first);
      for (int i = 0; i < KEYS; i++) assertArrayEquals(first, engine.get(0, key(i), Long.MAX_VALUE), "key " + i);
      var entry = engine.getEntry(OWN.id(), key(0), backup.to());
      assertArrayEquals(large, entry.value());
      assertEquals(expiry, entry.expiryMillis());
      assertNull(engine.get(OWN.id(), key(1), Long.MAX_VALUE));
      assertArrayEquals(new byte[] {5}, engine.get(ColumnFamily.REDIS_SYSTEM.id(), key(1), Long.MAX_VALUE));
      assertTrue(engine.maxVersion() < backup.to());
      for (int family : new int[] {ColumnFamily.LOCK.id(), ColumnFamily.REGISTER.id()}) {
        try (var cursor = engine.versions(family, KeyRange.ALL, null)) {
          assertFalse(cursor.next(), "family " + family + " belongs to the cluster");
        }
      }
    });
  }

  /** Method: the failure comes when the first region is written, as that of a full disk can. */
  @Test
  void aFailedBackupReturnsItsSpaceAndCanBeRepeated() {
    var script = new ScriptedCluster(1, 3, "m");
    script.get(write(script, 1));
    var failed = script.client.backupAsync(target, "backup", 0, bytes -> {
      throw new IllegalStateException("no space");
    }).toCompletableFuture();
    script.runUntil("the failure", failed::isCompletedExceptionally);
    assertEquals(List.of("UNFINISHED-backup"), disk.list("backup"));
    script.get(script.client.backupAsync(target, "backup", 0, bytes -> {}));
  }

  /** No scan reaches a store for 15 seconds of simulated time, longer than a request is repeated. */
  @Test
  void aBackupSurvivesAnOutageAndIsIncompleteIfItsClientIsClosed() {
    var script = new ScriptedCluster(2, 3, "m");
    script.get(write(script, 1));
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasScan();
    var running = script.client.backupAsync(target, "backup", 0, bytes -> {}).toCompletableFuture();
    script.pass(Duration.ofSeconds(15));
    assertFalse(running.isDone());
    assertEquals(List.of("UNFINISHED-backup"), disk.list("backup"));
    script.cluster.network.filter = null;
    script.get(running);
    assertFalse(disk.exists("backup/UNFINISHED-backup"));
    restore(script, engine -> assertArrayEquals(new byte[] {1}, engine.get(0, key(3), Long.MAX_VALUE)));

    assertThrows(InvalidArgumentException.class, () -> script.client.backupAsync(target, "backup", 0, bytes -> {}));
    CompletableFuture<Backup> closed = script.client.backupAsync(target, "closed", 0, bytes -> {})
        .toCompletableFuture();
    script.client.close();
    script.runUntil("the end of the backup", closed::isDone);
    assertTrue(closed.isCompletedExceptionally());
    assertThrows(InvalidArgumentException.class, () -> Backup.read(disk, "closed"));
  }

  /** Regions are split between the backups, and deletes of all kinds follow each one. */
  @Test
  void aChainOfIncrementalBackupsHasEveryKeyAndOnlyWhatChanged() {
    var script = new ScriptedCluster(3, 3, "m");
    var random = new Random(3);
    var backups = new ArrayList<String>();
    long end = 0;
    for (int round = 0; round < 4; round++) {
      for (int i = 0; i < (round == 0 ? 200 : 10); i++) {
        int number = round == 0 ? i : random.nextInt(250);
        var batch = new WriteBatch();
        if (round > 0 && i % 3 == 0) batch.delete(ColumnFamily.DEFAULT, key(number));
        else batch.put(ColumnFamily.DEFAULT, key(number), new byte[] {(byte) round, (byte) number});
        script.get(script.client.writeAsync(batch));
      }
      if (round > 0) {
        byte[] first = key(20 * round);
        script.get(script.client.writeAsync(
            new WriteBatch().deleteRange(ColumnFamily.DEFAULT, new KeyRange(first, key(20 * round + 6)))));
        long expiry = script.cluster.world.millis() + 50;
        script.get(script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, key(7), new byte[1], expiry)));
        script.pass(Duration.ofMillis(100));
        long region = 10L + round;
        String bound = "a" + round;
        script.get(script.router.send(first, RegionChangeTest.split(bound, region, region * 10 + 1, region * 10 + 2,
            region * 10 + 3)));
      }
      String name = "backup" + round;
      Backup backup = script.get(script.client.backupAsync(target, name, end, bytes -> {}));
      assertEquals(end, backup.from());
      end = backup.to();
      backups.add(name);
      var written = new AtomicInteger();
      for (String path : backup.ownPaths(disk, name, LSM))
        LSM.readTable(disk, path, version -> written.incrementAndGet());
      assertTrue(written.get() >= 5 && (round == 0 || written.get() < 60), written + " entries in round " + round);
    }
    restore(script, backups, engine -> {
      for (int i = 0; i < 250; i++) {
        assertArrayEquals(script.get(script.client.getAsync(ColumnFamily.DEFAULT, key(i))),
            engine.get(0, key(i), Long.MAX_VALUE), "key " + i);
      }
    });
  }

  /** The transaction is committed, but its keys are still locked, in a family without any version. */
  @Test
  void aBackupReadsOnlyTheFamiliesThatHaveChangesOrLocks() {
    var script = new ScriptedCluster(7, 1, "m");
    script.get(write(script, 1));
    long end = script.get(script.client.backupAsync(target, "backup", 0, bytes -> {})).to();
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasCommit();
    var transaction = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
    transaction.put(OWN, key(0), new byte[1]);
    transaction.put(OWN, key(1), new byte[2]);
    script.get(transaction.commitAsync());
    var families = new TreeSet<Integer>();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasScan() && !request.getScan().getListFamilies()) {
        families.add(request.getScan().getFamily());
      }
      return false;
    };
    assertEquals(List.of("a0 1", "z1 2"),
        versions(script.get(script.client.backupAsync(target, "next", end, bytes -> {})), "next"));
    assertEquals(Set.of(OWN.id()), families);
  }

  private List<String> versions(Backup backup, String directory) {
    var versions = new ArrayList<String>();
    for (String path : backup.ownPaths(disk, directory, LSM)) {
      LSM.readTable(disk, path, version -> versions.add(new String(version.key(), StandardCharsets.US_ASCII) + " "
          + (version.kind() == Kind.PUT ? version.value().length : "deleted")));
    }
    return versions;
  }

  /** The versions of a key fill several pages. The second time, the stores remember the keys that were written. */
  @Test
  void anIncrementalBackupHasEveryVersionOfAKeyFromNewToOld() {
    var script = new ScriptedCluster(5, 1);
    long end = script.get(script.client.backupAsync(target, "backup", 0, bytes -> {})).to();
    for (String directory : List.of("first", "second")) {
      var expected = new ArrayList<>(List.of("a4 1"));
      for (int i = 0; i < 25; i++) {
        script.get(script.client.writeAsync(new WriteBatch().put(OWN, key(2), new byte[100_000 + i])));
        expected.addFirst("a2 " + (100_000 + i));
      }
      expected.addFirst("a0 1");
      script
          .get(script.client.writeAsync(new WriteBatch().put(OWN, key(0), new byte[1]).put(OWN, key(4), new byte[1])));
      Backup backup = script.get(script.client.backupAsync(target, directory, end, bytes -> {}));
      assertEquals(expected, versions(backup, directory));
      end = backup.to();
    }
  }

  @Test
  void anIncrementalBackupLacksTheKeysThatAnEarlierRangeDeleteHadRemoved() {
    var script = new ScriptedCluster(6, 1);
    script.get(write(script, 1));
    script.get(script.client.writeAsync(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, KeyRange.ALL)));
    long end = script.get(script.client.backupAsync(target, "backup", 0, bytes -> {})).to();
    script.get(script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, key(2), new byte[3])));
    script.get(script.client.writeAsync(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, KeyRange.ALL)));
    assertEquals(List.of("a2 deleted", "a2 3"),
        versions(script.get(script.client.backupAsync(target, "next", end, bytes -> {})), "next"));
  }

  @Test
  void anIncrementalBackupIsRefusedOnceVersionsSinceTheEarlierOneMayBeGone() {
    var script = new ScriptedCluster(4, 3, "m");
    script.get(write(script, 1));
    long end = script.get(script.client.backupAsync(target, "backup", 0, bytes -> {})).to();
    script.get(write(script, 2));
    for (var store : script.cluster.stores) script.get(store.store.safePoint().raise(end - 1));
    script.get(script.client.backupAsync(target, "next", end, bytes -> {}));
    for (var store : script.cluster.stores) script.get(store.store.safePoint().raise(end));
    var refused = assertThrows(CompletionException.class,
        () -> script.get(script.client.backupAsync(target, "late", end, bytes -> {})));
    assertInstanceOf(SnapshotTooOldException.class, refused.getCause());
    assertTrue(refused.getMessage().contains("take a full backup, and set txn.keep_versions"), refused.getMessage());
    assertThrows(InvalidArgumentException.class, () -> Backup.read(disk, "late"));
    assertInstanceOf(InvalidArgumentException.class, assertThrows(CompletionException.class,
        () -> script.get(script.client.backupAsync(target, "future", Long.MAX_VALUE, bytes -> {}))).getCause());
  }
}
