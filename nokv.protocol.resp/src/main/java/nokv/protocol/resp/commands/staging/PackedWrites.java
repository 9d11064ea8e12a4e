package nokv.protocol.resp.commands.staging;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import nokv.api.Direction;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * The last write of each key, in key order. A {@link WriteSet} has five objects for each write, and with millions of
 * them the garbage collector stops all clients for seconds. Here a write is one array in a sorted leaf:
 * <pre>
 *  0    4         12    12+n
 *  +----+---------+-----+-------+
 *  | n  | expiry  | key | value |   expiry: DELETED for a delete
 *  +----+---------+-----+-------+
 * </pre>
 * Not thread-safe.
 */
final class PackedWrites {
  /** What a write counts besides its key and value, as in a {@link WriteSet}. */
  static final int OVERHEAD_BYTES = 64;
  private static final int EXPIRY_OFFSET = 4;
  private static final int KEY_OFFSET = 12;
  private static final long DELETED = Long.MIN_VALUE;
  private static final int MAX_LEAF_WRITES = 128;
  private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.nativeOrder());
  private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());

  /** Only a single leaf can be empty. */
  private List<List<byte[]>> leaves = new ArrayList<>(List.of(new ArrayList<>()));
  /** The leaf of the last read or write. Bulk commands go through their keys in order. */
  private int lastLeaf;
  private int openViews;
  private int size;
  private long byteSize;

  int size() {
    return size;
  }

  /** Returns the size that the writes would have in a {@link WriteSet}. */
  long byteSize() {
    return byteSize;
  }

  /**
   * Adds a write, which replaces an earlier one of the key. Copies the arrays.
   *
   * @param value null = a delete
   */
  void set(byte[] key, byte @Nullable [] value, long expiryMillis) {
    if (openViews > 0) {
      leaves = new ArrayList<>(leaves);
      leaves.replaceAll(ArrayList::new);
      openViews = 0;
    }
    byte[] packed = pack(key, value, expiryMillis);
    boolean appends = size > 0 && compare(leaves.getLast().getLast(), key) < 0;
    int index = appends ? leaves.size() - 1 : leafOf(key);
    List<byte[]> leaf = leaves.get(index);
    int position = appends ? -leaf.size() - 1 : find(leaf, key);
    if (position >= 0) {
      byteSize += packed.length - leaf.set(position, packed).length;
      return;
    }
    leaf.add(-position - 1, packed);
    size++;
    byteSize += OVERHEAD_BYTES + packed.length - KEY_OFFSET;
    if (leaf.size() > MAX_LEAF_WRITES) {
      leaves.set(index, new ArrayList<>(leaf.subList(0, leaf.size() / 2)));
      leaves.add(index + 1, new ArrayList<>(leaf.subList(leaf.size() / 2, leaf.size())));
    }
  }

  /** Returns a copy of the last write of a key, or null. */
  WriteSet.@Nullable Write get(byte[] key) {
    List<byte[]> leaf = leaves.get(leafOf(key));
    int position = find(leaf, key);
    return position < 0 ? null : writeOf(leaf.get(position));
  }

  void forEach(BiConsumer<byte[], WriteSet.Write> action) {
    for (List<byte[]> leaf : leaves) for (byte[] packed : leaf) action.accept(keyOf(packed), writeOf(packed));
  }

  /** Opens a view, which needs a seek first. While one is open, the next write copies the leaves. */
  View view(Direction direction) {
    openViews++;
    return new View(direction == Direction.FORWARD);
  }

  /** Iterates over the writes as they were when it was opened. Its position is between two writes. */
  final class View implements AutoCloseable {
    private final List<List<byte[]>> seen = leaves;
    private final boolean forward;
    private int leaf;
    private int position;
    private byte[] current = {};
    private boolean closed;

    private View(boolean forward) {
      this.forward = forward;
    }

    /** Moves between the writes below a key and those at or above it. */
    void seek(byte[] key) {
      leaf = findLeaf(seen, key);
      int found = find(seen.get(leaf), key);
      position = found < 0 ? -found - 1 : found;
    }

    /** Passes the next write and returns its key; null = there is none. */
    byte @Nullable [] next() {
      if (position == (forward ? seen.get(leaf).size() : 0)) {
        if (leaf == (forward ? seen.size() - 1 : 0)) return null;
        leaf += forward ? 1 : -1;
        position = forward ? 0 : seen.get(leaf).size();
      }
      current = seen.get(leaf).get(forward ? position++ : --position);
      return keyOf(current);
    }

    /** Returns a copy of the write that {@link #next} has passed last. */
    WriteSet.Write write() {
      return writeOf(current);
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public void close() {
      if (!closed && seen == leaves) openViews--;
      closed = true;
    }
  }

  private int leafOf(byte[] key) {
    boolean same = (lastLeaf == 0 || compare(leaves.get(lastLeaf).getFirst(), key) <= 0)
        && (lastLeaf == leaves.size() - 1 || compare(leaves.get(lastLeaf + 1).getFirst(), key) > 0);
    if (!same) lastLeaf = findLeaf(leaves, key);
    return lastLeaf;
  }

  /** Returns the last leaf that begins at or below a key, or else the first. */
  private static int findLeaf(List<List<byte[]>> leaves, byte[] key) {
    int low = 0;
    for (int high = leaves.size() - 1; low < high;) {
      int middle = (low + high + 1) >>> 1;
      if (compare(leaves.get(middle).getFirst(), key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Returns a position as {@link Arrays#binarySearch} does. */
  private static int find(List<byte[]> leaf, byte[] key) {
    int low = 0;
    for (int high = leaf.size() - 1; low <= high;) {
      int middle = (low + high) >>> 1;
      int order = compare(leaf.get(middle), key);
      if (order == 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle - 1;
    }
    return -low - 1;
  }

  private static byte[] pack(byte[] key, byte @Nullable [] value, long expiryMillis) {
    byte[] packed = new byte[KEY_OFFSET + key.length + (value == null ? 0 : value.length)];
    INT.set(packed, 0, key.length);
    LONG.set(packed, EXPIRY_OFFSET, value == null ? DELETED : expiryMillis);
    System.arraycopy(key, 0, packed, KEY_OFFSET, key.length);
    if (value != null) System.arraycopy(value, 0, packed, KEY_OFFSET + key.length, value.length);
    return packed;
  }

  private static int valueOffset(byte[] packed) {
    return KEY_OFFSET + (int) INT.get(packed, 0);
  }

  private static int compare(byte[] packed, byte[] key) {
    return Arrays.compareUnsigned(packed, KEY_OFFSET, valueOffset(packed), key, 0, key.length);
  }

  private static byte[] keyOf(byte[] packed) {
    return Arrays.copyOfRange(packed, KEY_OFFSET, valueOffset(packed));
  }

  private static WriteSet.Write writeOf(byte[] packed) {
    long expiryMillis = (long) LONG.get(packed, EXPIRY_OFFSET);
    return expiryMillis == DELETED
        ? WriteSet.Write.DELETE
        : new WriteSet.Write(Arrays.copyOfRange(packed, valueOffset(packed), packed.length), expiryMillis);
  }
}
