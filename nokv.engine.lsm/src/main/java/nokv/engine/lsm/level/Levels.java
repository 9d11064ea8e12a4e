package nokv.engine.lsm.level;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import nokv.api.KeyRange;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import org.jspecify.annotations.Nullable;

/** The open live tables by level, in the order of {@link LevelLayout}. Immutable. */
public final class Levels extends RefCounted {
  /** A table and its level. */
  public record TableAtLevel(int level, TableFile table) {}

  private final TableFile[][] levels;
  private final LevelLayout layout;
  private final RangeTombstoneIndex rangeTombstones;

  private Levels(List<List<TableFile>> byLevel) {
    levels = new TableFile[LevelLayout.LEVELS][];
    var deletes = new ArrayList<RangeTombstone>();
    for (int level = 0; level < LevelLayout.LEVELS; level++) {
      var tables = new ArrayList<>(byLevel.get(level));
      if (tables.size() > 1) tables.sort(level == 0 ? Levels::compareAge : Levels::compareStart);
      levels[level] = tables.toArray(new TableFile[0]);
      for (TableFile table : tables) {
        table.acquire();
        deletes.addAll(table.rangeTombstones.all());
      }
    }
    rangeTombstones = RangeTombstoneIndex.of(deletes);
    layout = layoutOf(levels);
  }

  /** Newest first; the tables of one flush by key. */
  private static int compareAge(TableFile a, TableFile b) {
    int order = Long.compare(b.meta.order(), a.meta.order());
    return order != 0 ? order : compareStart(a, b);
  }

  private static int compareStart(TableFile a, TableFile b) {
    return a.meta.span().start().compareTo(b.meta.span().start());
  }

  private static LevelLayout layoutOf(TableFile[][] levels) {
    var layout = new ArrayList<List<TableMeta>>();
    for (TableFile[] tables : levels) {
      var metadata = new ArrayList<TableMeta>(tables.length);
      for (TableFile table : tables) metadata.add(table.meta);
      layout.add(Collections.unmodifiableList(metadata));
    }
    return new LevelLayout(Collections.unmodifiableList(layout));
  }

  public static Levels of(List<TableAtLevel> tables) {
    var byLevel = byLevelOf(new TableFile[LevelLayout.LEVELS][0]);
    for (TableAtLevel placed : tables) byLevel.get(placed.level).add(placed.table);
    return new Levels(byLevel);
  }

  /** Returns a copy with some tables removed and others added. A table may be in both, to change its level. */
  public Levels with(Set<Long> removed, List<TableAtLevel> added) {
    var byLevel = byLevelOf(levels);
    for (List<TableFile> tables : byLevel) tables.removeIf(table -> removed.contains(table.meta.number()));
    for (TableAtLevel placed : added) byLevel.get(placed.level).add(placed.table);
    return new Levels(byLevel);
  }

  /**
   * Checks an edit before it becomes durable. After a wrong one, reads would miss entries or the store would not open.
   *
   * @throws IllegalStateException it removes a table that is not live, or lets two tables below level 0 overlap
   */
  public void checkEdit(List<TableAtLevel> removed, List<TableAtLevel> added) {
    for (TableAtLevel gone : removed) {
      if (!Arrays.asList(levels[gone.level]).contains(gone.table)) {
        throw new IllegalStateException("table " + gone.table.meta.number() + " is not at level " + gone.level);
      }
    }
    var replaced = new HashSet<>(removed);
    for (TableAtLevel placed : added) {
      if (placed.level == 0) continue;
      for (TableFile other : overlapping(placed.level, placed.table.meta.span())) {
        if (replaced.contains(new TableAtLevel(placed.level, other))) continue;
        throw new IllegalStateException("table " + placed.table.meta.number() + " would overlap table "
            + other.meta.number() + " at level " + placed.level);
      }
    }
  }

  private static List<List<TableFile>> byLevelOf(TableFile[][] levels) {
    var byLevel = new ArrayList<List<TableFile>>();
    for (TableFile[] tables : levels) byLevel.add(new ArrayList<>(List.of(tables)));
    return byLevel;
  }

  /** The range deletes of all tables. */
  public RangeTombstoneIndex rangeTombstones() {
    return rangeTombstones;
  }

  public LevelLayout layout() {
    return layout;
  }

  /** Do not modify. */
  public TableFile[] level(int level) {
    return levels[level];
  }

  /** The only table of a level below 0 whose span contains the key, or null. */
  @Nullable
  public TableFile find(int level, int family, byte[] key) {
    TableFile[] tables = levels[level];
    int at = firstEndingAfter(tables, family, key);
    return at < tables.length && tables[at].meta.span().start().compareTo(family, key) <= 0 ? tables[at] : null;
  }

  private static int firstEndingAfter(TableFile[] tables, int family, byte[] key) {
    int low = 0;
    int high = tables.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (tables[middle].meta.span().end().compareTo(family, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The tables that overlap a span. Below level 0 this costs two binary searches. Do not modify. */
  public List<TableFile> overlapping(int level, Span span) {
    TableFile[] tables = levels[level];
    if (level > 0) {
      int from = firstEndingAfter(tables, span.start().family(), span.start().key());
      int to = from;
      for (int high = tables.length; to < high;) {
        int middle = (to + high) >>> 1;
        if (tables[middle].meta.span().start().compareTo(span.end()) < 0) to = middle + 1;
        else high = middle;
      }
      return Arrays.asList(tables).subList(from, to);
    }
    var found = new ArrayList<TableFile>();
    for (TableFile table : tables) if (table.meta.span().overlaps(span)) found.add(table);
    return found;
  }

  /** Estimated size of a range of user keys over all families. Below level 0, visits only tables that overlap it. */
  public long approximateBytes(KeyRange range) {
    long bytes = 0;
    for (TableFile table : levels[0]) bytes += table.approximateBytes(range);
    for (int level = 1; level < LevelLayout.LEVELS; level++) {
      TableFile[] tables = levels[level];
      if (tables.length == 0) continue;
      int lastFamily = Math.min(255, tables[tables.length - 1].meta.span().end().family());
      TableFile counted = null;
      for (int family = tables[0].meta.span().start().family(); family <= lastFamily; family++) {
        var span = new Span(new KeyBound(family, range.start()), KeyBound.endOf(family, range.end()));
        for (TableFile table : overlapping(level, span)) {
          // A table with several families is found once for each.
          if (!table.equals(counted)) bytes += table.approximateBytes(range);
          counted = table;
        }
      }
    }
    return bytes;
  }

  /** The greatest version in the tables of a level that overlap a span, or 0 if there are none. */
  public long maxVersion(int level, Span span) {
    long version = 0;
    for (TableFile table : overlapping(level, span)) version = Math.max(version, table.meta.maxVersion());
    return version;
  }

  /** Counts entries that a scan skipped in a span without a live entry. */
  public void recordSkippedEntries(Span span, long entries) {
    for (int level = 0; level < LevelLayout.LEVELS; level++) {
      for (TableFile table : overlapping(level, span)) table.recordSkippedEntries(entries);
    }
  }

  public List<TableFile> all() {
    var all = new ArrayList<TableFile>();
    for (TableFile[] tables : levels) all.addAll(List.of(tables));
    return all;
  }

  /**
   * The live tables with these numbers.
   *
   * @throws IllegalStateException a table is not live
   */
  public List<TableFile> byNumber(Set<Long> numbers) {
    var missing = new HashSet<>(numbers);
    var found = new ArrayList<TableFile>();
    for (TableFile table : all()) if (missing.remove(table.meta.number())) found.add(table);
    if (!missing.isEmpty()) throw new IllegalStateException("tables " + missing + " are not live");
    return found;
  }

  @Override
  public void free() {
    for (TableFile[] tables : levels) for (TableFile table : tables) table.release();
  }
}
