package nokv.protocol.resp.server.connection;

import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.IoRegistration;
import io.netty.channel.uring.IoUringIoHandler;

/**
 * Netty's handler for io_uring, prepared for its end only once. An event loop of Netty 4.2.21 does that twice, and then
 * now and then corrupts the native heap, which aborts the process. Once is enough, because a loop that is shutting down
 * accepts no more channels. {@code SocketTransportTest} shows if a later version still needs this class.
 *
 * <p>The handler also lets its {@link FairEventLoop} run tasks between the events of sockets.
 */
final class RingHandler implements IoHandler {
  private final IoHandler handler;
  private final FairEventLoop loop;
  private boolean prepared;

  private RingHandler(IoHandler handler, FairEventLoop loop) {
    this.handler = handler;
    this.loop = loop;
  }

  static IoHandlerFactory newFactory() {
    IoHandlerFactory rings = IoUringIoHandler.newFactory();
    return executor -> new RingHandler(rings.newHandler(executor), (FairEventLoop) executor);
  }

  @Override
  public void prepareToDestroy() {
    if (prepared) return;
    prepared = true;
    handler.prepareToDestroy();
  }

  @Override
  public void initialize() {
    handler.initialize();
  }

  @Override
  public int run(IoHandlerContext context) {
    return handler.run(context);
  }

  @Override
  public void destroy() {
    handler.destroy();
  }

  @Override
  public IoRegistration register(IoHandle handle) throws Exception {
    return handler.register(loop.yieldingToTasks(handle));
  }

  @Override
  public void wakeup() {
    handler.wakeup();
  }

  @Override
  public boolean isCompatible(Class<? extends IoHandle> handleType) {
    return handler.isCompatible(handleType);
  }
}
