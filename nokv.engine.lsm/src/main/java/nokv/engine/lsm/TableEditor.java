package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import nokv.api.DiskFullException;
import nokv.api.ReadOnlyException;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.JobValueWriter;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.compaction.ValueSegmentManager;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.read.EmptyRangeCache;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.RowCache;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.RangeTombstone;

/**
 * Changes the live tables for flushes, compactions and all other jobs, and deletes what is no longer live. Thread-safe.
 */
final class TableEditor {
  private final StoreState state;
  private final TableFileManager files;
  private final VersionSet versions;
  private final RowCache rowCache;
  private final ValueSegmentManager valueSegments;

  TableEditor(StoreState state, TableFileManager files, VersionSet versions, RowCache rowCache,
      ValueSegmentManager valueSegments) {
    this.state = state;
    this.files = files;
    this.versions = versions;
    this.rowCache = rowCache;
    this.valueSegments = valueSegments;
  }

  /**
   * Begins the edit of one job, whose writes yield the disk to clients.
   *
   * @param space is closed with the edit
   */
  Edit begin(DiskPacer.Priority priority, DiskLedger.Reservation space) {
    return new Edit(valueSegments.newJobWriter(files.pacer().lane(priority)), space);
  }

  /** Deletes replaced tables that no reader holds any more, and value segments that only they referred to. */
  void deleteObsolete() {
    if (files.deleteObsolete()) dropUnusedSegments();
  }

  /**
   * See {@link ValueSegmentManager#dropUnused}. Only jobs of the scheduler may call this: closing waits for them before
   * it releases the memtables, whose values would otherwise count as unused.
   */
  void dropUnusedSegments() {
    if (state.failure() == null) valueSegments.dropUnused(files.pacer().lane(DiskPacer.Priority.COMPACTION));
  }

  /**
   * New tables with their values, which replace memtables or other tables in one manifest edit. Closing it deletes
   * tables that were not installed. Used by one thread.
   */
  final class Edit implements AutoCloseable {
    /** The values that the job appends and drops. */
    final JobValueWriter values;
    private final DiskLedger.Reservation space;
    private final List<TableFile> written = new ArrayList<>();
    private final List<Edit> parts = new ArrayList<>(List.of(this));

    private Edit(JobValueWriter values, DiskLedger.Reservation space) {
      this.values = values;
      this.space = space;
    }

    /** Declares that this edit also installs the tables of another, which keeps them if this one is given up. */
    void include(Edit other) {
      parts.add(other);
    }

    /**
     * A writer for some of the tables, to be passed to {@link #write}. It stops when the store is closed, or its space
     * is used up.
     *
     * @param rangeTombstones the surviving ones
     */
    CompactionRunner runner(ObsoleteVersionFilter versionFilter, List<RangeTombstone> rangeTombstones,
        CompactionRunner.OutputOptions outputOptions, CompactionRunner.ValueMoves moves, LongConsumer onProgress) {
      return new CompactionRunner(files, versionFilter, rangeTombstones, outputOptions, moves, values, bytes -> {
        state.requireOpen();
        space.onWritten(bytes);
        onProgress.accept(bytes);
      });
    }

    /** Writes tables and returns them. */
    List<TableFile> write(CompactionRunner runner, InternalIterator input) {
      List<TableFile> tables = runner.run(input);
      written.addAll(tables);
      return tables;
    }

    /** The tables written so far, all placed at one level. */
    List<TableAtLevel> writtenAt(int level) {
      return written.stream().map(table -> new TableAtLevel(level, table)).toList();
    }

    /**
     * Makes the written tables durable. Call before {@link #install}.
     *
     * @param newValues true if they may refer to values that are not synced yet
     */
    void sync(boolean newValues) {
      if (newValues && written.stream().anyMatch(table -> !table.meta.valueReferences().isEmpty())) values.sync();
      if (!written.isEmpty()) files.syncDirectory();
    }

    /** See {@link VersionSet#install}. */
    void install(List<FlushableMemtable> flushed, List<TableAtLevel> removed, List<TableAtLevel> added,
        List<ManifestChange> further) {
      try {
        versions.install(flushed, removed, added, further);
      } catch (ReadOnlyException e) {
        // The edit may be durable, so the files must stay. The next opening finds out.
        for (Edit part : parts) {
          part.written.forEach(TableFile::release);
          part.written.clear();
        }
        throw e;
      } catch (DiskFullException e) {
        throw e;
      } catch (RuntimeException | Error e) {
        // The manifest may name the files, and readers may hold them.
        for (Edit part : parts) part.written.clear();
        throw state.fail(e);
      }
      for (Edit part : parts) {
        part.written.clear();
        part.values.markInstalled();
      }
    }

    /** Like {@link #install}, for tables that add or remove versions without a write: invalidates the caches. */
    void installAndInvalidateCaches(List<TableAtLevel> removed, List<TableAtLevel> added,
        List<ManifestChange> further) {
      EmptyRangeCache emptyRanges = versions.current().active.emptyRanges();
      rowCache.beginChange();
      emptyRanges.beginChange();
      try {
        install(List.of(), removed, added, further);
      } finally {
        emptyRanges.endChange();
        rowCache.endChange();
      }
    }

    @Override
    public void close() {
      try (space) {
        written.forEach(files::discard);
        values.close();
      }
    }
  }
}
