package nokv.engine.lsm.read;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.engine.lsm.SingleThreadedNode;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.spi.EngineBatch;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: the cache stays bounded when a bulk load fills a range that a scan has found empty. */
@Tag("extended")
class EmptyRangeCacheTest {
  private static final int KEYS = 60_000;
  private static final int LEAST_BYTES_PER_RANGE = 200;

  private static byte[] key(long number) {
    return Long.toString(1_000_000 + number).getBytes(US_ASCII);
  }

  /** Puts have even numbers. The strides make them ascend, descend and scatter. */
  @ParameterizedTest
  @CsvSource({"1, 100", "-1, 100", "7919, 100", "1, 60000"})
  void putsDoNotSplitARangeWithoutLimit(long stride, int batchSize) {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of("memtable_size", "64MiB"))) {
      var deletes = new EngineBatch();
      for (int i = 0; i < 100; i++) deletes.delete(0, key(i), 1, 0);
      node.write(deletes);
      EmptyRangeCache cache;
      try (var cursor = node.engine.scan(0, KeyRange.ALL, Direction.FORWARD, 1, null)) {
        assertFalse(cursor.next());
        cache = ((AbstractCursor) cursor).pin.superVersion.active.emptyRanges();
      }
      assertEquals(KEYS, knownGaps(cache));

      for (int from = 0; from < KEYS; from += batchSize) {
        var puts = new EngineBatch();
        for (int i = from; i < from + batchSize; i++) {
          puts.put(0, key(2L * Math.floorMod(i * stride, KEYS)), 2, 0, 0, new byte[0]);
        }
        node.write(puts);
      }
      long gaps = knownGaps(cache);
      assertTrue(gaps * LEAST_BYTES_PER_RANGE <= EmptyRangeCache.MAX_SPLIT_BYTES, gaps + " ranges");
      try (var cursor = node.engine.scan(0, KeyRange.ALL, Direction.FORWARD, 2, null)) {
        int found = 0;
        while (cursor.next()) found++;
        assertEquals(KEYS, found);
      }
    }
  }

  private static long knownGaps(EmptyRangeCache cache) {
    return IntStream.range(0, KEYS).filter(i -> cache.find(0, new KeyBound(0, key(2L * i + 1))) != null).count();
  }
}
