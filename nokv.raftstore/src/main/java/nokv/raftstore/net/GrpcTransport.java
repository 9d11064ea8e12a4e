package nokv.raftstore.net;

import io.grpc.CallCredentials;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import nokv.net.grpc.HostResolver;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.OwnMetrics;
import nokv.spi.Timer;
import nokv.spi.txn.LoopScope;
import org.jspecify.annotations.Nullable;

/**
 * The resources that all gRPC connections of a process share: event loops, security settings and metrics. All callbacks
 * of a connection run on its event loop, so they must not block. Close networks and servers before the transport.
 */
public final class GrpcTransport implements Executor, AutoCloseable {
  /** Largest size of a request. */
  static final int REQUEST_BYTES = 64 << 20;
  /**
   * Largest size of an incoming message. A raft entry or a response may contain a request of maximum size plus some
   * overhead. Senders refuse larger messages, because these would break the stream for all others.
   */
  static final int MESSAGE_BYTES = 2 * REQUEST_BYTES;
  /** Largest answer that is sent with others. More than a page of a scan. */
  static final int SHARED_ANSWER_BYTES = 2 << 20;
  static final int WINDOW_BYTES = 4 << 20;
  private static final int CONNECT_MILLIS = 1_000;
  /** The minimum that gRPC allows. */
  private static final long KEEPALIVE_SECONDS = 10;
  private static final long KEEPALIVE_TIMEOUT_SECONDS = 5;
  /** A ping waits behind up to {@link #WINDOW_BYTES}, which takes this long at 200 KB/s. */
  private static final long LARGE_KEEPALIVE_TIMEOUT_SECONDS = 20;
  private static final long CLOSE_SECONDS = 5;
  private static final long IDLE_SECONDS = 10;

  final Environment environment;
  final Security security;
  final CertificateVerifier certificates;
  final TransportMetrics metrics;
  /** Metrics with the label {@code store}. */
  final OwnMetrics storeMetrics;
  /** Credentials attached to calls; null = none. */
  final @Nullable CallCredentials credentials;
  final EventLoopGroup loops;
  private final Set<ManagedChannel> channels = ConcurrentHashMap.newKeySet();

  /**
   * @param threads number of event loops; one handles about 100,000 small messages per second
   */
  public GrpcTransport(Environment environment, Security security, int threads) {
    this.environment = environment;
    this.security = security;
    certificates = new CertificateVerifier(environment, security);
    credentials = certificates.credentials.callCredentials();
    metrics = new TransportMetrics(environment.metrics());
    storeMetrics = new OwnMetrics(environment.metrics());
    loops = new MultiThreadIoEventLoopGroup(
        threads, new DefaultThreadFactory("nokv-grpc", true), NioIoHandler.newFactory());
  }

  /** Returns the event loop that the current thread belongs to. */
  EventLoop currentLoop() {
    return Objects.requireNonNull(currentLoopOrNull(), "not on an event loop of this transport");
  }

  private @Nullable EventLoop currentLoopOrNull() {
    for (EventExecutor loop : loops) if (loop.inEventLoop()) return (EventLoop) loop;
    return null;
  }

  /**
   * Runs short work that follows from a message. On an event loop, the work runs on the same loop after the messages
   * read so far, which batches it and avoids a thread switch. That of other threads runs on an event loop, too,
   * where its messages need no further thread.
   */
  @Override
  public void execute(Runnable work) {
    Executor here = currentLoopOrNull();
    if (here != null) here.execute(work);
    else LoopScope.defer(() -> executeOnLoop(work));
  }

  /** Runs short work on an event loop or, if these have ended, on this thread. */
  void executeOnLoop(Runnable work) {
    try {
      loops.next().execute(work);
    } catch (RejectedExecutionException e) {
      work.run();
    }
  }

  /** Runs short work on an event loop after a delay. That wakes one thread; a timer whose task sends wakes three. */
  public Timer.Cancellable schedule(Duration delay, Runnable work) {
    EventLoop here = currentLoopOrNull();
    EventLoop loop = here == null ? loops.next() : here;
    // As a task of its own, because the exception of a scheduled one is not logged.
    Future<?> scheduled = loop.schedule(() -> loop.execute(work), delay.toNanos(), TimeUnit.NANOSECONDS);
    return () -> scheduled.cancel(false);
  }

  /**
   * Opens a connection that the caller has to shut down.
   *
   * @param address {@code host:port}
   */
  ManagedChannel connectionTo(String address, EventLoop loop) {
    return opened(builder(address, loop));
  }

  /** Opens a connection for large messages, which is closed while there are none. The caller has to shut it down. */
  ManagedChannel largeConnectionTo(String address, EventLoop loop) {
    return opened(builder(address, loop).idleTimeout(IDLE_SECONDS, TimeUnit.SECONDS)
        .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
        .keepAliveTimeout(LARGE_KEEPALIVE_TIMEOUT_SECONDS, TimeUnit.SECONDS));
  }

  /** Opens a connection for the transfer of one snapshot. */
  ManagedChannel bulkConnectionTo(String address) {
    return opened(
        builder(address, loops.next()).keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
            .keepAliveTimeout(KEEPALIVE_TIMEOUT_SECONDS, TimeUnit.SECONDS));
  }

  private ManagedChannel opened(NettyChannelBuilder builder) {
    channels.removeIf(ManagedChannel::isTerminated);
    var channel = builder.build();
    channels.add(channel);
    return channel;
  }

  /**
   * Creates a channel builder without proxy support: the JVM's proxy settings ({@code https.proxyHost}) are meant for
   * external connections, while the stores of a cluster reach each other directly.
   */
  private NettyChannelBuilder builder(String address, EventLoop loop) {
    return HostResolver.channel(address, certificates.credentials.channelCredentials(), environment.syncs())
        .eventLoopGroup(loop).channelType(NioSocketChannel.class).directExecutor()
        .offloadExecutor(environment.io()).withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
        .withOption(ChannelOption.TCP_NODELAY, true)
        .flowControlWindow(WINDOW_BYTES).maxInboundMessageSize(MESSAGE_BYTES).disableRetry();
  }

  /** Returns the metrics by name: {@code streams}, {@code bytes}, {@code drops} ... */
  public Map<String, Object> stats() {
    return metrics.asMap();
  }

  /**
   * Returns the reason why other processes refuse the certificate of this one, or null if it is valid or not needed.
   *
   * @param server true if other processes connect to this one
   */
  public @Nullable String certificateProblem(boolean server) {
    return server || security.clientCertificates() ? certificates.ownProblem() : null;
  }

  @Override
  public void close() {
    certificates.close();
    storeMetrics.close();
    // Channels that are shutting down still run tasks on their loops.
    try {
      for (var channel : channels) channel.shutdownNow().awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(CLOSE_SECONDS, TimeUnit.SECONDS);
  }
}
