package nokv.runtime;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Timer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.HistogramTimer;
import nokv.spi.OwnMetrics;
import nokv.spi.PeriodicTask;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Disk health monitor: a file system that measures the latency of all syncs ({@code disk.sync_latency}).
 *
 * <p>A sync that takes longer than a second is counted ({@code disk.slow_syncs}) and logged with its path, at most once
 * a minute. A timer also checks the running syncs, because a sync on a hanging disk never ends. Files opened for
 * reading are not wrapped.
 */
final class SlowDisk extends ForwardingVfs {
  private static final Logger LOG = LoggerFactory.getLogger(SlowDisk.class);
  static final Duration SLOW_SYNC = Duration.ofSeconds(1);
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

  private final Environment environment;
  private final Timer syncLatency;
  private final Counter slowSyncs;
  /** By their number: with an identity as the key, their order would differ between two runs of a simulation. */
  private final Map<Long, RunningSync> runningSyncs = new ConcurrentHashMap<>();
  private final AtomicLong begunSyncs = new AtomicLong();
  private final AtomicLong lastLogNanos;
  private final PeriodicTask checks;
  private final OwnMetrics gauges;

  private record RunningSync(String path, long since) {}

  /** @param directory that of the store. Backups may be written to other disks */
  SlowDisk(Vfs inner, Environment environment, String directory) {
    super(inner);
    this.environment = environment;
    syncLatency = HistogramTimer.in(environment.metrics(), "disk.sync_latency");
    slowSyncs = environment.metrics().counter("disk.slow_syncs");
    lastLogNanos = new AtomicLong(environment.clock().nanos() - LOG_INTERVAL.toNanos());
    checks = PeriodicTask.onDemand(environment, "slow syncs", SLOW_SYNC, this::checkRunningSyncs);
    gauges = new OwnMetrics(environment.metrics());
    gauges.gauge("disk.running_sync_millis", () -> oldestSyncMillis(directory));
  }

  private long oldestSyncMillis(String directory) {
    long nanos = 0;
    for (RunningSync sync : runningSyncs.values()) {
      boolean isOfStore = sync.path.equals(directory) || sync.path.startsWith(directory + "/");
      if (isOfStore) nanos = Math.max(nanos, environment.clock().nanos() - sync.since);
    }
    return TimeUnit.NANOSECONDS.toMillis(nanos);
  }

  private boolean checkRunningSyncs() {
    long now = environment.clock().nanos();
    for (RunningSync sync : runningSyncs.values())
      if (now - sync.since > SLOW_SYNC.toNanos()) logSlowSync(sync.path, now - sync.since, "is still running after");
    return !runningSyncs.isEmpty();
  }

  private void logSlowSync(String path, long nanos, String what) {
    long now = environment.clock().nanos();
    long last = lastLogNanos.get();
    if (now - last < LOG_INTERVAL.toNanos() || !lastLogNanos.compareAndSet(last, now)) return;
    LOG.warn("slow disk: the sync of {} {} {} ms; see disk.slow_syncs and disk.sync_latency", path, what,
        TimeUnit.NANOSECONDS.toMillis(nanos));
  }

  private void timeSync(String path, Runnable sync) {
    long start = environment.clock().nanos();
    long key = begunSyncs.incrementAndGet();
    runningSyncs.put(key, new RunningSync(path, start));
    checks.wake();
    try {
      sync.run();
    } finally {
      runningSyncs.remove(key);
      long nanos = environment.clock().nanos() - start;
      syncLatency.update(nanos, TimeUnit.NANOSECONDS);
      if (nanos > SLOW_SYNC.toNanos()) {
        slowSyncs.inc();
        logSlowSync(path, nanos, "took");
      }
    }
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    VfsFile file = super.open(path, mode);
    return mode == Mode.READ ? file : new TimedFile(file);
  }

  @Override
  public void syncDirectory(String directory) {
    timeSync(directory, () -> inner.syncDirectory(directory));
  }

  @Override
  public void close() {
    checks.close();
    gauges.close();
    super.close();
  }

  private final class TimedFile extends File {
    TimedFile(VfsFile inner) {
      super(inner);
    }

    @Override
    public void sync() {
      timeSync(path(), inner::sync);
    }
  }
}
