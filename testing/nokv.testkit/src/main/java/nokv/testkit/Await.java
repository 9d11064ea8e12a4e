package nokv.testkit;

import java.time.Duration;
import java.util.function.Predicate;

/** Waits, for two minutes at most, for what another thread or process does. */
public final class Await {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final long LONGEST_PAUSE_MILLIS = 100;

  private Await() {}

  /** An operation that is repeated until it has the expected result. */
  @FunctionalInterface
  public interface Operation<T, E extends Exception> {
    /** Returns the current result. */
    T run() throws E;
  }

  /**
   * Returns as soon as a condition is met.
   *
   * @param expected the condition in words, such as "both gateways are linked", for the error message
   * @throws AssertionError if it is not met in time
   */
  public static <E extends Exception> void until(String expected, Operation<Boolean, E> condition) throws E {
    result(expected, condition, Boolean::booleanValue);
  }

  /**
   * Repeats an operation until its result meets a condition, and returns that result.
   *
   * @throws AssertionError with the last result if that does not happen in time
   */
  public static <T, E extends Exception> T result(String expected, Operation<T, E> operation, Predicate<T> condition)
      throws E {
    long begun = System.nanoTime();
    while (true) {
      long attempt = System.nanoTime();
      T result = operation.run();
      if (condition.test(result)) return result;
      if (System.nanoTime() - begun > LIMIT.toNanos())
        throw new AssertionError(
            "not within " + LIMIT.toSeconds() + " s: " + expected + "; the last result: " + result);
      try {
        // As long as the attempt took, so that polling leaves the processor to what the test waits for.
        Thread.sleep(Math.clamp((System.nanoTime() - attempt) / 1_000_000, 1, LONGEST_PAUSE_MILLIS));
      } catch (InterruptedException e) {
        throw new AssertionError("interrupted before: " + expected, e);
      }
    }
  }
}
