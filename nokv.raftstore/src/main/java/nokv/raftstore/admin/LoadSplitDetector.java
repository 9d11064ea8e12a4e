package nokv.raftstore.admin;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import nokv.raftstore.txn.server.RegionLoadStats.Counts;
import nokv.spi.Clock;

/**
 * Finds the region that should be split because of its load. In two consecutive periods, it exceeds a rate and has more
 * than twice the load of all other regions of the store together. A store with several busy regions needs no further
 * ones: placement can move those. So load alone makes about two regions for each store. Not thread-safe.
 */
final class LoadSplitDetector {
  private static final Duration PERIOD = Duration.ofSeconds(10);
  private static final int MIN_RATIO_TO_OTHERS = 2;

  private final Clock clock;
  private final long maxPerSecond;
  /** By region id: the keys that were read and written in this period. */
  private Map<Long, Long> keys = new HashMap<>();
  private long periodStartNanos;
  /** The region that exceeded the limits in the last period; 0 = none. */
  private long busyRegion;

  LoadSplitDetector(Clock clock, long maxPerSecond) {
    this.clock = clock;
    this.maxPerSecond = maxPerSecond;
    periodStartNanos = clock.nanos();
  }

  /** Adds the usage since the last call. Returns the id of the region to split now; 0 = none. */
  long add(Map<Long, Counts> usage) {
    usage.forEach((region, counts) -> keys.merge(region, counts.total(), Long::sum));
    long nanos = clock.nanos() - periodStartNanos;
    if (nanos < PERIOD.toNanos()) return 0;
    periodStartNanos += nanos;
    long before = busyRegion;
    long sum = keys.values().stream().mapToLong(Long::longValue).sum();
    busyRegion = 0;
    keys.forEach((region, count) -> {
      if (count * 1e9 / nanos > maxPerSecond && count > MIN_RATIO_TO_OTHERS * (sum - count)) busyRegion = region;
    });
    keys = new HashMap<>();
    if (busyRegion != before) return 0;
    // The region keeps its id, and needs two new periods.
    busyRegion = 0;
    return before;
  }
}
