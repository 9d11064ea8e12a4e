package nokv.runtime.assembly;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the callbacks of an application off the threads that a store needs, such as the event loop of a connection or
 * the writer of the log. A callback that blocked there would wait for itself, and stop all other calls. Thread-safe.
 *
 * @param executor runs each task on a thread that may block
 */
record Callbacks(Executor executor) {
  /**
   * Returns a stage with the same outcome, whose actions may block. Cancelling it does not affect the store's work, but
   * closes a snapshot or transaction that arrives later.
   */
  <T extends @Nullable Object> CompletionStage<T> isolate(CompletionStage<T> stage) {
    CompletableFuture<T> source = stage.toCompletableFuture();
    // Its actions run on the thread that adds them.
    if (source.isDone()) return stage;
    // The result has the source's class, so that a stream of changes notices if the application cancels it.
    CompletableFuture<T> result = source.newIncompleteFuture();
    var _ = source.whenComplete((value, error) -> execute(() -> {
      if (error != null) result.completeExceptionally(Stages.cause(error));
      else if (!result.complete(value)) release(value);
    }));
    return result;
  }

  /** Runs a task on another thread, or on this one if the store is closed. */
  void execute(Runnable completion) {
    try {
      executor.execute(completion);
    } catch (RejectedExecutionException closed) {
      // Calls of a closed store fail at once, so none can wait for this thread.
      completion.run();
    }
  }

  private static void release(@Nullable Object unwanted) {
    if (unwanted instanceof Snapshot snapshot) snapshot.close();
    else if (unwanted instanceof Transaction transaction) transaction.close();
  }
}
