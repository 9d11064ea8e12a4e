package nokv.protocol.resp.server.statistics;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.util.function.LongConsumer;
import nokv.spi.Clock;
import nokv.spi.HistogramTimer;
import nokv.spi.LatencyHistogram;
import org.jspecify.annotations.Nullable;

/**
 * Adds up where slow requests have spent their time. Thread-safe.
 *
 * <p>A commit is opaque to the frontend, because it passes through plugins. So its share of fsync is the time for which
 * it overlaps with slow syncs of this process's log. The rest is replication in a cluster, and on a node the wait for
 * the engine's other writes.
 */
public final class SlowRequests implements AutoCloseable {
  /** The default threshold of SLOWLOG. */
  private static final long SLOW_NANOS = 10_000_000;
  /** Shorter syncs explain too little of a slow request. */
  private static final long MIN_SYNC_NANOS = 1_000_000;
  private static final int KEPT_SYNCS = 64;
  /** A commit waits for the sync in progress, and then for its own. */
  private static final int SYNCS_PER_COMMIT = 2;

  private final Clock clock;
  private final Counter requests;
  private final Counter queue;
  private final Counter fetch;
  private final Counter execute;
  private final Counter sync;
  private final Counter restOfCommit;
  /** Null = this process has no log, or its engine does not time the syncs. */
  private final @Nullable LatencyHistogram syncs;
  private final LongConsumer syncListener = this::onSync;
  /** Rings, guarded by this. */
  private final long[] syncStarts = new long[KEPT_SYNCS];
  private final long[] syncEnds = new long[KEPT_SYNCS];
  private int nextSync;

  SlowRequests(MetricRegistry registry, Clock clock, boolean isCluster) {
    this.clock = clock;
    requests = registry.counter("resp.slow_requests");
    queue = registry.counter("resp.slow_queue_micros");
    fetch = registry.counter("resp.slow_fetch_micros");
    execute = registry.counter("resp.slow_execute_micros");
    sync = registry.counter("resp.slow_sync_micros");
    Counter replication = registry.counter("resp.slow_replication_micros");
    restOfCommit = isCluster ? replication : queue;
    syncs = registry.getMetrics().get("wal.sync_latency") instanceof HistogramTimer timer ? timer.latencies() : null;
    if (syncs != null) syncs.addListener(syncListener);
  }

  private void onSync(long nanos) {
    if (nanos < MIN_SYNC_NANOS) return;
    long now = clock.nanos();
    synchronized (this) {
      syncStarts[nextSync] = now - nanos;
      syncEnds[nextSync] = now;
      nextSync = (nextSync + 1) % KEPT_SYNCS;
    }
  }

  /** Counts a finished pipeline if it was slow. */
  public void record(RequestTimes times) {
    if (times.queueNanos + times.fetchNanos + times.executeNanos + times.commitNanos < SLOW_NANOS) return;
    long syncNanos = times.commits == 0 ? 0 : Math.min(syncNanos(times), times.commitNanos);
    queue.inc(times.queueNanos / 1000);
    fetch.inc(times.fetchNanos / 1000);
    execute.inc(times.executeNanos / 1000);
    sync.inc(syncNanos / 1000);
    restOfCommit.inc((times.commitNanos - syncNanos) / 1000);
    requests.inc();
  }

  /** A busy log syncs all the time, also while a commit waits for a follower. So only some syncs count. */
  private synchronized long syncNanos(RequestTimes times) {
    long sum = 0;
    long longest = 0;
    for (int i = 0; i < KEPT_SYNCS; i++) {
      long overlap = Math.min(syncEnds[i], times.lastCommitEndNanos)
          - Math.max(syncStarts[i], times.firstCommitStartNanos);
      sum += Math.max(0, overlap);
      longest = Math.max(longest, overlap);
    }
    return Math.min(sum, longest * SYNCS_PER_COMMIT * times.commits);
  }

  @Override
  public void close() {
    if (syncs != null) syncs.removeListener(syncListener);
  }
}
