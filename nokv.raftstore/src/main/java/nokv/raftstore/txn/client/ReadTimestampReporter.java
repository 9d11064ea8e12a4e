package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.proto.Request;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this client's oldest read timestamp to placement, three times per lease, until it is closed. While no
 * timestamp is in use it sends nothing: the safe point stays one lease below the present, and the next report arrives
 * before that lease ends.
 */
final class ReadTimestampReporter {
  private static final Logger LOG = LoggerFactory.getLogger(ReadTimestampReporter.class);

  private final Environment environment;
  private final Router router;
  private final Oracle oracle;
  private final ActiveReadTimestamps activeTimestamps;
  private final Duration interval;
  private final long clientId;
  private volatile boolean closed;

  ReadTimestampReporter(Environment environment, Router router, Oracle oracle, ActiveReadTimestamps pins,
      Duration lease) {
    this.environment = environment;
    this.router = router;
    this.oracle = oracle;
    this.activeTimestamps = pins;
    interval = lease.dividedBy(3);
    clientId = environment.random().getAsLong();
  }

  void start() {
    scheduleReport(Duration.ZERO);
  }

  private void report() {
    if (closed) return;
    if (activeTimestamps.isEmpty()) {
      scheduleReport(interval);
      return;
    }
    oracle.next()
        .thenCompose(
            fresh -> router.send(
                PlacementKey.bytes(), Request.newBuilder()
                    .setClientReport(activeTimestamps.report(fresh).setClientId(clientId))))
        .whenComplete((answer, error) -> {
          if (error != null) LOG.debug("the oldest read timestamp could not be reported to placement", error);
          scheduleReport(interval);
        });
  }

  private void scheduleReport(Duration delay) {
    if (closed) return;
    try {
      environment.timer().schedule(delay, this::report);
    } catch (RejectedExecutionException e) {
      LOG.debug("the timer stopped before the store was closed", e);
    }
  }

  void close() {
    closed = true;
  }
}
