package nokv.engine.lsm.pacing;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import nokv.spi.Clock;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/*
 * How background work yields the disk
 *
 * Problem: a disk serves its queue in order. The sync of a table queues 64 MiB at once, and the log's next sync waits
 * behind them for a tenth of a second or more. A limit on the rate of writes does not help, because writes only reach
 * the page cache.
 *
 * Idea: while clients use the disk, a job syncs its file in steps, so a client waits for one step at most. The size of
 * a step adapts until it takes twice as long as an undisturbed sync of the log; a smaller one would spend most of its
 * time on the disk's latency. After a step the job pauses for a multiple of that time, by priority as in SILK (Balmau
 * et al., USENIX ATC 2019). As the job's backlog grows, pauses vanish and steps grow.
 *
 * Invariants:
 * - No job waits for another one, or for a gap between clients. So a hanging backup holds no flush, and none starves.
 * - A job has stopped pausing before its backlog delays any writer.
 */
/** Paces the background writes of one engine. Thread-safe. */
public final class DiskPacer {
  /** One operation of a cloud volume. */
  static final long MIN_STEP_BYTES = 256 << 10;
  /** Also the step without clients, which bounds the wait of the first one to arrive. */
  static final long MAX_STEP_BYTES = 8 << 20;
  private static final long MIN_STEP_NANOS = 1_500_000;
  private static final int LOG_SYNCS_PER_STEP = 2;
  /** Steps are this many times longer at the full backlog. */
  private static final int URGENT_STEP_FACTOR = 3;
  private static final long MAX_PAUSE_NANOS = 50_000_000;
  /** Clients count as present for this long after they have used the disk. */
  private static final long PRESENT_NANOS = 100_000_000;

  /** The kinds of background work. */
  public enum Priority {
    FLUSH,
    /** Also value collection. */
    COMPACTION,
    /** Snapshots, ingests and backups. */
    COPY
  }

  /** Tells how far background work lags. */
  @FunctionalInterface
  public interface Urgency {
    /** Returns 0 if no work of this kind waits, up to 1 if writers are about to be delayed for it. */
    double urgency(Priority priority);
  }

  private final Clock clock;
  private final LongConsumer sleep;
  private final LongSupplier clientReads;
  private final Counter steps;
  private final Counter pausedMicros;
  private final Lane[] lanes = {new Lane(Priority.FLUSH), new Lane(Priority.COMPACTION), new Lane(Priority.COPY)};
  private final AtomicLong logSyncs = new AtomicLong();
  private final AtomicInteger runningLogSyncs = new AtomicInteger();
  private final AtomicInteger runningSteps = new AtomicInteger();
  private volatile @Nullable Urgency backlog;
  /** Approximate median of the log's syncs that met no step; 0 = there was none. A race loses only a sample. */
  private volatile long logSyncNanos;
  private long seenOperations;
  private long seenNanos;

  /**
   * @param sleep blocks the calling thread for so many nanoseconds
   * @param clientReads counts the reads that had to wait for the disk
   */
  public DiskPacer(Clock clock, LongConsumer sleep, LongSupplier clientReads, MetricRegistry metrics) {
    this.clock = clock;
    this.sleep = sleep;
    this.clientReads = clientReads;
    steps = metrics.counter("disk.background_steps");
    pausedMicros = metrics.counter("disk.background_pause_micros");
  }

  /** Returns a pacer that never sees a client, for tools that work on a stopped store. */
  public static DiskPacer withoutClients() {
    return new DiskPacer(Clock.SYSTEM, nanos -> {}, () -> 0, new MetricRegistry());
  }

  /** Called once after recovery, which needs the pacer for the log before there is any backlog to ask for. */
  public void start(Urgency backlog) {
    this.backlog = backlog;
  }

  private double urgency(Priority priority) {
    return backlog instanceof Urgency known ? known.urgency(priority) : 0;
  }

  public Lane lane(Priority priority) {
    return lanes[priority.ordinal()];
  }

  /** Returns the file system for the log. Background work yields to the syncs of its files. */
  public Vfs forLog(Vfs vfs) {
    return new ForwardingVfs(vfs) {
      @Override
      public VfsFile open(String path, Mode mode) {
        return new File(inner.open(path, mode)) {
          @Override
          public void sync() {
            syncLog(inner);
          }
        };
      }
    };
  }

  private void syncLog(VfsFile file) {
    boolean disturbed = runningSteps.get() > 0;
    long start = clock.nanos();
    runningLogSyncs.incrementAndGet();
    try {
      file.sync();
    } finally {
      logSyncs.incrementAndGet();
      runningLogSyncs.decrementAndGet();
    }
    // Otherwise longer steps would slow the log, which would allow still longer steps.
    if (disturbed || runningSteps.get() > 0) return;
    long nanos = clock.nanos() - start;
    long median = logSyncNanos;
    logSyncNanos = median == 0 ? nanos : median + Long.signum(nanos - median) * (median / 16 + 1);
  }

  private long clientOperations() {
    return logSyncs.get() + clientReads.getAsLong();
  }

  private synchronized boolean areClientsPresent() {
    long operations = clientOperations();
    long now = clock.nanos();
    if (operations != seenOperations || runningLogSyncs.get() > 0) seenNanos = now;
    seenOperations = operations;
    return operations > 0 && now - seenNanos < PRESENT_NANOS;
  }

  /** Paces the jobs of one priority. They share what it learns; a race between them loses only a sample. */
  public final class Lane {
    private final Priority priority;
    private volatile long stepBytes = MIN_STEP_BYTES;
    private volatile long operationsAtLastStep;

    private Lane(Priority priority) {
      this.priority = priority;
    }

    /** Returns a view of a file system whose writes and deletions are paced. */
    public Vfs paced(Vfs vfs) {
      return new PacedVfs(vfs, this);
    }

    /** Returns true if clients use the disk at present. */
    public boolean isShared() {
      return areClientsPresent();
    }

    /** Returns how many bytes a job may write to a file before it calls {@link #sync}. */
    public long stepBytes() {
      return areClientsPresent() ? stepBytes : MAX_STEP_BYTES;
    }

    /** Runs the sync of so many bytes, and pauses. The caller must hold no lock that clients need. */
    public void sync(long bytes, Runnable sync) {
      long nanos = step(sync);
      double target = Math.max(MIN_STEP_NANOS, LOG_SYNCS_PER_STEP * logSyncNanos)
          * (1 + (URGENT_STEP_FACTOR - 1) * urgency(priority));
      long before = stepBytes;
      // Gradually, because single syncs are often far slower or faster than the disk is.
      long fitting = Math.clamp((long) (bytes * target / Math.max(1, nanos)), before / 4 * 3, before / 4 * 5);
      stepBytes = Math.clamp(fitting, MIN_STEP_BYTES, MAX_STEP_BYTES);
    }

    /** Runs an operation that occupies the disk, and pauses if clients use it too. Returns the operation's time. */
    public long step(Runnable operation) {
      long start = clock.nanos();
      runningSteps.incrementAndGet();
      try {
        operation.run();
      } finally {
        runningSteps.decrementAndGet();
      }
      long nanos = clock.nanos() - start;
      steps.inc();
      long operations = clientOperations();
      boolean shared = operations != operationsAtLastStep || runningLogSyncs.get() > 0;
      operationsAtLastStep = operations;
      long pause = Math.min(MAX_PAUSE_NANOS, (long) (nanos * pauseFactor()));
      if (shared && pause > 0) {
        pausedMicros.inc(pause / 1000);
        sleep.accept(pause);
      }
      return nanos;
    }

    /** A job takes half of the disk's time, a quarter if a flush waits, and up to all of it as its backlog grows. */
    private double pauseFactor() {
      boolean behindFlush = priority != Priority.FLUSH && urgency(Priority.FLUSH) > 0;
      return (behindFlush ? 3 : 1) * (1 - urgency(priority));
    }
  }
}
