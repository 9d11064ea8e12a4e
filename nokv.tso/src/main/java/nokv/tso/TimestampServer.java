package nokv.tso;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.SlidingWindowReservoir;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.changes.ClusterHistory;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.OwnMetrics;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.internal.lease.LeaseClock;
import nokv.spi.txn.OracleClock;
import nokv.spi.txn.Primary;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How the timestamp server works
 *
 * Any number of servers run, in any processes, and at most one serves at a time. They share only a linearizable
 * register, the ceiling: every timestamp issued so far is below it. A server that raises it from a to b by
 * compare-and-set, a < b, may issue the timestamps between them. The value only grows, so reading the same value twice
 * means that nothing happened in between.
 *
 * Two servers thus never own the same range. One problem remains: a server that has not noticed that another one has
 * raised the ceiling could issue a timestamp below one already issued. A lease prevents this without comparing two
 * clocks:
 * - A lease holds while less than lease - margin has passed since the last successful compare-and-set *began*.
 * - A server that wants to take over must observe the same value for a whole lease, starting when the first *response*
 *   with that value arrived, and then raises the ceiling from exactly that value. The holder's last compare-and-set
 *   took effect before the value was observed, hence it began before the observation did. The holder has therefore
 *   stopped before the observation ends. If the holder has raised the ceiling again, the takeover fails.
 * - That is the holder's lease, if it is longer than the observer's. The holder has published it (`ServerRegistry`).
 * - The margin (an eighth of the lease) covers clocks that run at different speeds. Wall clocks may jump arbitrarily.
 *
 * The lease only saves a round trip. When it has lapsed, because writes of the register are slow, the holder *confirms*
 * each request: it reads the register, which needs a quorum but no disk. If it finds its own ceiling, no other server
 * has taken over before that read, which began after the request. So all timestamps returned before the request are its
 * own or below its range, and it counts on below the stored ceiling. A takeover that follows starts above that ceiling.
 * This argument uses no clock and asks nothing new of the other servers, so they may be of any release. A confirmation
 * starts no lease, because observers cannot see it.
 *
 * A server with few requests becomes idle. A standby server need not know whether the holder is alive, and the holder
 * lets its lease expire, so that the stores have nothing to replicate: each request pays for one renewal in advance. On
 * the next request, an idle server checks the register before it responds. The holder finds its own value and renews
 * the lease, which takes one write. Another server observes the value for a lease from then on. Clients that have lost
 * the holder try one server after the other, again and again. A server that was asked only once does not take over:
 * that client has found the holder, which may be idle again.
 *
 * Each server has its own numbers, from a second register, and stores one in the low bits of each ceiling. After a
 * compare-and-set with an unknown outcome (its response was lost), the server reads the register. If it finds its own
 * number, no other server has intervened, and it continues from that value without an observation period. Otherwise it
 * observes like any other server.
 *
 * With a primary (`raft.leaders = together`), only the primary's server takes over, and it never becomes idle. The
 * others observe the ceiling in their store's replica, so most of a lease has passed when one of them is elected. A
 * holder that is no longer the primary, or stops, soon releases the lease: it stops serving, and then lowers the
 * ceiling to just above its last timestamp, with the number RELEASED. That value needs no observation. It is the only
 * step down, and no value recurs, because the ceilings of each number still grow. A running cluster can get or lose its
 * primary; that changes only which server tries to take over.
 *
 * Pauses. `take` reads the clock after it has taken the timestamps. If the lease is still valid then, no other server
 * has issued anything up to that moment. The timestamps are therefore greater than all returned until then, and the
 * request began earlier. A later pause, or a delayed response, does no harm: a timestamp is guaranteed to be greater
 * than those returned before its request *began*, not before its response arrived. After an earlier pause the lease has
 * expired, and the request is confirmed. The client assigns a timestamp only to callers that were waiting before its
 * request was sent. The holder measures its lease with a `LeaseClock`, so the lease fails only if both its clocks stand
 * still while others advance. The first renewal then fails, so this state lasts at most a third of the lease. With
 * `raft.reads = majority`, a server confirms every request, and relies on no clock.
 *
 * A timestamp is the millisecond of the store's time (see {@code OracleClock}) or last + 1, the greater of the two. The
 * ceiling is one lease ahead of that time. A takeover starts at the ceiling it found, and takes one lease to happen.
 * Timestamps therefore do not drift away from the time.
 *
 * Slow writes. The ceiling must be so far ahead that the next one is stored before the time reaches it. But a takeover
 * starts at the ceiling, so entries would expire early unless it waits as long. After two slow renewals in a row, the
 * holder therefore doubles its lease, up to three times, and halves it again when renewals are quick. It has a number
 * for each of these leases, so a ceiling tells the servers of every release how long to wait. Before a renewal with a
 * shorter lease, the holder shortens its present one: observers may see the new ceiling before the holder does.
 *
 * Timestamps follow the time up to one margin below the ceiling. The rest, 32 million timestamps by default, is a
 * reserve: if a renewal is late all the same, they count on there and *lag* behind the time. Entries then expire late,
 * so a request first waits briefly for the renewal. The time itself runs on, and responses carry it, so that new
 * lifetimes count from it. Clients up to 0.4.0 count them from the timestamp, and those of 0.5.0 let reads and writes
 * disagree about an expiry. They get no timestamp that lags.
 *
 * A new holder continues with its predecessor's time instead of its own machine's clock, which may be hours off. It
 * knows that time from the timestamps its process has received, and from each new ceiling it observes, which is one
 * window ahead of the time. It uses the machine's clock only if it has no such information, for example after a restart
 * of all servers.
 *
 * Invariants: every issued timestamp < `ceiling` ≤ the register; `last` ≥ every timestamp issued by any server below
 * the current range; all operations on the ceiling but confirmations form a single chain (`step`).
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
  private static final int RENEWALS_PER_LEASE = 3;
  /** The margin is this part of a lease. */
  private static final int MARGIN_PART = 8;
  /** How often a lease is doubled at most. By default, a takeover then still ends within the timeout of a caller. */
  private static final int MAX_DOUBLINGS = 3;
  /** Maximum number of renewals without a request, after which the holder becomes idle. */
  private static final int MAX_CREDIT = 10 * RENEWALS_PER_LEASE;
  /** The first requests after an idle period buy no renewal. Background work sends so many at a time. */
  private static final int IDLE_CREDIT = -2;
  /** If a renewal takes more than this part of the lease, few requests should wait for one: each pays for all. */
  private static final int SLOW_RENEWAL_PART = 10;
  /** A request counts as another one if it arrives this part of a lease after the ceiling was first seen. */
  private static final int ASKED_AGAIN_PART = 4;
  /** The number in a ceiling whose lease was released. No server has it. */
  private static final long RELEASED = Timestamp.LOGICAL_COUNT - 1;
  /** Servers have the numbers from 1 to this one. */
  private static final long NUMBERS = RELEASED - 1;
  /** Parts of a lease: how often a replica is read, and how often a new primary looks for a released lease. */
  private static final int REPLICA_READS = 10;
  private static final int PRIMARY_READS = 250;
  /** A former primary serves for this part of a lease, so that clients see two short pauses instead of their sum. */
  private static final int RELEASE_DELAY_PART = 5;
  /** A request waits for a late renewal for this part of a lease, at most twice within the timeout of its client. */
  private static final int GRACE_PART = 5;
  private static final Duration MAX_GRACE = Duration.ofMillis(200);
  /** Copies of a register operation, one in each lease, after which it counts as failed. */
  private static final int MAX_COPIES = 30;
  private static final Logger LOG = LoggerFactory.getLogger("nokv.tso");

  private final Environment environment;
  private final Clock clock;
  private final LeaseClock leaseClock;
  private final ServerOptions options;
  private final ServerRegistry registry;
  private final Replicator replicator;
  private final Register register;
  private final Register servers;
  private final ClusterHistory history;
  private final String name;
  private final long leaseNanos;
  private final long marginNanos;
  private final long graceNanos;
  private final long windowMillis;
  private final OracleClock time;
  private final @Nullable Primary primary;
  /** Ends the present pause of the chain early. */
  private volatile Runnable resume = () -> {};
  /** Completes when the lease is not held after {@link #release}; null = that was not called. */
  private volatile @Nullable CompletableFuture<@Nullable Void> stopping;

  // State of the register operations; accessed only by their chain.
  /** The number for the configured lease. Each of the next ones stands for twice the lease of the one before. */
  private volatile long number;
  /** The doublings that the next renewal should have. */
  private int wantedDoublings;
  /** The duration of the last renewal. */
  private long lastRenewalNanos;
  /** The doublings whose lease other servers can look up; negative = this server has never had the lease. */
  private volatile int publishedDoublings = -1;
  /** The last result of {@link #readCeiling}. */
  private volatile Reading lastReading = new Reading(0, 0);
  private long heldCeiling;
  /** By doublings: the greatest ceiling that this server has tried to set. */
  private final long[] lastTargets = new long[MAX_DOUBLINGS + 1];
  private long observedCeiling;
  private long observedSinceNanos;
  /** Start of the last read that returned the observed ceiling. */
  private long lastReadNanos;
  /** Start of the last read that returned an earlier ceiling; the observed one was set after it. */
  private long earlierReadNanos;
  /** When this server last knew that its store is not the primary. */
  private long asideNanos;
  /** True if this store has ceased to be the primary since the last renewal, and when it then releases the lease. */
  private boolean deposed;
  private long releaseNanos;
  private long newestVersion;
  /** The ceiling at which this server takes over, until its lease begins; 0 = none. */
  private long gapStart;
  /** Null = the server is active and checks the register regularly. */
  private volatile @Nullable IdlePeriod idlePeriod;
  /** Time of the last request that this server could not answer. */
  private volatile long lastUnansweredNanos;

  // State for issuing timestamps; guarded by this monitor.
  private long last;
  private long ceiling;
  /** By the lease clock. */
  private long leaseEndNanos;
  /** True from a takeover until this server learns of the next, or releases the lease. The lease may have lapsed. */
  private boolean leased;
  /** By the lease clock: a lease after the last confirmed request. Only for {@link #serving}. */
  private long confirmedUntilNanos;
  /** Completes when the ceiling is raised, or when requests have waited long enough for that; null = none waits. */
  private @Nullable CompletableFuture<@Nullable Void> grace;
  /** The renewals that requests have paid for. */
  private int credit;
  private boolean renewsSlowly;
  private long issued;
  private final Histogram batches;
  private final Counter renewals;
  private final Counter confirmations;
  private final Counter takeovers;
  private final OwnMetrics gauges;
  private volatile boolean closed;

  /**
   * An idle period, which ends with the next request. That request triggers a check of the register; all requests until
   * its result wait for it.
   */
  private record IdlePeriod(AtomicBoolean ended, CompletableFuture<@Nullable Void> checked) {}

  /** A ceiling, and the lease of the server that wrote it. */
  private record Reading(long ceiling, long leaseMillis) {}

  /**
   * @param time the store's time as known to this process
   * @param name name of this server in the log, such as its address
   */
  TimestampServer(Environment environment, OracleClock time, Replicator replicator, ServerOptions options,
      String name) {
    this.options = options;
    this.time = time;
    this.primary = replicator.primary().orElse(null);
    this.environment = environment;
    this.clock = environment.clock();
    this.leaseClock = new LeaseClock(clock);
    this.registry = new ServerRegistry(replicator::register);
    this.replicator = replicator;
    this.register = replicator.register(CEILING);
    this.servers = replicator.register(SERVERS);
    this.history = new ClusterHistory(replicator::register, clock);
    this.name = name;
    this.leaseNanos = options.lease().toNanos();
    this.marginNanos = leaseNanos / MARGIN_PART;
    this.graceNanos = Math.min(leaseNanos / GRACE_PART, MAX_GRACE.toNanos());
    this.confirmedUntilNanos = leaseClock.nanos();
    this.windowMillis = options.lease().toMillis();
    this.lastUnansweredNanos = clock.nanos();
    this.asideNanos = lastUnansweredNanos;
    // Before any ceiling was set.
    this.lastReadNanos = lastUnansweredNanos - Long.MAX_VALUE / 2;
    this.earlierReadNanos = lastReadNanos;
    var metrics = environment.metrics();
    // Each snapshot of the primary updates it. The default reservoir takes a lock, a clock and an exponential.
    batches = metrics.histogram("tso.batch_size", () -> new Histogram(new SlidingWindowReservoir(1024)));
    takeovers = metrics.counter("tso.takeovers");
    renewals = metrics.counter("tso.renewals");
    confirmations = metrics.counter("tso.confirmations");
    gauges = new OwnMetrics(metrics);
    gauges.gauge("tso.serving", this::serving);
    gauges.gauge("tso.lease_left_millis", this::leaseLeftMillis);
  }

  /** Starts to compete for the lease, until the server is closed. */
  void start() {
    if (primary != null) primary.listen(this::onPrimaryChanged);
    readNewestVersion();
  }

  private void onPrimaryChanged() {
    schedule(0, resume);
    if (hasPrimary() && idlePeriod instanceof IdlePeriod idle && idle.ended.compareAndSet(false, true)) {
      schedule(0, this::step);
    }
  }

  /** Returns true if the cluster has a primary at present. */
  private boolean hasPrimary() {
    return primary != null && primary.isEnabled();
  }

  private void readNewestVersion() {
    callRegister(replicator::newestVersion, (version, error) -> {
      if (version == null) {
        schedule(retryNanos(), this::readNewestVersion);
      } else {
        newestVersion = version;
        allocateNumber();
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
    return take(count, true);
  }

  private long take(int count, boolean mayLag) {
    if (count < 1 || count > MAX_COUNT)
      throw new IllegalArgumentException("count is " + count + ", expected 1 to " + MAX_COUNT);
    return options.confirms() ? 0 : issue(count, mayLag, false);
  }

  /** @param confirmed true if a read of the register that began after the request has found this server's ceiling */
  private synchronized long issue(int count, boolean mayLag, boolean confirmed) {
    if (!leased) return 0;
    long now = time.slewedMillis();
    if (now > reserveMillis() && !mayLag) return 0;
    long first = Math.max(last + 1, Timestamp.of(Math.min(now, reserveMillis()), 0));
    if (first + count > ceiling) return 0;
    last = first + count - 1;
    assert last < ceiling : "every timestamp is below the stored ceiling";
    // Checked after the timestamps are taken: see "Pauses" above.
    if (confirmed) confirmedUntilNanos = leaseClock.nanos() + leaseNanos;
    else if (!leaseHolds()) return 0;
    credit = renewsSlowly ? MAX_CREDIT : Math.min(MAX_CREDIT, credit + 1);
    issued += count;
    batches.update(count);
    return first;
  }

  /** Returns the time at which the reserve below the ceiling begins. */
  private long reserveMillis() {
    return Timestamp.physicalMillis(ceiling) - marginNanos / 1_000_000;
  }

  /**
   * As {@link #take}, but confirms the request if necessary. Clients try the next server on a 0. An idle server first
   * checks whether it may serve.
   *
   * @param mayLag true if the client accepts timestamps that lag behind the time
   */
  CompletionStage<Long> takeAsync(int count, boolean mayLag) {
    long first = take(count, mayLag);
    if (first != 0) return CompletableFuture.completedFuture(first);
    if (options.confirms() && hasLease()) return confirmAndIssue(count, mayLag);
    lastUnansweredNanos = clock.nanos();
    IdlePeriod now = idlePeriod;
    if (now == null) return confirmAndIssue(count, mayLag);
    if (now.ended.compareAndSet(false, true)) {
      schedule(0, this::step);
      // After a long idle period, timestamps below the ceiling would show entries that have expired long ago.
      if (hasRecentCeiling()) schedule(graceNanos, () -> now.checked.complete(null));
    }
    return now.checked.thenCompose(ignored -> {
      long renewed = take(count, mayLag);
      return renewed == 0 ? confirmAndIssue(count, mayLag) : CompletableFuture.completedFuture(renewed);
    });
  }

  private synchronized boolean hasRecentCeiling() {
    return leased && time.slewedMillis() - reserveMillis() < ACTIVE_LEASES * windowMillis;
  }

  private CompletionStage<Long> confirmAndIssue(int count, boolean mayLag) {
    long known;
    synchronized (this) {
      if (!leased) return CompletableFuture.completedFuture(0L);
      known = ceiling;
    }
    confirmations.inc();
    // A lower ceiling means that the stores have gone back to an earlier state.
    return register.read().handle((value, error) -> error == null && isOwnCeiling(value) && value >= known)
        .thenCompose(own -> own
            ? awaitLateRenewal().thenApply(ignored -> issue(count, mayLag, true))
            : CompletableFuture.completedFuture(0L));
  }

  /** Completes at once unless a timestamp would lag. Requests wait only once for each ceiling. */
  private synchronized CompletionStage<@Nullable Void> awaitLateRenewal() {
    if (closed || time.slewedMillis() <= reserveMillis()) return CompletableFuture.completedFuture(null);
    if (grace != null) return grace;
    var over = new CompletableFuture<@Nullable Void>();
    grace = over;
    schedule(graceNanos, () -> over.complete(null));
    return over;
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
  synchronized boolean serving() {
    return hasLease() || leased && confirmedUntilNanos - leaseClock.nanos() > 0;
  }

  private synchronized boolean hasLease() {
    return leased && leaseHolds();
  }

  private synchronized boolean isHolder() {
    return leased;
  }

  /** Returns the remaining time of the current lease in milliseconds; 0 if this server does not serve. */
  private synchronized long leaseLeftMillis() {
    return leased ? Math.max(0, leaseEndNanos - leaseClock.nanos()) / 1_000_000 : 0;
  }

  private boolean leaseHolds() {
    return leaseEndNanos - leaseClock.nanos() > 0;
  }

  /**
   * Allocates this server's numbers. The upper half of the second register counts them. The lower half is random,
   * so that two servers never write the same value: a replicator that repeats a request after a lost response reports
   * success if the register already has the new value.
   */
  private void allocateNumber() {
    callRegister(servers::read, (before, error) -> {
      if (before == null) {
        schedule(retryNanos(), this::allocateNumber);
        return;
      }
      long count = (before >>> Integer.SIZE) + 1;
      long after = (count + MAX_DOUBLINGS) << Integer.SIZE | (environment.random().getAsLong() & 0xffff_ffffL);
      callRegister(() -> setUnique(servers, before, after), (done, failure) -> {
        if (!Boolean.TRUE.equals(done)) {
          schedule(retryNanos(), this::allocateNumber);
        } else {
          number = 1 + count % NUMBERS;
          publishOptions();
        }
      });
    });
  }

  private void publishOptions() {
    callRegister(() -> registry.publish(number, options), (done, error) -> {
      if (Boolean.TRUE.equals(done)) step();
      else schedule(retryNanos(), this::publishOptions);
    });
  }

  /** Publishes the longer leases, one after the other, beside the chain. */
  private void publishLongerLease(int doublings) {
    if (doublings > MAX_DOUBLINGS) return;
    var longer = new ServerOptions(Duration.ofNanos(leaseNanos << doublings), options.portOffset(), options.confirms());
    callRegister(() -> registry.publish(numberFor(doublings), longer), (done, error) -> {
      if (Boolean.TRUE.equals(done)) {
        publishedDoublings = doublings;
        publishLongerLease(doublings + 1);
      } else {
        schedule(leaseNanos, () -> publishLongerLease(doublings));
      }
    });
  }

  private long numberFor(int doublings) {
    return 1 + (number - 1 + doublings) % NUMBERS;
  }

  /** Returns how often the lease of an own ceiling was doubled. */
  private int doublingsOf(long value) {
    return (int) Math.floorMod(Timestamp.logical(value) - number, NUMBERS);
  }

  /** Returns the lease that belongs to an own ceiling. */
  private long leaseNanosOf(long value) {
    return leaseNanos << doublingsOf(value);
  }

  /** Returns how long the holder relies on a lease. */
  private static long withoutMargin(long nanos) {
    return nanos - nanos / MARGIN_PART;
  }

  private void step() {
    if (primary != null && (primary.isEnabled() || stopping != null) && !isPreferred()) standAside(primary);
    else if (heldCeiling != 0) renew(heldCeiling);
    else checkRegister();
  }

  /** Returns true if this server should have the lease, because its store is the primary. */
  private boolean isPreferred() {
    return primary != null && primary.isHere() && stopping == null;
  }

  /** Releases the lease if this server has it, and otherwise observes the ceiling in the store's replica. */
  private void standAside(Primary cluster) {
    endIdlePeriod();
    asideNanos = clock.nanos();
    if (!deposed) releaseNanos = asideNanos + leaseNanos / RELEASE_DELAY_PART;
    deposed = true;
    if (!cluster.isHere() && serving() && releaseNanos - asideNanos > 0) {
      pause(releaseNanos - asideNanos, false);
      return;
    }
    long held = heldCeiling;
    heldCeiling = 0;
    endLease();
    if (held != 0) {
      long released = releasedCeiling();
      callRegister(() -> register.compareAndSet(held, released), (done, error) -> step());
    } else if (stopping instanceof CompletableFuture<@Nullable Void> stopped) {
      stopped.complete(null);
    } else {
      observeReplica(cluster);
      pause(leaseNanos / REPLICA_READS, false);
    }
  }

  private synchronized long releasedCeiling() {
    assert !leased : "a server stops serving before it releases its lease";
    return Timestamp.of(Math.max(time.slewedMillis(), Timestamp.physicalMillis(last) + 1), RELEASED);
  }

  private void observeReplica(Primary cluster) {
    try {
      long value = cluster.replicaOf(CEILING);
      if (value == observedCeiling) return;
      observedCeiling = value;
      observedSinceNanos = clock.nanos();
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
    schedule(isPreferred() == preferred ? nanos : 0, next);
  }

  /**
   * Gives up the lease for good if the cluster has a primary, so that the next one need not wait for its end.
   *
   * @return completes within a lease
   */
  CompletionStage<?> release() {
    var stopped = new CompletableFuture<@Nullable Void>();
    if (!hasPrimary() || !isHolder()) return CompletableFuture.completedFuture(null);
    stopping = stopped;
    schedule(0, resume);
    return CompletableFuture.anyOf(stopped, environment.timer().completeAfter(Duration.ofNanos(leaseNanos))
        .exceptionally(closed -> null).toCompletableFuture());
  }

  /**
   * Reads the register. Takes over if its value is unset or was set by this server, or if it has not changed for a
   * lease in which clients have gone on asking.
   */
  private void checkRegister() {
    long readNanos = clock.nanos();
    callRegister(this::readCeiling, (reading, error) -> {
      long now = clock.nanos();
      if (reading == null) {
        stepAfter(retryNanos());
        return;
      }
      lastReading = reading;
      long value = reading.ceiling;
      if (!isOwnCeiling(value)) endLease();
      long awaitedNanos = awaitedNanos(reading);
      boolean expired = value == observedCeiling && now - observedSinceNanos >= awaitedNanos;
      boolean askedAgain = lastUnansweredNanos - observedSinceNanos >= leaseNanos / ASKED_AGAIN_PART;
      if (isFree(value) || (expired && (askedAgain || hasPrimary()))) {
        renew(value);
        return;
      }
      if (value != observedCeiling) {
        // Computed after the previous ceiling was set, but perhaps long before this one was.
        time.observe(value - Timestamp.of(reading.leaseMillis, 0), earlierReadNanos);
        earlierReadNanos = lastReadNanos;
        observedCeiling = value;
        observedSinceNanos = now;
      }
      lastReadNanos = readNanos;
      long wait = Math.min(leaseNanos / RENEWALS_PER_LEASE, observedSinceNanos + awaitedNanos - now);
      if (hasPrimary()) pause(now - asideNanos < leaseNanos ? leaseNanos / PRIMARY_READS : wait, true);
      else if (expired || now - lastUnansweredNanos >= ACTIVE_LEASES * leaseNanos) becomeIdle();
      else stepAfter(wait);
    });
  }

  /** Returns how long a ceiling must stay the same before a takeover. */
  private long awaitedNanos(Reading reading) {
    return Math.max(leaseNanos, Duration.ofMillis(reading.leaseMillis).toNanos());
  }

  private CompletionStage<Reading> readCeiling() {
    return register.read().thenCompose(value -> {
      if (isFree(value)) return CompletableFuture.completedFuture(new Reading(value, windowMillis));
      Reading before = lastReading;
      long holder = Timestamp.logical(value);
      return holder != 0 && holder == Timestamp.logical(before.ceiling)
          ? CompletableFuture.completedFuture(new Reading(value, before.leaseMillis))
          : registry.leaseMillis(value).thenApply(millis -> new Reading(value, millis == 0 ? windowMillis : millis));
    });
  }

  /** Returns true if no other server can have a lease on a ceiling. */
  private boolean isFree(long value) {
    return value == 0 || isOwnCeiling(value) || Timestamp.logical(value) == RELEASED;
  }

  private void becomeIdle() {
    endIdlePeriod();
    idlePeriod = new IdlePeriod(new AtomicBoolean(), new CompletableFuture<>());
    // The cluster may have got a primary since this step began.
    if (hasPrimary()) onPrimaryChanged();
  }

  private void stepAfter(long nanos) {
    endIdlePeriod();
    schedule(nanos, this::step);
  }

  /** Answers the requests that ended the idle period. */
  private void endIdlePeriod() {
    IdlePeriod over = idlePeriod;
    idlePeriod = null;
    if (over != null) over.checked.complete(null);
  }

  /** Raises the ceiling from {@code found}. On success, a new lease has begun. */
  private void renew(long found) {
    assert isFree(found) || found == observedCeiling && clock.nanos() - observedSinceNanos >= awaitedNanos(lastReading)
        : "a takeover waits for the lease of the holder";
    deposed = false;
    if (!isOwnCeiling(found)) beginTakeover(found);
    if (!isOwnCeiling(found) || hasGoneBack(found)) gapStart = found;
    else adoptCeiling(found);
    // Read first, so that the lease ends before the time reaches the ceiling, even after a pause between the two.
    long beganNanos = leaseClock.nanos();
    long millis = presentMillis();
    long target = nextCeiling(found, millis);
    shortenLease(beganNanos + withoutMargin(leaseNanosOf(target)));
    callRegister(() -> setUnique(register, found, target), (done, error) -> {
      if (done == null) {
        // The outcome is unknown, and the current lease remains valid. The number in the register will reveal the
        // outcome.
        heldCeiling = 0;
        stepAfter(retryNanos());
      } else if (done) {
        heldCeiling = target;
        adaptLease(target, leaseClock.nanos() - beganNanos);
        noteGap(millis, () -> {
          startLease(target, beganNanos);
          endGrace();
          endIdlePeriod();
          long untilRenewal = beganNanos + renewalIntervalNanos(target) - leaseClock.nanos();
          if (hasPrimary()) pause(untilRenewal, true);
          else schedule(untilRenewal, () -> {
            if (spendCredit()) step();
            else becomeIdle();
          });
        });
      } else {
        heldCeiling = 0;
        endLease();
        step();
      }
    });
  }

  /** Chooses the next lease, which must last for two renewals. A single stall, or one quick write, changes nothing. */
  private void adaptLease(long held, long renewalNanos) {
    if (publishedDoublings < 0) {
      publishedDoublings = 0;
      publishLongerLease(1);
    }
    long shorter = Math.min(renewalNanos, lastRenewalNanos);
    long longer = Math.max(renewalNanos, lastRenewalNanos);
    lastRenewalNanos = renewalNanos;
    int present = doublingsOf(held);
    if (doublingsFor(shorter) > present) wantedDoublings = doublingsFor(longer);
    // A shorter lease is renewed more often, so each renewal may also wait for the sync before its own.
    else wantedDoublings = doublingsFor(2 * longer) < present ? present - 1 : present;
  }

  private int doublingsFor(long renewalNanos) {
    int doublings = 0;
    while (doublings < MAX_DOUBLINGS && withoutMargin(leaseNanos << doublings) / 2 < renewalNanos) doublings++;
    return doublings;
  }

  /** Ceilings only grow, so half a lease can follow only when more than half of the present one is over. */
  private long renewalIntervalNanos(long held) {
    long lease = leaseNanosOf(held);
    return wantedDoublings < doublingsOf(held) ? lease / 2 + lease / MARGIN_PART : lease / RENEWALS_PER_LEASE;
  }

  private synchronized void shortenLease(long endNanos) {
    if (endNanos - leaseEndNanos < 0) leaseEndNanos = endNanos;
  }

  /**
   * Uses an own ceiling whose write had an unknown outcome. Only the holder may: a release that is still on its way
   * could lower the ceiling of any other server.
   */
  private synchronized void adoptCeiling(long found) {
    if (leased) ceiling = found;
  }

  private void endGrace() {
    CompletableFuture<@Nullable Void> over;
    synchronized (this) {
      over = grace;
      grace = null;
    }
    if (over != null) over.complete(null);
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
      raiseLast(to);
      callRegister(() -> history.addGap(from, to), 1, new AtomicBoolean(), (noted, error) -> then.run());
    }
  }

  private synchronized boolean hasGoneBack(long found) {
    return found < ceiling;
  }

  private boolean isOwnCeiling(long value) {
    long holder = Timestamp.logical(value);
    return holder != 0 && holder != RELEASED && doublingsOf(value) <= MAX_DOUBLINGS;
  }

  private void beginTakeover(long found) {
    raiseLast(Math.max(found, newestVersion));
  }

  private synchronized void raiseLast(long floor) {
    last = Math.max(last, floor);
    time.advanceTo(Timestamp.physicalMillis(last));
  }

  /** Returns the store's time, or that of the last timestamp if it is later. */
  private synchronized long presentMillis() {
    return Math.max(time.slewedMillis(), Timestamp.physicalMillis(last));
  }

  /**
   * Returns the next ceiling: one lease above {@code now}, above {@code found} and all earlier attempts, with this
   * server's number for that lease.
   */
  private synchronized long nextCeiling(long found, long now) {
    assert isOwnCeiling(found) || last >= Math.max(found, newestVersion)
        : "a takeover begins above all earlier timestamps, whatever this clock says";
    int doublings = Math.clamp(publishedDoublings, 0, wantedDoublings);
    int present = isOwnCeiling(found) ? doublingsOf(found) : 0;
    while (doublings < present && now + (windowMillis << doublings) <= Timestamp.physicalMillis(found)) doublings++;
    assert doublings <= Math.max(0, publishedDoublings) : "other servers must be able to look up the lease";
    long above = Timestamp.physicalMillis(Math.max(found, lastTargets[doublings])) + 1;
    lastTargets[doublings] = Timestamp.of(Math.max(now + (windowMillis << doublings), above), numberFor(doublings));
    return lastTargets[doublings];
  }

  /** Returns true if the next renewal is paid for. */
  private synchronized boolean spendCredit() {
    credit = credit > 0 ? credit - 1 : IDLE_CREDIT;
    return credit >= 0;
  }

  private synchronized void startLease(long target, long beganNanos) {
    if (closed) return;
    assert target > last && isOwnCeiling(target) : "a lease belongs to an own ceiling above all timestamps";
    renewsSlowly = leaseClock.nanos() - beganNanos > leaseNanos / SLOW_RENEWAL_PART;
    if (!leased) credit = MAX_CREDIT;
    ceiling = target;
    leaseEndNanos = beganNanos + withoutMargin(leaseNanosOf(target));
    renewals.inc();
    if (leased) return;
    leased = true;
    takeovers.inc();
    environment.events().report(EventLog.Level.INFO, "timestamp-server-changed", name + " now serves timestamps");
  }

  private synchronized void endLease() {
    if (leased) {
      environment.events().report(EventLog.Level.INFO, "timestamp-server-changed",
          name + " no longer serves timestamps: another server takes over");
    }
    leased = false;
  }

  private long retryNanos() {
    return leaseNanos / 10;
  }

  private void schedule(long nanos, Runnable step) {
    if (closed) return;
    try {
      environment.timer().schedule(Duration.ofNanos(Math.max(0, nanos)), step);
    } catch (RejectedExecutionException e) {
      LOG.debug("the timer stopped before {}", name, e);
    }
  }

  /** Sets a register to a value that no other call writes, but a copy of this one may have written. */
  private static CompletionStage<Boolean> setUnique(Register register, long expected, long next) {
    return register.compareAndSet(expected, next).thenCompose(
        done -> done ? CompletableFuture.completedFuture(true) : register.read().thenApply(value -> value == next));
  }

  private <T> void callRegister(Supplier<CompletionStage<T>> operation,
      BiConsumer<@Nullable T, @Nullable Throwable> then) {
    callRegister(operation, MAX_COPIES, new AtomicBoolean(), then);
  }

  /**
   * Runs a register operation, and again after each lease without a response: it may be lost, or only slow. The first
   * response to any copy counts.
   */
  private <T> void callRegister(Supplier<CompletionStage<T>> operation, int copies, AtomicBoolean answered,
      BiConsumer<@Nullable T, @Nullable Throwable> then) {
    if (closed || answered.get()) return;
    BiConsumer<@Nullable T, @Nullable Throwable> once = (value, error) -> {
      if (answered.compareAndSet(false, true) && !closed) then.accept(value, error);
    };
    try {
      var limit = environment.timer().schedule(Duration.ofNanos(leaseNanos), () -> {
        if (copies > 1) callRegister(operation, copies - 1, answered, then);
        else once.accept(null, new UnavailableException("the register did not respond in time"));
      });
      operation.get().whenComplete(environment.failStop().guard("the timestamp server", (value, error) -> {
        limit.cancel();
        if (error != null) LOG.debug("{}: register operation failed", name, error);
        once.accept(value, error);
      }));
    } catch (RejectedExecutionException e) {
      LOG.debug("the executors stopped before {}", name, e);
    } catch (RuntimeException e) {
      once.accept(null, e);
    }
  }

  synchronized Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    stats.put("serving", serving());
    stats.put("lease_left_millis", leaseLeftMillis());
    stats.put("last", last);
    stats.put("ceiling", ceiling);
    stats.put("timestamps", issued);
    stats.put("renewals", renewals.getCount());
    stats.put("takeovers", takeovers.getCount());
    return stats;
  }

  /** Stops serving. The lease expires by itself. */
  @Override
  public synchronized void close() {
    closed = true;
    leased = false;
    gauges.close();
  }
}
