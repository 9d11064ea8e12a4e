package nokv.protocol.resp.server.execution;

import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.Connections;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Environment;
import nokv.spi.EventLog;

/**
 * Sends the clients of a gateway that is cut off to the others. Commands that need the cluster fail at once.
 * Subscribers and blocked clients are closed, because they would wait in silence.
 *
 * <p>A new subscription is accepted and closed a second later. Libraries subscribe again after a lost connection, but
 * not after an error. Thread-safe.
 */
public final class CutOffGuard {
  private static final RedisError CUT_OFF = new RedisError("CLUSTERDOWN this server reaches no majority of the stores, "
      + "and has not executed the command; use another server, or see INFO replication for what is down");
  private static final long CLOSE_INTERVAL_NANOS = 1_000_000_000;
  private static final String PART = "cut off";

  private final GatewayRegistry gateways;
  private final GatewayLinks links;
  private final Connections connections;
  private final Environment environment;
  /** Guarded by this object. */
  private long nextCloseNanos;

  public CutOffGuard(GatewayRegistry gateways, GatewayLinks links, Connections connections, Environment environment) {
    this.gateways = gateways;
    this.links = links;
    this.connections = connections;
    this.environment = environment;
    this.nextCloseNanos = environment.clock().nanos();
    gateways.onMeasured(this::closeWaitingClients);
  }

  /** Throws a {@link RedisError} if the gateway is cut off and a command needs the cluster. */
  void check(RedisCommand command, byte[][] args) {
    if (!gateways.isCutOff()) return;
    boolean usesStore = command.has(Flag.EXECUTES_QUEUE) || command.access().apply(args).compareTo(Access.READ) >= 0;
    if (usesStore || command.has(Flag.PUBSUB) && command.has(Flag.MAY_REPLICATE) && losesMessages()) throw CUT_OFF;
  }

  /** Returns true while this gateway knows no master. Lettuce asks the next sentinel only if its handshake fails. */
  boolean closesSentinelPort() {
    return gateways.isDeposed();
  }

  /** Separate gateways that still reach each other need no store for their messages. */
  private boolean losesMessages() {
    return !links.isComplete() || gateways.health().storeOf(gateways.self()) != null;
  }

  private synchronized void closeWaitingClients() {
    if (!gateways.isCutOff()) {
      environment.events().solved(PART, "gateway-connected", "this gateway reaches a majority of the stores again");
      return;
    }
    long now = environment.clock().nanos();
    if (now - nextCloseNanos < 0) return;
    nextCloseNanos = now + CLOSE_INTERVAL_NANOS;
    environment.events().problem(PART, EventLog.Level.WARNING, "gateway-cut-off", "this gateway reaches no majority of "
        + "the stores. It refuses commands and closes waiting clients; start the stores, or check the network");
    boolean losesMessages = losesMessages();
    for (Connection each : connections.all()) {
      if (!each.isAdmitted() || each.isDraining()) continue;
      if (each.blockedRequest != null || losesMessages && each.session().isSubscribed()) each.closeGracefully();
    }
  }
}
