package nokv.engine.lsm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: removals free a full disk, although their tombstones exceed the reserve and no compaction fits. Method: each
 * batch also writes a counter at the first key, as a queue does, so that all tables of level 0 overlap. They are
 * not compacted while the disk fills, as when compactions lag.
 */
@Tag("extended")
final class PurgeTest {
  private static final int ITEMS_PER_BATCH = 20;
  private static final byte[] COUNTER = {'a'};
  /** Readers may need the state of so many batches ago. */
  private static final int READER_LAG = 3;

  enum Removal {
    OLDEST_FIRST, NEWEST_FIRST, AT_RANDOM, BY_RANGES,
    /** The data are in the keys, as for a set, so a tombstone is as large as its item. */
    OF_LONG_KEYS
  }

  private final MemVfs disk = MemVfs.plain();
  private long version;
  private boolean longKeys;
  private long reader = Long.MAX_VALUE;

  @ParameterizedTest
  @EnumSource
  void allItemsCanBeRemovedAndNoReaderNotices(Removal removal) {
    long seed = 1;
    longKeys = removal == Removal.OF_LONG_KEYS;
    disk.capacity(12 << 20);
    try (var node = open(seed)) {
      int batches = fill(node);
      assertTrue(batches > 500, batches + " batches");
      var order = new ArrayList<>(IntStream.range(0, batches).boxed().toList());
      if (removal == Removal.NEWEST_FIRST) Collections.reverse(order);
      if (removal == Removal.AT_RANDOM) Collections.shuffle(order, new SplittableRandom(seed));
      for (int done = 0; done < batches; done++) {
        int batch = order.get(done);
        String where = done + " of " + batches + " batches removed, seed " + seed;
        assertTrue(write(node, 60, () -> remove(batch, removal)), where);
        for (int ago = 0; ago < Math.min(READER_LAG, done + 1); ago++) {
          int item = order.get(done - ago) * ITEMS_PER_BATCH + done % ITEMS_PER_BATCH;
          assertArrayEquals(value(item), node.engine.get(0, key(item), version - ago - 1), where);
        }
      }
      for (int item = 0; item < batches * ITEMS_PER_BATCH; item++) {
        assertNull(node.engine.get(0, key(item), Timestamp.MAX), "item " + item + ", seed " + seed);
      }
      assertTrue(write(node, 60, () -> add(0)), "writes resume, seed " + seed);
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
  }

  /** The counter's puts stop while there is still space for a delete that frees the disk. */
  @Test
  void removalsThatFreeNothingLeaveSpaceForARangeDelete() {
    disk.capacity(12 << 20);
    try (var node = open(1)) {
      fill(node);
      // An open reader keeps all versions, so the tombstones free nothing.
      reader = version;
      var next = new AtomicInteger();
      while (write(node, 5, () -> remove(next.get(), Removal.OLDEST_FIRST))) next.incrementAndGet();
      assertTrue(next.get() > 0);
      reader = Long.MAX_VALUE;
      node.write(new EngineBatch().deleteRange(0, KeyRange.ALL, ++version));
      version += READER_LAG;
      assertTrue(write(node, 60, () -> add(0)));
    }
  }

  /** A store of a cluster rewrites the state of its regions at one version, also while its disk is full. */
  @Test
  void ownRecordsThatAreRewrittenAtOneVersionDoNotUseUpTheReserve() {
    disk.capacity(12 << 20);
    try (var node = open(1)) {
      fill(node);
      var state = new byte[4000];
      var random = new SplittableRandom(1);
      for (int second = 0; second < 600; second++) {
        random.nextBytes(state);
        node.write(new EngineBatch().put(ColumnFamily.LOCAL.id(), COUNTER, 1, 0, 0, state.clone()));
        node.awaitThrottled(node.engine.flush());
        node.fireTimers();
        assertArrayEquals(state, node.engine.get(ColumnFamily.LOCAL.id(), COUNTER, Timestamp.MAX), "second " + second);
      }
      assertTrue(write(node, 5, () -> remove(0, Removal.OLDEST_FIRST)));
    }
  }

  /** A log that fails beside it would make a cluster change its leaders, and so keep its safe point. */
  @Test
  void aCompactionThatDoesNotFitLeavesSpaceForWritesAndPurgesMakeRoom() {
    disk.capacity(24 << 20);
    int batches = 5900;
    try (var node = open(1)) {
      for (int batch = 0; batch < batches; batch++) {
        int number = batch;
        assertTrue(write(node, 1, () -> add(number)));
      }
    }
    long free = disk.freeBytes("db");
    assertTrue(free < 10 << 20 && free > 4 << 20, free + " bytes are free");
    try (var node = new SingleThreadedNode(disk, 1, Map.of("memtable_size", "1MiB", "level_size", "8MiB"))) {
      reader = version;
      for (int second = 0; second < 40; second++) {
        assertTrue(write(node, 1, EngineBatch::new), "second " + second);
        node.fireTimers();
      }
      reader = Long.MAX_VALUE;
      for (int batch = 0; batch < batches; batch++) {
        int number = batch;
        assertTrue(write(node, 1, () -> remove(number, Removal.AT_RANDOM)), "batch " + batch);
        if (batch % 100 == 0) node.fireTimers();
      }
      for (int second = 0; second < 40; second++) node.fireTimers();
      assertTrue(disk.freeBytes("db") > 16 << 20, disk.freeBytes("db") + " bytes are free");
      assertEquals(0, node.count("write.reserve_spent"));
    }
  }

  private SingleThreadedNode open(long seed) {
    return new SingleThreadedNode(disk, seed, Map.of("memtable_size", "1MiB", "level_size", "8MiB", "table_size",
        "64MiB", "manifest_size", "64KiB", "level0_compaction_trigger", "100", "level0_slowdown_trigger", "1000"));
  }

  private int fill(SingleThreadedNode node) {
    for (int batches = 0;; batches++) {
      int batch = batches;
      if (!write(node, 5, () -> add(batch))) return batches;
      if (batches % 20 == 0) node.fireTimers();
    }
  }

  /** Returns false if the disk refuses the batch for so many seconds. */
  private boolean write(SingleThreadedNode node, int seconds, Supplier<EngineBatch> batch) {
    for (int second = 0; second < seconds; second++) {
      node.engine.retain(KeyRange.ALL, Math.clamp(version - READER_LAG, 0, reader));
      try {
        node.write(batch.get().put(0, COUNTER, version + 1, 0, 0, new byte[16]));
        version++;
        return true;
      } catch (DiskFullException e) {
        node.fireTimers();
      }
    }
    return false;
  }

  private EngineBatch add(int number) {
    var batch = new EngineBatch();
    items(number).forEach(item -> batch.put(0, key(item), version + 1, 0, 0, value(item)));
    return batch;
  }

  private EngineBatch remove(int number, Removal removal) {
    var batch = new EngineBatch();
    if (removal == Removal.BY_RANGES) {
      var range = new KeyRange(key(number * ITEMS_PER_BATCH), key((number + 1) * ITEMS_PER_BATCH));
      return batch.deleteRange(0, range, version + 1);
    }
    items(number).forEach(item -> batch.delete(0, key(item), version + 1, 0));
    return batch;
  }

  private static IntStream items(int batch) {
    return IntStream.range(batch * ITEMS_PER_BATCH, (batch + 1) * ITEMS_PER_BATCH);
  }

  private byte[] key(int item) {
    byte[] name = ("item" + (1_000_000 + item)).getBytes(UTF_8);
    return longKeys ? ByteBuffer.allocate(name.length + 100).put(name).put(noise(item)).array() : name;
  }

  private byte[] value(int item) {
    return longKeys ? new byte[] {(byte) item} : noise(item);
  }

  private static byte[] noise(int item) {
    var value = new byte[100];
    new SplittableRandom(item).nextBytes(value);
    return value;
  }
}
