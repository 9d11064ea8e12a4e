package nokv.raftstore.health;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.raftstore.proto.DiskReads;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.SnapshotProgress;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.store.liveness.DiskRoom;
import nokv.raftstore.store.rank.OwnRank;
import nokv.raftstore.store.rank.Rank;
import nokv.raftstore.store.rank.Symptom;
import nokv.runtime.health.RecurringProblem;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/** Measures a store's disk for placement, and warns the operator. Thread-safe; only {@link #measure} blocks. */
public final class DiskMonitor {
  /** A file system without a limit reports the greatest long, to which nothing can be added. */
  private static final long MAX_FREE_BYTES = 1L << 55;
  /** A follower that leaves its reads to the primary cannot see its disk recover, so it tries it after this time. */
  private static final long RELIEF_NANOS = Duration.ofMinutes(5).toNanos();

  private final Environment environment;
  private final long storeId;
  private final String name;
  private final StorageEngine engine;
  private final String directory;
  private final Supplier<SnapshotReport> snapshots;
  private final OwnRank rank;
  private final SpaceForecast forecast = new SpaceForecast();
  private final RecurringProblem filling;
  private final ReadPressure pressure;
  private final ReadProbe probe;
  private volatile @Nullable DiskReads typicalReads;
  private volatile DiskReport report = DiskReport.getDefaultInstance();
  private volatile String warning = "";
  private volatile boolean readsSlowly;
  private volatile boolean overloaded;
  private volatile boolean relieved;
  private volatile long overloadedNanos;

  /** @param snapshots returns the snapshots that the store is receiving */
  public DiskMonitor(Environment environment, long storeId, StorageEngine engine, String directory, OwnRank rank,
      Supplier<SnapshotReport> snapshots) {
    this.storeId = storeId;
    this.rank = rank;
    this.environment = environment;
    this.engine = engine;
    this.directory = directory;
    this.snapshots = snapshots;
    filling = new RecurringProblem(environment.events(), environment.clock(), EventLog.Level.WARNING, "store-filling",
        "store-has-space");
    pressure = new ReadPressure(environment.clock().nanos());
    probe = new ReadProbe(environment, engine.vfs(), directory);
    name = "the disk of store " + storeId;
  }

  /** Called once per report interval. If the disk fails, the last measurement stands. */
  public synchronized void measure() {
    long now = environment.clock().nanos();
    List<SnapshotProgress> transfers = snapshots.get().getTransfersList();
    long free;
    long data;
    try {
      // Reading this makes the engine of an idle store measure its disk.
      metric("write.available_bytes");
      // Under a quota, or if the rest is kept for removals, the file system reports space that takes no new data.
      long room = Math.min(DiskRoom.of(engine.log()).dataBytes(), engine.vfs().freeBytes(directory));
      OwnRank.Status own = rank.status();
      free = own.rank() == Rank.CANNOT_WRITE && own.cause() == Symptom.FULL ? 0 : Math.clamp(room, 0, MAX_FREE_BYTES);
      data = engine.approximateBytes(KeyRange.ALL);
    } catch (NoKVException e) {
      // The engine reports a failed disk.
      return;
    }
    long capacity = Math.max(1, free + data + transfers.stream().mapToLong(DiskMonitor::stagedBytes).sum());
    // A disk that receives snapshots has more work than its reads show.
    DiskReads typical = transfers.isEmpty() ? typicalReads : null;
    long reads = metric("cache.fetches") - metric("cache.pending_fetches");
    report = pressure.update(reads, metric("cache.fetch_millis"), metric("value_log.read_bytes"), typical, now)
        .setProbedPerSecond(transfers.isEmpty() ? probe.perSecond() : 0)
        .setFreeBytes(free).setCapacityBytes(capacity).build();
    readsSlowly = pressure.isSlow();
    overloaded = report.getSaturated() || pressure.isStalled();
    var warnings = new ArrayList<String>();
    if (forecast.update(free, capacity, now) instanceof String left) {
      warnings.add(name + " " + left + ": enlarge it, add a store or delete data");
      filling.onPresent(warnings.getLast());
    } else {
      filling.onAbsent(name + " has enough space again");
    }
    if (isSlow()) {
      warnings.add(name + " reads much more slowly than the others, so other stores take its leaders: check the disk");
      environment.events().problem("reads", EventLog.Level.WARNING, "store-slow", warnings.getLast());
    } else {
      environment.events().solved("reads", "store-returns", name + " is tried again, and gets leaders");
    }
    warning = String.join("; ", warnings);
  }

  /** An engine without these metrics is never found slow. */
  private long metric(String key) {
    return switch (environment.metrics().getMetrics().get(key)) {
      case Gauge<?> gauge when gauge.getValue() instanceof Number value -> value.longValue();
      case Counter counter -> counter.getCount();
      case null, default -> 0;
    };
  }

  /** Returns true while this disk counts as much slower than the others, so that reads should go elsewhere. */
  public boolean isSlow() {
    return readsSlowly || rank.status().cause() == Symptom.SLOW_READS;
  }

  /** Returns true if the last measurements have found reads much slower than those of the other disks. */
  public boolean readsSlowly() {
    return readsSlowly;
  }

  /** Returns the age of the oldest sync or read that is running on any file of the store. */
  public Duration longestOperation() {
    return Duration.ofMillis(Math.max(metric("disk.running_sync_millis"), metric("cache.running_fetch_millis")));
  }

  /** Returns the rank of the store, which its reports carry. */
  public OwnRank rank() {
    return rank;
  }

  /** Returns true if the reads of the last seconds have not saturated this disk. */
  public boolean keepsUp() {
    DiskReads reads = report.getReads();
    return !ReadPressure.isSaturated(reads.getWaiting(), reads.getPerSecond());
  }

  /**
   * Called after each report. A primary that answers from memory proves nothing about the speed of disks, and yet
   * serves reads better than a saturated follower.
   */
  public void onPrimaryAnswer(boolean takesReads) {
    long now = environment.clock().nanos();
    if (overloaded) overloadedNanos = now;
    relieved = takesReads && (overloaded || relieved && now - overloadedNanos < RELIEF_NANOS);
    if (relieved) {
      environment.events().problem("relief", EventLog.Level.WARNING, "reads-forwarded",
          name + " does not keep up with its reads, so the primary answers them: check the disk");
    } else if (!isSlow()) {
      environment.events().solved("relief", "reads-local", name + " is read again");
    }
  }

  /** Returns true while this store, as a follower, should leave its reads to the primary. */
  public boolean needsRelief() {
    return relieved || isSlow();
  }

  /** Returns the last measurement. */
  public DiskReport report() {
    return report;
  }

  /** Measures the speed of reads of a size in the background, unless the clients' reads show it. */
  public void probe(long bytes) {
    if (!report.getSaturated()) probe.start(bytes);
  }

  /** Sets the reads of a typical other store; null = not known. */
  public void compareWith(@Nullable DiskReads typical) {
    typicalReads = typical;
  }

  /** Returns the disk space of the part of a snapshot that has arrived. */
  public static long stagedBytes(SnapshotProgress transfer) {
    return (long) ((double) transfer.getDiskBytes() * transfer.getReceivedBytes()
        / Math.max(1, transfer.getReceivedBytes() + transfer.getRemainingBytes()));
  }

  /** Adds the last measurement and the progress of snapshots to a report. */
  public void describe(StoreReport.Builder to) {
    Rank own = rank.status().rank();
    if (report.getCapacityBytes() > 0) {
      to.setDisk(
          report.toBuilder().setRank(own.encode()).setSlowPercent(PreviousRelease.slowPercent(own == Rank.SOUND)));
    }
    for (SnapshotProgress transfer : snapshots.get().getTransfersList()) {
      to.putReceivedBytes(transfer.getRegion().getId(), transfer.getReceivedBytes());
    }
  }

  /** Returns sentences for the operator; empty if the store is sound and its disk is in order. */
  public String warning() {
    OwnRank.Status own = rank.status();
    String ofDisk = warning;
    if (own.rank() == Rank.SOUND) return ofDisk;
    return (ofDisk.isEmpty() ? "" : ofDisk + "; ") + "store " + storeId + " has the rank \"" + own.rank()
        + "\", because " + own.reason();
  }

  /** Ends a running probe. */
  public void close() {
    probe.close();
  }
}
