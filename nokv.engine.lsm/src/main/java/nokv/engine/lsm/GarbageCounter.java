package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.CorruptException;
import nokv.engine.lsm.level.Levels;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.ValueSegmentReference;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.table.GarbageForecast;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates what a compaction of one memtable or table down to the last level would free: its own dead entries, and
 * the older ones that it hides. It looks up the older ones for a sample of its keys. Used once, by one thread.
 */
final class GarbageCounter {
  private static final Logger LOG = LoggerFactory.getLogger(GarbageCounter.class);
  /** A source with fewer keys is not sampled. */
  private static final int MIN_LOOKUPS = 512;
  private static final int MAX_ROUGH_LOOKUPS = 1 << 14;
  /** One lookup may stand for the bytes in and below the source, divided by this. */
  private static final int LOOKUP_DIVISOR = 512;
  /** Longer values are usually in the value store. */
  private static final int INLINE_BYTES = 2048;
  /** A lookup may read and cache a block, so it costs as much as passing this many entries. */
  private static final int WORK_PER_LOOKUP = 32;
  private static final int ENTRIES_BETWEEN_CHECKS = 4096;

  /**
   * @param tree garbage in tables, in the unit of {@link TableFile#rawBytes}
   * @param values garbage in the value store
   * @param dead the part of {@code tree} that a purge of the table itself would free: overwritten and expired entries
   * @param hidden what purges would free, by the numbers of the tables: the part of {@code tree} that is in older
   *     tables, and the table's own tombstones that hide nothing
   * @param thorough false if only {@code values} is complete, and from a limited sample
   * @param work the cost of counting, in entries passed
   */
  record Count(GarbageForecast tree, GarbageForecast values, GarbageForecast dead, Map<Long, Long> hidden,
      boolean thorough, long work) {
    static final Count NOTHING = new Count(new GarbageForecast(), new GarbageForecast(), new GarbageForecast(),
        Map.of(), false, 0);

    long nextAfter(long watermark) {
      return Math.min(tree.nextAfter(watermark), values.nextAfter(watermark));
    }
  }

  private final StoreState state;
  private final Levels levels;
  private final boolean thorough;
  private final GarbageForecast tree = new GarbageForecast();
  private final GarbageForecast values = new GarbageForecast();
  private final GarbageForecast dead = new GarbageForecast();
  private final Map<Long, Long> hidden = new HashMap<>();
  private final ValueHeader header = new ValueHeader();
  private final PointLookup lookup = new PointLookup();
  // What lies below the source.
  private List<FlushableMemtable> olderMemtables = List.of();
  private List<TableFile> olderLevel0 = List.of();
  private int firstOlderLevel = 1;
  /** 0 = no lookups. */
  private long keysPerLookup;
  /** The counted table, if a purge could drop its tombstones. */
  private @Nullable TableFile purgeable;
  private boolean oldestIsDelete;
  // The expiry, size and sequence of the remembered key's oldest entry. A replaced entry counts as not expiring.
  private long oldestExpiresAt;
  private long oldestBytes;
  private long oldestSequence;
  private byte[] key = new byte[64];
  private int keyLength;
  private long keys;
  private long work;

  GarbageCounter(StoreState state, Levels levels, boolean thorough) {
    this.state = state;
    this.levels = levels;
    this.thorough = thorough;
  }

  /** The memtable's own entries are in no table, so only their values count. */
  Count count(FlushableMemtable memtable, List<FlushableMemtable> older) {
    olderMemtables = older;
    olderLevel0 = List.of(levels.level(0));
    chooseSample(Span.ALL, memtable.entries(), memtable.bytes());
    return count(memtable.iterator(), memtable.rangeTombstones(), false);
  }

  Count count(TableFile table, int level) {
    List<TableFile> level0 = List.of(levels.level(0));
    if (level == 0) olderLevel0 = level0.subList(level0.indexOf(table) + 1, level0.size());
    firstOlderLevel = level + 1;
    if (thorough && !overlapsOutOfOrder(table, level)) purgeable = table;
    chooseSample(table.meta.span(), table.meta.entries(), table.rawBytes());
    if (!thorough && keysPerLookup == 0 && table.storedBytes() == 0) return Count.NOTHING;
    return count(table.iterator(false), table.rangeTombstones, true);
  }

  /** A newer table that took writes out of order may have older versions, so the tombstones below it stay. */
  private boolean overlapsOutOfOrder(TableFile table, int level) {
    return IntStream.rangeClosed(0, level).mapToObj(each -> levels.overlapping(each, table.meta.span()))
        .flatMap(List::stream).anyMatch(other -> other.meta.outOfOrder() && !other.equals(table));
  }

  private Count count(InternalIterator entries, RangeTombstoneIndex deletes, boolean inTable) {
    try (entries) {
      countRanges(deletes);
      countEntries(entries, deletes, inTable);
    } catch (CorruptException | VfsException e) {
      // An estimate is no reason to make the store read-only.
      LOG.warn("cannot estimate the garbage in a table: {}", e.getMessage());
      return new Count(new GarbageForecast(), new GarbageForecast(), new GarbageForecast(), Map.of(), thorough, work);
    }
    return new Count(tree, values, dead, hidden, thorough, work);
  }

  /** The larger the values below are, the more keys are looked up: a single key may hide much of the store. */
  private void chooseSample(Span span, long entries, long ownBytes) {
    long bytes = ownBytes;
    long longest = INLINE_BYTES;
    boolean needed = !olderMemtables.isEmpty();
    for (TableFile table : olderTables(span)) {
      needed |= thorough || table.storedBytes() > 0;
      bytes += table.rawBytes() + table.storedBytes();
      longest = Math.max(longest, table.rawBytes() / Math.max(1, table.meta.entries()));
      for (ValueSegmentReference each : table.meta.valueReferences()) longest = Math.max(longest, each.lastLength());
    }
    if (!needed) return;
    long sparsest = bytes / longest / LOOKUP_DIVISOR;
    keysPerLookup = 1
        + (thorough ? Math.min(sparsest, entries / MIN_LOOKUPS) : Math.max(sparsest, entries / MAX_ROUGH_LOOKUPS));
  }

  private List<TableFile> olderTables(Span span) {
    var found = new ArrayList<TableFile>();
    for (TableFile table : olderLevel0) if (table.meta.span().overlaps(span)) found.add(table);
    for (int level = firstOlderLevel; level < LevelLayout.LEVELS; level++) {
      found.addAll(levels.overlapping(level, span));
    }
    return found;
  }

  private void countRanges(RangeTombstoneIndex deletes) {
    KeyBound counted = Span.ALL.start();
    for (RangeTombstone delete : deletes.all()) {
      state.requireOpen();
      Span whole = RangeTombstoneIndex.span(delete);
      var span = new Span(KeyBound.max(counted, whole.start()), whole.end());
      if (span.isEmpty()) continue;
      counted = span.end();
      for (TableFile table : olderTables(span)) {
        work += WORK_PER_LOOKUP;
        if (thorough) {
          long bytes = (long) (table.share(span) * table.rawBytes());
          tree.add(delete.version(), bytes);
          hidden.merge(table.meta.number(), bytes, Long::sum);
        }
        values.add(delete.version(), table.storedBytes(span));
      }
    }
  }

  private void countEntries(InternalIterator entries, RangeTombstoneIndex deletes, boolean inTable) {
    long replacedAt = GarbageForecast.NEVER;
    long passed = 0;
    for (boolean valid = entries.seekToFirst(); valid; valid = entries.next()) {
      if (++passed % ENTRIES_BETWEEN_CHECKS == 0) state.requireOpen();
      IteratorEntry entry = entries.entry();
      if (keyLength == 0 || !entry.isOfUserKey(key, keyLength)) {
        countHidden(replacedAt);
        rememberKey(entry);
        replacedAt = GarbageForecast.NEVER;
      }
      entry.header(header);
      if (inTable || header.isPointer()) {
        long at = Math.min(GarbageForecast.droppedAt(entry.version(), header, replacedAt), deletedAt(entry, deletes));
        if (inTable) tree.add(at, (long) entry.keyLength() + entry.valueLength());
        if (header.isPointer()) values.add(at, header.pointer().length());
      }
      if (header.kind() != Kind.PUT && header.kind() != Kind.DELETE) continue;
      oldestBytes = (long) entry.keyLength() + entry.valueLength();
      if (inTable) dead.add(replacedAt, oldestBytes);
      oldestExpiresAt = replacedAt == GarbageForecast.NEVER && header.kind() == Kind.PUT
          ? GarbageForecast.droppedAt(entry.version(), header, replacedAt)
          : GarbageForecast.NEVER;
      replacedAt = entry.version();
      oldestSequence = entry.sequence();
      oldestIsDelete = header.kind() == Kind.DELETE;
    }
    countHidden(replacedAt);
    work += passed;
  }

  private void rememberKey(IteratorEntry entry) {
    keyLength = entry.keyLength();
    if (key.length < keyLength) key = new byte[2 * keyLength];
    System.arraycopy(entry.key(), 0, key, 0, keyLength);
  }

  private static long deletedAt(IteratorEntry entry, RangeTombstoneIndex deletes) {
    if (deletes.isEmpty()) return GarbageForecast.NEVER;
    RangeTombstone newest = deletes.newestCovering(entry.family(), entry.userKey(), Long.MAX_VALUE, Long.MAX_VALUE);
    return newest != null && RangeTombstoneIndex.isNewer(newest, entry.version(), entry.sequence())
        ? newest.version()
        : GarbageForecast.NEVER;
  }

  /** Counts the entry that the source's oldest version of the remembered key hides. */
  private void countHidden(long version) {
    if (version == GarbageForecast.NEVER || !isSampled()) return;
    work += WORK_PER_LOOKUP;
    byte[] userKey = Arrays.copyOfRange(key, InternalKey.USER_KEY_OFFSET, keyLength - InternalKey.TRAILER_BYTES);
    int family = key[InternalKey.FAMILY_OFFSET] & 0xff;
    lookup.reset(family, userKey, version, Long.MAX_VALUE, true);
    boolean inMemtable = findInMemtables();
    TableFile table = inMemtable ? null : findInTables(family, userKey);
    if (!inMemtable && table == null) {
      if (purgeable != null && oldestIsDelete) {
        hidden.merge(purgeable.meta.number(), keysPerLookup * keyLength, Long::sum);
      } else if (purgeable != null) {
        dead.add(oldestExpiresAt, keysPerLookup * oldestBytes);
      }
      return;
    }
    ValueHeader older = lookup.header();
    long bytes = keysPerLookup * ((long) keyLength + older.valueLength());
    tree.add(version, bytes);
    if (table != null && lookup.compareFoundTo(version, oldestSequence) < 0) {
      hidden.merge(table.meta.number(), bytes, Long::sum);
    }
    if (older.isPointer()) values.add(version, keysPerLookup * older.pointer().length());
  }

  /** Multiples of the golden ratio are spread evenly, but have no period that a pattern of keys could match. */
  private boolean isSampled() {
    return keysPerLookup > 0 && Math.unsignedMultiplyHigh(++keys * 0x9e3779b97f4a7c15L, keysPerLookup) == 0;
  }

  private boolean findInMemtables() {
    for (FlushableMemtable memtable : olderMemtables) if (memtable.get(lookup)) return true;
    return false;
  }

  private @Nullable TableFile findInTables(int family, byte[] userKey) {
    for (TableFile table : olderLevel0) {
      if (table.meta.span().contains(family, userKey) && table.get(lookup)) return table;
    }
    for (int level = firstOlderLevel; level < LevelLayout.LEVELS; level++) {
      TableFile table = levels.find(level, family, userKey);
      if (table != null && table.get(lookup)) return table;
    }
    return null;
  }
}
