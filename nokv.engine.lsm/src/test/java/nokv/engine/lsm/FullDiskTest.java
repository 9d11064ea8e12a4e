package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Counter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.engine.lsm.compaction.CompactionRateLimiter;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.spi.Clock;
import nokv.spi.EngineBatch;
import nokv.spi.EngineLog;
import nokv.spi.EventLog;
import nokv.spi.VfsFiles;
import nokv.testkit.ManualClock;
import nokv.testkit.Seeds;
import nokv.testkit.StoredFiles;
import nokv.txn.local.ManualEnvironment;
import nokv.vfs.MemVfs;
import nokv.vfs.fault.FaultVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A disk that fills up with garbage, and the rate limit of the compactions that reclaim it. */
@Execution(ExecutionMode.CONCURRENT)
class FullDiskTest {
  private static final int KEYS = 1500;
  private long version;

  private boolean put(SingleThreadedNode node, int key, int bytes) {
    try {
      node.write(new EngineBatch().put(0, ("key" + key).getBytes(), ++version, 0, 0, new byte[bytes]));
      return true;
    } catch (DiskFullException e) {
      return false;
    }
  }

  @Test
  void theReserveLetsCompactionFreeSpaceOnAFullDiskAndWritesResumeByThemselves() {
    var disk = MemVfs.plain();
    try (var node = new SingleThreadedNode(disk, 1, Map.of("memtables", "40", "level0_slowdown_trigger", "1000"))) {
      for (int i = 0; i < KEYS; i++) {
        put(node, i, 3000);
        if (i % 50 == 0) node.runTasks();
      }
      node.await(node.engine.compact(KeyRange.ALL));
      assertTrue(disk.exists("db/RESERVE"));
      // Overwrites a few keys, and reclaims nothing before the disk is completely full.
      for (int i = 0; i < 1500; i++) put(node, i % 100, 150);
      node.engine.retain(KeyRange.ALL, version);
      long much = 1L << 40;
      disk.capacity(much);
      disk.capacity(much - disk.freeBytes("db"));
      int taken = 0;
      while (put(node, taken % 100, 150)) assertTrue(++taken < 10_000, "the disk never filled");
      node.runTasks();
      boolean spent = node.environment.metrics().counter("write.reserve_spent").getCount() > 0;
      for (int second = 0; second < 60 && !put(node, 1, 150); second++) node.fireTimers();
      assertTrue(spent, "the reserve was not needed; the test is too easy");
      assertTrue(put(node, 2, 150), "writes resume although nothing freed space");
      for (int i = 0; i < KEYS; i++) {
        assertTrue(node.engine.get(0, ("key" + i).getBytes(), Timestamp.MAX) != null, "key " + i);
      }
      assertTrue(disk.exists("db/RESERVE"), "it is there for the next time");
      var reported = node.environment.events().after(0).stream().map(EventLog.Event::kind).toList();
      assertEquals("disk-full", reported.getLast());
      assertEquals("disk-free", reported.getFirst());
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
  }

  /** After a crash, a commit could get a version below a snapshot's timestamp that was never stored. */
  @Test
  void plainReadsContinueOnADiskWithoutAnySpaceAndSnapshotsAreRefusedUntilItHasSome() {
    var disk = MemVfs.plain();
    var world = new ManualEnvironment();
    byte[] key = {1};
    try (var node = new SingleThreadedNode(disk, 1, Map.of()); var opened = world.open(node.engine)) {
      KvStore store = opened.store();
      node.await(store.writeAsync(new WriteBatch().put(key, key)));
      disk.capacity(0);
      // The last block of the manifest has room for some more ceilings.
      assertThrows(DiskFullException.class, () -> {
        for (int i = 0; i < 1000; i++) {
          world.advance(Duration.ofMinutes(1));
          node.await(store.snapshotAsync()).close();
        }
      });
      assertThrows(DiskFullException.class, () -> node.await(store.beginAsync(TransactionOptions.READ_ONLY)));
      assertArrayEquals(key, store.get(key));
      assertArrayEquals(key, store.multiGet(ColumnFamily.DEFAULT, List.of(key)).getFirst());
      try (Cursor cursor = store.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD)) {
        assertTrue(cursor.next());
      }

      disk.capacity(Long.MAX_VALUE);
      try (Snapshot snapshot = node.await(store.snapshotAsync())) {
        assertArrayEquals(key, snapshot.get(key));
      }
    }
  }

  /** A cluster renews its leases all the time, and a full store flushes every second. */
  @Tag("slow")
  @Test
  void theStoresOwnRecordsDoNotUseUpTheReserveOfAFullDisk() {
    var disk = MemVfs.plain();
    disk.capacity(8 << 20);
    // As if no compaction of level 0 had room.
    try (var node = new SingleThreadedNode(disk, 1, Map.of("level0_compaction_trigger", "400",
        "level0_slowdown_trigger", "1000"))) {
      for (int key = 0, refusals = 0; refusals < 10; key++) {
        refusals = put(node, key * 7919 % 100_000, 150) ? 0 : refusals + 1;
        if (refusals > 0) node.fireTimers();
        if (key % 50 == 0) node.runTasks();
      }
      int before = disk.list("db/sst").size();
      for (int second = 0; second < 60; second++) {
        node.write(new EngineBatch().put(ColumnFamily.REDIS_SYSTEM.id(), new byte[1], ++version, 0, 0, new byte[16]));
        node.engine.retain(KeyRange.ALL, version);
        node.await(node.engine.flush());
        node.fireTimers();
      }
      int added = disk.list("db/sst").size() - before;
      assertTrue(added < 10, added + " more tables");
    }
  }

  @Test
  void aRangeIsErasedOnADiskThatAReplicatorKeepsFull() {
    var disk = MemVfs.plain();
    disk.capacity(8 << 20);
    try (var node = new SingleThreadedNode(disk, 1, Map.of("level0_compaction_trigger", "100",
        "level0_slowdown_trigger", "1000"))) {
      // Each table has keys on both sides of the range's start, and together they exceed the reserve.
      for (int i = 0; i < 15_000; i++) {
        put(node, i * 7919 % 15_000, 150);
        if (i % 50 == 0) node.runTasks();
      }
      node.await(node.engine.flush());
      boolean erased = false;
      for (int attempt = 0; attempt < 30 && !erased; attempt++) {
        appendUntilRefused(node);
        var erasure = node.engine.erase(0, new KeyRange("key3".getBytes(), null)).toCompletableFuture();
        node.runTasks();
        node.fireTimers();
        erased = erasure.state() == Future.State.SUCCESS;
      }
      assertTrue(erased);
      assertNull(node.engine.get(0, "key3".getBytes(), Timestamp.MAX));
      assertEquals(150, node.engine.get(0, "key2".getBytes(), Timestamp.MAX).length);
      assertTrue(put(node, 1, 150));
    }
  }

  @Test
  void aReplicatorDoesNotUseUpTheReleasedReserve() {
    var disk = MemVfs.plain();
    disk.capacity(8 << 20);
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      for (int i = 0; i < 100; i++) put(node, i, 150);
      appendUntilRefused(node);
      var _ = node.engine.flush();
      node.runTasks();
      appendUntilRefused(node);
      assertTrue(unusedBytes(disk) > 64 << 10, unusedBytes(disk) + " bytes are unused");
    }
  }

  @Test
  void aReplicatorGetsAPartOfTheReserveOnRequest() {
    var disk = MemVfs.plain();
    disk.capacity(16 << 20);
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      for (int i = 0; i < 100; i++) put(node, i, 150);
      long reserve = StoredFiles.read(disk, "db/RESERVE").length;
      appendUntilRefused(node);
      long before = node.environment.metrics().counter("wal.bytes").getCount();
      node.engine.log().allowReserve(true);
      for (int second = 0; second < 30; second++) {
        appendUntilRefused(node);
        appendUntilRefused(node);
        node.fireTimers();
      }
      assertEquals(EngineLog.Space.LAST_RESERVE, node.engine.log().space());
      assertTrue(node.environment.metrics().counter("wal.bytes").getCount() - before > reserve / 4);
      assertTrue(unusedBytes(disk) > reserve / 8, unusedBytes(disk) + " of " + reserve + " bytes are unused");
    }
  }

  @Test
  void removalsThatPutLeaveSpaceForDeletesAndJobs() {
    var disk = MemVfs.plain();
    disk.capacity(16 << 20);
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      fill(node, 0, 3000);
      int accepted = 0;
      for (int attempt = 0; attempt < 2000; attempt++) {
        var removal = new EngineBatch().put(0, ("moved" + attempt).getBytes(), ++version, 0, 0, new byte[3000]);
        removal.markAsRemoval();
        if (delete(node, removal)) accepted++;
        if (attempt % 50 == 0) node.fireTimers();
      }
      assertTrue(accepted > 20, accepted + " accepted");
      assertTrue(unusedBytes(disk) > 100 << 10, unusedBytes(disk) + " bytes are unused");
      assertTrue(delete(node, new EngineBatch().delete(0, "key0".getBytes(), ++version, 0)));
    }
  }

  /** The ballast keeps its space until a writer needs it. */
  private static long unusedBytes(MemVfs disk) {
    return disk.freeBytes("db") + (disk.exists("db/RESERVE") ? VfsFiles.size(disk, "db/RESERVE") : 0);
  }

  private static void appendUntilRefused(SingleThreadedNode node) {
    var records = List.of(new EngineLog.Record(EngineLog.FIRST_REPLICATOR_TYPE, new byte[4096]));
    CompletableFuture<?> append;
    do {
      append = node.engine.log().append(records).toCompletableFuture();
      node.runTasks();
    } while (append.state() == Future.State.SUCCESS);
  }

  @Test
  void aFullDiskTakesOnlyTheCheckpointsThatServeBackups() {
    var disk = MemVfs.plain();
    disk.capacity(4 << 20);
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      fill(node, 0, 3000);
      assertThrows(DiskFullException.class, () -> node.await(node.engine.checkpoint("kept")));
      assertFalse(disk.exists("kept"));
      node.await(node.engine.checkpoint("db/checkpoints/backup"));
    }
  }

  private static Object warning(SingleThreadedNode node) {
    return ((Map<?, ?>) node.engine.stats().get("write")).get("warning");
  }

  @Test
  void aDiskTooFullForLargeValuesOnlyIsReportedUntilItHasSpace() {
    var disk = MemVfs.plain();
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      for (int i = 0; i < KEYS; i++) put(node, i, 3000);
      node.await(node.engine.flush());
      long much = 1L << 40;
      disk.capacity(much);
      disk.capacity(much - disk.freeBytes("db") + (2 << 20));
      assertFalse(put(node, 1, 4 << 20), "4 MiB on a disk with 2 MiB free");
      for (int second = 0; second < 20; second++) {
        node.fireTimers();
        assertTrue(put(node, 2, 100), "small values still fit");
      }
      assertEquals("disk-full", node.environment.events().after(0).getFirst().kind());
      assertTrue(String.valueOf(warning(node)).startsWith("the disk has no space for a write of 419"));
      assertTrue(node.environment.events().after(0).getFirst().text().contains("a write of 419"));
      disk.capacity(much);
      for (int second = 0; second < 20; second++) {
        put(node, 2, 100);
        node.fireTimers();
      }
      assertEquals("disk-free", node.environment.events().after(0).getFirst().kind());
      assertNull(warning(node));
      assertTrue(put(node, 1, 4 << 20));
    }
  }

  @Test
  void aQuotaIsReportedWhileWritesAreRefusedAlthoughTheDiskShowsFreeSpace(@TempDir Path folder) throws IOException {
    Path quota = folder.resolve("quota");
    var disk = FaultVfs.over(MemVfs.plain(), 1, List.of(Map.of("action", "full", "while_exists", quota.toString())));
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      assertTrue(put(node, 1, 100));
      Files.createFile(quota);
      for (int second = 0; second < 5; second++) {
        assertFalse(put(node, 1, 100));
        node.fireTimers();
        assertNotNull(warning(node));
      }
      Files.delete(quota);
      for (int second = 0; second < 5; second++) node.fireTimers();
      assertNull(warning(node));
      assertTrue(put(node, 1, 100));
    }
  }

  /**
   * Puts two values in one group, the second a large one.
   *
   * @param between runs when the first has its sequence and the second is not written yet, like another thread would
   */
  private boolean putTwo(SingleThreadedNode node, int key, int bytes, Runnable between) {
    node.engine.writeAsync(new EngineBatch().put(0, "small".getBytes(), ++version, 0, 0, new byte[1]));
    try {
      node.write(new EngineBatch() {
        @Override
        protected void prepare() {
          between.run();
        }
      }.put(0, ("key" + key).getBytes(), ++version, 0, 0, new byte[bytes]));
      return true;
    } catch (DiskFullException e) {
      return false;
    }
  }

  /** The write that fails returns its sequence, and nothing else is written that could use it again. */
  @Test
  void valuesThatBecomeUnusedDuringAFailingWriteAreDeleted() {
    var disk = MemVfs.plain();
    try (var node = new SingleThreadedNode(disk, 1, Map.of("wal_segment_size", "1MiB"))) {
      for (int i = 0; i < 100; i++) put(node, i, 3000);
      node.await(node.engine.compact(KeyRange.ALL));
      var reader = node.engine.pin();
      for (int i = 0; i < 100; i++) put(node, i, 3000);
      node.engine.retain(KeyRange.ALL, version);
      node.await(node.engine.compact(KeyRange.ALL));
      for (int second = 0; second < 10; second++) node.fireTimers();
      long much = 1L << 40;
      disk.capacity(much);
      disk.capacity(much - disk.freeBytes("db"));
      assertFalse(putTwo(node, 1, 60_000, () -> {
        reader.close();
        ((LsmEngine) node.engine).tables.dropUnusedSegments();
      }), "the disk is not full; the test is too easy");
      boolean taken = false;
      for (int second = 0; second < 10 && !taken; second++) {
        node.fireTimers();
        taken = put(node, 1, 60_000);
      }
      assertTrue(taken, () -> "still full: " + node.values.segments());
    }
  }

  /**
   * Goal: a disk that is full of garbage is always freed without help, however often that happens. Method: a few keys
   * are overwritten on small disks, while the clean-up runs rarely and at any moment.
   */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5, 6, 7, 8})
  void aDiskFullOfGarbageFreesItselfEveryTime(long seed) {
    var random = new SplittableRandom(seed);
    var disk = MemVfs.plain();
    disk.capacity((2L << 20) + random.nextInt(3 << 20));
    int keys = 20 + random.nextInt(100);
    int timersEvery = 50 + random.nextInt(1000);
    int full = 0;
    try (var node = new SingleThreadedNode(disk, seed, Map.of("memtable_size", "1MiB"))) {
      for (int i = 0; i < 20_000; i++) {
        Runnable between = random.nextInt(4) == 0 ? ((LsmEngine) node.engine).tables::dropUnusedSegments : () -> {};
        int key = random.nextInt(keys);
        int bytes = 2000 + random.nextInt(2000);
        if (random.nextInt(timersEvery) == 0) node.fireTimers();
        if (putTwo(node, key, bytes, between)) continue;
        full++;
        int seconds = 0;
        while (!putTwo(node, key, bytes, between)) {
          node.engine.retain(KeyRange.ALL, version);
          node.fireTimers();
          int write = i;
          assertTrue(++seconds < 30, () -> "refused since write " + write + ", " + disk.freeBytes("db")
              + " bytes free: " + node.values.segments());
        }
      }
    }
    assertTrue(full > 2, "full " + full + " times; the test is too easy");
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
  }

  /** Fills a disk until no write gets another byte. */
  private void fill(SingleThreadedNode node, int firstKey, int bytes) {
    int key = firstKey;
    for (int refused = 0; refused < 5;) {
      if (put(node, key, bytes)) {
        key++;
      } else {
        refused++;
        node.engine.retain(KeyRange.ALL, version);
        node.fireTimers();
      }
      assertTrue(key < firstKey + 100_000, "the disk never filled");
    }
  }

  private boolean delete(SingleThreadedNode node, EngineBatch batch) {
    try {
      node.write(batch);
      return true;
    } catch (DiskFullException e) {
      return false;
    }
  }

  @ParameterizedTest
  @CsvSource({"100, false", "100, true"})
  @Tag("slow")
  void aDiskFullOfSmallValuesAcceptsDeletesAndThenWrites(int bytes, boolean reopened) {
    aDiskFullOfLiveValuesAcceptsDeletesAndThenWrites(bytes, reopened);
  }

  @ParameterizedTest
  @CsvSource({"3000, false", "40000, false", "3000, true", "40000, true"})
  void aDiskFullOfLiveValuesAcceptsDeletesAndThenWrites(int bytes, boolean reopened) {
    var disk = MemVfs.plain();
    disk.capacity(4 << 20);
    var node = new SingleThreadedNode(disk, 1, Map.of());
    try {
      fill(node, 0, bytes);
      if (reopened) {
        node.close();
        node = new SingleThreadedNode(disk, 2, Map.of());
      }
      assertEquals(bytes,
          java.util.Objects.requireNonNull(node.engine.get(0, "key0".getBytes(), Timestamp.MAX)).length);
      assertTrue(delete(node, new EngineBatch().delete(0, "key0".getBytes(), ++version, 0)), "a single delete");
      assertTrue(delete(node, new EngineBatch().deleteRange(0, KeyRange.ALL, ++version)), "all of it");
      boolean taken = false;
      for (int second = 0; second < 10 && !taken; second++) {
        node.engine.retain(KeyRange.ALL, version);
        node.fireTimers();
        taken = put(node, 1, 1 << 20);
      }
      assertTrue(taken, "a large write some seconds later, with " + disk.freeBytes("db") + " bytes free");
    } finally {
      node.close();
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
  }

  /** An application that is restarted retries its writes, and so must not use up what the last run has released. */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5, 6})
  void aFullStoreStaysUsableHoweverOftenItIsReopened(long seed) {
    var random = new SplittableRandom(seed);
    var disk = MemVfs.plain();
    disk.capacity(16 << 20);
    var keys = new ArrayDeque<Integer>();
    int key = 0;
    for (int opening = 0; opening < 8; opening++) {
      try (var node = new SingleThreadedNode(disk, seed * 100 + opening, Map.of())) {
        for (int refused = 0; refused < 10;) {
          if (put(node, key, random.nextInt(3) == 0 ? 20_000 + random.nextInt(20_000) : random.nextInt(1500))) {
            keys.add(key++);
          } else {
            refused++;
            node.engine.retain(KeyRange.ALL, version);
            if (random.nextBoolean()) node.fireTimers();
          }
        }
        for (int i = 0; i < 5; i++) deleteSoon(node, keys.remove(), "opening " + opening);
        if (opening < 7) continue;
        while (keys.size() > key * 2 / 5) deleteSoon(node, keys.remove(), "many");
        boolean taken = false;
        for (int second = 0; second < 20 && !taken; second++) {
          node.engine.retain(KeyRange.ALL, version);
          node.fireTimers();
          taken = put(node, key, 100_000);
        }
        assertTrue(taken, () -> "writes are refused with " + disk.freeBytes("db") + " bytes free");
      }
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
  }

  private void deleteSoon(SingleThreadedNode node, int key, String when) {
    for (int second = 0; !delete(node, new EngineBatch().delete(0, ("key" + key).getBytes(), ++version, 0)); second++) {
      assertTrue(second < 20, () -> when + ": deletes are refused");
      node.engine.retain(KeyRange.ALL, version);
      node.fireTimers();
    }
  }

  @Tag("slow")
  @Test
  void manyKeysCanBeDeletedAtOnceOnAFullDisk() {
    var disk = MemVfs.plain();
    disk.capacity(32 << 20);
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      fill(node, 0, 1000);
      var batch = new EngineBatch();
      version++;
      for (int i = 0; i < 1000; i++) batch.delete(0, ("key" + i).getBytes(), version, 0);
      assertTrue(delete(node, batch));
    }
  }

  /**
   * Goal: refused writes leave no trace, acknowledged ones stay, and deletes always free space. Method: random writes
   * to a small disk that other users fill and free, with power cuts while it is full; then deletes without any further
   * free space from outside.
   */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void aRepeatedlyFullDiskLosesNothingAndIsFreedByDeletes(long seed) {
    var random = new SplittableRandom(seed);
    var disk = MemVfs.strict(seed);
    long size = 3 << 20;
    disk.capacity(size);
    var expected = new HashMap<Integer, byte[]>();
    var node = new SingleThreadedNode(disk, seed, Map.of());
    int refused = 0;
    for (int i = 0; i < 3000; i++) {
      int key = random.nextInt(150);
      byte[] value = new byte[random.nextInt(4) == 0 ? random.nextInt(20_000) : random.nextInt(300)];
      random.nextBytes(value);
      byte[] name = ("key" + key).getBytes();
      boolean removes = random.nextInt(10) == 0;
      try {
        node.write(removes
            ? new EngineBatch().delete(0, name, ++version, 0)
            : new EngineBatch()
                .put(0, name, ++version, 0, 0, value));
        if (removes) expected.remove(key);
        else expected.put(key, value);
      } catch (DiskFullException e) {
        refused++;
      }
      node.engine.retain(KeyRange.ALL, version);
      if (random.nextInt(30) == 0) node.fireTimers();
      // Other users take all free space, or release some.
      if (random.nextInt(200) == 0) {
        disk.capacity(Math.max(size - disk.freeBytes("db") + random.nextInt(5000), size / 2));
      }
      if (random.nextInt(100) == 0) disk.capacity(size);
      if (random.nextInt(400) == 0) {
        disk.cutPowerAt(disk.operations() + 1);
        close(node);
        disk = disk.afterPowerLoss(random.nextDouble());
        node = new SingleThreadedNode(disk, seed + i, Map.of());
        check(node, expected, "seed " + seed + ", power lost after " + i);
      }
    }
    assertTrue(refused > 0, "the disk was never full");
    check(node, expected, "seed " + seed);
    fill(node, 1000, 2000);
    int refusals = 0;
    for (int key = 0; key < 150; key++) {
      while (!delete(node, new EngineBatch().delete(0, ("key" + key).getBytes(), ++version, 0))) {
        node.fireTimers();
        assertTrue(++refusals < 20, "seed " + seed + ": deletes are refused");
      }
    }
    assertTrue(delete(node, new EngineBatch().deleteRange(0, KeyRange.ALL, ++version)));
    for (int second = 0; second < 10; second++) {
      node.engine.retain(KeyRange.ALL, version);
      node.fireTimers();
    }
    assertTrue(put(node, 1, (int) size / 3), "seed " + seed + ": " + node.values.segments());
    node.close();
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
  }

  private static void close(SingleThreadedNode node) {
    try {
      node.close();
    } catch (RuntimeException e) {
      assertTrue(MemVfs.isPowerOff(e), e::toString);
    }
  }

  private static void check(SingleThreadedNode node, Map<Integer, byte[]> expected, String where) {
    for (int key = 0; key < 150; key++) {
      assertArrayEquals(expected.get(key), node.engine.get(0, ("key" + key).getBytes(), Timestamp.MAX),
          where + ": key" + key);
    }
  }

  @Test
  void compactionsShareTheRateLimitUnlessWritersAreThrottled() {
    var clock = new ManualClock();
    var behind = new AtomicBoolean();
    var pace = new CompactionRateLimiter(clock, 1 << 20, behind::get);
    long written = 0;
    long end = clock.nanos() + 10_000_000_000L;
    while (clock.nanos() < end) {
      written += 10_000;
      clock.advance(Duration.ofNanos(Math.max(0, pace.addAndGetDelayNanos(10_000))));
    }
    assertEquals(10.0 * (1 << 20), written, 0.02 * 10 * (1 << 20));
    assertTrue(pace.addAndGetDelayNanos(100 << 20) > 90_000_000_000L);
    behind.set(true);
    pace.acquire(1, () -> {
      throw new AssertionError("it waits");
    });
    behind.set(false);
    assertThrows(nokv.api.ClosedException.class, () -> pace.acquire(1, () -> true));
    assertEquals(0, new CompactionRateLimiter(clock, 0, () -> false).addAndGetDelayNanos(1L << 40));
  }
}
