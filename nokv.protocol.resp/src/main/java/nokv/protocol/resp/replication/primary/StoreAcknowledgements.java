package nokv.protocol.resp.replication.primary;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.server.connection.BlockedRequest;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.runtime.health.ClusterMonitor;
import nokv.spi.Environment;

/**
 * WAIT and WAITAOF on a cluster, where the replicas are stores. A store acknowledges an entry after its sync, so both
 * commands count the same. A client that asks for no more than every commit has waited for gets its reply at once.
 */
record StoreAcknowledgements(GatewayRegistry gateways, Environment environment) {
  /** The leaders are asked again after this time, if the client still waits. */
  private static final long ATTEMPT_MILLIS = 5_000;
  /** Pause after an attempt that has ended early, as during an election. */
  private static final long RETRY_MILLIS = 50;

  private int guaranteed() {
    return gateways.clusterHealth().followersOfEveryCommit();
  }

  /** Returns the access of a command that wants so many replicas. Only the executor of writes can block it. */
  Access access(byte[] wanted) {
    boolean satisfied = wanted.length == 1 && wanted[0] - '0' <= guaranteed();
    return satisfied || gateways.monitor() == null ? Access.NONE : Access.ALONE;
  }

  /**
   * Replies when so many followers have all earlier writes, or after the timeout.
   *
   * @param timeoutMillis 0 = none
   */
  void await(Call call, long wanted, long timeoutMillis, ObjIntConsumer<ReplyWriter> reply) {
    int guaranteed = guaranteed();
    if (wanted > guaranteed && gateways.monitor() instanceof ClusterMonitor monitor
        && call.client() instanceof Session client) {
      var wait = new Wait(this, monitor, client.connection, Math.clamp(wanted, 1, Short.MAX_VALUE), timeoutMillis);
      Consumer<ReplyWriter> result = writer -> reply.accept(writer, wait.followers);
      if (call.block(() -> wait.start().thenApply(over -> result), result)) return;
    }
    reply.accept(call.reply(), guaranteed);
  }

  /** The attempts of one blocked command, one after the other. */
  private static final class Wait {
    private final StoreAcknowledgements stores;
    private final ClusterMonitor monitor;
    private final Connection connection;
    private final int wanted;
    private final long timeoutMillis;
    private final long startNanos;
    private final CompletableFuture<Void> over = new CompletableFuture<>();
    volatile int followers;

    Wait(StoreAcknowledgements stores, ClusterMonitor monitor, Connection connection, int wanted, long timeoutMillis) {
      this.stores = stores;
      this.monitor = monitor;
      this.connection = connection;
      this.wanted = wanted;
      this.timeoutMillis = timeoutMillis == 0 ? Long.MAX_VALUE : timeoutMillis;
      this.startNanos = stores.environment.clock().nanos();
      this.followers = stores.guaranteed();
    }

    CompletionStage<Void> start() {
      if (connection.blockedRequest instanceof BlockedRequest request) attempt(request);
      return over;
    }

    private long millisLeft() {
      return timeoutMillis - (stores.environment.clock().nanos() - startNanos) / 1_000_000;
    }

    private void attempt(BlockedRequest request) {
      if (!request.equals(connection.blockedRequest)) return;
      Duration limit = Duration.ofMillis(Math.clamp(millisLeft(), 0, ATTEMPT_MILLIS));
      monitor.awaitFollowers(wanted, limit).thenAccept(counted -> {
        followers = Math.max(stores.guaranteed(), counted.orElse(0));
        long pause = Math.min(RETRY_MILLIS, millisLeft());
        if (counted.isEmpty() || followers >= wanted || pause <= 0) over.complete(null);
        else stores.environment.timer().schedule(Duration.ofMillis(pause), () -> attempt(request));
      });
    }
  }
}
