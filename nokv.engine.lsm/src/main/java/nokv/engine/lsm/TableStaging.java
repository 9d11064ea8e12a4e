package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.BusyException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.ReadOnlyException;
import nokv.engine.lsm.compaction.CompactionQueue;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.compaction.VersionListIterator;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.StagedVersions;
import nokv.spi.ValueStore;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/*
 * How staged versions are written once
 *
 * They go straight to tables of this store, and their large values to the value store. The manifest does not name
 * these tables yet, so after a crash they are deleted like the output of an unfinished compaction.
 *
 * One manifest edit then removes the old contents of the ranges, adds the staged tables, and adds a table at level 0
 * with the caller's records. A staged table goes to the last level if that has a gap for it, otherwise to level 0.
 *
 * The staged versions have a sequence from the beginning of the transfer, and the ranges may be written after that.
 * This is safe because the edit leaves nothing in the ranges to compare the sequence with, not even a range tombstone.
 */
/** Writes and installs {@link StagedVersions}. Thread-safe. */
final class TableStaging implements AutoCloseable {
  private final Environment environment;
  private final EngineOptions options;
  private final ValueStore values;
  private final StoreState state;
  private final VersionSet versions;
  private final DiskLedger space;
  private final TableEditor tables;
  private final JobScheduler scheduler;
  private final CompactionQueue compactions;
  private final Compactor compactor;
  private final MemtableWriter memtableWriter;
  private final Set<StagedTables> unfinished = ConcurrentHashMap.newKeySet();

  TableStaging(Environment environment, EngineOptions options, ValueStore values, StoreState state, VersionSet versions,
      DiskLedger space, TableEditor tables, JobScheduler scheduler, CompactionQueue compactions, Compactor compactor,
      MemtableWriter memtableWriter) {
    this.environment = environment;
    this.options = options;
    this.values = values;
    this.state = state;
    this.versions = versions;
    this.space = space;
    this.tables = tables;
    this.scheduler = scheduler;
    this.compactions = compactions;
    this.compactor = compactor;
    this.memtableWriter = memtableWriter;
  }

  /**
   * @param sequence assigned to the staged versions alone
   * @param bytes the expected size; 0 = not known
   * @param flush flushes all earlier writes, and completes with another such sequence
   */
  CompletionStage<StagedVersions> begin(long sequence, long bytes, Supplier<CompletionStage<Long>> flush) {
    var begun = new AtomicReference<StagedVersions>();
    return run(() -> {
      var staged = new StagedTables(sequence, space.reserveForImport(bytes), flush);
      unfinished.add(staged);
      begun.set(staged);
    }).thenApply(done -> begun.get());
  }

  /** Discards what is not installed. Called after the scheduler has closed. */
  @Override
  public void close() {
    unfinished.forEach(StagedTables::release);
  }

  /** Uses platform threads: the work would occupy a carrier that requests need. */
  private CompletionStage<Void> run(Runnable work) {
    return scheduler.runOn(environment.syncs(), () -> {
      if (state.jobFailure() instanceof ReadOnlyException failure) throw failure;
      try {
        work.run();
      } catch (VfsException e) {
        if (space.onJobFailure(e) instanceof DiskFullException full) throw full;
        if (e.kind() == VfsException.Cause.NO_DESCRIPTORS)
          throw new BusyException("cannot open a table: " + e.getMessage());
        throw state.fail(e);
      } catch (ReadOnlyException e) {
        throw state.fail(e);
      }
    });
  }

  /** Returns the ranges in which a table has an entry or a range tombstone, in ascending order. */
  private List<Span> occupied(Map<Integer, KeyRange> ranges) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      var occupied = new ArrayList<Span>();
      new TreeMap<>(ranges).forEach((family, range) -> {
        var span = new Span(new KeyBound(family, range.start()), KeyBound.endOf(family, range.end()));
        if (IntStream.range(0, LevelLayout.LEVELS).mapToObj(level -> superVersion.levels.overlapping(level, span))
            .flatMap(List::stream).anyMatch(table -> occupies(table, span))) {
          occupied.add(span);
        }
      });
      return occupied;
    } finally {
      superVersion.leave(stripe);
    }
  }

  private static boolean occupies(TableFile table, Span span) {
    if (table.rangeTombstones.all().stream().map(RangeTombstoneIndex::span).anyMatch(span::overlaps)) return true;
    // Cached, because the seeks of all unused families end in the same block.
    InternalIterator entries = table.iterator(true);
    try {
      return entries.seek(InternalKey.of(span.start().family(), span.start().key(), Long.MAX_VALUE, Long.MAX_VALUE))
          && span.contains(entries.entry().family(), entries.entry().userKey());
    } finally {
      entries.close();
    }
  }

  private final class StagedTables implements StagedVersions {
    private final long sequence;
    private final Supplier<CompletionStage<Long>> flush;
    private final TableEditor.Edit staged;
    private final CompactionRunner runner;
    /** Null until {@link #finish} has succeeded. */
    private @Nullable List<TableFile> finished;

    StagedTables(long sequence, DiskLedger.Reservation reservation, Supplier<CompletionStage<Long>> flush) {
      staged = tables.begin(DiskPacer.Priority.COPY, reservation);
      this.sequence = sequence;
      this.flush = flush;
      runner = runner(staged, sequence, LevelLayout.LAST_LEVEL,
          new CompactionRunner.ValueMoves(values.thresholdBytes(), Set.of()));
    }

    private CompactionRunner runner(TableEditor.Edit edit, long order, int level, CompactionRunner.ValueMoves moves) {
      var target = new CompactionRunner.OutputOptions(options.levels().tableBytes(), order, false,
          options.compression(level), IngestJob.FAMILY_BOUNDARIES);
      return edit.runner(ObsoleteVersionFilter.forCopy(), List.of(), target, moves, bytes -> {});
    }

    @Override
    public CompletionStage<Void> add(List<EngineBatch.Entry> added) {
      return run(() -> runner.add(new VersionListIterator(added.iterator(), sequence)));
    }

    @Override
    public CompletionStage<Void> finish() {
      return run(() -> {
        List<TableFile> written = staged.write(runner, new VersionListIterator(Collections.emptyIterator(), sequence));
        staged.sync(true);
        finished = written;
      });
    }

    @Override
    public CompletionStage<Void> install(Map<Integer, KeyRange> ranges, List<EngineBatch.Entry> records) {
      if (finished == null || !unfinished.contains(this)) {
        return CompletableFuture
            .failedFuture(new InvalidArgumentException("install staged versions once, after finish"));
      }
      return flush.get().thenCompose(recordSequence -> replace(ranges, records, recordSequence)).thenRun(() -> {
        // A compaction has dropped the old tables before the job could claim them.
        if (unfinished.contains(this)) throw new BusyException("the tables of the ranges are changing; retry");
      });
    }

    private CompletionStage<Void> replace(Map<Integer, KeyRange> ranges, List<EngineBatch.Entry> records,
        long recordSequence) {
      var spans = new ArrayList<Span>();
      return run(() -> spans.addAll(occupied(ranges))).thenCompose(examined -> {
        // Without old contents, there is no need to wait for running compactions.
        if (spans.isEmpty()) return run(() -> commit(null, 0, edit -> ExciseJob.Result.NONE, records, recordSequence));
        var job = new ExciseJob(options, versions, space, tables, spans);
        return scheduler.request(() -> compactor.excise(job.cover(),
            plan -> commit(plan.span(), job.rewrittenBytes(plan.inputs()), edit -> job.prepare(plan.inputs(), edit),
                records, recordSequence)));
      });
    }

    /** @param claimed the part of the last level that the caller has claimed */
    private void commit(@Nullable Span claimed, long rewrittenBytes,
        Function<TableEditor.Edit, ExciseJob.Result> excise,
        List<EngineBatch.Entry> records, long recordSequence) {
      var claims = new ArrayList<Object>();
      try (var edit = tables.begin(DiskPacer.Priority.COPY, space.reserve(DiskWriter.FREEING_JOB, rewrittenBytes))) {
        ExciseJob.Result excised = excise.apply(edit);
        var added = new ArrayList<>(excised.rewritten());
        edit.write(runner(edit, recordSequence, 0, CompactionRunner.ValueMoves.NONE),
            new VersionListIterator(records.iterator(), recordSequence))
            .forEach(table -> added.add(new TableAtLevel(0, table)));
        edit.sync(false);
        for (TableFile table : Objects.requireNonNull(finished)) {
          Span span = table.meta.span();
          Object claim = compactions.claimVacant(span);
          if (claim != null) claims.add(claim);
          boolean fits = claim != null || claimed != null && claimed.contains(span) && isVacantAfter(excised, span);
          added.add(new TableAtLevel(fits ? LevelLayout.LAST_LEVEL : 0, table));
        }
        long maxVersion = added.stream().mapToLong(placed -> placed.table().meta.maxVersion()).max().orElse(0);
        // Before the tables are visible: readers below this version must not take their result for the newest.
        memtableWriter.raiseMaxVersion(maxVersion);
        edit.include(staged);
        edit.installAndInvalidateCaches(excised.removed(), added, List.of(new ManifestChange.MaxVersion(maxVersion)));
      } finally {
        claims.forEach(compactions::release);
        scheduler.wake();
      }
      release();
    }

    private boolean isVacantAfter(ExciseJob.Result excised, Span span) {
      Predicate<TableAtLevel> overlaps = placed -> placed.level() == LevelLayout.LAST_LEVEL
          && placed.table().meta.span().overlaps(span);
      int present = versions.layout().overlapping(LevelLayout.LAST_LEVEL, span).size();
      return excised.removed().stream().filter(overlaps).count() == present
          && excised.rewritten().stream().noneMatch(overlaps);
    }

    @Override
    public CompletionStage<Void> discard() {
      return scheduler.runOn(environment.syncs(), () -> {
        release();
        tables.deleteObsolete();
        tables.dropUnusedSegments();
      });
    }

    private void release() {
      if (!unfinished.remove(this)) return;
      runner.abandon();
      staged.close();
    }
  }
}
