package nokv.launcher.cli;

import java.time.Duration;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;

/**
 * Keeps the heap of a command small. The serial collector, with which the start script runs most commands, grows the
 * heap up to its maximum before it collects old objects. That maximum must hold the largest value, so it is a quarter
 * of the machine's memory. The limiter collects as soon as the heap has twice the size of what was live, but at least
 * 40 MiB. It does nothing in a JVM that has begun with a larger heap. Thread-safe.
 */
final class HeapLimiter implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofMillis(50);
  private static final long MIN_LIMIT_BYTES = 40L << 20;

  private final PeriodicTask checks;
  private long limitBytes = MIN_LIMIT_BYTES;

  HeapLimiter(Environment environment) {
    checks = PeriodicTask.onDemand(environment, "heap limiter", INTERVAL, this::check);
    if (Runtime.getRuntime().totalMemory() <= MIN_LIMIT_BYTES) checks.wake();
  }

  private boolean check() {
    if (usedBytes() > limitBytes) {
      System.gc();
      limitBytes = Math.max(MIN_LIMIT_BYTES, 2 * usedBytes());
    }
    return true;
  }

  private static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  @Override
  public void close() {
    checks.close();
  }
}
