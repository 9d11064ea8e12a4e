package nokv.raftstore.txn.server;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.LoopScope;
import nokv.spi.txn.Stages;

/**
 * Chooses the thread that evaluates a command. Short work runs in {@link MemoryOnly} on a thread that other commands
 * share. After a miss it runs again in an I/O task, which may wait for the disk, as long work does from the start.
 * Thread-safe.
 */
final class Evaluator {
  /** How long a command takes if its data are in memory. */
  enum Cost {
    /** Less than a change of thread. */
    BRIEF,
    /** Short enough for the thread of a client in this process, but not for an event loop of the network. */
    BOUNDED,
    LONG
  }

  private final Executor io;
  private final InlineExecutor inline;

  Evaluator(Executor tasks, Executor io) {
    this.io = io;
    inline = new InlineExecutor(tasks, io);
  }

  /**
   * @param prefetch begins to load in parallel what the work would read one after the other
   * @param work must be safe to repeat
   */
  <T> CompletionStage<T> run(Cost cost, Runnable prefetch, Supplier<T> work) {
    if (cost == Cost.LONG) return inTask(prefetch, work);
    Executor first = LoopScope.isActive() || MemoryOnly.isActive() ? Runnable::run : cost == Cost.BRIEF ? inline : io;
    return Stages.on(first, () -> MemoryOnly.call(work)).exceptionallyCompose(
        error -> error instanceof RerunException ? inTask(prefetch, work) : CompletableFuture.failedFuture(error));
  }

  private <T> CompletionStage<T> inTask(Runnable prefetch, Supplier<T> work) {
    return Stages.on(io, () -> {
      prefetch.run();
      return work.get();
    });
  }
}
