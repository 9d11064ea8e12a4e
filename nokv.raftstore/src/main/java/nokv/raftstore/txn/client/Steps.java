package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.ToLongFunction;
import nokv.runtime.commit.BatchWriter;

/** Divides long work into requests that each occupy a region only briefly, and sends them one after the other. */
final class Steps {
  private static final int MAX_ITEMS = 2048;

  private Steps() {}

  /** Divides items into steps, in their order. */
  static <T> List<List<T>> divide(List<T> items, ToLongFunction<T> size) {
    return divide(items, size, BatchWriter.SMALL_COMMIT_BYTES);
  }

  /** @param maxBytes limit of a step, which only a single item exceeds */
  static <T> List<List<T>> divide(List<T> items, ToLongFunction<T> size, long maxBytes) {
    var steps = new ArrayList<List<T>>();
    for (int from = 0; from < items.size();) {
      long bytes = size.applyAsLong(items.get(from));
      int to = from + 1;
      for (; to < items.size() && to - from < MAX_ITEMS; to++) {
        bytes += size.applyAsLong(items.get(to));
        if (bytes > maxBytes) break;
      }
      steps.add(items.subList(from, to));
      from = to;
    }
    return steps;
  }

  /** Runs each step when the one before has succeeded. Each further step has a time limit of its own. */
  static <S> CompletionStage<?> run(Operation first, List<S> steps, BiFunction<Operation, S, CompletionStage<?>> work) {
    if (steps.isEmpty()) return CompletableFuture.completedFuture(true);
    CompletionStage<?> done = work.apply(first, steps.getFirst());
    for (S step : steps.subList(1, steps.size())) done = done.thenCompose(_ -> work.apply(first.renewed(), step));
    return done;
  }
}
