package nokv.engine.lsm.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import java.util.function.LongUnaryOperator;
import nokv.engine.lsm.table.BlockCache;
import nokv.spi.EngineBatch;
import org.junit.jupiter.api.Test;

/** Goal: the cache of rows has memory only while that avoids misses. Method: its size after patterns of reads. */
final class RowCacheSizeTest {
  private static final long MIB = 1 << 20;
  private static final long CAPACITY = 32 * MIB;
  /** Their rows take half of the limit. */
  private static final int HOT_KEYS = 50_000;
  private static final byte[] VALUE = new byte[100];

  private final BlockCache blocks = new BlockCache(CAPACITY);
  private final SplittableRandom random = new SplittableRandom(1);
  private final RowCache rows = new RowCache(blocks, () -> blocks.capacityBytes() / 2, Runnable::run, this::commit);
  private long sequence = 1;

  private void commit() {
    rows.onWrite(new EngineBatch(), null, ++sequence);
  }

  /** Returns the share of hits. */
  private double read(int count, LongUnaryOperator keys) {
    long before = rows.hits();
    for (int i = 0; i < count; i++) {
      byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(keys.applyAsLong(i)).array();
      if (rows.get(0, key, 1, sequence) == null) rows.put(0, key, 1, 0, VALUE, sequence);
    }
    assertEquals(blocks.capacityBytes() - rows.bytes(), blocks.limitBytes());
    return (double) (rows.hits() - before) / count;
  }

  private void fill(LongUnaryOperator keys) {
    read(6 * HOT_KEYS, keys);
    double hits = read(HOT_KEYS, keys);
    assertTrue(hits > 0.9, hits + " hits");
  }

  @Test
  void itStaysSmallIfFarMoreKeysAreReadThanItCouldHold() {
    read(500_000, _ -> random.nextLong(200L * HOT_KEYS));
    assertEquals(MIB, rows.bytes());
  }

  @Test
  void itGrowsForKeysThatAreReadInTurnsAlthoughItHasNoHitsAtFirst() {
    fill(i -> i % HOT_KEYS);
  }

  @Test
  void itShrinksWhenItsRowsAreNoLongerReadAndGrowsAgain() {
    fill(_ -> random.nextLong(HOT_KEYS));
    long grown = rows.bytes();
    read(HOT_KEYS / 4, _ -> random.nextLong());
    assertEquals(grown, rows.bytes(), "a short pass over other keys");
    read(5 * HOT_KEYS, _ -> random.nextLong());
    assertEquals(MIB, rows.bytes());
    fill(_ -> random.nextLong(HOT_KEYS));
  }

  @Test
  void itReturnsItsMemoryAtOnceWhenTheBlockCacheShrinks() {
    fill(_ -> random.nextLong(HOT_KEYS));
    blocks.changeCapacity(4 * MIB - CAPACITY);
    rows.trim();
    assertEquals(2 * MIB, rows.bytes());
    assertEquals(2 * MIB, blocks.limitBytes());
    rows.close();
    assertEquals(4 * MIB, blocks.limitBytes());
  }
}
