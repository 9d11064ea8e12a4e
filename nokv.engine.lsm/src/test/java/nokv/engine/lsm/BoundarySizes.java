package nokv.engine.lsm;

import java.util.Arrays;
import java.util.SplittableRandom;
import nokv.api.KvStore;

/** Draws sizes of keys and values for model tests, around the sizes at which the engine takes another path. */
public final class BoundarySizes {
  private static final int[] BOUNDARIES = {
      128, // a length needs a second byte
      256, // keys of the hot key sketch
      512, // a sector
      2 << 10, // the threshold of the value log
      4 << 10, // a page, a block of a table, a row of the cache
      16 << 10, // a length needs a third byte; a log buffer, a mapped write, the first read-ahead
      32 << 10, // the first chunk of a memtable
      64 << 10, // the longest key, the smallest memtable, a scan's read-ahead, a chunk of the value log
      128 << 10, // a piece of a write to a file
      256 << 10, // an entry gets its own chunk; the buffers of tables and the value log, the window of a log reader
      1 << 20, // a chunk of a memtable, a pooled log buffer, a commit group, a page of changes
      2 << 20, // a length needs a fourth byte; a transaction is divided among pages of changes
  };
  /** Too slow for the quick tests: the cache of repairs, a log segment, a transaction and the commit queue. */
  public static final int[] LARGE = {4 << 20, 16 << 20, 64 << 20};
  /** Keys and headers count towards most boundaries, and take fewer bytes than this. */
  private static final int OVERHEAD_BYTES = 72;

  private BoundarySizes() {}

  /** Returns a size at which a value meets a boundary, by itself or with its key and headers. */
  public static int near(int boundary, SplittableRandom random) {
    return boundary + (random.nextInt(4) == 0 ? random.nextInt(-1, 2) : -random.nextInt(OVERHEAD_BYTES));
  }

  public static int value(SplittableRandom random) {
    return near(BOUNDARIES[random.nextInt(BOUNDARIES.length)], random);
  }

  /** Returns the key, extended to a length near a boundary. The length depends on key and seed, so keys recur. */
  public static byte[] extend(byte[] key, long seed) {
    var random = new SplittableRandom(seed + Arrays.hashCode(key));
    int length = Math.min(value(random), KvStore.MAX_KEY_BYTES);
    return Arrays.copyOf(key, Math.max(length, key.length));
  }
}
