package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.spi.ValueStore;
import nokv.spi.ValueStore.Segment;

/**
 * Chooses the segments of the value store that are collected together. A round rewrites every table that points into
 * them, which with random keys is the whole tree. So it takes segments until their garbage is worth that, and keeps
 * them until its last table is rewritten. Thread-safe.
 */
public final class CollectionRounds {
  /** Approximate limit for the segments that the value store names. */
  private static final long DUE_BYTES = 256L << 20;
  /**
   * A round grows up to the value store's size divided by this. Its live values take their space twice until it ends.
   */
  private static final int MAX_ROUND_DIVISOR = 8;
  private static final int SPARE_PER_ROUND = 4;
  /** A segment with a smaller share of garbage is collected only if the value store names it. */
  private static final double MIN_GARBAGE = 0.1;

  private final ValueStore values;
  private Set<SegmentId> current = Set.of();

  public CollectionRounds(ValueStore values) {
    this.values = values;
  }

  /**
   * Returns the segments of the current round, or begins the next; empty = none is due.
   *
   * @param spareBytes the space that new data could take. A round takes a part of it, unless it has one segment
   */
  public synchronized Set<SegmentId> next(LevelLayout layout, long spareBytes) {
    if (referringBytes(layout, current) > 0) return current;
    var round = new ArrayList<>(values.victims(Math.clamp(spareBytes / SPARE_PER_ROUND, 1, DUE_BYTES)));
    if (!round.isEmpty()) enlarge(round, referringBytes(layout, ids(round)), spareBytes);
    current = ids(round);
    return current;
  }

  private void enlarge(List<Segment> round, long tableBytes, long spareBytes) {
    Set<SegmentId> due = ids(round);
    long garbage = round.stream().mapToLong(Segment::discardedBytes).sum();
    long room = Math.min(bytes(values.segments()) / MAX_ROUND_DIVISOR, spareBytes / SPARE_PER_ROUND) - bytes(round);
    for (Segment segment : candidates()) {
      if (due.contains(id(segment))) continue;
      if (garbage >= tableBytes || segment.bytes() > room) return;
      round.add(segment);
      garbage += segment.discardedBytes();
      room -= segment.bytes();
    }
  }

  /**
   * Returns a round for a full disk: one segment, which frees the space for the next. Its live values must fit into
   * {@code roomBytes}, because a round that stops halfway has only taken space.
   */
  public Set<SegmentId> urgent(long roomBytes) {
    List<Segment> named = values.urgentVictims();
    if (named.stream().allMatch(segment -> liveBytes(segment) <= roomBytes)) return ids(named);
    return ids(candidates().stream().filter(segment -> liveBytes(segment) <= roomBytes).limit(1).toList());
  }

  private static long liveBytes(Segment segment) {
    return segment.bytes() - segment.discardedBytes();
  }

  /** Returns the size of the tables that a round has yet to rewrite. */
  private static long referringBytes(LevelLayout layout, Set<SegmentId> round) {
    if (round.isEmpty()) return 0;
    return layout.levels().stream().flatMap(List::stream).filter(table -> refers(table, round))
        .mapToLong(TableMeta::bytes).sum();
  }

  static boolean refers(TableMeta table, Set<SegmentId> round) {
    return table.valueReferences().stream()
        .anyMatch(value -> round.contains(new SegmentId(value.bucket(), value.segment())));
  }

  /** The most garbage first. */
  private List<Segment> candidates() {
    return values.segments().stream().filter(segment -> segment.sealed() && garbage(segment) >= MIN_GARBAGE)
        .sorted(Comparator.comparingDouble(CollectionRounds::garbage).reversed()).toList();
  }

  private static double garbage(Segment segment) {
    return (double) segment.discardedBytes() / segment.bytes();
  }

  private static long bytes(List<Segment> segments) {
    return segments.stream().mapToLong(Segment::bytes).sum();
  }

  private static Set<SegmentId> ids(List<Segment> segments) {
    var ids = new HashSet<SegmentId>();
    for (Segment segment : segments) ids.add(id(segment));
    return ids;
  }

  private static SegmentId id(Segment segment) {
    return new SegmentId(segment.bucket(), segment.segment());
  }
}
