package nokv.protocol.resp.server.execution;

import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Why a request has left its batch without an effect. The {@link Planner} decides what follows.
 *
 * @param index of the request in its pipeline
 * @param fetch the data that it has missed; null = it has left for another cause
 * @param misses its misses so far, and one more for every {@link #NANOS_PER_MISS} that their attempts took
 */
record Deferral(int index, Cause cause, @Nullable CompletionStage<?> fetch, long misses) {
  private static final long NANOS_PER_MISS = 5_000_000;

  enum Cause {
    MISS,
    MANY_ELEMENTS,
    PREPARATION
  }

  Deferral(int index, Cause cause) {
    this(index, cause, null, 0);
  }

  /**
   * Returns the deferral after a miss.
   *
   * @param last of the same pipeline; null = it has had none
   * @param nanos the time that the attempt took
   */
  static Deferral afterMiss(@Nullable Deferral last, int index, CompletionStage<?> fetch, long nanos) {
    long before = last != null && last.index == index ? last.misses : 0;
    return new Deferral(index, Cause.MISS, fetch, before + 1 + nanos / NANOS_PER_MISS);
  }

  boolean isFetching() {
    return fetch != null && !fetch.toCompletableFuture().isDone();
  }

  /** Returns true if the data could not be read, so that no other request should wait for the next attempt. */
  boolean hasFailed() {
    return fetch != null && fetch.toCompletableFuture().isCompletedExceptionally();
  }
}
