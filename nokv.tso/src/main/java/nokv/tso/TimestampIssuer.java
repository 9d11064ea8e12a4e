package nokv.tso;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.SlidingWindowReservoir;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;
import nokv.spi.txn.OracleClock;
import org.jspecify.annotations.Nullable;

/*
 * Why a timestamp is greater than all that were returned before its request
 *
 * Invariants: every issued timestamp ≤ `last` < `ceiling` ≤ the register; `last` only grows, and is at least every
 * timestamp issued by any server below the current range. A timestamp is the millisecond of the store's time (see
 * `OracleClock`) or last + 1, the greater of the two.
 *
 * Pauses. `issue` checks the `Lease` after it has taken the timestamps. If the lease still holds then, no other server
 * has issued anything up to that moment. The timestamps are therefore greater than all returned until then, and the
 * request began earlier. A later pause, or a delayed response, does no harm: a timestamp is guaranteed to be greater
 * than those returned before its request *began*, not before its response arrived. After an earlier pause the lease has
 * expired, and the request is confirmed. The client assigns a timestamp only to callers that were waiting before its
 * request was sent.
 *
 * Confirmations. The lease only saves a round trip. When it has lapsed, because writes of the register are slow, the
 * holder *confirms* each request: it reads the register, which needs a quorum but no disk. If it finds its own ceiling,
 * no other server has taken over before that read, which began after the request. So all timestamps returned before the
 * request are its own or below its range, and it counts on below the stored ceiling. A takeover that follows starts
 * above that ceiling. This argument uses no clock.
 * With `raft.reads = majority`, a server confirms every request.
 *
 * The reserve. Timestamps follow the time up to one margin below the ceiling. The rest, 32 million timestamps by
 * default, is a reserve: if a renewal is late, they count on there and *lag* behind the time. Entries then expire late,
 * so a request first waits briefly for the renewal. The time itself runs on, and responses carry it, so that new
 * lifetimes count from it.
 */

/**
 * Issues the timestamps below this server's ceiling. Thread-safe; never blocks the caller. Its monitor also guards the
 * {@link Lease}, so that a request takes one lock and sees a ceiling together with its lease.
 */
final class TimestampIssuer {
  /** A request waits for a late renewal for the lease divided by this, at most twice within its client's timeout. */
  private static final int GRACE_DIVISOR = 5;
  private static final Duration MAX_GRACE = Duration.ofMillis(200);

  private final Ceiling stored;
  private final Lease lease;
  private final RegisterCalls calls;
  private final OracleClock time;
  private final long marginMillis;
  private final long graceNanos;
  private final Histogram batches;
  private final Counter confirmations;
  private long last;
  private long ceiling;
  private long issued;
  /** Completes when the ceiling is raised, or when requests have waited long enough for that; null = none waits. */
  private @Nullable CompletableFuture<@Nullable Void> grace;

  TimestampIssuer(Ceiling stored, Lease lease, RegisterCalls calls, OracleClock time, long leaseNanos,
      MetricRegistry metrics) {
    this.stored = stored;
    this.lease = lease;
    this.calls = calls;
    this.time = time;
    this.marginMillis = Lease.margin(leaseNanos) / 1_000_000;
    this.graceNanos = Math.min(leaseNanos / GRACE_DIVISOR, MAX_GRACE.toNanos());
    // Each snapshot of the primary updates it. The default reservoir takes a lock, a clock and an exponential.
    this.batches = metrics.histogram("tso.batch_size", () -> new Histogram(new SlidingWindowReservoir(1024)));
    this.confirmations = metrics.counter("tso.confirmations");
  }

  /** Returns the first of {@code count} consecutive timestamps under the lease, or 0. */
  long issue(int count) {
    return issue(count, false);
  }

  /** @param confirmed true if a read of the register that began after the request has found this server's ceiling */
  private synchronized long issue(int count, boolean confirmed) {
    if (!lease.isHolder()) return 0;
    long now = time.slewedMillis();
    long first = Math.max(last + 1, Timestamp.of(Math.min(now, reserveMillis()), 0));
    if (first + count > ceiling) return 0;
    last = first + count - 1;
    assert last < ceiling : "every timestamp is below the stored ceiling";
    // Checked after the timestamps are taken: see "Pauses" above.
    if (confirmed) lease.onConfirmed();
    else if (!lease.holds()) return 0;
    lease.earnCredit();
    issued += count;
    batches.update(count);
    return first;
  }

  /** Returns the time at which the reserve below the ceiling begins. */
  private long reserveMillis() {
    return Timestamp.physicalMillis(ceiling) - marginMillis;
  }

  /** As {@link #issue(int)}, but reads the register instead of relying on the lease. */
  CompletionStage<Long> confirmAndIssue(int count) {
    long known;
    synchronized (this) {
      if (!lease.isHolder()) return CompletableFuture.completedFuture(0L);
      known = ceiling;
    }
    confirmations.inc();
    return stored.isStillOwn(known).thenCompose(own -> own
        ? awaitLateRenewal().thenApply(ignored -> issue(count, true))
        : CompletableFuture.completedFuture(0L));
  }

  /** Completes at once unless a timestamp would lag. Requests wait only once for each ceiling. */
  private synchronized CompletionStage<@Nullable Void> awaitLateRenewal() {
    if (calls.isClosed() || time.slewedMillis() <= reserveMillis()) return CompletableFuture.completedFuture(null);
    if (grace != null) return grace;
    var over = new CompletableFuture<@Nullable Void>();
    grace = over;
    completeAfterGrace(over);
    return over;
  }

  /** Ends a wait for a renewal when requests have waited long enough. */
  void completeAfterGrace(CompletableFuture<@Nullable Void> wait) {
    calls.schedule(graceNanos, () -> wait.complete(null));
  }

  /** Answers the requests that wait for a renewal. */
  void endGrace() {
    CompletableFuture<@Nullable Void> over;
    synchronized (this) {
      over = grace;
      grace = null;
    }
    if (over != null) over.complete(null);
  }

  /** Returns true if this server is the holder, and its timestamps would lag by less than {@code millis}. */
  synchronized boolean lagsLessThan(long millis) {
    return lease.isHolder() && time.slewedMillis() - reserveMillis() < millis;
  }

  /** Lets all further timestamps, and the time, continue above {@code floor}. */
  synchronized void raiseLast(long floor) {
    last = Math.max(last, floor);
    time.advanceTo(Timestamp.physicalMillis(last));
  }

  synchronized boolean continuesAbove(long floor) {
    return last >= floor;
  }

  /** Returns the store's time, or that of the last timestamp if it is later. */
  synchronized long presentMillis() {
    return Math.max(time.slewedMillis(), Timestamp.physicalMillis(last));
  }

  /** Returns the time to which a release lowers the ceiling. */
  synchronized long releaseMillis() {
    assert !lease.isHolder() : "a server stops serving before it releases its lease";
    return Math.max(time.slewedMillis(), Timestamp.physicalMillis(last) + 1);
  }

  /** Returns true if an own ceiling in the register shows that the stores have gone back to an earlier state. */
  synchronized boolean hasGoneBack(long found) {
    return found < ceiling;
  }

  /**
   * Uses an own ceiling whose write had an unknown outcome. Only the holder may: a release that is still on its way
   * could lower the ceiling of any other server.
   */
  synchronized void adoptCeiling(long found) {
    if (lease.isHolder()) ceiling = found;
  }

  /** Uses a ceiling that this server has just set, and begins its lease. */
  synchronized void startLease(long target, long beganNanos, int doublings) {
    if (calls.isClosed()) return;
    assert target > last : "a lease belongs to a ceiling above all timestamps";
    lease.start(beganNanos, doublings);
    ceiling = target;
  }

  // The other methods of the lease, under this monitor.

  synchronized boolean isHolder() {
    return lease.isHolder();
  }

  synchronized boolean hasLease() {
    return lease.holds();
  }

  synchronized boolean serving() {
    return lease.serving();
  }

  synchronized long leaseLeftMillis() {
    return lease.leftMillis();
  }

  synchronized void shortenLease(long beganNanos, int doublings) {
    lease.shorten(beganNanos, doublings);
  }

  synchronized boolean spendCredit() {
    return lease.spendCredit();
  }

  synchronized void endLease() {
    lease.end();
  }

  synchronized void abandonLease() {
    lease.abandon();
  }

  synchronized Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    stats.put("serving", lease.serving());
    stats.put("lease_left_millis", lease.leftMillis());
    stats.put("last", last);
    stats.put("ceiling", ceiling);
    stats.put("timestamps", issued);
    stats.put("renewals", lease.renewals());
    stats.put("takeovers", lease.takeovers());
    return stats;
  }
}
