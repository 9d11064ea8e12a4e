package nokv.engine.lsm;

import com.codahale.metrics.Counter;
import java.util.List;
import java.util.NavigableMap;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.wal.CommitQueue;
import nokv.engine.lsm.wal.Wal;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recycles segments of the write-ahead log that neither a memtable nor the replicator needs. The manifest records the
 * first segment needed; only segments below it are recycled. Thread-safe.
 */
final class LogRecycler {
  private static final Logger LOG = LoggerFactory.getLogger(LogRecycler.class);
  /** The store is quiet after this many calls of {@link #shrinkIfQuiet} with fewer than this many bytes between two. */
  private static final int CALLS_UNTIL_QUIET = 5;
  private static final long QUIET_BYTES = 256 << 10;
  /** Part of the store that the log of the active memtable may take when the store is quiet. */
  private static final int QUIET_LOG_DIVISOR = 8;

  private final Environment environment;
  private final Manifest manifest;
  private final VersionSet versions;
  private final JobScheduler scheduler;
  private final DiskLedger space;
  private final StoreState state;
  private final Wal wal;
  private final CommitQueue queue;
  private final GarbageState garbage;
  private final ReplicatorLog replicatorLog;
  private final Counter backlogWarnings;
  /** Log size without a backlog. Only whole segments are recycled, however small the memtables are. */
  private final long usualBytes;
  private long warningBytes;
  private long bytesAtLastCall;
  private int quietCalls;

  /** @param replicatorRecords positions of the replicator's records in the log */
  LogRecycler(Environment environment, EngineOptions options, Manifest manifest, VersionSet versions,
      JobScheduler scheduler, DiskLedger space, StoreState state, Wal wal, CommitQueue queue,
      MemtableWriter commits, GarbageState garbage, List<EngineLog.Position> replicatorRecords) {
    this.environment = environment;
    this.manifest = manifest;
    this.versions = versions;
    this.scheduler = scheduler;
    this.space = space;
    this.state = state;
    this.wal = wal;
    this.queue = queue;
    this.garbage = garbage;
    usualBytes = 2 * Math.max(options.memtableBudget(), options.walSegmentBytes());
    backlogWarnings = environment.metrics().counter("wal.backlog_warnings");
    replicatorLog = new ReplicatorLog(wal, queue, space, commits, replicatorRecords,
        this::firstNeededByMemtables, this::releaseSegments);
  }

  ReplicatorLog replicatorLog() {
    return replicatorLog;
  }

  private long firstNeededByMemtables() {
    return firstNeededByMemtables(List.of());
  }

  /** The first segment that is needed once these memtables are in tables. */
  long firstNeededAfter(List<FlushableMemtable> flushed) {
    return Math.min(firstNeededByMemtables(flushed), replicatorLog.firstNeededSegment());
  }

  private long firstNeededByMemtables(List<FlushableMemtable> flushed) {
    // Read first: what earlier segments hold has been applied by then, so an empty memtable needs none of them.
    long present = wal.position().segment();
    SuperVersion superVersion = versions.current();
    long needed = superVersion.active.isEmpty() ? present : superVersion.active.firstSegment;
    for (FlushableMemtable buffer : superVersion.sealed) if (!flushed.contains(buffer)) needed = buffer.firstSegment;
    return needed;
  }

  /**
   * The manifest change after a flush.
   *
   * @param sequence everything up to here is in tables
   * @param segment the first log segment still needed
   */
  ManifestChange.Flushed flushed(long sequence, long segment) {
    wal.persistSegment(segment);
    return new ManifestChange.Flushed(sequence, segment);
  }

  /**
   * Recycles the segments that the manifest no longer needs. Logs a warning if the rest exceeds twice the size of the
   * memtables or of a segment, and again each time it has doubled.
   */
  void recycle() {
    wal.recycleBelow(manifest.walSegment());
    if (space.needsFreeing()) wal.releaseSpares();
    long held = wal.bytes();
    if (held < usualBytes) {
      warningBytes = usualBytes;
    } else if (held >= warningBytes) {
      warningBytes = 2 * held;
      backlogWarnings.inc();
      LOG.warn("the log holds {} bytes, from segment {} on; {} of them only because the replicator needs them", held,
          wal.firstSegment(), replicatorLog.pinnedBytes());
    }
  }

  /**
   * Frees log that only makes writes faster, once there are hardly any: recycled segments, and segments that only the
   * active memtable needs. In a small store they would take more space than the data. Called about every second by one
   * thread at a time, until it returns false after the last write.
   *
   * @param sealActive flushes the active memtable
   * @return true if there is log that may be freed later
   */
  boolean shrinkIfQuiet(Runnable sealActive) {
    long written = wal.bytesWritten();
    quietCalls = written - bytesAtLastCall < QUIET_BYTES ? quietCalls + 1 : 0;
    bytesAtLastCall = written;
    boolean large = bytesOfActive() > space.dataBytes() / QUIET_LOG_DIVISOR;
    if (quietCalls < CALLS_UNTIL_QUIET) return large || wal.hasSpares();
    wal.releaseSpares();
    if (large) sealActive.run();
    return large;
  }

  /** Returns the size of the segments that a flush of the active memtable would free. */
  private long bytesOfActive() {
    NavigableMap<Long, Long> ends = wal.segments().tailMap(versions.current().active.firstSegment, true);
    // The last segment stays in any case.
    ends.pollLastEntry();
    return ends.values().stream().mapToLong(Long::longValue).sum();
  }

  /**
   * Frees all log but one small segment, because the disk is full. Called about every second.
   *
   * @param sealActive flushes the active memtable
   */
  void freeLog(Runnable sealActive) {
    if (!versions.current().active.isEmpty() && bytesOfActive() > 0) sealActive.run();
    wal.releaseSpares();
    queue.rotateIfFull();
    releaseSegments();
  }

  /** Deletes recycled segments that are kept for reuse. */
  void releaseSpares() {
    wal.releaseSpares();
  }

  /** Memtables or the replicator need less of the log: records that in the manifest if it frees a segment. */
  private void releaseSegments() {
    if (firstNeededAfter(List.of()) <= manifest.walSegment()) return;
    scheduler.runOn(environment.io(), () -> {
      try {
        versions.editFlushed(() -> flushed(manifest.flushedSequence(), firstNeededAfter(List.of())));
        recycle();
        // Deletes the recycled segments unless writes follow.
        garbage.scheduleScan();
      } catch (NoKVException e) {
        // If the disk is full, the next flush records it. A failed manifest takes no further edits.
        if (e instanceof ReadOnlyException) state.fail(e);
      }
    });
  }
}
