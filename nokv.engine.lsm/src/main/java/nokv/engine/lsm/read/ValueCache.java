package nokv.engine.lsm.read;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import nokv.engine.lsm.table.BlockCache;
import nokv.spi.MemoryBudget;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/**
 * Caches values of the value store that are read again and again: a copy is cheaper than system calls and a checksum.
 * It also holds those that were fetched from the disk. The block cache lends the memory. A pointer always refers to the
 * same value, so no entry becomes invalid. Thread-safe.
 */
public final class ValueCache {
  /**
   * Values take at most the block cache's memory divided by this. One value takes at most that limit divided by this.
   */
  private static final int CAPACITY_DIVISOR = 4;
  private static final int MAX_VALUE_DIVISOR = 16;
  /** Number of pointers, by hash, that are remembered to recognize a second read. */
  private static final int REMEMBERED = 1 << 10;
  private static final int OVERHEAD_BYTES = 150;

  private static final class CachedValue {
    final ValuePointer pointer;
    final byte[] value;
    /** True if it was read since it entered the queue or was last passed over. The race is harmless. */
    boolean used;
    /** True if it was fetched for a reader that has yet to come back. That read is no second use. */
    boolean awaited;

    CachedValue(ValuePointer pointer, byte[] value) {
      this.pointer = pointer;
      this.value = value;
    }
  }

  private final BlockCache blocks;
  private final MemoryBudget memory;
  private final ConcurrentHashMap<ValuePointer, CachedValue> values = new ConcurrentHashMap<>();
  /** Hashes of pointers that were read lately. Races only delay an entry. */
  private final int[] lastRead = new int[REMEMBERED];
  /** Oldest first; guarded by the lock. */
  private final Queue<CachedValue> queue = new ArrayDeque<>();
  private volatile long bytes;
  private boolean closed;
  private final LongAdder hits = new LongAdder();

  /**
   * @param blocks the block cache, which lends the memory
   * @param memory limits the memory of copies like that of values that are read from files
   */
  public ValueCache(BlockCache blocks, MemoryBudget memory) {
    this.blocks = blocks;
    this.memory = memory;
  }

  /** Returns a copy of the value, or null if it is not cached. */
  byte @Nullable [] get(ValuePointer pointer) {
    CachedValue found = values.get(pointer);
    if (found == null) return null;
    if (found.awaited) found.awaited = false;
    else if (!found.used) found.used = true;
    memory.beforeRead(pointer.length());
    hits.increment();
    return found.value.clone();
  }

  /** Caches a copy of a value that was read from the value store, if that was not the first time lately. */
  void onRead(ValuePointer pointer, byte[] value) {
    int hash = pointer.hashCode();
    int slot = hash * 0x9E3779B1 >>> Integer.SIZE - Integer.numberOfTrailingZeros(REMEMBERED);
    if (lastRead[slot] != hash) lastRead[slot] = hash;
    else if (weight(value) <= limit() / MAX_VALUE_DIVISOR) add(new CachedValue(pointer, value.clone()));
  }

  /** Returns the cached value itself without counting a use, or null. */
  byte @Nullable [] peek(ValuePointer pointer) {
    return values.get(pointer) instanceof CachedValue found ? found.value : null;
  }

  /** Returns true if the value is small enough to be cached. */
  boolean fits(ValuePointer pointer) {
    return (long) pointer.length() + OVERHEAD_BYTES <= limit() / MAX_VALUE_DIVISOR;
  }

  /** Caches a value that {@link #fits} and has come from the disk. The caller must not change it. */
  void onFetch(ValuePointer pointer, byte[] value) {
    var fetched = new CachedValue(pointer, value);
    fetched.awaited = true;
    add(fetched);
  }

  private long limit() {
    return (blocks.limitBytes() + bytes) / CAPACITY_DIVISOR;
  }

  private synchronized void add(CachedValue added) {
    if (closed || values.putIfAbsent(added.pointer, added) != null) return;
    queue.add(added);
    borrow(weight(added.value));
    trim();
  }

  /** Evicts what exceeds the limit, which follows that of the block cache. */
  public synchronized void trim() {
    long limit = Math.max(0, limit());
    while (bytes > limit) {
      CachedValue oldest = queue.remove();
      if (oldest.used) {
        oldest.used = false;
        queue.add(oldest);
      } else {
        values.remove(oldest.pointer);
        borrow(-weight(oldest.value));
      }
    }
  }

  private static long weight(byte[] value) {
    return (long) value.length + OVERHEAD_BYTES;
  }

  private synchronized void borrow(long change) {
    bytes += change;
    blocks.lend(change);
  }

  /** Drops all values and returns the memory to the block cache. */
  public synchronized void close() {
    closed = true;
    values.clear();
    queue.clear();
    borrow(-bytes);
  }

  /** Memory taken from the block cache. */
  public long bytes() {
    return bytes;
  }

  public long hits() {
    return hits.sum();
  }
}
