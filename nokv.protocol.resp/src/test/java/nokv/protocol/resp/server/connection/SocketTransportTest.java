package nokv.protocol.resp.server.connection;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.channel.IoHandlerFactory;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.uring.IoUringServerSocketChannel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: the server starts wherever Java runs. Method: handlers that fail as io_uring does with a small ulimit -l. */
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
  @Test
  @Tag("long")
  void eventLoopsEndWithoutCorruptingTheNativeHeap() {
    IntStream.range(0, 10_000).parallel().forEach(round -> {
      var loops = SocketTransport.open(2).loops();
      for (var loop : loops) loop.submit(() -> {}).syncUninterruptibly();
      assertTrue(loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).awaitUninterruptibly(1, TimeUnit.MINUTES));
    });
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
