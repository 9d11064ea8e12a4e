package nokv.service.host;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.Register;
import nokv.spi.lease.LeaseClock;

/*
 * How one process gets the lease
 *
 * A register has 0, or the random number of the holder and a counter. The holder changes the counter every second, and
 * holds the lease until HOLD after it began its last successful renewal. Another process takes over when it has seen
 * the same value for TAKEOVER. That value was written after the renewal began, so the holder has given up by then.
 * Each process measures only with its own clocks.
 */
/** The right of one process to run a service. Thread-safe; one renewal at a time. */
final class Lease {
  static final Duration HOLD = Duration.ofSeconds(5);
  static final Duration TAKEOVER = Duration.ofSeconds(10);
  private static final int COUNTER_BITS = 16;
  private static final long COUNTER_MASK = (1L << COUNTER_BITS) - 1;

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

  Lease(Register register, Environment environment) {
    this.register = register;
    this.clock = environment.clock();
    id = (environment.random().getAsLong() | 1) << COUNTER_BITS;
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
    long end = leaseClock.nanos() + HOLD.toNanos();
    return register.read().thenCompose(value -> mayTake(value, begun)
        ? register.compareAndSet(value, id | ((value + 1) & COUNTER_MASK)).thenAccept(set -> {
          if (set) extend(begun, end);
        })
        : CompletableFuture.completedStage(null));
  }

  private synchronized boolean mayTake(long value, long begun) {
    if (value != seen) {
      seen = value;
      seenNanos = clock.nanos();
    }
    return begun - wantedFromNanos >= 0 && (value == 0 || isOwn(value) || begun - seenNanos >= TAKEOVER.toNanos());
  }

  private synchronized void extend(long begun, long end) {
    if (begun - wantedFromNanos >= 0) heldUntilNanos = end;
  }

  private boolean isOwn(long value) {
    return (value & ~COUNTER_MASK) == id;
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
