package nokv.vlog;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.zip.CRC32C;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.api.ReadOnlyException;
import nokv.runtime.memory.BufferPool;
import nokv.spi.Environment;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore.Live;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/*
 * How a bucket is written
 *
 * Problem: syncing a full segment of 256 MiB takes a fifth of a second, and appends must not wait for that.
 *
 * Idea: values go through one buffer to the last segment. When it is full, the next one is created and appends continue
 * at once. Another thread seals the full segment, that is, syncs it and then writes its footer; if {@link #sync} comes
 * first, it does so instead.
 *
 * Invariants:
 * - A segment with a footer is complete. After a sync all full segments are durable and have one, unless the disk had
 *   no space for it.
 * - A segment number is never reused while a pointer to the old segment may exist: the file with the highest number is
 *   deleted only after a higher one exists durably.
 */

/**
 * The segments of one temperature. Only one thread at a time may append. {@link #segment}, {@link #drop} and
 * {@link #sealPending} are thread-safe.
 */
final class ValueLogBucket implements AutoCloseable {
  static final int BUFFER_BYTES = 256 << 10;
  /**
   * Only full segments can be collected. So segments of a small bucket are smaller: an eighth of the bucket, but at
   * least this size.
   */
  private static final long SMALLEST_FULL_BYTES = 16 << 20;
  /** Minimum garbage for ending a segment early, unless a quarter of the segment size is less. */
  private static final long LEAST_GARBAGE_BYTES = 1 << 20;

  private final Vfs vfs;
  private final int number;
  private final String directory;
  private final long segmentBytes;
  /** Size at which the current segment is full. */
  private long activeLimit;
  private final Runnable onFull;
  private final SegmentRecycler recycler;
  /** See {@link nokv.spi.ValueStore#limitSegments}. */
  volatile long spaceLimit = Long.MAX_VALUE;
  private final ConcurrentSkipListMap<Integer, ValueLogSegment> segments = new ConcurrentSkipListMap<>();
  private final Arena arena = Arena.ofShared();
  private final BufferPool buffers;
  /** Null if no appended value waits to be written. */
  private BufferPool.@Nullable Buffer buffer;
  private final MemorySegment header = arena.allocate(ValueRecord.HEADER_BYTES);
  private final ByteBuffer headerView = header.asByteBuffer();
  private final CRC32C crc = new CRC32C();
  private long buffered;
  private boolean dirty;
  /** True if files were created since the last sync of the directory. */
  private volatile boolean directoryDirty;
  private boolean torn;
  private @Nullable ValueLogSegment active;
  /** Segments that are full but not sealed yet. */
  private final Queue<ValueLogSegment> unsealed = new ConcurrentLinkedQueue<>();
  /** Held while full segments are synced and sealed, and while the bucket is closed. */
  private final ReentrantLock sealing = new ReentrantLock();
  private boolean closed;

  /** The end of a bucket: its last segment, 0 = none, and the offset after the last record in it. */
  record BucketEnd(int segment, long offset) {}

  /**
   * @param buffers buffers of {@link #BUFFER_BYTES}
   * @param onFull schedules a call of {@link #sealPending} on another thread
   */
  ValueLogBucket(Environment environment, Vfs vfs, String directory, int number, long segmentBytes, boolean readOnly,
      BufferPool buffers, Runnable onFull) {
    this.vfs = vfs;
    this.number = number;
    this.directory = directory;
    this.segmentBytes = segmentBytes;
    this.activeLimit = Math.min(segmentBytes, SMALLEST_FULL_BYTES);
    this.onFull = onFull;
    this.buffers = buffers;
    this.recycler = new SegmentRecycler(environment, vfs, directory);
    if (!vfs.exists(directory)) return;
    for (String name : vfs.list(directory)) {
      long segment = VfsFiles.numberOf(name, ".vlog");
      if (segment < 0 || segment > Integer.MAX_VALUE) continue;
      segments.put((int) segment, ValueLogSegment.open(vfs, directory, number, (int) segment, readOnly));
    }
  }

  /** @param directory the directory of the value log */
  static String path(String directory, int bucket) {
    return directory + "/bucket-" + VfsFiles.padded(bucket, 3);
  }

  Iterable<ValueLogSegment> segments() {
    return segments.values();
  }

  @Nullable
  ValueLogSegment segment(int segment) {
    return segments.get(segment);
  }

  boolean isLast(ValueLogSegment segment) {
    return segments.higherKey(segment.number) == null;
  }

  String path(int segment) {
    return ValueLogSegment.path(directory, segment);
  }

  // --- recovery ---

  /** Creates the directory if it is missing. Does not sync its entry. */
  void create() {
    vfs.createDirectories(directory);
  }

  /**
   * Counts all unreferenced bytes as garbage.
   *
   * @param live references by segment
   */
  void countGarbage(Map<Integer, Live> live) {
    for (ValueLogSegment segment : segments.values()) {
      Live referred = live.get(segment.number);
      segment.discard(segment.dataBytes() - (referred == null ? 0 : referred.bytes()));
    }
  }

  /**
   * See {@link nokv.spi.ValueStore#recovered}.
   *
   * @param live references by segment
   */
  void recover(Map<Integer, Live> live) {
    for (int named : live.keySet()) {
      if (!segments.containsKey(named))
        throw new CorruptException(path(named)
            + " is missing, but the store refers to values in it. Nothing was changed. If another value store has "
            + "written them, set plugins.value_store as before. Restore a lost file or a backup, or run "
            + "`nokv-launcher repair`, which keeps everything else.");
    }
    for (ValueLogSegment segment : segments.values()) {
      Live referred = live.get(segment.number);
      long end = referred == null ? 0 : referred.last().offset() + referred.last().length();
      boolean last = isLast(segment);
      if (referred == null && last) {
        if (!segment.empty()) segments.put(segment.number, segment.reset());
      } else if (referred == null) {
        delete(segment);
      } else if (!segment.hasHeader) {
        throw segment.damaged(0, "no header of this segment");
      } else if (end > segment.end()) {
        throw segment.damaged(segment.end(), "it ends there, but the store refers to values up to " + end);
      } else if (last || !segment.sealed()) {
        // Even if there is a footer: it may have become durable in the sync that lost the data before it.
        long whole = segment.validEnd(end);
        if (whole < segment.end()) segment.cut(whole);
        if (!last) segment.seal();
      }
    }
    Map.Entry<Integer, ValueLogSegment> last = segments.lastEntry();
    if (last != null && !last.getValue().sealed() && !last.getValue().dropped()) active = last.getValue();
  }

  private void delete(ValueLogSegment segment) {
    assert !isLast(segment) && !directoryDirty : "a durable later segment keeps the number from being used again";
    segment.file.close();
    // A recycled file keeps its size, so small ones would multiply the segments.
    boolean large = segment.end() >= Math.min(segmentBytes, SMALLEST_FULL_BYTES) / 2;
    if (spaceLimit != Long.MAX_VALUE || !large || !recycler.offer(segment)) vfs.delete(path(segment.number));
    segments.remove(segment.number);
  }

  // --- appending ---

  ValuePointer append(int family, byte[] key, byte[] value) {
    long length = ValueRecord.bytes(key.length, value.length);
    if (length > Integer.MAX_VALUE)
      throw new InvalidArgumentException("a key and value of " + length + " bytes; a value log record holds at most "
          + Integer.MAX_VALUE);
    ValueLogSegment segment = active;
    if (segment == null
        || (segment.end() + buffered + length > Math.min(activeLimit, spaceLimit)
            && segment.end() + buffered > SegmentHeader.BYTES))
      segment = roll();
    var pointer = new ValuePointer(number, segment.number, segment.end() + buffered, (int) length);
    ValueRecord.header(header, headerView, crc, segment.salt, family, key, value);
    put(segment, header);
    put(segment, MemorySegment.ofArray(key));
    put(segment, MemorySegment.ofArray(value));
    return pointer;
  }

  private void put(ValueLogSegment segment, MemorySegment bytes) {
    long at = 0;
    while (at < bytes.byteSize()) {
      if (buffered == BUFFER_BYTES) write(segment);
      if (buffer == null) buffer = buffers.acquire();
      long part = Math.min(bytes.byteSize() - at, BUFFER_BYTES - buffered);
      MemorySegment.copy(bytes, at, buffer.memory(), buffered, part);
      buffered += part;
      at += part;
    }
  }

  void write() {
    if (active != null && buffered > 0) write(active);
  }

  private void write(ValueLogSegment segment) {
    if (buffer == null) return;
    dirty = true;
    torn = true;
    segment.append(buffer.memory().asSlice(0, buffered));
    torn = false;
    buffered = 0;
    releaseBuffer();
  }

  private void releaseBuffer() {
    if (buffer != null) buffers.release(buffer);
    buffer = null;
  }

  /** Makes all appended values durable. Returns false if there was nothing to sync. */
  boolean sync() {
    write();
    if (active == null || (!dirty && !directoryDirty && unsealed.isEmpty())) return false;
    sealPending();
    active.sync();
    if (directoryDirty) syncDirectory();
    assert buffered == 0 && !torn : "a sync covers all appended values";
    directoryDirty = false;
    dirty = false;
    for (ValueLogSegment segment : segments.values()) if (segment.dropped() && !isLast(segment)) delete(segment);
    return true;
  }

  /** Syncs and seals the full segments. */
  void sealPending() {
    sealing.lock();
    try {
      if (!closed) unsealed.removeIf(ValueLogSegment::seal);
    } finally {
      sealing.unlock();
    }
  }

  /** Returns true if most of the current segment is garbage, and enough of it to start a new one. */
  boolean isActiveMostlyGarbage() {
    ValueLogSegment segment = active;
    if (segment == null) return !segments.isEmpty() && segments.lastEntry().getValue().dropped();
    return segment.dataBytes() >= Math.min(LEAST_GARBAGE_BYTES, segmentBytes / 4) && 2
        * segment.discarded.get() > segment.dataBytes();
  }

  /** Returns true if the next {@link #sync} will delete or seal segments. */
  boolean needsSync() {
    if (!unsealed.isEmpty()) return true;
    for (ValueLogSegment segment : segments.values()) if (segment.dropped() && !isLast(segment)) return true;
    return false;
  }

  /** Starts the next segment. */
  ValueLogSegment roll() {
    write();
    int next = segments.isEmpty() ? 1 : segments.lastKey() + 1;
    long limit = nextSegmentLimit();
    ValueLogSegment created = recycler.create(number, next);
    activeLimit = created.staleEnd() > 0 ? created.staleEnd() : limit;
    assert buffered == 0 : "a record is written to the segment that its pointer names";
    ValueLogSegment previous = active;
    directoryDirty = true;
    dirty = true;
    segments.put(next, created);
    active = created;
    if (previous != null) {
      unsealed.add(previous);
      onFull.run();
    }
    return created;
  }

  /** Returns the maximum size of the next segment, which grows with the bucket. */
  private long nextSegmentLimit() {
    long bytes = segments.values().stream().mapToLong(ValueLogSegment::end).sum();
    return Math.min(segmentBytes, Math.max(SMALLEST_FULL_BYTES, bytes / 8));
  }

  private void syncDirectory() {
    try {
      vfs.syncDirectory(directory);
    } catch (VfsException e) {
      throw new ReadOnlyException("sync of " + directory
          + " failed; the store is read-only until it is opened again. " + e.getMessage(), e);
    }
  }

  // --- rewinding ---

  BucketEnd end() {
    if (active != null) return new BucketEnd(active.number, active.end() + buffered);
    Map.Entry<Integer, ValueLogSegment> last = segments.lastEntry();
    return last == null ? new BucketEnd(0, 0) : new BucketEnd(last.getKey(), last.getValue().end());
  }

  void rewind(BucketEnd to) {
    ValueLogSegment segment = active;
    if (segment == null) return;
    boolean same = segment.number == to.segment;
    long target = same ? to.offset : SegmentHeader.BYTES;
    if (torn || target < segment.end()) {
      segment.cut(Math.min(target, segment.end()));
      torn = false;
      dirty = false;
    }
    buffered = target - segment.end();
    if (!same) discardFullSince(to, segment.number);
  }

  /** Segments filled since then keep their values, which become garbage at once. */
  private void discardFullSince(BucketEnd to, int previous) {
    for (ValueLogSegment segment : segments.subMap(to.segment, previous).values()) {
      segment.discard(segment.end() - (segment.number == to.segment ? to.offset : SegmentHeader.BYTES));
    }
  }

  // --- copying ---

  int number() {
    return number;
  }

  /**
   * Records the current ends and returns a task that links or copies the segments up to them. The last segment and
   * unsealed ones are copied, because opening the copy may truncate or seal them.
   */
  Runnable checkpoint(String target) {
    Map<Integer, Long> ends = new TreeMap<>();
    for (ValueLogSegment segment : segments.values()) {
      segment.markShared();
      if (isLast(segment) || !segment.sealed()) ends.put(segment.number, segment.end());
      else if (!segment.dropped()) ends.put(segment.number, -1L);
    }
    return () -> {
      vfs.createDirectories(target);
      ends.forEach((segment, end) -> copy(segment, end, target));
      vfs.syncDirectory(target);
    };
  }

  private void copy(int segment, long end, String target) {
    try {
      if (end < 0) vfs.link(path(segment), ValueLogSegment.path(target, segment));
      else VfsFiles.copy(vfs, path(segment), end, ValueLogSegment.path(target, segment));
    } catch (VfsException e) {
      // A segment that was dropped in the meantime is not referenced.
      if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
    }
  }

  // --- dropping ---

  void drop(int segment) {
    ValueLogSegment dropped = segments.get(segment);
    if (dropped == null) return;
    if (!dropped.sealed()) throw new IllegalArgumentException(path(segment) + " is not sealed");
    if (isLast(dropped) || directoryDirty) dropped.markDropped();
    else delete(dropped);
  }

  @Override
  public void close() {
    sealing.lock();
    try {
      closed = true;
      recycler.close();
      for (ValueLogSegment segment : segments.values()) segment.file.close();
      segments.clear();
      releaseBuffer();
      arena.close();
    } finally {
      sealing.unlock();
    }
  }
}
