package nokv.engine.lsm.pacing;

import com.codahale.metrics.Counter;
import java.time.Duration;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.Clock;

/**
 * Lets all heavy writers share one rate. The rate falls exponentially with the backlog, from 1 GB/s to 2 MB/s, so it
 * meets the speed of the disk without knowing it. Thread-safe.
 */
public final class HeavyWriteThrottle {
  private static final double MAX_NANOS_PER_BYTE = 500;
  /** Shorter delays are accumulated. */
  private static final long MIN_DELAY_NANOS = 1_000_000;
  /** Far below the timeouts of requests. If this does not suffice, the engine throttles all writers. */
  private static final long MAX_DELAY_NANOS = 250_000_000;

  private final Clock clock;
  private final Counter delays;
  private long nextTurnNanos;

  public HeavyWriteThrottle(Clock clock, Counter delays) {
    this.clock = clock;
    this.delays = delays;
    nextTurnNanos = clock.nanos();
  }

  /**
   * See {@link WriteThrottle#reserve}.
   *
   * @param pressure from 0 = no delay to 1 = the lowest rate
   */
  public Duration reserve(long bytes, double pressure) {
    long delay = pressure == 0 ? 0 : takeTurn(bytes * Math.pow(MAX_NANOS_PER_BYTE, pressure));
    if (delay < MIN_DELAY_NANOS) return Duration.ZERO;
    delays.inc();
    return Duration.ofNanos(delay);
  }

  private synchronized long takeTurn(double nanos) {
    long now = clock.nanos();
    long delay = Math.clamp(nextTurnNanos - now, 0, MAX_DELAY_NANOS);
    nextTurnNanos = now + delay + (long) Math.min(nanos, MAX_DELAY_NANOS);
    return delay;
  }

  /** Returns true if a heavy write would have to wait for an earlier one. */
  public synchronized boolean isDelaying() {
    return nextTurnNanos - clock.nanos() >= MIN_DELAY_NANOS;
  }
}
