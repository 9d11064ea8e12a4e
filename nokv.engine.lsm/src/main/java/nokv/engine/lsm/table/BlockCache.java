package nokv.engine.lsm.table;

import java.util.ArrayDeque;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/*
 * How the block cache works
 *
 * Problem: every read uses the cache, so a shared hash table and an LRU list that is reordered by each read would be
 * the most contended structures of the engine.
 *
 * Idea: there is no hash table. A table has a slot for each of its index partitions and filters, and a partition has a
 * slot for each of its blocks. Readers go directly to the slot. They write nothing but a mark in an object that has
 * none yet. Cached data is on the heap, so readers need neither pin nor release it.
 *
 * Eviction uses two queues, like S3-FIFO (Yang et al., "FIFO queues are all you need for cache eviction", 2023), but
 * without its ghost queue. New blocks enter `young`, which has a tenth of the bytes. A block at the end of `young`
 * moves on to `main` if it was used again in the meantime, and is evicted otherwise. So a long scan does not displace
 * other blocks. A block at the end of `main` that was used since it entered goes round again.
 *
 * Partitions and filters serve a hundred blocks each, so they enter `main` at once. A partition saves the most reads
 * for its size, and outlasts a few rounds without a use. A filter that has only come with its partition is a spare: it
 * enters at the end, and so stays only while there is room or it is used.
 *
 * Invariants:
 * - Reading a block also marks its partition. So if a partition is found unused, its blocks are unused too and are
 *   evicted with it.
 * - The queues hold slots. The slot of an evicted partition or closed table is empty and is skipped; when half of the
 *   queued slots are empty, they are removed.
 * - All changes of slots and queues hold the lock. Marks are written without it.
 */

/** A cache of table blocks, index partitions and filters, limited by bytes. Thread-safe. */
public final class BlockCache {
  private static final int YOUNG_DIVISOR = 10;
  private static final int MIN_STALE = 1024;
  private static final byte IDLE_ROUNDS_OF_PARTITION = 3;

  /** A cached object. */
  abstract static sealed class CacheEntry permits Block, IndexPartition, BloomFilter {
    /** The mark. The race is intended: if a mark is lost, the next reader sets it again. */
    boolean used;
    /** True if it was fetched for a reader that has yet to come back. That read is no second use. */
    boolean awaited;
    /** True if it is in the queue {@code young}; guarded by the cache's lock. */
    boolean inYoungQueue;
    /** How often it has reached the end of its queue since its last use; guarded by the cache's lock. */
    private byte idleRounds;

    /** Bytes of memory it takes. */
    abstract int weight();

    final void markUsed() {
      // Check before writing: otherwise all readers would contend for this cache line.
      if (!used) used = true;
    }

    /** Called at the end of a queue. Returns true if it stays for another round. */
    private boolean completeRound() {
      idleRounds = used ? 0 : (byte) (idleRounds + 1);
      used = false;
      return idleRounds <= (this instanceof IndexPartition ? IDLE_ROUNDS_OF_PARTITION : 0);
    }
  }

  /** The cached partitions or filters of a table, or the cached blocks of a partition, by number. */
  static final class Slots<T extends CacheEntry> {
    private final AtomicReferenceArray<@Nullable T> entries;
    private boolean closed;

    Slots(int count) {
      entries = new AtomicReferenceArray<>(count);
    }

    /** Returns the cached object without counting a use, or null. */
    @Nullable
    T peek(int number) {
      return entries.get(number);
    }
  }

  record Slot(Slots<?> of, int number) {
    @Nullable
    CacheEntry entry() {
      return of.entries.get(number);
    }
  }

  private volatile long capacityBytes;
  /** The part of the capacity that the caches of rows and values have borrowed. */
  private volatile long lentBytes;
  private final ReentrantLock lock = new ReentrantLock();
  private final ArrayDeque<Slot> young = new ArrayDeque<>();
  private final ArrayDeque<Slot> main = new ArrayDeque<>();
  private long youngBytes;
  private volatile long bytes;
  private volatile long indexBytes;
  /** Number of queued slots that are empty. */
  private int stale;
  private final LongAdder hits = new LongAdder();
  private final LongAdder misses = new LongAdder();
  private final LongAdder indexMisses = new LongAdder();
  private final LongAdder lookupReads = new LongAdder();
  private final LongAdder evictions = new LongAdder();

  /** @param capacityBytes limit for what it caches and lends; {@link #changeCapacity} changes it */
  public BlockCache(long capacityBytes) {
    this.capacityBytes = capacityBytes;
  }

  /** Returns the cached object, or null. */
  <T extends CacheEntry> @Nullable T get(Slots<T> slots, int number) {
    T kept = slots.entries.getAcquire(number);
    if (kept == null) return null;
    if (kept.awaited) {
      kept.awaited = false;
      return kept;
    }
    kept.markUsed();
    if (kept instanceof Block) hits.increment();
    return kept;
  }

  /** Adds an object that was read after a cache miss. Returns it, or the copy that is cached already. */
  <T extends CacheEntry> T put(Slots<T> slots, int number, T read) {
    return put(slots, number, read, false);
  }

  /** @param isSpare true if it should be the first to go */
  <T extends CacheEntry> T put(Slots<T> slots, int number, T read, boolean isSpare) {
    if (read instanceof Block) misses.increment();
    lock.lock();
    try {
      T kept = slots.entries.get(number);
      if (kept != null) return kept;
      if (!slots.closed) add(slots, number, read, isSpare);
      return read;
    } finally {
      lock.unlock();
    }
  }

  private <T extends CacheEntry> void add(Slots<T> slots, int number, T read, boolean isSpare) {
    slots.entries.set(number, read);
    read.inYoungQueue = read instanceof Block;
    ArrayDeque<Slot> queue = read.inYoungQueue ? young : main;
    if (isSpare) queue.addFirst(new Slot(slots, number));
    else queue.add(new Slot(slots, number));
    if (read.inYoungQueue) youngBytes += read.weight();
    else indexBytes += read.weight();
    bytes += read.weight();
    evictExcess();
  }

  /** Raises the capacity, or reduces it if the change is negative. */
  public void changeCapacity(long change) {
    resize(change, 0);
  }

  /** Lends memory to another cache, or takes it back if the change is negative. */
  public void lend(long change) {
    resize(0, change);
  }

  private void resize(long capacityChange, long lentChange) {
    lock.lock();
    try {
      capacityBytes += capacityChange;
      lentBytes += lentChange;
      evictExcess();
    } finally {
      lock.unlock();
    }
  }

  /** The limit can be negative for a moment, while other caches return what they have borrowed. */
  private void evictExcess() {
    while (bytes > Math.max(0, limitBytes())) evict();
  }

  private void evict() {
    boolean fromYoung = main.isEmpty() || (!young.isEmpty() && youngBytes > limitBytes() / YOUNG_DIVISOR);
    Slot slot = fromYoung ? young.remove() : main.remove();
    CacheEntry kept = slot.entry();
    if (kept == null) {
      stale--;
    } else if (kept.completeRound()) {
      if (fromYoung) youngBytes -= kept.weight();
      kept.inYoungQueue = false;
      main.add(slot);
    } else {
      clearSlot(slot.of, slot.number);
      evictions.increment();
      removeStaleSlots();
    }
  }

  /** Clears a slot. If it held a partition, clears the slots of its blocks too. Returns false if the slot was empty. */
  private boolean clearSlot(Slots<?> slots, int number) {
    CacheEntry kept = slots.entries.getAndSet(number, null);
    if (kept == null) return false;
    bytes -= kept.weight();
    if (kept.inYoungQueue) youngBytes -= kept.weight();
    if (!(kept instanceof Block)) indexBytes -= kept.weight();
    if (kept instanceof IndexPartition part) clearSlots(part.blocks);
    return true;
  }

  private void clearSlots(Slots<?> slots) {
    slots.closed = true;
    for (int i = 0; i < slots.entries.length(); i++) if (clearSlot(slots, i)) stale++;
  }

  /** Evicts everything that belongs to a table. It must not be read again. */
  void evictTable(Slots<?> table) {
    lock.lock();
    try {
      clearSlots(table);
      removeStaleSlots();
    } finally {
      lock.unlock();
    }
  }

  /** Removes the empty slots from the queues, once they are half of all. */
  private void removeStaleSlots() {
    if (stale <= MIN_STALE || stale <= (young.size() + main.size()) / 2) return;
    young.removeIf(slot -> slot.entry() == null);
    main.removeIf(slot -> slot.entry() == null);
    stale = 0;
  }

  /** Bytes currently cached. */
  public long bytes() {
    return bytes;
  }

  /** The part of {@link #bytes} that partitions and filters take. */
  public long indexBytes() {
    return indexBytes;
  }

  /** Limit for {@link #bytes}: the capacity that is not lent. */
  public long limitBytes() {
    return capacityBytes - lentBytes;
  }

  public long capacityBytes() {
    return capacityBytes;
  }

  /** Bytes that are cached or lent. */
  public long usedBytes() {
    return bytes + lentBytes;
  }

  void countIndexMiss() {
    indexMisses.increment();
  }

  /** Partitions that were read for the cache. */
  public long indexMisses() {
    return indexMisses.sum();
  }

  void countLookupRead() {
    lookupReads.increment();
  }

  /** Blocks and partitions that point lookups have not found in the cache. */
  public long lookupReads() {
    return lookupReads.sum();
  }

  public long hits() {
    return hits.sum();
  }

  public long misses() {
    return misses.sum();
  }

  public long evictions() {
    return evictions.sum();
  }
}
