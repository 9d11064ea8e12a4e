package nokv.spi;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import nokv.api.ClosedException;
import org.jspecify.annotations.Nullable;

/**
 * The timer of one environment. All environments of the process share its thread, which only hands tasks over, and
 * which ends when there was nothing to wait for during some seconds.
 */
final class SharedTimer implements Timer, AutoCloseable {
  private static final ScheduledThreadPoolExecutor THREAD = newThread();

  private final Executor tasks;
  /** Tasks that have neither started nor been cancelled. */
  private final Set<Task> pending = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  private final class Task implements Runnable, Cancellable {
    final Runnable work;
    /** Runs instead if the timer is closed before. */
    final Runnable onClose;
    volatile @Nullable Future<?> scheduled;

    Task(Runnable work, Runnable onClose) {
      this.work = work;
      this.onClose = onClose;
    }

    @Override
    public void run() {
      if (!pending.remove(this)) return;
      try {
        tasks.execute(work);
      } catch (RejectedExecutionException e) {
        onClose.run();
      }
    }

    void close() {
      if (end()) onClose.run();
    }

    @Override
    public void cancel() {
      end();
    }

    /** Returns false if the task has started or ended before. */
    private boolean end() {
      if (!pending.remove(this)) return false;
      Future<?> queued = scheduled;
      if (queued != null) queued.cancel(false);
      return true;
    }
  }

  /** @param tasks runs the tasks */
  SharedTimer(Executor tasks) {
    this.tasks = tasks;
  }

  private static ScheduledThreadPoolExecutor newThread() {
    var thread = new ScheduledThreadPoolExecutor(1,
        Thread.ofPlatform().name("nokv-timer").daemon().inheritInheritableThreadLocals(false).factory());
    thread.setRemoveOnCancelPolicy(true);
    thread.setKeepAliveTime(Environment.IDLE_SECONDS, TimeUnit.SECONDS);
    thread.allowCoreThreadTimeOut(true);
    return thread;
  }

  @Override
  public Cancellable schedule(Duration delay, Runnable work) {
    return start(new Task(work, () -> {}), delay);
  }

  @Override
  public CompletionStage<@Nullable Void> completeAfter(Duration delay) {
    var over = new CompletableFuture<@Nullable Void>();
    Runnable fail = () -> over.completeExceptionally(new ClosedException("the store was closed"));
    try {
      start(new Task(() -> over.complete(null), fail), delay);
    } catch (RejectedExecutionException e) {
      fail.run();
    }
    return over;
  }

  private Task start(Task task, Duration delay) {
    pending.add(task);
    // Unlike Duration.toNanos, this conversion saturates. 292 years are as good as for ever.
    task.scheduled = THREAD.schedule(task, TimeUnit.NANOSECONDS.convert(delay), TimeUnit.NANOSECONDS);
    if (closed) {
      task.cancel();
      throw new TaskGroup.EnvironmentClosedException();
    }
    return task;
  }

  /** Cancels all tasks that have not started, and fails the stages that wait. */
  @Override
  public void close() {
    closed = true;
    pending.forEach(Task::close);
  }
}
