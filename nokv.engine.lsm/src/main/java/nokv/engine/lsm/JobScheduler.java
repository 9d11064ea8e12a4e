package nokv.engine.lsm;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.DiskFullException;
import nokv.engine.lsm.space.DiskLedger;
import nokv.spi.Environment;
import nokv.spi.VfsException;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How background jobs are scheduled
 *
 * There is no dedicated thread and no loop. Every event that may create work (a sealed memtable, an installed table, a
 * request) calls `wake`. It submits tasks to the environment's background executor up to the limit of parallel jobs,
 * and every task calls `wake` again when it ends. One flush runs at a time, oldest memtables first, so tables reach
 * level 0 in the order of their age. Other jobs run in parallel, one fewer than there are threads: with two threads or
 * more, a flush never waits for a long compaction.
 *
 * A job that fails for lack of disk space or file descriptors has changed nothing, and is retried after a pause. Any
 * other failure makes the store read-only, and no job runs after it.
 *
 * Writes schedule jobs, and jobs use the write path: the log, its sequences and the memtables. This cycle is inherent.
 * So the write path is built with the scheduler, the jobs are built with the write path, and `start` completes the
 * cycle.
 */

/** Schedules flushes, compactions, value collections and scans for garbage. Thread-safe. */
final class JobScheduler implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(JobScheduler.class);
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private record Request(Supplier<@Nullable Runnable> work, CompletableFuture<Void> done) {}

  private final Environment environment;
  private final int parallelJobs;
  private final StoreState state;
  private final DiskLedger space;

  private final Deque<Request> requests = new ArrayDeque<>();
  private final List<CompletableFuture<Void>> flushWaiters = new ArrayList<>();
  private boolean flushing;
  private int runningJobs;
  /** Tasks that are executing. Tasks still queued in the executor check the store's state when they start. */
  private int activeTasks;
  private boolean pausing;
  private volatile @Nullable DiskFullException flushFailure;
  /** True if a job that is due goes before the next request. Otherwise a stream of requests would stop compactions. */
  private boolean requestEnded;
  private Supplier<@Nullable Runnable> flushSource = () -> null;
  private Supplier<@Nullable Runnable> jobSource = () -> null;
  private volatile Runnable garbageScan = () -> {};

  JobScheduler(Environment environment, int parallelJobs, StoreState state, DiskLedger space) {
    this.environment = environment;
    this.parallelJobs = parallelJobs;
    this.state = state;
    this.space = space;
  }

  /**
   * Called once, before the first {@link #wake}. Until then there are no jobs.
   *
   * @param flushes returns the next flush, or null; called under a lock, so it must be quick
   * @param jobs returns the next other job, with its claims already taken, or null; called under a lock as well
   * @param garbage runs on {@link #scanForGarbage}
   */
  synchronized void start(Supplier<@Nullable Runnable> flushes, Supplier<@Nullable Runnable> jobs, Runnable garbage) {
    flushSource = flushes;
    jobSource = jobs;
    garbageScan = garbage;
  }

  /** Starts jobs that are due. */
  void wake() {
    var over = new ArrayList<CompletableFuture<Void>>();
    Throwable failure;
    synchronized (this) {
      failure = state.jobFailure();
      if (state.isClosed() || (pausing && failure == null)) return;
      if (failure == null) environment.failStop().run("the scheduler of background jobs", this::startJobs);
      else takeRequests(over);
      // A failure may have kept the flush from starting.
      if (!flushing || failure != null) takeFlushWaiters(over);
    }
    for (var waiter : over) completeWaiter(waiter, failure);
  }

  private void startJobs() {
    Runnable flush = flushing ? null : flushSource.get();
    if (flush != null) {
      flushing = true;
      environment.background().execute(() -> runFlush(flush));
    }
    if (requestEnded) startJob();
    requestEnded = false;
    startRequests();
    // A requested job waits until other jobs release their tables. No new job starts meanwhile, or it could starve.
    while (requests.isEmpty() && startJob()) {
      // Each call starts one job.
    }
  }

  /** Returns false if no job is due, or none may start. */
  private boolean startJob() {
    // On a full disk a flush runs alone: it needs less space than a compaction, and frees log segments.
    if (runningJobs >= parallelJobs || (flushing && space.isFull())) return false;
    Runnable job = jobSource.get();
    if (job == null) return false;
    runningJobs++;
    environment.background().execute(() -> runJob(job, null));
    return true;
  }

  private void takeFlushWaiters(List<CompletableFuture<Void>> taken) {
    taken.addAll(flushWaiters);
    flushWaiters.clear();
  }

  private void takeRequests(List<CompletableFuture<Void>> taken) {
    for (Request request : requests) taken.add(request.done);
    requests.clear();
  }

  private void startRequests() {
    while (!requests.isEmpty() && runningJobs < parallelJobs) {
      Request request = requests.peek();
      Runnable work = request.work.get();
      if (work == null) return;
      requests.poll();
      runningJobs++;
      try {
        environment.background().execute(() -> runJob(work, request.done));
      } catch (RuntimeException | Error e) {
        request.done.completeExceptionally(e);
        throw e;
      }
    }
  }

  /**
   * Runs a job before others that are still to start; one of those goes between two requests.
   *
   * @param work returns the job, or null while another claim is in its way. Whoever ends a claim calls {@link #wake}.
   */
  CompletableFuture<Void> request(Supplier<@Nullable Runnable> work) {
    return enqueue(done -> requests.add(new Request(work, done)));
  }

  /** Completes when the next flush ends, whether it succeeds or fails; at once if none is running or due. */
  CompletableFuture<Void> nextFlush() {
    return enqueue(flushWaiters::add);
  }

  private CompletableFuture<Void> enqueue(Consumer<CompletableFuture<Void>> queue) {
    var done = new CompletableFuture<Void>();
    synchronized (this) {
      Throwable refused = closedOrFailed();
      if (refused != null) return CompletableFuture.failedFuture(refused);
      queue.accept(done);
    }
    wake();
    return done;
  }

  private @Nullable Throwable closedOrFailed() {
    return state.isClosed() ? new ClosedException("the store was closed") : state.jobFailure();
  }

  /** Returns the failure of the last flush if it had no space, otherwise null. */
  @Nullable
  DiskFullException flushFailure() {
    return flushFailure;
  }

  /** True if a flush or another job is running or waits for a thread. */
  synchronized boolean isBusy() {
    return flushing || runningJobs > 0;
  }

  /** Scans for garbage, in parallel with all jobs. {@link #close} waits for it. */
  void scanForGarbage() {
    if (!state.isClosed()) environment.background().execute(() -> runGuarded(garbageScan));
  }

  /**
   * Runs a caller's operation on the given threads. {@link #close} waits for it, unless it has not started yet: then it
   * fails with a {@link ClosedException}.
   */
  CompletionStage<Void> runOn(Executor threads, Runnable operation) {
    return Stages.on(threads, () -> {
      synchronized (this) {
        state.requireOpen();
        activeTasks++;
      }
      try {
        operation.run();
        return null;
      } finally {
        endTask();
      }
    });
  }

  private void runFlush(Runnable flush) {
    Throwable error = runGuarded(flush);
    var waiters = new ArrayList<CompletableFuture<Void>>();
    synchronized (this) {
      flushing = false;
      flushFailure = error instanceof DiskFullException e ? e : null;
      takeFlushWaiters(waiters);
    }
    wakeAndComplete(waiters, error);
  }

  private void runJob(Runnable job, @Nullable CompletableFuture<Void> done) {
    Throwable error = runGuarded(job);
    synchronized (this) {
      runningJobs--;
      requestEnded |= done != null;
    }
    wakeAndComplete(done == null ? List.of() : List.of(done), error);
  }

  private void wakeAndComplete(List<CompletableFuture<Void>> waiters, @Nullable Throwable error) {
    try {
      wake();
    } finally {
      for (var waiter : waiters) completeWaiter(waiter, error);
    }
  }

  private static void completeWaiter(CompletableFuture<Void> waiter, @Nullable Throwable error) {
    if (error == null) waiter.complete(null);
    else waiter.completeExceptionally(error);
  }

  /** Runs a job. Returns the failure for waiting callers, or null. */
  private @Nullable Throwable runGuarded(Runnable work) {
    synchronized (this) {
      Throwable refused = closedOrFailed();
      if (refused != null) return refused;
      activeTasks++;
    }
    try {
      work.run();
      space.review();
      return null;
    } catch (Throwable e) {
      return handleFailure(e);
    } finally {
      endTask();
    }
  }

  private synchronized void endTask() {
    activeTasks--;
    notifyAll();
  }

  private Throwable handleFailure(Throwable error) {
    if (error instanceof ClosedException) return error;
    if (error instanceof VfsException e && e.kind() == VfsException.Cause.NO_DESCRIPTORS) {
      LOG.warn("no file descriptor for a background job, which will be retried: {}", error.getMessage());
      pauseAndRetry();
      return error;
    }
    if (space.onJobFailure(error) instanceof DiskFullException full) {
      pauseAndRetry();
      return full;
    }
    return state.fail(error);
  }

  private void pauseAndRetry() {
    synchronized (this) {
      pausing = true;
    }
    environment.timer().schedule(PAUSE, () -> {
      synchronized (this) {
        pausing = false;
        // Under the lock: the threads end only after the store is closed.
        if (state.isClosed()) return;
        environment.background().execute(this::wake);
      }
    });
  }

  /** Waits for running jobs, which stop because the store's state is closed. */
  @Override
  public void close() {
    var refused = new ArrayList<CompletableFuture<Void>>();
    boolean interrupted = false;
    synchronized (this) {
      while (activeTasks > 0) {
        try {
          wait();
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
      takeRequests(refused);
      takeFlushWaiters(refused);
    }
    if (interrupted) Thread.currentThread().interrupt();
    for (var waiter : refused) waiter.completeExceptionally(new ClosedException("the store was closed"));
  }
}
