package nokv.tso;

import com.codahale.metrics.Counter;
import nokv.runtime.lease.LeaseClock;
import nokv.spi.Environment;
import nokv.spi.EventLog;

/*
 * Why at most one server serves
 *
 * A server that has not noticed that another one has raised the ceiling could issue a timestamp below one already
 * issued. A lease prevents this without comparing two clocks.
 *
 * Invariant: a lease holds while less than lease - margin has passed since the last successful compare-and-set *began*.
 * Another server waits for a whole lease from a later moment (`LeaseObserver`), so it issues nothing while this lease
 * holds. The margin covers clocks that run at different speeds. Wall clocks may jump arbitrarily. Before a renewal with
 * a shorter lease, the holder shortens its present one: observers may see the new ceiling before the holder does.
 *
 * The holder measures its lease with a `LeaseClock`, so the lease fails only if both its clocks stand still while
 * others advance. The first renewal then fails, so this state lasts at most a third of the lease.
 *
 * Each request pays for one renewal in advance. Without this credit the holder lets its lease expire, so that the
 * stores have nothing to replicate.
 */

/** The lease as its holder sees it. Guarded by the monitor of its {@link TimestampIssuer}. */
final class Lease {
  /** The safety margin is the lease divided by this. */
  private static final int MARGIN_DIVISOR = 8;
  /** Maximum number of renewals without a request, after which the holder becomes idle. */
  private static final int MAX_CREDIT = 10 * LeaseLength.RENEWALS_PER_LEASE;
  /**
   * After an idle period, this many requests do not count towards a renewal. Background work sends that many at a time.
   */
  private static final int IDLE_CREDIT = -2;
  /** A renewal is slow if it takes the lease divided by this. One request then keeps the lease for the longest time. */
  private static final int SLOW_RENEWAL_DIVISOR = 10;

  private final LeaseClock clock;
  private final long leaseNanos;
  private final EventLog events;
  private final String name;
  private final Counter renewals;
  private final Counter takeovers;
  private boolean holder;
  private long endNanos;
  /** One lease after the last request that a read of the register has confirmed. Only for {@link #serving}. */
  private long confirmedUntilNanos;
  /** How often the lease is still renewed without a request. Each request adds one. */
  private int credit;
  private boolean renewsSlowly;

  /** @param clock measures all times of this class */
  Lease(Environment environment, LeaseClock clock, long leaseNanos, String name) {
    this.clock = clock;
    this.leaseNanos = leaseNanos;
    this.events = environment.events();
    this.name = name;
    this.confirmedUntilNanos = clock.nanos();
    this.takeovers = environment.metrics().counter("tso.takeovers");
    this.renewals = environment.metrics().counter("tso.renewals");
  }

  static long margin(long nanos) {
    return nanos / MARGIN_DIVISOR;
  }

  /** Returns how long the holder relies on a lease. */
  static long withoutMargin(long nanos) {
    return nanos - margin(nanos);
  }

  /** Returns true from a takeover until this server learns of the next, or releases. The lease may have lapsed. */
  boolean isHolder() {
    return holder;
  }

  /** Returns true if no other server can have taken over until now. */
  boolean holds() {
    return holder && endNanos - clock.nanos() > 0;
  }

  /** Returns true if the lease holds, or a request was confirmed lately. */
  boolean serving() {
    return holds() || holder && confirmedUntilNanos - clock.nanos() > 0;
  }

  long leftMillis() {
    return holder ? Math.max(0, endNanos - clock.nanos()) / 1_000_000 : 0;
  }

  /** Begins or renews the lease after a successful compare-and-set, which began at {@code beganNanos}. */
  void start(long beganNanos, int doublings) {
    assert doublings <= LeaseLength.MAX_DOUBLINGS : "a lease is one that observers can look up";
    renewsSlowly = clock.nanos() - beganNanos > leaseNanos / SLOW_RENEWAL_DIVISOR;
    endNanos = endOf(beganNanos, doublings);
    renewals.inc();
    if (holder) return;
    holder = true;
    credit = MAX_CREDIT;
    takeovers.inc();
    events.report(EventLog.Level.INFO, "timestamp-server-changed", name + " now serves timestamps");
  }

  /** Lets the lease end no later than that of a compare-and-set that is about to be sent. */
  void shorten(long beganNanos, int doublings) {
    long nextEndNanos = endOf(beganNanos, doublings);
    if (nextEndNanos - endNanos < 0) endNanos = nextEndNanos;
  }

  private long endOf(long beganNanos, int doublings) {
    return beganNanos + withoutMargin(leaseNanos << doublings);
  }

  /** A confirmation starts no lease, because observers cannot see it. */
  void onConfirmed() {
    assert holder : "only the holder confirms requests";
    confirmedUntilNanos = clock.nanos() + leaseNanos;
  }

  void earnCredit() {
    credit = renewsSlowly ? MAX_CREDIT : Math.min(MAX_CREDIT, credit + 1);
  }

  /** Returns true if the next renewal is paid for. */
  boolean spendCredit() {
    credit = credit > 0 ? credit - 1 : IDLE_CREDIT;
    return credit >= 0;
  }

  /** Ends the lease because another server takes over. */
  void end() {
    if (holder) {
      events.report(EventLog.Level.INFO, "timestamp-server-changed",
          name + " no longer serves timestamps: another server takes over");
    }
    holder = false;
  }

  /** Ends the lease without a report, because this server is closed. */
  void abandon() {
    holder = false;
  }

  long renewals() {
    return renewals.getCount();
  }

  long takeovers() {
    return takeovers.getCount();
  }
}
