package nokv.engine.lsm.table;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * A Bloom filter over the user parts of keys, divided into lines of {@value #LINE_BYTES} bytes. All bits of a key are
 * in one line, so a lookup touches one cache line, or two adjacent ones (Putze, Sanders and Singler, "Cache-, Hash- and
 * Space-Efficient Bloom Filters", 2007). With {@value #BITS_PER_KEY} bits and {@value #PROBES} probes per key, the
 * false-positive rate is about 1 %.
 *
 * <p>The upper half of the key's hash selects the line. The lower half, multiplied again for each probe, selects the
 * bits: bit {@code b} of a line is bit {@code b & 7} of its byte {@code b >> 3}.
 */
final class BloomFilter extends BlockCache.CacheEntry {
  static final int LINE_BYTES = 64;
  static final int BITS_PER_KEY = 10;
  static final int PROBES = 6;

  private static final int OVERHEAD_BYTES = 70;
  private static final int LINE_BITS = LINE_BYTES * Byte.SIZE;
  private static final int BIT_SHIFT = Integer.SIZE - Integer.numberOfTrailingZeros(LINE_BITS);
  private static final int MIX = 0x9e3779b9;
  private static final long SECRET_0 = 0xa0761d6478bd642fL;
  private static final long SECRET_1 = 0xe7037ed1a0b428dbL;
  private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final byte[] lines;
  private final int count;

  /** @param lines the result of {@link #build}; the filter takes ownership */
  BloomFilter(byte[] lines) {
    this.lines = lines;
    this.count = lines.length / LINE_BYTES;
  }

  /** Builds the lines of a filter for the first {@code keys} hashes. */
  static byte[] build(long[] hashes, int keys) {
    int count = Math.toIntExact(((long) keys * BITS_PER_KEY + LINE_BITS - 1) / LINE_BITS);
    byte[] lines = new byte[count * LINE_BYTES];
    for (int k = 0; k < keys; k++) {
      int line = line(hashes[k], count);
      int h = (int) hashes[k];
      for (int i = 0; i < PROBES; i++) {
        int bit = h >>> BIT_SHIFT;
        lines[line + (bit >>> 3)] |= (byte) (1 << (bit & 7));
        h *= MIX;
      }
    }
    return lines;
  }

  @Override
  int weight() {
    return lines.length + OVERHEAD_BYTES;
  }

  /** Returns false if the filter was certainly built without this hash. */
  boolean mayContain(long hash) {
    if (count == 0) return false;
    int line = line(hash, count);
    int h = (int) hash;
    for (int i = 0; i < PROBES; i++) {
      int bit = h >>> BIT_SHIFT;
      if ((lines[line + (bit >>> 3)] & 1 << (bit & 7)) == 0) return false;
      h *= MIX;
    }
    return true;
  }

  private static int line(long hash, int count) {
    return (int) ((hash >>> 32) * count >>> 32) * LINE_BYTES;
  }

  /**
   * Hashes the first {@code length} bytes in the manner of wyhash: folds in eight bytes at a time through the two
   * halves of a 128-bit product. Part of the file format.
   */
  static long hash(byte[] bytes, int length) {
    long h = SECRET_0 ^ length;
    int i = 0;
    for (; i + Long.BYTES <= length; i += Long.BYTES) h = fold(h ^ (long) LONG.get(bytes, i), SECRET_1);
    long rest = 0;
    if (i < length && i > 0) {
      rest = (long) LONG.get(bytes, length - Long.BYTES) >>> (i + Long.BYTES - length) * Byte.SIZE;
    } else {
      for (int shift = 0; i < length; i++, shift += Byte.SIZE) rest |= (bytes[i] & 0xffL) << shift;
    }
    return fold(fold(h ^ rest, SECRET_1), SECRET_0);
  }

  private static long fold(long a, long b) {
    return a * b ^ Math.unsignedMultiplyHigh(a, b);
  }
}
