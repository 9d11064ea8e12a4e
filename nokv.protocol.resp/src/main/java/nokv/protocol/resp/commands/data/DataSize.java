package nokv.protocol.resp.commands.data;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The estimated size of all Redis data: the bytes of keys, elements and values, without the store's overhead. Commands
 * report what they write; {@code KeyEvictor} corrects the sum with each pass over the data, because nothing reports
 * expired keys, and replaced values are sampled. Thread-safe.
 */
public final class DataSize {
  private static final int SAMPLED_WRITES = 16;
  /** A write above this share of the limit is never sampled, because a few samples would move the sum too far. */
  private static final int SAMPLED_SHARE = 16_384;
  private static final long SAMPLING_MULTIPLIER = 6364136223846793005L;

  private final AtomicLong bytes = new AtomicLong();
  /** Shared by all batches: with a sequence for each, the same positions would be sampled in every one. */
  private final AtomicLong sampling = new AtomicLong(1);
  private volatile long limitBytes;

  /** Sets the limit for which the data are measured; 0 = they are not. */
  public void measureFor(long limit) {
    limitBytes = limit;
  }

  boolean isMeasured() {
    return limitBytes > 0;
  }

  /** Returns for how many writes the value counts that the next write replaces; 0 = it is not looked up. */
  int nextWeight(long writtenBytes) {
    if (writtenBytes > limitBytes / SAMPLED_SHARE) return 1;
    long random = sampling.updateAndGet(last -> last * SAMPLING_MULTIPLIER + 1) >>> 32;
    return random < (1L << 32) / SAMPLED_WRITES ? SAMPLED_WRITES : 0;
  }

  public long bytes() {
    return Math.max(0, bytes.get());
  }

  public void add(long change) {
    bytes.addAndGet(change);
  }

  /** Returns the change that brings the sum within bounds. Samples can have taken it below 0. */
  public long distanceTo(long least, long most) {
    long sum = bytes.get();
    return Math.max(0, Math.clamp(sum, least, most)) - sum;
  }

  /** Replaces the sum. */
  public void set(long sum) {
    bytes.set(sum);
  }
}
