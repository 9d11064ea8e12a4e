package nokv.bench;

import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/** Prints and records the results of rows that are measured once. */
record Figures(Report report, String engine) {
  private static final int MAX_WAIT_MINUTES = 60;

  /** @param text follows the value: its unit and meaning */
  void add(String row, String metric, double value, String text) {
    report.add(row, engine, Map.of(metric, value));
    System.out.printf(Locale.ROOT, "%-17s  %.2f %s%n", row, value, text);
  }

  static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }

  /**
   * Waits until a condition is true.
   *
   * @throws IllegalStateException if that takes an hour
   */
  static void await(String what, Callable<Boolean> condition) throws Exception {
    await(what, condition, Duration.ofMillis(500));
  }

  static void await(String what, Callable<Boolean> condition, Duration shortestInterval) throws Exception {
    long began = System.nanoTime();
    while (!condition.call()) {
      if (secondsSince(began) > TimeUnit.MINUTES.toSeconds(MAX_WAIT_MINUTES)) {
        throw new IllegalStateException("waited " + MAX_WAIT_MINUTES + " minutes for " + what);
      }
      // A scrape costs the servers processor time, so a long wait asks less often.
      TimeUnit.MILLISECONDS.sleep(Math.clamp((long) (secondsSince(began) * 20), shortestInterval.toMillis(), 5000));
    }
  }
}
