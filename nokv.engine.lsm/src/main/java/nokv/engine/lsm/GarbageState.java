package nokv.engine.lsm;

import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.read.VersionSet;
import nokv.spi.Environment;

/** Holds what {@link GarbageTracker} has found, and schedules its scan whenever that may have changed. Thread-safe. */
final class GarbageState {
  static final Duration INTERVAL = Duration.ofSeconds(1);

  private final Environment environment;
  private final JobScheduler scheduler;
  private final VersionSet versions;
  private final AtomicLong writtenBytes = new AtomicLong();
  /** True if something has changed since the last scan began. */
  private volatile boolean changed;
  private boolean scheduled;
  private volatile Duration pause = INTERVAL;
  /** The retention watermark at which there is more garbage. */
  private volatile long awaitedWatermark = Long.MIN_VALUE;
  private volatile Map<Long, Long> valueBytesByTable = Map.of();
  private volatile long valueBytesInMemtables;
  private volatile Set<Long> tablesToCompact = Set.of();
  private volatile Map<Long, Long> tablesToPurge = Map.of();
  private final Set<Long> postponed = ConcurrentHashMap.newKeySet();

  GarbageState(Environment environment, JobScheduler scheduler, VersionSet versions) {
    this.environment = environment;
    this.scheduler = scheduler;
    this.versions = versions;
  }

  /** Called by the commit leader for every batch. */
  void onWrite(long bytes) {
    writtenBytes.setRelease(writtenBytes.getPlain() + bytes);
    if (!changed) scheduleScan();
  }

  /** Called after a flush, which has reported its dropped values to the value store. */
  void onFlush() {
    valueBytesInMemtables = 0;
    scheduleScan();
  }

  /** Called when readers need nothing below a version. */
  void onRetentionRaised(long version) {
    if (version >= awaitedWatermark && !changed) scheduleScan();
  }

  /** Schedules a scan for garbage. If a write found the disk full, it frees everything that can be freed. */
  void scheduleScan() {
    synchronized (this) {
      changed = true;
      if (scheduled) return;
      scheduled = true;
    }
    environment.timer().schedule(pause, scheduler::scanForGarbage);
  }

  /** Called when a scan begins. Returns the size of all batches so far. */
  long beginScan() {
    // The scan may miss a watermark that rises meanwhile.
    awaitedWatermark = Long.MIN_VALUE;
    changed = false;
    postponed.clear();
    return writtenBytes.get();
  }

  /**
   * @param next time until the next scan
   * @param repeat false if the next scan waits for a change, or until the retention reaches {@code watermark}
   */
  void endScan(Duration next, boolean repeat, long watermark) {
    pause = next;
    awaitedWatermark = watermark;
    synchronized (this) {
      scheduled = false;
    }
    if (repeat || changed) scheduleScan();
  }

  /** @param byTable by the number of a table at level 0 */
  void setValueBytes(Map<Long, Long> byTable, long inMemtables) {
    valueBytesByTable = byTable;
    valueBytesInMemtables = inMemtables;
  }

  /** Estimated garbage in the value store that no flush or compaction of level 0 has reported yet. */
  long valueBytes() {
    long bytes = valueBytesInMemtables;
    for (TableMeta table : versions.layout().level(0)) bytes += valueBytesByTable.getOrDefault(table.number(), 0L);
    return bytes;
  }

  void setTablesToCompact(Set<Long> numbers) {
    tablesToCompact = numbers;
  }

  /** Numbers of the tables whose compaction frees enough garbage. Some may have been replaced already. */
  Set<Long> tablesToCompact() {
    return tablesToCompact;
  }

  void setTablesToPurge(Map<Long, Long> survivingBytes) {
    tablesToPurge = survivingBytes;
  }

  /**
   * The tables to purge on a full disk, the best first: by their numbers, the estimated size of what stays. Some may
   * have been replaced already.
   */
  Map<Long, Long> tablesToPurge() {
    return tablesToPurge;
  }

  /** Called when a job has used up its space. It waits for the next scan, and other jobs get their turn. */
  void postpone(long firstTable) {
    postponed.add(firstTable);
  }

  boolean isPostponed(long firstTable) {
    return postponed.contains(firstTable);
  }
}
