package nokv.runtime.fetch;

import java.time.Duration;
import java.util.function.LongFunction;
import nokv.spi.Timer;

/**
 * Keeps the old versions that the loops over a store read. A loop may be abandoned, so it owns no pin. It asks at each
 * step, and all loops share a few pins that end by themselves. Thread-safe.
 */
public final class LoopHold {
  /** A version is kept for between one and two periods after the last request. */
  private static final Duration PERIOD = Duration.ofSeconds(30);
  private static final long NONE = Long.MAX_VALUE;

  private final Timer timer;
  private final LongFunction<Runnable> pin;
  /** The lowest version that was pinned in the present period. */
  private volatile long held = NONE;

  /** @param pin keeps a version and the later ones, and returns what ends that */
  public LoopHold(Timer timer, LongFunction<Runnable> pin) {
    this.timer = timer;
    this.pin = pin;
  }

  /** Keeps a version and the later ones for a while. Fails like the pin. */
  public void keep(long version) {
    if (version < held) lower(version);
  }

  private synchronized void lower(long version) {
    if (version >= held) return;
    timer.schedule(PERIOD.multipliedBy(2), pin.apply(version));
    if (held == NONE) timer.schedule(PERIOD, this::endPeriod);
    held = version;
  }

  private synchronized void endPeriod() {
    held = NONE;
  }
}
