package nokv.runtime.assembly;

import com.codahale.metrics.LockFreeExponentiallyDecayingReservoir;
import com.codahale.metrics.Timer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.HistogramTimer;
import org.jspecify.annotations.Nullable;

/** Measures one kind of call until its outcome, also if that is a failure. Thread-safe. */
final class CallTimer {
  private final Clock clock;
  private final Timer timer;

  CallTimer(Environment environment, String name) {
    clock = environment.clock();
    // All threads of the application update it.
    timer = environment.metrics().timer(name,
        () -> new HistogramTimer(LockFreeExponentiallyDecayingReservoir.builder().build()));
  }

  <T extends @Nullable Object> T time(Supplier<T> call) {
    long start = clock.nanos();
    try {
      return call.get();
    } finally {
      stop(start);
    }
  }

  /** The result has the same value or exception as the call. Its callbacks are not part of the time. */
  <T extends @Nullable Object> CompletionStage<T> timeAsync(Supplier<CompletionStage<T>> call) {
    long start = clock.nanos();
    CompletionStage<T> stage = call.get();
    CompletableFuture<T> result = stage.toCompletableFuture().newIncompleteFuture();
    var _ = stage.whenComplete((value, failure) -> {
      try {
        stop(start);
      } finally {
        if (failure == null) result.complete(value);
        else result.completeExceptionally(failure);
      }
    });
    return result;
  }

  private void stop(long start) {
    timer.update(clock.nanos() - start, TimeUnit.NANOSECONDS);
  }
}
