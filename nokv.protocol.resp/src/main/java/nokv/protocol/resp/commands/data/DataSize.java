package nokv.protocol.resp.commands.data;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The estimated size of all Redis data: the bytes of keys, elements and values, without the store's overhead. Commands
 * report what they write; {@code KeyEvictor} corrects the sum with each pass over the data, because nothing reports
 * expired keys. Thread-safe.
 */
public final class DataSize {
  static final int SAMPLED_WRITES = 16;
  private static final long SAMPLING_MULTIPLIER = 6364136223846793005L;

  private final AtomicLong bytes = new AtomicLong();
  /** Shared by all batches: with a sequence for each, the same positions would be sampled in every one. */
  private final AtomicLong sampling = new AtomicLong(1);
  private volatile boolean measured;

  /** Starts or ends the measurement. */
  public void measure(boolean on) {
    measured = on;
  }

  boolean isMeasured() {
    return measured;
  }

  /** Returns true for one call of {@value #SAMPLED_WRITES}, without a pattern. */
  boolean samplesNextWrite() {
    return sampling.updateAndGet(last -> last * SAMPLING_MULTIPLIER + 1) >>> 32 < (1L << 32) / SAMPLED_WRITES;
  }

  public long bytes() {
    return Math.max(0, bytes.get());
  }

  public void add(long change) {
    bytes.addAndGet(change);
  }

  /** Replaces the sum. */
  public void set(long sum) {
    bytes.set(sum);
  }
}
