package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import nokv.engine.lsm.compaction.CompactionPlan.CompactionReason;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the next compaction.
 *
 * <p>The level that exceeds its target size the most goes first; if all its candidates are claimed, the next level is
 * tried. From level 0 the oldest tables are picked, each with all older tables that it overlaps, because otherwise an
 * older version would stay above a newer one. If they are small compared with the tables below, they become one table
 * of level 0: a few keys that are overwritten constantly do not cause rewrites of all others. From any other level the
 * table with the lowest ratio of overlapping bytes below to its own bytes is picked, as in RocksDB's
 * {@code kMinOverlappingRatio}; the ratio of a table that consists mostly of tombstones counts half. If every level is
 * within its target, tables that are mostly garbage are rewritten. A job that does not fit on the disk is passed over;
 * one of level 0 first tries fewer tables.
 */
final class CompactionPicker {
  private static final int MAX_LEVEL0_BYTES_IN_TABLES = 64;
  /** Level 0 is merged with the base level only if its size is at least the rewritten bytes divided by this. */
  private static final int BASE_DIVISOR = 16;
  private final LevelSizes sizes;

  CompactionPicker(LevelSizes sizes) {
    this.sizes = sizes;
  }

  /** Returns the next job, or null if none is needed or possible. */
  @Nullable
  CompactionPlan pick(LevelLayout shape, InProgressCompactions claims, Predicate<CompactionPlan> fits) {
    var oversized = new ArrayList<Integer>();
    for (int level = 0; level < LevelLayout.LAST_LEVEL; level++)
      if (sizes.score(shape, level) >= 1) oversized.add(level);
    if (oversized.size() > 1) oversized.sort(Comparator.comparingDouble(level -> -sizes.score(shape, level)));
    for (int level : oversized) {
      CompactionPlan job = level == 0 ? pickLevel0(shape, claims, true, fits) : pickLevel(shape, claims, level);
      if (job != null && fits.test(job)) return job;
    }
    return null;
  }

  /**
   * Returns a job that drops obsolete entries from a table, or null. Tombstones and expired entries can be dropped only
   * if no older version exists further down. So the table is merged into the next level where it overlaps anything;
   * without an overlap it is rewritten at its own level.
   */
  @Nullable
  CompactionPlan pickGarbage(LevelLayout shape, InProgressCompactions claims, Set<Long> garbage,
      Predicate<CompactionPlan> fits) {
    if (garbage.isEmpty()) return null;
    if (shape.level(0).stream().anyMatch(table -> garbage.contains(table.number()))) {
      CompactionPlan job = pickLevel0(shape, claims, false, fits);
      if (job != null && fits.test(job)) return job;
    }
    for (int level = 1; level < LevelLayout.LEVELS; level++) {
      for (TableMeta table : shape.level(level)) {
        if (!garbage.contains(table.number())) continue;
        CompactionPlan job = mergeDown(shape, level, table, CompactionReason.GARBAGE);
        if (claims.isFree(job.span(), level, job.outputLevel()) && fits.test(job)) return job;
      }
    }
    return null;
  }

  /**
   * The same for a full disk: a level-0 table is merged with the tables it overlaps, before any other work, so that
   * little is written.
   */
  @Nullable
  CompactionPlan pickGarbageOnFullDisk(LevelLayout shape, InProgressCompactions claims, Set<Long> garbage,
      Predicate<CompactionPlan> fits) {
    for (TableMeta table : shape.level(0)) {
      if (!garbage.contains(table.number())) continue;
      CompactionPlan job = mergeLevel0(shape, table, CompactionReason.GARBAGE);
      if (claims.isFree(job.span(), 0, job.outputLevel()) && fits.test(job)) return job;
    }
    return pickGarbage(shape, claims, garbage, fits);
  }

  /** Returns the first job that passes a test and merges one of these tables into a deeper level, or null. */
  @Nullable
  CompactionPlan pickForScans(LevelLayout shape, InProgressCompactions claims, Set<Long> scanned,
      Predicate<CompactionPlan> test) {
    for (int level = 0; level < LevelLayout.LAST_LEVEL; level++) {
      for (TableMeta table : shape.level(level)) {
        if (!scanned.contains(table.number())) continue;
        CompactionPlan job = level == 0
            ? mergeLevel0(shape, table, CompactionReason.SCANS)
            : mergeDown(shape, level, table, CompactionReason.SCANS);
        if (job.outputLevel() > level && claims.isFree(job.span(), level, job.outputLevel()) && test.test(job)) {
          return job;
        }
      }
    }
    return null;
  }

  private CompactionPlan mergeLevel0(LevelLayout shape, TableMeta table, CompactionReason reason) {
    return intoBase(shape, level0Closure(shape, table.span()), reason);
  }

  private CompactionPlan intoBase(LevelLayout shape, List<TableMeta> chosen, CompactionReason reason) {
    int base = sizes.baseLevel(shape);
    var inputs = new ArrayList<>(CompactionPlan.inputs(0, chosen));
    inputs.addAll(CompactionPlan.inputs(base, shape.overlapping(base, CompactionPlan.coveringSpan(chosen))));
    return CompactionPlan.compaction(inputs, base, reason);
  }

  private static CompactionPlan mergeDown(LevelLayout shape, int level, TableMeta table, CompactionReason reason) {
    var inputs = new ArrayList<>(CompactionPlan.inputs(level, List.of(table)));
    int to = level;
    for (int below = level + 1; below < LevelLayout.LEVELS && inputs.size() == 1; below++) {
      inputs.addAll(CompactionPlan.inputs(below, shape.overlapping(below, table.span())));
      if (inputs.size() > 1) to = below;
    }
    return CompactionPlan.compaction(inputs, to, reason);
  }

  /** @param mayStay true if the result may be a table of level 0 */
  private @Nullable CompactionPlan pickLevel0(LevelLayout shape, InProgressCompactions claims, boolean mayStay,
      Predicate<CompactionPlan> fits) {
    int base = sizes.baseLevel(shape);
    List<TableMeta> oldestFirst = shape.level(0).reversed();
    for (int seed = 0; seed < oldestFirst.size(); seed++) {
      List<TableMeta> chosen = expandLevel0(oldestFirst, seed, claims);
      if (chosen.isEmpty()) continue;
      List<TableMeta> below = shape.overlapping(base, CompactionPlan.coveringSpan(chosen));
      // Only if all are merged, since the result counts as one flush, as old as the newest of them.
      if (mayStay && chosen.size() == oldestFirst.size() && BASE_DIVISOR * bytes(chosen) < bytes(below)
          && BASE_DIVISOR * LevelLayout.weight(chosen) < LevelLayout.weight(below)
          && claims.isFree(CompactionPlan.coveringSpan(chosen), 0, 0)) {
        return CompactionPlan.compaction(CompactionPlan.inputs(0, shape.level(0)), 0, CompactionReason.LEVEL_TOO_LARGE);
      }
      Span wholeSpan = below.isEmpty()
          ? CompactionPlan.coveringSpan(chosen)
          : CompactionPlan.coveringSpan(chosen).cover(CompactionPlan.coveringSpan(below));
      if (!claims.isFree(wholeSpan, 0, base)) continue;
      CompactionPlan job = intoBase(shape, chosen, CompactionReason.LEVEL_TOO_LARGE);
      // The newer tables can stay.
      for (int count = chosen.size() / 2; count > 0 && !fits.test(job); count /= 2) {
        job = intoBase(shape, chosen.subList(0, count), CompactionReason.LEVEL_TOO_LARGE);
      }
      return job;
    }
    return null;
  }

  /**
   * Returns table {@code seed} and newer tables that overlap it, such that none of them overlaps an older table that
   * stays.
   */
  private List<TableMeta> expandLevel0(List<TableMeta> oldestFirst, int seed, InProgressCompactions claims) {
    var staying = new ArrayList<Span>();
    for (int i = 0; i < seed; i++) staying.add(oldestFirst.get(i).span());
    var chosen = new ArrayList<TableMeta>();
    Span span = oldestFirst.get(seed).span();
    long bytes = 0;
    for (int i = seed; i < oldestFirst.size(); i++) {
      TableMeta table = oldestFirst.get(i);
      boolean fits = span.overlaps(table.span()) && bytes < MAX_LEVEL0_BYTES_IN_TABLES * sizes.tableBytes();
      if (!fits || !claims.isFree(table.span(), 0, 0) || staying.stream().anyMatch(table.span()::overlaps)) {
        if (i == seed) return List.of();
        staying.add(table.span());
        continue;
      }
      chosen.add(table);
      span = span.cover(table.span());
      bytes += table.bytes();
    }
    return chosen;
  }

  private @Nullable CompactionPlan pickLevel(LevelLayout shape, InProgressCompactions claims, int level) {
    TableMeta best = null;
    double bestRatio = Double.MAX_VALUE;
    List<TableMeta> below = shape.level(level + 1);
    int from = 0;
    for (TableMeta table : shape.level(level)) {
      while (from < below.size() && below.get(from).span().end().compareTo(table.span().start()) <= 0) from++;
      long overlappingBytes = 0;
      Span wholeSpan = table.span();
      for (int i = from; i < below.size() && below.get(i).span().start().compareTo(table.span().end()) < 0; i++) {
        overlappingBytes += below.get(i).bytes();
        wholeSpan = wholeSpan.cover(below.get(i).span());
      }
      double ratio = (double) overlappingBytes / Math.max(1, table.bytes()) / (mostlyDeletes(table) ? 2 : 1);
      if (ratio < bestRatio && claims.isFree(wholeSpan, level, level + 1)) {
        best = table;
        bestRatio = ratio;
      }
    }
    if (best == null) return null;
    var inputs = new ArrayList<>(CompactionPlan.inputs(level, List.of(best)));
    inputs.addAll(CompactionPlan.inputs(level + 1, shape.overlapping(level + 1, best.span())));
    return CompactionPlan.compaction(inputs, level + 1, CompactionReason.LEVEL_TOO_LARGE);
  }

  private static long bytes(List<TableMeta> tables) {
    return tables.stream().mapToLong(TableMeta::bytes).sum();
  }

  private static boolean mostlyDeletes(TableMeta table) {
    return 2 * table.deletes() > table.entries() || table.rangeTombstones() > 0;
  }

  /**
   * Returns one job that compacts a whole span into the deepest level it occupies; null if the span is empty or
   * overlaps a claim.
   */
  @Nullable
  CompactionPlan pickRange(LevelLayout shape, InProgressCompactions claims, Span requested) {
    List<TableMeta> level0 = level0Closure(shape, requested);
    var inputs = new ArrayList<>(CompactionPlan.inputs(0, level0));
    Span span = level0.isEmpty() ? requested : requested.cover(CompactionPlan.coveringSpan(level0));
    for (int level = 1; level < LevelLayout.LEVELS; level++) {
      List<TableMeta> tables = shape.overlapping(level, span);
      if (tables.isEmpty()) continue;
      // Tables reach beyond the requested span, and the tables they overlap further down must be included.
      span = span.cover(CompactionPlan.coveringSpan(tables));
      inputs.addAll(CompactionPlan.inputs(level, tables));
    }
    if (inputs.isEmpty() || !claims.isFree(span, 0, LevelLayout.LAST_LEVEL)) return null;
    int last = inputs.getLast().level();
    return CompactionPlan.compaction(inputs, last == 0 ? sizes.baseLevel(shape) : last,
        CompactionReason.RANGE_REQUESTED);
  }

  /** Returns the level-0 tables that overlap a span, with all older tables that these overlap. */
  private static List<TableMeta> level0Closure(LevelLayout shape, Span requested) {
    var chosen = new ArrayList<TableMeta>();
    for (TableMeta table : shape.level(0)) {
      if (table.span().overlaps(requested) || chosen.stream().anyMatch(newer -> newer.span().overlaps(table.span())))
        chosen.add(table);
    }
    return chosen;
  }
}
