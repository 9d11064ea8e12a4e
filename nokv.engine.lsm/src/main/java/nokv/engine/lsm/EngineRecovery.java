package nokv.engine.lsm;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.level.ValueSegmentRefCounts;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.ValueSegmentReference;
import nokv.engine.lsm.memtable.MemtablePool;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.read.BatchRangeDeletes;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.repair.LostFileDirectory;
import nokv.engine.lsm.space.Ballast;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.Fetcher;
import nokv.engine.lsm.table.TableReader;
import nokv.engine.lsm.wal.BatchRecord;
import nokv.engine.lsm.wal.Wal;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens and recovers the engine. Reads the manifest and the tables, then replays the log from the first needed segment
 * into memtables. Nothing is changed until all of that has been verified. Then the torn tail of the log is removed, the
 * value store receives the live references, a new manifest starts, and orphaned files are deleted.
 */
final class EngineRecovery {
  private static final Logger LOG = LoggerFactory.getLogger(EngineRecovery.class);
  /** The index of a replayed memtable is on the heap: 12 bytes an entry, and twice as much while it is sorted. */
  private static final long MAX_REPLAYED_MEMTABLE_BYTES = 64L << 20;
  private static final long PROGRESS_NANOS = 5_000_000_000L;
  /** Reading the clock for each record would slow the replay of small ones. */
  private static final int PROGRESS_CHECK_BYTES = 256 << 10;

  private final Environment environment;
  private final EngineOptions options;
  private final StoreDirectory directory;
  private final ValueStore values;
  private final boolean readOnly;
  /** Null = the replicator reads its records later. */
  private final EngineLog.@Nullable Replay replicator;
  /** Resources to close, last to first, if the opening fails. */
  private final Deque<AutoCloseable> resourcesToClose = new ArrayDeque<>();
  private final List<EngineLog.Position> replicatorRecords = new ArrayList<>();
  private final Map<SegmentId, ValueStore.Live> liveValues = new HashMap<>();
  private final ValueSegmentRefCounts segmentRefCounts = new ValueSegmentRefCounts();
  private final MemtablePool memtables;
  /** Memtables with the log's entries that are in no table, newest first. */
  private final Deque<FlushableMemtable> replayedMemtables = new ArrayDeque<>();
  private long lastSequence;
  private long replayedBatches;
  private long maxReplayedBytes;
  private boolean isNewStore;
  private long readBytes;
  private long progressNanos;

  private EngineRecovery(Environment environment, EngineOptions options, Vfs vfs, ValueStore values, String path,
      boolean readOnly, EngineLog.@Nullable Replay replicator) {
    this.replicator = replicator;
    this.environment = environment;
    this.options = options;
    this.directory = new StoreDirectory(vfs, path);
    this.values = values;
    this.readOnly = readOnly;
    memtables = new MemtablePool(options.memtable(), environment.random().getAsLong());
  }

  static LsmEngine open(Environment environment, EngineOptions options, Vfs vfs, ValueStore values, String path,
      boolean readOnly, EngineLog.@Nullable Replay replicator) {
    var opening = new EngineRecovery(environment, options, vfs, values, path, readOnly, replicator);
    try {
      return opening.recover();
    } catch (Throwable e) {
      for (AutoCloseable part : opening.resourcesToClose) {
        try {
          part.close();
        } catch (Exception suppressed) {
          e.addSuppressed(suppressed);
        }
      }
      throw e;
    }
  }

  private LsmEngine recover() {
    long start = environment.clock().nanos();
    progressNanos = start;
    isNewStore = !directory.holdsStore();
    if (isNewStore && readOnly) {
      throw new ConfigException(directory.path() + " holds no NoKV store; a read-only opening does not create one");
    }
    if (isNewStore) directory.create();
    var owned = new ArrayList<AutoCloseable>();
    owned.add(closeOnFailure(directory.lock(readOnly)));
    // On a full disk, the table of a memtable must fit into what is left.
    long free = readOnly ? Long.MAX_VALUE : Ballast.prepareOpening(directory);
    maxReplayedBytes = Math.min(options.memtableBytes(), Math.clamp(free / 2, 16 << 10, MAX_REPLAYED_MEMTABLE_BYTES));
    EngineMemory.Share memory = closeOnFailure(EngineMemory.join(environment.memory(), options, memtables));
    owned.add(memory);
    owned.add(closeOnFailure(memtables));

    Manifest manifest = closeOnFailure(readManifest());
    if (!readOnly) manifest.syncFoundEdits();
    var fetcher = new Fetcher(environment.syncs(), environment.clock());
    var pacer = new DiskPacer(environment.clock(), LockSupport::parkNanos, fetcher::started, environment.metrics());
    var engine = new LsmEngine[1];
    // No table becomes obsolete before the engine exists.
    var files = new TableFileManager(directory, manifest, memory.cache(), fetcher, pacer,
        segmentRefCounts, options.verifyTables(), manager -> engine[0].deleteObsoleteTables());
    List<TableAtLevel> tables = openTables(manifest, files);
    lastSequence = manifest.flushedSequence();
    Wal wal = replay(manifest, pacer);
    if (!replayedMemtables.isEmpty()) replayedMemtables.getFirst().sort();
    // An ingested table has a sequence that no flush has recorded yet.
    for (TableAtLevel placed : tables) lastSequence = Math.max(lastSequence, placed.table().meta.maxSequence());
    long maxVersion = manifest.maxVersion();
    for (FlushableMemtable run : replayedMemtables) maxVersion = Math.max(maxVersion, run.maxVersion());
    int removed = 0;
    if (!readOnly && !manifest.isEndVerified()) preserveUnknownTables(liveFileNames(manifest));
    values.recovered(List.copyOf(liveValues.values()));
    if (!readOnly) {
      removed = files.deleteOrphans(liveFileNames(manifest));
      if (manifest.isCheckpoint() || !options.moved() && manifest.isCopy()) noteCopy(manifest);
      manifest.start();
    }
    var active = new FlushableMemtable(memtables, wal == null ? 0 : wal.position().segment(), segmentRefCounts);
    closeOnFailure(active::release);
    var versions = new VersionSet(manifest, active, List.copyOf(replayedMemtables), tables);
    engine[0] = new LsmEngine(environment, options, memory, values, manifest, files, versions, wal, replicatorRecords,
        lastSequence, maxVersion, owned);
    resourcesToClose.clear();
    logRecovery(wal, removed, environment.clock().nanos() - start, tables.size());
    engine[0].start();
    return engine[0];
  }

  private void noteCopy(Manifest manifest) {
    LOG.info("{} is a copy of a store's directory; feeds end if the store may have gone back", directory.path());
    manifest.preset(StorageEngine.COPY_OPENED,
        ByteBuffer.allocate(Long.BYTES).putLong(environment.clock().millis()).array());
  }

  private Manifest readManifest() {
    try {
      return Manifest.read(directory.vfs(), directory.path(), options.manifestBytes());
    } catch (CorruptException e) {
      // A missing plugin is no reason for a repair.
      directory.requireRecognized();
      throw e;
    }
  }

  private <T extends AutoCloseable> T closeOnFailure(T part) {
    resourcesToClose.push(part);
    return part;
  }

  private List<TableAtLevel> openTables(Manifest manifest, TableFileManager files) {
    var tables = new ArrayList<TableAtLevel>();
    for (AddTable add : manifest.tables()) {
      TableFile table = files.open(add.table());
      closeOnFailure(table::release);
      tables.add(new TableAtLevel(add.level(), table));
      for (ValueSegmentReference value : add.table().valueReferences())
        addLiveValues(new ValueStore.Live(value.last(), value.bytes()));
    }
    return tables;
  }

  private void addLiveValues(ValueStore.Live values) {
    liveValues.merge(new SegmentId(values.last().bucket(), values.last().segment()), values, ValueStore.Live::plus);
  }

  /**
   * Moves complete tables that the manifest does not name to {@code lost}, with their values, instead of deleting them.
   * Called if the manifest may be incomplete: such a table may be the only copy of its data. That happens after a store
   * was written by an older release, or if the process ended between writing a new manifest and its mark.
   */
  private void preserveUnknownTables(Set<String> known) {
    var lost = new LostFileDirectory(directory);
    for (String name : directory.vfs().list(directory.tablesPath())) {
      if (known.contains(name)) continue;
      String path = directory.tablePath(name);
      try (TableReader table = TableReader.open(directory.vfs().open(path, Vfs.Mode.READ), new BlockCache(0))) {
        lost.preserve(values, TableFileManager.describe(0, 0, table).valueReferences());
      } catch (CorruptException e) {
        // The table was never finished, so no manifest has named it.
        continue;
      }
      LOG.warn("{} is a complete table that the manifest does not name, most likely left by a killed process. It was "
          + "moved to {} and can be deleted", path, lost.moveToLost(path));
    }
  }

  private static Set<String> liveFileNames(Manifest manifest) {
    var names = new HashSet<String>();
    for (AddTable add : manifest.tables()) names.add(add.table().fileName());
    return names;
  }

  /**
   * The memtable for a replayed batch.
   *
   * @param bytes size of the batch
   * @param segment log segment that holds it
   */
  private FlushableMemtable memtableFor(long bytes, long segment) {
    FlushableMemtable last = replayedMemtables.peek();
    if (last != null && last.bytes() + bytes <= maxReplayedBytes)
      return last;
    if (last != null) last.sort();
    FlushableMemtable run = FlushableMemtable.unsorted(memtables, segment, segmentRefCounts);
    closeOnFailure(run::release);
    replayedMemtables.push(run);
    return run;
  }

  private @Nullable Wal replay(Manifest manifest, DiskPacer pacer) {
    if (readOnly) {
      Wal.replay(directory.vfs(), directory.path(), Math.max(1, manifest.walSegment()), this::replayRecord);
      return null;
    }
    return closeOnFailure(Wal.open(environment, pacer.forLog(directory.vfs()), directory.path(),
        options.walSegmentBytes(), Math.max(1, manifest.walSegment()), this::replayRecord));
  }

  private boolean replayRecord(int type, MemorySegment payload, EngineLog.Position position, boolean durable) {
    if (isNewStore) {
      throw new CorruptException(directory.path() + " has a log with records but no CURRENT file. Nothing was changed. "
          + "Restore CURRENT or a backup");
    }
    reportProgress(payload.byteSize(), position);
    if (ReplicatorLog.isReplicatorRecord(type)) {
      // The first position keeps the segments from being recycled.
      if (replicator == null || replicatorRecords.isEmpty()) replicatorRecords.add(position);
      if (replicator != null) {
        replicator.record(position, new EngineLog.Record(type, payload.toArray(ValueLayout.JAVA_BYTE)));
      }
      return true;
    }
    if (type != BatchRecord.TYPE) {
      throw new TooNewException("the log has a record of unknown type " + type + " in segment " + position.segment()
          + ": use a newer build");
    }
    BatchRecord batch = BatchRecord.of(payload);
    if (batch.sequence() <= lastSequence) return true;
    boolean deletesRanges = false;
    boolean hasPointers = false;
    while (batch.next()) {
      deletesRanges |= batch.kind() == Kind.DELETE_RANGE;
      hasPointers |= batch.pointer() != null;
    }
    if (hasPointers) {
      for (ValuePointer pointer : BatchRangeDeletes.survivingPointers(batch)) {
        if (!durable && !values.verify(pointer)) return false;
        addLiveValues(ValueStore.Live.of(pointer));
      }
    }
    memtableFor(payload.byteSize(), position.segment()).apply(batch, deletesRanges);
    lastSequence = batch.sequence();
    replayedBatches++;
    return true;
  }

  private void reportProgress(long bytes, EngineLog.Position position) {
    readBytes += bytes;
    if (readBytes % PROGRESS_CHECK_BYTES >= bytes) return;
    long now = environment.clock().nanos();
    if (now - progressNanos < PROGRESS_NANOS) return;
    progressNanos = now;
    environment.events().report(EventLog.Level.INFO, "log-replay", directory.path() + " is opening: has read "
        + (readBytes >> 20) + " MiB of its log, up to segment " + position.segment() + " of "
        + Wal.lastSegment(directory.vfs(), directory.path()));
  }

  private void logRecovery(@Nullable Wal wal, int removed, long nanos, int tables) {
    long bytes = wal == null ? 0 : wal.replayedBytes();
    long trimmed = wal == null ? 0 : wal.trimmedBytes();
    long millis = nanos / 1_000_000;
    var metrics = environment.metrics();
    metrics.counter("recovery.batches_replayed").inc(replayedBatches);
    metrics.counter("recovery.bytes_replayed").inc(bytes);
    metrics.counter("recovery.bytes_trimmed").inc(trimmed);
    metrics.counter("recovery.files_removed").inc(removed);
    metrics.counter("recovery.millis").inc(millis);
    LOG.info("{} opened in {} ms: {} tables; {} batches replayed from {} bytes of log; {} bytes trimmed; {} files "
        + "removed", directory.path(), millis, tables, replayedBatches, bytes, trimmed, removed);
  }
}
