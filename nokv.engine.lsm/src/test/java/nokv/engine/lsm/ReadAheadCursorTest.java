package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.util.IntSummaryStatistics;
import java.util.Map;
import java.util.SplittableRandom;
import nokv.api.KeyRange;
import nokv.spi.EngineBatch;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

/** Goal: a pinned cursor returns what any other does, although it reads values ahead. Method: no value is cached. */
class ReadAheadCursorTest {
  private int reads;

  private final Vfs disk = new ForwardingVfs(MemVfs.plain()) {
    @Override
    public VfsFile open(String path, Mode mode) {
      VfsFile file = inner.open(path, mode);
      return !path.endsWith(".vlog") ? file : new ForwardingVfs.File(file) {
        @Override
        public boolean isCached(long position, long length) {
          return false;
        }

        @Override
        public int read(long position, MemorySegment target) {
          reads++;
          return super.read(position, target);
        }
      };
    }
  };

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
