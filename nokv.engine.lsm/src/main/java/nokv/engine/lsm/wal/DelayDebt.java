package nokv.engine.lsm.wal;

import nokv.spi.Clock;

/**
 * The time that throttled writers owe. Each write adds to the debt, which decreases as time passes, and in proportion
 * when writers are throttled less. Writers wait only once the debt is worth a wait. Not thread-safe.
 */
final class DelayDebt {
  /** Shorter delays are accumulated. */
  private static final long SHORTEST_NANOS = 1_000_000;
  /** The most that a write can be delayed, however large the one before it was. */
  private static final long LONGEST_NANOS = 1_000_000_000;

  private final Clock clock;
  private double debtNanos;
  private long updatedAt;
  /** The throttling at that time, which the debt is proportional to. */
  private double lastNanosPerByte;

  DelayDebt(Clock clock) {
    this.clock = clock;
    updatedAt = clock.nanos();
  }

  /** Returns the nanoseconds after which to ask again, or 0 if the write may proceed. Only then is it charged. */
  long delayNanos(long bytes, double nanosPerByte) {
    if (nanosPerByte == 0) {
      debtNanos = 0;
      return 0;
    }
    long now = clock.nanos();
    debtNanos = Math.max(0, debtNanos - (now - updatedAt));
    if (nanosPerByte < lastNanosPerByte) debtNanos *= nanosPerByte / lastNanosPerByte;
    updatedAt = now;
    lastNanosPerByte = nanosPerByte;
    if (debtNanos >= SHORTEST_NANOS) return (long) debtNanos;
    debtNanos = Math.min(debtNanos + nanosPerByte * bytes, LONGEST_NANOS);
    return 0;
  }
}
