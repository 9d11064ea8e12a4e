package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.DiskFullException;
import nokv.engine.lsm.level.ValueSegmentMeter;
import nokv.engine.lsm.level.ValueSegmentRefCounts;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.VfsException;

/**
 * Appends values to the value store for one flush, compaction or ingest, concurrently with the commit leader. All
 * appends share one lock. The leader holds it from the mark of a group to the group's end, this class from the mark of
 * some values until they are written, so neither can undo the other's appends. Every segment appended to counts as used
 * until {@link #close}, which reports garbage: {@link #dropped} if the job has called {@link #markInstalled}, otherwise
 * the appended values.
 */
public final class JobValueWriter implements AutoCloseable {
  private static final long READ_AHEAD_BYTES = 4 << 20;

  /** Predicts how soon a value will be overwritten. */
  @FunctionalInterface
  public interface TemperaturePredictor {
    ValueStore.Temperature temperature(int family, byte[] key);
  }

  /** A value that is to be appended. */
  record Value(int family, byte[] key, byte[] bytes, ValueStore.Temperature temperature) {}

  /** Receives the pointers that the job's new tables no longer hold. */
  public final ValueSegmentMeter dropped = new ValueSegmentMeter();
  /** Paces all writes of the job. */
  final DiskPacer.Lane lane;
  private final ValueStore values;
  private final ValueStore.Pass relocation;
  private final ReentrantLock appendLock;
  private final ValueSegmentRefCounts refCounts;
  private final TemperaturePredictor predictor;
  private final Set<SegmentId> segments = new HashSet<>();
  private final ValueSegmentMeter appended = new ValueSegmentMeter();
  private boolean installed;
  private long bytes;
  private long syncedBytes;

  public JobValueWriter(ValueStore values, ReentrantLock appendLock, ValueSegmentRefCounts refCounts,
      DiskPacer.Lane lane, TemperaturePredictor predictor) {
    this.lane = lane;
    this.values = values;
    this.relocation = values.beginPass(READ_AHEAD_BYTES);
    this.appendLock = appendLock;
    this.refCounts = refCounts;
    this.predictor = predictor;
  }

  /** Prepares a value that was stored inline. */
  Value separated(int family, byte[] key, byte[] value) {
    return new Value(family, key, value, predictor.temperature(family, key));
  }

  /** Reads a value of the value store, to copy it to a cold segment. */
  Value relocated(int family, byte[] key, ValuePointer value) {
    return new Value(family, key, relocation.read(value), ValueStore.Temperature.COLD);
  }

  /**
   * Appends values with one write.
   *
   * @throws DiskFullException nothing was appended
   * @throws VfsException of kind NO_DESCRIPTORS: nothing was appended
   */
  List<ValuePointer> append(List<Value> batch) {
    // A sync holds the commits of large values. If these do not sync themselves, a step would only slow them.
    if (lane.isShared() && bytes - syncedBytes >= lane.stepBytes()) lane.sync(bytes - syncedBytes, this::sync);
    appendLock.lock();
    try {
      ValueStore.Mark mark = values.mark();
      try {
        var pointers = new ArrayList<ValuePointer>(batch.size());
        for (Value value : batch) pointers.add(values.append(value.family, value.key, value.bytes, value.temperature));
        values.write();
        pointers.forEach(this::count);
        return pointers;
      } catch (VfsException e) {
        if (e.kind() != VfsException.Cause.NO_SPACE && e.kind() != VfsException.Cause.NO_DESCRIPTORS) throw e;
        values.rewind(mark);
        if (e.kind() == VfsException.Cause.NO_DESCRIPTORS) throw e;
        throw new DiskFullException("no disk space to move a value; nothing was changed. " + e.getMessage(), e);
      }
    } finally {
      appendLock.unlock();
    }
  }

  private void count(ValuePointer pointer) {
    var segment = new SegmentId(pointer.bucket(), pointer.segment());
    if (segments.add(segment)) refCounts.add(segment);
    appended.add(pointer);
    bytes += pointer.length();
  }

  /** Syncs all appended values, including those of other writers. */
  public void sync() {
    appendLock.lock();
    try {
      values.sync();
      syncedBytes = bytes;
    } finally {
      appendLock.unlock();
    }
  }

  public long bytes() {
    return bytes;
  }

  /** Called when the tables that hold the pointers are live. */
  public void markInstalled() {
    installed = true;
  }

  /** By now the tables that hold the pointers count as users themselves, or were discarded. */
  @Override
  public void close() {
    (installed ? dropped : appended).reportGarbage(values::discard);
    segments.forEach(refCounts::remove);
    segments.clear();
  }
}
