package nokv.spi.txn;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.spi.internal.CallerTrace;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;

/**
 * Utilities for {@link CompletionStage}. The returned stages fail with the original exception, never with a
 * {@link CompletionException} around it.
 */
public final class Stages {
  private Stages() {}

  /**
   * Runs work on an executor.
   *
   * @param executor the executor
   * @param work the work
   * @param <T> type of the result
   * @return completes with the result; fails with {@link ClosedException} if the executor rejects the work
   */
  public static <T extends @Nullable Object> CompletionStage<T> on(Executor executor, Supplier<T> work) {
    var result = new CompletableFuture<T>();
    try {
      executor.execute(() -> {
        try {
          result.complete(work.get());
        } catch (Throwable e) {
          result.completeExceptionally(e);
        }
      });
    } catch (RuntimeException | Error e) {
      result.completeExceptionally(cause(e));
    }
    return result;
  }

  /**
   * Waits for a stage, unless the thread must not wait. Only for blocking methods.
   *
   * <p>An engine waits for its disk reads here. On an event loop this method throws instead, and the read is repeated
   * where it may wait. The engine must pass that exception on.
   *
   * @param stage the stage
   * @param <T> type of the result
   * @return the result
   * @throws RuntimeException the exception of the stage
   */
  public static <T> T await(CompletionStage<T> stage) {
    CompletableFuture<T> result = stage.toCompletableFuture();
    if (!result.isDone()) beforeWait(result);
    try {
      return result.join();
    } catch (CompletionException e) {
      switch (cause(e)) {
        case RuntimeException known -> throw CallerTrace.addTo(known);
        case Error error -> throw error;
        case Throwable other -> throw e;
      }
    }
  }

  /**
   * Like {@link #await(CompletionStage)}, for work that can still be called off. Preview.
   *
   * @param stage the stage
   * @param onInterrupt runs if the thread is interrupted, and may complete the stage. The interrupt stays set
   * @param <T> type of the result
   * @return the result
   */
  public static <T> T await(CompletionStage<T> stage, Runnable onInterrupt) {
    CompletableFuture<T> result = stage.toCompletableFuture();
    if (!result.isDone()) {
      beforeWait(result);
      try {
        result.get();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        onInterrupt.run();
      } catch (ExecutionException _) {
        // Thrown below.
      }
    }
    return await(result);
  }

  private static void beforeWait(CompletableFuture<?> result) {
    try {
      if (MemoryOnly.isActive()) throw new RerunException(RerunException.Reason.REMOTE_MISS, result);
      LoopScope.beforeWait();
    } catch (RuntimeException abandoned) {
      var _ = result.thenAccept(Stages::release);
      throw abandoned;
    }
  }

  /** An abandoned snapshot or transaction would hold old versions for good. */
  private static void release(@Nullable Object result) {
    if (result instanceof Snapshot snapshot) snapshot.close();
    else if (result instanceof Transaction transaction) transaction.close();
  }

  /**
   * Returns a stage with the same result that fails with the original exception. If that stage is cancelled or times
   * out, a snapshot or transaction that arrives later is closed.
   *
   * @param stage the stage
   * @param <T> type of the result
   * @return the stage
   */
  public static <T extends @Nullable Object> CompletionStage<T> plain(CompletionStage<T> stage) {
    var result = new CompletableFuture<T>();
    stage.whenComplete((value, error) -> {
      if (error != null) result.completeExceptionally(cause(error));
      else if (!result.complete(value)) release(value);
    });
    return result;
  }

  /**
   * Returns the original exception. If an executor or timer has rejected a step, the store was closed.
   *
   * @param error an exception of a stage
   * @return its cause if it is a {@link CompletionException}, otherwise {@code error}
   */
  public static Throwable cause(Throwable error) {
    Throwable cause = error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    return cause instanceof RejectedExecutionException ? new ClosedException("the store was closed", cause) : cause;
  }
}
