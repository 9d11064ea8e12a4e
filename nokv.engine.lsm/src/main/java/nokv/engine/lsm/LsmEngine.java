package nokv.engine.lsm;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.api.Timestamp;
import nokv.engine.lsm.compaction.CompactionQueue;
import nokv.engine.lsm.compaction.FlushRateEstimator;
import nokv.engine.lsm.compaction.RetentionWatermarks;
import nokv.engine.lsm.compaction.SubcompactionBoundaries;
import nokv.engine.lsm.compaction.ValueSegmentManager;
import nokv.engine.lsm.compaction.VersionListIterator;
import nokv.engine.lsm.hotkeys.HotKeyTracker;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.pacing.HeavyWriteThrottle;
import nokv.engine.lsm.read.AbstractCursor;
import nokv.engine.lsm.read.AllVersionsCursor;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.ForwardCursor;
import nokv.engine.lsm.read.KeySampler;
import nokv.engine.lsm.read.PinnedSuperVersion;
import nokv.engine.lsm.read.PointReader;
import nokv.engine.lsm.read.Prefetcher;
import nokv.engine.lsm.read.ReadAheadCursor;
import nokv.engine.lsm.read.RecentVersions;
import nokv.engine.lsm.read.ReverseCursor;
import nokv.engine.lsm.read.RowCache;
import nokv.engine.lsm.read.RowCacheTable;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.ValueCache;
import nokv.engine.lsm.read.ValueReader;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.wal.CommitQueue;
import nokv.engine.lsm.wal.Wal;
import nokv.runtime.commit.WriteThrottle;
import nokv.runtime.output.OutputVfs;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.StagedVersions;
import nokv.spi.StorageEngine;
import nokv.spi.Timer;
import nokv.spi.ValueStore;
import nokv.spi.Version;
import nokv.spi.Vfs;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * The LSM engine: write-ahead log, memtables, tables in levels, and a separate store for large values. Thread-safe.
 *
 * <p>This class assembles the parts, each from the parts that it uses. Writes go to the {@link CommitQueue}, which
 * applies them through {@link MemtableWriter}; reads go to {@link PointReader} and the cursors; flushes and compactions
 * run in {@link JobScheduler}.
 */
final class LsmEngine implements StorageEngine, WriteThrottle {
  private static final int MAX_METADATA_BYTES = 64 << 10;
  /** Interval between searches for tables that are mostly garbage; a change of tables triggers one as well. */
  private static final long RECLAIM_MILLIS = 10_000;
  private static final long SHORT_LOG_BYTES = 64 << 10;
  private static final Duration SHORT_LOG_DELAY = Duration.ofSeconds(1);

  private final Environment environment;
  private final EngineOptions options;
  private final ValueStore values;
  private final Manifest manifest;
  private final TableFileManager tableFiles;
  private final VersionSet versions;
  private final StoreState state;
  private final DiskLedger space;
  private final JobScheduler scheduler;
  private final PointReader reader;
  private final Prefetcher prefetcher;
  private final HotKeyTracker hotKeys;
  private final RowCache rowCache;
  private final ValueCache valueCache;
  private final GarbageState garbage;
  private final MemtableWriter memtableWriter;
  private final Backlog backlog;
  private final HeavyWriteThrottle heavyWrites;
  private final ValueSegmentManager valueSegments;
  final TableEditor tables;
  private final CompactionQueue compactions;
  private final Compactor compactor;
  private final TableStaging staging;
  /** Null if the store was opened read-only, like the following parts. */
  private final @Nullable Wal wal;
  private final @Nullable CommitQueue commitQueue;
  private final @Nullable LogRecycler logRecycler;
  private final @Nullable ManualFlush manualFlush;
  private final @Nullable ScanCompactions scanCompactions;
  private final EngineStats stats;
  private final List<AutoCloseable> ownedResources;
  private final List<LongConsumer> flushListeners = new CopyOnWriteArrayList<>();
  private final AtomicReference<RetentionWatermarks> retention = new AtomicReference<>(
      RetentionWatermarks.KEEP_EVERYTHING);
  private long nextReclaim;
  private Timer.@Nullable Cancellable stopListener;

  /**
   * @param wal null = opened read-only
   * @param replicatorRecords positions of the replicator's records in the log
   * @param ownedResources resources that are closed with the engine, last to first
   */
  LsmEngine(Environment shared, EngineOptions options, EngineMemory.Share memory, ValueStore values,
      Manifest manifest, TableFileManager tableFiles, VersionSet versions, @Nullable Wal wal,
      List<EngineLog.Position> replicatorRecords, long lastSequence, long maxVersion,
      List<AutoCloseable> ownedResources) {
    environment = shared.supervised("the engine");
    this.options = options;
    this.values = values;
    this.manifest = manifest;
    this.tableFiles = tableFiles;
    this.versions = versions;
    this.wal = wal;
    this.ownedResources = ownedResources;
    state = new StoreState(wal);
    space = new DiskLedger(environment, tableFiles.directory(), wal == null ? 0 : options.reserveBytes(),
        new LedgerView());
    scheduler = new JobScheduler(environment, options.parallelJobs(), state, space);
    backlog = new Backlog(options, memory, versions, space);
    tableFiles.pacer().start(backlog);
    heavyWrites = new HeavyWriteThrottle(environment.clock(), environment.metrics().counter("write.heavy_delays"));
    // Writes keep the row cache current. A read-only store has none, so it gets no row cache. A cache that cannot grow
    // does not stop the store.
    rowCache = new RowCache(tableFiles.cache(), wal == null ? () -> 0 : memory::rowBytes, shared.io(),
        () -> apply(new EngineBatch(0)));
    valueCache = new ValueCache(tableFiles.cache(), environment.memory());
    reader = new PointReader(new ValueReader(values, valueCache, tableFiles.fetcher(), environment.memory()), rowCache);
    prefetcher = new Prefetcher(versions, reader, rowCache, tableFiles.fetcher());
    hotKeys = new HotKeyTracker(environment, options.keyWriteLimit());
    garbage = new GarbageState(environment, scheduler, versions);
    var flushRate = new FlushRateEstimator(environment.clock(), memory::memtableBytes);
    LongSupplier segment = wal == null ? () -> 0 : () -> wal.position().segment();
    memtableWriter = new MemtableWriter(environment, options, memory, versions, scheduler, space, flushRate, hotKeys,
        rowCache, garbage, segment, values.thresholdBytes(), lastSequence, maxVersion);
    compactions = new CompactionQueue(options.levels(), versions::layout);
    var appendLock = new ReentrantLock();
    commitQueue = wal == null
        ? null
        : new CommitQueue(environment, wal, values, appendLock, options.sync(), options.syncInterval(),
            memory::queueBytes, lastSequence, memtableWriter);
    valueSegments = new ValueSegmentManager(values, appendLock, tableFiles.valueRefCounts(), hotKeys::temperature,
        commitQueue == null ? () -> lastSequence : commitQueue::lastSequence, memtableWriter::visible);
    tables = new TableEditor(state, tableFiles, versions, rowCache, valueSegments);
    var boundaries = new SubcompactionBoundaries(options.parallelJobs());
    Supplier<RetentionWatermarks> watermarks = retention::get;
    compactor = new Compactor(environment, options, versions, values, state, space, tables, compactions, watermarks,
        boundaries, garbage, memtableWriter, heavyWrites);
    staging = new TableStaging(environment, options, values, state, versions, space, tables, scheduler, compactions,
        compactor,
        memtableWriter);
    logRecycler = wal == null || commitQueue == null
        ? null
        : new LogRecycler(environment, options, manifest, versions, scheduler, space, state, wal, commitQueue,
            memtableWriter, garbage, replicatorRecords);
    var flusher = new Flusher(environment, options, versions, values, space, tables, logRecycler, watermarks,
        boundaries, flushRate, garbage, flushListeners);
    stats = new EngineStats(environment.metrics());
    addStats();
    if (wal == null || commitQueue == null || logRecycler == null) {
      manualFlush = null;
      scanCompactions = null;
      return;
    }
    manualFlush = new ManualFlush(memtableWriter, commitQueue, versions, scheduler);
    var tracker = new GarbageTracker(environment.clock(), options, versions, values, state, space,
        tables, logRecycler, manualFlush, scheduler, watermarks, garbage);
    scanCompactions = new ScanCompactions(environment, options, versions, space, scheduler, memtableWriter, manualFlush,
        flusher, compactor);
    scheduler.start(flusher::next, scanCompactions::nextJob, tracker::run);
    space.review();
    memory.attach(rowCache, valueCache, commitQueue, versions, manualFlush);
  }

  private void addStats() {
    stats.addWrites(manifest, memtableWriter, hotKeys, space, () -> scheduler.runOn(environment.io(), space::refresh));
    stats.addValues(values, garbage);
    stats.addTree(versions, compactions, state);
    stats.addCaches(tableFiles.cache(), rowCache, valueCache, reader);
    stats.addFetches(tableFiles.fetcher());
    if (wal != null && commitQueue != null && logRecycler != null)
      stats.addLog(wal, logRecycler.replicatorLog(), commitQueue);
  }

  /**
   * Starts background work. Called once the opening has succeeded. A short log is not flushed at once: replaying it
   * again is faster, and many programs open a store only for a moment.
   */
  void start() {
    if (wal == null) return;
    stopListener = environment.failStop().listen(reason -> {
      state.fail(reason);
      scheduler.wake();
    });
    if (wal.replayedBytes() > SHORT_LOG_BYTES) scheduler.wake();
    else environment.timer().schedule(SHORT_LOG_DELAY, scheduler::wake);
  }

  private final class LedgerView implements DiskLedger.Store {
    @Override
    public long dataBytes() {
      long bytes = 0;
      for (int level = 0; level < LevelLayout.LEVELS; level++) bytes += versions.layout().bytes(level);
      for (ValueStore.Segment segment : values.segments()) bytes += segment.bytes();
      return bytes;
    }

    @Override
    public long logBytes() {
      return wal == null ? 0 : wal.bytes();
    }

    @Override
    public long memtableBytes() {
      SuperVersion current = versions.current();
      long bytes = current.active.bytes();
      for (FlushableMemtable sealed : current.sealed) bytes += sealed.bytes();
      return bytes;
    }

    @Override
    public long obsoleteBytes() {
      return tableFiles.obsoleteBytes();
    }

    @Override
    public void startTimer() {
      if (wal != null) garbage.scheduleScan();
    }

    @Override
    public void limitFiles(long bytes) {
      if (wal != null) wal.limitSegments(bytes);
      manifest.limitSize(bytes, space.isScarce() ? space::makeRoom : null);
      values.limitSegments(bytes);
    }
  }

  // Reads

  @Override
  public @Nullable Entry getEntry(int family, byte[] key, long readTimestamp) {
    int stripe = SuperVersion.stripe();
    hotKeys.recordRead(stripe, family, key);
    // Sampled before the super version is entered, so the super version contains every write up to this sequence.
    long visibleAtStart = memtableWriter.visible();
    Entry row = rowCache.get(family, key, readTimestamp, visibleAtStart);
    if (row != null) return RowCacheTable.isAbsent(row.value()) ? null : row;
    SuperVersion superVersion = versions.enter(stripe);
    try {
      long cacheable = maxVersion() <= readTimestamp ? visibleAtStart : RowCache.NOTHING_SEEN;
      return reader.get(superVersion, family, key, readTimestamp, memtableWriter.visible(), cacheable);
    } catch (IllegalStateException | NoKVException e) {
      throw readFailure(e);
    } finally {
      superVersion.leave(stripe);
    }
  }

  @Override
  public void prefetch(int family, List<byte[]> keys) {
    prefetcher.prefetch(family, keys, maxVersion(), memtableWriter.visible());
  }

  @Override
  public long newestVersionAfter(long version, int family, byte[] key) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      return reader.newestVersionAfter(superVersion, family, key, version, memtableWriter.visible());
    } catch (IllegalStateException | NoKVException e) {
      throw readFailure(e);
    } finally {
      superVersion.leave(stripe);
    }
  }

  @Override
  public @Nullable Version find(int family, byte[] key, long version) {
    int stripe = SuperVersion.stripe();
    hotKeys.recordRead(stripe, family, key);
    SuperVersion superVersion = versions.enter(stripe);
    try {
      return reader.find(superVersion, family, key, version, memtableWriter.visible());
    } catch (IllegalStateException | NoKVException e) {
      throw readFailure(e);
    } finally {
      superVersion.leave(stripe);
    }
  }

  @Override
  public EngineCursor scan(int family, KeyRange range, Direction direction, long readTimestamp,
      @Nullable Pin pin) {
    PinnedSuperVersion pinned = pinOrShare(pin);
    try {
      AbstractCursor cursor = direction == Direction.FORWARD
          ? new ForwardCursor(reader, pinned, family, range, readTimestamp)
          : new ReverseCursor(reader, pinned, family, range, readTimestamp);
      if (scanCompactions != null) scanCompactions.onScan(cursor, direction);
      return cursor;
    } catch (RuntimeException e) {
      pinned.close();
      throw readFailure(e);
    }
  }

  @Override
  public EngineCursor versions(int family, KeyRange range, @Nullable Pin pin) {
    return versionsAfter(AbstractCursor.NO_VERSION, family, range, pin);
  }

  @Override
  public EngineCursor versionsAfter(long version, int family, KeyRange range, @Nullable Pin pin) {
    PinnedSuperVersion pinned = pinOrShare(pin);
    try {
      // A pinned cursor copies the whole range once, so its blocks are not worth caching. But a miss needs the cache.
      boolean cached = pin == null || MemoryOnly.isActive();
      var cursor = new AllVersionsCursor(reader, pinned, family, range, version, cached);
      return cached || version != AbstractCursor.NO_VERSION ? cursor : new ReadAheadCursor(cursor);
    } catch (RuntimeException e) {
      pinned.close();
      throw readFailure(e);
    }
  }

  @Override
  public boolean visitRecent(long version, int family, KeyRange range, Predicate<EngineBatch.Entry> visitor) {
    try (PinnedSuperVersion pinned = pin()) {
      return RecentVersions.visit(reader, pinned, version, family, range, visitor);
    } catch (RuntimeException e) {
      throw readFailure(e);
    }
  }

  @Override
  public @Nullable List<KeyGroups.Sample> sampleKeys(long readTimestamp) {
    try (PinnedSuperVersion pinned = pin()) {
      return new KeySampler(pinned, readTimestamp).sample();
    } catch (RuntimeException e) {
      throw readFailure(e);
    }
  }

  private PinnedSuperVersion pinOrShare(@Nullable Pin pin) {
    return pin == null ? pin() : PinnedSuperVersion.share((PinnedSuperVersion) pin);
  }

  @Override
  public PinnedSuperVersion pin() {
    return PinnedSuperVersion.pinCurrent(versions, memtableWriter::visible);
  }

  @Override
  public Optional<Duration> maxSyncDelay() {
    return Optional.of(switch (options.sync()) {
      case ALWAYS -> Duration.ZERO;
      case INTERVAL -> options.syncInterval();
      case NONE -> ChronoUnit.FOREVER.getDuration();
    });
  }

  @Override
  public boolean allowsEventLoops() {
    return true;
  }

  @Override
  public long maxVersion() {
    return memtableWriter.maxVersion();
  }

  @Override
  public long approximateBytes(KeyRange range) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      return superVersion.levels.approximateBytes(range);
    } finally {
      superVersion.leave(stripe);
    }
  }

  @Override
  public long approximateBytes(int family, KeyRange range) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      long bytes = superVersion.active.bytes(family, range);
      for (var memtable : superVersion.sealed) bytes += memtable.bytes(family, range);
      for (int level = 0; level < LevelLayout.LEVELS; level++) {
        for (TableFile table : superVersion.levels.level(level)) bytes += table.approximateBytes(family, family, range);
      }
      return bytes;
    } finally {
      superVersion.leave(stripe);
    }
  }

  // Writes

  @Override
  public Duration reserve(long bytes) {
    return wal == null || state.failure() != null ? Duration.ZERO : heavyWrites.reserve(bytes, backlog.pressure());
  }

  @Override
  public long write(EngineBatch batch) {
    CommitQueue commits = writable(commitQueue);
    hotKeys.admit(batch);
    return MemoryOnly.isActive() ? MemoryOnly.callOutside(() -> commits.write(batch)) : commits.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(EngineBatch batch) {
    CommitQueue commits = writable(commitQueue);
    try {
      hotKeys.admit(batch);
    } catch (BusyException e) {
      return CompletableFuture.failedFuture(e);
    }
    return MemoryOnly.isActive() ? MemoryOnly.callOutside(() -> commits.writeAsync(batch)) : commits.writeAsync(batch);
  }

  @Override
  public CompletionStage<Long> apply(EngineBatch batch) {
    CommitQueue commits = writable(commitQueue);
    return MemoryOnly.isActive() ? MemoryOnly.callOutside(() -> commits.apply(batch)) : commits.apply(batch);
  }

  /** @throws ReadOnlyException the store was opened read-only and does not have this part */
  private static <T> T writable(@Nullable T part) {
    if (part == null) throw new ReadOnlyException("the store was opened read-only");
    return part;
  }

  @Override
  public EngineLog log() {
    return logRecycler == null
        ? new ReadOnlyReplicatorLog(tableFiles.directory(), manifest.walSegment())
        : logRecycler.replicatorLog();
  }

  @Override
  public void retain(KeyRange range, long version) {
    long now = Timestamp.physicalMillis(version);
    boolean due;
    synchronized (this) {
      retention.updateAndGet(watermarks -> watermarks.raise(range, version));
      due = now >= nextReclaim;
      if (due) nextReclaim = now + RECLAIM_MILLIS;
    }
    if (wal == null || state.isClosed()) return;
    // Expired and deleted entries can now be dropped, and there may be no further write to trigger that.
    if (due) scheduler.wake();
    garbage.onRetentionRaised(version);
  }

  // Metadata

  @Override
  public byte @Nullable [] metadata(String name) {
    return manifest.metadata(name);
  }

  @Override
  public CompletionStage<Void> putMetadata(String name, byte @Nullable [] value) {
    if (value != null && value.length > MAX_METADATA_BYTES) {
      return CompletableFuture.failedFuture(new InvalidArgumentException(
          "metadata " + name + " has " + value.length + " bytes; the limit is " + MAX_METADATA_BYTES));
    }
    return scheduler.runOn(environment.syncs(), () -> edit(new ManifestChange.SetMetadata(name, value)));
  }

  private void edit(ManifestChange change) {
    ReadOnlyException failed = state.jobFailure();
    if (failed != null) throw new ReadOnlyException("the store is read-only: " + failed.getMessage(), failed);
    try {
      try {
        manifest.edit(List.of(change));
      } catch (DiskFullException e) {
        // The oracle stores its ceiling as metadata, so this edit may take space from the ballast.
        if (!space.onNoSpace(DiskWriter.FLUSH, 0, e)) throw e;
        manifest.edit(List.of(change));
      }
    } catch (ReadOnlyException e) {
      state.fail(e);
      throw e;
    }
  }

  // Flush and compaction

  @Override
  public long flushedSequence() {
    return manifest.flushedSequence();
  }

  @Override
  public void onFlush(LongConsumer listener) {
    flushListeners.add(listener);
  }

  @Override
  public CompletionStage<Void> flush() {
    return writable(manualFlush).flush();
  }

  @Override
  public CompletionStage<Void> compact(KeyRange range) {
    return flush().thenCompose(flushed -> compactTables(range))
        .thenRun(writable(logRecycler)::releaseSpares).thenRun(scheduler::wake);
  }

  private CompletionStage<Void> compactTables(KeyRange range) {
    CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
    for (Span span : spans(range)) {
      done = done.thenCompose(before -> scheduler.request(() -> compactor.compactRange(span)));
    }
    return done;
  }

  /** The range in every column family that has tables there, since spans are ordered by family first. */
  private List<Span> spans(KeyRange range) {
    if (range.equals(KeyRange.ALL)) return List.of(Span.ALL);
    var shape = versions.layout();
    var spans = new ArrayList<Span>();
    for (int family = 0; family < 256; family++) {
      Span span = span(family, range);
      if (shape.anyOverlapping(0, span)) spans.add(span);
    }
    return spans;
  }

  private static Span span(int family, KeyRange range) {
    return new Span(new KeyBound(family, range.start()), KeyBound.endOf(family, range.end()));
  }

  /** Deletes replaced tables that no reader holds any more, in the background. */
  void deleteObsoleteTables() {
    scheduler.runOn(environment.background(), tables::deleteObsolete);
  }

  // Copies, export and ingest

  @Override
  public Vfs vfs() {
    return tableFiles.directory().vfs();
  }

  @Override
  public Vfs backgroundVfs() {
    return tableFiles.pacer().lane(DiskPacer.Priority.COPY).paced(vfs());
  }

  @Override
  public CompletionStage<Void> checkpoint(String target) {
    var checkpoint = new CheckpointJob(versions, manifest, writable(wal), valueSegments, space, tableFiles.directory(),
        new StoreDirectory(vfs(), target), environment.clock().millis());
    return flush().thenCompose(flushed -> scheduler.runOn(environment.io(), checkpoint::run));
  }

  @Override
  public Exported export(String target, KeyRange range, long fromVersion, long toVersion, Pin pin,
      LongConsumer progress) {
    var exported = options.exportedTables(new OutputVfs(backgroundVfs()), target, new AtomicLong()::incrementAndGet);
    return new SstExportJob(vfs(), exported, progress).run(target,
        family -> versionsAfter(fromVersion - 1, family, range, pin),
        fromVersion,
        toVersion);
  }

  @Override
  public CompletionStage<Void> ingest(List<String> paths, LongConsumer progress) {
    return runIngest(sequence -> ingestJob(sequence, versions.current().levels.all().isEmpty())
        .run(vfs(), paths, progress));
  }

  @Override
  public CompletionStage<Void> ingest(Iterator<EngineBatch.Entry> entries) {
    LongConsumer job = sequence -> ingestJob(sequence, true).run(new VersionListIterator(entries, sequence));
    return awaitIngestDelay().thenCompose(over -> runIngest(job));
  }

  @Override
  public CompletionStage<StagedVersions> stage() {
    return stage(0);
  }

  @Override
  public CompletionStage<StagedVersions> stage(long bytes) {
    return takeSequence().thenCompose(sequence -> staging.begin(sequence, bytes,
        () -> awaitIngestDelay().thenCompose(over -> flush()).thenCompose(flushed -> takeSequence())));
  }

  private CompletionStage<Void> awaitIngestDelay() {
    Duration delay = memtableWriter.ingestDelay();
    if (delay.isZero()) return CompletableFuture.completedFuture(null);
    var waited = new CompletableFuture<Void>();
    environment.timer().schedule(delay, () -> waited.completeAsync(() -> null, environment.io()));
    return waited;
  }

  /** Completes with a sequence that no write has. */
  private CompletionStage<Long> takeSequence() {
    return apply(new EngineBatch(0));
  }

  private IngestJob ingestJob(long sequence, boolean keysAreNew) {
    return new IngestJob(options, values, state, space, tables, compactions, memtableWriter, sequence,
        keysAreNew);
  }

  /** Flushes all earlier writes, takes a sequence of its own, and passes it to the job. */
  private CompletionStage<Void> runIngest(LongConsumer job) {
    return flush().thenCompose(flushed -> takeSequence())
        .thenCompose(sequence -> scheduler.runOn(environment.io(), () -> job.accept(sequence)))
        .whenComplete((done, error) -> scheduler.wake()).thenRun(garbage::scheduleScan);
  }

  @Override
  public CompletionStage<Void> erase(int family, KeyRange range) {
    var job = new ExciseJob(options, versions, space, tables, List.of(span(family, range)));
    return flush().thenCompose(
        flushed -> scheduler.request(() -> compactor.excise(job.cover(), job::run)));
  }

  // State

  @Override
  public Map<String, Object> stats() {
    return stats.tree();
  }

  /**
   * Ends all jobs, completes the queued commits, then closes all files and frees the memory that no reader still
   * uses. The lock on the directory is released last.
   */
  @Override
  public void close() {
    if (state.isClosed()) return;
    state.close();
    if (stopListener != null) stopListener.cancel();
    var parts = new ArrayList<>(ownedResources);
    parts.add(manifest);
    if (wal != null) parts.add(wal);
    parts.add(tableFiles::close);
    parts.add(versions);
    parts.add(tableFiles.fetcher());
    parts.add(this::closeQueue);
    parts.add(hotKeys);
    parts.add(staging);
    parts.add(scheduler);
    parts.add(rowCache::close);
    parts.add(valueCache::close);
    // Late reads fail with ClosedException instead of returning cached values.
    parts.add(rowCache::beginChange);
    parts.add(stats);
    RuntimeException error = null;
    for (AutoCloseable part : parts.reversed()) {
      try {
        part.close();
      } catch (Exception e) {
        if (error != null) error.addSuppressed(e);
        else
          error = e instanceof RuntimeException r ? r : new NoKVException("closing the engine: " + e.getMessage(), e);
      }
    }
    if (error != null) throw error;
  }

  private void closeQueue() {
    if (commitQueue != null && state.failure() == null) commitQueue.close();
  }

  /**
   * The exception for a read that failed. Closing the engine closes the files of running reads; these fail
   * with {@code cause}.
   */
  private RuntimeException readFailure(RuntimeException cause) {
    return state.isClosed() ? new ClosedException("the store was closed", cause) : cause;
  }
}
