package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import nokv.spi.Timer;
import nokv.spi.txn.Primary;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the failover that an operator has asked for. The command has replied by then, so a failed attempt is
 * repeated: the followers may lag for a while, or an election may be running. Thread-safe.
 */
public final class ManualFailover {
  private static final Logger LOG = LoggerFactory.getLogger(ManualFailover.class);
  private static final int ATTEMPTS = 6;
  /** Writes can wait during an attempt, and get their turn in between. */
  private static final Duration PAUSE = Duration.ofSeconds(5);

  private final GatewayRegistry gateways;
  private final Timer timer;
  private final AtomicReference<@Nullable Request> pending = new AtomicReference<>();

  public ManualFailover(GatewayRegistry gateways, Timer timer) {
    this.gateways = gateways;
    this.timer = timer;
    gateways.onChange(() -> {
      if (pending.get() instanceof Request request) request.endIfSwitched();
    });
  }

  /** Begins a failover, which replaces an unfinished one. */
  public void start(Primary own) {
    var request = new Request(own);
    pending.set(request);
    request.attempt(1);
  }

  /** Prevents further attempts; a running one may still succeed. Returns false if no failover is in progress. */
  public boolean abort() {
    return pending.getAndSet(null) != null;
  }

  private final class Request {
    private final Primary own;
    private final @Nullable Gateway former = gateways.primary();

    Request(Primary own) {
      this.own = own;
    }

    void attempt(int number) {
      if (!equals(pending.get()) || gateways.isClosed()) return;
      own.handOver().whenComplete((done, failure) -> {
        if (failure == null || number == ATTEMPTS) end();
        else timer.schedule(PAUSE, () -> attempt(number + 1));
        if (failure == null) return;
        LOG.warn("the failover has failed in attempt {} of {}: {}", number, ATTEMPTS,
            Stages.cause(failure).getMessage());
      });
    }

    /** Whatever has replaced the primary, a further attempt could bring it back. */
    void endIfSwitched() {
      if (gateways.primary() instanceof Gateway now && !now.hasAddressOf(former)) end();
    }

    private void end() {
      pending.compareAndSet(this, null);
    }
  }
}
