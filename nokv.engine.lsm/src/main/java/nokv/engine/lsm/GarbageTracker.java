package nokv.engine.lsm;

import static java.util.stream.Collectors.toSet;
import static nokv.engine.lsm.table.GarbageForecast.BYTES_PER_FREED_BYTE;

import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import nokv.engine.lsm.GarbageCounter.Count;
import nokv.engine.lsm.compaction.RetentionWatermarks;
import nokv.engine.lsm.level.Levels;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.table.GarbageForecast;
import nokv.spi.Clock;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/*
 * How garbage is found before a compaction reaches it
 *
 * Problem: only a flush or compaction drops an entry, and they run when a memtable or a level is full. A delete, a
 * small overwrite, an expiry or the end of a snapshot can make most of the store garbage, and fills nothing.
 *
 * Idea: a background task estimates what each source would free at each retention watermark (GarbageCounter), and has
 * it flushed or compacted when that is worth the writes. A table is counted once. Tables of the last level, nine tenths
 * of a large store, hide nothing and are not read: they have recorded when their own garbage is worth a rewrite.
 *
 * - In a busy store, the writes drive the compactions. Only the value store needs help, because its values fill no
 *   memtable. A job must free as many bytes as it writes, which bounds the write amplification.
 * - In a quiet store, which may have a trickle of writes, all garbage counts. A job must free a fifth of its input.
 * - On a full disk, single tables are purged as well, if a small part of a table is hidden and the rest fits.
 *
 * Each of these jobs moves entries down or drops some, so they come to an end. The task then sleeps until a write, a
 * change of the tables, or the watermark at which there is more garbage.
 */

/**
 * Scans for garbage, and makes flushes and compactions run for it. Also frees log that a quiet store does not need. One
 * thread at a time.
 */
final class GarbageTracker {
  /** The task uses at most this fraction of a thread's time, unless it would run too late. */
  private static final int TIME_DIVISOR = 50;
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(4);
  /** The store is quiet after this many scans with fewer than this many bytes written between two. */
  private static final int SCANS_UNTIL_QUIET = 3;
  private static final long QUIET_BYTES = 256 << 10;
  /** Garbage is ignored unless it exceeds the recent writes of this many scans, so a trickle causes few flushes. */
  private static final int MIN_SCANS_OF_WRITES = 64;
  private static final long MIN_BYTES = 1 << 20;
  /** Without writes, bytes of tables that may be written for each byte freed in the value store. */
  private static final int IDLE_WRITES_PER_BYTE = 16;
  /** A scan counts no further table after this much {@link Count#work}, or after this many bytes. */
  private static final long TABLE_WORK_PER_SCAN = 1 << 20;
  private static final long TABLE_BYTES_PER_SCAN = 256 << 20;
  /** A quiet store waits one scan for this much work before it counts its memtable again, up to a limit. */
  private static final long MEMTABLE_WORK_PER_SCAN = 1 << 15;
  private static final int MAX_SCANS_BETWEEN_COUNTS = 20;
  /** A purge may rewrite at most this many bytes for each byte that it frees. */
  private static final int BYTES_PER_PURGED_BYTE = 64;
  /** On a full disk, a memtable is flushed if it hides this many bytes, which is about the overhead of a file. */
  private static final long MIN_HIDDEN_BYTES = 4 << 10;
  private static final int MAX_PURGES_PER_SCAN = 64;

  private final Clock clock;
  private final EngineOptions options;
  private final VersionSet versions;
  private final ValueStore values;
  private final StoreState state;
  private final DiskLedger space;
  private final TableEditor tables;
  private final LogRecycler log;
  private final ManualFlush manualFlush;
  private final JobScheduler scheduler;
  private final Supplier<RetentionWatermarks> retention;
  private final GarbageState garbage;
  private long writtenBytes;
  /** Bytes written between two scans, up to {@link #QUIET_BYTES}. Falls by at most half with each scan. */
  private long recentBytes;
  private int quietScans;
  private int idleScans;
  private long awaitedWatermark;
  /** True if this scan has begun a flush. In a quiet store, the compaction waits for the next scan. */
  private boolean flushing;
  /** By table number. */
  private Map<Long, Count> tableCounts = Map.of();
  /** Null before the first scan. */
  private @Nullable Count activeCount;
  // When the active memtable was counted.
  private long countedSuperVersion = -1;
  private long countedBytes;
  private long scansUntilCount;

  GarbageTracker(Clock clock, EngineOptions options, VersionSet versions, ValueStore values, StoreState state,
      DiskLedger space, TableEditor tables, LogRecycler log, ManualFlush manualFlush, JobScheduler scheduler,
      Supplier<RetentionWatermarks> retention, GarbageState garbage) {
    this.clock = clock;
    this.options = options;
    this.versions = versions;
    this.values = values;
    this.state = state;
    this.space = space;
    this.tables = tables;
    this.log = log;
    this.manualFlush = manualFlush;
    this.scheduler = scheduler;
    this.retention = retention;
    this.garbage = garbage;
  }

  /** Scans once, and plans the next scan. */
  void run() {
    long start = clock.nanos();
    boolean repeat = true;
    try {
      repeat = scan();
    } finally {
      // Not by Duration.multipliedBy: it initializes BigDecimal, which takes 40 ms in the first second of a process.
      long pause = Math.clamp(TIME_DIVISOR * (clock.nanos() - start), GarbageState.INTERVAL.toNanos(),
          LONGEST_PAUSE.toNanos());
      boolean soon = space.needsFreeing() || (flushing && isQuiet());
      garbage.endScan(soon ? GarbageState.INTERVAL : Duration.ofNanos(pause), repeat, awaitedWatermark);
    }
  }

  /** Returns true if another scan is needed even without a change. */
  private boolean scan() {
    measureWrites(garbage.beginScan());
    awaitedWatermark = GarbageForecast.NEVER;
    flushing = false;
    boolean lacksSpace = space.onTimer();
    boolean urgent = space.needsFreeing();
    if (urgent) log.freeLog(space.isFull() ? manualFlush::sealActive : () -> {});
    boolean repeat = log.shrinkIfQuiet(manualFlush::sealActive) || lacksSpace || !isIdle();
    boolean hasValues = referencedValueBytes() > 0;
    var due = new HashSet<Long>();
    garbage.setTablesToPurge(Map.of());
    if (hasValues || isQuiet() || urgent) repeat |= !findGarbage(due, urgent);
    else garbage.setValueBytes(Map.of(), 0);
    garbage.setTablesToCompact(due);
    if (hasValues || urgent) tables.dropUnusedSegments();
    if (hasValues || urgent || !due.isEmpty()) scheduler.wake();
    return repeat;
  }

  private void measureWrites(long total) {
    long bytes = total - writtenBytes;
    writtenBytes = total;
    quietScans = bytes < QUIET_BYTES ? Math.min(quietScans + 1, SCANS_UNTIL_QUIET) : 0;
    idleScans = bytes == 0 ? Math.min(idleScans + 1, SCANS_UNTIL_QUIET) : 0;
    recentBytes = isIdle() ? 0 : isQuiet() ? Math.max(bytes, recentBytes / 2) : QUIET_BYTES;
  }

  private boolean isQuiet() {
    return quietScans == SCANS_UNTIL_QUIET;
  }

  private boolean isIdle() {
    return idleScans == SCANS_UNTIL_QUIET;
  }

  private long referencedValueBytes() {
    long bytes = 0;
    for (ValueStore.Segment segment : values.segments()) bytes += segment.bytes() - segment.discardedBytes();
    return bytes;
  }

  /** Adds the numbers of the tables to compact. Returns false if a source has yet to be counted. */
  private boolean findGarbage(Set<Long> due, boolean urgent) {
    RetentionWatermarks watermarks = retention.get();
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      boolean complete = countTables(superVersion.levels, urgent);
      complete &= countActive(superVersion);
      reviewTop(superVersion, watermarks, due, urgent);
      if (isQuiet()) reviewLowerLevels(superVersion.levels, watermarks, due);
      if (urgent) garbage.setTablesToPurge(tablesToPurge(superVersion.levels, watermarks));
      return complete;
    } finally {
      superVersion.leave(stripe);
    }
  }

  private boolean countTables(Levels levels, boolean urgent) {
    boolean thorough = isQuiet() || urgent;
    Set<Long> live = urgent ? levels.all().stream().map(table -> table.meta.number()).collect(toSet()) : Set.of();
    var counts = new HashMap<Long, Count>();
    long work = 0;
    long bytes = 0;
    boolean complete = true;
    for (int level = 0; level < LevelLayout.LAST_LEVEL; level++) {
      for (TableFile table : levels.level(level)) {
        Count count = tableCounts.get(table.meta.number());
        boolean missing = thorough ? count == null || !count.thorough() : count == null && level == 0;
        // The entries that it hides have been purged, or have moved to other tables.
        missing |= urgent && count != null && !live.containsAll(count.hidden().keySet());
        if (missing && work < TABLE_WORK_PER_SCAN && bytes < TABLE_BYTES_PER_SCAN) {
          count = new GarbageCounter(state, levels, thorough).count(table, level);
          work += count.work();
          bytes += table.meta.bytes();
        } else if (missing) {
          complete = false;
        }
        if (count != null) counts.put(table.meta.number(), count);
      }
    }
    tableCounts = counts;
    return complete;
  }

  private boolean countActive(SuperVersion superVersion) {
    long bytes = superVersion.active.bytes();
    scansUntilCount--;
    if (isQuiet() && activeCount != null && activeCount.thorough() && superVersion.number() == countedSuperVersion) {
      if (bytes == countedBytes) return true;
      if (scansUntilCount > 0) return false;
    }
    activeCount = new GarbageCounter(state, superVersion.levels, isQuiet()).count(superVersion.active,
        superVersion.sealed);
    countedSuperVersion = superVersion.number();
    countedBytes = bytes;
    scansUntilCount = Math.min(activeCount.work() / MEMTABLE_WORK_PER_SCAN, MAX_SCANS_BETWEEN_COUNTS);
    return true;
  }

  /** Bytes in tables and in the value store. */
  private record Bytes(long tree, long values) {
    static final Bytes NONE = new Bytes(0, 0);

    static Bytes of(List<TableFile> tables) {
      Bytes sum = NONE;
      for (TableFile table : tables) sum = sum.plus(new Bytes(table.rawBytes(), table.storedBytes()));
      return sum;
    }

    Bytes plus(Bytes other) {
      return new Bytes(tree + other.tree, values + other.values);
    }

    boolean exceeds(Bytes limit) {
      return tree > limit.tree || values > limit.values;
    }
  }

  /** Returns the garbage at a watermark, and notes when there will be more. */
  private Bytes review(Count count, long watermark) {
    awaitedWatermark = Math.min(awaitedWatermark, count.nextAfter(watermark));
    return new Bytes(count.tree().bytesAt(watermark), count.values().bytesAt(watermark));
  }

  private Bytes review(TableFile table, RetentionWatermarks watermarks) {
    Count count = tableCounts.getOrDefault(table.meta.number(), Count.NOTHING);
    return review(count, watermarks.minWatermark(table.meta.span()));
  }

  /** Decides on the memtable and on level 0, whose tables are compacted together. */
  private void reviewTop(SuperVersion superVersion, RetentionWatermarks watermarks, Set<Long> due, boolean urgent) {
    Levels levels = superVersion.levels;
    var valueBytes = new HashMap<Long, Long>();
    Bytes inTables = Bytes.NONE;
    for (TableFile table : levels.level(0)) {
      Bytes found = review(table, watermarks);
      if (found.values > 0 || (isQuiet() && found.tree > 0)) valueBytes.put(table.meta.number(), found.values);
      inTables = inTables.plus(found);
    }
    long watermark = watermarks.minWatermark(Span.ALL);
    Bytes inActive = review(Objects.requireNonNull(activeCount), watermark);
    garbage.setValueBytes(valueBytes, inActive.values + sealedValueBytes(superVersion, watermark));

    long live = referencedValueBytes() - garbage.valueBytes();
    long input = Bytes.of(List.of(levels.level(0))).tree
        + Bytes.of(List.of(levels.level(options.levels().baseLevel(levels.layout())))).tree;
    if (inTables.exceeds(tolerated(input, live)) || (urgent && inTables.values > 0)) due.addAll(valueBytes.keySet());
    // One flush is cheap, but every few of them cause a compaction.
    Bytes perFlush = tolerated(input / options.levels().level0Trigger(), live);
    flushing = inActive.exceeds(perFlush) || (urgent && inActive.values > 0)
        || (space.isFull() && inActive.tree >= MIN_HIDDEN_BYTES);
    if (flushing) manualFlush.sealActive();
  }

  private long sealedValueBytes(SuperVersion superVersion, long watermark) {
    if (referencedValueBytes() == 0) return 0;
    List<FlushableMemtable> sealed = superVersion.sealed;
    long bytes = 0;
    for (int i = 0; i < sealed.size(); i++) {
      var counter = new GarbageCounter(state, superVersion.levels, false);
      bytes += counter.count(sealed.get(i), sealed.subList(i + 1, sealed.size())).values().bytesAt(watermark);
    }
    return bytes;
  }

  private void reviewLowerLevels(Levels levels, RetentionWatermarks watermarks, Set<Long> due) {
    for (int level = 1; level < LevelLayout.LAST_LEVEL; level++) {
      for (TableFile table : levels.level(level)) {
        Bytes input = Bytes.NONE;
        for (int each = level; each < LevelLayout.LEVELS; each++) {
          input = input.plus(Bytes.of(levels.overlapping(each, table.meta.span())));
        }
        Bytes found = review(table, watermarks);
        if (found.exceeds(tolerated(input.tree, input.values - found.values))) due.add(table.meta.number());
      }
    }
    for (TableFile table : levels.level(LevelLayout.LAST_LEVEL)) {
      if (table.rewriteAt() == GarbageForecast.NEVER) continue;
      if (table.rewriteAt() <= watermarks.minWatermark(table.meta.span())) due.add(table.meta.number());
      else awaitedWatermark = Math.min(awaitedWatermark, table.rewriteAt());
    }
  }

  private Map<Long, Long> tablesToPurge(Levels levels, RetentionWatermarks watermarks) {
    var hidden = new HashMap<Long, Long>();
    for (TableFile table : levels.all()) {
      Count count = tableCounts.getOrDefault(table.meta.number(), Count.NOTHING);
      long watermark = watermarks.minWatermark(table.meta.span());
      hidden.merge(table.meta.number(), count.dead().bytesAt(watermark), Long::sum);
      if (table.meta.maxVersion() > watermark) continue;
      count.hidden().forEach((number, bytes) -> hidden.merge(number, bytes, Long::sum));
    }
    ToDoubleFunction<TableFile> share = table -> Math.max(0,
        1 - (double) hidden.getOrDefault(table.meta.number(), 0L) / table.rawBytes());
    long room = Math.max(0, space.roomForJob(DiskWriter.FREEING_JOB));
    var survivingBytes = new LinkedHashMap<Long, Long>();
    for (TableFile table : levels.all().stream().sorted(Comparator.comparingDouble(share)).toList()) {
      long freed = hidden.getOrDefault(table.meta.number(), 0L);
      long surviving = (long) (share.applyAsDouble(table) * table.meta.bytes());
      if (freed <= table.rawBytes() / BYTES_PER_PURGED_BYTE || surviving > room) continue;
      survivingBytes.put(table.meta.number(), surviving);
      if (survivingBytes.size() == MAX_PURGES_PER_SCAN) break;
    }
    return survivingBytes;
  }

  /** Returns the garbage that is not worth a job with so many bytes of tables as its input. */
  private Bytes tolerated(long input, long liveValueBytes) {
    long least = Math.max(Math.min(MIN_BYTES, options.memtableBytes() / 4), MIN_SCANS_OF_WRITES * recentBytes);
    // Half of the value store's limit: the other half is for the garbage that it knows.
    long share = (long) ((values.maxSpaceAmplification() - 1) / 2 * liveValueBytes);
    long price = input / (isIdle() ? IDLE_WRITES_PER_BYTE : isQuiet() ? BYTES_PER_FREED_BYTE : 1);
    return new Bytes(isQuiet() ? Math.max(least, input / BYTES_PER_FREED_BYTE) : Long.MAX_VALUE,
        Math.max(least, Math.max(share, price)));
  }
}
