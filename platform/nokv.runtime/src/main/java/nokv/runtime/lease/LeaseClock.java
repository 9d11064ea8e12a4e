package nokv.runtime.lease;

import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import nokv.spi.Clock;

/**
 * The time by which the holder of a lease judges its end: the monotonic clock, plus every leap forward of the wall
 * clock. A monotonic clock may stand still while its machine is suspended, but the wall clock usually shows the gap.
 *
 * <p>This time can run too fast, which only ends a lease early. So a process that waits for the end of another's lease
 * must use the monotonic clock. Thread-safe and lock-free.
 */
public final class LeaseClock {
  private static final long MILLI = 1_000_000;
  /** Above the resolution of the wall clock plus the time between two readings. Smaller leaps add up. */
  private static final long TOLERANCE_NANOS = 3 * MILLI;

  /** The wall clock minus the monotonic clock, and the sum of all increases of that. */
  private record Offset(long nanos, long leapNanos) {}

  private final Clock clock;
  private final AtomicReference<Offset> offset;

  /**
   * Creates a clock that starts at the monotonic time.
   *
   * @param clock the system's clocks
   */
  public LeaseClock(Clock clock) {
    this.clock = clock;
    offset = new AtomicReference<>(new Offset(clock.millis() * MILLI - clock.nanos(), 0));
  }

  /**
   * Returns the time, which never goes back.
   *
   * @return {@link Clock#nanos} plus {@link #leapNanos}; compare values only by subtraction
   */
  public long nanos() {
    while (true) {
      Offset known = Objects.requireNonNull(offset.get());
      long now = clock.nanos();
      long leap = clock.millis() * MILLI - now - known.nanos;
      if (Math.abs(leap) <= TOLERANCE_NANOS) return now + known.leapNanos;
      // A pause between the two readings looks like a leap.
      if (clock.nanos() - now > MILLI) continue;
      offset.compareAndSet(known, new Offset(known.nanos + leap, known.leapNanos + Math.max(0, leap)));
    }
  }

  /**
   * Returns how far the wall clock has leapt forward until now.
   *
   * @return the sum of all leaps in nanoseconds
   */
  public long leapNanos() {
    var _ = nanos();
    return Objects.requireNonNull(offset.get()).leapNanos;
  }
}
