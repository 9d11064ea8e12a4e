package nokv.tso;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import nokv.api.UnavailableException;
import nokv.spi.Environment;
import nokv.spi.Register;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the register operations and timers of one timestamp server. An operation calls back exactly once, so a chain of
 * operations neither forks nor ends until this is closed. Thread-safe; no method blocks.
 */
final class RegisterCalls {
  /** An unanswered operation is sent again once in each lease, and fails after this many copies. */
  private static final int MAX_COPIES = 30;
  /** A failed operation is repeated after the lease divided by this. */
  private static final int RETRY_DIVISOR = 10;
  private static final Logger LOG = LoggerFactory.getLogger("nokv.tso");

  private final Environment environment;
  private final long leaseNanos;
  private final String name;
  private volatile boolean closed;

  RegisterCalls(Environment environment, long leaseNanos, String name) {
    this.environment = environment;
    this.leaseNanos = leaseNanos;
    this.name = name;
  }

  /** Sets a register to a value that no other call writes, but a copy of this one may have written. */
  static CompletionStage<Boolean> setUnique(Register register, long expected, long next) {
    return register.compareAndSet(expected, next).thenCompose(
        done -> done ? CompletableFuture.completedFuture(true) : register.read().thenApply(value -> value == next));
  }

  /**
   * Runs a register operation, and again after each lease without a response: it may be lost, or only slow. The first
   * response to any copy counts.
   */
  <T> void call(Supplier<CompletionStage<T>> operation, BiConsumer<@Nullable T, @Nullable Throwable> then) {
    call(operation, MAX_COPIES, new AtomicBoolean(), then);
  }

  /** Runs a register operation that must not be repeated. It fails after a lease without a response. */
  <T> void callOnce(Supplier<CompletionStage<T>> operation, BiConsumer<@Nullable T, @Nullable Throwable> then) {
    call(operation, 1, new AtomicBoolean(), then);
  }

  private <T> void call(Supplier<CompletionStage<T>> operation, int copies, AtomicBoolean answered,
      BiConsumer<@Nullable T, @Nullable Throwable> then) {
    if (closed || answered.get()) return;
    BiConsumer<@Nullable T, @Nullable Throwable> once = (value, error) -> {
      if (answered.compareAndSet(false, true) && !closed) then.accept(value, error);
    };
    try {
      var limit = environment.timer().schedule(Duration.ofNanos(leaseNanos), () -> {
        if (copies > 1) call(operation, copies - 1, answered, then);
        else once.accept(null, new UnavailableException("the register did not respond in time"));
      });
      operation.get().whenComplete(environment.failStop().guard("the timestamp server", (value, error) -> {
        limit.cancel();
        if (error != null) LOG.debug("{}: register operation failed", name, error);
        once.accept(value, error);
      }));
    } catch (RejectedExecutionException e) {
      LOG.debug("the executors stopped before {}", name, e);
    } catch (RuntimeException e) {
      once.accept(null, e);
    }
  }

  /** Runs a step after the pause that follows a failed operation. */
  void retry(Runnable step) {
    schedule(leaseNanos / RETRY_DIVISOR, step);
  }

  void schedule(long nanos, Runnable step) {
    if (closed) return;
    try {
      environment.timer().schedule(Duration.ofNanos(Math.max(0, nanos)), step);
    } catch (RejectedExecutionException e) {
      LOG.debug("the timer stopped before {}", name, e);
    }
  }

  boolean isClosed() {
    return closed;
  }

  /** Starts no further operation or timer, and drops the responses that are still on their way. */
  void close() {
    closed = true;
  }
}
