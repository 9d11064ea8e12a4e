package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.engine.lsm.compaction.CompactionPlan.CompactionReason;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import org.jspecify.annotations.Nullable;

/**
 * Hands out jobs together with their claims. The level layout is read and the claim taken under one lock, and a job
 * releases its claim only after its tables were exchanged. So every unclaimed table of a layout still exists.
 * Thread-safe.
 */
public final class CompactionQueue {
  /** A job and its claim. No other job uses its tables until {@link #release}. */
  public record ClaimedPlan(CompactionPlan plan, Object claim) {}

  private final CompactionPicker picker;
  private final Supplier<LevelLayout> layout;
  private final InProgressCompactions claims = new InProgressCompactions();

  /** @param layout the current one */
  public CompactionQueue(LevelSizes sizes, Supplier<LevelLayout> layout) {
    picker = new CompactionPicker(sizes);
    this.layout = layout;
  }

  /**
   * Returns the next compaction, or if none is needed the next value collection, or null.
   *
   * @param garbage numbers of tables whose entries are mostly obsolete
   * @param victims segments of the value store to collect
   * @param full true if the disk is full: jobs that free space then run before jobs that restore level sizes
   * @param fits returns true if the disk has space for a job
   */
  public synchronized @Nullable ClaimedPlan next(Supplier<Set<Long>> garbage, Supplier<Set<SegmentId>> victims,
      boolean full, Predicate<CompactionPlan> fits) {
    LevelLayout now = layout.get();
    CompactionPlan job = full ? picker.pickGarbageOnFullDisk(now, claims, garbage.get(), fits) : null;
    if (job == null && full) job = valueCollection(now, victims.get(), fits);
    if (job == null) job = picker.pick(now, claims, fits);
    if (job == null) job = picker.pickGarbage(now, claims, garbage.get(), fits);
    return claim(job != null ? job : valueCollection(now, victims.get(), fits));
  }

  private @Nullable CompactionPlan valueCollection(LevelLayout shape, Set<SegmentId> victims,
      Predicate<CompactionPlan> fits) {
    if (victims.isEmpty()) return null;
    for (int level = LevelLayout.LAST_LEVEL; level >= 0; level--) {
      for (TableMeta table : shape.level(level)) {
        if (!CollectionRounds.refers(table, victims) || !claims.isFree(table.span(), level, level)) continue;
        var job = new CompactionPlan(List.of(new CompactionPlan.Input(level, table)), level,
            CompactionReason.VALUE_COLLECTION, victims);
        if (fits.test(job)) return job;
      }
    }
    return null;
  }

  /** Returns a job that rewrites the first of these tables at its level that is live, unclaimed and fits; or null. */
  public synchronized @Nullable ClaimedPlan nextPurge(Collection<Long> numbers, Predicate<CompactionPlan> fits) {
    LevelLayout now = layout.get();
    for (long number : numbers) {
      for (int level = 0; level < LevelLayout.LEVELS; level++) {
        for (TableMeta table : now.level(level)) {
          if (table.number() != number || !claims.isFree(table.span(), level, level)) continue;
          var job = CompactionPlan.compaction(CompactionPlan.inputs(level, List.of(table)), level,
              CompactionReason.PURGE);
          if (fits.test(job)) return claim(job);
        }
      }
    }
    return null;
  }

  /**
   * Returns a job that merges a table into a deeper level, or null.
   *
   * @param scanned numbers of the candidates
   * @param test the first job that passes it is returned
   */
  public synchronized @Nullable ClaimedPlan nextForScans(Set<Long> scanned, Predicate<CompactionPlan> test) {
    return claim(picker.pickForScans(layout.get(), claims, scanned, test));
  }

  /** Returns true if no table overlaps a span. */
  public boolean isEmpty(Span span) {
    LevelLayout now = layout.get();
    return IntStream.range(0, LevelLayout.LEVELS).allMatch(level -> now.overlapping(level, span).isEmpty());
  }

  /** Returns a job that compacts a span down to its last level; null if the span is empty or overlaps a claim. */
  public synchronized @Nullable ClaimedPlan nextForRange(Span span) {
    return claim(picker.pickRange(layout.get(), claims, span));
  }

  /**
   * Returns a job over all tables that overlap a span, at every level; null if there are none or a claim overlaps them.
   */
  public synchronized @Nullable ClaimedPlan nextForExcise(Span span) {
    LevelLayout now = layout.get();
    var inputs = new ArrayList<CompactionPlan.Input>();
    for (int level = 0; level < LevelLayout.LEVELS; level++)
      inputs.addAll(CompactionPlan.inputs(level, now.overlapping(level, span)));
    if (inputs.isEmpty()) return null;
    CompactionPlan job = CompactionPlan.compaction(inputs, LevelLayout.LAST_LEVEL, CompactionReason.RANGE_ERASED);
    return claims.isFree(span.cover(job.span()), 0, LevelLayout.LAST_LEVEL) ? claim(job) : null;
  }

  private @Nullable ClaimedPlan claim(@Nullable CompactionPlan job) {
    if (job == null) return null;
    return new ClaimedPlan(job, claims.claim(job.span(), job.firstLevel(),
        job.reason() == CompactionReason.RANGE_REQUESTED
            ? LevelLayout.LAST_LEVEL
            : job.outputLevel()));
  }

  /** Claims a span of the last level for a new table. Returns null if a table or another claim overlaps the span. */
  public synchronized @Nullable Object claimVacant(Span span) {
    boolean vacant = claims.isFree(span, LevelLayout.LAST_LEVEL, LevelLayout.LAST_LEVEL)
        && layout.get().overlapping(LevelLayout.LAST_LEVEL, span).isEmpty();
    return vacant ? claims.claim(span, LevelLayout.LAST_LEVEL, LevelLayout.LAST_LEVEL) : null;
  }

  /** Releases a claim once the job's tables were exchanged, or it failed. */
  public synchronized void release(Object claim) {
    claims.release((InProgressCompactions.CompactionClaim) claim);
  }

  public synchronized int runningCount() {
    return claims.size();
  }
}
