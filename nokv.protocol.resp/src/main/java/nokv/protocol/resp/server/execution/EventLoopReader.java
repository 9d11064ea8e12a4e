package nokv.protocol.resp.server.execution;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.spi.fetch.MemoryOnly;

/**
 * Executes reads for the connections of one event loop, on that loop: for a few reads this is cheaper than handing them
 * to another thread. Longer pipelines wait until the loop has read from all its sockets; if several wait, a task on
 * another thread helps. A read that misses the memory, or takes long, moves to a task. Confined to the loop.
 */
final class EventLoopReader {
  /** Number of requests from which on a pipeline is queued for help from another thread. */
  private static final int MIN_SHARED_REQUESTS = 8;

  private final ReadExecutor reads;
  private final Supplier<Call> calls;
  private final Executor io;
  private final Call call;
  /** False on a cluster, where a task that waits needs a time limit. */
  private final boolean hasHelper;
  private final Consumer<Pipeline> elsewhere;
  private final Queue<Pipeline> waiting = new ConcurrentLinkedQueue<>();
  /** True if the loop will execute the waiting pipelines. */
  private boolean scheduled;
  private final AtomicBoolean helperRunning = new AtomicBoolean();

  /**
   * @param calls create calls that see the newest state
   * @param elsewhere executes the rest of a pipeline whose next request takes too long for an event loop
   */
  EventLoopReader(ReadExecutor reads, Supplier<Call> calls, Executor io, boolean hasHelper,
      Consumer<Pipeline> elsewhere) {
    this.reads = reads;
    this.calls = calls;
    this.io = io;
    this.call = calls.get();
    this.hasHelper = hasHelper;
    this.elsewhere = elsewhere;
    call.keys.limit.set(true);
  }

  void execute(Pipeline pipeline) {
    if (pipeline.requests.size() < MIN_SHARED_REQUESTS) {
      MemoryOnly.run(() -> executeShort(pipeline));
      return;
    }
    waiting.add(pipeline);
    if (!scheduled) {
      scheduled = true;
      pipeline.connection.eventLoop().execute(() -> {
        scheduled = false;
        MemoryOnly.run(() -> executeWaiting(call));
      });
    } else if (hasHelper && helperRunning.compareAndSet(false, true)) {
      io.execute(() -> {
        executeWaiting(calls.get());
        helperRunning.set(false);
      });
    }
  }

  private void executeShort(Pipeline pipeline) {
    if (!reads.execute(pipeline, call)) elsewhere.accept(pipeline);
  }

  private void executeWaiting(Call with) {
    for (Pipeline pipeline; (pipeline = waiting.poll()) != null;) {
      if (!reads.execute(pipeline, with, true)) elsewhere.accept(pipeline);
    }
  }
}
