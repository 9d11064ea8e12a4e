package nokv.protocol.resp.server.execution;

import java.util.concurrent.CompletionStage;
import nokv.spi.fetch.MissException;
import org.jspecify.annotations.Nullable;

/**
 * Why a request has left its batch without an effect.
 *
 * @param index of the request in its pipeline
 * @param fetch the data that the request waits for; null = it runs alone, where it may wait and take long
 * @param cost of its misses so far: one for each, and one for every {@link #COST_NANOS} that they took
 */
record Deferral(int index, @Nullable CompletionStage<?> fetch, long cost) {
  private static final long COST_NANOS = 5_000_000;
  /** Enough for index, block and value of both a key and one of its elements. */
  private static final int MAX_COST = 8;
  /** Higher, because a script that waits holds other clients. */
  private static final int MAX_SCRIPT_COST = 64;

  /** Returns the deferral of a request that works on many elements. */
  static Deferral large(int index) {
    return new Deferral(index, null, 0);
  }

  /**
   * Returns the deferral after a miss. A request that keeps missing runs alone, so it ends with a cache of any size.
   *
   * @param nanos the time that the attempt took
   */
  static Deferral afterMiss(PipelineSlice slice, int index, MissException miss, long nanos) {
    long before = slice.deferral instanceof Deferral last && last.index == index ? last.cost : 0;
    long cost = before + 1 + nanos / COST_NANOS;
    boolean script = slice.pipeline.requests.get(index).runsScript();
    return new Deferral(index, cost > (script ? MAX_SCRIPT_COST : MAX_COST) ? null : miss.fetch(), cost);
  }

  boolean isLarge() {
    return cost == 0;
  }

  /** Returns true if the request must not be executed in a shared batch now. */
  boolean isPending() {
    return fetch == null || !fetch.toCompletableFuture().isDone();
  }
}
