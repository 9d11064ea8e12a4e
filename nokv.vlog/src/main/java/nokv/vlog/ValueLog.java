package nokv.vlog;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.api.CorruptException;
import nokv.api.ReadOnlyException;
import nokv.runtime.memory.BufferPool;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/**
 * The value log: one {@link ValueLogBucket} of segments for each {@link nokv.spi.ValueStore.Temperature}, in
 * {@code <directory>/vlog}.
 *
 * <p>A read takes one positional read of the record, which verifies its checksum, and no lock. A failed sync is final,
 * and so is a failed write, except for lack of space: every later change then throws {@link ReadOnlyException} with the
 * cause. Reads continue to work.
 */
final class ValueLog implements ValueStore {
  static final String RECYCLED_SEGMENTS = "value_log.recycled_segments";
  /** Minimum share of garbage for a segment to be collected when the disk is full. */
  private static final double LEAST_GARBAGE = 0.125;

  private final Vfs vfs;
  private final String nodeDirectory;
  private final String directory;
  private final int threshold;
  private final int backgroundThreshold;
  private final double spaceAmplification;
  private final boolean readOnly;
  private final List<ValueLogBucket> buckets;
  private final MemoryBudget memory;
  private final BufferPool buffers;
  private boolean recovered;
  private volatile @Nullable RuntimeException failure;

  private final Counter appendedValues;
  private final Counter appendedBytes;
  private final Counter reads;
  private final Counter readBytes;
  private final Counter syncs;
  private final Counter droppedSegments;

  private record Ends(List<ValueLogBucket.BucketEnd> ends) implements Mark {}

  ValueLog(Environment environment, VlogOptions options, Vfs vfs, String nodeDirectory, boolean readOnly) {
    this.vfs = vfs;
    this.nodeDirectory = nodeDirectory;
    this.directory = nodeDirectory + "/vlog";
    this.threshold = options.thresholdBytes();
    this.backgroundThreshold = options.backgroundThresholdBytes();
    this.spaceAmplification = options.spaceAmplification();
    this.readOnly = readOnly;
    MetricRegistry metrics = environment.metrics();
    appendedValues = metrics.counter("value_log.appended_values");
    appendedBytes = metrics.counter("value_log.appended_bytes");
    reads = metrics.counter("value_log.reads");
    readBytes = metrics.counter("value_log.read_bytes");
    syncs = metrics.counter("value_log.syncs");
    droppedSegments = metrics.counter("value_log.dropped_segments");
    metrics.counter(RECYCLED_SEGMENTS);
    memory = environment.memory();
    buffers = BufferPool.of(memory, "value_log.buffers", ValueLogBucket.BUFFER_BYTES);
    buckets = new ArrayList<>();
    try {
      for (Temperature temperature : Temperature.values()) {
        String path = ValueLogBucket.path(directory, temperature.ordinal());
        buckets.add(new ValueLogBucket(environment, vfs, path, temperature.ordinal(), options.segmentBytes(), readOnly,
            buffers, () -> environment.io().execute(this::sealPending)));
      }
    } catch (RuntimeException e) {
      buckets.forEach(ValueLogBucket::close);
      buffers.close();
      throw e;
    }
  }

  @Override
  public int thresholdBytes() {
    return threshold;
  }

  @Override
  public int backgroundThresholdBytes() {
    return backgroundThreshold;
  }

  // --- appending ---

  @Override
  public ValuePointer append(int family, byte[] key, byte[] value, Temperature temperature) {
    requireWritable();
    try {
      ValuePointer pointer = buckets.get(temperature.ordinal()).append(family, key, value);
      appendedValues.inc();
      appendedBytes.inc(pointer.length());
      return pointer;
    } catch (VfsException | ReadOnlyException e) {
      throw failUnlessTransient("append", e);
    }
  }

  @Override
  public void write() {
    requireWritable();
    try {
      buckets.forEach(ValueLogBucket::write);
    } catch (VfsException e) {
      throw failUnlessTransient("write", e);
    }
  }

  @Override
  public void sync() {
    requireWritable();
    write();
    try {
      for (ValueLogBucket bucket : buckets) if (bucket.sync()) syncs.inc();
    } catch (VfsException | ReadOnlyException e) {
      throw fail("sync", e);
    }
  }

  private void sealPending() {
    try {
      buckets.forEach(ValueLogBucket::sealPending);
    } catch (VfsException | ReadOnlyException e) {
      // The next append or sync reports it.
      fail("sync", e);
    }
  }

  @Override
  public Mark mark() {
    return new Ends(buckets.stream().map(ValueLogBucket::end).toList());
  }

  @Override
  public void rewind(Mark mark) {
    requireWritable();
    if (!(mark instanceof Ends ends)) throw new IllegalArgumentException("a mark of another value store: " + mark);
    try {
      for (int i = 0; i < buckets.size(); i++) buckets.get(i).rewind(ends.ends.get(i));
    } catch (VfsException | ReadOnlyException e) {
      throw fail("rewind", e);
    }
  }

  private RuntimeException failUnlessTransient(String operation, RuntimeException e) {
    boolean transientFailure = e instanceof VfsException v
        && (v.kind() == VfsException.Cause.NO_SPACE || v.kind() == VfsException.Cause.NO_DESCRIPTORS);
    return transientFailure ? e : fail(operation, e);
  }

  private RuntimeException fail(String operation, RuntimeException e) {
    var readOnlyFailure = new ReadOnlyException("value log: " + operation
        + " failed; the store is read-only until it is opened again. " + e.getMessage(), e);
    failure = readOnlyFailure;
    return readOnlyFailure;
  }

  private void requireWritable() {
    if (readOnly) throw new ReadOnlyException(directory + " was opened read-only");
    if (!recovered) throw new IllegalStateException("the value log accepts no values before recovered() was called");
    RuntimeException failed = failure;
    if (failed != null) throw new ReadOnlyException(String.valueOf(failed.getMessage()), failed);
  }

  // --- reading ---

  @Override
  public byte[] read(ValuePointer pointer) {
    return beginRead(pointer).read(pointer);
  }

  @Override
  public Pass beginPass(long bufferBytes) {
    return new RunReader(this, bufferBytes);
  }

  /** Checks and counts the read of a value, and returns its segment. */
  ValueLogSegment beginRead(ValuePointer pointer) {
    ValueLogSegment segment = segment(pointer.bucket(), pointer.segment());
    if (segment == null)
      throw new CorruptException(path(pointer) + " is missing, but the store refers to a value at offset "
          + pointer.offset() + " in it. Restore it, or a backup.");
    if (!readOnly) memory.beforeRead(pointer.length());
    reads.inc();
    readBytes.inc(pointer.length());
    segment.requireWithin(pointer);
    return segment;
  }

  @Override
  public boolean isCached(ValuePointer pointer) {
    ValueLogSegment segment = segment(pointer.bucket(), pointer.segment());
    return segment == null || segment.file.isCached(pointer.offset(), pointer.length());
  }

  @Override
  public boolean verify(ValuePointer pointer) {
    ValueLogSegment segment = segment(pointer.bucket(), pointer.segment());
    return segment != null && segment.verify(pointer);
  }

  @Override
  public int valueLength(ValuePointer pointer, int keyBytes) {
    return pointer.length() - ValueRecord.HEADER_BYTES - keyBytes;
  }

  private @Nullable ValueLogSegment segment(int bucket, int segment) {
    return bucket < 0 || bucket >= buckets.size() ? null : buckets.get(bucket).segment(segment);
  }

  private String path(ValuePointer pointer) {
    return ValueLogSegment.path(ValueLogBucket.path(directory, pointer.bucket()), pointer.segment());
  }

  // --- recovery and collection ---

  @Override
  public void recovered(List<Live> referred) {
    var live = new HashMap<Integer, Map<Integer, Live>>();
    for (Live segment : referred) {
      ValuePointer last = segment.last();
      if (last.bucket() < 0 || last.bucket() >= buckets.size())
        throw new CorruptException(path(last) + " is missing: the store refers to it, but there is no such bucket");
      live.computeIfAbsent(last.bucket(), b -> new HashMap<>()).merge(last.segment(), segment, Live::plus);
    }
    if (!readOnly) recoverBuckets(live);
    for (ValueLogBucket bucket : buckets) bucket.countGarbage(live.getOrDefault(bucket.number(), Map.of()));
  }

  private void recoverBuckets(Map<Integer, Map<Integer, Live>> live) {
    // Not when the log is opened: only now has the engine verified that the directory is its own and locked it.
    for (ValueLogBucket bucket : buckets) bucket.create();
    vfs.syncDirectory(directory);
    vfs.syncDirectory(nodeDirectory);
    for (ValueLogBucket bucket : buckets) bucket.recover(live.getOrDefault(bucket.number(), Map.of()));
    recovered = true;
  }

  @Override
  public void discard(ValuePointer pointer) {
    ValueLogSegment segment = segment(pointer.bucket(), pointer.segment());
    if (segment != null) segment.discard(pointer.length());
  }

  @Override
  public List<Segment> segments() {
    var all = new ArrayList<Segment>();
    for (ValueLogBucket bucket : buckets) {
      for (ValueLogSegment segment : bucket.segments()) if (!segment.dropped()) all.add(segment.describe());
    }
    return all;
  }

  @Override
  public List<Segment> victims(long maxBytes) {
    // Segments that still accept values cannot be collected, so they do not count.
    var worst = new ArrayList<Segment>();
    long bytes = 0;
    long live = 0;
    for (Segment segment : segments()) {
      if (!segment.sealed()) continue;
      worst.add(segment);
      bytes += segment.bytes();
      live += segment.bytes() - segment.discardedBytes();
    }
    if (worst.isEmpty()) return worst;
    worst.sort(Comparator.comparingDouble(ValueLog::garbage).reversed());
    var chosen = new ArrayList<Segment>();
    long chosenBytes = 0;
    for (Segment segment : worst) {
      chosenBytes += segment.bytes();
      if (bytes <= spaceAmplification * live || (!chosen.isEmpty() && chosenBytes > maxBytes)) break;
      chosen.add(segment);
      bytes -= segment.discardedBytes();
    }
    return chosen;
  }

  @Override
  public void limitSegments(long bytes) {
    for (ValueLogBucket bucket : buckets) bucket.spaceLimit = bytes;
  }

  @Override
  public List<Segment> urgentVictims() {
    // A segment without live values is freed anyway.
    return segments().stream().filter(segment -> segment.sealed() && garbage(segment) >= LEAST_GARBAGE)
        .filter(segment -> segment.bytes() - SegmentHeader.BYTES > segment.discardedBytes())
        .max(Comparator.comparingDouble(ValueLog::garbage)).stream().toList();
  }

  @Override
  public double maxSpaceAmplification() {
    return spaceAmplification;
  }

  @Override
  public void sealGarbageSegments() {
    requireWritable();
    for (ValueLogBucket bucket : buckets) {
      try {
        if (bucket.isActiveMostlyGarbage()) bucket.roll();
      } catch (VfsException e) {
        RuntimeException failed = failUnlessTransient("write", e);
        // If no new file can be created, the current one stays in use.
        if (failed == e) continue;
        throw failed;
      }
    }
    if (buckets.stream().anyMatch(ValueLogBucket::needsSync)) sync();
  }

  /** Share of a segment that is garbage. */
  private static double garbage(Segment segment) {
    return (double) segment.discardedBytes() / segment.bytes();
  }

  @Override
  public void drop(int bucket, int segment) {
    if (readOnly) throw new ReadOnlyException(directory + " was opened read-only");
    buckets.get(bucket).drop(segment);
    droppedSegments.inc();
  }

  @Override
  public Runnable checkpoint(String otherNode) {
    String target = otherNode + "/vlog";
    var copies = new ArrayList<Runnable>();
    for (ValueLogBucket bucket : buckets)
      copies.add(bucket.checkpoint(ValueLogBucket.path(target, bucket.number())));
    return () -> {
      copies.forEach(Runnable::run);
      vfs.syncDirectory(target);
      vfs.syncDirectory(otherNode);
    };
  }

  // --- inspection ---

  @Override
  public @Nullable String path(int bucket, int segment) {
    ValueLogSegment found = segment(bucket, segment);
    return found == null ? null : found.file.path();
  }

  @Override
  public void records(int bucket, int segment, RecordVisitor visitor) {
    ValueLogSegment found = segment(bucket, segment);
    if (found != null) found.visit(visitor);
  }

  @Override
  public List<String> check() {
    var problems = new ArrayList<String>();
    for (ValueLogBucket bucket : buckets) {
      for (ValueLogSegment segment : bucket.segments())
        if (!segment.dropped()) check(segment, bucket.isLast(segment), problems);
    }
    return problems;
  }

  /** Before recovery, the last segment of a bucket may end in torn records, which is not an error. */
  private void check(ValueLogSegment segment, boolean last, List<String> problems) {
    long end = segment.end();
    if (!segment.hasHeader) {
      if (end > SegmentHeader.BYTES) problems.add(segment.damageMessage(0, "no header of this segment"));
      return;
    }
    long whole = segment.validEnd(SegmentHeader.BYTES);
    if (whole < end && (recovered || !last))
      problems.add(segment.damageMessage(whole, "no valid record there, but the records end at " + end));
  }

  @Override
  public void close() {
    for (ValueLogBucket bucket : buckets) bucket.close();
    buffers.close();
  }
}
