package nokv.raftstore.admin;

import java.util.Arrays;
import java.util.List;
import nokv.api.KeyRange;
import nokv.spi.StorageEngine;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Finds the key at which to split a range of user keys. {@link #bySize} divides the range by size: it bisects the key
 * space byte by byte, using the engine's size estimates. {@link #byLoad} divides it by load, from a sample of
 * requested keys. Both read at most one entry.
 */
final class SplitKeyFinder {
  /** Maximum length of the key. Keys with a longer common prefix stay in one region. */
  private static final int MAX_BYTES = 256;
  /** The search ends when the error is at most the total size divided by this. No half is smaller than that. */
  private static final int TOLERANCE_DIVISOR = 16;
  /** If the key is good enough, the search also ends when this many further bytes have not improved it. */
  private static final int BYTES_WITHOUT_GAIN = 4;
  /** The bytes after the name of an item, see {@link KeyGroups}. */
  private static final byte[] END_OF_NAME = {0, 1};

  private SplitKeyFinder() {}

  /**
   * Returns a key inside the range, but not its first, that divides the data as evenly as possible. Returns null if
   * almost all data belong to one key.
   */
  static byte @Nullable [] bySize(StorageEngine engine, KeyRange range) {
    long total = engine.approximateBytes(range);
    byte[] key = {};
    byte[] best = key;
    long leastError = total / 2;
    while (key.length < MAX_BYTES && leastError > total / TOLERANCE_DIVISOR) {
      // The estimates have steps, such as the blocks of tables.
      if (leastError <= total / 4 && key.length >= best.length + BYTES_WITHOUT_GAIN) break;
      key = Arrays.copyOf(key, key.length + 1);
      key[key.length - 1] = greatestLastByte(engine, range, key, total / 2);
      // If one large entry is in the middle, its end may be nearer than its start.
      byte[] next = KeyRange.prefixEnd(key);
      for (byte[] candidate : next == null ? List.of(key) : List.of(key, next)) {
        long error = Math.abs(bytesBefore(engine, range, candidate) - total / 2);
        if (error >= leastError) continue;
        leastError = error;
        best = candidate;
      }
    }
    byte[] aligned = alignToItem(engine, best);
    if (divides(engine, range, aligned, total)) return aligned;
    if (aligned.length == best.length) return null;
    byte[] behind = KeyRange.prefixEnd(Arrays.copyOf(best, aligned.length + END_OF_NAME.length));
    return behind != null && divides(engine, range, behind, total) ? behind : null;
  }

  private static boolean divides(StorageEngine engine, KeyRange range, byte[] key, long total) {
    long before = bytesBefore(engine, range, key);
    return isInside(range, key) && Math.min(before, total - before) >= total / TOLERANCE_DIVISOR;
  }

  /**
   * Returns a key inside the range, but not its first, with at least a quarter of the sampled requests on either side.
   * Returns null if there is none, for example because most requests are for the same key.
   *
   * @param asked sample of requested keys
   */
  static byte @Nullable [] byLoad(StorageEngine engine, KeyRange range, List<byte[]> asked) {
    var keys = asked.stream().filter(range::contains).sorted(Arrays::compareUnsigned).toList();
    int best = 0;
    for (int at = 1; at < keys.size(); at++) {
      boolean isFirst = !Arrays.equals(keys.get(at), keys.get(at - 1));
      if (isFirst && Math.abs(keys.size() - 2 * at) < Math.abs(keys.size() - 2 * best)) best = at;
    }
    if (Math.min(best, keys.size() - best) < Math.max(1, keys.size() / 4)) return null;
    byte[] split = alignToItem(engine, keys.get(best));
    return isInside(range, split) ? split : null;
  }

  /**
   * Returns the greatest last byte of {@code key} for which at most {@code limit} bytes of the range precede the key.
   */
  private static byte greatestLastByte(StorageEngine engine, KeyRange range, byte[] key, long limit) {
    int low = 0;
    int high = 255;
    while (low < high) {
      int middle = (low + high + 1) / 2;
      key[key.length - 1] = (byte) middle;
      if (bytesBefore(engine, range, key) <= limit) low = middle;
      else high = middle - 1;
    }
    return (byte) low;
  }

  private static long bytesBefore(StorageEngine engine, KeyRange range, byte[] key) {
    if (Arrays.compareUnsigned(key, range.start()) <= 0) return 0;
    byte[] end = range.end();
    return engine.approximateBytes(end != null && Arrays.compareUnsigned(key, end) >= 0
        ? range
        : new KeyRange(range.start(), key));
  }

  /** Moves the split key to the start of an item of {@link KeyGroups}, so that all its keys stay in one region. */
  private static byte[] alignToItem(StorageEngine engine, byte[] key) {
    for (int at = 0; at + 1 < key.length; at++) {
      if (key[at] != END_OF_NAME[0] || key[at + 1] != END_OF_NAME[1]) continue;
      byte[] name = Arrays.copyOf(key, at);
      // Any version counts: the head may have an expiry, be deleted, or be written after the rest of the item.
      try (var cursor = engine.versions(KeyGroups.FAMILY, KeyRange.prefix(Arrays.copyOf(key, at + 2)), null)) {
        return cursor.next() ? name : key;
      }
    }
    return key;
  }

  private static boolean isInside(KeyRange range, byte[] key) {
    return Arrays.compareUnsigned(key, range.start()) > 0 && range.contains(key);
  }
}
