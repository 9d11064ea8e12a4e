package nokv.runtime.feed;

import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import nokv.api.ChangeBatch;
import org.jspecify.annotations.Nullable;

/*
 * How a stream learns that a batch has not arrived
 *
 * A caller gives up a future by completing it itself (cancel, orTimeout, completeOnTimeout), or by a `get` that ends
 * without a result. It may do so with any stage that it has derived, so these report here too.
 *
 * A batch counts as delivered unless there is such a sign, because `thenCompose` and `allOf` read a future without a
 * trace. The stream asks only at its next call: until then the caller can still come back for the batch.
 */

/** One call for the next batch of a stream. Thread-safe. */
final class Delivery {
  private final Stage<ChangeBatch> result = new Stage<>();
  /** The stages that the caller may have given up. */
  private final Set<Stage<?>> doubtful = ConcurrentHashMap.newKeySet();
  private volatile @Nullable ChangeBatch batch;
  private volatile boolean received;

  CompletableFuture<ChangeBatch> future() {
    return result;
  }

  void complete(ChangeBatch read) {
    batch = read;
    result.complete(read);
  }

  /** Returns true if the call has failed or was given up, so that the next one must return its batch. */
  boolean isAbandoned() {
    return !received && doubtful.stream().anyMatch(Stage::isGivenUp);
  }

  /** Notes a value that the caller has. */
  void onSeen(@Nullable Object value) {
    if (isBatch(value)) received = true;
  }

  /** Compares positions, because the feed of a named map returns a copy with other keys. */
  private boolean isBatch(@Nullable Object value) {
    return value instanceof ChangeBatch seen && batch instanceof ChangeBatch own
        && Arrays.equals(seen.position(), own.position());
  }

  private record Substitute(@Nullable Object value) {}

  private final class Stage<T> extends CompletableFuture<T> {
    // Set before the attempt to complete the stage, which wakes the caller. The attempt may lose to the batch.
    private volatile boolean failed;
    private volatile @Nullable Substitute substitute;
    private volatile boolean waitEnded;

    @SuppressWarnings("ReferenceEquality")
    boolean isGivenUp() {
      if (waitEnded || (failed && isCompletedExceptionally())) return true;
      return substitute instanceof Substitute other && state() == State.SUCCESS && super.resultNow() == other.value();
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      // The caller attaches a further action, so it is waiting again.
      waitEnded = false;
      return new Stage<>();
    }

    @Override
    public boolean complete(T value) {
      if (!isDone() && !isBatch(value)) {
        substitute = new Substitute(value);
        doubtful.add(this);
      }
      return super.complete(value);
    }

    @Override
    public boolean completeExceptionally(Throwable error) {
      beforeFailure();
      return super.completeExceptionally(error);
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
      beforeFailure();
      return super.cancel(mayInterruptIfRunning);
    }

    private void beforeFailure() {
      if (isDone()) return;
      failed = true;
      doubtful.add(this);
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
      try {
        return seen(super.get());
      } catch (InterruptedException e) {
        onWaitEnded();
        throw e;
      }
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
      try {
        return seen(super.get(timeout, unit));
      } catch (InterruptedException | TimeoutException e) {
        onWaitEnded();
        throw e;
      }
    }

    @Override
    public T join() {
      return seen(super.join());
    }

    @Override
    public T getNow(T valueIfAbsent) {
      if (isDone()) return join();
      onWaitEnded();
      return valueIfAbsent;
    }

    @Override
    public T resultNow() {
      return seen(super.resultNow());
    }

    private void onWaitEnded() {
      waitEnded = true;
      doubtful.add(this);
    }

    private T seen(T value) {
      waitEnded = false;
      onSeen(value);
      return value;
    }
  }
}
