package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.manifest.ValueSegmentReference;

/**
 * One compaction: input tables that are replaced by new tables with the same entries, without the obsolete ones.
 *
 * @param inputs the tables to read, by level
 * @param outputLevel the level that the new tables are added to
 * @param reason why the job runs, for logs and statistics
 * @param relocatedSegments segments of the value store whose live values are moved; empty for an ordinary compaction
 */
public record CompactionPlan(List<Input> inputs, int outputLevel, CompactionReason reason,
    Set<SegmentId> relocatedSegments) {
  /** The reason for a job. */
  public enum CompactionReason {
    LEVEL_TOO_LARGE, GARBAGE, SCANS, RANGE_REQUESTED, RANGE_ERASED, VALUE_COLLECTION, PURGE
  }

  /** An input table and its level. */
  public record Input(int level, TableMeta table) {}

  public static CompactionPlan compaction(List<Input> inputs, int outputLevel, CompactionReason reason) {
    return new CompactionPlan(inputs, outputLevel, reason, Set.of());
  }

  public Span span() {
    return coveringSpan(inputs.stream().map(Input::table).toList());
  }

  public int firstLevel() {
    return inputs.stream().mapToInt(Input::level).min().orElseThrow();
  }

  /**
   * Returns true if the table can change its level without being rewritten: it overlaps nothing at the output level.
   */
  public boolean isTrivialMove() {
    return (reason == CompactionReason.LEVEL_TOO_LARGE || reason == CompactionReason.SCANS) && inputs.size() == 1;
  }

  public long inputBytes() {
    return inputs.stream().mapToLong(input -> input.table().bytes()).sum();
  }

  /** Returns what the job writes at most: its tables, and the values that it moves. */
  public long worstBytes() {
    return inputs.stream().mapToLong(input -> input.table().diskBytes()).sum()
        + inputs.stream().flatMap(input -> input.table().valueReferences().stream())
            .filter(values -> relocatedSegments.contains(new SegmentId(values.bucket(), values.segment())))
            .mapToLong(ValueSegmentReference::bytes).sum();
  }

  /** Returns the number of the first table, which stands for the job. */
  public long firstTable() {
    return inputs.getFirst().table().number();
  }

  /** The smallest span that contains the tables. */
  static Span coveringSpan(List<TableMeta> tables) {
    Span span = tables.getFirst().span();
    for (TableMeta table : tables) span = span.cover(table.span());
    return span;
  }

  static List<Input> inputs(int level, List<TableMeta> tables) {
    var inputs = new ArrayList<Input>(tables.size());
    for (TableMeta table : tables) inputs.add(new Input(level, table));
    return inputs;
  }
}
