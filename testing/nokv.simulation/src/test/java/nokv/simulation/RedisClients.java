package nokv.simulation;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import nokv.history.RedisHistory;
import nokv.history.RedisHistoryClient;
import nokv.history.RedisHistoryClient.Role;
import nokv.protocol.resp.RespFrontendProvider;
import nokv.runtime.Node;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedEventLoop;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.SimulatedSocket;
import nokv.simulation.world.World;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;

/**
 * The clients of the Redis fronts of a history. They must see one Redis, and an error means "not executed" unless it
 * says otherwise.
 */
final class RedisClients {
  private static final int PAIRS = 18;
  private static final int LONGEST_PIPELINE = 6;
  private static final List<Role> ROLES = List.of(Role.READER, Role.WRITER, Role.SCRIPTER);

  private final RedisHistory history = new RedisHistory(PAIRS);
  private final World world;
  private final Tally tally;
  private final List<Integer> hosts;
  private final long longestThoughtNanos;
  private final SimulatedEventLoop clientLoop;
  private final List<Client> clients = new ArrayList<>();

  /**
   * @param outside runs the clients
   * @param hosts each gets a client of every role, for each time that it is listed
   */
  RedisClients(SimulatedProcess outside, Tally tally, List<Integer> hosts, long longestThoughtNanos) {
    world = outside.world;
    this.tally = tally;
    this.hosts = hosts;
    this.longestThoughtNanos = longestThoughtNanos;
    clientLoop = new SimulatedEventLoop(outside, Fiber.Kind.EVENT_LOOP);
    for (Role role : ROLES) for (int host : hosts) clients.add(new Client(host, role));
  }

  /** Opens a front in a process that has started, if its host has clients. Returns true if it has. */
  boolean onStarted(SimulatedProcess process, Node node) {
    if (!hosts.contains(process.host)) return false;
    Environment environment = process.environment(true);
    NodeConfig config = node.config().with("resp", "listen_addr", "127.0.0.1:" + process.host);
    var provider = new RespFrontendProvider();
    environment.io()
        .execute(() -> provider.open(environment, config.options(provider), config, node.store(), Map::of));
    return true;
  }

  /** Completes when all clients have their replies, and then every front has read all keys. */
  CompletableFuture<Void> finish() {
    for (Client client : clients) client.stopped = true;
    return endOf(clients)
        .thenCompose(stopped -> endOf(hosts.stream().distinct().map(host -> new Client(host, Role.AUDITOR)).toList()));
  }

  /** Checks all replies, after {@link #finish}. */
  void check() {
    String violation = history.violation(error -> error.contains("cannot READ") && error.contains("simulated error"));
    if (violation != null) world.fail(violation);
    tally.probes[Probe.REDIS_CLIENTS_SERVED.ordinal()]++;
  }

  private static CompletableFuture<Void> endOf(List<Client> some) {
    return CompletableFuture.allOf(some.stream().map(client -> client.ended).toArray(CompletableFuture<?>[]::new));
  }

  /** Has no time limit, so a request that a living front never answers fails the run. */
  private final class Client {
    final int front;
    final CompletableFuture<Void> ended = new CompletableFuture<>();
    boolean stopped;
    private final RedisHistoryClient commands;

    Client(int front, Role role) {
      this.front = front;
      commands = new RedisHistoryClient(history, role, LONGEST_PIPELINE, world.random);
      later(this::connect);
    }

    private void later(Runnable action) {
      var _ = clientLoop.schedule(() -> {
        if (stopped || commands.isDone()) ended.complete(null);
        else action.run();
      }, world.random.nextLong(longestThoughtNanos), TimeUnit.NANOSECONDS);
    }

    private void connect() {
      var _ = new Bootstrap().group(clientLoop).channel(SimulatedSocket.class).disableResolver()
          .handler(new Handler()).connect(SimulatedSocket.address(front)).addListener(done -> {
            if (!done.isSuccess()) later(this::connect);
          });
    }

    private final class Handler extends SimpleChannelInboundHandler<ByteBuf> {
      @Override
      public void channelActive(ChannelHandlerContext context) {
        later(() -> send(context));
      }

      private void send(ChannelHandlerContext context) {
        if (!context.channel().isActive()) return;
        var _ = context.writeAndFlush(Unpooled.copiedBuffer(commands.nextPipeline(), ISO_8859_1));
      }

      @Override
      protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) {
        if (!bytes.isReadable()) return;
        String replies = bytes.toString(ISO_8859_1);
        world.detail("redis " + front, replies.replace("\r\n", " "));
        commands.receive(replies);
        if (commands.isWaiting()) return;
        tally.operations++;
        later(() -> send(context));
      }

      @Override
      public void channelInactive(ChannelHandlerContext context) {
        commands.onDisconnected();
        later(Client.this::connect);
      }

      @Override
      public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        world.fail("a Redis client fails: " + cause, cause);
      }
    }
  }
}
