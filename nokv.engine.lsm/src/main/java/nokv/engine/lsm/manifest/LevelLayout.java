package nokv.engine.lsm.manifest;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;

/**
 * The tables of each level, as metadata. Level 0 is ordered by age, newest first, and its tables may overlap. The
 * tables of any other level do not overlap and are ordered by key. Immutable.
 *
 * @param level0Runs number of sorted runs at level 0, which is how many of its tables a point read may have to check.
 *     The tables of one flush do not overlap and count as one run
 * @param weights the sum of {@link TableMeta#weight} for each level
 */
public record LevelLayout(List<List<TableMeta>> levels, int level0Runs, List<Long> weights) {
  public static final int LEVELS = 7;
  public static final int LAST_LEVEL = LEVELS - 1;

  public LevelLayout(List<List<TableMeta>> levels) {
    this(levels, countRuns(levels.getFirst()), weigh(levels));
  }

  private static List<Long> weigh(List<List<TableMeta>> levels) {
    var weights = new ArrayList<Long>();
    for (List<TableMeta> level : levels) weights.add(weight(level));
    return weights;
  }

  public static long weight(List<TableMeta> tables) {
    long weight = 0;
    for (TableMeta table : tables) weight += table.weight();
    return weight;
  }

  private static int countRuns(List<TableMeta> level0) {
    var orders = new HashSet<Long>();
    for (TableMeta table : level0) orders.add(table.order());
    return orders.size();
  }

  public List<TableMeta> level(int level) {
    return levels.get(level);
  }

  public List<TableMeta> overlapping(int level, Span span) {
    var found = new ArrayList<TableMeta>();
    for (TableMeta table : levels.get(level)) if (table.span().overlaps(span)) found.add(table);
    return found;
  }

  public boolean anyOverlapping(int fromLevel, Span span) {
    for (int level = fromLevel; level < LEVELS; level++) {
      for (TableMeta table : levels.get(level)) if (table.span().overlaps(span)) return true;
    }
    return false;
  }

  public long bytes(int level) {
    long bytes = 0;
    for (TableMeta table : levels.get(level)) bytes += table.bytes();
    return bytes;
  }

}
