package nokv.engine.lsm;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Timer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.engine.lsm.compaction.CollectionRounds;
import nokv.engine.lsm.compaction.CompactionPlan;
import nokv.engine.lsm.compaction.CompactionPlan.CompactionReason;
import nokv.engine.lsm.compaction.CompactionQueue;
import nokv.engine.lsm.compaction.CompactionRateLimiter;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.compaction.PurgeLookups;
import nokv.engine.lsm.compaction.RetentionWatermarks;
import nokv.engine.lsm.compaction.SubcompactionBoundaries;
import nokv.engine.lsm.compaction.TombstoneElision;
import nokv.engine.lsm.level.LevelIterator;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.pacing.HeavyWriteThrottle;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.MergingIterator;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.spi.Environment;
import nokv.spi.HistogramTimer;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/*
 * How tables are replaced, and the value store collected
 *
 * A job reads tables, writes new ones with the surviving entries, and swaps the two in one manifest edit. Compaction
 * does this to move tables down a level. Value collection does it for each table that points into a value-log segment
 * which is mostly garbage: the table is rewritten at its level, and the live values of that segment are appended to a
 * cold one. A segment is dropped when no table, memtable or super version that a reader holds refers to it.
 *
 * So a value moves only together with its pointer. WiscKey and Badger write moved values back through the memtable.
 * They must then prove for each value that neither a newer write nor a running compaction carried the old pointer on.
 * Here a table is the input of at most one job at a time (see {@code InProgressCompactions}), so only one job can
 * rewrite a pointer. A reader that holds the old table has the old pointer, and with it the old segment.
 *
 * A compaction frees its inputs only at its end, so a full disk may have no room for it. A purge needs much less: it
 * rewrites one table at its level, without the entries that newer tables hide, and without the tombstones that hide
 * nothing any more.
 */

/** Runs compactions and value collections. Thread-safe. */
final class Compactor {
  private final Environment environment;
  private final EngineOptions options;
  private final VersionSet versions;
  private final ValueSeparation separation;
  private final CollectionRounds rounds;
  private final StoreState state;
  private final DiskLedger space;
  private final TableEditor tables;
  private final CompactionQueue queue;
  private final Supplier<RetentionWatermarks> retention;
  private final SubcompactionBoundaries boundaries;
  private final GarbageState garbage;
  private final MemtableWriter memtableWriter;
  private final CompactionRateLimiter rateLimiter;
  private final Counter compactions;
  private final Counter moves;
  private final Counter collections;
  private final Counter bytesRead;
  private final Counter bytesWritten;
  private final Counter entriesDropped;
  private final Counter valueBytesMoved;
  private final Timer time;

  Compactor(Environment environment, EngineOptions options, VersionSet versions, ValueStore values, StoreState state,
      DiskLedger space, TableEditor tables, CompactionQueue queue, Supplier<RetentionWatermarks> retention,
      SubcompactionBoundaries boundaries, GarbageState garbage, MemtableWriter memtableWriter,
      HeavyWriteThrottle heavyWrites) {
    this.environment = environment;
    this.options = options;
    this.versions = versions;
    this.separation = new ValueSeparation(options, values, space);
    this.rounds = new CollectionRounds(values);
    this.state = state;
    this.space = space;
    this.tables = tables;
    this.queue = queue;
    this.retention = retention;
    this.boundaries = boundaries;
    this.garbage = garbage;
    this.memtableWriter = memtableWriter;
    rateLimiter = new CompactionRateLimiter(environment.clock(), options.compactionRate(),
        () -> memtableWriter.isThrottled() || heavyWrites.isDelaying());
    var metrics = environment.metrics();
    compactions = metrics.counter("compaction.count");
    moves = metrics.counter("compaction.moves");
    collections = metrics.counter("value_log.collections");
    bytesRead = metrics.counter("compaction.bytes_read");
    bytesWritten = metrics.counter("compaction.bytes_written");
    entriesDropped = metrics.counter("compaction.entries_dropped");
    valueBytesMoved = metrics.counter("value_log.bytes_moved");
    time = HistogramTimer.in(metrics, "compaction.time");
  }

  /** The next job, or null if nothing is due or running jobs hold the claims. */
  @Nullable
  Runnable next() {
    // Every job rewrites tables, also one that collects values.
    if (versions.current().levels.all().isEmpty()) return null;
    boolean freeing = space.needsFreeing();
    var claimed = freeing ? queue.nextPurge(garbage.tablesToPurge().keySet(), this::fits) : null;
    if (claimed == null) claimed = queue.next(this::garbageTables, this::segmentsToCollect, freeing, this::fits);
    return claimedTask(claimed, this::runIfItFits);
  }

  /** Does not wait for the disk, so the job reserves its space only when it starts. */
  private boolean fits(CompactionPlan job) {
    if (garbage.isPostponed(job.firstTable())) return false;
    if (isMove(job) || expectedBytes(job) < space.roomForJob(writer(job))) return true;
    space.onShortage();
    return false;
  }

  private long expectedBytes(CompactionPlan job) {
    if (job.reason() == CompactionReason.PURGE) {
      return garbage.tablesToPurge().getOrDefault(job.firstTable(), job.inputBytes());
    }
    return isMove(job) ? 0 : job.worstBytes();
  }

  private DiskWriter writer(CompactionPlan job) {
    return switch (job.reason()) {
      case PURGE, RANGE_REQUESTED, RANGE_ERASED -> DiskWriter.FREEING_JOB;
      case GARBAGE, VALUE_COLLECTION -> space.isFull() ? DiskWriter.FREEING_JOB : DiskWriter.LARGE_JOB;
      case LEVEL_TOO_LARGE, SCANS -> DiskWriter.LARGE_JOB;
    };
  }

  private void runIfItFits(CompactionPlan job) {
    var reservation = space.tryReserve(writer(job), expectedBytes(job), isMove(job) ? 0 : job.worstBytes());
    if (reservation == null) return;
    try {
      run(job, reservation);
    } catch (DiskFullException e) {
      if (!reservation.isExhausted()) throw e;
      garbage.postpone(job.firstTable());
    }
  }

  /** Returns a job that compacts a span to its last level, or null while a claim is in its way. */
  @Nullable
  Runnable compactRange(Span span) {
    if (queue.isEmpty(span)) return () -> {};
    // Its input may be mostly garbage, so it is tried whatever its size.
    return claimedTask(queue.nextForRange(span), job -> run(job, space.reserve(writer(job), job.worstBytes())));
  }

  /** See {@link CompactionQueue#nextForScans}. */
  @Nullable
  Runnable compactForScans(Set<Long> scanned, Predicate<CompactionPlan> test) {
    return claimedTask(queue.nextForScans(scanned, job -> fits(job) && test.test(job)), this::runIfItFits);
  }

  /** Returns a task that runs a job on the tables of a span, if it has any; null while a claim is in its way. */
  @Nullable
  Runnable excise(Span span, Consumer<CompactionPlan> job) {
    return queue.isEmpty(span) ? () -> {} : claimedTask(queue.nextForExcise(span), job);
  }

  private void run(CompactionPlan job, DiskLedger.Reservation reservation) {
    try (reservation) {
      if (isMove(job)) move(job);
      else replace(job, reservation);
    }
  }

  private boolean isMove(CompactionPlan job) {
    return job.isTrivialMove() && !changesCompression(job) && !garbage.tablesToCompact().contains(job.firstTable());
  }

  /** True if the levels use different compressions: the table must then be rewritten instead of moved. */
  private boolean changesCompression(CompactionPlan job) {
    return options.compression(job.firstLevel()) != options.compression(job.outputLevel());
  }

  private @Nullable Runnable claimedTask(CompactionQueue.@Nullable ClaimedPlan claimed, Consumer<CompactionPlan> run) {
    if (claimed == null) return null;
    return () -> {
      try {
        run.accept(claimed.plan());
      } finally {
        queue.release(claimed.claim());
      }
      // The next job may need their space.
      tables.deleteObsolete();
      tables.dropUnusedSegments();
      garbage.scheduleScan();
    };
  }

  /**
   * Tables to compact because of their own garbage or the entries that they hide. Below a source that took writes out
   * of order, tombstones have to stay, and the same table would be rewritten again and again. So that source moves down
   * first.
   */
  private Set<Long> garbageTables() {
    SuperVersion superVersion = versions.current();
    RetentionWatermarks watermarks = retention.get();
    var found = new HashSet<Long>();
    var outOfOrder = new ArrayList<TableMeta>();
    int levels = hasMemtableOutOfOrder(superVersion) ? 1 : LevelLayout.LEVELS;
    for (int level = 0; level < levels; level++) {
      for (TableFile table : superVersion.levels.level(level)) {
        TableMeta meta = table.meta;
        if (garbage.tablesToCompact().contains(meta.number())
            || table.isMostlyGarbage(watermarks.minWatermark(meta.span()), space.needsFreeing())) {
          found.add(outOfOrder.stream().filter(above -> above.span().overlaps(meta.span())).findFirst().orElse(meta)
              .number());
        }
        if (meta.outOfOrder() && level < LevelLayout.LAST_LEVEL) outOfOrder.add(meta);
      }
    }
    return found;
  }

  private static boolean hasMemtableOutOfOrder(SuperVersion superVersion) {
    return superVersion.active.outOfOrder() || superVersion.sealed.stream().anyMatch(FlushableMemtable::outOfOrder);
  }

  /** Empty while writers are throttled: a collection's writes would throttle them further. */
  private Set<SegmentId> segmentsToCollect() {
    if (space.needsFreeing()) return rounds.urgent(space.roomForJob(DiskWriter.FREEING_JOB));
    return memtableWriter.isThrottled()
        ? Set.of()
        : rounds.next(versions.layout(), space.roomForAppends(DiskWriter.NEW_DATA));
  }

  private void move(CompactionPlan job) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      var removed = inputs(superVersion, job);
      var added = List.of(new TableAtLevel(job.outputLevel(), removed.getFirst().table()));
      versions.install(List.of(), removed, added, List.of());
      moves.inc();
    } finally {
      superVersion.leave(stripe);
    }
  }

  private void replace(CompactionPlan job, DiskLedger.Reservation reservation) {
    long start = environment.clock().nanos();
    // Sampled before the super version is entered: every later write has a version above it.
    RetentionWatermarks watermarks = retention.get();
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try (var edit = tables.begin(DiskPacer.Priority.COMPACTION, reservation)) {
      List<TableAtLevel> inputs = inputs(superVersion, job);
      CompactionRunner runner = runner(job, superVersion, inputs, watermarks, edit);
      List<TableFile> outputs;
      List<TableAtLevel> read = withoutDeletedTables(inputs, watermarks);
      try (InternalIterator input = inputIterator(superVersion, read)) {
        outputs = edit.write(runner, input);
      }
      edit.sync(edit.values.bytes() > 0);
      edit.install(List.of(), inputs, edit.writtenAt(job.outputLevel()), List.of());
      (job.reason() == CompactionReason.VALUE_COLLECTION ? collections : compactions).inc();
      for (TableAtLevel input : read) bytesRead.inc(input.table().meta.bytes());
      for (TableFile output : outputs) bytesWritten.inc(output.meta.bytes());
      entriesDropped
          .inc(job.inputs().stream().mapToLong(input -> input.table().entries()).sum() - runner.entriesKept());
      valueBytesMoved.inc(edit.values.bytes());
    } finally {
      superVersion.leave(stripe);
    }
    time.update(environment.clock().nanos() - start, TimeUnit.NANOSECONDS);
  }

  private static List<TableAtLevel> inputs(SuperVersion superVersion, CompactionPlan job) {
    var placed = new ArrayList<TableAtLevel>();
    for (CompactionPlan.Input input : job.inputs()) {
      placed.add(
          new TableAtLevel(input.level(), superVersion.levels.byNumber(Set.of(input.table().number())).getFirst()));
    }
    return placed;
  }

  private static List<RangeTombstone> rangeDeletes(List<TableAtLevel> inputs) {
    var deletes = new ArrayList<RangeTombstone>();
    for (TableAtLevel input : inputs) deletes.addAll(input.table().rangeTombstones.all());
    return deletes;
  }

  /**
   * Leaves out the tables that one range delete of the job hides from all readers. A table with pointers is read
   * anyway, to report its values as garbage.
   */
  private static List<TableAtLevel> withoutDeletedTables(List<TableAtLevel> inputs, RetentionWatermarks watermarks) {
    var deletes = RangeTombstoneIndex.of(rangeDeletes(inputs));
    var read = new ArrayList<TableAtLevel>();
    for (TableAtLevel input : inputs) {
      TableMeta meta = input.table().meta;
      KeyBound start = meta.span().start();
      RangeTombstone delete = deletes.newestCovering(start.family(), start.key(), watermarks.minWatermark(meta.span()),
          Long.MAX_VALUE);
      boolean deleted = delete != null && delete.version() > meta.maxVersion()
          && RangeTombstoneIndex.span(delete).contains(meta.span());
      if (!deleted || !meta.valueReferences().isEmpty()) read.add(input);
    }
    return read;
  }

  private CompactionRunner runner(CompactionPlan job, SuperVersion superVersion, List<TableAtLevel> inputs,
      RetentionWatermarks watermarks, TableEditor.Edit edit) {
    List<TableFile> older = olderTables(job, superVersion);
    boolean olderInMemory = hasMemtableOutOfOrder(superVersion);
    var elision = new TombstoneElision(
        olderInMemory ? List.of(Span.ALL) : older.stream().map(table -> table.meta.span()).toList());
    List<RangeTombstone> deletes = rangeDeletes(inputs);
    ObsoleteVersionFilter survivors;
    if (job.reason() == CompactionReason.PURGE) {
      survivors = purgeFilter(watermarks, new PurgeLookups(superVersion.levels, inputs.getFirst(), older),
          olderInMemory ? elision : null);
    } else {
      survivors = new ObsoleteVersionFilter(watermarks,
          CompactionRunner.tombstoneCheck(RangeTombstoneIndex.of(deletes)), elision);
    }
    var surviving = deletes.stream().filter(delete -> mustKeep(delete, watermarks, elision)).toList();
    boolean outOfOrder = inputs.stream().anyMatch(input -> input.table().meta.outOfOrder())
        && elision.overlaps(job.span());
    long tableBytes = Math.min(job.outputLevel() == 0 ? Long.MAX_VALUE : options.levels().tableBytes(),
        space.maxFileBytes());
    LevelLayout layout = superVersion.levels.layout();
    var cuts = new TreeSet<KeyBound>();
    if (job.firstLevel() == 0) cuts.addAll(boundaries.boundaries(layout));
    if (layout.weights().get(job.firstLevel()) > layout.bytes(job.firstLevel())) {
      cuts.addAll(options.levels().overlapBoundaries(layout, job));
    }
    var target = new CompactionRunner.OutputOptions(tableBytes, inputs.getFirst().table().meta.order(), outOfOrder,
        options.compression(job.outputLevel()), List.copyOf(cuts));
    return edit.runner(survivors, surviving, target, separation.forCompaction(job.relocatedSegments()),
        bytes -> rateLimiter.acquire(bytes, state::isClosed));
  }

  /** @param elision decides which tombstones stay; null = the lookups do */
  private static ObsoleteVersionFilter purgeFilter(RetentionWatermarks watermarks, PurgeLookups lookups,
      @Nullable TombstoneElision elision) {
    return new ObsoleteVersionFilter(watermarks, lookups, elision != null ? elision : lookups);
  }

  /**
   * True if a range delete must be kept. It can be dropped once every reader sees it and no entry outside the job could
   * be covered; covered entries inside the job go with it.
   */
  private static boolean mustKeep(RangeTombstone delete, RetentionWatermarks watermarks, TombstoneElision elision) {
    KeyRange range = delete.end().length == 0
        ? KeyRange.from(delete.start())
        : new KeyRange(delete.start(), delete.end());
    return delete.version() > watermarks.minWatermark(range) || elision.overlaps(RangeTombstoneIndex.span(delete));
  }

  /**
   * Tables in which versions older than those of the job may exist: deeper levels, older tables of level 0 if the job
   * stays there, and every table that took writes out of order.
   */
  private static List<TableFile> olderTables(CompactionPlan job, SuperVersion superVersion) {
    var own = new HashSet<Long>();
    for (CompactionPlan.Input input : job.inputs()) own.add(input.table().number());
    long order = job.inputs().getFirst().table().order();
    var found = new ArrayList<TableFile>();
    for (int level = 0; level < LevelLayout.LEVELS; level++) {
      for (TableFile table : superVersion.levels.level(level)) {
        TableMeta meta = table.meta;
        boolean older = level > job.outputLevel() || (level == 0 && job.outputLevel() == 0 && meta.order() <= order);
        if (!own.contains(meta.number()) && (older || meta.outOfOrder()) && meta.span().overlaps(job.span())) {
          found.add(table);
        }
      }
    }
    return found;
  }

  /** Newer sources first. The tables of a level below 0 form one source. */
  private static InternalIterator inputIterator(SuperVersion superVersion, List<TableAtLevel> inputs) {
    var own = new HashSet<TableFile>();
    for (TableAtLevel input : inputs) own.add(input.table());
    var sources = new ArrayList<InternalIterator>();
    for (int level = 0; level < LevelLayout.LEVELS; level++) {
      List<TableFile> tables = List.of(superVersion.levels.level(level)).stream().filter(own::contains).toList();
      if (level == 0) tables.forEach(table -> sources.add(table.iterator(false)));
      else if (!tables.isEmpty()) sources.add(new LevelIterator(tables, false));
    }
    return sources.size() == 1 ? sources.getFirst() : new MergingIterator(sources);
  }
}
