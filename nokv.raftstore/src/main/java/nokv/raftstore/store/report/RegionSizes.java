package nokv.raftstore.store.report;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import nokv.api.KeyRange;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.Clock;
import nokv.spi.StorageEngine;

/*
 * When a region is measured
 *
 * Sizes are estimates from the engine's tables, so they change only with the bounds of a region, with a flush or with a
 * compaction. A region is measured when it has new bounds, and after a flush if it was written. Which regions a
 * compaction has changed is not known. So after any change of the tables a sweep passes all regions, a limited number
 * in each call. Nothing is measured while the tables stay the same.
 *
 * A range delete takes almost no room in the memtable. The emptied regions would keep their size until other writes
 * have filled it, so the engine is flushed for them.
 */
/** Keeps the sizes of the regions in a {@link RegionCatalog} up to date. Thread-safe. */
public final class RegionSizes {
  private static final int SWEPT_PER_CALL = 256;
  private static final Duration MIN_FLUSH_INTERVAL = Duration.ofSeconds(10);

  private final Clock clock;
  private final StorageEngine engine;
  private final RegionCatalog catalog;
  private final Set<Long> unmeasured = ConcurrentHashMap.newKeySet();
  /** By region id: the engine's sequence number of the last write, until it is flushed. */
  private final Map<Long, Long> written = new ConcurrentHashMap<>();
  /** The sequence number of the last delete of a whole region. */
  private volatile long emptiedSequence;
  private long nextFlushNanos;
  private long flushedSequence;
  private long totalBytes;
  private boolean changedSinceSweepBegan;
  /** The id of the last region that the current sweep has measured; 0 = no sweep is in progress. */
  private long sweptRegion;

  public RegionSizes(Clock clock, StorageEngine engine, RegionCatalog catalog) {
    this.clock = clock;
    this.engine = engine;
    this.catalog = catalog;
    nextFlushNanos = clock.nanos();
    catalog.listen((id, before, now) -> {
      if (now == null) unmeasured.remove(id);
      else if (before == null || !RegionCatalog.hasVersion(before, now.getRegion())) unmeasured.add(id);
    });
  }

  /** Called when a region has applied a batch. */
  public void onApplied(Applier.ApplyResult result) {
    if (result.dataBytes() == 0 && !result.emptied()) return;
    long id = result.state().region().getId();
    written.put(id, result.sequence());
    if (result.emptied() && catalog.find(id) instanceof RegionStatus known && known.getApproximateBytes() > 0) {
      emptiedSequence = result.sequence();
    }
  }

  /** Measures the regions whose size may have changed. May read the indexes of tables from the disk. */
  public synchronized void measure() {
    long flushed = engine.flushedSequence();
    measureNewBounds();
    if (flushed != flushedSequence) {
      flushedSequence = flushed;
      written.forEach((id, sequence) -> {
        if (sequence <= flushed) written.remove(id, sequence);
        measure(id);
      });
    }
    sweep();
    if (emptiedSequence > flushed && clock.nanos() - nextFlushNanos >= 0) {
      nextFlushNanos = clock.nanos() + MIN_FLUSH_INTERVAL.toNanos();
      engine.flush();
    }
  }

  /** Measures only the regions that are new or have new bounds. */
  public synchronized void measureNewBounds() {
    for (long id : List.copyOf(unmeasured)) {
      unmeasured.remove(id);
      measure(id);
    }
  }

  private void sweep() {
    long total = engine.approximateBytes(KeyRange.ALL);
    changedSinceSweepBegan |= total != totalBytes;
    totalBytes = total;
    if (sweptRegion == 0) {
      if (!changedSinceSweepBegan) return;
      changedSinceSweepBegan = false;
    }
    List<RegionStatus> next = catalog.after(sweptRegion, SWEPT_PER_CALL);
    for (RegionStatus status : next) measure(status.getRegion().getId());
    sweptRegion = next.size() < SWEPT_PER_CALL ? 0 : next.getLast().getRegion().getId();
  }

  private void measure(long id) {
    RegionStatus known = catalog.find(id);
    if (known == null) return;
    long bytes;
    try {
      bytes = engine.approximateBytes(RegionState.range(known.getRegion()));
    } catch (RuntimeException e) {
      unmeasured.add(id);
      throw e;
    }
    if (bytes != known.getApproximateBytes()) {
      catalog.annotate(known.getRegion(), status -> status.setApproximateBytes(bytes));
    }
  }

  /** Returns true if the catalog has a size for the present bounds of a region. */
  public synchronized boolean isMeasured(long region) {
    return !unmeasured.contains(region);
  }
}
