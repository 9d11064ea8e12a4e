package nokv.txn.local;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.util.Map;
import java.util.function.LongSupplier;
import nokv.spi.OwnMetrics;

/** Metrics and statistics of the groups {@code txn} and {@code feed}. */
final class TransactionMetrics implements AutoCloseable {
  final Counter begun;
  final Counter committed;
  final Counter conflicts;
  private final OwnMetrics metrics;

  TransactionMetrics(MetricRegistry registry, SnapshotList snapshots, LocalFeedRetention feeds,
      LongSupplier newestVersion) {
    metrics = new OwnMetrics(registry);
    begun = metrics.counter("txn.begun");
    committed = metrics.counter("txn.committed");
    conflicts = metrics.counter("txn.conflicts");
    metrics.gauge("txn.open", snapshots::openCount);
    metrics.gauge("txn.oldest_snapshot_age_millis", snapshots::oldestAgeMillis);
    metrics.gauge("feed.lag_millis", () -> feeds.lagMillis(newestVersion.getAsLong()));
    metrics.gauge("feed.held_bytes", feeds::heldBytes);
    metrics.gauge("feed.ended", feeds::endedFeeds);
  }

  Map<String, Object> stats() {
    return metrics.stats("txn");
  }

  @Override
  public void close() {
    metrics.close();
  }
}
