package nokv.protocol.resp.server.eviction;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.DoubleAdder;
import nokv.protocol.resp.commands.storage.data.DataSize;
import nokv.protocol.resp.server.eviction.KeyScan.ScannedKey;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.spi.Clock;

/*
 * When the data are measured
 *
 * Commands report their growth, but the estimate is not exact. Nothing reports expired keys. The errors of samples add
 * up like a random walk. An import reports nothing. So a pass over all keys corrects the estimate:
 *
 * - after a start;
 * - when samples may have moved it by 2 % of the limit, or a change of unknown size was made;
 * - before the first key is evicted, and while the estimate exceeds the limit after a key has expired.
 *
 * The estimate is stale from the first expiry or such a change on. Then it justifies an eviction or a refusal only if a
 * recent pass has found the data near the limit. The data of a busy cache change during every pass, so no estimate of
 * them is better than that.
 *
 * Passes take a tenth of the time at most, unless the pause does harm: writers would have to wait for a pass, or a
 * stale estimate has evicted a sixteenth of the limit, or has refused writes for ten seconds. On a large store, a whole
 * pause takes minutes.
 */
/** Measures the data, and tells whether their estimate can be trusted. One thread at a time calls {@link #step}. */
final class DataMeter {
  /** A pass is followed by a pause of so many times its duration. */
  static final int PAUSE = 9;
  /** A pass is recent for so many times its duration, which covers the pause and the next pass beside an eviction. */
  private static final int RECENT = 30;
  /** Longer than the interval at which the evictor checks whether a pass is due. */
  private static final long MIN_RECENT_NANOS = Duration.ofSeconds(2).toNanos();
  /** The longest pause while writes are refused. */
  private static final long MAX_REFUSING_NANOS = Duration.ofSeconds(10).toNanos();
  /** The data are measured again when the estimate may be wrong by this share of the limit. */
  private static final int MAX_ERROR_DIVISOR = 50;
  /** Data are near the limit if less than the limit divided by this is left. */
  private static final int NEAR_DIVISOR = 16;

  private final ServerSettings settings;
  private final DataSize size;
  private final KeyScan scan;
  private final Clock clock;
  /** The sum of the squares of all decreases since the last pass began: about the variance that samples have added. */
  private final DoubleAdder variance = new DoubleAdder();
  /** True if other processes may have written without a report since then. */
  private volatile boolean unreported;
  private volatile boolean passing;
  /** True if the estimate was stale when the current pass began. */
  private volatile boolean wasStale;
  private volatile long measuredBytes;
  private volatile long endNanos;
  private volatile long pauseNanos;
  private volatile long recentUntilNanos;
  /** Since the last pass began. */
  private final AtomicLong evictedBytes = new AtomicLong();

  // Of the current pass
  private long passBytes;
  private long bytesAtStart;
  private long passNanos;

  DataMeter(ServerSettings settings, DataSize size, KeyScan scan, Clock clock) {
    this.settings = settings;
    this.size = size;
    this.scan = scan;
    this.clock = clock;
    this.endNanos = clock.nanos();
    this.recentUntilNanos = endNanos;
  }

  void onDecrease(long bytes) {
    variance.add((double) bytes * bytes);
  }

  void onUnreportedWrites() {
    unreported = true;
  }

  void onEvicted(long bytes) {
    evictedBytes.addAndGet(bytes);
  }

  /** Returns true if a pass is needed even below the limit. */
  boolean hasDrifted() {
    return MAX_ERROR_DIVISOR * Math.sqrt(variance.sum()) > settings.maxMemoryBytes()
        || size.shrinksMillis() == DataSize.NOW;
  }

  private boolean isStale() {
    if (passing && wasStale || hasDrifted() || size.shrinksMillis() <= clock.millis()) return true;
    // A pass that has begun meanwhile has cleared the other signs.
    return passing && wasStale;
  }

  /** Returns true if the last pass has found the data near the limit, or above it. */
  boolean wasNearLimit() {
    return measuredBytes >= settings.maxMemoryBytes() - settings.maxMemoryBytes() / NEAR_DIVISOR;
  }

  /** Returns false if the estimate may be far too high. */
  boolean isTrusted() {
    return !isStale() || wasNearLimit() && clock.nanos() - recentUntilNanos < 0;
  }

  boolean isPassing() {
    return passing;
  }

  /**
   * Returns true if {@link #step} has work.
   *
   * @param exceeds true if the estimate exceeds the limit
   * @param refuses true if writes are refused for that reason
   */
  boolean isDue(boolean exceeds, boolean refuses) {
    if (passing || exceeds && !(wasNearLimit() && isTrusted())) return true;
    return (unreported || hasDrifted() || exceeds && isStale()) && hasPauseEnded(refuses);
  }

  private boolean hasPauseEnded(boolean refuses) {
    return clock.nanos() - endNanos >= (refuses ? Math.min(pauseNanos, MAX_REFUSING_NANOS) : pauseNanos)
        || evictedBytes.get() > settings.maxMemoryBytes() / NEAR_DIVISOR;
  }

  /** Drops the current pass and the result of the last, because commits may go uncounted from now on. */
  void reset() {
    passing = false;
    measuredBytes = 0;
  }

  /**
   * Passes the next keys. Blocks.
   *
   * @param allReport false if some process does not report its writes
   * @return true at the end of a pass; {@link #endPass} must follow
   */
  boolean step(boolean allReport) {
    long start = clock.nanos();
    if (!passing) beginPass();
    if (!allReport) unreported = true;
    for (ScannedKey key : scan.next(false)) {
      passBytes += key.bytes();
      size.expectDecrease(key.shrinksMillis());
      size.onMeasured(key.encoded(), key.bytes(), key.elements());
    }
    passNanos += clock.nanos() - start;
    return scan.isAtStart();
  }

  private void beginPass() {
    wasStale = isStale();
    passing = true;
    if (!scan.isAtStart()) scan.restart();
    unreported = false;
    variance.reset();
    size.forgetDecreases();
    passBytes = 0;
    passNanos = 0;
    evictedBytes.set(0);
    bytesAtStart = size.bytes();
  }

  /** Corrects the estimate. */
  void endPass(DataLimit limit) {
    // The sum contains what was written or evicted since the start only for keys that were passed later, so the
    // estimate may differ by that much. The sum replaces the estimate only beyond that.
    long evicted = evictedBytes.get();
    long written = size.bytes() + evicted - bytesAtStart;
    limit.correct(size.distanceTo(passBytes - evicted + Math.min(0, written), passBytes + Math.max(0, written)));
    if (wasStale && written > settings.maxMemoryBytes() / NEAR_DIVISOR) size.expectDecrease(clock.millis());
    long now = clock.nanos();
    measuredBytes = passBytes + evicted + DataLimit.BASE_BYTES;
    endNanos = now;
    pauseNanos = PAUSE * passNanos;
    recentUntilNanos = now + Math.max(MIN_RECENT_NANOS, RECENT * passNanos);
    passing = false;
  }
}
