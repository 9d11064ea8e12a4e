package nokv.raftstore.net;

import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import nokv.api.ConfigException;

/** Serves a {@link StoreEndpoint} over gRPC: passes on requests of clients and messages of other stores. */
public final class GrpcServer implements AutoCloseable {
  private static final int BACKLOG = 1024;
  private static final long KEEPALIVE_SECONDS = 20;
  private static final long LEAST_KEEPALIVE_SECONDS = 5;
  private static final long CLOSE_SECONDS = 5;

  private final Server server;

  /**
   * Starts the server.
   *
   * @param listenAddr {@code host:port}; port 0 = any free port
   * @throws ConfigException if the address cannot be bound, or the certificates cannot be read
   */
  public GrpcServer(GrpcTransport transport, String listenAddr, StoreEndpoint receiver) {
    this(transport, listenAddr, receiver, ReceiveMemory.of(transport.environment.memory()));
  }

  GrpcServer(GrpcTransport transport, String listenAddr, StoreEndpoint receiver, ReceiveMemory memory) {
    int colon = listenAddr.lastIndexOf(':');
    var address = new InetSocketAddress(listenAddr.substring(0, colon),
        Integer.parseInt(listenAddr.substring(colon + 1)));
    var builder = NettyServerBuilder
        .forAddress(address, transport.certificates.credentials.serverCredentials("a store"))
        .bossEventLoopGroup(transport.loops).workerEventLoopGroup(transport.loops)
        .channelType(NioServerSocketChannel.class).directExecutor().withOption(ChannelOption.SO_BACKLOG, BACKLOG)
        .withOption(ChannelOption.SO_REUSEADDR, true)
        .withChildOption(ChannelOption.TCP_NODELAY, true).flowControlWindow(GrpcTransport.WINDOW_BYTES)
        .maxInboundMessageSize(memory.maxMessageBytes())
        .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
        .permitKeepAliveTime(LEAST_KEEPALIVE_SECONDS, TimeUnit.SECONDS).permitKeepAliveWithoutCalls(true)
        .addService(new KvService(transport, receiver, memory))
        .addService(new RaftService(transport, receiver, memory)).intercept(new RequestSize());
    builder.intercept(transport.certificates.credentials.tokenInterceptor(() -> transport.metrics.refused().inc()));
    try {
      server = builder.build().start();
    } catch (IOException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new ConfigException(
          "the address " + listenAddr + " of the store cannot be bound: " + cause.getMessage()
              + "; stop the process that uses it, or choose another address",
          e);
    }
  }

  public int port() {
    return server.getPort();
  }

  /** Stops the server and breaks all open streams. */
  @Override
  public void close() {
    server.shutdownNow();
    try {
      server.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
