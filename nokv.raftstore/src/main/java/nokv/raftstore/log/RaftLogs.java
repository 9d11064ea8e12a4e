package nokv.raftstore.log;

import java.lang.ref.SoftReference;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import nokv.api.CorruptException;
import nokv.raftstore.log.RegionLog.EntryRun;
import nokv.raftstore.raft.LogEntry;
import nokv.runtime.Node;
import nokv.spi.EngineLog;
import nokv.spi.EngineLog.Position;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * The raft logs of all regions of a store, kept as records of the engine's log; see {@code
 * docs/reference/formats/raft.md}. The newest entries of all regions share one cache with a size limit. Confined to the
 * thread of the store loop.
 */
public final class RaftLogs {
  private final EngineLog log;
  private final long cacheBytes;
  private final Map<Long, RegionLog> regions = new HashMap<>();
  /** Oldest first. May contain runs that have been dropped from the cache. */
  private final ArrayDeque<EntryRun> cachedRuns = new ArrayDeque<>();
  private long cachedBytes;
  private @Nullable Position releasedPosition;
  /** A store without regions needs no record before this one. */
  private @Nullable Position lastRemoval;
  private @Nullable Position lastPosition;
  /** Can be freed at any time: a record may be large. */
  private SoftReference<List<LogEntry>> lastEntries = new SoftReference<>(List.of());

  private RaftLogs(Supplier<StorageEngine> engine, long cacheBytes) {
    this.cacheBytes = cacheBytes;
    boolean replayed = engine instanceof Node.EngineOpener opener && opener.openAndReplay(this::replay);
    log = engine.get().log();
    if (!replayed) log.replay(this::replay);
  }

  /** Replays the engine's log, if possible in the pass that opens the engine. */
  public static RaftLogs open(Supplier<StorageEngine> engine, long cacheBytes) {
    return new RaftLogs(engine, cacheBytes);
  }

  /** Returns the size of the entries that the disk has space for. Each is written to a table, too. */
  public long roomBytes() {
    return log.recordBytes() / 2;
  }

  private void replay(Position position, EngineLog.Record record) {
    byte[] payload = record.payload();
    switch (record.type()) {
      case EntriesRecord.TYPE -> region(EntriesRecord.region(payload)).replay(EntriesRecord.decode(payload), position);
      case StateRecord.TYPE -> {
        var state = StateRecord.decode(payload);
        region(state.region()).onStored(state, position);
      }
      case RemovedRecord.TYPE -> {
        regions.remove(RemovedRecord.decode(payload));
        lastRemoval = position;
      }
      default -> throw new CorruptException("the log holds a record of type " + record.type()
          + ", which is no type of the raft replicator");
    }
  }

  /** Returns the log of a region, empty if there was none. */
  public RegionLog region(long id) {
    return regions.computeIfAbsent(id, each -> new RegionLog(this, each));
  }

  /** Removes the log of a region after its removal is durable. */
  public void forget(long id) {
    regions.remove(id);
  }

  public LogBatch batch() {
    return new LogBatch(log, position -> lastRemoval = position);
  }

  /** Releases the segments of the engine's log that no region needs. */
  public void release() {
    Position needed = null;
    for (RegionLog region : regions.values()) {
      Position its = region.firstNeededPosition();
      if (its != null && (needed == null || its.compareTo(needed) < 0)) needed = its;
    }
    if (needed == null) needed = lastRemoval;
    if (needed == null || (releasedPosition != null && releasedPosition.compareTo(needed) >= 0)) return;
    releasedPosition = needed;
    log.release(needed);
  }

  /** Returns the bytes of the engine's log that are kept only for raft records. */
  public long pinnedBytes() {
    return log.pinnedBytes();
  }

  /** Returns the regions that pin the oldest segment of the engine's log. */
  public List<RegionLog> regionsPinningOldestSegment() {
    long segment = Long.MAX_VALUE;
    var found = new ArrayList<RegionLog>();
    for (RegionLog region : regions.values()) {
      Position needed = region.firstNeededPosition();
      if (needed == null || needed.segment() > segment) continue;
      if (needed.segment() < segment) found.clear();
      segment = needed.segment();
      found.add(region);
    }
    return found;
  }

  public long cachedBytes() {
    return cachedBytes;
  }

  /** @param record all entries of the record that contains the run */
  void addToCache(EntryRun run, List<LogEntry> record) {
    // A large run would evict all others, and be evicted by the next one before it is sent and applied.
    if (run.bytes > cacheBytes / 2) {
      run.cached = null;
      remember(run.position, record);
      return;
    }
    cachedRuns.add(run);
    cachedBytes += run.bytes;
    while (cachedBytes > cacheBytes) forget(cachedRuns.remove());
  }

  void forget(EntryRun run) {
    if (run.cached == null) return;
    run.cached = null;
    cachedBytes -= run.bytes;
    // Truncated runs accumulate at the front if many regions are truncated and few append.
    while (!cachedRuns.isEmpty() && cachedRuns.getFirst().cached == null) cachedRuns.remove();
  }

  /**
   * Reads the entries of a record back. Caches the last record, because the next entry read is usually in the same one.
   */
  List<LogEntry> read(long region, Position position) {
    if (remembered(position) instanceof List<LogEntry> last) return last;
    List<LogEntry> entries = readFromDisk(region, position);
    remember(position, entries);
    return entries;
  }

  private void remember(Position position, List<LogEntry> entries) {
    lastEntries = new SoftReference<>(entries);
    lastPosition = position;
  }

  /** Returns the entries of a record if it is the last that was read back or too large for the cache, or null. */
  @Nullable
  List<LogEntry> remembered(Position position) {
    return position.equals(lastPosition) ? lastEntries.get() : null;
  }

  /** Thread-safe. */
  List<LogEntry> readFromDisk(long region, Position position) {
    var record = log.read(position);
    if (record.type() != EntriesRecord.TYPE || EntriesRecord.region(record.payload()) != region) {
      throw new CorruptException("the log's record at segment " + position.segment() + ", offset " + position.offset()
          + " does not hold entries of region " + region);
    }
    return EntriesRecord.decode(record.payload());
  }
}
