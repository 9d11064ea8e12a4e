package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import nokv.engine.lsm.level.ValueSegmentRefCounts;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.spi.ValueStore;

/**
 * Serialises appends to the value store and drops segments that nothing refers to. Thread-safe.
 *
 * <p>An appended value is counted as a reference only once its batch is in the memtable. So an unused segment is kept
 * until every batch is visible that had a sequence when the segment was first found unused, unless the batch failed.
 */
public final class ValueSegmentManager {
  private final ValueStore values;
  private final ValueSegmentRefCounts use;
  private final JobValueWriter.TemperaturePredictor prediction;
  private final LongSupplier lastSequence;
  private final LongSupplier visibleSequence;
  /** Held while values are appended, an append is undone, or segments are dropped. */
  private final ReentrantLock appends;
  /** Last assigned sequence when a segment was first found unused; guarded by {@link #appends}. */
  private final Map<SegmentId, Long> unusedSince = new HashMap<>();

  /**
   * @param appends lock that all writers of the value store share
   * @param lastSequence the last sequence assigned to a batch
   */
  public ValueSegmentManager(ValueStore values, ReentrantLock appends, ValueSegmentRefCounts use,
      JobValueWriter.TemperaturePredictor prediction, LongSupplier lastSequence, LongSupplier visibleSequence) {
    this.values = values;
    this.appends = appends;
    this.use = use;
    this.prediction = prediction;
    this.lastSequence = lastSequence;
    this.visibleSequence = visibleSequence;
  }

  /** A writer for the values of one flush, compaction or ingest. */
  public JobValueWriter newJobWriter(DiskPacer.Lane lane) {
    return new JobValueWriter(values, appends, use, lane, prediction);
  }

  /**
   * Records the current end of the value store; the returned task copies it up to there. See {@link
   * ValueStore#checkpoint}.
   */
  public Runnable checkpoint(String nodeDirectory) {
    appends.lock();
    try {
      return values.checkpoint(nodeDirectory);
    } finally {
      appends.unlock();
    }
  }

  /** Drops the segments that nothing refers to, one in each step: a round of value collection frees many at once. */
  public void dropUnused(DiskPacer.Lane lane) {
    for (SegmentId id : findUnused()) lane.step(() -> drop(id));
  }

  private void drop(SegmentId id) {
    appends.lock();
    try {
      // Another job may have dropped it meanwhile.
      if (unusedSince.remove(id) == null) return;
      if (use.isUsed(id)) throw new IllegalStateException(id + " would be dropped, but has values in use");
      values.drop(id.bucket(), id.segment());
      values.sealGarbageSegments();
    } finally {
      appends.unlock();
    }
  }

  private List<SegmentId> findUnused() {
    appends.lock();
    try {
      values.sealGarbageSegments();
      var unused = new ArrayList<SegmentId>();
      for (ValueStore.Segment segment : values.segments()) {
        var id = new SegmentId(segment.bucket(), segment.segment());
        if (!segment.sealed() || use.isUsed(id)) {
          unusedSince.remove(id);
          continue;
        }
        long last = lastSequence.getAsLong();
        // A group that failed on a full disk has returned its sequences, and may have been the last one to get any.
        long since = Math.min(unusedSince.computeIfAbsent(id, first -> last), last);
        // Checked again: a batch may have entered the memtable since the first check.
        if (since > visibleSequence.getAsLong() || use.isUsed(id)) continue;
        unused.add(id);
      }
      return unused;
    } finally {
      appends.unlock();
    }
  }
}
