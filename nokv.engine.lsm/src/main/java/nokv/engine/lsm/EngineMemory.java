package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import nokv.engine.lsm.memtable.MemtablePool;
import nokv.engine.lsm.read.RowCache;
import nokv.engine.lsm.read.ValueCache;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.wal.CommitQueue;
import nokv.runtime.memory.SpareHeap;
import nokv.spi.MemoryBudget;
import org.jspecify.annotations.Nullable;

/*
 * How stores share memory
 *
 * All engines that are opened with one memory budget have one block cache, one allowance for memtables and one for
 * queued commits, of the size that a single engine with this budget has. So with one engine, the engine has everything.
 *
 * - The cache evicts what was not read for the longest time, of whatever store. In a server it claims little, and
 *   borrows the heap that requests do not need (SpareHeap).
 * - The size at which an engine seals its memtable follows from what the memtables of the others take, and is computed
 *   anew whenever one of them has grown by a step or is sealed. It is never below an equal share, so a store that
 *   starts to write does not have to wait for the others. Until they have flushed their larger memtables, the sum may
 *   exceed the allowance.
 * - Memtables that got no write since the last time, and that are larger than they would be in an equal share, are
 *   flushed, and their memory is freed.
 */

/** The memory that all engines with the same budget share. Thread-safe. */
final class EngineMemory {
  private static final long MIN_MEMTABLE_BYTES = 64 << 10;
  /** The memory is divided anew before the memtables have grown by their allowance divided by this. */
  private static final int GROWTH_STEPS = 16;
  /** The most that a cache keeps when requests need all the heap that it has borrowed. */
  private static final long BORROWING_CACHE_BYTES = 128L << 20;

  /** The figures of a writable engine that determine its share of the memory. */
  private record OpenEngine(RowCache rowCache, ValueCache valueCache, CommitQueue commitQueue, VersionSet versions,
      ManualFlush manualFlush) {}

  private final MemoryBudget budget;
  private final BlockCache cache = new BlockCache(0);
  private final List<MemoryBudget.Claim> claims = new ArrayList<>();
  private volatile List<Share> shares = List.of();
  /** Present allowance for all memtables. */
  private final AtomicLong memtableBytes = new AtomicLong();
  /** The claimed maximum of each part. */
  private long maxMemtableBytes;
  private long maxCacheBytes;
  private long queueBytes;
  private SpareHeap.@Nullable Borrower borrower;

  private EngineMemory(MemoryBudget budget) {
    this.budget = budget;
  }

  /**
   * Adds an engine. If its options ask for more than the engines so far, all of them share that.
   *
   * @param memtables the engine's pool
   * @throws nokv.api.ConfigException if the budget is too small
   */
  static Share join(MemoryBudget budget, EngineOptions options, MemtablePool memtables) {
    // The shared memory outlives the store that creates it, so it must not keep that store's read limiter.
    return budget.shared(EngineMemory.class, () -> new EngineMemory(budget.forStore())).join(options, memtables);
  }

  private synchronized Share join(EngineOptions options, MemtablePool memtables) {
    try {
      claim(options);
    } catch (RuntimeException e) {
      if (shares.isEmpty()) release();
      throw e;
    }
    var share = new Share(options, memtables);
    var all = new ArrayList<>(shares);
    all.add(share);
    shares = List.copyOf(all);
    divide();
    return share;
  }

  private void claim(EngineOptions options) {
    long memtables = options.memtableBudget() - maxMemtableBytes;
    if (memtables > 0) {
      claims.add(budget.claimFlexible("engine memtables", false, memtables / (options.fixedMemtables() ? 1 : 2),
          memtables, memtableBytes::addAndGet));
      maxMemtableBytes += memtables;
    }
    boolean borrows = !options.boundedCache() && SpareHeap.isGrantedTo(budget);
    long cached = Math.min(options.cacheBytes(), borrows ? BORROWING_CACHE_BYTES : Long.MAX_VALUE) - maxCacheBytes;
    if (cached > 0) {
      claims.add(budget.claimFlexible("engine block cache", true, cached / (options.fixedCache() ? 1 : 2), cached,
          cache::changeCapacity));
      maxCacheBytes += cached;
    }
    if (borrows && borrower == null) {
      borrower = new SpareHeap.Borrower(maxCacheBytes, cache::usedBytes, this::changeLoan);
      SpareHeap.OF_PROCESS.add(borrower);
    }
    long queued = options.queueBytes() - queueBytes;
    if (queued > 0) {
      claims.add(budget.claim("engine write queue", queued));
      queueBytes += queued;
    }
  }

  private void changeLoan(long change) {
    cache.changeCapacity(change);
    for (Share share : shares) share.trimCaches();
  }

  private synchronized void leave(Share share) {
    var all = new ArrayList<>(shares);
    all.remove(share);
    shares = List.copyOf(all);
    if (all.isEmpty()) release();
    else divide();
  }

  private void release() {
    if (borrower != null) SpareHeap.OF_PROCESS.remove(borrower);
    borrower = null;
    for (MemoryBudget.Claim claim : claims) claim.close();
    claims.clear();
    maxMemtableBytes = 0;
    maxCacheBytes = 0;
    queueBytes = 0;
  }

  private synchronized void divide() {
    long all = memtableBytes.get();
    long taken = 0;
    for (Share share : shares) taken += share.memtables.bytes();
    for (Share share : shares) {
      long left = all - (taken - share.memtables.bytes());
      share.memtableBytes = share.memtableBytes(Math.max(left, all / shares.size()));
      share.trimCaches();
    }
  }

  /** The current memory limits of one engine. */
  final class Share implements AutoCloseable {
    private final EngineOptions options;
    private final MemtablePool memtables;
    private volatile long memtableBytes;
    private volatile @Nullable OpenEngine engine;
    private long sequenceAtLastCheck;
    private long growthBytes;

    private Share(EngineOptions options, MemtablePool memtables) {
      this.options = options;
      this.memtables = memtables;
    }

    /**
     * Called once the engine takes writes. Its parts are created with this share, so the share gets them only now. A
     * read-only engine does not call it.
     */
    void attach(RowCache rowCache, ValueCache valueCache, CommitQueue commitQueue, VersionSet versions,
        ManualFlush manualFlush) {
      engine = new OpenEngine(rowCache, valueCache, commitQueue, versions, manualFlush);
      trimCaches();
    }

    private void trimCaches() {
      OpenEngine opened = engine;
      if (opened == null) return;
      opened.rowCache.trim();
      opened.valueCache.trim();
    }

    BlockCache cache() {
      return cache;
    }

    /** Size at which the engine seals its memtable. */
    long memtableBytes() {
      return memtableBytes;
    }

    /** Size of a memtable if all of the engine's memtables together may take this much. */
    private long memtableBytes(long all) {
      return Math.min(options.memtableBytes(), Math.max(MIN_MEMTABLE_BYTES, all / (options.memtables() + 2)));
    }

    /** Limit for the row cache. The row caches of all engines take at most half of what indexes and filters leave. */
    long rowBytes() {
      long capacity = cache.capacityBytes();
      // A limit near zero would change with every partition that is read.
      return Math.max(capacity / 16, capacity - cache.indexBytes()) / 2 / Math.max(1, shares.size());
    }

    /** Limit for the engine's queued commits. */
    long queueBytes() {
      List<Share> all = shares;
      if (all.size() == 1) return options.queueBytes();
      long queued = 0;
      for (Share share : all) if (share != this) queued += share.queuedBytes();
      return Math.max(options.queueBytes() - queued, options.queueBytes() / all.size());
    }

    private long queuedBytes() {
      OpenEngine opened = engine;
      return opened == null ? 0 : opened.commitQueue.queuedBytes();
    }

    /** Called before each write to the memtable, by one thread at a time. Stores that fill evenly seal none for long. */
    void onWrite(long bytes) {
      int engines = shares.size();
      if (engines <= 1) return;
      growthBytes += bytes;
      if (growthBytes < Math.max(MIN_MEMTABLE_BYTES, EngineMemory.this.memtableBytes.get() / GROWTH_STEPS / engines))
        return;
      growthBytes = 0;
      divide();
    }

    /**
     * Called when the engine has sealed a memtable.
     *
     * @param executor frees the memory of idle engines
     */
    void onSeal(Executor executor) {
      if (shares.size() == 1) return;
      divide();
      synchronized (EngineMemory.this) {
        for (Share share : shares) if (share != this && share.isIdle()) executor.execute(share::shrink);
      }
    }

    /** Returns true if the engine was not written to since the last call. */
    private boolean isIdle() {
      OpenEngine opened = engine;
      if (opened == null) return false;
      long before = sequenceAtLastCheck;
      sequenceAtLastCheck = opened.commitQueue.lastSequence();
      return before == sequenceAtLastCheck;
    }

    private void shrink() {
      OpenEngine opened = engine;
      if (opened == null) return;
      long equalShare = memtableBytes(EngineMemory.this.memtableBytes.get() / shares.size());
      if (opened.versions.current().active.bytes() < equalShare) memtables.trim();
      else opened.manualFlush.flush().thenRun(memtables::trim);
    }

    /** Returns the engine's memory to the others. */
    @Override
    public void close() {
      engine = null;
      leave(this);
    }
  }
}
