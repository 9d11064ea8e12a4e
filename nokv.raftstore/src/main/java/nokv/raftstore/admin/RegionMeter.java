package nokv.raftstore.admin;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.report.RegionCatalog;
import nokv.raftstore.store.report.RegionSizes;
import nokv.raftstore.txn.server.RegionLoadStats;
import nokv.raftstore.txn.server.RegionLoadStats.Counts;
import nokv.spi.Clock;

/**
 * Records in a store's catalog the rates of its regions, and which of those that it leads are small enough to be
 * merged. Visits only regions that were used or have changed. One thread at a time.
 */
final class RegionMeter {
  /** Two small regions together have at most half of the size or load at which they would be split again. */
  private static final int SMALL_REGION_DIVISOR = 4;
  /** Keys per second above which a region is not merged, because a merge delays its requests. */
  private static final long BUSY_RATE = 100;
  /** Time after which a region that was busy may be merged. */
  private static final Duration AFTER_LOAD = Duration.ofMinutes(1);
  /** Time in which a new leader learns the load of its region. */
  private static final Duration AFTER_ELECTION = Duration.ofSeconds(10);

  private final Clock clock;
  private final RegionCatalog catalog;
  private final RegionSizes sizes;
  private final RegionLoadStats traffic;
  private final Set<Long> changed = ConcurrentHashMap.newKeySet();
  /** By region id: the time before which it is not small. */
  private final Map<Long, Long> observedUntil = new ConcurrentHashMap<>();
  private Map<Long, Counts> lastUsage = new HashMap<>();
  private long lastNanos;

  RegionMeter(Clock clock, RegionCatalog catalog, RegionSizes sizes, RegionLoadStats traffic) {
    this.clock = clock;
    this.catalog = catalog;
    this.sizes = sizes;
    this.traffic = traffic;
    lastNanos = clock.nanos();
    catalog.listen((id, before, now) -> {
      if (now == null) traffic.forget(id);
      if (!catalog.leads(now)) return;
      if (!catalog.leads(before)) observe(id, AFTER_ELECTION);
      changed.add(id);
    });
  }

  /** Makes the next update decide again whether a region is small. */
  void revisit(long region) {
    changed.add(region);
  }

  private void observe(long region, Duration time) {
    observedUntil.merge(region, clock.nanos() + time.toNanos(), (one, other) -> one - other > 0 ? one : other);
  }

  /**
   * Measures the regions. Returns the keys that were read and written since the last call, by region id.
   *
   * @param saturated true if the disk is at its limit, so that any read makes a region too busy to be merged
   */
  Map<Long, Counts> update(RegionLimits limits, boolean saturated) {
    long busyRate = Math.min(BUSY_RATE, limits.maxRate() / SMALL_REGION_DIVISOR);
    Map<Long, Counts> usage = traffic.takeUsage();
    long now = clock.nanos();
    double seconds = Math.max(0.001, (now - lastNanos) / 1e9);
    lastNanos = now;
    for (long id : lastUsage.keySet()) if (!usage.containsKey(id)) setRates(id, Counts.NONE, seconds, busyRate);
    usage.forEach((id, counts) -> {
      setRates(id, counts, seconds, busyRate);
      if (saturated && counts.reads() > 0) observe(id, AFTER_LOAD);
    });
    lastUsage = usage;
    observedUntil.forEach((id, until) -> {
      if (now - until >= 0 && observedUntil.remove(id, until)) changed.add(id);
    });
    sizes.measure();
    for (long id : List.copyOf(changed)) {
      changed.remove(id);
      markIfSmall(id, limits.maxBytes() / SMALL_REGION_DIVISOR);
    }
    return usage;
  }

  private void setRates(long id, Counts counts, double seconds, long busyRate) {
    RegionStatus known = catalog.find(id);
    if (known == null) {
      // A client has asked for a region that is elsewhere.
      traffic.forget(id);
      return;
    }
    if (counts.total() / seconds > busyRate) observe(id, AFTER_LOAD);
    catalog.annotate(known.getRegion(), status -> status.setReadsPerSecond(Math.round(counts.reads() / seconds))
        .setWritesPerSecond(Math.round(counts.writes() / seconds)));
  }

  private void markIfSmall(long id, long smallBytes) {
    RegionStatus known = catalog.find(id);
    if (known == null || !catalog.leads(known) || smallBytes == 0) return;
    if (!sizes.isMeasured(id)) {
      changed.add(id);
      return;
    }
    catalog.annotate(known.getRegion(),
        status -> status.setSmall(status.getApproximateBytes() <= smallBytes && !observedUntil.containsKey(id)));
  }
}
