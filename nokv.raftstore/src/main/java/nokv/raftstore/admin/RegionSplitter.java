package nokv.raftstore.admin;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import nokv.api.NoKVException;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.report.RegionCatalog;
import nokv.raftstore.store.report.RegionSizes;
import nokv.raftstore.txn.server.RegionLoadStats;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the regions of a store every second, and splits those that it leads if they are too large or too busy.
 * Several splits run at a time, and halves that are still too large are split at once. Sizes come from the engine's
 * tables, so no state has to survive a restart. Thread-safe.
 */
public final class RegionSplitter implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RegionSplitter.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);
  /** Minimum time between two log lines about regions that were not split. */
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);
  private static final int MAX_SPLITS = 16;
  /** A region without a key to split at is searched again when its size has changed by this fraction. */
  private static final int NEW_SIZE_DIVISOR = 16;

  private final Environment environment;
  private final RegionCatalog catalog;
  private final RegionSizes sizes;
  private final StorageEngine engine;
  private final RegionAdmin admin;
  private final RegionLoadStats traffic;
  private final Supplier<DiskReport> disk;
  private final RegionMeter meter;
  private final Supplier<RegionLimits> wanted;
  private volatile RegionLimits limits;
  private LoadSplitDetector loadDetector;
  /** The led regions above the size limit. */
  private final Set<Long> oversized = ConcurrentHashMap.newKeySet();
  private final Set<Long> splitting = new HashSet<>();
  /** By region id: the time of the next attempt after a failure. */
  private final Map<Long, Long> retryNanos = new HashMap<>();
  /** By region id: the size at which no key was found. */
  private final Map<Long, Long> indivisibleBytes = new HashMap<>();
  private long nextLogNanos;
  private @Nullable PeriodicTask checks;
  private boolean closed;

  /**
   * Creates a splitter for the regions of one store.
   *
   * @param limits returns the present limits, which depend on whether the leaders are spread
   * @param traffic load statistics of the store's regions
   * @param disk returns the last measurement of the store's disk
   */
  public RegionSplitter(Environment environment, RegionCatalog catalog, RegionSizes sizes, StorageEngine engine,
      RegionAdmin admin, Supplier<RegionLimits> limits, RegionLoadStats traffic, Supplier<DiskReport> disk) {
    this.environment = environment;
    this.catalog = catalog;
    this.sizes = sizes;
    this.engine = engine;
    this.admin = admin;
    this.traffic = traffic;
    this.disk = disk;
    this.wanted = limits;
    this.limits = limits.get();
    meter = new RegionMeter(environment.clock(), catalog, sizes, traffic);
    loadDetector = new LoadSplitDetector(environment.clock(), this.limits.maxRate(), traffic::sampledKeys);
    nextLogNanos = environment.clock().nanos();
    catalog.listen((id, before, now) -> noteSize(id, now));
  }

  private void noteSize(long id, @Nullable RegionStatus now) {
    long maxBytes = limits.maxBytes();
    if (now != null && catalog.leads(now) && maxBytes != 0 && now.getApproximateBytes() > maxBytes) oversized.add(id);
    else oversized.remove(id);
  }

  private void changeLimits(RegionLimits changed) {
    limits = changed;
    loadDetector = new LoadSplitDetector(environment.clock(), changed.maxRate(), traffic::sampledKeys);
    catalog.replay((id, before, now) -> {
      noteSize(id, now);
      meter.revisit(id);
    });
  }

  /** Checks the regions periodically until {@link #close}. */
  public synchronized void start() {
    if (!closed) checks = PeriodicTask.start(environment, "region splits", INTERVAL, () -> run(this::check));
  }

  private synchronized void run(Runnable step) {
    if (closed) return;
    try {
      step.run();
    } catch (NoKVException e) {
      log("cannot measure the regions: " + e.getMessage() + "; retrying");
    }
  }

  private void check() {
    RegionLimits current = wanted.get();
    if (!current.equals(limits)) changeLimits(current);
    DiskReport pressure = current.maxPerSecond() == 0 ? DiskReport.getDefaultInstance() : disk.get();
    var usage = meter.update(current, pressure.getSaturatedLately());
    RegionStatus busy = catalog.find(loadDetector.add(usage, pressure.getSaturated()));
    long now = environment.clock().nanos();
    retryNanos.values().removeIf(time -> now - time >= 0);
    indivisibleBytes.keySet().retainAll(oversized);
    splitOversized();
    if (busy == null || !catalog.leads(busy) || splitting.contains(busy.getRegion().getId())) return;
    byte[] key = SplitKeyFinder.byLoad(engine, RegionRange.of(busy.getRegion()),
        traffic.sampledKeys(busy.getRegion().getId()));
    if (key != null) split(busy, key);
  }

  private void splitOversized() {
    for (long id : List.copyOf(oversized)) {
      if (splitting.size() >= MAX_SPLITS) return;
      RegionStatus status = catalog.find(id);
      // The region may have been split since the set was copied.
      if (status == null || !oversized.contains(id) || splitting.contains(id) || retryNanos.containsKey(id)) continue;
      long bytes = status.getApproximateBytes();
      Long searched = indivisibleBytes.get(id);
      if (searched != null && Math.abs(bytes - searched) < searched / NEW_SIZE_DIVISOR) continue;
      byte[] key = SplitKeyFinder.bySize(engine, RegionRange.of(status.getRegion()));
      if (key != null) {
        split(status, key);
      } else if (indivisibleBytes.put(id, bytes) == null) {
        log("region " + id + " has " + bytes + " bytes, more than raft.region_max_size, and stays whole: almost all "
            + "of them belong to one key");
      }
    }
  }

  private void split(RegionStatus status, byte[] key) {
    long id = status.getRegion().getId();
    splitting.add(id);
    // Not on the thread of the network, which must not wait for a measurement.
    admin.splitAutomatically(status, key)
        .whenCompleteAsync((halves, error) -> run(() -> onSplit(id, error)), environment.io());
  }

  private void onSplit(long id, @Nullable Throwable error) {
    splitting.remove(id);
    if (error != null) {
      retryNanos.put(id, environment.clock().nanos() + RETRY_DELAY.toNanos());
      log("cannot split region " + id + ", which is too large or too busy: " + Stages.cause(error).getMessage()
          + "; retrying");
    }
    sizes.measureNewBounds();
    splitOversized();
  }

  private void log(String message) {
    boolean due = environment.clock().nanos() - nextLogNanos >= 0;
    if (due) nextLogNanos = environment.clock().nanos() + LOG_INTERVAL.toNanos();
    if (due) LOG.info("{}", message);
    else LOG.debug("{}", message);
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (checks != null) checks.close();
  }
}
