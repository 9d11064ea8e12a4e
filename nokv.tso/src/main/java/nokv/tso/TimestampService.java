package nokv.tso;

import io.grpc.Server;
import io.grpc.ServerCredentials;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ConfigException;
import nokv.net.grpc.GrpcCredentials;
import nokv.runtime.version.PreviousRelease;
import nokv.tso.proto.TimestampRequest;
import nokv.tso.proto.TimestampResponse;
import nokv.tso.proto.TimestampsGrpc;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves a {@link TimestampServer} over gRPC. Requests are answered immediately, on the event loop, unless the server
 * is idle or has to confirm them. The next request of a stream is read when there is room for its response.
 */
final class TimestampService implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.tso");
  private static final int CLOSE_SECONDS = 2;
  private static final int MAX_MESSAGE_BYTES = 1 << 10;
  /** Each handles about 100,000 requests per second, and a request may ask for many timestamps. */
  private static final int LOOPS = 2;

  /**
   * Own event loops, which close with the service: a shared one frees the port only at its next select, so that a
   * service opened again right after {@link #close} would find its address in use.
   */
  private final EventLoopGroup loops;
  private final Server server;

  /**
   * Starts to listen.
   *
   * @param client passes on the requests for servers that other clients cannot reach
   * @throws ConfigException if the address cannot be bound
   */
  TimestampService(String what, String address, GrpcCredentials protection, TimestampServer timestamps,
      TsoClient client) {
    ServerCredentials credentials = protection.serverCredentials("a timestamp server");
    loops = new MultiThreadIoEventLoopGroup(
        LOOPS, new DefaultThreadFactory("nokv-tso", true), NioIoHandler.newFactory());
    try {
      server = NettyServerBuilder.forAddress(socket(address), credentials)
          .bossEventLoopGroup(loops).workerEventLoopGroup(loops).channelType(NioServerSocketChannel.class)
          .intercept(protection.tokenInterceptor(() -> {}))
          .directExecutor().maxInboundMessageSize(MAX_MESSAGE_BYTES)
          .permitKeepAliveTime(1, TimeUnit.SECONDS).permitKeepAliveWithoutCalls(true)
          .addService(new GrpcHandler(timestamps, client)).build().start();
    } catch (IOException e) {
      stopLoops();
      throw new ConfigException(
          what + " " + address + " cannot be bound (" + (e.getCause() == null ? e : e.getCause()).getMessage()
              + "); is another node running? Choose another address, or stop the process that uses this one");
    }
  }

  private static InetSocketAddress socket(String address) {
    int colon = address.lastIndexOf(':');
    return new InetSocketAddress(address.substring(0, colon).replaceAll("[\\[\\]]", ""),
        Integer.parseInt(address.substring(colon + 1)));
  }

  int port() {
    return server.getPort();
  }

  @Override
  public void close() {
    server.shutdownNow();
    try {
      if (!server.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS))
        LOG.warn("streams of the timestamp service did not close within {} s", CLOSE_SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    stopLoops();
  }

  private void stopLoops() {
    loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(CLOSE_SECONDS, TimeUnit.SECONDS);
  }

  private static final class GrpcHandler extends TimestampsGrpc.TimestampsImplBase {
    private final TimestampServer timestamps;
    private final TsoClient client;
    private final AtomicBoolean hasRefused = new AtomicBoolean();

    GrpcHandler(TimestampServer timestamps, TsoClient client) {
      this.timestamps = timestamps;
      this.client = client;
    }

    @Override
    public StreamObserver<TimestampRequest> give(StreamObserver<TimestampResponse> responses) {
      return new RequestStream(timestamps, client, hasRefused, (ServerCallStreamObserver<TimestampResponse>) responses);
    }
  }

  /**
   * The stream of one client. At most one request is in progress, so a response from another thread, after an idle
   * period, a confirmation or a relay, cannot race with others.
   */
  private static final class RequestStream implements StreamObserver<TimestampRequest> {
    private final TimestampServer timestamps;
    private final TsoClient client;
    private final AtomicBoolean hasRefused;
    private final ServerCallStreamObserver<TimestampResponse> responses;
    private volatile boolean awaitingRequest = true;
    private CompletionStage<Void> answer = CompletableFuture.completedFuture(null);

    RequestStream(TimestampServer timestamps, TsoClient client, AtomicBoolean hasRefused,
        ServerCallStreamObserver<TimestampResponse> responses) {
      this.timestamps = timestamps;
      this.client = client;
      this.hasRefused = hasRefused;
      this.responses = responses;
      responses.disableAutoRequest();
      responses.setOnReadyHandler(this::ready);
      // Without a cancel handler, responding to a disconnected client would throw an exception.
      responses.setOnCancelHandler(() -> {});
      responses.request(1);
    }

    private void ready() {
      if (awaitingRequest) return;
      awaitingRequest = true;
      responses.request(1);
    }

    @Override
    public void onNext(TimestampRequest request) {
      awaitingRequest = false;
      if (!request.getMayLag()) {
        // Such a client retries until its deadline, and does not show the reason.
        if (!hasRefused.getAndSet(true)) LOG.warn(PreviousRelease.refusal("a gateway or Java client"));
        responses.onError(
            Status.FAILED_PRECONDITION.withDescription(PreviousRelease.refusal("this client")).asException());
        return;
      }
      int count = request.getCount();
      if (count < 1 || count > TimestampServer.MAX_COUNT) {
        responses.onError(
            Status.INVALID_ARGUMENT.withDescription(
                "count is " + Integer.toUnsignedString(count) + ", expected 1 to " + TimestampServer.MAX_COUNT)
                .asException());
        return;
      }
      CompletionStage<TimestampResponse> taken = timestamps.takeAsync(count).thenApply(
          first -> TimestampResponse.newBuilder().setFirst(first).setTimeMillis(timestamps.millis()).build());
      if (request.getUnreachableCount() > 0) {
        taken = taken.thenCompose(
            own -> own.getFirst() == 0 ? client.relay(request) : CompletableFuture.completedFuture(own));
      }
      answer = taken.thenAccept(response -> {
        responses.onNext(response);
        if (responses.isReady()) ready();
      });
    }

    @Override
    public void onError(Throwable gone) {
      // The client has disconnected; there is no state to clean up.
    }

    @Override
    public void onCompleted() {
      answer.thenRun(responses::onCompleted);
    }
  }
}
