package nokv.raftstore.store;

import java.time.Duration;
import nokv.spi.Clock;

/** The clocks of a machine, which leave out the time for which it is suspended. */
final class SuspendableClock implements Clock {
  private final Clock real;
  private long resumeNanos;
  /** Both include the whole of the present suspension. */
  private long lostNanos;
  private long lostWallNanos;
  private boolean wallClockStands;

  SuspendableClock(Clock real) {
    this.real = real;
    resumeNanos = real.nanos();
  }

  void suspend(Duration time, boolean wallClockToo) {
    resumeNanos = real.nanos() + time.toNanos();
    lostNanos += time.toNanos();
    wallClockStands = wallClockToo;
    if (wallClockToo) lostWallNanos += time.toNanos();
  }

  boolean isSuspended() {
    return nanosLeft() > 0;
  }

  private long nanosLeft() {
    return Math.max(0, resumeNanos - real.nanos());
  }

  @Override
  public long millis() {
    return real.millis() - (lostWallNanos - (wallClockStands ? nanosLeft() : 0)) / 1_000_000;
  }

  @Override
  public long nanos() {
    return real.nanos() - lostNanos + nanosLeft();
  }
}
