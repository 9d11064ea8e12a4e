package nokv.spi;

import com.codahale.metrics.Metric;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongConsumer;

/**
 * Counts durations in buckets, with their sum. Unlike quantiles, the buckets of several processes can be added: they
 * are the same everywhere. Each bucket is twice as wide as the one before. Thread-safe; recording takes no lock and
 * allocates nothing.
 */
public final class LatencyHistogram implements Metric {
  /** Number of buckets. */
  public static final int BUCKETS = 31;

  private static final LongConsumer[] NO_LISTENERS = {};

  private final LongAdder nanos = new LongAdder();
  private final LongAdder[] buckets = new LongAdder[BUCKETS];
  private volatile LongConsumer[] listeners = NO_LISTENERS;

  /** Creates an empty histogram. */
  public LatencyHistogram() {
    for (int bucket = 0; bucket < BUCKETS; bucket++) buckets[bucket] = new LongAdder();
  }

  /**
   * Counts a duration.
   *
   * @param duration nanoseconds
   */
  public void record(long duration) {
    nanos.add(duration);
    long micros = duration / 1000;
    buckets[Math.min(BUCKETS - 1, 64 - Long.numberOfLeadingZeros(micros))].increment();
    for (LongConsumer listener : listeners) listener.accept(duration);
  }

  /**
   * Passes each further duration to a listener, for a library of metrics that cannot take over buckets.
   *
   * @param listener gets nanoseconds, on the thread that records them; it must be fast and must not throw
   */
  public synchronized void addListener(LongConsumer listener) {
    LongConsumer[] more = Arrays.copyOf(listeners, listeners.length + 1);
    more[more.length - 1] = listener;
    listeners = more;
  }

  /**
   * Removes a listener. Has no effect if it was not added.
   *
   * @param listener the listener
   */
  public synchronized void removeListener(LongConsumer listener) {
    listeners = Arrays.stream(listeners).filter(added -> !added.equals(listener)).toArray(LongConsumer[]::new);
  }

  /**
   * Returns the number of durations in a bucket.
   *
   * @param bucket 0 to {@value #BUCKETS} - 1. Bucket <i>i</i> ends below 2<sup><i>i</i></sup> microseconds; the last
   *     one has no end
   * @return the number
   */
  public long count(int bucket) {
    return buckets[bucket].sum();
  }

  /**
   * Returns the number of all durations.
   *
   * @return the number
   */
  public long count() {
    long sum = 0;
    for (LongAdder bucket : buckets) sum += bucket.sum();
    return sum;
  }

  /**
   * Returns the sum of all durations.
   *
   * @param unit the unit of the result
   * @return the sum, rounded down
   */
  public long sum(TimeUnit unit) {
    return unit.convert(nanos.sum(), TimeUnit.NANOSECONDS);
  }
}
