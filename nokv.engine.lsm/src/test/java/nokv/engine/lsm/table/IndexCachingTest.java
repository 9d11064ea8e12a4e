package nokv.engine.lsm.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import nokv.spi.Kind;
import nokv.spi.Vfs;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

/** Goal: a small cache keeps what saves the most reads. Method: the reads of random lookups in one table. */
final class IndexCachingTest {
  private static final int KEYS = 200_000;
  private static final int LOOKUPS = 5000;
  private static final MemVfs DISK = write();

  private final SplittableRandom random = new SplittableRandom(1);

  /** Even numbers are present. Like the keys of Redis, each takes two places in a filter. */
  private static byte[] key(int number) {
    return ByteBuffer.allocate(16).putInt(0x6b65793a)
        .putLong(0x1010101010101010L | Long.expand(number, 0x0f0f0f0f0f0fL))
        .putShort((short) 1).array();
  }

  private static MemVfs write() {
    var disk = MemVfs.plain();
    var value = MemorySegment.ofArray(new byte[100]);
    ValueHeader.write(value, 0, 1, Kind.PUT, 0, 0);
    try (var writer = new TableWriter(disk.open("t.sst", Vfs.Mode.CREATE))) {
      for (int i = 0; i < KEYS; i++) {
        byte[] key = InternalKey.of(0, key(2 * i), 1, 1);
        writer.add(key, key.length, value, 0, 100);
      }
      writer.finish();
    }
    return disk;
  }

  private static TableReader open(BlockCache cache) {
    return TableReader.open(DISK.open("t.sst", Vfs.Mode.READ), cache);
  }

  /** Returns the reads for each lookup, after as many lookups to warm up. */
  private double reads(TableReader table, BlockCache cache, boolean present) {
    long before = 0;
    for (int i = 0; i < 2 * LOOKUPS; i++) {
      if (i == LOOKUPS) before = cache.lookupReads();
      byte[] key = key(2 * random.nextInt(KEYS) + (present ? 0 : 1));
      assertEquals(present, table.get(new PointLookup().reset(0, key, 1, 1, true)));
    }
    assertEquals(cache.misses() + cache.indexMisses(), cache.lookupReads());
    return (double) (cache.lookupReads() - before) / LOOKUPS;
  }

  @Test
  void aPresentKeyTakesOneReadWithLittleMoreThanAByteOfCacheForEachKey() {
    var cache = new BlockCache(KEYS * 5 / 4);
    try (TableReader table = open(cache)) {
      assertTrue(table.indexBytes() > 2 * cache.limitBytes());
      double reads = reads(table, cache, true);
      assertTrue(reads < 1.05, reads + " reads");
    }
  }

  @Test
  void blocksThatAreReadOnceDisplaceNoFilter() {
    var cache = new BlockCache(KEYS * 5);
    try (TableReader table = open(cache)) {
      for (int i = 0; i < KEYS; i += 50) assertTrue(table.get(new PointLookup().reset(0, key(2 * i), 1, 1, true)));
      assertTrue(cache.evictions() > 1000);
      long loaded = cache.indexMisses();
      assertEquals(table.index().blocks(), loaded);
      assertEquals((double) table.indexBytes(), (double) cache.indexBytes(), table.indexBytes() / 8.0);
      assertTrue(reads(table, cache, false) < 0.03);
      assertEquals(loaded, cache.indexMisses());
    }
  }

  @Test
  void evictedFiltersReturnWhenKeysAreMissing() {
    var cache = new BlockCache(KEYS * 5 / 4);
    try (TableReader table = open(cache)) {
      reads(table, cache, true);
      double tight = reads(table, cache, false);
      assertTrue(tight < 1.1, tight + " reads");
      cache.changeCapacity(KEYS * 4);
      double ample = reads(table, cache, false);
      assertTrue(ample < 0.03, ample + " reads");
      table.evict();
      assertEquals(0, cache.bytes());
      assertEquals(0, cache.indexBytes());
    }
  }
}
