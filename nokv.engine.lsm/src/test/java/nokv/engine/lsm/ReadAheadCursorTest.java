package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.ForwardingVfs;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a pinned cursor returns what any other does, although it reads values ahead. Method: no value is cached. */
class ReadAheadCursorTest {
  private int reads;
  private boolean inPageCache;

  private final Vfs disk = new ForwardingVfs(MemVfs.plain()) {
    @Override
    public VfsFile open(String path, Mode mode) {
      VfsFile file = inner.open(path, mode);
      return !path.endsWith(".vlog") ? file : new ForwardingVfs.File(file) {
        @Override
        public boolean isCached(long position, long length) {
          return inPageCache;
        }

        @Override
        public int read(long position, MemorySegment target) {
          reads++;
          return super.read(position, target);
        }
      };
    }
  };

  /** Method: five flushes of interleaved keys, so that the pass changes its run with every value. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPassReadsManyMovedValuesAtOnce(boolean cached) {
    inPageCache = cached;
    var random = new SplittableRandom(1);
    var values = new byte[3000][];
    var options = Map.of(SingleThreadedNode.THRESHOLD, "", "memtable_size", "1MiB", "block_cache_size", "128KiB");
    try (var node = new SingleThreadedNode(disk, 1, options)) {
      for (int run = 0; run < 5; run++) {
        for (int i = run; i < values.length; i += 5) {
          values[i] = new byte[random.nextInt(600, 1200)];
          random.nextBytes(values[i]);
          node.write(new EngineBatch().put(0, ByteBuffer.allocate(4).putInt(i).array(), run + 1, 0, 0, values[i]));
        }
        node.awaitThrottled(node.engine.flush());
      }
      assertTrue(node.values.segments().stream().mapToLong(ValueStore.Segment::bytes).sum() > 2_000_000);
      try (var pin = node.engine.pin();
          var snapshot = node.engine.versions(0, KeyRange.ALL, pin);
          var scan = node.engine.scan(0, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
        for (EngineCursor cursor : cached ? List.of(snapshot) : List.of(snapshot, scan)) {
          reads = 0;
          for (byte[] value : values) {
            assertTrue(cursor.next());
            assertArrayEquals(value, cursor.value());
          }
          assertTrue(reads < values.length / 8, reads + " reads");
        }
      }
    }
  }

  @Test
  void itReadsEachValueOnceAndAheadAndSurvivesSeeks() {
    var random = new SplittableRandom(1);
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      for (int version = 1; version <= 600; version++) {
        byte[] value = new byte[version % 3 == 0 ? 10 : 300];
        random.nextBytes(value);
        node.write(new EngineBatch().put(0, new byte[] {(byte) random.nextInt()}, version, 0, 0, value));
      }
      node.await(node.engine.flush());
      try (var pin = node.engine.pin();
          var ahead = node.engine.versions(0, KeyRange.ALL, pin);
          var plain = node.engine.versions(0, KeyRange.ALL, null)) {
        var batches = new IntSummaryStatistics();
        for (reads = 0; ahead.next(); reads = 0) {
          ahead.value();
          batches.accept(reads);
        }
        assertEquals(400, batches.getSum());
        assertTrue(batches.getMax() > 100, batches.toString());
        for (int seek = 0; seek < 50; seek++) {
          byte[] key = {(byte) random.nextInt()};
          ahead.seek(key);
          plain.seek(key);
          for (int left = random.nextInt(50); left > 0 && plain.next(); left--) {
            assertTrue(ahead.next());
            if (random.nextBoolean()) assertArrayEquals(plain.value(), ahead.value());
            assertArrayEquals(plain.key(), ahead.key());
            assertEquals(plain.version(), ahead.version());
          }
        }
      }
    }
  }
}
