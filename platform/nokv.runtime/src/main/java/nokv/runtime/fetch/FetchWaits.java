package nokv.runtime.fetch;

import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Tells a task when its reads wait for a disk or another process, so that it can account for that time. It is a scope
 * for the same reason as {@link MemoryOnly}, and has no effect on the reads.
 *
 * @param before runs on the task before each wait
 * @param after runs on the task after each wait
 */
public record FetchWaits(Runnable before, Runnable after) {
  private static final ScopedValue<FetchWaits> CURRENT = ScopedValue.newInstance();

  /** Runs work on this thread, and observes its waits. */
  public <T extends @Nullable Object> T observe(Supplier<T> work) {
    return ScopedValue.where(CURRENT, this).call(work::get);
  }

  /** Waits for the answer to a read, like {@link Stages#await}. */
  public static <T> T await(CompletionStage<T> read) {
    return read.toCompletableFuture().isDone() ? Stages.await(read) : await(() -> Stages.await(read));
  }

  /** Runs the wait of a read. */
  public static <T extends @Nullable Object> T await(Supplier<T> wait) {
    if (!CURRENT.isBound()) return wait.get();
    FetchWaits waits = CURRENT.get();
    waits.before.run();
    try {
      return wait.get();
    } finally {
      waits.after.run();
    }
  }
}
