package nokv.engine.lsm.read;

import java.util.concurrent.atomic.LongAdder;
import nokv.api.Entry;
import nokv.api.Timestamp;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;
import nokv.spi.Version;
import org.jspecify.annotations.Nullable;

/*
 * How one key is found
 *
 * Sources are searched from newest to oldest: the active memtable, sealed memtables, level 0, then one table of each
 * deeper level. Versions of a key are written in ascending order. So the first source that has a version low enough for
 * the reader has the newest such version, and the search ends. If a batch is marked as out of order, its memtable and
 * every table made from it are marked too. After a marked source the search continues to the first unmarked source that
 * has a version, and the greatest version found wins.
 *
 * Range deletes are few and stored apart from the entries. After the search, the newest one over the key is compared
 * with the version found.
 */

/** Reads single keys from a super version. Thread-safe. */
public final class PointReader {
  private static final byte[] NOTHING = {};
  private final ValueReader values;
  private final RowCache rows;
  private final LongAdder lookups = new LongAdder();

  public PointReader(ValueReader values, RowCache rows) {
    this.values = values;
    this.rows = rows;
  }

  /**
   * Returns the newest entry of a key that is visible at {@code readTimestamp}, or null.
   *
   * @param cacheable see {@link RowCache#put}
   */
  @Nullable
  public Entry get(SuperVersion superVersion, int family, byte[] key, long readTimestamp, long sequence,
      long cacheable) {
    PointLookup found = search(superVersion, family, key, readTimestamp, sequence, true);
    lookups.increment();
    if (found == null || !isLive(superVersion, family, key, readTimestamp, sequence, found)) {
      // Valid only for readers from this version on: earlier ones may find an older entry.
      rows.put(family, key, readTimestamp, 0, RowCacheTable.ABSENT, cacheable);
      return null;
    }
    ValueHeader header = found.header();
    byte[] value = readValue(header);
    if (!header.isPointer() || values.isMedium(value)) {
      rows.put(family, key, found.foundVersion(), header.expiryMillis(), value, cacheable);
    }
    return new Entry(key, value, found.foundVersion(), header.expiryMillis());
  }

  private static boolean isLive(SuperVersion superVersion, int family, byte[] key, long readTimestamp, long sequence,
      PointLookup found) {
    ValueHeader header = found.header();
    if (header.kind() != Kind.PUT || Timestamp.expired(header.expiryMillis(), readTimestamp)) return false;
    if (!superVersion.hasRangeTombstones()) return true;
    RangeTombstone delete = superVersion.newestRangeTombstone(family, key, readTimestamp, sequence);
    return delete == null || !RangeTombstoneIndex.isNewer(delete, found.foundVersion(), found.foundSequence());
  }

  @Nullable
  public Version find(SuperVersion superVersion, int family, byte[] key, long version, long sequence) {
    PointLookup found = search(superVersion, family, key, version, sequence, false);
    lookups.increment();
    RangeTombstone delete = superVersion.hasRangeTombstones()
        ? superVersion.newestRangeTombstone(family, key, version, sequence)
        : null;
    if (delete != null
        && (found == null || RangeTombstoneIndex.isNewer(delete, found.foundVersion(), found.foundSequence()))) {
      return new Version(family, key, delete.version(), Kind.DELETE, 0, 0, NOTHING);
    }
    if (found == null) return null;
    ValueHeader header = found.header();
    return new Version(family, key, found.foundVersion(), header.kind(), header.startTimestamp(), header.expiryMillis(),
        readValue(header));
  }

  /** See {@link nokv.spi.StorageEngine#newestVersionAfter}. */
  public long newestVersionAfter(SuperVersion superVersion, int family, byte[] key, long after, long sequence) {
    PointLookup found = search(superVersion, family, key, after, Timestamp.MAX, sequence, false);
    lookups.increment();
    long newest = found == null ? 0 : found.foundVersion();
    if (superVersion.hasRangeTombstones()
        && superVersion.newestRangeTombstone(family, key, Timestamp.MAX, sequence) instanceof RangeTombstone delete) {
      newest = Math.max(newest, delete.version());
    }
    return newest > after ? newest : 0;
  }

  /** Finds the newest entry of a key. Returns true if its value needs the disk, and starts that fetch. */
  boolean prefetch(SuperVersion superVersion, int family, byte[] key, long sequence) {
    PointLookup found = search(superVersion, family, key, Timestamp.MAX, sequence, true);
    return found != null && found.header().isPointer() && values.prefetch(found.header().pointer());
  }

  /** The searches that have ended. A prefetch is part of the search that follows it. */
  public long lookups() {
    return lookups.sum();
  }

  byte[] readValue(ValueHeader header) {
    return header.isPointer() ? values.read(header.pointer()) : header.value();
  }

  ValueReader values() {
    return values;
  }

  private static @Nullable PointLookup search(SuperVersion superVersion, int family, byte[] key, long version,
      long sequence, boolean passOver) {
    return search(superVersion, family, key, AbstractCursor.NO_VERSION, version, sequence, passOver);
  }

  /** @param after tables without a version above this one are skipped */
  private static @Nullable PointLookup search(SuperVersion superVersion, int family, byte[] key, long after,
      long version, long sequence, boolean passOver) {
    var search = new SourceSearch(family, key, version, sequence, passOver);
    if (search.searchIn(superVersion.active)) return search.best;
    for (FlushableMemtable buffer : superVersion.sealed) if (search.searchIn(buffer)) return search.best;
    for (TableFile table : superVersion.levels.level(0)) {
      if (table.meta.span().contains(family, key) && search.searchIn(table, after)) return search.best;
    }
    for (int level = 1; level < LevelLayout.LEVELS; level++) {
      TableFile table = superVersion.levels.find(level, family, key);
      if (table != null && search.searchIn(table, after)) return search.best;
    }
    return search.best;
  }

  /** The state of one search. */
  private static final class SourceSearch {
    private final int family;
    private final byte[] key;
    private final long version;
    private final long sequence;
    private final boolean skipLocks;
    private PointLookup lookup;
    @Nullable
    PointLookup best;

    SourceSearch(int family, byte[] key, long version, long sequence, boolean skipLocks) {
      this.family = family;
      this.key = key;
      this.version = version;
      this.sequence = sequence;
      this.skipLocks = skipLocks;
      this.lookup = new PointLookup().reset(family, key, version, sequence, skipLocks);
    }

    /** Searches a source. Returns true if the search ends with it. */
    boolean searchIn(FlushableMemtable buffer) {
      return buffer.mayHave(family) && buffer.get(lookup) && accept(buffer.outOfOrder());
    }

    boolean searchIn(TableFile table, long after) {
      return table.meta.maxVersion() > after && table.get(lookup) && accept(table.meta.outOfOrder());
    }

    private boolean accept(boolean outOfOrder) {
      PointLookup before = best;
      if (before == null || lookup.foundVersion() > before.foundVersion()) best = lookup;
      if (outOfOrder) lookup = new PointLookup().reset(family, key, version, sequence, skipLocks);
      return !outOfOrder;
    }
  }
}
