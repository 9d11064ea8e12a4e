package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.ReadOnlyException;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.Options;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.testkit.LongRun;
import nokv.vfs.MemVfs;
import nokv.vlog.VlogProvider;
import org.junit.jupiter.api.Test;

/**
 * Goal: tables have the shape, and reclaim the space, that the architecture promises. Method: a single-threaded engine
 * whose clock also gives the versions.
 */
class CompactionTest {
  private static final int KEYS = 400;
  private static final long MINUTE = 60_000;
  private static final long LATER = Timestamp.of(10 * MINUTE, 0);

  private static byte[] key(int i) {
    return "key%05d".formatted(i).getBytes();
  }

  private static byte[] value(int i) {
    byte[] value = new byte[100];
    new SplittableRandom(i).nextBytes(value);
    return value;
  }

  private static void put(SingleThreadedNode node, int i, long version, long expiry) {
    node.write(new EngineBatch().put(0, key(i), version, 0, expiry, value(i)));
  }

  /** Writes keys at version i and higher, and flushes them. */
  private static SingleThreadedNode loaded(Map<String, ?> options, long expiry) {
    return loaded(MemVfs.plain(), options, expiry);
  }

  private static SingleThreadedNode loaded(Vfs disk, Map<String, ?> options, long expiry) {
    var node = new SingleThreadedNode(disk, 1, options);
    for (int i = 1; i <= KEYS; i++) put(node, i, Timestamp.of(i, 0), expiry);
    node.await(node.engine.flush());
    return node;
  }

  /** Method: the limiter waits for the real clock, so this engine has threads. A busy machine only adds time. */
  @Test
  void aCompactionWritesNoFasterThanTheCompactionRate() {
    var vlog = new VlogProvider();
    var lsm = new LsmEngineProvider();
    Vfs disk = MemVfs.plain();
    try (var threads = Environment.system(1, 1L << 30, new MetricRegistry());
        var values = vlog.open(threads.environment(), Options.parse("vlog", vlog.options(), Map.of()), disk, "db",
            false);
        var engine = lsm.open(threads.environment(),
            Options.parse("engine", lsm.options(), Map.of("compaction_rate", "1MiB")), disk, values, "db", false)) {
      for (int table = 0; table < 2; table++) {
        var batch = new EngineBatch();
        for (int i = table; i < 8000; i += 2) batch.put(0, key(i), Timestamp.of(i + 1, 0), 0, 0, value(i));
        engine.write(batch);
        engine.flush().toCompletableFuture().join();
      }
      long start = System.nanoTime();
      engine.compact(KeyRange.ALL).toCompletableFuture().join();
      long millis = (System.nanoTime() - start) / 1_000_000;
      assertTrue(millis >= 500, "800 kB were written in " + millis + " ms");
    }
  }

  private static List<Long> levels(SingleThreadedNode node, String figure) {
    var found = new ArrayList<Long>();
    if (!(node.engine.stats().get("lsm") instanceof Map<?, ?> lsm) || !(lsm.get("levels") instanceof List<?> levels)) {
      throw new AssertionError("no levels");
    }
    for (Object level : levels) {
      if (level instanceof Map<?, ?> figures && figures.get(figure) instanceof Number number) {
        found.add(number.longValue());
      }
    }
    return found;
  }

  private static long total(SingleThreadedNode node, String figure) {
    return levels(node, figure).stream().mapToLong(Long::longValue).sum();
  }

  @Test
  void deletedEntriesAreDroppedWithoutFurtherWrites() {
    try (var node = loaded(Map.of(), 0)) {
      node.await(node.engine.compact(KeyRange.ALL));
      for (int i = 1; i <= KEYS; i++) node.write(new EngineBatch().delete(0, key(i), Timestamp.of(KEYS + i, 0), 0));
      node.await(node.engine.flush());
      assertEquals(2 * KEYS, total(node, "entries"));
      node.engine.retain(KeyRange.ALL, LATER);
      node.runTasks();
      assertEquals(0, total(node, "tables"));
    }
  }

  @Test
  void constantlyOverwrittenKeysCauseNoRewriteOfTheOthers() {
    try (var node = loaded(Map.of(), 0)) {
      int keys = 10 * KEYS;
      for (int i = KEYS; i <= keys; i++) put(node, i, Timestamp.of(i, 0), 0);
      node.await(node.engine.compact(KeyRange.ALL));
      long bytes = total(node, "bytes");
      long tables = total(node, "tables");
      var written = node.environment.metrics().counter("compaction.bytes_written");
      long before = written.getCount();
      for (int i = 1; i <= 100; i++) {
        long version = Timestamp.of(keys + i, 0);
        put(node, 1, version, 0);
        put(node, keys, version, 0);
        node.engine.retain(KeyRange.ALL, version);
        node.await(node.engine.flush());
      }
      assertTrue(written.getCount() - before < bytes, () -> written.getCount() - before + " bytes; the store " + bytes);
      assertTrue(total(node, "tables") <= tables + 8, () -> total(node, "tables") + " tables, before " + tables);
      assertArrayEquals(value(1), node.engine.get(0, key(1), LATER));
    }
  }

  @Test
  void aDeletedRangeIsDropped() {
    try (var node = loaded(Map.of(), 0)) {
      node.await(node.engine.compact(KeyRange.ALL));
      node.write(new EngineBatch().deleteRange(0, new KeyRange(key(1), key(KEYS)), Timestamp.of(KEYS + 1, 0)));
      node.await(node.engine.flush());
      node.engine.retain(KeyRange.ALL, LATER);
      node.runTasks();
      assertEquals(1, total(node, "entries"));
      assertArrayEquals(value(KEYS), node.engine.get(0, key(KEYS), LATER));
    }
  }

  @Test
  void expiredEntriesAreDroppedOnceTheyAreHalfOfATable() {
    try (var node = loaded(Map.of(), 5 * MINUTE)) {
      node.await(node.engine.compact(KeyRange.ALL));
      node.engine.retain(KeyRange.ALL, Timestamp.of(4 * MINUTE, 0));
      node.runTasks();
      assertEquals(KEYS, total(node, "entries"));
      node.engine.retain(KeyRange.ALL, LATER);
      node.runTasks();
      assertEquals(0, total(node, "tables"));
    }
  }

  @Test
  void deletesThatSlowDownScansAreDroppedWithoutDelay() {
    try (var node = loaded(Map.of(), 0)) {
      node.await(node.engine.compact(KeyRange.ALL));
      for (int i = 1; i <= KEYS / 2; i++) node.write(new EngineBatch().delete(0, key(i), Timestamp.of(KEYS + i, 0), 0));
      node.await(node.engine.flush());
      node.engine.retain(KeyRange.ALL, Timestamp.of(2 * KEYS, 0));
      node.runTasks();
      assertEquals(KEYS + KEYS / 2, total(node, "entries"));
      try (var cursor = node.engine.scan(0, KeyRange.ALL, Direction.FORWARD, Timestamp.of(2 * KEYS, 0), null)) {
        assertTrue(cursor.next());
        assertArrayEquals(key(KEYS / 2 + 1), cursor.key());
      }
      node.engine.retain(KeyRange.ALL, Timestamp.of(MINUTE / 2, 0));
      node.runTasks();
      assertEquals(KEYS / 2, total(node, "entries"));
    }
  }

  @Test
  void deletedAndExpiredEntriesCountTogether() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of())) {
      for (int i = 1; i <= KEYS; i++) {
        if (i % 3 == 0) node.write(new EngineBatch().delete(0, key(i), Timestamp.of(i, 0), 0));
        else put(node, i, Timestamp.of(i, 0), i % 3 == 1 ? 5 * MINUTE : 0);
      }
      node.await(node.engine.flush());
      node.engine.retain(KeyRange.ALL, Timestamp.of(4 * MINUTE, 0));
      node.runTasks();
      assertEquals(KEYS, total(node, "entries"));
      node.engine.retain(KeyRange.ALL, LATER);
      node.runTasks();
      assertEquals(KEYS / 3, total(node, "entries"));
    }
  }

  @Test
  void theLastLevelHoldsNineTenthsAtAnySize() {
    var random = new SplittableRandom(7);
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of())) {
      for (int i = 1; i <= LongRun.choose(30_000, 60_000); i++) {
        put(node, random.nextInt(20_000), Timestamp.of(i, 0), 0);
        if (i % 100 == 0) node.engine.retain(KeyRange.ALL, Timestamp.of(i, 0));
        if (i % 10_000 != 0) continue;
        node.runTasks();
        List<Long> bytes = levels(node, "bytes");
        long below0 = total(node, "bytes") - bytes.getFirst();
        assertTrue(bytes.getLast() >= 0.85 * below0, "after " + i + " writes: " + bytes);
      }
    }
  }

  @Test
  void level0IsCompactedByParallelJobs() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of("background_threads", "4", "level_size", "64MiB",
        "memtable_size", "1MiB"))) {
      long version = 0;
      for (int round = 0; round < 5; round++) {
        long before = node.environment.metrics().counter("compaction.count").getCount();
        for (int flush = 0; flush < 8; flush++) {
          // If the lower levels hold more than level 0, compaction waits for twice as many flushes.
          if (round > 0) {
            assertEquals(before, node.environment.metrics().counter("compaction.count").getCount(), "round " + round
                + ", flush " + flush);
          }
          for (int i = flush; i < 2000; i += 8) put(node, i, Timestamp.of(++version, 0), 0);
          node.await(node.engine.flush());
        }
        long jobs = node.environment.metrics().counter("compaction.count").getCount() - before;
        if (round > 0) assertEquals(3, jobs, "round " + round);
      }
      for (int i = 0; i < 2000; i++) assertArrayEquals(value(i), node.engine.get(0, key(i), Timestamp.MAX));
    }
  }

  /** Otherwise the writer that ends a segment would wait for its whole sync. */
  @Test
  void withoutSyncTheLogIsSyncedOnlyAtClose() {
    var disk = MemVfs.strict(1);
    var options = Map.of("sync", "none", "wal_segment_size", "64KiB", "memtable_size", "64MiB");
    try (var node = new SingleThreadedNode(disk, 1, options)) {
      long syncs = node.environment.metrics().counter("wal.syncs").getCount();
      for (int i = 0; i < 2000; i++) put(node, i, Timestamp.of(i + 1, 0), 0);
      assertTrue(node.environment.metrics().counter("wal.bytes").getCount() > 3 * (64 << 10));
      assertEquals(syncs, node.environment.metrics().counter("wal.syncs").getCount());
    }
    try (var after = new SingleThreadedNode(disk.afterPowerLoss(0), 2, options)) {
      for (int i = 0; i < 2000; i++) assertArrayEquals(value(i), after.engine.get(0, key(i), Timestamp.MAX));
    }
  }

  /** Ascending keys overlap nothing below, so their tables would be moved unchanged. */
  @Test
  void tablesUseTheCompressionOfTheirLevel() {
    long[] bytes = new long[2];
    for (int run = 0; run < 2; run++) {
      try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of("compression", run == 0
          ? List.of()
          : List.of("none", "lz4")))) {
        for (int i = 1; i <= 10_000; i++) node.write(new EngineBatch().put(0, key(i), i, 0, 0, new byte[100]));
        node.runTasks();
        bytes[run] = total(node, "bytes") - levels(node, "bytes").getFirst();
      }
    }
    assertTrue(bytes[1] < bytes[0] / 2, bytes[1] + " bytes below level 0, " + bytes[0] + " without compression");
  }

  @Test
  void aTableDamagedDuringWritingReplacesNothing() {
    var disk = MemVfs.plain();
    var lies = new AtomicBoolean();
    var liar = new ForwardingVfs(disk) {
      @Override
      public VfsFile open(String path, Mode mode) {
        VfsFile file = super.open(path, mode);
        if (mode != Mode.CREATE || !path.endsWith(".sst")) return file;
        return new File(file) {
          @Override
          public void write(long position, MemorySegment source) {
            byte[] bytes = source.toArray(ValueLayout.JAVA_BYTE);
            if (lies.get()) bytes[bytes.length / 2] ^= 1;
            super.write(position, MemorySegment.ofArray(bytes));
          }
        };
      }
    };
    try (var node = loaded(liar, Map.of(), 0)) {
      for (int i = 1; i <= KEYS; i++) put(node, i, Timestamp.of(KEYS + i, 0), 0);
      lies.set(true);
      var refused = assertThrows(ReadOnlyException.class, () -> node.await(node.engine.compact(KeyRange.ALL)));
      assertTrue(String.valueOf(refused.getMessage()).contains(".sst"), refused.getMessage());
      for (int i = 1; i <= KEYS; i++) assertArrayEquals(value(i), node.engine.get(0, key(i), LATER));
    }
    try (var node = new SingleThreadedNode(disk, 2, Map.of())) {
      node.await(node.engine.compact(KeyRange.ALL));
      for (int i = 1; i <= KEYS; i++) assertArrayEquals(value(i), node.engine.get(0, key(i), LATER));
    }
  }

  /** Full segments of the log, and spare ones, would take many times the space of a small store. */
  @Test
  void theLogOfASmallStoreShrinksWhenWritesCease() {
    var disk = MemVfs.plain();
    try (var node = new SingleThreadedNode(disk, 1, Map.of("memtable_size", "1MiB"))) {
      for (int i = 1; i <= 40_000; i++) {
        put(node, i % KEYS, i, 0);
        if (i % 10_000 > 0) continue;
        node.engine.retain(KeyRange.ALL, i);
        node.fireTimers();
      }
      assertTrue(disk.list("db/wal").size() > 10, "the test writes too little");
      // A few writes go on all the time.
      for (int i = 1; i <= 20; i++) {
        put(node, i, 100_000 + i, 0);
        node.fireTimers();
      }
      assertTrue(disk.list("db/wal").size() <= 2, () -> disk.list("db/wal").toString());
    }
  }

  @Test
  void aSegmentThatIsLargerThanTheMemtablesCausesNoWarning() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of("wal_segment_size", "16MiB"))) {
      for (int i = 1; i <= 20_000; i++) put(node, i, i, 0);
      node.runTasks();
      assertEquals(0, node.environment.metrics().counter("wal.backlog_warnings").getCount());
    }
  }

  @Test
  void aPinnedLogCausesAWarning() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of())) {
      node.await(node.engine.log()
          .append(List.of(new EngineLog.Record(EngineLog.FIRST_REPLICATOR_TYPE, new byte[10]))));
      for (int i = 1; i <= 20_000; i++) put(node, i, i, 0);
      node.runTasks();
      assertTrue(node.environment.metrics().counter("wal.backlog_warnings").getCount() >= 1);
    }
  }
}
