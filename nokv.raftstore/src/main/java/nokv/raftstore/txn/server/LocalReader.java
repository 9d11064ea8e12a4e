package nokv.raftstore.txn.server;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.ReadableRegion;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.EngineCursor;
import nokv.spi.StorageEngine;
import nokv.spi.Timer;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;

/**
 * Reads a store's replicas for the clients in its own process, on their thread and without a request: as the leader
 * under its lease, or as a follower under a {@link SafeIndex}. The steps are those of {@link MvccReader}. If anything
 * is in the way, such as a lock or a slow commit, the client sends a request to the leader as usual. Thread-safe.
 */
public final class LocalReader {
  /** Stands for the result of a read that needs a request. */
  public static final Entry UNKNOWN = new Entry(new byte[0], new byte[0], 0, 0);
  /** The longest wait for a commit in progress. A request waits longer, within the deadline of its client. */
  private static final Duration COMMIT_TIMEOUT = Duration.ofMillis(100);

  private final RegionAccess regions;
  private final MvccReader reader;
  private final StorageEngine engine;
  private final LockFreeRegions lockFree;
  private final RegionLoadStats loadStats;
  private final Timer timer;
  /** Null = reads only the regions that this store leads. */
  private final @Nullable SafeIndex safeIndex;
  private final boolean waitsForDisk;
  private final @Nullable FenceGuard fence;

  LocalReader(RegionAccess regions, MvccReader reader, LockFreeRegions lockFree, RegionLoadStats loadStats,
      Timer timer, @Nullable SafeIndex safeIndex, boolean waitsForDisk, @Nullable FenceGuard fence) {
    this.fence = fence;
    this.lockFree = lockFree;
    this.regions = regions;
    this.reader = reader;
    this.engine = reader.records().engine;
    this.loadStats = loadStats;
    this.timer = timer;
    this.safeIndex = safeIndex;
    this.waitsForDisk = waitsForDisk;
  }

  /**
   * Returns a reader for the timestamps that came with a safe index, and for no others.
   *
   * @param writes true = it asks the leader instead of blocking on this disk. Writers at other stores may wait for it,
   *     and a follower's disk must not stop those
   */
  public LocalReader asFollower(SafeIndex index, boolean writes) {
    return new LocalReader(regions, reader, lockFree, loadStats, timer, index, !writes, fence);
  }

  /** Returns a reader that leaves a read to a request unless the guard admits it. */
  public LocalReader behind(FenceGuard guard) {
    return new LocalReader(regions, reader, lockFree, loadStats, timer, safeIndex, waitsForDisk, guard);
  }

  private boolean isFenced(int family, long version) {
    return fence != null && !fence.admitsLocalRead(family, version);
  }

  /** Returns true if a miss would block this thread, and must not. */
  private boolean avoidsDisk() {
    return !waitsForDisk && !MemoryOnly.isActive();
  }

  /** Returns null if the read misses the memory. */
  private static <T> @Nullable T fromMemory(Supplier<@Nullable T> read) {
    try {
      return MemoryOnly.call(read);
    } catch (RerunException miss) {
      return null;
    }
  }

  /** Returns true if a key can probably be read here. */
  public boolean has(byte[] key) {
    return regionOf(key) != null;
  }

  private @Nullable ReadableRegion regionOf(byte[] key) {
    return safeIndex == null ? regions.leaseOf(key) : safeIndex.replicaOf(key);
  }

  /** Announces keys that will be read soon. */
  public void prefetch(int family, List<byte[]> keys) {
    engine.prefetch(family, keys);
  }

  /** Like {@link #get}, but never waits: a key that is not in memory begins to load, and is {@link #UNKNOWN}. */
  public @Nullable Entry getFromMemory(int family, byte[] key, long version) {
    try {
      return MemoryOnly.isActive()
          ? get(family, key, version)
          : MemoryOnly.<@Nullable Entry>call(() -> get(family, key, version));
    } catch (RerunException miss) {
      return UNKNOWN;
    }
  }

  /**
   * Returns the entry of a key, null if there is none, or {@link #UNKNOWN}. May wait for the disk or a commit, or throw
   * {@link RerunException} in {@link MemoryOnly}.
   *
   * @param key the entry may contain this array
   * @param version 0 = the newest state
   */
  public @Nullable Entry get(int family, byte[] key, long version) {
    if (isFenced(family, version)) return UNKNOWN;
    ReadableRegion region = regionOf(key);
    var ordered = new RegionOrderedKey(family, key);
    if (region == null || version != 0 && !awaitCommits(ordered, version) || !isConfirmed(region)) return UNKNOWN;
    if (avoidsDisk()) return getFromMemory(family, key, version);
    try {
      if (!hasNoLocks(region, 1) && reader.records().lock(ordered) != null) return UNKNOWN;
      long now = version != 0 ? 0 : reader.maxReadTimestamp().tryNow();
      long at = version != 0 ? version : newestTimestamp(now);
      if (at == 0) return UNKNOWN;
      boolean pending = version == 0 && reader.memoryLocks().findBlocking(ordered, at) != null;
      Entry found = engine.getEntry(family, key, at);
      if (region.hasEnded() || reader.isTooOld(at)) return UNKNOWN;
      if (version == 0 && (found == null ? pending : mayHaveExpired(found, region, now))) return UNKNOWN;
      loadStats.recordRead(region.region().getId(), List.of(ordered));
      return found;
    } catch (NoKVException e) {
      return UNKNOWN; // the request reports it, and may find another leader
    }
  }

  /** A cursor of the engine over a replica. */
  public record Scan(EngineCursor entries, ReadableRegion region, LocalReader owner, long version) {
    /** Returns false if the last move may have missed entries, or the leader should answer the rest. */
    public boolean isUsable() {
      return !region.hasEnded() && version >= owner.reader.safePoint().get()
          && (owner.safeIndex == null || !owner.safeIndex.isRevoked());
    }

    /** Like {@link #read} for a move, whose call the compiler can then inline. */
    public @Nullable Boolean next(EngineCursor view) {
      try {
        return owner.avoidsDisk() ? fromMemory(view::next) : Boolean.valueOf(view.next());
      } catch (IllegalStateException | NoKVException e) {
        return null;
      }
    }

    /** Reads the current entry of the scan, or of a narrowed view. Returns null if the leader has to answer. */
    public <T> @Nullable T read(EngineCursor view, Function<EngineCursor, T> step) {
      try {
        return owner.avoidsDisk() ? fromMemory(() -> step.apply(view)) : step.apply(view);
      } catch (IllegalStateException | NoKVException e) {
        return null;
      }
    }
  }

  /** Opens a range; null = that needs requests, as one over several regions does. Waits like {@link #get}. */
  public @Nullable Scan scan(int family, KeyRange range, Direction direction, long version) {
    ReadableRegion region = range.isEmpty() || isFenced(family, version) ? null : regionOf(range.start());
    if (region == null || endsAfter(range, region.keys().end())) return null;
    if (!awaitCommits(family, range, version) || !isConfirmed(region)) return null;
    if (avoidsDisk()) return fromMemory(() -> scan(family, range, direction, version));
    try {
      if (!hasNoLocks(region, LockFreeRegions.LOOKUPS_PER_SCAN)
          && reader.firstBlockingLock(family, range, direction, version, 0, false) != null) {
        return null;
      }
      loadStats.recordRead(region.region().getId(), List.of(new RegionOrderedKey(family, range.start())));
      return new Scan(engine.scan(family, range, direction, version, null), region, this, version);
    } catch (NoKVException e) {
      return null;
    }
  }

  private static boolean endsAfter(KeyRange range, byte @Nullable [] end) {
    return end != null && range.contains(end);
  }

  private static boolean isConfirmed(ReadableRegion region) {
    return !(region instanceof Lease lease) || lease.isValid();
  }

  private boolean hasNoLocks(ReadableRegion region, int lookups) {
    return safeIndex == null ? lockFree.hasNoLocks(region.region().getId(), lookups) : safeIndex.isLockFree();
  }

  /** Waits until the engine has all commits of a key up to a version. Returns false if that takes too long. */
  private boolean awaitCommits(RegionOrderedKey key, long version) {
    if (safeIndex != null) {
      if (!safeIndex.isPending(key.key())) return true;
      await(safeIndex.afterCommits());
      return !safeIndex.isPending(key.key());
    }
    reader.maxReadTimestamp().raise(version);
    while (reader.memoryLocks().findBlocking(key, version) instanceof MemoryLockTable.MemoryLock lock) {
      if (!awaitRelease(lock)) return false;
    }
    return true;
  }

  private boolean awaitCommits(int family, KeyRange range, long version) {
    if (safeIndex != null) {
      if (!safeIndex.isPending(range)) return true;
      await(safeIndex.afterCommits());
      return !safeIndex.isPending(range);
    }
    reader.maxReadTimestamp().raise(version);
    var keys = new FamilyRange(family, range.start(), range.end());
    while (reader.memoryLocks().findBlocking(keys, version) instanceof MemoryLockTable.MemoryLock lock) {
      if (!awaitRelease(lock)) return false;
    }
    return true;
  }

  private boolean awaitRelease(MemoryLockTable.MemoryLock lock) {
    await(lock.releasedOrLate(timer, COMMIT_TIMEOUT));
    return lock.released().isDone();
  }

  private static void await(CompletableFuture<?> commit) {
    if (commit.isDone()) return;
    if (MemoryOnly.isActive()) throw new RerunException(RerunException.Reason.PENDING_COMMIT, commit);
    FetchWaits.await(commit);
  }

  /**
   * Returns a timestamp that is at or above every version, in a millisecond that the oracle has reached; 0 = none is
   * known. A version beyond the store's time was chosen by a caller.
   *
   * @param now the store's time; 0 = unknown
   */
  private long newestTimestamp(long now) {
    long newest = engine.maxVersion();
    long issued = Math.max(reader.maxReadTimestamp().greatest(), reader.safePoint().get());
    if (now == 0 || newest > Math.max(issued, Timestamp.endOf(now))) return 0;
    return Timestamp.endOf(Timestamp.physicalMillis(Math.max(issued, newest)));
  }

  private boolean mayHaveExpired(Entry found, ReadableRegion region, long now) {
    return found.expiryMillis() != 0
        && (found.expiryMillis() <= now || !reader.maxReadTimestamp().covers(region.region().getId()));
  }
}
