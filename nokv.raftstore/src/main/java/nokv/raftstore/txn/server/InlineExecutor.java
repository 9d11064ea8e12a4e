package nokv.raftstore.txn.server;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs many short tasks on few threads. Tasks work on memory and must not wait for a disk. The first task
 * runs on the executor of short work, which then continues with all queued ones. An additional I/O thread starts
 * whenever the queue exceeds a few tasks per thread. A small load thus needs no thread switch, and a large one uses all
 * processors. Thread-safe.
 */
final class InlineExecutor implements Executor {
  private static final int TASKS_PER_THREAD = 8;

  private final Executor firstWorkerExecutor;
  private final Executor io;
  private final Queue<Runnable> queue = new ConcurrentLinkedQueue<>();
  private final AtomicInteger queuedTasks = new AtomicInteger();
  private final AtomicInteger activeWorkers = new AtomicInteger();

  InlineExecutor(Executor tasks, Executor io) {
    this.firstWorkerExecutor = tasks;
    this.io = io;
  }

  @Override
  public void execute(Runnable piece) {
    queue.add(piece);
    if (queuedTasks.incrementAndGet() > TASKS_PER_THREAD * activeWorkers.get()) startWorker();
  }

  private void startWorker() {
    (activeWorkers.getAndIncrement() == 0 ? firstWorkerExecutor : io).execute(this::runQueuedTasks);
  }

  private void runQueuedTasks() {
    for (Runnable piece; (piece = queue.poll()) != null;) {
      queuedTasks.decrementAndGet();
      piece.run();
    }
    activeWorkers.decrementAndGet();
    // Work that was queued after the last poll did not start a new task because this one was still counted as running.
    if (!queue.isEmpty()) startWorker();
  }
}
