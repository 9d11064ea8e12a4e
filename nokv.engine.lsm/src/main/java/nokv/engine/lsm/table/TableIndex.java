package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import nokv.engine.lsm.table.TableFormat.Handle;
import org.jspecify.annotations.Nullable;

/**
 * The positions of adjacent blocks, with a separator key at or after the last key of each. Immutable, thread-safe.
 *
 * <p>The indexes of a large store must fit into memory, so a separator is kept in parts:
 * <pre>
 *  +-----------------------+---------------+--------------------+---------------------------------------+
 *  | prefix, common to all | hint, 7 bytes | rest, mostly short | trailer, only if a key has two blocks |
 *  +-----------------------+---------------+--------------------+---------------------------------------+
 * </pre>
 * A search compares hints, which are adjacent in one array.
 */
final class TableIndex {
  /**
   * A hint holds up to this many bytes of a key. The hint's last byte is their count, plus one if the key is longer.
   */
  private static final int HINTED_BYTES = Long.BYTES - 1;
  private static final long LENGTH_MASK = 0xff;

  private final byte[] prefix;
  private final long[] hints;
  private final byte[] rests;
  /** The offset of each rest, and the end of the last one. */
  private final int[] bounds;
  private final byte @Nullable [] trailers;
  /** The offset of each block, and the end of the last one. */
  private final long[] offsets;

  /** Adds a block to an index that is being built. */
  static void add(BlockBuilder to, byte[] separator, Handle handle) {
    byte[] value = new byte[Varint.bytes(handle.offset()) + Varint.bytes(handle.length())];
    Varint.put(value, Varint.put(value, 0, handle.offset()), handle.length());
    to.add(separator, separator.length, MemorySegment.ofArray(value), 0, value.length);
  }

  /** Returns the last separator of an index block that is not empty. */
  private static byte[] lastSeparator(Block block) {
    var cursor = new BlockIterator();
    cursor.reset(block);
    cursor.last();
    return Arrays.copyOf(cursor.entry().key(), cursor.entry().keyLength());
  }

  /**
   * Reads an index block.
   *
   * @throws IndexOutOfBoundsException or IllegalArgumentException if the block is not an index
   */
  TableIndex(Block block) {
    int count = block.entries;
    prefix = commonPrefix(block);
    hints = new long[count];
    bounds = new int[count + 1];
    offsets = new long[count + 1];
    byte[] collected = new byte[count];
    boolean hasVersions = false;
    var cursor = new BlockIterator();
    cursor.reset(block);
    int i = 0;
    for (boolean valid = cursor.first(); valid; valid = cursor.next(), i++) {
      IteratorEntry at = cursor.entry();
      hints[i] = hint(at.key(), at.keyLength());
      int length = Math.max(0, at.keyLength() - InternalKey.TRAILER_BYTES - restAt());
      bounds[i + 1] = Math.addExact(bounds[i], length);
      if (bounds[i + 1] > collected.length) collected = Arrays.copyOf(collected, Math.multiplyExact(2, bounds[i + 1]));
      if (length > 0) System.arraycopy(at.key(), restAt(), collected, bounds[i], length);
      hasVersions |= i > 0 && hints[i] == hints[i - 1]
          && Arrays.equals(collected, bounds[i - 1], bounds[i], collected, bounds[i], bounds[i + 1]);
      readHandle(i, block.bytes, (int) at.valueOffset());
    }
    rests = Arrays.copyOf(collected, bounds[count]);
    trailers = hasVersions ? Arrays.copyOfRange(block.bytes, block.trailerAt(0), block.trailerAt(count)) : null;
  }

  /** The separators are sorted, so the common prefix of the first and the last one is common to all. */
  private static byte[] commonPrefix(Block block) {
    var cursor = new BlockIterator();
    cursor.reset(block);
    if (!cursor.first()) return new byte[0];
    byte[] first = cursor.entry().key();
    byte[] last = lastSeparator(block);
    int userLength = cursor.entry().keyLength() - InternalKey.TRAILER_BYTES;
    int common = Arrays.mismatch(first, 0, userLength, last, 0, last.length - InternalKey.TRAILER_BYTES);
    return Arrays.copyOf(first, common < 0 ? userLength : common);
  }

  private void readHandle(int block, byte[] bytes, int at) {
    long offset = Varint.get(bytes, at);
    if (block > 0 && offset != offsets[block]) throw new IllegalArgumentException("the blocks are not adjacent");
    offsets[block] = offset;
    offsets[block + 1] = new Handle(offset, (int) Varint.get(bytes, at + Varint.bytes(offset))).end();
  }

  private int restAt() {
    return prefix.length + HINTED_BYTES;
  }

  /** Returns a number that orders keys with the prefix by their next bytes. Compare hints as unsigned numbers. */
  private long hint(byte[] key, int keyLength) {
    int length = Math.min(keyLength - InternalKey.TRAILER_BYTES - prefix.length, Long.BYTES);
    // A trailer follows, so eight bytes can be read.
    long bytes = length == 0 ? 0 : InternalKey.getLong(key, prefix.length) & -1L << (Long.BYTES - length) * Byte.SIZE;
    return bytes & ~LENGTH_MASK | length;
  }

  int blocks() {
    return hints.length;
  }

  Handle handle(int block) {
    return new Handle(offsets[block], (int) (offsets[block + 1] - offsets[block]) - TableFormat.BLOCK_TRAILER_BYTES);
  }

  long offset(int block) {
    return offsets[block];
  }

  /**
   * Returns the first block that may hold a key at or after this one, or {@link #blocks} if there is none. If that
   * block ends with a version of the same user key, the next block may still begin before the key.
   */
  int find(byte[] key, int keyLength) {
    int userLength = keyLength - InternalKey.TRAILER_BYTES;
    int toPrefix = Arrays.compareUnsigned(key, 0, Math.min(userLength, prefix.length), prefix, 0, prefix.length);
    if (toPrefix != 0) return toPrefix < 0 ? 0 : hints.length;
    int low = 0;
    int high = hints.length;
    long hint = hint(key, keyLength);
    while (low < high) {
      int middle = (low + high) >>> 1;
      int order = Long.compareUnsigned(hint, hints[middle]);
      if (order == 0) order = compareAfterHint(key, userLength, middle);
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private int compareAfterHint(byte[] key, int userLength, int block) {
    int order = Arrays.compareUnsigned(key, Math.min(restAt(), userLength), userLength, rests, bounds[block],
        bounds[block + 1]);
    return order != 0 || trailers == null
        ? order
        : InternalKey.compareTrailers(key, userLength, trailers, block * InternalKey.TRAILER_BYTES);
  }

  /** Bytes of memory. */
  long bytes() {
    return (long) hints.length * (Integer.BYTES + 2 * Long.BYTES) + prefix.length + rests.length
        + (trailers == null ? 0 : trailers.length);
  }
}
