package nokv.simulation.world;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.util.concurrent.AbstractScheduledEventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.MockTicker;
import io.netty.util.concurrent.ScheduledFuture;
import io.netty.util.concurrent.Ticker;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Netty's event loop as tasks of a simulated process, in order and in simulated time. Ends with the process. */
public final class SimulatedEventLoop extends AbstractScheduledEventExecutor implements EventLoop {
  final SimulatedProcess process;
  private final Executor thread;
  private final long startNanos;
  private final MockTicker ticker = Ticker.newMockTicker();
  private Thread running;

  public SimulatedEventLoop(SimulatedProcess process, Fiber.Kind kind) {
    this.process = process;
    thread = process.pool(kind, 1);
    startNanos = process.clock.nanos();
  }

  /**
   * Netty keeps a resolver for each loop until the loop terminates, and so would keep every history in the heap. The
   * loops of other running histories get new resolvers, which changes none of their events.
   */
  static void forgetResolvers() {
    DefaultAddressResolverGroup.INSTANCE.close();
  }

  @Override
  public void execute(Runnable task) {
    thread.execute(() -> {
      running = Thread.currentThread();
      task.run();
      running = null;
    });
  }

  @Override
  public boolean inEventLoop(Thread thread) {
    return thread.equals(running);
  }

  @Override
  public Ticker ticker() {
    ticker.advance(process.clock.nanos() - startNanos - ticker.nanoTime(), TimeUnit.NANOSECONDS);
    return ticker;
  }

  @Override
  public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
    process.schedule(Duration.ofNanos(unit.toNanos(delay)), () -> execute(() -> {
      for (Runnable due; (due = pollScheduledTask()) != null;) due.run();
    }));
    return super.schedule(task, delay, unit);
  }

  @Override
  public ChannelFuture register(Channel channel) {
    return register(new DefaultChannelPromise(channel, this));
  }

  @Override
  public ChannelFuture register(ChannelPromise promise) {
    promise.channel().unsafe().register(this, promise);
    return promise;
  }

  @Override
  @SuppressWarnings("deprecation")
  public ChannelFuture register(Channel channel, ChannelPromise promise) {
    return register(promise);
  }

  @Override
  public EventLoopGroup parent() {
    return this;
  }

  @Override
  public EventLoop next() {
    return this;
  }

  @Override
  public Future<?> shutdownGracefully(long quietPeriod, long timeout, TimeUnit unit) {
    return terminationFuture();
  }

  @Override
  public Future<?> terminationFuture() {
    return newPromise();
  }

  @Override
  @SuppressWarnings("deprecation")
  public void shutdown() {}

  @Override
  public boolean isShuttingDown() {
    return false;
  }

  @Override
  public boolean isShutdown() {
    return false;
  }

  @Override
  public boolean isTerminated() {
    return false;
  }

  @Override
  public boolean awaitTermination(long timeout, TimeUnit unit) {
    return false;
  }
}
