package nokv.spi;

import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Runs the tasks of one environment on threads that it may share with others, and can wait for them. Thread-safe.
 */
final class TaskGroup implements Executor {
  /** The group whose task the current thread runs. */
  private static final ScopedValue<TaskGroup> CURRENT = ScopedValue.newInstance();

  private final Executor threads;
  /** Tasks that were accepted and have not ended. */
  private final AtomicLong tasks = new AtomicLong();
  private volatile boolean closed;

  /** The refusal of a task after the close. */
  static final class EnvironmentClosedException extends RejectedExecutionException {
    private static final long serialVersionUID = 1;

    EnvironmentClosedException() {
      super("the environment was closed");
    }
  }

  TaskGroup(Executor threads) {
    this.threads = threads;
  }

  /** @throws RejectedExecutionException the group was closed */
  @Override
  public void execute(Runnable task) {
    // Counted before the check, so that close() sees either this task or none.
    tasks.incrementAndGet();
    if (closed) {
      end();
      throw new EnvironmentClosedException();
    }
    try {
      threads.execute(() -> {
        try {
          ScopedValue.where(CURRENT, this).run(task);
        } catch (EnvironmentClosedException e) {
          // The task has tried to start its next step during the close. That is how periodic work ends.
        } finally {
          end();
        }
      });
    } catch (RuntimeException | Error e) {
      end();
      throw e;
    }
  }

  private void end() {
    if (tasks.decrementAndGet() > 1 || !closed) return;
    synchronized (this) {
      notifyAll();
    }
  }

  /** Accepts no more tasks. */
  void close() {
    closed = true;
  }

  /**
   * Waits for the accepted tasks, but not for one that calls this method. An interrupt does not end the wait; the
   * thread stays interrupted.
   *
   * @param untilNanos end of the wait, by {@link System#nanoTime}
   */
  synchronized void await(long untilNanos) {
    long own = CURRENT.isBound() && CURRENT.get() == this ? 1 : 0;
    boolean interrupted = false;
    for (long left; tasks.get() > own && (left = untilNanos - System.nanoTime()) > 0;) {
      try {
        TimeUnit.NANOSECONDS.timedWait(this, Math.max(left, 1_000_000));
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) Thread.currentThread().interrupt();
  }
}
