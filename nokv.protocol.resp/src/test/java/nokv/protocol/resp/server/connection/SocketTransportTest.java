package nokv.protocol.resp.server.connection;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler.Sharable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.uring.IoUringServerSocketChannel;
import java.net.InetAddress;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the server starts wherever Java runs, and its event loops are fair. Method: handlers that fail as io_uring does
 * with a small ulimit -l, and sockets that are never idle.
 */
@Tag("extended")
final class SocketTransportTest {
  @Test
  void aRingThatCannotBeMadeMeansNioWhicheverLoopItIsFor() {
    for (int room = 0; room < 3; room++) {
      var rings = new AtomicInteger(room);
      IoHandlerFactory nio = NioIoHandler.newFactory();
      var transport = SocketTransport.open(3, () -> executor -> {
        if (rings.getAndDecrement() == 0)
          throw new IllegalStateException("failed to allocate memory for io_uring ring");
        return nio.newHandler(executor);
      });
      assertEquals(NioServerSocketChannel.class, transport.channel());
      var _ = transport.loops().shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
  }

  /** Without {@link RingHandler}, the C library aborts the JVM within the first thousand or so. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("long")
  void eventLoopsEndWithoutCorruptingTheNativeHeap(boolean areInUse) {
    IntStream.range(0, 10_000).parallel().forEach(round -> {
      var transport = SocketTransport.open(2);
      for (var loop : transport.loops()) loop.submit(() -> {}).syncUninterruptibly();
      List<Channel> sockets = areInUse ? use(transport) : List.of();
      var end = transport.loops().shutdownGracefully(0, 5, TimeUnit.SECONDS);
      try {
        for (int i = 0; areInUse && i < 20; i++) transport.loops().submit(() -> {}).awaitUninterruptibly(10);
      } catch (RejectedExecutionException e) {
        // The loop has ended.
      }
      assertTrue(end.awaitUninterruptibly(1, TimeUnit.MINUTES));
      for (Channel socket : sockets) assertFalse(socket.isOpen());
    });
  }

  /** Gives the loops operations that are still pending at their end: timeouts, an accept, and reads. */
  private static List<Channel> use(SocketTransport transport) {
    for (var loop : transport.loops()) {
      var _ = loop.schedule(() -> {}, 1, TimeUnit.MINUTES);
    }
    var server = new ServerBootstrap().group(transport.loops()).channel(transport.channel())
        .childHandler(new SlowEcho()).bind(InetAddress.getLoopbackAddress(), 0).syncUninterruptibly().channel();
    return List.of(server, new Bootstrap().group(transport.loops()).channel(transport.clientChannel())
        .handler(new SlowEcho()).connect(server.localAddress()).syncUninterruptibly().channel());
  }

  /** Two sockets on one loop echo a byte to each other, so that the loop always has another event. */
  @Test
  void busySocketsDoNotStarveTasks() throws Exception {
    var transport = SocketTransport.open(1);
    try {
      var echo = new SlowEcho();
      var server = new ServerBootstrap().group(transport.loops()).channel(transport.channel()).childHandler(echo)
          .bind(InetAddress.getLoopbackAddress(), 0).sync().channel();
      new Bootstrap().group(transport.loops()).channel(transport.clientChannel()).handler(echo)
          .connect(server.localAddress()).sync().channel().writeAndFlush(Unpooled.copyBoolean(true)).sync();
      for (int task = 0; task < 100; task++) {
        int reads = echo.readsBeforeTask.take();
        assertTrue(reads <= 2, "a task has waited for " + reads + " reads");
      }
    } finally {
      transport.loops().shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
    }
  }

  /** Each read takes as long as a task may wait, and adds a task. */
  @Sharable
  private static final class SlowEcho extends ChannelInboundHandlerAdapter {
    final BlockingQueue<Integer> readsBeforeTask = new LinkedBlockingQueue<>();
    private int reads;

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) throws InterruptedException {
      TimeUnit.NANOSECONDS.sleep(FairEventLoop.MAX_TASK_DELAY_NANOS);
      int added = ++reads;
      context.executor().execute(() -> readsBeforeTask.add(reads - added));
      var _ = context.writeAndFlush(message);
    }
  }

  @Test
  void ioUringIsUsedWhereItWorksAndNioWhereThereIsNone() {
    var uring = SocketTransport.open(1, NioIoHandler::newFactory);
    assertEquals(IoUringServerSocketChannel.class, uring.channel());
    var nio = SocketTransport.open(1, null);
    assertEquals(NioServerSocketChannel.class, nio.channel());
    var _ = uring.loops().shutdownGracefully(0, 1, TimeUnit.SECONDS);
    var _ = nio.loops().shutdownGracefully(0, 1, TimeUnit.SECONDS);
  }
}
