package nokv.engine.lsm;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import nokv.api.DiskFullException;
import nokv.engine.lsm.compaction.FlushRateEstimator;
import nokv.engine.lsm.hotkeys.HotKeyTracker;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.RowCache;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.wal.CommitTarget;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/**
 * Applies commits to the active memtable, seals it when it is full, and throttles writers in proportion to the backlog
 * of flush and compaction, down to the throughput of the flush. Used only by the commit leader, except {@link
 * #visible}, {@link #maxVersion} and {@link #requestSeal}.
 */
final class MemtableWriter implements CommitTarget {
  /**
   * Delay per written byte for each unit of backlog. At 4 ns one unit limits writes to 250 MB/s, ten units to 25 MB/s.
   */
  private static final double NANOS_PER_BYTE_AND_DEBT = 4;
  private static final long INGEST_MILLIS_PER_RUN = 200;
  private static final long MAX_INGEST_DELAY_MILLIS = 5000;
  private static final int DEBT_OF_A_MEMTABLE = 4;

  private final Environment environment;
  private final EngineOptions options;
  private final EngineMemory.Share memory;
  private final VersionSet versions;
  private final JobScheduler scheduler;
  private final DiskLedger space;
  private final FlushRateEstimator flushRate;
  private final HotKeyTracker hotKeys;
  private final RowCache rowCache;
  private final GarbageState garbage;
  private final LongSupplier walSegment;
  /** The size from which a value is written to the value store. */
  private final int threshold;
  private volatile boolean allowsReserve;
  private volatile boolean sealRequested;
  private volatile long visible;
  private volatile long maxVersion;
  /** Separate from the maximum of batches, which the commit leader raises without synchronization. */
  private volatile long maxIngestedVersion;

  /** @param walSegment the current log segment */
  MemtableWriter(Environment environment, EngineOptions options, EngineMemory.Share memory, VersionSet versions,
      JobScheduler scheduler, DiskLedger space, FlushRateEstimator flushRate, HotKeyTracker hotKeys, RowCache rowCache,
      GarbageState garbage, LongSupplier walSegment, int threshold, long visible, long maxVersion) {
    this.environment = environment;
    this.options = options;
    this.memory = memory;
    this.versions = versions;
    this.scheduler = scheduler;
    this.space = space;
    this.flushRate = flushRate;
    this.hotKeys = hotKeys;
    this.rowCache = rowCache;
    this.garbage = garbage;
    this.walSegment = walSegment;
    this.threshold = threshold;
    this.visible = visible;
    this.maxVersion = maxVersion;
  }

  /** The sequence up to which writes are visible to readers. */
  long visible() {
    return visible;
  }

  long maxVersion() {
    return Math.max(maxVersion, maxIngestedVersion);
  }

  /** Called before ingested tables become visible. */
  synchronized void raiseMaxVersion(long version) {
    if (version > maxIngestedVersion) maxIngestedVersion = version;
  }

  /** Makes the next batch seal the active memtable first. */
  void requestSeal() {
    sealRequested = true;
  }

  @Override
  public @Nullable CompletionStage<?> makeRoom(long bytes) {
    memory.onWrite(bytes);
    SuperVersion superVersion = versions.current();
    FlushableMemtable active = superVersion.active;
    boolean full = active.bytes() > 0 && active.bytes() + bytes > Math.min(memory.memtableBytes(),
        space.maxMemtableBytes());
    if (!full && !sealRequested) return null;
    if (active.isEmpty()) {
      sealRequested = false;
      return null;
    }
    if (superVersion.sealed.size() > options.memtables()) {
      DiskFullException noSpace = scheduler.flushFailure();
      if (noSpace != null) {
        throw new DiskFullException("memtables are full and cannot be flushed: " + noSpace.getMessage(), noSpace);
      }
      return scheduler.nextFlush();
    }
    versions.seal(active.newSuccessor(walSegment.getAsLong()));
    sealRequested = false;
    memory.onSeal(environment.io());
    scheduler.wake();
    return null;
  }

  /** See {@link nokv.spi.EngineLog#allowReserve}. Thread-safe. */
  void allowReserveForRecords(boolean allowed) {
    allowsReserve = allowed;
  }

  /** The record that lets a replicator release its log is tiny, and must fit whatever has happened before. */
  private DiskWriter recordWriter(long bytes) {
    if (!allowsReserve) return DiskWriter.LARGE_JOB;
    return space.isTiny(bytes) ? DiskWriter.FLUSH : DiskWriter.FREEING_JOB;
  }

  @Override
  public boolean admitsAtOnce(long bytes) {
    return space.fitsAtOnce(bytes);
  }

  @Override
  public void admit(@Nullable EngineBatch batch, long bytes) {
    if (space.chargeAtOnce(bytes)) return;
    if (batch == null) space.charge(recordWriter(bytes), bytes, bytes);
    else space.charge(DiskWriter.of(batch), bytes, bytes - separatedBytes(batch));
  }

  private long separatedBytes(EngineBatch batch) {
    return batch.entries().stream().mapToLong(entry -> entry.value().length).filter(length -> length >= threshold)
        .sum();
  }

  @Override
  public void onWritten() {
    space.settle();
  }

  @Override
  public boolean onNoSpace(DiskFullException cause, long bytes, boolean hasRecords) {
    return space.onNoSpace(hasRecords ? recordWriter(bytes) : DiskWriter.REMOVAL, bytes, cause);
  }

  /** True if writers are throttled because flush or compaction lags. */
  boolean isThrottled() {
    return delayNanosPerByte() > 0;
  }

  /**
   * Returns how long an ingest waits while compactions lag. Each adds a flush, and its own bytes pass no throttle, so a
   * stream of them would leave all the delay to the writers.
   */
  Duration ingestDelay() {
    return Duration.ofMillis(Math.min(MAX_INGEST_DELAY_MILLIS, INGEST_MILLIS_PER_RUN * excessRuns(versions.current())));
  }

  private int excessRuns(SuperVersion superVersion) {
    return Math.max(0, superVersion.levels.layout().level0Runs() - options.level0Slowdown());
  }

  @Override
  public double delayNanosPerByte() {
    SuperVersion superVersion = versions.current();
    int memtables = Math.max(0, superVersion.sealed.size() + 1 - options.memtables());
    int runs = excessRuns(superVersion);
    // A job that failed is retried after a pause. Until then, writers would wait for nothing.
    if (memtables + runs == 0 || !scheduler.isBusy()) return 0;
    double debtDelay = NANOS_PER_BYTE_AND_DEBT * (DEBT_OF_A_MEMTABLE * memtables + runs);
    // The last free memtable. A writer that fills it before the flush ends would stall until then.
    return superVersion.sealed.size() <= options.memtables()
        ? debtDelay
        : Math.max(debtDelay, flushRate.nanosPerByte(memory.memtableBytes() - superVersion.active.bytes()));
  }

  @Override
  public ValueStore.Temperature temperature(int family, byte[] key) {
    return hotKeys.temperature(family, key);
  }

  @Override
  public void apply(EngineBatch batch, @Nullable ValuePointer @Nullable [] pointers, long sequence) {
    FlushableMemtable active = versions.current().active;
    active.apply(batch, pointers, sequence);
    hotKeys.recordWrites(batch.entries());
    rowCache.onWrite(batch, pointers, sequence);
    if (!batch.entries().isEmpty()) garbage.onWrite(batch.byteSize());
    if (active.maxVersion() > maxVersion) maxVersion = active.maxVersion();
    // Last, since its memory fence waits until all earlier writes have left the store buffer.
    active.emptyRanges().onWrite(batch.entries());
  }

  @Override
  public void publish(long sequence) {
    assert sequence >= visible : "writes become visible in their order";
    visible = sequence;
  }
}
