package nokv.engine.lsm;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.function.Supplier;
import nokv.api.Timestamp;
import nokv.engine.lsm.ShadowedValues.ShadowedBytes;
import nokv.engine.lsm.compaction.LevelSizes;
import nokv.engine.lsm.compaction.RetentionWatermarks;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.ValueSegmentReference;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Clock;
import nokv.spi.Kind;
import nokv.spi.ValueStore;

/*
 * How garbage is found before a compaction reaches it
 *
 * A value in the value store becomes garbage when its key is overwritten or deleted. But the value store learns of it
 * only from the flush or compaction that drops the old pointer. A few large values that are overwritten repeatedly do
 * not fill a memtable, and one delete of a large value does not fill a level: nothing would ever be flushed, compacted
 * or collected.
 *
 * So a second after a write, a background task scans the active memtable, and each new table of level 0 once. It adds
 * up the values that newer versions shadow: those in the source itself, and those in the tables below, which it looks
 * up. This costs the writer nothing. A large source is sampled, since a flush is near anyway when there are many
 * writes. Levels between 0 and the last are skipped: they hold at most a ninth of the keys.
 *
 * When the shadowed values exceed a share of the live ones, the memtable is flushed or level 0 is compacted. Both cost
 * writes in proportion to the tree. So while the store is busy they must free as many bytes as they will write, which
 * bounds the write amplification. When it is idle they run for less.
 */

/**
 * Scans for garbage that no flush or compaction has reported yet, and makes them run for it. Also frees disk space
 * that a quiet store does not need. One thread at a time.
 */
final class ShadowedValueTracker {
  /** The task uses at most this fraction of a thread's time, unless it would run too late. */
  private static final int SHARE_OF_TIME = 50;
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(4);
  /** Consecutive scans without a write after which the store counts as idle. */
  private static final int SCANS_UNTIL_IDLE = 3;
  private static final int MAX_LOOKUPS = 1 << 14;
  /** One lookup may stand for this part of all values. */
  private static final int PART_PER_LOOKUP = 4096;
  /** Smaller amounts of garbage are ignored. */
  private static final long MIN_BUSY_BYTES = 16 << 20;
  private static final long MIN_IDLE_BYTES = 1 << 20;
  /** When idle, bytes that may be written for each byte freed. */
  private static final int IDLE_WRITES_PER_BYTE = 16;

  private final Clock clock;
  private final LevelSizes levels;
  private final VersionSet versions;
  private final ValueStore values;
  private final StoreState state;
  private final DiskSpace space;
  private final TableEditor tables;
  private final LogRecycler log;
  private final ManualFlush manualFlush;
  private final JobScheduler scheduler;
  private final Supplier<RetentionWatermarks> retention;
  private final ShadowedValues counts;
  private int scansSinceWrite;

  ShadowedValueTracker(Clock clock, LevelSizes levels, VersionSet versions, ValueStore values, StoreState state,
      DiskSpace space, TableEditor tables, LogRecycler log, ManualFlush manualFlush, JobScheduler scheduler,
      Supplier<RetentionWatermarks> retention, ShadowedValues counts) {
    this.clock = clock;
    this.levels = levels;
    this.versions = versions;
    this.values = values;
    this.state = state;
    this.space = space;
    this.tables = tables;
    this.log = log;
    this.manualFlush = manualFlush;
    this.scheduler = scheduler;
    this.retention = retention;
    this.counts = counts;
  }

  /** Scans once, and plans the next scan. */
  void run() {
    long start = clock.nanos();
    boolean repeat = true;
    try {
      repeat = scan();
    } finally {
      // Not by Duration.multipliedBy: it initializes BigDecimal, which takes 40 ms in the first second of a process.
      Duration idleTime = Duration.ofNanos(SHARE_OF_TIME * (clock.nanos() - start));
      boolean soon = idleTime.compareTo(ShadowedValues.INTERVAL) < 0 || space.isShort();
      counts.endScan(
          soon ? ShadowedValues.INTERVAL : idleTime.compareTo(LONGEST_PAUSE) > 0 ? LONGEST_PAUSE : idleTime, repeat);
    }
  }

  /** Returns true if another scan is needed even without a write. */
  private boolean scan() {
    scansSinceWrite = counts.beginScan() ? 0 : scansSinceWrite + 1;
    space.forgetOldRefusals();
    boolean urgent = space.isShort();
    space.restore();
    if (urgent) freeLog();
    boolean hasLiveValues = values.segments().stream().anyMatch(segment -> segment.bytes() > segment.discardedBytes());
    boolean shrinking = log.shrinkIfQuiet(manualFlush::sealActive);
    if (!hasLiveValues && !urgent) return shrinking;
    if (hasLiveValues) {
      countSources();
      scheduleReclaim(urgent);
    }
    tables.dropUnusedSegments();
    scheduler.wake();
    return urgent || shrinking || scansSinceWrite < SCANS_UNTIL_IDLE;
  }

  /** Counts the memtables, and the tables of level 0 that are new or whose count is outdated. */
  private void countSources() {
    RetentionWatermarks watermarks = retention.get();
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      var byTable = new HashMap<Long, ShadowedBytes>();
      TableFile[] level0 = superVersion.levels.level(0);
      for (int i = 0; i < level0.length; i++) {
        TableFile table = level0[i];
        ShadowedBytes count = counts.byTable().get(table.meta.number());
        if (count == null || count.until() <= watermarks.minWatermark(table.meta.span())) {
          var scan = new SourceScan(superVersion, List.of(), i + 1, watermarks, table.rangeTombstones,
              table.meta.entries());
          count = scan.hasOlderValues || !table.meta.valueReferences().isEmpty()
              ? scan.run(table.iterator(false))
              : ShadowedValues.NOTHING;
        }
        byTable.put(table.meta.number(), count);
      }
      ShadowedBytes active = shadowedBy(superVersion.active, superVersion.sealed, superVersion, watermarks);
      long sealed = 0;
      for (int i = 0; i < superVersion.sealed.size(); i++) {
        var older = superVersion.sealed.subList(i + 1, superVersion.sealed.size());
        sealed += shadowedBy(superVersion.sealed.get(i), older, superVersion, watermarks).bytes();
      }
      counts.update(byTable, active, sealed);
    } finally {
      superVersion.leave(stripe);
    }
  }

  private ShadowedBytes shadowedBy(FlushableMemtable buffer, List<FlushableMemtable> older, SuperVersion superVersion,
      RetentionWatermarks watermarks) {
    return new SourceScan(superVersion, older, 0, watermarks, buffer.rangeTombstones(), buffer.entries())
        .run(buffer.iterator());
  }

  /** Memtables pin log segments, which take at least as much space as the memtables' tables will. */
  private void freeLog() {
    FlushableMemtable active = versions.current().active;
    if (active.entries() > 0 || !active.rangeTombstones().isEmpty()) manualFlush.sealActive();
    log.releaseFlushed();
  }

  private void scheduleReclaim(boolean urgent) {
    LevelLayout shape = versions.layout();
    long live = -counts.bytes();
    for (ValueStore.Segment segment : values.segments()) live += segment.bytes() - segment.discardedBytes();
    boolean resting = scansSinceWrite >= SCANS_UNTIL_IDLE;
    // Half of the tolerated garbage: the other half is reported to the value store.
    long share = (long) ((values.maxSpaceAmplification() - 1) / 2 * Math.max(0, live));
    long allowed = Math.max(resting ? MIN_IDLE_BYTES : MIN_BUSY_BYTES, share);
    long written = shape.bytes(0) + shape.bytes(levels.baseLevel(shape));
    if (resting) written /= IDLE_WRITES_PER_BYTE;
    if (urgent) {
      allowed = 0;
      written = 0;
    }
    counts.setCompactionDue(counts.bytesInTables() > Math.max(allowed, written));
    // One flush is cheap, but every few of them cause a compaction.
    if (counts.bytesInActive() > Math.max(allowed, written / levels.level0Trigger())) manualFlush.sealActive();
  }

  /** Adds up the value bytes that one source shadows. */
  private final class SourceScan {
    private final SuperVersion superVersion;
    private final List<FlushableMemtable> sealed;
    private final int level0From;
    private final RetentionWatermarks watermarks;
    private final RangeTombstoneIndex deletes;
    private final long keysPerLookup;
    private final boolean hasOlderValues;
    private final ValueHeader header = new ValueHeader();
    private final PointLookup lookup = new PointLookup();
    private byte[] key = new byte[64];
    private int keyLength;
    private long shadowed;
    /** The newest version that some reader may not see yet, and the latest expiry of a value. 0 = none. */
    private long newestHeld;
    private long lastExpiry;

    /**
     * @param sealed memtables below the source
     * @param level0From index of the first table of level 0 below the source; all deeper levels are below it
     */
    SourceScan(SuperVersion superVersion, List<FlushableMemtable> sealed, int level0From,
        RetentionWatermarks watermarks, RangeTombstoneIndex deletes, long entries) {
      this.superVersion = superVersion;
      this.sealed = sealed;
      this.level0From = level0From;
      this.watermarks = watermarks;
      this.deletes = deletes;
      keysPerLookup = 1 + Math.max(entries / MAX_LOOKUPS, fewestValuesBelow() / PART_PER_LOOKUP);
      hasOlderValues = !sealed.isEmpty()
          || tablesBelow().stream().anyMatch(table -> !table.meta.valueReferences().isEmpty());
    }

    /** A low estimate, from the longest value that the manifest names. Each lookup may read and cache a block. */
    private long fewestValuesBelow() {
      long bytes = 0;
      long longest = 1;
      for (TableFile table : tablesBelow()) {
        for (ValueSegmentReference reference : table.meta.valueReferences()) {
          bytes += reference.bytes();
          longest = Math.max(longest, reference.lastLength());
        }
      }
      return bytes / longest;
    }

    private List<TableFile> tablesBelow() {
      var below = superVersion.levels.all();
      return below.subList(Math.min(level0From, below.size()), below.size());
    }

    ShadowedBytes run(InternalIterator entries) {
      try (entries) {
        long keys = 0;
        long retained = 0;
        boolean replaced = false;
        for (boolean valid = entries.seekToFirst(); valid; valid = entries.next()) {
          IteratorEntry entry = entries.entry();
          if (keyLength == 0 || !entry.isOfUserKey(key, keyLength)) {
            if (++keys % (MAX_LOOKUPS / 4) == 0) state.requireOpen();
            rememberKey(entry);
            retained = watermarks.watermark(entry.userKey());
            replaced = false;
          }
          if (entry.version() > retained) {
            newestHeld = Math.max(newestHeld, entry.version());
            continue;
          }
          entry.header(header);
          if (header.kind() != Kind.PUT && header.kind() != Kind.DELETE) continue;
          boolean shadowedOrExpired = replaced || Timestamp.expired(header.expiryMillis(), retained)
              || isDeleted(entry, retained);
          if (header.isPointer()) {
            if (shadowedOrExpired) shadowed += header.pointer().length();
            else lastExpiry = Math.max(lastExpiry, header.expiryMillis());
          }
          if (!replaced && hasOlderValues && keys % keysPerLookup == 0)
            shadowed += keysPerLookup * olderValueBytes(entry);
          replaced = true;
        }
      }
      for (RangeTombstone delete : deletes.all()) shadowed += olderValueBytes(delete);
      if (newestHeld != 0) return new ShadowedBytes(shadowed, newestHeld);
      boolean expires = lastExpiry != 0 && lastExpiry < Timestamp.physicalMillis(Long.MAX_VALUE);
      return new ShadowedBytes(shadowed, expires ? Timestamp.of(lastExpiry, 0) : Long.MAX_VALUE);
    }

    private void rememberKey(IteratorEntry entry) {
      keyLength = entry.keyLength();
      if (key.length < keyLength) key = new byte[2 * keyLength];
      System.arraycopy(entry.key(), 0, key, 0, keyLength);
    }

    private boolean isDeleted(IteratorEntry entry, long retained) {
      if (deletes.isEmpty()) return false;
      RangeTombstone newest = deletes.newestCovering(entry.family(), entry.userKey(), retained, Long.MAX_VALUE);
      return newest != null && RangeTombstoneIndex.isNewer(newest, entry.version(), entry.sequence());
    }

    /** Length of the value in the value store that the next older version of the entry's key has; 0 = none. */
    private long olderValueBytes(IteratorEntry entry) {
      int family = entry.family();
      byte[] userKey = entry.userKey();
      lookup.reset(family, userKey, entry.version(), Long.MAX_VALUE, true);
      for (FlushableMemtable buffer : sealed) if (buffer.get(lookup)) return foundValueBytes();
      TableFile[] level0 = superVersion.levels.level(0);
      for (int i = level0From; i < level0.length; i++) {
        if (level0[i].meta.span().contains(family, userKey) && level0[i].get(lookup)) return foundValueBytes();
      }
      for (int level = 1; level < LevelLayout.LEVELS; level++) {
        TableFile table = superVersion.levels.find(level, family, userKey);
        if (table != null && table.get(lookup)) return foundValueBytes();
      }
      return 0;
    }

    private long foundValueBytes() {
      return lookup.header().isPointer() ? lookup.header().pointer().length() : 0;
    }

    /** Estimated bytes of all values that tables refer to in the range. */
    private long olderValueBytes(RangeTombstone delete) {
      Span span = RangeTombstoneIndex.span(delete);
      long bytes = 0;
      for (TableFile table : tablesBelow()) {
        boolean mayHide = !table.meta.valueReferences().isEmpty() && table.meta.span().overlaps(span);
        if (!mayHide || delete.version() > watermarks.minWatermark(table.meta.span())) continue;
        long values = table.meta.valueReferences().stream().mapToLong(ValueSegmentReference::bytes).sum();
        bytes += (long) (table.share(span) * values);
      }
      return bytes;
    }
  }
}
