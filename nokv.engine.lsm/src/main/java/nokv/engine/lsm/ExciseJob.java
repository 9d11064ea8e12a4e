package nokv.engine.lsm;

import java.util.ArrayList;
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
import nokv.engine.lsm.table.ValueHeader;

/**
 * Physically removes a key range from the tables in one manifest edit. Tables inside the range are dropped unread.
 * Tables that reach beyond it are rewritten without the range. Below level 0 they are split at the gap; at level 0 each
 * piece would need a compaction of its own.
 */
record ExciseJob(EngineOptions options, VersionSet versions, TableEditor tables, Span span) {
  /** @param job its inputs are all tables that overlap the range, and are claimed */
  void run(CompactionPlan job) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try (var edit = tables.begin(DiskPacer.Priority.COMPACTION)) {
      var removed = new ArrayList<TableAtLevel>();
      var rewritten = new ArrayList<TableAtLevel>();
      for (CompactionPlan.Input input : job.inputs()) {
        TableFile table = superVersion.levels.byNumber(Set.of(input.table().number())).getFirst();
        removed.add(new TableAtLevel(input.level(), table));
        if (span.contains(table.meta.span())) table.meta.valueReferences().forEach(edit.values.dropped::add);
        else
          for (TableFile rest : rewriteOutside(input.level(), table, edit))
            rewritten.add(new TableAtLevel(input.level(), rest));
      }
      edit.sync(false);
      edit.installAndInvalidateCaches(removed, rewritten, List.of());
    } finally {
      superVersion.leave(stripe);
    }
  }

  private List<TableFile> rewriteOutside(int level, TableFile table, TableEditor.Edit edit) {
    TableMeta meta = table.meta;
    var target = new CompactionRunner.OutputOptions(Long.MAX_VALUE, meta.order(), meta.outOfOrder(),
        options.compression(level), level == 0 ? List.of() : List.of(span.start()));
    var runner = edit.runner(ObsoleteVersionFilter.forCopy(), table.rangeTombstones.all(), target,
        CompactionRunner.ValueMoves.NONE, bytes -> {});
    var header = new ValueHeader();
    return edit.write(runner, FilteringIterator.filtered(table.iterator(false), entry -> {
      if (!span.contains(entry.family(), entry.userKey())) return true;
      if (entry.header(header).isPointer()) edit.values.dropped.add(header.pointer());
      return false;
    }));
  }
}
