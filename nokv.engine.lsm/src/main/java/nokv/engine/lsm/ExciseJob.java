package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import nokv.engine.lsm.compaction.CompactionPlan;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.FilteringIterator;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;

/**
 * Physically removes key ranges from the tables in one manifest edit, or table by table on a full disk. Tables inside a
 * range are dropped unread. Tables that reach beyond it are rewritten without the ranges. Below level 0 they are split
 * at the gaps; at level 0 each piece would need a compaction of its own.
 *
 * @param spans at least one; ascending, without overlaps
 */
record ExciseJob(EngineOptions options, VersionSet versions, DiskLedger space, TableEditor tables, List<Span> spans) {
  /** The tables that leave, and those that hold their entries outside the ranges. */
  record Result(List<TableAtLevel> removed, List<TableAtLevel> rewritten) {
    static final Result NONE = new Result(List.of(), List.of());
  }

  /** Returns the span that has to be claimed. */
  Span cover() {
    return spans.getFirst().cover(spans.getLast());
  }

  /** @param job its inputs are all tables that overlap {@link #cover}, and are claimed */
  void run(CompactionPlan job) {
    if (rewrittenBytes(job.inputs()) <= space.roomForJob(DiskWriter.FREEING_JOB)) {
      run(job.inputs());
      return;
    }
    // Each edit frees space for the next, or for the next attempt.
    List<CompactionPlan.Input> dropped = job.inputs().stream().filter(input -> contains(input.table())).toList();
    if (!dropped.isEmpty()) run(dropped);
    job.inputs().stream().filter(input -> !contains(input.table()))
        .sorted(Comparator.comparingLong(input -> input.table().bytes())).forEach(input -> run(List.of(input)));
  }

  /** Returns the size of the tables that reach beyond the ranges. */
  long rewrittenBytes(List<CompactionPlan.Input> inputs) {
    return inputs.stream().map(CompactionPlan.Input::table).filter(table -> !contains(table))
        .mapToLong(TableMeta::diskBytes).sum();
  }

  private void run(List<CompactionPlan.Input> inputs) {
    try (var edit = tables.begin(DiskPacer.Priority.COMPACTION,
        space.reserve(DiskWriter.FREEING_JOB, rewrittenBytes(inputs)))) {
      Result result = prepare(inputs, edit);
      edit.sync(false);
      edit.installAndInvalidateCaches(result.removed, result.rewritten, List.of());
    }
    tables.deleteObsolete();
  }

  /** Like {@link #run}, but the caller syncs and installs the edit. */
  Result prepare(List<CompactionPlan.Input> inputs, TableEditor.Edit edit) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      var result = new Result(new ArrayList<>(), new ArrayList<>());
      for (CompactionPlan.Input input : inputs) {
        if (spans.stream().noneMatch(input.table().span()::overlaps)) continue;
        TableFile table = superVersion.levels.byNumber(Set.of(input.table().number())).getFirst();
        result.removed.add(new TableAtLevel(input.level(), table));
        if (contains(table.meta)) {
          table.meta.valueReferences().forEach(edit.values.dropped::add);
          continue;
        }
        for (TableFile rest : rewriteOutside(input.level(), table, edit)) {
          result.rewritten.add(new TableAtLevel(input.level(), rest));
        }
      }
      return result;
    } finally {
      superVersion.leave(stripe);
    }
  }

  private List<TableFile> rewriteOutside(int level, TableFile table, TableEditor.Edit edit) {
    TableMeta meta = table.meta;
    var target = new CompactionRunner.OutputOptions(Long.MAX_VALUE, meta.order(), meta.outOfOrder(),
        options.compression(level), level == 0 ? List.of() : spans.stream().map(Span::start).toList());
    var runner = edit.runner(ObsoleteVersionFilter.forCopy(), tombstonesOutside(table), target,
        CompactionRunner.ValueMoves.NONE, bytes -> {});
    var header = new ValueHeader();
    return edit.write(runner, FilteringIterator.filtered(table.iterator(false), entry -> {
      if (!contains(entry.family(), entry.userKey())) return true;
      if (entry.header(header).isPointer()) edit.values.dropped.add(header.pointer());
      return false;
    }));
  }

  private boolean contains(TableMeta table) {
    return spans.stream().anyMatch(span -> span.contains(table.span()));
  }

  private boolean contains(int family, byte[] key) {
    for (Span span : spans) if (span.contains(family, key)) return true;
    return false;
  }

  private List<RangeTombstone> tombstonesOutside(TableFile table) {
    var kept = new ArrayList<RangeTombstone>();
    for (int i = 0; i <= spans.size(); i++) {
      var gap = new Span(i == 0 ? Span.ALL.start() : spans.get(i - 1).end(),
          i == spans.size() ? Span.ALL.end() : spans.get(i).start());
      for (RangeTombstone delete : table.rangeTombstones.all()) {
        if (RangeTombstoneIndex.clip(delete, gap) instanceof RangeTombstone piece) kept.add(piece);
      }
    }
    return kept;
  }
}
