package nokv.protocol.resp.server.connection;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.ServerSocketChannel;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.uring.IoUring;
import io.netty.channel.uring.IoUringServerSocketChannel;
import io.netty.channel.uring.IoUringSocketChannel;
import io.netty.handler.ssl.SslContext;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.InetSocketAddress;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import nokv.protocol.resp.settings.RespOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The event loops and their transport: io_uring if it works, otherwise {@code java.nio}. With io_uring one system call
 * serves the reads and writes of many connections instead of one each, and system calls are most of the cost of a small
 * request. Only Linux has it, and containers often forbid it. It can also be available and still fail: older kernels
 * count its rings as locked memory, and {@code ulimit -l} may leave room for fewer rings than there are event loops.
 */
public record SocketTransport(EventLoopGroup loops, Class<? extends ServerSocketChannel> channel) {
  private static final Logger LOG = LoggerFactory.getLogger(SocketTransport.class);
  private static final int BACKLOG = 1024;
  /** Includes the wait in the {@link HandshakeQueue}. */
  private static final long HANDSHAKE_MILLIS = 30_000;

  /** Starts the event loops. */
  public static SocketTransport open(int threads) {
    return open(threads, IoUring.isAvailable() ? RingHandler::newFactory : null);
  }

  /**
   * Starts the event loops.
   *
   * @param rings creates the handlers for io_uring; null = not available
   */
  public static SocketTransport open(int threads, @Nullable Supplier<IoHandlerFactory> rings) {
    if (rings != null) {
      try {
        return new SocketTransport(loops(threads, rings.get()), IoUringServerSocketChannel.class);
      } catch (RuntimeException e) {
        Throwable cause = e.getCause() == null ? e : e.getCause();
        LOG.warn("the Redis server uses java.nio, because io_uring fails: {}", cause.getMessage());
      }
    }
    return new SocketTransport(loops(threads, NioIoHandler.newFactory()), NioServerSocketChannel.class);
  }

  /**
   * Opens the listening socket of {@code resp.listen_addr}. It accepts connections once its auto-read is set.
   *
   * @param source names the config in errors
   * @throws ConfigException if the address cannot be bound; the event loops are stopped then
   */
  public Channel listen(String source, FileDescriptorLimit descriptors, ConnectionContext context) {
    return listen(source, descriptors, context, context.options().host(), context.options().port(), false);
  }

  /** Like {@link #listen}, for {@code resp.sentinel_addr}. Returns null if that is unset. */
  public @Nullable Channel listenAsSentinel(String source, FileDescriptorLimit descriptors, ConnectionContext context) {
    String address = context.options().sentinelAddress();
    if (address.isEmpty()) return null;
    int colon = address.lastIndexOf(':');
    int port = Integer.parseInt(address.substring(colon + 1));
    return listen(source, descriptors, context, address.substring(0, colon), port, true);
  }

  private Channel listen(String source, FileDescriptorLimit descriptors, ConnectionContext context, String host,
      int port, boolean sentinel) {
    RespOptions options = context.options();
    var handshakes = new ConcurrentHashMap<EventLoop, HandshakeQueue>();
    var bootstrap = new ServerBootstrap().group(loops).channel(channel)
        .option(ChannelOption.SO_BACKLOG, BACKLOG)
        .option(ChannelOption.SO_REUSEADDR, true)
        .option(ChannelOption.AUTO_READ, false)
        .handler(descriptors)
        .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
        .childOption(ChannelOption.TCP_NODELAY, true)
        .childOption(ChannelOption.SO_KEEPALIVE, true)
        .childHandler(new ChannelInitializer<Channel>() {
          @Override
          protected void initChannel(Channel accepted) {
            if (options.tls() instanceof SslContext tls) {
              var handler = tls.newHandler(accepted.alloc());
              handler.setHandshakeTimeoutMillis(HANDSHAKE_MILLIS);
              var queue = handshakes.computeIfAbsent(accepted.eventLoop(),
                  loop -> new HandshakeQueue(loop, context.clock()));
              accepted.pipeline().addLast(queue.newGate(), handler);
            }
            accepted.pipeline().addLast(new Connection(context, sentinel));
          }
        });
    var bound = bootstrap.bind(new InetSocketAddress(host, port)).awaitUninterruptibly();
    if (!bound.isSuccess()) {
      var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
      throw new ConfigException(
          source + (sentinel ? ": resp.sentinel_addr " : ": resp.listen_addr ") + host + ":" + port
              + " cannot be bound: " + bound.cause().getMessage()
              + "; stop the process that uses it, or choose another address",
          bound.cause());
    }
    return bound.channel();
  }

  /** Returns the type of the channels that connect to another server on these event loops. */
  public Class<? extends SocketChannel> clientChannel() {
    return channel == IoUringServerSocketChannel.class ? IoUringSocketChannel.class : NioSocketChannel.class;
  }

  private static EventLoopGroup loops(int threads, IoHandlerFactory handlers) {
    return FairEventLoop.newGroup(threads, new DefaultThreadFactory("nokv-resp", true), handlers);
  }
}
