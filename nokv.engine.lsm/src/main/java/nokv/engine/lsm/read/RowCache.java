package nokv.engine.lsm.read;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntToLongFunction;
import java.util.function.LongSupplier;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.InternalKey;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/*
 * How a cached row is known to be the newest version of its key
 *
 * Finding a key in memtables and tables touches a dozen memory locations, most of them outside the processor's cache; a
 * row takes two or three. A reader that found a version adds a copy of it, a row, with the sequence up to which it
 * surely saw all writes. If the key, or another key of its bucket, was written later, the row is rejected. From then on
 * the commit leader updates the row with each write, before the write is visible. Every row has the sequence from which
 * it is valid, and readers ignore rows newer than their own snapshot.
 *
 * `validFrom` is the sequence from which rows are valid at all: that of the last range delete, and of the first batch
 * after a change that is not a write, such as an ingest or an erased range. Until that batch arrives, no row is valid.
 *
 * The cache starts small, and borrows its memory from the block cache. It grows when it is full and a cache of the
 * greatest size would avoid an eighth of its misses (MissSampler). It shrinks when it has replaced all its rows with
 * hardly a hit. The operating system needs some hundred milliseconds to provide the memory, so a background task
 * allocates it. The next batch then starts the new, empty table.
 */

/** Caches the newest version of recently read keys, and the absence of keys without one. Thread-safe. */
public final class RowCache {
  public static final long NOTHING_SEEN = -1;
  /** More keys would evict each other from the processor's cache. */
  private static final int MAX_PREFETCHED = 128;
  private static final long FIRST_BYTES = 1 << 20;
  private static final int GROWTH_FACTOR = 8;
  /** The cache grows if at least this many sampled misses of a round are for keys that have missed before. */
  private static final int PAYING_REPEATS = MissSampler.SAMPLES_PER_ROUND / 8;
  /** With more misses than this for each hit, a cache is useless. */
  private static final int MAX_MISSES_PER_HIT = 32;

  private final BlockCache blocks;
  private final LongSupplier limit;
  /** The last value of {@link #limit}. */
  private volatile long limitBytes;
  private final MissSampler sampler = new MissSampler();
  private final Executor allocationExecutor;
  private final Runnable emptyBatch;
  private final LongAdder hits = new LongAdder();
  private volatile RowCacheTable rowTable = RowCacheTable.NONE;
  private volatile long validFrom;
  /** True if the next batch resets the cache; changed under the lock. */
  private volatile boolean resetPending;
  /** Size of the table, or of the one that is being allocated or waits for a batch; changed under the lock. */
  private volatile long targetBytes;
  /** The table that replaces {@link #rowTable} with the next batch; guarded by the lock. */
  private @Nullable RowCacheTable nextTable;
  /** The hit count at the end of the last round, and the bytes of rows added without use; guarded by the lock. */
  private long reviewedHits;
  private long uselessBytes;
  /** Memory taken from the block cache; guarded by the lock. */
  private long borrowedBytes;
  private boolean closed;
  /** Running changes that are not writes; guarded by the lock. */
  private int runningChanges;

  /**
   * @param blocks the block cache, which lends the memory
   * @param limit maximum memory; call {@link #trim} when it falls
   * @param allocationExecutor runs slow allocations
   * @param emptyBatch commits a batch without entries, asynchronously
   */
  public RowCache(BlockCache blocks, LongSupplier limit, Executor allocationExecutor, Runnable emptyBatch) {
    this.blocks = blocks;
    this.limit = limit;
    this.limitBytes = limit.getAsLong();
    this.allocationExecutor = allocationExecutor;
    this.emptyBatch = emptyBatch;
  }

  /**
   * Returns the entry that a reader at this version sees, with the value {@link RowCacheTable#ABSENT} if the key has
   * none; null if the key is not cached.
   *
   * @param visible the visible sequence, sampled before the read began
   */
  @Nullable
  public Entry get(int family, byte[] key, long readTimestamp, long visible) {
    Entry row = rowTable.get(family, key, readTimestamp, validFrom, visible);
    if (row != null) hits.increment();
    return row;
  }

  /** Returns true if {@link #get} would find a row. Counts no hit. */
  boolean contains(int family, byte[] key, long readTimestamp, long visible) {
    return rowTable.get(family, key, readTimestamp, validFrom, visible) != null;
  }

  /** Prefetches rows of keys that are about to be read: see {@link RowCacheTable#prefetch}. */
  public void prefetch(int family, List<byte[]> keys) {
    prefetch(rowTable, keys.size(), i -> InternalKey.hash(family, keys.get(i)));
  }

  private static void prefetch(RowCacheTable rows, int count, IntToLongFunction hash) {
    var hashes = new long[Math.min(MAX_PREFETCHED, count)];
    Arrays.setAll(hashes, hash);
    rows.prefetch(hashes);
  }

  /**
   * Caches the result of a read.
   *
   * @param value the value, or {@link RowCacheTable#ABSENT}
   * @param visible the sequence up to which the reader surely saw all writes; {@link #NOTHING_SEEN} if there may be
   *     later versions than it reads
   */
  void put(int family, byte[] key, long version, long expiryMillis, byte[] value, long visible) {
    // The store reads these records by itself. They must not start the cache, which every write then has to update.
    if (visible < validFrom || family == ColumnFamily.FEED.id() || family == ColumnFamily.STANDBY.id()
        || family == ColumnFamily.MAP_CATALOG.id()) {
      return;
    }
    int rowBytes = RowCacheTable.rowBytes(key, value);
    if (rowBytes == 0 || limitBytes <= 0) return;
    if (targetBytes == 0) resize(0, Math.min(limitBytes, FIRST_BYTES));
    long hash = InternalKey.hash(family, key);
    rowTable.put(hash, family, key, version, expiryMillis, value, visible);
    if (sampler.onMiss(hash, rowBytes, limitBytes) instanceof MissSampler.Round round) review(round);
  }

  private void review(MissSampler.Round round) {
    trim();
    RowCacheTable rows = rowTable;
    long bytes = rows.bytes();
    if (isUseless(round)) {
      resize(bytes, Math.max(Math.min(bytes, FIRST_BYTES), bytes / GROWTH_FACTOR));
    } else if (round.repeats() >= PAYING_REPEATS && rows.isFull() && isMuchMore(limitBytes, bytes)) {
      resize(bytes, Math.min(limitBytes, GROWTH_FACTOR * bytes));
    }
  }

  /** Returns true each time the table has been overwritten once with hardly a hit or a repeat. */
  private synchronized boolean isUseless(MissSampler.Round round) {
    long newHits = hits.sum() - reviewedHits;
    reviewedHits += newHits;
    boolean inVain = newHits * MAX_MISSES_PER_HIT < round.misses() && round.repeats() < PAYING_REPEATS;
    uselessBytes = inVain ? uselessBytes + round.bytes() : 0;
    if (uselessBytes <= targetBytes) return false;
    uselessBytes = 0;
    return true;
  }

  /** Each change of the size loses all rows, so the cache does not follow small changes of its limit. */
  private static boolean isMuchMore(long bytes, long than) {
    return bytes > than + than / 4;
  }

  /** Reads the limit again. A cache that exceeds it returns its memory at once, and begins anew. */
  public void trim() {
    long allowed = Math.max(0, limit.getAsLong());
    limitBytes = allowed;
    long bytes = targetBytes;
    if (isMuchMore(bytes, allowed)) resize(bytes, allowed);
  }

  /**
   * Called by the commit leader when a batch is in the memtable but not visible yet.
   *
   * @param pointers by entry; null for inline values
   */
  public void onWrite(EngineBatch batch, @Nullable ValuePointer @Nullable [] pointers, long sequence) {
    if (resetPending) reset(sequence);
    RowCacheTable rows = this.rowTable;
    if (rows == RowCacheTable.NONE) return;
    List<EngineBatch.Entry> entries = batch.entries();
    boolean newest = !batch.outOfOrder();
    for (int i = 0; i < entries.size(); i++) {
      if (entries.get(i).kind() != Kind.DELETE_RANGE) continue;
      invalidateBefore(sequence);
      newest = false;
    }
    for (int i = 0; i < entries.size(); i++) {
      if (i % MAX_PREFETCHED == 0 && entries.size() > 1) {
        List<EngineBatch.Entry> next = entries.subList(i, entries.size());
        prefetch(rows, next.size(), n -> InternalKey.hash(next.get(n).family(), next.get(n).key()));
      }
      EngineBatch.Entry entry = entries.get(i);
      boolean kept = newest && (pointers == null || pointers[i] == null);
      byte[] row = kept ? cacheableValue(entry) : null;
      rows.update(entry.family(), entry.key(), batch.versionOf(entry), entry.expiryMillis(), row, sequence);
    }
  }

  private static byte @Nullable [] cacheableValue(EngineBatch.Entry entry) {
    return switch (entry.kind()) {
      case PUT -> entry.value();
      case DELETE -> RowCacheTable.ABSENT;
      default -> null;
    };
  }

  private synchronized void reset(long sequence) {
    if (runningChanges > 0) return;
    resetPending = false;
    if (nextTable != null) {
      rowTable = nextTable;
      nextTable = null;
    }
    validFrom = sequence;
  }

  private synchronized void invalidateBefore(long sequence) {
    if (runningChanges == 0) validFrom = sequence;
  }

  /** Replaces the table by an empty one of another size, unless another change has come first. */
  private void resize(long fromBytes, long bytes) {
    synchronized (this) {
      if (closed || targetBytes != fromBytes || bytes == fromBytes) return;
      targetBytes = bytes;
      if (bytes < fromBytes) dropRows();
    }
    if (bytes > 0) allocationExecutor.execute(() -> allocate(bytes));
  }

  private void allocate(long bytes) {
    synchronized (this) {
      if (targetBytes != bytes) return;
      borrow(bytes);
    }
    RowCacheTable allocated = RowCacheTable.of(bytes);
    synchronized (this) {
      if (targetBytes != bytes) return;
      nextTable = allocated;
    }
    requestReset();
  }

  private synchronized void borrow(long bytes) {
    blocks.lend(bytes - borrowedBytes);
    borrowedBytes = bytes;
  }

  private synchronized void dropRows() {
    rowTable = RowCacheTable.NONE;
    nextTable = null;
    borrow(0);
  }

  /** Drops all rows and returns the memory to the block cache. */
  public synchronized void close() {
    closed = true;
    targetBytes = 0;
    dropRows();
  }

  private void requestReset() {
    synchronized (this) {
      if (runningChanges > 0) return;
      resetPending = true;
    }
    emptyBatch.run();
  }

  /** Called before a change that adds or removes versions without a write. No row is valid until {@link #endChange}. */
  public synchronized void beginChange() {
    runningChanges++;
    validFrom = Long.MAX_VALUE;
  }

  public void endChange() {
    synchronized (this) {
      runningChanges--;
    }
    requestReset();
  }

  /** Memory taken from the block cache. */
  public long bytes() {
    return rowTable.bytes();
  }

  public long hits() {
    return hits.sum();
  }
}
