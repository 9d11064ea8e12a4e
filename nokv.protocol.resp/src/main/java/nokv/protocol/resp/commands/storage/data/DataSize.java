package nokv.protocol.resp.commands.storage.data;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import nokv.protocol.resp.commands.storage.data.LargeRecords.Kind;
import nokv.protocol.resp.commands.storage.record.StringBody;

/**
 * The estimated size of all Redis data: the bytes of keys, elements and values, without the store's overhead. Commands
 * report their {@link Growth}; {@code DataMeter} corrects the sum with each pass over the data. Thread-safe.
 */
public final class DataSize {
  /** Times for {@link #expectDecrease}. */
  public static final long NOW = 0;
  public static final long NEVER = Long.MAX_VALUE;
  private static final int SAMPLED_WRITES = 16;
  /** A write above the limit divided by this is never sampled, because a few samples would move the sum too far. */
  private static final int SAMPLED_DIVISOR = 16_384;
  private static final long SAMPLING_MULTIPLIER = 6364136223846793005L;

  final LargeRecords large = new LargeRecords();
  private final AtomicLong shrinksMillis = new AtomicLong(NEVER);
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

  boolean isLarge(long recordBytes) {
    long limit = limitBytes;
    return limit > 0 && recordBytes > limit / SAMPLED_DIVISOR;
  }

  /** Returns for how many writes the value counts that the next small write replaces; 0 = it is not looked up. */
  int nextWeight() {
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

  /** Notes that the sum is too high by an unknown amount from a time on, in milliseconds, as after an expiry. */
  public void expectDecrease(long millis) {
    if (millis < shrinksMillis.get()) shrinksMillis.accumulateAndGet(millis, Math::min);
  }

  /** Returns the earliest time of {@link #expectDecrease}. */
  public long shrinksMillis() {
    return shrinksMillis.get();
  }

  /** Called when a pass begins, which finds the later ones again. */
  public void forgetDecreases() {
    shrinksMillis.set(NEVER);
  }

  /**
   * Notes a key that a pass has found. An earlier run or another process may have written it.
   *
   * @param elements the keys of its first element records
   */
  public void onMeasured(byte[] encoded, long keyBytes, List<byte[]> elements) {
    if (!isLarge(keyBytes)) return;
    large.set(encoded,
        elements.isEmpty() ? Kind.VALUE : StringBody.isKey(elements.getFirst()) ? Kind.BODY : Kind.ELEMENTS);
  }

  /** Replaces the sum. */
  public void set(long sum) {
    bytes.set(sum);
  }
}
