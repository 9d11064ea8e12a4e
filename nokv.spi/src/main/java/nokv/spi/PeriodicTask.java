package nokv.spi;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.NoKVException;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Runs a step again and again on {@link Environment#timer}. The pause begins when a step ends, so steps never overlap.
 * A step that throws runs again after the interval; the first of several failures in a row is logged. No lock is held
 * during a step. Thread-safe.
 *
 * <p>Preview.
 */
public final class PeriodicTask implements AutoCloseable {
  private enum State {
    IDLE, SCHEDULED, RUNNING,
    /** Woken during a step, which may have missed the new work. */
    RUNNING_AGAIN, CLOSED
  }

  private final Timer timer;
  private final FailStop failStop;
  private final String name;
  private final Duration interval;
  /** Returns the next pause; null = until {@link #wake}. */
  private final Supplier<@Nullable Duration> step;
  private State state = State.IDLE;
  private Timer.@Nullable Cancellable next;
  private boolean failing;

  private PeriodicTask(Environment environment, String name, Duration interval, Supplier<@Nullable Duration> step) {
    this.timer = environment.timer();
    this.failStop = environment.failStop();
    this.name = name;
    this.interval = interval;
    this.step = step;
  }

  /**
   * Starts a task that runs until it is closed.
   *
   * @param environment its timer runs the steps
   * @param name names the task in the log
   * @param interval the pause before each step
   * @param step a bounded amount of work
   * @return the task; close it
   */
  public static PeriodicTask start(Environment environment, String name, Duration interval, Runnable step) {
    PeriodicTask task = paced(environment, name, interval, () -> {
      step.run();
      return interval;
    });
    task.wake();
    return task;
  }

  /**
   * Creates a task that runs only while it has work. It is idle until {@link #wake}.
   *
   * @param environment its timer runs the steps
   * @param name names the task in the log
   * @param interval the pause before each step
   * @param step returns true to run again, false to become idle
   * @return the task; close it
   */
  public static PeriodicTask onDemand(Environment environment, String name, Duration interval, BooleanSupplier step) {
    return new PeriodicTask(environment, name, interval, () -> step.getAsBoolean() ? interval : null);
  }

  /**
   * Creates a task whose step chooses the next pause. It is idle until {@link #wake}.
   *
   * @param environment its timer runs the steps
   * @param name names the task in the log
   * @param interval the pause before the first step, and after a failure
   * @param step returns the next pause
   * @return the task; close it
   */
  public static PeriodicTask paced(Environment environment, String name, Duration interval, Supplier<Duration> step) {
    return new PeriodicTask(environment, name, interval, step::get);
  }

  /** Makes sure that another step follows: an idle task runs after its interval. Has no effect after {@link #close}. */
  public synchronized void wake() {
    if (state == State.IDLE) schedule(interval);
    else if (state == State.RUNNING) state = State.RUNNING_AGAIN;
  }

  private void schedule(Duration pause) {
    state = State.SCHEDULED;
    try {
      next = timer.schedule(pause, this::run);
    } catch (RejectedExecutionException _) {
      state = State.CLOSED; // with the environment
    } catch (RuntimeException | Error e) {
      failStop.onFailure("the timer of the task \"" + name + "\"", e);
    }
  }

  private void run() {
    synchronized (this) {
      if (state == State.CLOSED) return;
      state = State.RUNNING;
    }
    Duration pause = interval;
    try {
      pause = step.get();
      failing = false;
    } catch (RuntimeException e) {
      onFailure(e);
    } finally {
      endStep(pause);
    }
  }

  private synchronized void endStep(@Nullable Duration pause) {
    if (state == State.CLOSED) return;
    if (pause != null) schedule(pause);
    else if (state == State.RUNNING_AGAIN) schedule(interval);
    else state = State.IDLE;
  }

  private void onFailure(RuntimeException e) {
    synchronized (this) {
      // The parts of a node that stops close one after the other.
      if (failing || state == State.CLOSED || e instanceof ClosedException) return;
      failing = true;
    }
    // Not a static logger, whose start would delay the opening of every store.
    var log = LoggerFactory.getLogger(PeriodicTask.class);
    if (e instanceof NoKVException) log.warn("the task \"{}\" failed, will retry: {}", name, e.getMessage());
    else log.error("the task \"{}\" failed, will retry", name, e);
  }

  /** Cancels all further steps. Does not wait for a running one, so it can be called from a step or under a lock. */
  @Override
  public synchronized void close() {
    state = State.CLOSED;
    if (next != null) next.cancel();
  }
}
