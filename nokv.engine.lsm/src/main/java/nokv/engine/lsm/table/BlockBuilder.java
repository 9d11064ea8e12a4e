package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/** Builds {@link Block}s, one after another. Keys must be added in ascending order. Not thread-safe. */
final class BlockBuilder {
  private final GrowableBuffer heads;
  private final GrowableBuffer trailers;
  private final GrowableBuffer values;
  /** Pairs of offsets, of head and value, for every restart but the first. */
  private int[] restarts = new int[64];
  private int entries;
  private byte[] lastKey = new byte[64];
  private int lastLength;

  /** A growing byte array. */
  private static final class GrowableBuffer {
    byte[] array;
    int size;

    GrowableBuffer(int expected) {
      array = new byte[expected];
    }

    void reserve(int additional) {
      if (array.length - size < additional)
        array = Arrays.copyOf(array,
            Math.max(Math.addExact(size, additional), (int) Math.min(2L * array.length, Integer.MAX_VALUE - 8)));
    }

    void add(byte[] source, int at, int length) {
      reserve(length);
      System.arraycopy(source, at, array, size, length);
      size += length;
    }

    void addNumber(int number) {
      reserve(Varint.MAX_INT_BYTES);
      size = Varint.put(array, size, number);
    }
  }

  BlockBuilder(int expectedBytes) {
    heads = new GrowableBuffer(expectedBytes / 4);
    trailers = new GrowableBuffer(expectedBytes / 4);
    values = new GrowableBuffer(expectedBytes);
  }

  boolean isEmpty() {
    return entries == 0;
  }

  int entries() {
    return entries;
  }

  /** Size of the block if it were finished now. */
  int byteSize() {
    return restartBytes() + heads.size + trailers.size + values.size + Block.TAIL_BYTES;
  }

  private int restartBytes() {
    return Math.max(0, Block.restarts(entries) - 1) * Block.RESTART_BYTES;
  }

  void add(byte[] key, int length, MemorySegment value, long valueAt, int valueLength) {
    int userLength = length - InternalKey.TRAILER_BYTES;
    int shared = 0;
    if (entries % Block.RESTART_INTERVAL == 0) {
      if (entries > 0) addRestart(entries / Block.RESTART_INTERVAL - 1);
    } else {
      shared = Arrays.mismatch(key, 0, userLength, lastKey, 0, lastLength - InternalKey.TRAILER_BYTES);
      if (shared < 0) shared = userLength;
    }
    heads.addNumber(shared);
    heads.addNumber(userLength - shared);
    heads.addNumber(valueLength);
    heads.add(key, shared, userLength - shared);
    trailers.add(key, userLength, InternalKey.TRAILER_BYTES);
    values.reserve(valueLength);
    MemorySegment.copy(value, ValueLayout.JAVA_BYTE, valueAt, values.array, values.size, valueLength);
    values.size += valueLength;
    if (lastKey.length < length) lastKey = Arrays.copyOf(lastKey, Math.max(length, 2 * lastKey.length));
    System.arraycopy(key, shared, lastKey, shared, length - shared);
    lastLength = length;
    entries++;
  }

  /** Decodes the last value from its copy. An array is faster than sources that are on and off the heap in turn. */
  void readLastHeader(ValueHeader header, int valueLength, long version) {
    header.read(values.array, values.size - valueLength, valueLength, version);
  }

  private void addRestart(int number) {
    if (2 * number == restarts.length) restarts = Arrays.copyOf(restarts, 2 * restarts.length);
    restarts[2 * number] = heads.size;
    restarts[2 * number + 1] = values.size;
  }

  /** Returns the finished block. */
  byte[] finish() {
    byte[] block = new byte[byteSize()];
    int headsAt = restartBytes();
    int trailersAt = headsAt + heads.size;
    int valuesAt = trailersAt + trailers.size;
    for (int at = 0, i = 0; at < headsAt; at += Block.RESTART_BYTES, i += 2) {
      Block.putInt(block, at, headsAt + restarts[i]);
      Block.putInt(block, at + Integer.BYTES, valuesAt + restarts[i + 1]);
    }
    System.arraycopy(heads.array, 0, block, headsAt, heads.size);
    System.arraycopy(trailers.array, 0, block, trailersAt, trailers.size);
    System.arraycopy(values.array, 0, block, valuesAt, values.size);
    Block.putInt(block, block.length - Block.TAIL_BYTES, entries);
    Block.putInt(block, block.length - Integer.BYTES, trailersAt);
    return block;
  }

  void reset() {
    heads.size = 0;
    trailers.size = 0;
    values.size = 0;
    entries = 0;
    lastLength = 0;
  }
}
