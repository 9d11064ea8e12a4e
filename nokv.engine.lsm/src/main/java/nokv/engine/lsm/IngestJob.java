package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.engine.lsm.compaction.CompactionQueue;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.FilteringIterator;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.table.InternalIterator;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/**
 * Ingests versions without the log and the memtable. They are written to tables of this store, all with one new
 * sequence, and large values go to the value log. All tables are installed in one manifest edit. If the store has no
 * versions of their keys and the last level has room for them, they go straight to the last level and are not compacted
 * again. Otherwise they go to level 0, marked as out of order, so that readers continue to older sources that may hold
 * newer versions. Used once, by one thread.
 */
final class IngestJob {
  /** Tables are split between families. A table across families would overlap every other table in between. */
  static final List<KeyBound> FAMILY_BOUNDARIES = IntStream.range(1, 256).mapToObj(KeyBound::startOf).toList();

  private final EngineOptions options;
  private final ValueStore values;
  private final StoreState state;
  private final DiskLedger space;
  private final TableEditor tables;
  private final CompactionQueue compactions;
  private final MemtableWriter memtableWriter;
  private final long sequence;
  private final boolean keysAreNew;
  private final List<TableFile> written = new ArrayList<>();
  private @Nullable Span lastSpan;

  /**
   * @param sequence assigned to this ingest alone; greater than the sequences of all existing versions of the same keys
   * @param keysAreNew true if the store has no versions of these keys
   */
  IngestJob(EngineOptions options, ValueStore values, StoreState state, DiskLedger space, TableEditor tables,
      CompactionQueue compactions, MemtableWriter memtableWriter, long sequence, boolean keysAreNew) {
    this.options = options;
    this.values = values;
    this.state = state;
    this.space = space;
    this.tables = tables;
    this.compactions = compactions;
    this.memtableWriter = memtableWriter;
    this.sequence = sequence;
    this.keysAreNew = keysAreNew;
  }

  /** @param versions read once, from the first on */
  void run(InternalIterator versions) {
    run(edit -> write("the input", versions, !keysAreNew, edit));
  }

  /** @param paths tables in key order */
  void run(Vfs vfs, List<String> paths, LongConsumer progress) {
    run(edit -> {
      long bytes = 0;
      for (String path : paths) {
        bytes += ingestTable(vfs, path, edit);
        progress.accept(bytes);
      }
    });
  }

  private void run(Consumer<TableEditor.Edit> writing) {
    try (var edit = tables.begin(DiskPacer.Priority.COPY, space.reserveForImport(0))) {
      try {
        writing.accept(edit);
        edit.sync(true);
      } catch (VfsException e) {
        if (space.onJobFailure(e) instanceof DiskFullException full) throw full;
        state.fail(e);
        throw e;
      }
      install(edit);
    }
  }

  private long ingestTable(Vfs vfs, String path, TableEditor.Edit edit) {
    return ExportedTables.use(vfs, path, source -> {
      boolean outOfOrder = source.properties().minVersion() <= memtableWriter.maxVersion();
      InternalIterator versions = FilteringIterator.resequenced(source.uncachedIterator(), sequence);
      write(path, versions, outOfOrder, edit);
      return source.size();
    });
  }

  private void write(String name, InternalIterator versions, boolean outOfOrder, TableEditor.Edit edit) {
    var target = new CompactionRunner.OutputOptions(options.levels().tableBytes(), sequence, outOfOrder,
        options.compression(LevelLayout.LAST_LEVEL), FAMILY_BOUNDARIES);
    var runner = edit.runner(ObsoleteVersionFilter.forCopy(), List.of(), target,
        new CompactionRunner.ValueMoves(values.thresholdBytes(), Set.of()), bytes -> {});
    for (TableFile table : edit.write(runner, versions)) addTable(name, table);
  }

  private void addTable(String name, TableFile table) {
    written.add(table);
    Span span = table.meta.span();
    if (lastSpan != null && lastSpan.end().compareTo(span.start()) > 0) {
      throw new InvalidArgumentException(name + " begins at " + span.start() + ", before the end of the previous "
          + "table; give tables in key order, without overlaps");
    }
    lastSpan = span;
  }

  private void install(TableEditor.Edit edit) {
    var claims = written.stream().map(table -> keysAreNew ? compactions.claimVacant(table.meta.span()) : null).toList();
    try {
      var placed = new ArrayList<TableAtLevel>();
      for (int i = 0; i < written.size(); i++) {
        placed.add(new TableAtLevel(claims.get(i) == null ? 0 : LevelLayout.LAST_LEVEL, written.get(i)));
      }
      long maxVersion = written.stream().mapToLong(table -> table.meta.maxVersion()).max().orElse(0);
      // Before the tables are visible: readers below this version must not take their result for the newest.
      memtableWriter.raiseMaxVersion(maxVersion);
      edit.installAndInvalidateCaches(List.of(), placed, List.of(new ManifestChange.MaxVersion(maxVersion)));
    } finally {
      claims.stream().filter(Objects::nonNull).forEach(compactions::release);
    }
  }
}
