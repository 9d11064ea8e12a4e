package nokv.engine.lsm;

import com.codahale.metrics.Counter;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import nokv.api.DiskFullException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.spi.Clock;
import nokv.spi.EngineBatch;
import nokv.spi.EngineLog;
import nokv.spi.EventLog;
import nokv.spi.Kind;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a full disk recovers
 *
 * Freeing space takes space: a delete must be logged, and a flush writes a table before the memtable's log segments can
 * go. So a ballast file keeps some space in reserve. When a flush, a compaction or a delete finds the disk full, seven
 * eighths of the file are released. Until the disk has room for the whole file again, the store takes only batches that
 * remove data, up to a quarter of the released space; the rest is for flushes and compactions. The last eighth is for
 * the next opening, which starts a new log segment, and a new manifest if that fits.
 *
 * A removal that also puts, such as a pop, never gets the last quarter of the reserve. Neither do a replicator's
 * records, which get a part only on request: they do not show whether they remove data. A flush does not free their log
 * either, so the replicator is warned early: when the free space is down to about twice the reserve.
 *
 * A store that is closed meanwhile continues like this at the next opening, which knows it by the size of the file.
 *
 * The file's size is 1/64 of the store's size. On a disk with little space left it is 1/16 of what the store uses and
 * could use, so that it does not depend on the share of garbage. Memtables and log segments are then limited to half of
 * the reserve, so that every memtable can be flushed. While space is not scarce, the file shrinks with the store.
 */

/** Whether the disk is full, and the ballast file RESERVE, which is released when it is. Thread-safe. */
final class DiskSpace {
  private static final Logger LOG = LoggerFactory.getLogger(DiskSpace.class);
  private static final long MIN_BYTES = 64 << 10;
  private static final int PART_OF_STORE = 64;
  private static final int PART_OF_DISK = 16;
  /** The disk counts as scarce if its free space is less than this many times the largest reserve. */
  private static final int SCARCE_FACTOR = 32;
  /** The file shrinks when it is this many times too large. */
  private static final int SHRINK_FACTOR = 4;
  /** A refused write counts as possible again when there is this many times its size. */
  private static final int REFUSED_FACTOR = 2;
  /** The parts of the reserve for the next opening and for deletes. */
  private static final int PART_FOR_OPENING = 8;
  private static final int PART_FOR_DELETES = 4;
  /** The reserve counts as nearly used when less than this part of it is left for a replicator's removals. */
  private static final int LAST_PART = 16;
  /** Maximum size of a batch that also writes, as the deletion of an element from a collection does. */
  private static final int MAX_DELETING_BATCH_BYTES = 4096;

  final CompactionRoom compactions;
  private final Vfs vfs;
  private final StoreDirectory directory;
  private final String path;
  private final long maxBytes;
  private final LongSupplier storeBytes;
  private final LongSupplier unflushedBytes;
  private final EventLog events;
  private final Counter releases;
  /** Current size of the file. */
  private long bytes;
  /** Full size of the reserve, once it has existed. */
  private long fullBytes;
  private long bytesForDeletes;
  /** What removals with puts, and a replicator's records, can still take by the last measurement of the disk. */
  private final AtomicLong bytesForPuts = new AtomicLong();
  /** What a replicator's records get beyond that, because it stops removals early and needs its own records. */
  private volatile long extraForRecords;
  /** What a replicator's removals get beyond it: the reserve until it is released, less a part for its own records. */
  private volatile long extraForRemovals;
  /** The size that the reserve should have, by that measurement. */
  private volatile long wantedBytes;
  private volatile boolean allowsRecords;
  /** Size of the largest write that found no space since the disk was last reported full; 0 = none. */
  private long refusedBytes;
  private volatile @Nullable DiskFullException releasedFailure;
  private volatile long maxFlushableBytes = Long.MAX_VALUE;
  private volatile long lastFreeBytes;
  private volatile @Nullable DiskFullException flushFailure;
  /** True if a write was refused since the last call of {@link #forgetOldRefusals}. */
  private volatile boolean refusedNow;
  /** The same for the time between the last two calls. */
  private volatile boolean refusedBefore;

  /**
   * @param maxBytes maximum size in bytes; 0 = no reserve
   * @param storeBytes the current size of tables and value log
   * @param unflushedBytes the current size of the memtables
   * @param releases counts how often the reserve was released
   */
  DiskSpace(StoreDirectory directory, long maxBytes, LongSupplier storeBytes, LongSupplier unflushedBytes,
      Clock clock, EventLog events, Counter releases) {
    this.compactions = new CompactionRoom(clock, this);
    this.unflushedBytes = unflushedBytes;
    this.events = events;
    this.releases = releases;
    this.vfs = directory.vfs();
    this.directory = directory;
    this.path = directory.ballastPath();
    this.maxBytes = maxBytes;
    this.storeBytes = storeBytes;
    if (!vfs.exists(path)) return;
    bytes = VfsFiles.size(vfs, path);
    fullBytes = Math.min(bytes, maxBytes);
    if (bytes == 0) startReleased();
  }

  private void startReleased() {
    releasedFailure = new DiskFullException(
        "the disk was full when the store was opened; only deletes are accepted, until there "
            + "is space for the reserve (" + path + ")");
    bytesForDeletes = vfs.freeBytes(directory.path()) / PART_FOR_DELETES;
  }

  /**
   * Releases the reserve before an opening on a disk with less free space than that. The empty file stays and marks the
   * reserve as spent, so that the space is not taken for free space afterwards.
   */
  static void releaseForOpening(StoreDirectory directory) {
    Vfs vfs = directory.vfs();
    String path = directory.ballastPath();
    if (!vfs.exists(path)) return;
    long free = vfs.freeBytes(directory.path());
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ_WRITE)) {
      if (free >= file.size()) return;
      LOG.warn("{}: the disk has only {} bytes free; the reserve was released for the opening", path, free);
      file.truncate(0);
    }
  }

  /** Deletes a reserve that does not begin with zeros: an encrypted one without its key could not be released. */
  static void deleteDamagedReserve(StoreDirectory directory) {
    Vfs vfs = directory.vfs();
    String path = directory.ballastPath();
    if (!vfs.exists(path)) return;
    var sector = new byte[512];
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      file.read(0, MemorySegment.ofArray(sector));
    }
    if (!Arrays.equals(sector, new byte[sector.length])) vfs.delete(path);
  }

  static DiskFullException diskFull(VfsException cause) {
    return new DiskFullException("no disk space for a table; writes resume when there is space again. "
        + cause.getMessage(), cause);
  }

  /** True if freeing disk space has priority over everything else. */
  boolean isShort() {
    // A replicator that wants the reserve refuses new data, and its log may be all that can be freed.
    return refusedBefore || flushFailure != null || releasedFailure != null || allowsRecords && compactions.isLacking();
  }

  /** True if the disk is full, or too full for a compaction. */
  boolean needsFreeing() {
    return isShort() || compactions.isLacking();
  }

  /** The space that a compaction leaves free: if possible, enough that a replicator is not warned. */
  long marginBytes() {
    return isScarce() ? Math.min(lastFreeBytes / 3, wantedBytes * 5 / 2) : 0;
  }

  /** True if the disk is full or nearly so. */
  boolean isScarce() {
    return isShort() || maxFlushableBytes != Long.MAX_VALUE;
  }

  /** Called about every second while the disk is full: a refused write counts for that long. */
  void forgetOldRefusals() {
    refusedBefore = refusedNow;
    refusedNow = false;
  }

  /** The failure of the last flush if the disk was full, or null. */
  @Nullable
  DiskFullException flushFailure() {
    return flushFailure;
  }

  /** @param failure null if the last flush had enough space */
  void setFlushFailure(@Nullable DiskFullException failure) {
    flushFailure = failure;
  }

  /** The free space at the last {@link #restore}, or 0 if it is scarce. Jobs may trade it for fewer writes. */
  long spareBytes() {
    return isScarce() ? 0 : lastFreeBytes;
  }

  /** The free space at the last {@link #restore}. */
  long freeBytes() {
    return lastFreeBytes;
  }

  /** True if tables of this size, and their manifest edit, fit on the disk now. */
  boolean hasRoom(long tableBytes) {
    return vfs.freeBytes(directory.path()) >= tableBytes + MIN_BYTES;
  }

  /** Size of tables and value log. */
  long storeBytes() {
    return storeBytes.getAsLong();
  }

  /** The exception for writers while the reserve is released, or null. */
  @Nullable
  DiskFullException releasedFailure() {
    return releasedFailure;
  }

  /** Returns the warning about a full disk; null = there is none. */
  synchronized @Nullable String warning() {
    if (releasedFailure != null) return "the disk is full; only deletes are accepted";
    if (refusedBytes > 0) return "the disk has no space for a write of " + refusedBytes + " bytes";
    return refusedBefore || flushFailure != null
        ? "the disk has just refused a write for lack of space; if df shows free space, check the quota"
        : null;
  }

  /** The greatest size of a memtable that can be flushed even if the disk is full by then. */
  long maxFlushableBytes() {
    return maxFlushableBytes;
  }

  /** The greatest size of a table that can be purged in the part of the reserve that removals leave. */
  long maxTableBytes() {
    long flushable = maxFlushableBytes;
    return flushable == Long.MAX_VALUE ? flushable : Math.max(MIN_BYTES, flushable / PART_FOR_DELETES);
  }

  /**
   * @throws DiskFullException the reserve is released, and the batch frees no space or exceeds the space for deletes
   */
  void admit(EngineBatch batch) {
    DiskFullException full = releasedFailure;
    if (full == null || batch.entries().isEmpty()) return;
    boolean onlyDeletes = batch.entries().stream().allMatch(DiskSpace::deletes);
    boolean removes = onlyDeletes || batch.isRemoval()
        || batch.byteSize() <= MAX_DELETING_BATCH_BYTES && batch.entries().stream().anyMatch(DiskSpace::deletes);
    if (removes && (onlyDeletes || consumeForPuts(batch.byteSize())) && consumeForDeletes(batch.byteSize())) return;
    refusedNow = true;
    throw new DiskFullException(removes
        ? "the disk is full, and these deletes take " + batch.byteSize() + " bytes of log, more than is reserved for "
            + "them now. Delete less at a time, or try again in some seconds"
        : String.valueOf(full.getMessage()), full);
  }

  private boolean consumeForPuts(long requested) {
    return bytesForPuts.getAndUpdate(left -> left < requested ? left : left - requested) >= requested;
  }

  void allowRecords(boolean allowed) {
    allowsRecords = allowed;
  }

  /** @throws DiskFullException the reserve is released, and a replicator's records get no more of it */
  void admit(List<EngineLog.Record> records) {
    DiskFullException full = releasedFailure;
    long requested = 0;
    for (EngineLog.Record each : records) requested += each.payload().length;
    if (full != null && (!allowsRecords || bytesForPuts.get() + extraForRecords < requested)) {
      throw new DiskFullException(String.valueOf(full.getMessage()), full);
    }
    bytesForPuts.addAndGet(-requested);
  }

  private void shareWithPuts(long freeBytes, long reserveBytes) {
    // Each put takes space again in a table, and so do the earlier ones. If their flush did not fit, no log would go.
    long unflushed = unflushedBytes.getAsLong();
    long part = reserveBytes / PART_FOR_DELETES;
    boolean released = releasedFailure != null;
    bytesForPuts.set((freeBytes - (released ? unflushed : 0) - part) / 2);
    extraForRecords = unflushed / 2;
    extraForRemovals = ((released ? 0 : bytes - bytes / PART_FOR_OPENING - unflushed) - part) / 2;
    wantedBytes = reserveBytes;
  }

  EngineLog.Space forRecords() {
    long left = bytesForPuts.get();
    if (releasedFailure == null) {
      return left < wantedBytes && maxFlushableBytes != Long.MAX_VALUE ? EngineLog.Space.LOW : EngineLog.Space.ENOUGH;
    }
    return removalBytes() < wantedBytes / LAST_PART ? EngineLog.Space.LAST_RESERVE : EngineLog.Space.RESERVE;
  }

  /** See {@link EngineLog#removalBytes}. */
  long removalBytes() {
    return Math.max(0, bytesForPuts.get() + extraForRemovals);
  }

  private static boolean deletes(EngineBatch.Entry entry) {
    return entry.kind() == Kind.DELETE || entry.kind() == Kind.DELETE_RANGE;
  }

  private synchronized boolean consumeForDeletes(long requested) {
    if (bytesForDeletes < requested) return false;
    bytesForDeletes -= requested;
    return true;
  }

  /** Releases the reserve after a write found the disk full. Returns false if there is nothing to release. */
  synchronized boolean release(DiskFullException cause) {
    boolean releasable = bytes > 0 && releasedFailure == null;
    if (releasable) {
      events.problem("disk", EventLog.Level.ERROR, "disk-full", path + ": the disk is full; the reserve of " + bytes
          + " bytes was released for deletes, flushes and compactions. Other writes are refused until it is restored");
      releasedFailure = new DiskFullException(
          "the disk is full; only deletes are accepted, until there is "
              + "space again for the reserve of " + fullBytes + " bytes (" + path + "). "
              + cause.getMessage(),
          cause);
      bytesForDeletes = bytes / PART_FOR_DELETES;
      shareWithPuts(bytes - bytes / PART_FOR_OPENING, fullBytes);
      shrink(bytes / PART_FOR_OPENING);
      releases.inc();
    }
    events.problem("disk", EventLog.Level.ERROR, "disk-full", String.valueOf(cause.getMessage()));
    return releasable;
  }

  /**
   * Reports a write that found no space. The reserve may be untouched: a disk too full for large values can take small
   * ones for a long time.
   */
  synchronized void onWriteRefused(DiskFullException cause, long size) {
    if (allowsRecords) release(cause);
    refusedNow = true;
    refusedBytes = Math.max(refusedBytes, size);
    events.problem("disk", EventLog.Level.ERROR, "disk-full",
        "a write of " + size + " bytes was refused: " + cause.getMessage());
  }

  /**
   * Releases the part for the next opening to a flush that failed although the rest was released. Without that flush no
   * space would ever be freed; after it there is soon space for both.
   */
  synchronized void releaseRest() {
    if (releasedFailure != null && bytes > 0) shrink(0);
  }

  private void shrink(long to) {
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ_WRITE)) {
      file.truncate(to);
      bytes = to;
    } catch (VfsException e) {
      LOG.warn("cannot truncate {}: {}", path, e.getMessage());
    }
  }

  /**
   * Creates or enlarges the file if there is space, or shrinks it if the store has become much smaller. Called
   * regularly and whenever space may have been freed. On failure the file stays as it is, until the next call.
   */
  synchronized void restore() {
    long usedBytes = storeBytes.getAsLong();
    long freeBytes;
    try {
      freeBytes = vfs.freeBytes(directory.path());
    } catch (VfsException e) {
      LOG.warn("cannot restore {} now: {}", path, e.getMessage());
      return;
    }
    lastFreeBytes = freeBytes;
    if (maxBytes == 0) return;
    if (refusedBytes > 0 && freeBytes > REFUSED_FACTOR * refusedBytes) {
      refusedBytes = 0;
      if (releasedFailure == null) reportSpace();
    }
    boolean scarce = freeBytes / SCARCE_FACTOR < maxBytes;
    long share = Math.max(usedBytes / PART_OF_STORE, scarce ? (freeBytes + usedBytes) / PART_OF_DISK : 0);
    long shareBytes = Math.min(maxBytes, Long.highestOneBit(Math.max(1, share)));
    if (!scarce && releasedFailure == null && shareBytes >= MIN_BYTES && shareBytes <= bytes / SHRINK_FACTOR) {
      shrink(shareBytes);
      fullBytes = bytes;
    }
    long targetBytes = Math.max(fullBytes, shareBytes);
    if (targetBytes < MIN_BYTES || bytes >= targetBytes || enlarge(targetBytes, freeBytes)) {
      if (releasedFailure != null) reportSpace();
      releasedFailure = null;
    } else if (releasedFailure == null && bytes > 0 && bytes < targetBytes / 2) {
      // The last run has released it. Its space is for deletes, flushes and compactions, not for what filled the disk.
      startReleased();
    } else if (releasedFailure != null) {
      bytesForDeletes = Math.max(bytesForDeletes, freeBytes / PART_FOR_DELETES);
    }
    shareWithPuts(freeBytes, targetBytes);
    maxFlushableBytes = scarce ? Math.max(fullBytes / 2, MIN_BYTES) : Long.MAX_VALUE;
  }

  /** Reports that a full disk has space again, unless it still has too little for what was refused. */
  synchronized void reportSpace() {
    if (refusedBytes == 0) events.solved("disk", "disk-free", "the disk has space again; writes are accepted");
  }

  private boolean enlarge(long targetBytes, long freeBytes) {
    // A failed attempt would take all that is left for a moment, in which a flush fails.
    // Records that may use the reserve would release it again at once, unless they have as much space beside it.
    if (freeBytes < targetBytes - bytes + (allowsRecords ? targetBytes : 0)) return false;
    try (VfsFile file = vfs.open(path, vfs.exists(path) ? Vfs.Mode.READ_WRITE : Vfs.Mode.CREATE)) {
      file.allocate(targetBytes);
      bytes = targetBytes;
      fullBytes = targetBytes;
      return true;
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NO_SPACE) LOG.warn("cannot create {}: {}", path, e.getMessage());
      return false;
    }
  }
}
