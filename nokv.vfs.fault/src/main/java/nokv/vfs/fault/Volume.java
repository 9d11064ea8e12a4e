package nokv.vfs.fault;

import java.time.Duration;
import java.util.function.Consumer;
import nokv.spi.Clock;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/**
 * The timing of a network volume. It admits operations in the order of their arrival, as fast as its bandwidth and its
 * operations a second allow, and saves nothing up while it is idle. Each then takes the latency, beside any number of
 * others. Thread-safe.
 */
final class Volume {
  /** A larger transfer counts as several operations. */
  private static final long OPERATION_BYTES = 256 << 10;
  /** What one caller has in flight. Others wait behind this much of a large transfer, not behind all of it. */
  private static final long QUEUED_BYTES = 32 * OPERATION_BYTES;

  private final double nanosPerByte;
  private final double nanosPerOperation;
  private final long latencyNanos;
  private final boolean pageCache;
  private final Clock clock;
  private final Consumer<Duration> sleep;
  private long busyUntilNanos;

  private Volume(Options options, Clock clock, Consumer<Duration> sleep) {
    nanosPerByte = nanosEach(options.size("bandwidth"));
    nanosPerOperation = nanosEach(options.integer("iops"));
    latencyNanos = options.duration("latency").toNanos();
    pageCache = options.bool("page_cache");
    this.clock = clock;
    this.sleep = sleep;
    busyUntilNanos = clock.nanos();
  }

  /** Returns null if the options of the fault file system describe no volume. */
  static @Nullable Volume of(Options options, Clock clock, Consumer<Duration> sleep) {
    var volume = new Volume(options, clock, sleep);
    boolean limited = volume.nanosPerByte > 0 || volume.nanosPerOperation > 0 || volume.latencyNanos > 0;
    return limited || !volume.pageCache ? volume : null;
  }

  private static double nanosEach(long perSecond) {
    return perSecond == 0 ? 0 : 1e9 / perSecond;
  }

  /** Returns false if all reads reach the volume. */
  boolean hasPageCache() {
    return pageCache;
  }

  /** Waits as long as a read or write takes. Without bytes, it is still one operation. */
  void transfer(long bytes) {
    long left = bytes;
    for (; left > QUEUED_BYTES; left -= QUEUED_BYTES) sleep.accept(Duration.ofNanos(admit(QUEUED_BYTES)));
    sleep.accept(Duration.ofNanos(admit(left) + latencyNanos));
  }

  /** Returns the time until the last operation of a transfer is admitted. */
  private synchronized long admit(long bytes) {
    long now = clock.nanos();
    long queued = Math.max(0, busyUntilNanos - now);
    long operations = Math.max(1, Math.ceilDiv(bytes, OPERATION_BYTES));
    long busy = (long) Math.max(bytes * nanosPerByte, operations * nanosPerOperation);
    busyUntilNanos = now + queued + busy;
    return queued + busy - busy / operations;
  }
}
