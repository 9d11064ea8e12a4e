package nokv.redis.bloom;

/** Austin Appleby's MurmurHash64A. Stored filters depend on its exact results. */
final class MurmurHash {
  static final long MULTIPLIER = 0xc6a4a7935bd1e995L;
  private static final int SHIFT = 47;

  private MurmurHash() {}

  static long hash(byte[] item, long seed) {
    long hash = seed ^ (item.length * MULTIPLIER);
    for (int from = 0; from < item.length; from += Long.BYTES) {
      int length = Math.min(Long.BYTES, item.length - from);
      long word = readLittleEndian(item, from, length);
      if (length == Long.BYTES) word = mix(word * MULTIPLIER) * MULTIPLIER;
      hash = (hash ^ word) * MULTIPLIER;
    }
    return mix(mix(hash) * MULTIPLIER);
  }

  private static long mix(long value) {
    return value ^ (value >>> SHIFT);
  }

  private static long readLittleEndian(byte[] bytes, int from, int length) {
    long word = 0;
    for (int i = 0; i < length; i++) word |= Byte.toUnsignedLong(bytes[from + i]) << (Byte.SIZE * i);
    return word;
  }
}
