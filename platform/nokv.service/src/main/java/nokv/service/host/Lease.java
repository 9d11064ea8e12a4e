package nokv.service.host;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.runtime.lease.LeaseClock;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.Register;

/*
 * How one process gets the lease
 *
 * A register has 0, or the random number of the holder and a counter. The holder changes the counter every second, and
 * holds the lease until HOLD after it began its last successful renewal. Another process takes over when it has seen
 * the same value for TAKEOVER. That value was written after the renewal began, so the holder has given up by then.
 * Each process measures only with its own clocks.
 *
 * On slow disks a renewal takes seconds. The holder then doubles both times, up to three times, and writes the number
 * of doublings into the register. A stored value with the bit UNSTRETCHED has no doublings, whatever their bits are.
 */
/** The right of one process to run a service. Thread-safe; one renewal at a time. */
final class Lease {
  static final Duration HOLD = Duration.ofSeconds(5);
  static final Duration TAKEOVER = Duration.ofSeconds(10);
  // A value, from its lowest bit: the counter, the doublings, UNSTRETCHED, the holder's number.
  private static final int COUNTER_BITS = 14;
  private static final long COUNTER_MASK = (1L << COUNTER_BITS) - 1;
  private static final int MAX_DOUBLINGS = 3;
  private static final long UNSTRETCHED = 1L << 16;
  private static final int HOLDER_SHIFT = 17;
  /** A lease must last for two renewals and the pause between them, and they may become slower. */
  private static final int RENEWALS_PER_HOLD = 5;

  private final Register register;
  private final Clock clock;
  private final LeaseClock leaseClock;
  private final long id;
  private long seen;
  private long seenNanos;
  /** By the lease clock. */
  private long heldUntilNanos;
  /** The process competes from this time on. */
  private long wantedFromNanos;
  /** For the next renewal. */
  private int doublings;

  Lease(Register register, Environment environment) {
    this.register = register;
    this.clock = environment.clock();
    id = (environment.random().getAsLong() | 1) << HOLDER_SHIFT;
    leaseClock = new LeaseClock(clock);
    heldUntilNanos = leaseClock.nanos();
    wantedFromNanos = clock.nanos();
  }

  synchronized boolean isHeld() {
    return leaseClock.nanos() - heldUntilNanos < 0;
  }

  /** Returns true if another process had the lease at the last renewal. */
  synchronized boolean isOfAnother() {
    return seen != 0 && !isOwn(seen);
  }

  /** Renews the lease, or takes it if it is free. */
  CompletionStage<?> renew() {
    long begun = clock.nanos();
    int stretch = doublings();
    long end = leaseClock.nanos() + (HOLD.toNanos() << stretch);
    return register.read().thenCompose(value -> {
      if (!mayTake(value, begun)) return CompletableFuture.completedStage(null);
      // Others go by the new value even if its answer is lost.
      endBy(end);
      return register.compareAndSet(value, id | (long) stretch << COUNTER_BITS | ((value + 1) & COUNTER_MASK))
          .thenAccept(set -> {
            if (set) extend(begun, end);
          });
    });
  }

  private synchronized int doublings() {
    return doublings;
  }

  private static int doublingsOf(long value) {
    return (value & UNSTRETCHED) != 0 ? 0 : (int) (value >> COUNTER_BITS) & MAX_DOUBLINGS;
  }

  private synchronized void endBy(long end) {
    if (heldUntilNanos - end > 0) heldUntilNanos = end;
  }

  private synchronized boolean mayTake(long value, long begun) {
    if (value != seen) {
      seen = value;
      seenNanos = clock.nanos();
    }
    return begun - wantedFromNanos >= 0
        && (value == 0 || isOwn(value) || begun - seenNanos >= TAKEOVER.toNanos() << doublingsOf(value));
  }

  private synchronized void extend(long begun, long end) {
    if (begun - wantedFromNanos >= 0) heldUntilNanos = end;
    long neededNanos = RENEWALS_PER_HOLD * (clock.nanos() - begun);
    doublings = 0;
    while (doublings < MAX_DOUBLINGS && HOLD.toNanos() << doublings < neededNanos) doublings++;
  }

  private boolean isOwn(long value) {
    return value >> HOLDER_SHIFT == id >> HOLDER_SHIFT;
  }

  /** Lets another process take the lease at once, and does not compete for a while. */
  CompletionStage<?> release() {
    synchronized (this) {
      heldUntilNanos = leaseClock.nanos();
      wantedFromNanos = clock.nanos() + TAKEOVER.toNanos();
    }
    return register.read().thenCompose(
        value -> isOwn(value) ? register.compareAndSet(value, 0) : CompletableFuture.completedStage(false));
  }
}
