package nokv.protocol.resp.server.execution;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;

/**
 * Executes reads for the connections of one event loop, on that loop: for a few reads this is cheaper than handing them
 * to another thread. Longer pipelines wait until the loop has read from all its sockets; if several wait, a task on
 * another thread helps. A single request that misses the memory runs here again when its data have come. Other reads
 * that miss, and those that take long, move to a task. Confined to the loop.
 */
final class EventLoopReader {
  /** Number of requests from which on a pipeline is queued for help from another thread. */
  private static final int MIN_SHARED_REQUESTS = 8;
  /** Index, block and value. A request that needs more would repeat too much, and may never fit into the cache. */
  static final int MAX_MISSES = 3;

  private final ReadExecutor reads;
  private final Supplier<Call> calls;
  private final Executor io;
  private final Call call;
  private final StoreLocation location;
  private final BiConsumer<Pipeline, RerunException> elsewhere;
  private final Queue<Pipeline> waiting = new ConcurrentLinkedQueue<>();
  /** True if the loop will execute the waiting pipelines. */
  private boolean scheduled;
  private final AtomicBoolean helperRunning = new AtomicBoolean();

  /**
   * @param calls create calls that see the newest state
   * @param elsewhere executes the rest of a pipeline whose next request cannot run here, for the given reason
   */
  EventLoopReader(ReadExecutor reads, Supplier<Call> calls, Executor io, StoreLocation location,
      BiConsumer<Pipeline, RerunException> elsewhere) {
    this.reads = reads;
    this.calls = calls;
    this.io = io;
    this.call = calls.get();
    this.location = location;
    this.elsewhere = elsewhere;
    call.keys.limit.begin(Plan.LOOP);
  }

  void execute(Pipeline pipeline) {
    if (pipeline.requests.size() < MIN_SHARED_REQUESTS) {
      executeShort(pipeline, pipeline.requests.size() == 1 ? MAX_MISSES : 0);
      return;
    }
    waiting.add(pipeline);
    if (!scheduled) {
      scheduled = true;
      pipeline.connection.eventLoop().execute(reads.guard(() -> {
        scheduled = false;
        MemoryOnly.run(this::executeWaiting);
      }));
    } else if (helperRunning.compareAndSet(false, true)) {
      io.execute(() -> {
        Call own = calls.get();
        for (Pipeline next; (next = waiting.poll()) != null;) location.read(reads, next, own);
        helperRunning.set(false);
      });
    }
  }

  private void executeShort(Pipeline pipeline, int missesLeft) {
    RerunException obstacle = MemoryOnly.call(() -> reads.attempt(pipeline, call, false));
    if (obstacle != null && obstacle.fillsCache() && missesLeft > 0) {
      obstacle.fetch().whenComplete((data, failure) -> repeat(pipeline, missesLeft - 1));
    } else if (obstacle != null) {
      elsewhere.accept(pipeline, obstacle);
    }
  }

  /** Thread-safe. */
  private void repeat(Pipeline pipeline, int missesLeft) {
    try {
      pipeline.connection.eventLoop().execute(pipeline.connection.guard(() -> executeShort(pipeline, missesLeft)));
    } catch (RejectedExecutionException e) { // the server has stopped
      pipeline.connection.onExecuted(pipeline);
    }
  }

  private void executeWaiting() {
    for (Pipeline pipeline; (pipeline = waiting.poll()) != null;) {
      if (reads.attempt(pipeline, call, true) instanceof RerunException obstacle) elsewhere.accept(pipeline, obstacle);
    }
  }
}
