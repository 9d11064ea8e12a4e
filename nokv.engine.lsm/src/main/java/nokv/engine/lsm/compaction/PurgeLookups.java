package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.List;
import nokv.engine.lsm.level.Levels;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.table.PointLookup;

/**
 * Looks up the keys of a purged table in the other tables, which are no part of the job. An entry can go if a newer
 * table hides it, and a tombstone if no older table has its key. Not thread-safe.
 */
public final class PurgeLookups
    implements
      ObsoleteVersionFilter.RangeTombstoneCheck,
      ObsoleteVersionFilter.OlderVersionCheck {
  private final ObsoleteVersionFilter.RangeTombstoneCheck rangeTombstones;
  private final List<TableFile> newer = new ArrayList<>();
  private final List<TableFile> older;
  private final PointLookup lookup = new PointLookup();

  /** @param older the tables that may have older versions of the purged table's keys */
  public PurgeLookups(Levels levels, TableAtLevel purged, List<TableFile> older) {
    this.older = older;
    rangeTombstones = CompactionRunner.tombstoneCheck(levels.rangeTombstones());
    for (int level = 0; level <= purged.level(); level++) {
      List<TableFile> overlapping = levels.overlapping(level, purged.table().meta.span());
      newer.addAll(overlapping.stream().takeWhile(table -> !table.equals(purged.table())).toList());
    }
  }

  @Override
  public boolean covers(int family, byte[] key, long version, long sequence, long limit) {
    if (rangeTombstones.covers(family, key, version, sequence, limit)) return true;
    lookup.reset(family, key, limit, Long.MAX_VALUE, true);
    for (TableFile table : newer) {
      boolean found = table.meta.span().contains(family, key) && table.get(lookup);
      if (found && lookup.compareFoundTo(version, sequence) > 0) return true;
    }
    return false;
  }

  @Override
  public boolean mayExist(int family, byte[] key) {
    lookup.reset(family, key, Long.MAX_VALUE, Long.MAX_VALUE, false);
    for (TableFile table : older) if (table.meta.span().contains(family, key) && table.get(lookup)) return true;
    return false;
  }
}
