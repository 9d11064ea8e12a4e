package nokv.raftstore.net;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executor;
import nokv.runtime.access.Security;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedProcess;
import nokv.spi.Environment;
import nokv.spi.Timer;
import nokv.spi.txn.LoopScope;
import org.jspecify.annotations.Nullable;

/** Hides the product's class of this name: the event loops of a process, as simulated threads. */
public final class GrpcTransport implements Executor, AutoCloseable {
  final SimulatedProcess process = SimulatedProcess.current();
  private final Executor loops;

  public GrpcTransport(Environment environment, Security security, int threads) {
    loops = process.pool(Fiber.Kind.EVENT_LOOP, threads);
  }

  @Override
  public void execute(Runnable work) {
    LoopScope.defer(() -> executeOnLoop(work));
  }

  void executeOnLoop(Runnable work) {
    loops.execute(work);
  }

  public Timer.Cancellable schedule(Duration delay, Runnable work) {
    return process.schedule(delay, () -> loops.execute(work));
  }

  public Map<String, Object> stats() {
    return Map.of();
  }

  public @Nullable String certificateProblem(boolean server) {
    return null;
  }

  @Override
  public void close() {}
}
