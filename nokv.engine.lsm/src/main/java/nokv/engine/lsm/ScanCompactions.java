package nokv.engine.lsm;

import com.codahale.metrics.Counter;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import nokv.api.Direction;
import nokv.engine.lsm.compaction.CompactionPlan;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.read.AbstractCursor;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;

/*
 * How scans trigger flushes and compactions
 *
 * Problem: a scan seeks in every source and merges them. Once the writes have ended, nothing reduces their number.
 *
 * Idea: a sample of the scans charges each source with the time that it costs, in bytes that a compaction writes in
 * that time. Tables are merged when their charges add up to the size of the job: so a job never takes much longer than
 * scans have lost. LevelDB's seek compactions and Pebble's read compactions work similarly. The memtable is flushed
 * for the same price, that of merging it with the tables, but writes cancel its charges: they would fill the next one.
 *
 * Invariants:
 * - These jobs together write at most the size of the tables at the opening, plus twice that of all flushes since.
 * - They start only if no other job is due, and not while disk space is scarce.
 */
/** Flushes and compacts what scans keep merging. Thread-safe. */
final class ScanCompactions {
  /** A prime, so that no short cycle of ranges is always sampled at the same one. */
  private static final int SCANS_PER_SAMPLE = 61;
  private static final int INTS_PER_CACHE_LINE = 32;
  /** What one more source costs a scan: to open it, and for each step. */
  private static final int BYTES_PER_SEEK = 512;
  private static final int BYTES_PER_STEP = 16;
  /** A longer scan leaves the tables that it is charged to. */
  private static final int MAX_STEPS = 1000;
  /** The charges of the memtable that one write cancels: those of a thousand seeks. */
  private static final long BYTES_PER_WRITE = 1000L * BYTES_PER_SEEK;
  private static final int BYTES_PER_FLUSHED_BYTE = 2;
  /** The charges are reviewed when they have grown by the size of a memtable divided by this. */
  private static final int REVIEWS_PER_MEMTABLE = 8;

  private final Environment environment;
  private final EngineOptions options;
  private final VersionSet versions;
  private final DiskLedger space;
  private final JobScheduler scheduler;
  private final MemtableWriter memtableWriter;
  private final ManualFlush manualFlush;
  private final Flusher flusher;
  private final Compactor compactor;
  private final Counter flushes;
  private final Counter compactions;
  /** By stripe of threads. A lost increment only delays a sample. */
  private final int[] scans = new int[SuperVersion.STRIPES * INTS_PER_CACHE_LINE];
  private long unreviewedBytes;
  private boolean reviewing;
  private long memtableCost;
  private long sampledSequence;
  /** The tables at the opening, less the inputs of the jobs so far. Changed under the lock of the scheduler. */
  private volatile long balanceBytes;

  ScanCompactions(Environment environment, EngineOptions options, VersionSet versions, DiskLedger space,
      JobScheduler scheduler, MemtableWriter memtableWriter, ManualFlush manualFlush, Flusher flusher,
      Compactor compactor) {
    this.environment = environment;
    this.options = options;
    this.versions = versions;
    this.space = space;
    this.scheduler = scheduler;
    this.memtableWriter = memtableWriter;
    this.manualFlush = manualFlush;
    this.flusher = flusher;
    this.compactor = compactor;
    flushes = environment.metrics().counter("flush.for_scans");
    compactions = environment.metrics().counter("compaction.for_scans");
    long bytes = 0;
    for (int level = 0; level < LevelLayout.LEVELS; level++) bytes += versions.layout().bytes(level);
    balanceBytes = bytes;
  }

  /** Called for each new cursor over live entries. */
  void onScan(AbstractCursor cursor, Direction direction) {
    int slot = SuperVersion.stripe() * INTS_PER_CACHE_LINE;
    if (++scans[slot] < SCANS_PER_SAMPLE) return;
    scans[slot] = 0;
    List<TableFile> tables = cursor.mergeableTables(direction == Direction.FORWARD);
    if (tables.isEmpty() && versions.current().active.entries() == 0) return;
    cursor.onClose(() -> charge(tables, Math.min(cursor.steps(), MAX_STEPS)));
  }

  private void charge(List<TableFile> tables, long steps) {
    long bytes = SCANS_PER_SAMPLE * (BYTES_PER_SEEK + steps * BYTES_PER_STEP);
    for (TableFile table : tables) table.addScanCost(bytes);
    synchronized (this) {
      long sequence = memtableWriter.visible();
      memtableCost = Math.max(0, memtableCost - (sequence - sampledSequence) * BYTES_PER_WRITE) + bytes;
      sampledSequence = sequence;
      unreviewedBytes += bytes;
      if (reviewing || unreviewedBytes < options.memtableBytes() / REVIEWS_PER_MEMTABLE) return;
      reviewing = true;
    }
    scheduler.runOn(environment.background(), this::review);
  }

  private void review() {
    var active = versions.current().active;
    long memtableBytes = active.entries() == 0 ? 0 : active.bytes();
    LevelLayout shape = versions.layout();
    long price = memtableBytes + shape.bytes(0) + shape.bytes(options.levels().baseLevel(shape));
    boolean flush;
    synchronized (this) {
      // A flush has a fixed cost, too.
      flush = memtableBytes > 0 && memtableCost >= Math.max(price, options.memtableBytes() / REVIEWS_PER_MEMTABLE)
          && price <= allowedBytes() + BYTES_PER_FLUSHED_BYTE * memtableBytes && !space.isScarce();
      if (flush) memtableCost = 0;
      unreviewedBytes = 0;
      reviewing = false;
    }
    if (!flush) {
      scheduler.wake();
      return;
    }
    flushes.inc();
    manualFlush.flush().thenRun(() -> {
      TableFile[] level0 = versions.current().levels.level(0);
      if (level0.length > 0) level0[0].addScanCost(price);
      scheduler.wake();
    });
  }

  private long allowedBytes() {
    return balanceBytes + BYTES_PER_FLUSHED_BYTE * flusher.tableBytes();
  }

  /** The compactor's next job, or else one for scans, or null. */
  @Nullable
  Runnable nextJob() {
    Runnable due = compactor.next();
    if (due != null || space.isScarce()) return due;
    var costs = new HashMap<Long, Long>();
    // One for each level, because planning a job passes all tables below.
    var candidates = new HashSet<Long>();
    for (int level = 0; level < LevelLayout.LAST_LEVEL; level++) {
      TableFile costliest = null;
      for (TableFile table : versions.current().levels.level(level)) {
        if (table.scanCost() == 0) continue;
        costs.put(table.meta.number(), table.scanCost());
        if (costliest == null || table.scanCost() > costliest.scanCost()) costliest = table;
      }
      if (costliest != null) candidates.add(costliest.meta.number());
    }
    return candidates.isEmpty() ? null : compactor.compactForScans(candidates, job -> pay(job, costs));
  }

  /** Returns true if the job may run, and then deducts it from the allowed bytes. */
  @SuppressWarnings("NonAtomicVolatileUpdate") // one thread at a time
  private boolean pay(CompactionPlan job, Map<Long, Long> costs) {
    long charged = 0;
    for (CompactionPlan.Input input : job.inputs()) charged += costs.getOrDefault(input.table().number(), 0L);
    if (job.inputBytes() > Math.min(charged, allowedBytes())) return false;
    balanceBytes -= job.inputBytes();
    compactions.inc();
    return true;
  }
}
