package nokv.spi.txn;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import nokv.api.Direction;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;

/**
 * The last write of each key of one column family, in sorted leaves. Unlike a tree map, it has no object for a write
 * besides its key and value, since with millions of them the garbage collector stops all clients for seconds. A search
 * begins where the last one ended, so keys that come in order cost two comparisons each. Not thread-safe.
 */
final class SortedWrites {
  private static final int MAX_LEAF_WRITES = 64;
  private static final int FIRST_CAPACITY = 4;
  private static final byte[] NOTHING = {};

  final int family;
  /** Only a single leaf can be empty. */
  private List<Leaf> leaves = new ArrayList<>();
  /** A view may still read the leaves of an earlier generation. */
  private int generation;
  /** Views of the present generation. */
  private int openViews;
  /** Where the key of the last search is, or would be. */
  private int index;
  private int slot;

  SortedWrites(int family) {
    this.family = family;
    leaves.add(new Leaf(0, FIRST_CAPACITY));
  }

  /** Returns the last write of a key, or null. */
  WriteSet.@Nullable Write get(byte[] key) {
    return find(key) ? leaves.get(index).write(slot) : null;
  }

  /** Adds a write without copying its arrays, and returns the one that it replaces, or null. */
  WriteSet.@Nullable Write put(byte[] key, WriteSet.Write write) {
    WriteSet.Write replaced = get(key);
    if (replaced == null) {
      makeRoom();
      ownLeaf().move(slot, slot + 1);
    }
    ownLeaf().set(slot, key, write);
    return replaced;
  }

  /** Removes the write of a key and returns it, or null. */
  WriteSet.@Nullable Write remove(byte[] key) {
    WriteSet.Write removed = get(key);
    if (removed == null) return null;
    ownLeaf().move(slot + 1, slot);
    if (leaves.get(index).size == 0 && leaves.size() > 1) {
      leaves.remove(index);
      index = 0;
    }
    return removed;
  }

  void forEach(BiConsumer<FamilyKey, WriteSet.Write> action) {
    for (Leaf leaf : leaves) {
      for (int i = 0; i < leaf.size; i++) action.accept(new FamilyKey(family, leaf.keys[i]), leaf.write(i));
    }
  }

  /** Sets {@link #index} and {@link #slot}, and returns true if the key is there. */
  private boolean find(byte[] key) {
    Leaf leaf = leaves.get(index);
    int low = 0;
    int high = leaf.size;
    slot = Math.min(slot, high - 1);
    for (int probes = 0; probes < 2 && low < high; probes++) {
      int order = Arrays.compareUnsigned(key, leaf.keys[slot]);
      if (order == 0) return true;
      if (order > 0) low = ++slot;
      else high = slot--;
    }
    boolean earlier = low == 0 && index > 0 && leaf.beginsAbove(key);
    if (earlier || high == leaf.size && index + 1 < leaves.size() && !leaves.get(index + 1).beginsAbove(key)) {
      index = leafOf(leaves, key);
      leaf = leaves.get(index);
      low = 0;
      high = leaf.size;
    }
    int found = leaf.search(low, high, key);
    slot = found < 0 ? -found - 1 : found;
    return found >= 0;
  }

  /** Returns the last leaf that begins at or below a key, or else the first. */
  private static int leafOf(List<Leaf> leaves, byte[] key) {
    int low = 0;
    for (int high = leaves.size() - 1; low < high;) {
      int middle = (low + high + 1) >>> 1;
      if (leaves.get(middle).beginsAbove(key)) high = middle - 1;
      else low = middle;
    }
    return low;
  }

  /** Returns the current leaf, or its copy if a view may read it. */
  private Leaf ownLeaf() {
    if (openViews > 0) {
      leaves = new ArrayList<>(leaves);
      generation++;
      openViews = 0;
    }
    Leaf leaf = leaves.get(index);
    if (leaf.generation != generation) leaves.set(index, leaf.copy(0, leaf.keys.length, generation));
    return leaves.get(index);
  }

  /** Enlarges or divides the current leaf if it is full. */
  private void makeRoom() {
    Leaf leaf = ownLeaf();
    if (leaf.size < leaf.keys.length) return;
    if (leaf.size < MAX_LEAF_WRITES) {
      leaves.set(index, leaf.copy(0, 4 * leaf.size, generation));
      return;
    }
    // Keys that come in order leave full leaves behind.
    int kept = index == leaves.size() - 1 && slot == leaf.size ? slot : leaf.size / 2;
    leaves.add(index + 1, leaf.copy(kept, MAX_LEAF_WRITES, generation));
    leaf.move(leaf.size, kept);
    if (slot < kept) return;
    index++;
    slot -= kept;
  }

  private static final class Leaf {
    final int generation;
    final byte[][] keys;
    /** Null = a delete. */
    final byte[] @Nullable [] values;
    /** Null = no write expires. */
    long @Nullable [] expiries;
    int size;

    Leaf(int generation, int capacity) {
      this.generation = generation;
      keys = new byte[capacity][];
      values = new byte[capacity][];
    }

    /** Returns a new leaf with the writes from a slot on. */
    Leaf copy(int from, int capacity, int ofGeneration) {
      var copy = new Leaf(ofGeneration, capacity);
      copy.size = size - from;
      System.arraycopy(keys, from, copy.keys, 0, copy.size);
      System.arraycopy(values, from, copy.values, 0, copy.size);
      if (expiries != null) copy.expiries = Arrays.copyOfRange(expiries, from, from + capacity);
      return copy;
    }

    /** Moves the writes from a slot on to another one, which opens a gap or drops the writes between. */
    void move(int from, int to) {
      int count = size - from;
      System.arraycopy(keys, from, keys, to, count);
      System.arraycopy(values, from, values, to, count);
      if (expiries != null) System.arraycopy(expiries, from, expiries, to, count);
      for (int i = to + count; i < size; i++) set(i, NOTHING, WriteSet.Write.DELETE);
      size = to + count;
    }

    void set(int at, byte[] key, WriteSet.Write write) {
      byte[] value = write.value();
      keys[at] = key;
      values[at] = value != null && value.length == 0 ? NOTHING : value;
      if (expiries == null && write.expiryMillis() != 0) expiries = new long[keys.length];
      if (expiries != null) expiries[at] = write.expiryMillis();
    }

    WriteSet.Write write(int at) {
      return values[at] == null
          ? WriteSet.Write.DELETE
          : new WriteSet.Write(values[at], expiries == null ? 0 : expiries[at]);
    }

    boolean beginsAbove(byte[] key) {
      return Arrays.compareUnsigned(keys[0], key) > 0;
    }

    /** Returns a slot as {@link Arrays#binarySearch} does, whose shared call of the comparator would not be inlined. */
    int search(int from, int to, byte[] key) {
      int low = from;
      for (int high = to - 1; low <= high;) {
        int middle = (low + high) >>> 1;
        int order = Arrays.compareUnsigned(keys[middle], key);
        if (order == 0) return middle;
        if (order < 0) low = middle + 1;
        else high = middle - 1;
      }
      return -low - 1;
    }
  }

  /** Iterates over the writes of a range as they were when it was opened. Its position is between two writes. */
  final class View {
    private final List<Leaf> seen = leaves;
    private final int seenGeneration = generation;
    private final boolean forward;
    private int leaf;
    private int position;
    /** Where the range ends in the direction of iteration; null = it does not. */
    private byte @Nullable [] limit;

    View(KeyRange range, Direction direction) {
      forward = direction == Direction.FORWARD;
      openViews++;
      restart(range);
    }

    /** Goes on with another range. */
    void restart(KeyRange range) {
      byte[] origin = forward ? range.start() : range.end();
      limit = forward ? range.end() : range.start();
      leaf = origin == null ? seen.size() - 1 : leafOf(seen, origin);
      int size = seen.get(leaf).size;
      int found = origin == null ? size : seen.get(leaf).search(0, size, origin);
      position = found < 0 ? -found - 1 : found;
    }

    /** Passes the next write and returns its key, not a copy; null = there is none. */
    byte @Nullable [] next() {
      if (position == (forward ? seen.get(leaf).size : 0)) {
        if (leaf == (forward ? seen.size() - 1 : 0)) return null;
        leaf += forward ? 1 : -1;
        position = forward ? 0 : seen.get(leaf).size;
      }
      byte[] key = seen.get(leaf).keys[forward ? position++ : --position];
      boolean below = limit == null || Arrays.compareUnsigned(key, limit) < 0;
      return below == forward ? key : null;
    }

    /** Returns the write that {@link #next} has passed last. */
    WriteSet.Write write() {
      return seen.get(leaf).write(forward ? position - 1 : position);
    }

    /** Call it once. Without open views, writes copy nothing. */
    void close() {
      if (seenGeneration == generation) openViews--;
    }
  }
}
