package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.List;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.TableMeta;

/**
 * Target sizes of levels and tables. Each level holds a tenth of the bytes of the next deeper one; the last level has
 * no limit. So at most about a ninth of the data is not yet merged with the versions it replaces, regardless of the
 * total size. Level 0 is compacted into {@link #baseLevel}, the first level whose target is large enough to be worth a
 * level; the levels between are empty.
 *
 * @param level0Trigger number of level-0 runs that triggers a compaction, see {@link #level0CompactionTrigger}
 * @param levelBytes approximate size of the base level: it holds between a third and three times as many bytes
 * @param tableBytes approximate size of an output table
 */
public record LevelSizes(int level0Trigger, long levelBytes, long tableBytes) {
  private static final int GROWTH = 10;

  private long target(LevelLayout shape, int level) {
    return target(shape.bytes(LevelLayout.LAST_LEVEL), level);
  }

  private static long target(long ofLastLevel, int level) {
    long target = ofLastLevel;
    for (int above = LevelLayout.LAST_LEVEL; above > level; above--) target /= GROWTH;
    return target;
  }

  /**
   * Returns the level that level 0 is compacted into. All levels between 0 and this one are empty; otherwise a newer
   * version could end up below an older one.
   */
  public int baseLevel(LevelLayout shape) {
    int base = LevelLayout.LAST_LEVEL;
    while (base > 1 && target(shape, base - 1) >= levelBytes / 3) base--;
    for (int level = 1; level < base; level++) if (!shape.level(level).isEmpty()) return level;
    return base;
  }

  /** Returns how full a level is. It needs compaction from 1 on. */
  double score(LevelLayout shape, int level) {
    if (level == 0) return shape.level0Runs() / (double) level0CompactionTrigger(shape);
    // By size alone, a level of pointers could shadow all inline values below it and still count as small.
    long targetWeight = target(shape.weights().getLast(), level);
    return Math.max(shape.bytes(level) / (double) Math.max(1, target(shape, level)),
        shape.weights().get(level) / (double) Math.max(1, targetWeight));
  }

  /**
   * Returns keys at which a job should split its output, so that no table overlaps more of the next level than usual.
   * A table of pointers covers many times the keys of one with inline values.
   */
  public List<KeyBound> overlapBoundaries(LevelLayout shape, CompactionPlan job) {
    var boundaries = new ArrayList<KeyBound>();
    if (job.outputLevel() == 0 || job.outputLevel() == LevelLayout.LAST_LEVEL) return boundaries;
    long bytes = 0;
    for (TableMeta below : shape.overlapping(job.outputLevel() + 1, job.span())) {
      if (bytes / GROWTH >= tableBytes) {
        boundaries.add(below.span().start());
        bytes = 0;
      }
      bytes += below.bytes();
    }
    return boundaries;
  }

  /**
   * Returns the number of runs that triggers a compaction of level 0. Every such compaction rewrites much of the base
   * level, so the trigger is doubled while level 0 holds fewer bytes than the levels below it.
   */
  private int level0CompactionTrigger(LevelLayout shape) {
    long below = 0;
    for (int level = 1; level < LevelLayout.LEVELS; level++) below += shape.bytes(level);
    return shape.bytes(0) < below ? 2 * level0Trigger : level0Trigger;
  }
}
