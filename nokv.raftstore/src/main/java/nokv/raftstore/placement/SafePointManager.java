package nokv.raftstore.placement;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;
import nokv.raftstore.proto.ClientReport;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.txn.client.LockGarbageCollector;
import nokv.spi.Clock;
import nokv.spi.Oracle;
import nokv.spi.Register;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How the safe point moves
 *
 *   now     ◄── oracle
 *   target  = the oldest timestamp that a client reads at, at most now - lease and now - keep_versions,
 *             at least now - keep_versions - max_snapshot_age, unless that age is 0
 *             (the beginning of a change stream counts only within feed_history_size)
 *             then: at most the lowest version that a feed holds, see FeedRetention
 *   resolve the locks of all transactions started below the target, in every region
 *   register: compare-and-set from the previous value to the target
 *   stores receive it in the response to their next report
 *
 * A client report is a promise: from now on, the client reads and begins transactions only at or above this timestamp.
 * The promise stays valid, so a late report, or one to an earlier leader, does no harm. Clients that have not reported
 * yet are covered by the lease, by which the target lags the present. A new leader does not move the safe point
 * until it has collected reports for one lease.
 *
 * The positions of the feeds are read after the clients' timestamps. The reader of a feed releases its timestamp only
 * after it has stored its position, so at each moment one of the two protects the versions.
 *
 * Locks are resolved first because a leftover lock asks its primary key for the transaction's outcome. The primary
 * answers from the version that it wrote, which may be dropped once the safe point has passed it. A key that is locked
 * after its region was swept can only be committed at a version obtained from the oracle later, which is above the
 * target. A store that has not received the new safe point may still accept such a lock; the lock is therefore resolved
 * correctly, and before the next move.
 *
 * Searching for locks and feeds lets most regions sleep, but costs each store a pass over its regions. The safe point
 * therefore rests when it is well past the last write reported by the stores, because there is nothing to drop. It also
 * rests at the position of a feed, which changes only with a write. Entries that expire in the meantime are dropped
 * after the next move, at the latest after ten minutes.
 */
/**
 * Moves the cluster's safe point while this store leads the register's region, for one term. Thread-safe; no method
 * blocks.
 */
final class SafePointManager {
  private static final Logger LOG = LoggerFactory.getLogger(SafePointManager.class);

  private static final Duration MAX_REST = Duration.ofMinutes(10);
  /** An engine compacts deleted ranges only when the safe point has been past them for a while. */
  private static final Duration PAST_LAST_WRITE = Duration.ofMinutes(2);

  private final Clock clock;
  private final Oracle oracle;
  private final Register register;
  private final LockGarbageCollector locks;
  private final FeedRetention feeds;
  private final PlacementOptions options;
  private final ReadTimestampLeases clients;
  /** By store id: the number of writes reported. */
  private final Map<Long, Long> writesByStore = new HashMap<>();
  private boolean hasNewWrites = true;
  /** True if a store could not write since the last move, mostly because its disk is full. */
  private boolean hasFullStore;
  /** True if the safe point has reached the position of a feed, and nothing was written since. */
  private boolean heldByFeed;
  /** The last timestamp at which writes may still have been in progress. */
  private long lastWriteTimestamp;
  private long lastMoveTimestamp;
  private final long startNanos;
  private long lastMoveNanos;
  private boolean moving;
  private volatile long publishedSafePoint;

  SafePointManager(Clock clock, Oracle oracle, Register register, LockGarbageCollector locks, FeedRetention feeds,
      PlacementOptions options) {
    this.clock = clock;
    this.oracle = oracle;
    this.register = register;
    this.locks = locks;
    this.feeds = feeds;
    this.options = options;
    clients = new ReadTimestampLeases(options.lease().toNanos());
    startNanos = clock.nanos();
    lastMoveNanos = startNanos - options.interval().toNanos();
  }

  void onReport(ClientReport report) {
    clients.renew(report, clock.nanos());
  }

  synchronized void onReport(StoreReport report) {
    Long before = writesByStore.put(report.getStoreId(), report.getWrites());
    hasNewWrites |= before == null || before != report.getWrites();
    hasFullStore |= report.getUnwritable();
  }

  private synchronized boolean canRest(long safePoint, long now) {
    if (hasNewWrites) {
      lastWriteTimestamp = now;
      heldByFeed = false;
    }
    hasNewWrites = false;
    boolean passed = subtract(safePoint, PAST_LAST_WRITE) > lastWriteTimestamp;
    if ((heldByFeed || passed) && lastMoveTimestamp > subtract(now, MAX_REST)) return true;
    lastMoveTimestamp = now;
    return false;
  }

  /** Returns the value of the register as last read; 0 if it has not been read yet. */
  long publishedSafePoint() {
    return publishedSafePoint;
  }

  int clients() {
    return clients.size();
  }

  synchronized boolean isDue() {
    long now = clock.nanos();
    long lease = options.lease().toNanos();
    long interval = options.interval().toNanos();
    // Deletes free their space only after a move, and consumers wait for that space.
    if (hasFullStore) interval = Math.min(interval, lease / 2);
    return !moving && now - startNanos >= lease && now - lastMoveNanos >= interval;
  }

  /** Moves the safe point if the interval has passed. */
  void tick() {
    synchronized (this) {
      if (!isDue()) return;
      moving = true;
      hasFullStore = false;
      lastMoveNanos = clock.nanos();
    }
    var _ = CompletableFuture.completedFuture(true).thenCompose(_ -> move()).whenComplete((safePoint, error) -> {
      if (error == null) publishedSafePoint = Math.max(publishedSafePoint, safePoint);
      else LOG.info("cannot move the safe point; retrying later: {}", error.getMessage());
      synchronized (this) {
        moving = false;
      }
    });
  }

  private CompletionStage<Long> move() {
    return register.read().thenCompose(before -> oracle.next().thenCompose(now -> {
      publishedSafePoint = Math.max(publishedSafePoint, before);
      if (canRest(before, now)) return CompletableFuture.completedFuture(before);
      long newest = Math.min(subtract(now, options.lease()), subtract(now, options.keepVersions()));
      long oldest = options.maxSnapshotAge().isZero()
          ? 0
          : subtract(now, options.keepVersions().plus(options.maxSnapshotAge()));
      long target = Math.max(clients.oldestTimestamp(newest, feeds.floor(), clock.nanos()), oldest);
      // Feeds are checked even if a client holds the safe point back: it may be the reader of one that is too far
      // behind.
      return feeds.limit(before, target, now).thenCompose(limit -> {
        if (limit > before) return move(before, limit);
        if (target > before) restAtFeed();
        return CompletableFuture.completedFuture(before);
      });
    }));
  }

  private synchronized void restAtFeed() {
    heldByFeed = true;
  }

  private CompletionStage<Long> move(long before, long target) {
    return locks.resolveLocksBelow(target).thenCompose(nothing -> register.compareAndSet(before, target))
        .thenApply(done -> done ? target : before);
  }

  private static long subtract(long timestamp, Duration time) {
    return timestamp - Timestamp.of(time.toMillis(), 0);
  }
}
