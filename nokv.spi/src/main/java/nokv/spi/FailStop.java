package nokv.spi;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import nokv.api.ClosedException;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import org.jspecify.annotations.Nullable;

/*
 * How a node handles an unexpected exception
 *
 * Problem: a loop, queue or hand-over holds state that others wait for: a flag that says "running", a latch, a list of
 * futures. An exception that ends its task, or that a `whenComplete` swallows, leaves that state behind. All later
 * callers then wait for ever, and nothing says why.
 *
 * Idea: each such step has one of two guards.
 * - A step that works for known requests alone is `failing`: the exception fails those requests.
 * - Any other step stops the node, because its state in memory can no longer be trusted (Schlichting and Schneider,
 *   "Fail-stop processors", 1983). `Environment.supervised` guards all tasks of a part, and `guard` a callback.
 *
 * A server that has stopped ends its process. A store in an application fails its waiting and later calls.
 *
 * Two kinds of exception stop nothing: those of a node that is being closed, and failures of the disk, after which the
 * engine stays readable and reports itself.
 */
/**
 * Stops a node after an internal error. Thread-safe.
 *
 * <p>Preview.
 */
public final class FailStop {
  private static final int MAX_CAUSES = 16;

  private final EventLog events;
  private final AtomicReference<@Nullable NoKVException> reason = new AtomicReference<>();
  private final List<Consumer<NoKVException>> listeners = new CopyOnWriteArrayList<>();

  /** Not a lambda, which the JVM would have to generate while a store opens. */
  private record GuardedTask(FailStop stop, String part, Runnable task) implements Runnable {
    @Override
    public void run() {
      stop.run(part, task);
    }
  }

  FailStop(EventLog events) {
    this.events = events;
  }

  /**
   * Stops the node, unless the exception comes from its close or its disk. Never throws.
   *
   * @param part what has failed, such as {@code the commit queue}
   * @param cause the exception
   */
  public void onFailure(String part, Throwable cause) {
    if (isStopped() || isExpected(cause)) return;
    String text = "the node has stopped after an internal error in " + part + "; restart it";
    // The log of a server has no stack traces by default, and the error may never come again.
    String place = Stream.of(cause.getStackTrace()).map(frame -> " at " + frame).findFirst().orElse("");
    var why = new NoKVException(text + ": " + cause + place, cause);
    if (!reason.compareAndSet(null, why)) return;
    attempt(why, () -> events.report(EventLog.Level.ERROR, "internal-error", text, cause));
    for (var listener : listeners) if (listeners.remove(listener)) attempt(why, () -> listener.accept(why));
  }

  /** What has failed, such as the heap, may fail again here. */
  private static void attempt(NoKVException why, Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error e) {
      why.addSuppressed(e);
    }
  }

  private static boolean isExpected(Throwable error) {
    Throwable cause = error;
    for (int i = 0; cause != null && i < MAX_CAUSES; i++, cause = cause.getCause()) {
      if (cause instanceof ClosedException || cause instanceof RejectedExecutionException
          || cause instanceof VfsException || cause instanceof IOException || cause instanceof DiskFullException
          || cause instanceof CorruptException || (cause instanceof ReadOnlyException && cause.getCause() == null)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns whether the node has stopped.
   *
   * @return true from the first internal error on
   */
  public boolean isStopped() {
    return reason.get() != null;
  }

  /**
   * Refuses a call to a node that has stopped.
   *
   * @throws NoKVException with the reason
   */
  public void check() {
    NoKVException why = reason.get();
    if (why != null) throw new NoKVException(String.valueOf(why.getMessage()), why);
  }

  /**
   * Calls a listener once, when the node stops or at once if it has stopped.
   *
   * @param listener receives the reason on the thread that has failed, which may hold locks; it must not wait
   * @return removes the listener
   */
  public Timer.Cancellable listen(Consumer<NoKVException> listener) {
    listeners.add(listener);
    if (reason.get() instanceof NoKVException why && listeners.remove(listener)) listener.accept(why);
    return () -> listeners.remove(listener);
  }

  /**
   * Guards the callback of a stage that works for known requests.
   *
   * @param fail receives what the callback throws, and fails the requests
   * @param step the callback
   * @param <T> type of the stage's result
   * @return the argument for {@link CompletionStage#whenComplete}
   */
  public static <T extends @Nullable Object> BiConsumer<T, @Nullable Throwable> failing(Consumer<Throwable> fail,
      BiConsumer<T, @Nullable Throwable> step) {
    return (value, error) -> {
      try {
        step.accept(value, error);
      } catch (RuntimeException | Error e) {
        fail.accept(e);
      }
    };
  }

  /**
   * Guards the callback of a stage that other requests depend on. Its exception goes to {@link #onFailure}.
   *
   * @param part names the callback in the message
   * @param step the callback
   * @param <T> type of the stage's result
   * @return the argument for {@link CompletionStage#whenComplete}
   */
  public <T extends @Nullable Object> BiConsumer<T, @Nullable Throwable> guard(String part,
      BiConsumer<T, @Nullable Throwable> step) {
    return failing(error -> onFailure(part, error), step);
  }

  /**
   * Runs a step that other requests depend on. Its exception goes to {@link #onFailure}, and then to the caller.
   *
   * @param part names the step in the message
   * @param step the step
   */
  public void run(String part, Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error e) {
      onFailure(part, e);
      throw e;
    }
  }

  /**
   * Guards all tasks of an executor, and their submission, like {@link #run}.
   *
   * @param part names the tasks in the message
   * @param threads runs the tasks
   * @return the guarded executor
   */
  public Executor executor(String part, Executor threads) {
    return new Executor() {
      @Override
      public void execute(Runnable task) {
        try {
          threads.execute(new GuardedTask(FailStop.this, part, task));
        } catch (RuntimeException | Error e) {
          onFailure(part, e);
          throw e;
        }
      }
    };
  }

  /**
   * Guards all tasks of a timer, and their submission, like {@link #run}.
   *
   * @param part names the tasks in the message
   * @param timer runs the tasks
   * @return the guarded timer
   */
  public Timer timer(String part, Timer timer) {
    return new Timer() {
      @Override
      public Cancellable schedule(Duration delay, Runnable task) {
        try {
          return timer.schedule(delay, new GuardedTask(FailStop.this, part, task));
        } catch (RuntimeException | Error e) {
          onFailure(part, e);
          throw e;
        }
      }

      @Override
      public CompletionStage<@Nullable Void> completeAfter(Duration delay) {
        try {
          return timer.completeAfter(delay);
        } catch (RuntimeException | Error e) {
          onFailure(part, e);
          throw e;
        }
      }
    };
  }
}
