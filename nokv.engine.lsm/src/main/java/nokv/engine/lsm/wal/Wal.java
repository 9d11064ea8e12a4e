package nokv.engine.lsm.wal;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Timer;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.ReadOnlyException;
import nokv.engine.lsm.manifest.SyncWatermark;
import nokv.runtime.memory.BufferPool;
import nokv.spi.Clock;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.FailStop;
import nokv.spi.HistogramTimer;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/*
 * How the log is written
 *
 * Problem: a sync is slow if it has to write file metadata as well, and a recycled file contains old records that must
 * never be taken for new ones.
 *
 * Idea: records are staged in an off-heap buffer and written to the file once per group. Segments are allocated ahead
 * of their end, so a sync need not write metadata. A segment whose records are no longer needed is renamed and
 * overwritten from its start. If all data is synced when a segment starts, its header and the directory are synced too;
 * after that a crash may lose records, but not the segment. If there is unsynced data, no sync was requested, and none
 * is done: the header records this, and the next sync covers the earlier segments first, one by one.
 *
 * Invariants, kept here and relied upon by {@link WalReplay}:
 * - Each segment number is used once, so a stale record never carries the number of the segment that contains it.
 * - A header or record that declares earlier data as synced is written only after all earlier segments were synced to
 *   their ends.
 * - The name of the segment that the manifest records as the first one is durable in the directory.
 * - There is no valid record of a segment after its end. Replay (if it finds one) and rewind truncate the file and sync
 *   that, before anything is written there again.
 */

/**
 * A segmented, typed write-ahead log in {@code <directory>/wal}. Only one thread at a time may stage, write, sync,
 * rotate and rewind. {@link #read}, {@link #recycleBelow}, {@link #persistSegment}, {@link #syncAhead} and the
 * statistics may be used concurrently by any thread.
 *
 * <p>A failed sync is final: it and every later change throw {@link ReadOnlyException} with the cause. The same holds
 * for a failed write, except for lack of space.
 */
public final class Wal implements AutoCloseable {
  private static final int READ_AHEAD_BYTES = 64 << 10;
  /** The minimum segment size. */
  public static final long MIN_SEGMENT_BYTES = 4096;

  /** The maximum payload size of a record. */
  public static final int MAX_PAYLOAD_BYTES = 1 << 30;

  /**
   * Bytes of files kept for recycling: about what is logged while one memtable fills up. Writing to a new file costs
   * twice as much, because its zeros are written first.
   */
  private static final long SPARE_BYTES = 64 << 20;
  /** Allocated at once. A new segment begins with less, since opening a small store writes and reads all of it. */
  private static final long ALLOCATION_BYTES = 1 << 20;
  private static final long FIRST_ALLOCATION_BYTES = 64 << 10;
  /** Between these two sizes, a segment grows by the size of its records divided by this. */
  private static final int GROWTH_DIVISOR = 8;
  /** A group of this size extends the file itself: zeros would double its cost, and spare it no sync of metadata. */
  private static final long UNALLOCATED_BYTES = 2 * ALLOCATION_BYTES;
  /** The part of a segment that is allocated at once if its size is limited. */
  private static final int ALLOCATION_DIVISOR = 4;
  /** The lowest limit for the size of segments. */
  private static final long SMALL_SEGMENT_BYTES = 16 << 10;

  private final Vfs vfs;
  private final String nodeDirectory;
  private final String directory;
  private final long segmentBytes;
  private final Clock clock;
  private final Counter bytesWritten;
  private final Counter syncs;
  private final Timer syncLatency;
  private final WalReplay.ReplayResult replayResult;

  /** Finished segments: number and end offset. */
  private final ConcurrentSkipListMap<Long, Long> finished = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<Long, VfsFile> open = new ConcurrentSkipListMap<>();
  private final Queue<Long> spares = new ConcurrentLinkedQueue<>();

  private final LogBuffer staged;
  private VfsFile file;
  /** The end of the written log. One reference, so that {@link #read} sees a consistent pair of segment and offset. */
  private volatile EngineLog.Position end;
  /** The synced end of the last segment, if all earlier segments are synced too; otherwise 0. */
  private long durable;
  /** All segments below this number are synced to their ends. */
  private volatile long syncedBelow;
  /** The names and headers of all needed segments up to this one are durable. */
  private volatile long persistedSegment;
  /** Allocated size of the current file. */
  private long allocated;
  private boolean tornWrite;
  private volatile long segmentLimit = Long.MAX_VALUE;
  private @Nullable SyncWatermark syncWatermark;
  private final EventLog events;
  private final FailStop failStop;
  private volatile @Nullable ReadOnlyException failure;
  private long trimmedBytes;

  /**
   * Replays the log, removes everything after its end and prepares it for writing. Changes no file before the replay
   * has succeeded.
   *
   * <p>On return, the end that the replay found is durable. Only then may the value store put new values in place of
   * lost ones; otherwise a pointer from the old tail could become valid again.
   *
   * @param directory the node's directory; its entry for {@code wal} is synced
   * @param segmentBytes size of a segment; a group that does not fit into an empty one enlarges it
   * @param first the lowest segment that is needed according to the manifest; 0 = all existing ones, regardless of what
   *     preceded them
   * @throws CorruptException a record known to be synced is damaged, or a segment is missing; nothing was changed
   */
  public static Wal open(Environment environment, Vfs vfs, String directory, long segmentBytes, long first,
      WalVisitor visitor) {
    return new Wal(environment, vfs, directory, segmentBytes, WalReplay.run(vfs, directory, first, visitor), first);
  }

  /** Replays the log without changing it, for tools and read-only stores. Returns the number of records. */
  public static long replay(Vfs vfs, String directory, long first, WalVisitor visitor) {
    return WalReplay.run(vfs, directory, first, visitor).records();
  }

  /** Returns the greatest number of a segment in a node's directory, which must have one. */
  public static long lastSegment(Vfs vfs, String directory) {
    return WalReplay.segments(vfs, directory + "/wal").getLast();
  }

  private Wal(Environment environment, Vfs vfs, String directory, long segmentBytes, WalReplay.ReplayResult recovered,
      long first) {
    this.vfs = vfs;
    this.nodeDirectory = directory;
    this.directory = directory + "/wal";
    this.segmentBytes = Math.max(segmentBytes, MIN_SEGMENT_BYTES);
    this.clock = environment.clock();
    this.bytesWritten = environment.metrics().counter("wal.bytes");
    this.syncs = environment.metrics().counter("wal.syncs");
    this.events = environment.events();
    this.failStop = environment.failStop();
    this.syncLatency = HistogramTimer.in(environment.metrics(), "wal.sync_latency");
    this.replayResult = recovered;
    this.staged = new LogBuffer(BufferPool.of(environment.memory(), "wal.buffer", LogBuffer.POOLED_BYTES));
    this.end = new EngineLog.Position(0, 0);
    try {
      this.file = start(recovered, Math.max(1, first));
      this.syncWatermark = SyncWatermark.open(vfs, nodeDirectory, SyncWatermark.OF_LOG,
          new SyncWatermark.SyncedEnd(end.segment(), end.offset()));
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  private VfsFile start(WalReplay.ReplayResult recovered, long first) {
    vfs.createDirectories(this.directory);
    vfs.syncDirectory(nodeDirectory);
    // These files are not recycled: if a power loss undid a rename, one of them may hold records of a segment number
    // that is still to be used.
    for (long spare : recovered.spares()) vfs.delete(path(spare));
    for (long lost : recovered.lost()) {
      vfs.delete(path(lost));
      syncDirectory();
    }
    Map.Entry<Long, Long> last = recovered.ends().lastEntry();
    if (last == null) return startSegment(first, 0, true);
    end = new EngineLog.Position(last.getKey(), last.getValue());
    // Not by views of the maps, whose classes would delay the opening.
    finished.putAll(recovered.ends());
    finished.remove(last.getKey());
    VfsFile found = vfs.open(path(end.segment()), Vfs.Mode.READ_WRITE);
    open.put(end.segment(), found);
    for (long number : finished.keySet()) {
      if (number >= recovered.firstUnsynced()) open.put(number, vfs.open(path(number), Vfs.Mode.READ_WRITE));
    }
    syncedBelow = recovered.firstUnsynced();
    allocated = found.size();
    if (recovered.clean()) {
      found.allocate(allocated);
      syncAll(found);
    } else {
      trimmedBytes = allocated - end.offset();
      truncate(found);
    }
    return found;
  }

  /** The position of the next staged record. */
  public EngineLog.Position position() {
    return new EngineLog.Position(end.segment(), end.offset() + staged.bytes());
  }

  /**
   * Returns true if {@code bytes} more (payloads plus {@link #RECORD_OVERHEAD_BYTES} each) should go to the next
   * segment. Call {@link #rotate} then, before staging.
   */
  public boolean needsRotation(long bytes) {
    boolean full = end.offset() + bytes > segmentBytes || allocated > segmentLimit;
    return full && end.offset() > WalHeader.BYTES;
  }

  /**
   * Limits the size of segments below that of the configuration, because the disk has little space: a segment is
   * deleted only when all of it is in tables, which must fit beside it. {@code Long.MAX_VALUE} = no limit.
   */
  public void limitSegments(long bytes) {
    segmentLimit = Math.max(SMALL_SEGMENT_BYTES, bytes);
  }

  /** Size of a record without its payload. */
  public static final int RECORD_OVERHEAD_BYTES = WalRecord.HEADER_BYTES;

  /**
   * Stages a record for the next {@link #write}.
   *
   * @param type 1 to 127
   * @return memory for the payload, {@code length} bytes with undefined content; the caller fills it before it stages
   *     another record
   */
  public MemorySegment stage(int type, int length) {
    requireWritable();
    if (type < 1 || type > Byte.MAX_VALUE || length < 0 || length > MAX_PAYLOAD_BYTES)
      throw new IllegalArgumentException("record of type " + type + ", " + length + " bytes");
    return staged.add(type, length, (int) end.segment(), durable);
  }

  /**
   * Writes the staged records to the file.
   *
   * @throws DiskFullException call {@link #rewind} before anything else
   * @throws ReadOnlyException the write failed for another reason; final
   */
  public void write() {
    requireWritable();
    int bytes = staged.bytes();
    if (bytes == 0) return;
    try {
      if (bytes < UNALLOCATED_BYTES) allocate(file, end.offset() + bytes);
      file.write(end.offset(), staged.seal());
      allocated = Math.max(allocated, end.offset() + bytes);
    } catch (VfsException e) {
      tornWrite = true;
      if (e.kind() == VfsException.Cause.NO_SPACE)
        throw new DiskFullException(file.path() + ": no space for " + bytes
            + " bytes of log. Free some; writes then resume.", e);
      throw fail("write to " + file.path() + " failed", e);
    }
    end = position();
    bytesWritten.inc(bytes);
    staged.clear();
  }

  private void allocate(VfsFile target, long needed) {
    if (needed <= allocated) return;
    long further = Math.clamp(needed / GROWTH_DIVISOR, FIRST_ALLOCATION_BYTES, ALLOCATION_BYTES);
    long size = Math.max(needed, Math.min(segmentBytes, needed + Math.min(further, segmentLimit / ALLOCATION_DIVISOR)));
    allocated = allocateUpTo(target, needed, size);
  }

  /** Allocates only what is needed if there is no space for more. Returns the size of the file. */
  private long allocateUpTo(VfsFile target, long needed, long size) {
    try {
      target.allocate(size);
      return size;
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NO_SPACE || size == needed) throw e;
      // The failed attempt may have taken all that was left, which flushes need too.
      target.truncate(allocated);
      target.allocate(needed);
      return needed;
    }
  }

  /**
   * Makes everything written so far survive a power loss.
   *
   * @throws ReadOnlyException the sync failed; final
   */
  public void sync() {
    requireWritable();
    if (dirty()) syncAll(file);
  }

  /** Syncs all written data, oldest segment first. */
  private void syncAll(VfsFile last) {
    if (durable == 0) syncFinished();
    sync(last);
    if (durable == 0) syncDirectory();
    syncedBelow = end.segment();
    persistedSegment = end.segment();
    durable = end.offset();
    if (syncWatermark != null) syncWatermark.advance(end.segment(), durable);
  }

  private void syncFinished() {
    for (long number = syncedBelow; number < end.segment(); number++) syncConcurrently(number);
    requireWritable();
  }

  /**
   * Starts writing the log to the device while the writer continues, so that little is left for the next requested
   * sync: a sync of 16 MiB would stop all writers for a tenth of a second. Gives no guarantee, because referenced
   * values may not be durable yet.
   */
  void syncAhead() {
    for (long number = syncedBelow; number <= end.segment(); number++) syncConcurrently(number);
  }

  /** Syncs a segment concurrently with its recycling. A failure is reported to the next write. */
  @SuppressWarnings("ReferenceEquality")
  private void syncConcurrently(long number) {
    VfsFile target = open.get(number);
    if (target == null || failure != null) return;
    try {
      target.sync();
    } catch (VfsException e) {
      // If the segment was recycled or closed meanwhile, its data is no longer needed.
      if (open.get(number) == target) fail("sync of " + target.path() + " failed", e);
    }
  }

  /**
   * Makes the name and header of a segment durable. Must be called before durable metadata declares this segment as the
   * start of the log. Successive calls must not go back to an earlier segment. Not thread-safe with itself.
   */
  public void persistSegment(long segment) {
    if (segment <= persistedSegment) return;
    syncConcurrently(segment);
    requireWritable();
    syncDirectory();
    persistedSegment = segment;
  }

  /** Returns true if data was written since the last {@link #sync}. */
  public boolean dirty() {
    return durable != end.offset();
  }

  /** Returns true if a failed {@link #write} may have left bytes in the file. */
  public boolean hasTornWrite() {
    return tornWrite;
  }

  /**
   * Discards the staged records and removes the bytes that a failed {@link #write} left in the file. This syncs the
   * log, so the value store must be synced before.
   */
  public void rewind() {
    requireWritable();
    staged.clear();
    if (tornWrite) truncate(file);
    tornWrite = false;
  }

  /** Truncates the file durably to the end of the log, so that no later byte can be taken for a record. */
  private void truncate(VfsFile target) {
    try {
      target.truncate(end.offset());
      allocated = end.offset();
    } catch (VfsException e) {
      throw fail("truncating " + target.path() + " failed", e);
    }
    syncAll(target);
  }

  /**
   * Starts the next segment. Syncs only if no unsynced data exists. No records may be staged.
   *
   * @throws DiskFullException the next segment could not be created; the current one stays in use
   */
  public void rotate() {
    requireWritable();
    if (staged.bytes() != 0) throw new IllegalStateException(staged.bytes() + " bytes are staged");
    EngineLog.Position before = end;
    finished.put(before.segment(), before.offset());
    VfsFile previous = file;
    try {
      file = startSegment(before.segment() + 1, before.offset(), !dirty());
    } finally {
      if (end.equals(before)) finished.remove(before.segment());
    }
    if (segmentLimit < segmentBytes) truncateFinished(before.segment(), previous, before.offset());
  }

  /** Frees what was allocated for a finished segment and not used. */
  @SuppressWarnings("ReferenceEquality")
  private void truncateFinished(long number, VfsFile segment, long size) {
    try {
      segment.truncate(size);
    } catch (VfsException e) {
      // A flush may have recycled the segment meanwhile.
      if (open.get(number) == segment) throw fail("truncating " + segment.path() + " failed", e);
    }
  }

  /**
   * Starts a segment.
   *
   * @param synced true if all earlier segments are synced
   */
  private VfsFile startSegment(long number, long previousEnd, boolean synced) {
    if (number > Integer.MAX_VALUE)
      throw fail("the log has used up its segment numbers", new IllegalStateException("segment " + number));
    String path = path(number);
    VfsFile next = null;
    try {
      next = create(path);
      allocated = next.size();
      if (allocated >= WalHeader.BYTES) next.allocate(allocated);
      else allocate(next, WalHeader.BYTES);
      try (Arena temporary = Arena.ofConfined()) {
        MemorySegment header = temporary.allocate(WalHeader.BYTES);
        WalHeader.write(header, (int) number, previousEnd, synced);
        next.write(0, header);
      }
    } catch (VfsException e) {
      deleteUnstartedSegment(next, path);
      allocated = end.offset();
      if (e.kind() == VfsException.Cause.NO_SPACE)
        throw new DiskFullException(path + ": no space for a log segment. Free some; writes then resume.", e);
      throw fail("creating " + path + " failed", e);
    }
    open.put(number, next);
    end = new EngineLog.Position(number, WalHeader.BYTES);
    durable = 0;
    if (!synced) return next;
    syncedBelow = number;
    syncAll(next);
    return next;
  }

  private VfsFile create(String path) {
    Long spare = spares.poll();
    if (spare == null) return vfs.open(path, Vfs.Mode.CREATE);
    vfs.rename(path(spare), path);
    return vfs.open(path, Vfs.Mode.READ_WRITE);
  }

  /**
   * Deletes a segment whose start failed. If it were found later, its header would declare that the current segment
   * ends here.
   */
  private void deleteUnstartedSegment(@Nullable VfsFile next, String path) {
    try {
      if (next != null) next.close();
      if (vfs.exists(path)) vfs.delete(path);
    } catch (VfsException e) {
      throw fail("deleting " + path + " failed", e);
    }
    syncDirectory();
  }

  /** Releases the segments below {@code segment}. The manifest must durably record that they are not needed. */
  public void recycleBelow(long segment) {
    long limit = Math.min(segment, end.segment());
    for (Long number : finished.keySet()) {
      if (number >= limit) break;
      if (finished.remove(number) == null) continue;
      VfsFile handle = open.remove(number);
      if (handle != null) handle.close();
      addSpare(number);
    }
  }

  /** Keeps the file for recycling by {@link #create}, unless there are enough already. */
  private void addSpare(long number) {
    if (spares.isEmpty() || (spares.size() + 1) * segmentBytes <= SPARE_BYTES) spares.add(number);
    else vfs.delete(path(number));
  }

  /** Deletes the files kept for recycling, because their space is needed. */
  public void releaseSpares() {
    while (spares.poll() instanceof Long number) vfs.delete(path(number));
  }

  /**
   * Reads a record.
   *
   * @throws CorruptException there is no record at the position, or it is damaged
   */
  public EngineLog.Record read(EngineLog.Position position) {
    long number = position.segment();
    long at = position.offset();
    long limit = limit(number);
    if (at < WalHeader.BYTES || at + WalRecord.HEADER_BYTES > limit) {
      throw new CorruptException(path(number) + " has no record at offset " + at + "; the log holds segments "
          + firstSegment() + " to " + end.segment() + ", this one up to " + limit);
    }
    VfsFile source = source(number);
    try (Arena temporary = Arena.ofConfined()) {
      MemorySegment header = temporary.allocate(WalRecord.HEADER_BYTES);
      source.read(at, header);
      int length = WalRecord.length(header, 0);
      if (length >= 0 && at + WalRecord.HEADER_BYTES + length <= limit) {
        MemorySegment whole = temporary.allocate(WalRecord.HEADER_BYTES + (long) length);
        source.read(at, whole);
        if (WalRecord.length(whole, 0) == length && record(whole, 0, number) instanceof EngineLog.Record record) {
          return record;
        }
      }
      throw new CorruptException(source.path() + " is damaged at offset " + at
          + " (no valid record there), though one was written. Nothing was changed.");
    }
  }

  /** As {@link #read}, for ascending positions. Small records share one read of the file. */
  public void readAll(List<EngineLog.Position> positions, EngineLog.Replay visitor) {
    try (Arena temporary = Arena.ofConfined()) {
      MemorySegment buffer = temporary.allocate(READ_AHEAD_BYTES);
      MemorySegment window = MemorySegment.NULL;
      EngineLog.Position from = null;
      for (EngineLog.Position position : positions) {
        long number = position.segment();
        var record = from == null || from.segment() != number
            ? null
            : record(window, position.offset() - from.offset(), number);
        if (record == null) {
          from = position;
          window = buffer.asSlice(0, Math.clamp(limit(number) - position.offset(), 0, READ_AHEAD_BYTES));
          source(number).read(position.offset(), window);
          record = record(window, 0, number);
        }
        visitor.record(position, record != null ? record : read(position));
      }
    }
  }

  private long limit(long number) {
    EngineLog.Position present = end;
    return number == present.segment() ? present.offset() : finished.getOrDefault(number, 0L);
  }

  private VfsFile source(long number) {
    return open.computeIfAbsent(number, n -> vfs.open(path(n), Vfs.Mode.READ));
  }

  /** Returns null unless the bytes have a whole and valid record of a segment at that offset. */
  private static EngineLog.@Nullable Record record(MemorySegment bytes, long at, long number) {
    long room = bytes.byteSize() - at - WalRecord.HEADER_BYTES;
    boolean valid = room >= 0 && WalRecord.length(bytes, at) >= 0 && WalRecord.length(bytes, at) <= room
        && bytes.get(WalRecord.INT, at + WalRecord.SEGMENT_OFFSET) == number
        && WalRecord.storedChecksum(bytes, at) == WalRecord.checksum(bytes, at);
    return valid
        ? new EngineLog.Record(WalRecord.type(bytes, at), WalRecord.payload(bytes, at).toArray(ValueLayout.JAVA_BYTE))
        : null;
  }

  /**
   * Copies the log from segment {@code first} up to its current end to a node's directory without a log, durably. May
   * run concurrently with the writer; no segment from {@code first} on may be {@linkplain #recycleBelow recycled}
   * meanwhile.
   */
  public void copyTo(String otherNode, long first) {
    String target = otherNode + "/wal";
    vfs.createDirectories(target);
    for (Map.Entry<Long, Long> segment : segments().tailMap(first, true).entrySet()) {
      VfsFiles.copy(vfs, path(segment.getKey()), segment.getValue(), WalReplay.path(target, segment.getKey()));
    }
    vfs.syncDirectory(target);
    vfs.syncDirectory(otherNode);
  }

  /** The lowest segment kept. */
  public long firstSegment() {
    Map.Entry<Long, Long> lowest = finished.firstEntry();
    return lowest == null ? end.segment() : lowest.getKey();
  }

  /** The end offsets of all segments kept, by number. */
  public NavigableMap<Long, Long> segments() {
    EngineLog.Position present = end;
    // Not by the constructor for sorted maps, which fails if a segment is recycled meanwhile.
    var all = new TreeMap<Long, Long>();
    finished.headMap(present.segment()).forEach(all::put);
    all.put(present.segment(), present.offset());
    return all;
  }

  /** Bytes written since the process started. */
  public long bytesWritten() {
    return bytesWritten.getCount();
  }

  /** Returns true if files are kept for recycling. */
  public boolean hasSpares() {
    return !spares.isEmpty();
  }

  /** Bytes of log in all segments kept. */
  public long bytes() {
    return segments().values().stream().mapToLong(Long::longValue).sum();
  }

  /** Bytes of the records that were replayed at opening. */
  public long replayedBytes() {
    return replayResult.bytes();
  }

  /**
   * Bytes that were truncated after the end of the log at opening, because they could have been taken for records
   * later.
   */
  public long trimmedBytes() {
    return trimmedBytes;
  }

  /** The reason why the log accepts no more writes, or null. */
  public @Nullable ReadOnlyException failure() {
    return failure;
  }

  /**
   * Makes the log permanently read-only, because data that must agree with it could not be written. Returns the
   * exception to throw. The first cause is kept. One that is no failure of the disk also stops the node.
   */
  public ReadOnlyException fail(String action, Throwable cause) {
    var failed = new ReadOnlyException(action + "; the store is read-only until it is opened again. "
        + cause.getMessage(), cause);
    if (failure == null) {
      failure = failed;
      failStop.onFailure("the engine (" + action + ")", cause);
      if (failStop.isStopped()) return failed;
      events.report(EventLog.Level.ERROR, "read-only", action + "; the store is read-only until it is opened again",
          cause);
    }
    return failed;
  }

  private void requireWritable() {
    ReadOnlyException failed = failure;
    if (failed != null) throw new ReadOnlyException(String.valueOf(failed.getMessage()), failed);
  }

  private void sync(VfsFile target) {
    long start = clock.nanos();
    try {
      target.sync();
    } catch (VfsException e) {
      throw fail("sync of " + target.path() + " failed", e);
    }
    syncs.inc();
    syncLatency.update(clock.nanos() - start, TimeUnit.NANOSECONDS);
  }

  private void syncDirectory() {
    try {
      vfs.syncDirectory(directory);
    } catch (VfsException e) {
      throw fail("sync of directory " + directory + " failed", e);
    }
  }

  private String path(long number) {
    return WalReplay.path(directory, number);
  }

  private @Nullable VfsFile pollOpenFile() {
    Map.Entry<Long, VfsFile> first = open.pollFirstEntry();
    return first == null ? null : first.getValue();
  }

  /** Closes the files without syncing the log. */
  @Override
  public void close() {
    for (VfsFile handle; (handle = pollOpenFile()) != null;) handle.close();
    if (syncWatermark != null) syncWatermark.close();
    staged.close();
  }
}
