package nokv.spi;

import com.codahale.metrics.MetricRegistry;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * Resources that a node's parts use instead of creating their own: clock, threads, randomness, memory budget,
 * metrics and event log. A test can therefore run a whole cluster in one thread, reproducibly from one seed.
 *
 * <p>In the docs, an "I/O thread" is a thread of {@code syncs}, and a "task" runs on {@code io}.
 *
 * @param clock source of time
 * @param io executor for short, blocking file operations that a caller waits for, such as reads; the submitters bound
 *     the number of tasks
 * @param background executor for long-running work: flush, compaction and garbage collection; has lower priority than
 *     foreground work
 * @param timer runs tasks after a delay, on threads that do not depend on the carriers of virtual threads
 * @param random source of seeds; each part draws one at startup and creates its own generator from it
 * @param memory the node's memory budget
 * @param metrics registry for all metrics, named {@code group.name} in lower snake case
 * @param syncs executor for syncs, and for reads that miss the page cache. These block their thread until the device
 *     answers, so the threads must not carry virtual threads; the submitters bound the number of tasks
 * @param events receives what an operator should know of
 */
public record Environment(Clock clock, Executor io, Executor background, Timer timer, LongSupplier random,
    MemoryBudget memory, MetricRegistry metrics, Executor syncs, EventLog events) {
  /** Time that {@link Owned#close} waits for running tasks. */
  private static final long CLOSE_MILLIS = 30_000;
  /** Time after which a thread without work ends, so that an idle store has none. */
  static final long IDLE_SECONDS = 10;
  /** Any caller may start a task that serves others, so no thread of a store inherits its thread-locals. */
  private static final Executor IO = Executors
      .newThreadPerTaskExecutor(Thread.ofVirtual().name("nokv-io").inheritInheritableThreadLocals(false).factory());
  /** A thread for each sync or disk read in progress, of any environment. */
  private static final Executor SYNCS = new ThreadPoolExecutor(0, Integer.MAX_VALUE, IDLE_SECONDS, TimeUnit.SECONDS,
      new SynchronousQueue<>(), daemons("nokv-sync-"));
  /** Threads for the tasks of timers. Enough for those that block; a burst of timeouts needs no more. */
  private static final int MAX_TIMER_THREADS = 128;
  /**
   * Virtual threads are not preempted, so any code in the process could keep the renewal of a lease from its carrier.
   * Tasks beyond the maximum get a virtual thread all the same: in a queue they might wait for each other.
   */
  private static final Executor TIMED = new ThreadPoolExecutor(0, MAX_TIMER_THREADS, IDLE_SECONDS, TimeUnit.SECONDS,
      new SynchronousQueue<>(), daemons("nokv-scheduled-")) {
    @Override
    public void execute(Runnable task) {
      try {
        super.execute(task);
      } catch (RejectedExecutionException | OutOfMemoryError _) {
        // Also if the process may start no further thread: the timer has no caller that could handle it.
        IO.execute(task);
      }
    }
  };

  /**
   * Creates daemon threads with numbered names. The JDK's own factory of such threads needs milliseconds for the first
   * name.
   */
  private static ThreadFactory daemons(String name) {
    var created = new AtomicInteger();
    return task -> {
      var thread = new Thread(null, task, name + created.getAndIncrement(), 0, false);
      thread.setDaemon(true);
      return thread;
    };
  }

  /**
   * Creates an environment with an event log of its own.
   *
   * @param clock source of time
   * @param io executor for short, blocking file operations
   * @param background executor for long-running work
   * @param timer runs tasks after a delay
   * @param random source of seeds
   * @param memory the node's memory budget
   * @param metrics registry for all metrics
   * @param syncs executor for device syncs
   */
  public Environment(Clock clock, Executor io, Executor background, Timer timer, LongSupplier random,
      MemoryBudget memory, MetricRegistry metrics, Executor syncs) {
    this(clock, io, background, timer, random, memory, metrics, syncs, new EventLog(clock));
  }

  /**
   * Creates an environment that runs syncs on {@code io}.
   *
   * @param clock source of time
   * @param io executor for short, blocking file operations and syncs
   * @param background executor for long-running work
   * @param timer runs tasks after a delay
   * @param random source of seeds
   * @param memory the node's memory budget
   * @param metrics registry for all metrics
   */
  public Environment(Clock clock, Executor io, Executor background, Timer timer, LongSupplier random,
      MemoryBudget memory, MetricRegistry metrics) {
    this(clock, io, background, timer, random, memory, metrics, io);
  }

  /**
   * Returns what stops the node after an internal error. Preview.
   *
   * @return the same object for all environments with this event log
   */
  public FailStop failStop() {
    return events.failStop;
  }

  /**
   * Returns this environment for a part that others depend on: a task that throws, or cannot be submitted, stops the
   * node. Preview.
   *
   * @param part names the part in the message, such as {@code the engine}
   * @return an environment with the same resources
   */
  public Environment supervised(String part) {
    FailStop stop = failStop();
    return new Environment(clock, stop.executor(part, io), stop.executor(part, background), stop.timer(part, timer),
        random, memory, metrics, stop.executor(part, syncs), events);
  }

  /**
   * An environment together with its threads. Closing it stops the threads.
   *
   * @param environment the environment
   * @param threads stops the threads when closed
   */
  public record Owned(Environment environment, AutoCloseable threads) implements AutoCloseable {
    /** Stops the threads. Waits up to 30 seconds for running tasks. */
    @Override
    public void close() {
      try {
        threads.close();
      } catch (Exception e) {
        throw new IllegalStateException("cannot stop the environment's threads", e);
      }
    }
  }

  /**
   * Creates the environment of a normal process: the system clock, a virtual thread for each I/O task, a daemon thread
   * for each concurrent sync and task of the timer, and a fixed pool for background work. Idle threads end after some
   * seconds. The threads for syncs and timers are shared by all environments of the process.
   *
   * @param backgroundThreads size of the pool for background work
   * @param memoryBytes the memory budget in bytes
   * @param metrics registry for all metrics
   * @return the environment; close it to stop its threads
   */
  public static Owned system(int backgroundThreads, long memoryBytes, MetricRegistry metrics) {
    return system(backgroundThreads, new MemoryBudget(memoryBytes), metrics);
  }

  /**
   * Like {@link #system(int, long, MetricRegistry)}, with a given memory budget.
   *
   * @param backgroundThreads size of the pool for background work
   * @param memory the memory budget
   * @param metrics registry for all metrics
   * @return the environment; close it to stop its threads
   */
  public static Owned system(int backgroundThreads, MemoryBudget memory, MetricRegistry metrics) {
    var io = new TaskGroup(IO);
    var syncs = new TaskGroup(SYNCS);
    var backgroundPool = new ThreadPoolExecutor(backgroundThreads, backgroundThreads, IDLE_SECONDS, TimeUnit.SECONDS,
        new LinkedBlockingQueue<>(), daemons("nokv-background-"));
    backgroundPool.allowCoreThreadTimeOut(true);
    var background = new TaskGroup(backgroundPool);
    var timed = new TaskGroup(TIMED);
    var timer = new SharedTimer(timed);
    var seeds = new SplittableRandom();
    LongSupplier random = () -> {
      synchronized (seeds) {
        return seeds.nextLong();
      }
    };
    var environment = new Environment(Clock.SYSTEM, io, background, timer, random, memory, metrics, syncs);
    return new Owned(environment, () -> {
      timer.close();
      var groups = List.of(background, timed, io, syncs);
      groups.forEach(TaskGroup::close);
      long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(CLOSE_MILLIS);
      for (TaskGroup group : groups) group.await(end);
      backgroundPool.shutdown();
    });
  }
}
