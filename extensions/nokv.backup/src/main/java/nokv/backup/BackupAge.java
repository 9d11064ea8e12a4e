package nokv.backup;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.spi.Clock;
import nokv.spi.OwnMetrics;
import nokv.spi.Register;
import nokv.spi.txn.Stages;

/**
 * The metric {@code backup.age_millis}. The time of the last backup is in a register of the store, so it survives a
 * restart, all gateways know it, and it is in no backup. Thread-safe.
 */
final class BackupAge implements AutoCloseable {
  private static final String REGISTER = "last backup";
  /** Metrics are sampled every few seconds, which should not cost a request each. */
  private static final Duration CLUSTER_REFRESH = Duration.ofSeconds(10);
  private static final int ATTEMPTS = 3;

  private final Register register;
  private final Clock clock;
  private final long refreshNanos;
  private final OwnMetrics metrics;
  private final AtomicBoolean reading = new AtomicBoolean();
  private volatile long nextReadNanos;
  private volatile long takenMillis;

  BackupAge(Node node) {
    register = node.register(REGISTER);
    clock = node.environment().clock();
    refreshNanos = node.config().topology().embedded() ? 0 : CLUSTER_REFRESH.toNanos();
    nextReadNanos = clock.nanos();
    metrics = new OwnMetrics(node.environment().metrics());
    metrics.gauge("backup.age_millis", this::ageMillis);
  }

  /** Raises the time of the last backup. After a failure the backup seems older, so the alert reports it. Blocks. */
  static void record(Node node, long millis) {
    try {
      Register register = node.register(REGISTER);
      for (int i = 0; i < ATTEMPTS; i++) {
        long before = Stages.await(register.read());
        // A time in the future is from a wrong clock, and would hide missing backups.
        boolean later = before >= millis && before <= node.environment().clock().millis();
        if (later || Stages.await(register.compareAndSet(before, millis))) return;
      }
    } catch (NoKVException _) {
      // The backup is complete all the same.
    }
  }

  /** Does not wait: a cluster's answer is there at the next call. */
  private long ageMillis() {
    if (clock.nanos() - nextReadNanos >= 0 && reading.compareAndSet(false, true)) {
      var _ = register.read().whenComplete((millis, error) -> {
        if (error == null) takenMillis = millis;
        nextReadNanos = clock.nanos() + refreshNanos;
        reading.set(false);
      });
    }
    return takenMillis == 0 ? -1 : Math.max(0, clock.millis() - takenMillis);
  }

  @Override
  public void close() {
    metrics.close();
  }
}
