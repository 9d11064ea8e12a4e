package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.ForwardingVfs;
import nokv.spi.ValueStore;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the size of the value store follows the live values, however few keys there are. Method: large values that
 * never fill a memtable are replaced in every possible way, without flush requests, and some seconds pass.
 */
class ValueStoreGarbageTest {
  private static final int VALUE = 256 << 10;
  /** A memtable that these writes never fill. */
  private static final Map<String, String> LARGE_MEMTABLE = Map.of("memtable_size", "64MiB");

  private long millis = 1_000_000;

  private static byte[] key(int i) {
    return "key%05d".formatted(i).getBytes();
  }

  private static byte[] value(int seed, int bytes) {
    byte[] value = new byte[bytes];
    new SplittableRandom(seed).nextBytes(value);
    return value;
  }

  private long now() {
    return Timestamp.of(++millis, 0);
  }

  private void put(SingleThreadedNode node, int key, int seed, long expiry) {
    node.write(new EngineBatch().put(0, key(key), now(), 0, expiry, value(seed, VALUE)));
  }

  /** Passes time and raises the retention bound, like a store without other readers. */
  private void seconds(SingleThreadedNode node, int count) {
    for (int i = 0; i < count; i++) {
      millis += 1000;
      node.engine.retain(KeyRange.ALL, now());
      node.fireTimers();
    }
  }

  private static long onDisk(SingleThreadedNode node) {
    return node.values.segments().stream().mapToLong(ValueStore.Segment::bytes).sum();
  }

  private static long figure(SingleThreadedNode node, String name) {
    return ((Number) node.environment.metrics().getGauges().get("value_log." + name).getValue()).longValue();
  }

  @Test
  void overwrittenValuesDoNotAccumulate() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, LARGE_MEMTABLE)) {
      for (int i = 0; i < 240; i++) {
        put(node, 1, i, 0);
        // About 40 MiB per second.
        if (i % 100 == 99) seconds(node, 1);
        assertTrue(onDisk(node) < 100 << 20, () -> onDisk(node) + " bytes");
      }
      seconds(node, 10);
      assertTrue(onDisk(node) < VALUE + (1 << 20), () -> "at rest: " + node.values.segments());
      assertArrayEquals(value(239, VALUE), node.engine.get(0, key(1), Timestamp.MAX));
    }
  }

  /** In ways that are not reported to the value store. */
  @ParameterizedTest
  @ValueSource(strings = {"delete", "range", "small value", "expiry", "expiry in tables"})
  void removedValuesAreReclaimedWithoutAFlushRequest(String way) {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, LARGE_MEMTABLE)) {
      long expiry = way.startsWith("expiry") ? millis + 60_000 : 0;
      for (int i = 0; i < 60; i++) put(node, i, i, i == 7 ? 0 : expiry);
      if (!way.equals("expiry")) node.await(node.engine.compact(KeyRange.ALL));
      seconds(node, 5);
      assertTrue(onDisk(node) >= 60 * VALUE);
      switch (way) {
        case "delete" -> {
          for (int i = 0; i < 60; i++) if (i != 7) node.write(new EngineBatch().delete(0, key(i), now(), 0));
        }
        case "range" -> {
          node.write(new EngineBatch().deleteRange(0, new KeyRange(key(0), key(7)), now()));
          node.write(new EngineBatch().deleteRange(0, new KeyRange(key(8), null), now()));
        }
        case "small value" -> {
          for (int i = 0; i < 60; i++) {
            if (i != 7) node.write(new EngineBatch().put(0, key(i), now(), 0, 0, new byte[1]));
          }
        }
        default -> seconds(node, 130);
      }
      seconds(node, 20);
      assertTrue(onDisk(node) < 3 * VALUE, () -> node.values.segments().toString());
      assertArrayEquals(value(7, VALUE), node.engine.get(0, key(7), now()));
    }
  }

  @Test
  void aSnapshotKeepsItsValuesOnlyWhileItIsOpen() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, LARGE_MEMTABLE)) {
      for (int i = 0; i < 20; i++) put(node, i, i, 0);
      long snapshot = now();
      for (int round = 1; round < 6; round++) for (int i = 0; i < 20; i++) put(node, i, 100 * round + i, 0);
      node.engine.retain(KeyRange.ALL, snapshot);
      for (int i = 0; i < 10; i++) node.fireTimers();
      for (int i = 0; i < 20; i++) assertArrayEquals(value(i, VALUE), node.engine.get(0, key(i), snapshot));
      seconds(node, 20);
      assertTrue(onDisk(node) <= 1.5 * 20 * VALUE, () -> node.values.segments().toString());
      for (int i = 0; i < 20; i++) assertArrayEquals(value(500 + i, VALUE), node.engine.get(0, key(i), now()));
    }
  }

  @Test
  void statisticsIncludeGarbageBeforeAFlush() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, LARGE_MEMTABLE)) {
      for (int i = 0; i < 8; i++) put(node, i, i, 0);
      node.await(node.engine.compact(KeyRange.ALL));
      for (int i = 0; i < 4; i++) put(node, i, i, 0);
      var flushes = node.environment.metrics().counter("flush.count");
      long before = flushes.getCount();
      seconds(node, 1);
      assertEquals(before, flushes.getCount(), "too little to be flushed at once");
      assertEquals(8.0 * VALUE, figure(node, "live_bytes"), 4096);
      assertEquals(4.0 * VALUE, figure(node, "discarded_bytes"), 4096);
      assertEquals(12.0 * VALUE, figure(node, "bytes"), 4096);
    }
  }

  @Test
  void newKeysAloneCauseNoFlush() {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, LARGE_MEMTABLE)) {
      for (int i = 0; i < 200; i++) {
        put(node, i, i, 0);
        if (i % 10 == 0) seconds(node, 1);
      }
      seconds(node, 10);
      assertEquals(0, node.environment.metrics().counter("flush.count").getCount());
    }
  }

  @Test
  void valuesOfAFailedFlushAreGarbageAtOnce() {
    var full = new AtomicBoolean();
    var disk = new ForwardingVfs(MemVfs.plain()) {
      @Override
      public void syncDirectory(String path) {
        // Not in the steps before the last value.
        if (full.get() && exists("db/vlog/bucket-000/000010.vlog")) {
          throw new VfsException(VfsException.Cause.NO_SPACE, path + ": no space", null);
        }
        super.syncDirectory(path);
      }
    };
    try (var node = new SingleThreadedNode(disk, 1, LARGE_MEMTABLE)) {
      // Applied like a replicator's batches: only a flush moves the values to the value store.
      for (int i = 0; i < 10; i++)
        node.await(node.engine.apply(new EngineBatch().put(0, key(i), now(), 0, 0, value(i, VALUE))));
      full.set(true);
      var flush = node.engine.flush().toCompletableFuture();
      node.runTasks();
      assertTrue(flush.isCompletedExceptionally());
      long garbage = node.values.segments().stream().mapToLong(ValueStore.Segment::discardedBytes).sum();
      assertTrue(garbage >= 10 * VALUE, () -> node.values.segments().toString());
      full.set(false);
      seconds(node, 10);
      assertTrue(onDisk(node) < 12 * VALUE, () -> node.values.segments().toString());
      for (int i = 0; i < 10; i++) assertArrayEquals(value(i, VALUE), node.engine.get(0, key(i), now()));
    }
  }

  /** A process without free descriptors gets some back when clients disconnect. */
  @ParameterizedTest
  @ValueSource(strings = {".sst", ".vlog"})
  void backgroundJobsSurviveAShortageOfDescriptors(String files) {
    var none = new AtomicBoolean();
    var disk = new ForwardingVfs(MemVfs.plain()) {
      @Override
      public VfsFile open(String path, Mode mode) {
        if (!none.get() || !path.endsWith(files)) return super.open(path, mode);
        throw new VfsException(VfsException.Cause.NO_DESCRIPTORS, path + ": too many open files", null);
      }
    };
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      long version = 0;
      for (int i = 0; i < 100; i++) node.write(new EngineBatch().put(0, key(i), ++version, 0, 0, value(i, 1000)));
      node.runTasks();
      none.set(true);
      // Applied like a replicator's batches: only a flush moves the values to the value store.
      for (int i = 0; i < 100; i++) {
        node.await(node.engine.apply(new EngineBatch().put(0, key(i), ++version, 0, 0, value(100 + i, 1000))));
      }
      node.engine.retain(KeyRange.ALL, version);
      var flush = node.engine.flush().toCompletableFuture();
      for (int i = 0; i < 5; i++) node.fireTimers();
      none.set(false);
      for (int i = 0; i < 5; i++) node.fireTimers();
      assertTrue(flush.isDone());
      node.await(node.engine.compact(KeyRange.ALL));
      node.write(new EngineBatch().delete(0, key(1), ++version, 0));
      assertNull(node.engine.get(0, key(1), Timestamp.MAX));
      for (int i = 2; i < 100; i++) assertArrayEquals(value(100 + i, 1000), node.engine.get(0, key(i), Timestamp.MAX));
      assertNotNull(node.engine.stats());
    }
  }
}
