package nokv.tso;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.changes.ClusterHistory;
import nokv.runtime.lease.LeaseClock;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.OwnMetrics;
import nokv.spi.Replicator;
import nokv.spi.txn.OracleClock;
import nokv.spi.txn.Primary;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How the timestamp server works
 *
 * Any number of servers run, in any processes, and at most one serves at a time. They share only registers. The proof
 * has three parts:
 * - `Ceiling`: two servers never own the same range of timestamps.
 * - `Lease` and `LeaseObserver`: the holder has stopped before another server takes over.
 * - `TimestampIssuer`: a timestamp is greater than all that were returned before its request began.
 *
 * This class decides when a server renews, takes over, releases or rests. Invariant: all operations on the ceiling but
 * confirmations form a single chain (`step`), so the state of the chain needs no lock.
 *
 * A server with few requests becomes idle. A standby server need not know whether the holder is alive, and the holder
 * lets its lease expire. On the next request, an idle server checks the register before it responds. The holder finds
 * its own value and renews the lease, which takes one write. Another server observes the value for a lease from then
 * on. Clients that have lost the holder try one server after the other, again and again. A server that was asked only
 * once does not take over: that client has found the holder, which may be idle again.
 *
 * With a primary (`raft.leaders = together`), only the primary's server takes over, and it never becomes idle. The
 * others observe the ceiling in their store's replica, so most of a lease has passed when one of them is elected. A
 * holder that is no longer the primary, or stops, soon releases the lease, so that its successor need not wait. A
 * running cluster can get or lose its primary; that changes only which server tries to take over.
 */

/**
 * Issues timestamps while the ceiling is its own, and tries to take over while no other server holds a lease.
 * Thread-safe; never blocks the caller.
 */
final class TimestampServer implements AutoCloseable {
  static final String CEILING = "tso.ceiling";
  static final String SERVERS = "tso.servers";
  static final int MAX_COUNT = 1 << 16;
  /** Number of leases after an unanswered request during which the register is checked frequently. */
  private static final int ACTIVE_LEASES = 5;
  /** A request counts as a second one if it arrives a lease divided by this after the ceiling was first seen. */
  private static final int ASKED_AGAIN_DIVISOR = 4;
  /** Parts of a lease: how often a replica is read, and how often a new primary looks for a released lease. */
  private static final int REPLICA_READS_PER_LEASE = 10;
  private static final int PRIMARY_READS_PER_LEASE = 250;
  /**
   * A former primary serves for a lease divided by this, so that clients see two short pauses instead of a long one.
   */
  private static final int RELEASE_DELAY_DIVISOR = 5;
  private static final Logger LOG = LoggerFactory.getLogger("nokv.tso");

  private final Environment environment;
  private final Clock clock;
  private final LeaseClock leaseClock;
  private final OracleClock time;
  private final ServerOptions options;
  private final Replicator replicator;
  private final @Nullable Primary primary;
  private final ClusterHistory history;
  private final String name;
  private final long leaseNanos;
  private final long windowMillis;
  private final RegisterCalls calls;
  private final ServerNumbers numbers;
  private final Ceiling ceiling;
  private final LeaseLength length;
  private final LeaseObserver observer;
  private final TimestampIssuer issuer;
  private final OwnMetrics gauges;

  /** Ends the present pause of the chain early. */
  private volatile Runnable resume = () -> {};
  /** Completes when the lease is not held after {@link #release}; null = that was not called. */
  private volatile @Nullable CompletableFuture<@Nullable Void> stopping;
  /** Null = the server is active and checks the register regularly. */
  private volatile @Nullable IdlePeriod idlePeriod;
  /** Time of the last request that this server could not answer. */
  private volatile long lastUnansweredNanos;

  // Accessed only by the chain.
  /** When this server last knew that its store is not the primary. */
  private long asideNanos;
  /** True if this store has ceased to be the primary since the last renewal, and when it then releases the lease. */
  private boolean deposed;
  private long releaseNanos;
  private long newestVersion;
  /** The ceiling at which this server takes over, until its lease begins; 0 = none. */
  private long gapStart;

  /**
   * An idle period, which ends with the next request. That request triggers a check of the register; all requests until
   * its result wait for it.
   */
  private record IdlePeriod(AtomicBoolean ended, CompletableFuture<@Nullable Void> checked) {}

  /**
   * @param time the store's time as known to this process
   * @param name name of this server in the log, such as its address
   */
  TimestampServer(Environment environment, OracleClock time, Replicator replicator, ServerOptions options,
      String name) {
    this.environment = environment;
    this.clock = environment.clock();
    this.leaseClock = new LeaseClock(clock);
    this.time = time;
    this.options = options;
    this.replicator = replicator;
    this.primary = replicator.primary().orElse(null);
    this.history = new ClusterHistory(replicator::register, clock);
    this.name = name;
    this.leaseNanos = options.lease().toNanos();
    this.windowMillis = options.lease().toMillis();
    var registry = new ServerRegistry(replicator::register);
    var lease = new Lease(environment, leaseClock, leaseNanos, name);
    this.lastUnansweredNanos = clock.nanos();
    this.asideNanos = lastUnansweredNanos;
    this.calls = new RegisterCalls(environment, leaseNanos, name);
    this.numbers = new ServerNumbers(replicator.register(SERVERS), registry, calls, options, environment.random());
    this.ceiling = new Ceiling(registry.ceiling(), numbers, calls, windowMillis);
    this.length = new LeaseLength(leaseNanos);
    this.observer = new LeaseObserver(registry, numbers, clock, time, options.lease(), lastUnansweredNanos);
    this.issuer = new TimestampIssuer(ceiling, lease, calls, time, leaseNanos, environment.metrics());
    this.gauges = new OwnMetrics(environment.metrics());
    gauges.gauge("tso.serving", issuer::serving);
    gauges.gauge("tso.lease_left_millis", issuer::leaseLeftMillis);
  }

  /** Starts to compete for the lease, until the server is closed. */
  void start() {
    if (primary != null) primary.listen(this::onPrimaryChanged);
    readNewestVersion();
  }

  /** The cluster may have gone back if this store runs on a copy, and no timestamp was issued since it opened that. */
  private CompletionStage<?> noteCopy() {
    long opened = Timestamp.of(replicator.copyOpenedMillis(), 0);
    if (opened == 0) return CompletableFuture.completedFuture(true);
    return replicator.register(CEILING).read().thenCompose(found -> history.noteGoingBack(found < opened ? found : 0));
  }

  private void readNewestVersion() {
    calls.call(() -> noteCopy().thenCompose(_ -> replicator.newestVersion()), (version, error) -> {
      if (version == null) {
        calls.retry(this::readNewestVersion);
      } else {
        newestVersion = version;
        numbers.allocate(this::step);
      }
    });
  }

  /**
   * Returns the first of {@code count} consecutive timestamps, or 0 if this server does not serve or has to
   * confirm that. Each is greater than all timestamps issued by any server before this call began.
   *
   * @param count 1 to {@value #MAX_COUNT}
   */
  long take(int count) {
    if (count < 1 || count > MAX_COUNT)
      throw new IllegalArgumentException("count is " + count + ", expected 1 to " + MAX_COUNT);
    return options.confirms() ? 0 : issuer.issue(count);
  }

  /**
   * As {@link #take}, but confirms the request if necessary. Clients try the next server on a 0. An idle server first
   * checks whether it may serve.
   */
  CompletionStage<Long> takeAsync(int count) {
    long first = take(count);
    if (first != 0) return CompletableFuture.completedFuture(first);
    if (options.confirms() && issuer.hasLease()) return issuer.confirmAndIssue(count);
    lastUnansweredNanos = clock.nanos();
    IdlePeriod now = idlePeriod;
    if (now == null) return issuer.confirmAndIssue(count);
    if (now.ended.compareAndSet(false, true)) {
      calls.schedule(0, this::step);
      // After a long idle period, timestamps below the ceiling would show entries that have expired long ago.
      if (issuer.lagsLessThan(ACTIVE_LEASES * windowMillis)) issuer.completeAfterGrace(now.checked);
    }
    return now.checked.thenCompose(ignored -> {
      long renewed = take(count);
      return renewed == 0 ? issuer.confirmAndIssue(count) : CompletableFuture.completedFuture(renewed);
    });
  }

  /** Returns the store's time in milliseconds, for a response with timestamps. */
  long millis() {
    return time.millis();
  }

  /** Returns the store's time in milliseconds; 0 if this server does not serve. */
  long tryNow() {
    return serving() ? time.slewedMillis() : 0;
  }

  /** Returns true if this server has a lease, or has confirmed a request lately. */
  boolean serving() {
    return issuer.serving();
  }

  private void step() {
    if (primary != null && (primary.isEnabled() || stopping != null) && !isPreferred()) standAside(primary);
    else if (ceiling.held() != 0) renew(ceiling.held());
    else checkRegister();
  }

  /**
   * Reads the register. Takes over if its value is unset or was set by this server, or if it has not changed for a
   * lease in which clients have gone on asking.
   */
  private void checkRegister() {
    long readNanos = clock.nanos();
    calls.call(observer::read, (reading, error) -> {
      long now = clock.nanos();
      if (reading == null) {
        retryStep();
        return;
      }
      observer.accept(reading);
      long value = reading.ceiling();
      if (!numbers.isOwn(value)) issuer.endLease();
      boolean expired = observer.hasExpired(now);
      boolean askedAgain = lastUnansweredNanos - observer.sinceNanos() >= leaseNanos / ASKED_AGAIN_DIVISOR;
      if (numbers.isFree(value) || (expired && (askedAgain || hasPrimary()))) {
        renew(value);
        return;
      }
      observer.observe(readNanos, now);
      long wait = Math.min(leaseNanos / LeaseLength.RENEWALS_PER_LEASE, observer.untilNanos() - now);
      if (hasPrimary()) pause(now - asideNanos < leaseNanos ? leaseNanos / PRIMARY_READS_PER_LEASE : wait, true);
      else if (expired || now - lastUnansweredNanos >= ACTIVE_LEASES * leaseNanos) becomeIdle();
      else stepAfter(wait);
    });
  }

  /** Raises the ceiling from {@code found}. On success, a new lease has begun. */
  private void renew(long found) {
    observer.assertMayRaise(found);
    deposed = false;
    boolean own = numbers.isOwn(found);
    if (!own) beginTakeover(found);
    if (!own || issuer.hasGoneBack(found)) gapStart = found;
    else issuer.adoptCeiling(found);
    assert own || issuer.continuesAbove(Math.max(found, newestVersion))
        : "a takeover begins above all earlier timestamps, whatever this clock says";
    // Read first, so that the lease ends before the time reaches the ceiling, even after a pause between the two.
    long beganNanos = leaseClock.nanos();
    long millis = issuer.presentMillis();
    long target = ceiling.next(found, millis, length.wantedDoublings());
    int doublings = numbers.doublingsOf(target);
    issuer.shortenLease(beganNanos, doublings);
    ceiling.raise(found, target, done -> {
      if (done == null) {
        // The current lease remains valid. The number in the register will reveal the outcome.
        retryStep();
      } else if (done) {
        length.adapt(doublings, leaseClock.nanos() - beganNanos);
        numbers.publishLongerLeases();
        noteGap(millis, () -> startLease(target, beganNanos));
      } else {
        issuer.endLease();
        step();
      }
    });
  }

  private void beginTakeover(long found) {
    issuer.raiseLast(Math.max(found, newestVersion));
  }

  /**
   * Notes the gap before a takeover, see {@link ClusterHistory}. One of less than a lease is left out, so that a
   * failover is not delayed: stores that go back have lost at least the lease of their restart.
   *
   * @param millis the time for which the new ceiling was computed. The ceiling may be more than a lease above it
   */
  private void noteGap(long millis, Runnable then) {
    long from = gapStart;
    long to = Timestamp.of(millis, 0) - 1;
    gapStart = 0;
    if (from == 0 || to - from <= Timestamp.of(windowMillis, 0)) {
      then.run();
    } else {
      // The time may be set back, by a late response to this process's client.
      issuer.raiseLast(to);
      calls.callOnce(() -> history.addGap(from, to), (noted, error) -> then.run());
    }
  }

  /** Serves below a ceiling that was just set, and plans the next renewal. */
  private void startLease(long target, long beganNanos) {
    int doublings = numbers.doublingsOf(target);
    issuer.startLease(target, beganNanos, doublings);
    issuer.endGrace();
    endIdlePeriod();
    long untilRenewal = beganNanos + length.renewalIntervalNanos(doublings) - leaseClock.nanos();
    if (hasPrimary()) pause(untilRenewal, true);
    else calls.schedule(untilRenewal, () -> {
      if (issuer.spendCredit()) step();
      else becomeIdle();
    });
  }

  private void stepAfter(long nanos) {
    endIdlePeriod();
    calls.schedule(nanos, this::step);
  }

  private void retryStep() {
    endIdlePeriod();
    calls.retry(this::step);
  }

  private void becomeIdle() {
    endIdlePeriod();
    idlePeriod = new IdlePeriod(new AtomicBoolean(), new CompletableFuture<>());
    // The cluster may have got a primary since this step began.
    if (hasPrimary()) onPrimaryChanged();
  }

  /** Answers the requests that ended the idle period. */
  private void endIdlePeriod() {
    IdlePeriod over = idlePeriod;
    idlePeriod = null;
    if (over != null) over.checked.complete(null);
  }

  private void onPrimaryChanged() {
    calls.schedule(0, resume);
    if (hasPrimary() && idlePeriod instanceof IdlePeriod idle && idle.ended.compareAndSet(false, true)) {
      calls.schedule(0, this::step);
    }
  }

  /** Returns true if the cluster has a primary at present. */
  private boolean hasPrimary() {
    return primary != null && primary.isEnabled();
  }

  /** Returns true if this server should have the lease, because its store is the primary. */
  private boolean isPreferred() {
    return primary != null && primary.isHere() && stopping == null;
  }

  /** Releases the lease if this server has it, and otherwise observes the ceiling in the store's replica. */
  private void standAside(Primary cluster) {
    endIdlePeriod();
    asideNanos = clock.nanos();
    if (!deposed) releaseNanos = asideNanos + leaseNanos / RELEASE_DELAY_DIVISOR;
    deposed = true;
    if (!cluster.isHere() && serving() && releaseNanos - asideNanos > 0) {
      pause(releaseNanos - asideNanos, false);
      return;
    }
    issuer.endLease();
    if (ceiling.held() != 0) {
      ceiling.release(issuer.releaseMillis(), this::step);
    } else if (stopping instanceof CompletableFuture<@Nullable Void> stopped) {
      stopped.complete(null);
    } else {
      observeReplica(cluster);
      pause(leaseNanos / REPLICA_READS_PER_LEASE, false);
    }
  }

  private void observeReplica(Primary cluster) {
    try {
      observer.observeReplica(cluster.replicaOf(CEILING));
    } catch (NoKVException e) {
      LOG.debug("{}: cannot read the replica of the ceiling", name, e);
    }
  }

  /** Runs the next step after a time, or as soon as {@link #isPreferred} differs from what the last step has found. */
  private void pause(long nanos, boolean preferred) {
    endIdlePeriod();
    var over = new AtomicBoolean();
    Runnable next = () -> {
      if (over.compareAndSet(false, true)) step();
    };
    resume = next;
    calls.schedule(isPreferred() == preferred ? nanos : 0, next);
  }

  /**
   * Gives up the lease for good if the cluster has a primary, so that the next one need not wait for its end.
   *
   * @return completes within a lease
   */
  CompletionStage<?> release() {
    var stopped = new CompletableFuture<@Nullable Void>();
    if (!hasPrimary() || !issuer.isHolder()) return CompletableFuture.completedFuture(null);
    stopping = stopped;
    calls.schedule(0, resume);
    return CompletableFuture.anyOf(stopped, environment.timer().completeAfter(Duration.ofNanos(leaseNanos))
        .exceptionally(closed -> null).toCompletableFuture());
  }

  Map<String, Object> stats() {
    return issuer.stats();
  }

  /** Returns true if the calling thread holds this server's only lock. For tests that pause a server inside it. */
  boolean isLockedByCurrentThread() {
    return Thread.holdsLock(issuer);
  }

  /** Stops serving. The lease expires by itself. */
  @Override
  public void close() {
    // In this order, so that no renewal starts the lease again.
    calls.close();
    issuer.abandonLease();
    gauges.close();
  }
}
