package nokv.testkit;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/**
 * A clock and timer that stand still until the test advances them, so that the load of the machine has no influence.
 * Thread-safe. Due timers run on the thread that advances the clock.
 */
public final class ManualClock implements Clock, Timer {
  /** The initial wall-clock time: a day in 2026. */
  public static final long BEGIN_MILLIS = 1_780_000_000_000L;
  private static final long MEMORY_BYTES = 1L << 30;
  private static final Clock STOPPED = new Clock() {
    @Override
    public long millis() {
      return BEGIN_MILLIS;
    }

    @Override
    public long nanos() {
      return 0;
    }
  };

  private record Task(long atNanos, long order, Runnable work) implements Comparable<Task> {
    @Override
    public int compareTo(Task other) {
      return atNanos == other.atNanos ? Long.compare(order, other.order) : Long.compare(atNanos, other.atNanos);
    }
  }

  private final Clock base;
  private final long nanosPerRead;
  /** Time that has passed since the start, in addition to that of {@code base}. Never 0, which may mean "never". */
  private final AtomicLong nanos = new AtomicLong(1);
  private final AtomicLong wallStepMillis = new AtomicLong();
  private final TreeSet<Task> timers = new TreeSet<>();
  private long scheduled;

  /** Creates a clock that stands still. */
  public ManualClock() {
    this(STOPPED, 0);
  }

  /** Creates a clock that advances only a little with each read, for code that divides by a duration. */
  public ManualClock(Duration perRead) {
    this(STOPPED, perRead.toNanos());
  }

  private ManualClock(Clock base, long nanosPerRead) {
    this.base = base;
    this.nanosPerRead = nanosPerRead;
  }

  /** Returns a clock that stands still at the given time. */
  public static ManualClock at(Instant time) {
    var clock = new ManualClock();
    clock.stepWallClock(Duration.ofMillis(time.toEpochMilli() - BEGIN_MILLIS));
    return clock;
  }

  /** Returns a clock that runs like the system's, from which the test can make it differ. */
  public static ManualClock running() {
    return new ManualClock(Clock.SYSTEM, 0);
  }

  @Override
  public long millis() {
    return base.millis() + wallStepMillis.get() + nanos.get() / 1_000_000;
  }

  @Override
  public long nanos() {
    return base.nanos() + nanos.addAndGet(nanosPerRead);
  }

  /** Changes the wall clock, like an operator or NTP. No time passes. */
  public void stepWallClock(Duration by) {
    wallStepMillis.addAndGet(by.toMillis());
  }

  @Override
  public synchronized Cancellable schedule(Duration delay, Runnable work) {
    var task = new Task(nanos.get() + delay.toNanos(), scheduled++, work);
    timers.add(task);
    return () -> {
      synchronized (this) {
        timers.remove(task);
      }
    };
  }

  /** Lets time pass and runs each timer at its time. */
  public void advance(Duration time) {
    long end = nanos.get() + time.toNanos();
    for (Task due; (due = takeDue(end)) != null;) run(due);
    moveTo(end);
  }

  /** Advances to the next timer, but not beyond the given time, and runs all timers that are due then. */
  public void advanceToNextTimer(Duration limit) {
    long now = nanos.get();
    long end = now + limit.toNanos();
    synchronized (this) {
      if (!timers.isEmpty()) end = Math.clamp(timers.first().atNanos, now, end);
    }
    advance(Duration.ofNanos(end - now));
  }

  /** Advances to each of the timers that wait now, and runs it. Those that it sets wait for the next call. */
  public void runWaitingTimers() {
    List<Task> waiting;
    synchronized (this) {
      waiting = List.copyOf(timers);
    }
    for (Task task : waiting) {
      boolean cancelled;
      synchronized (this) {
        cancelled = !timers.remove(task);
      }
      if (!cancelled) run(task);
    }
  }

  /** Advances from timer to timer until none is left. */
  public void runAllTimers() {
    for (Task next; (next = takeDue(Long.MAX_VALUE)) != null;) run(next);
  }

  private synchronized @Nullable Task takeDue(long end) {
    return timers.isEmpty() || timers.first().atNanos > end ? null : timers.pollFirst();
  }

  private void run(Task task) {
    moveTo(task.atNanos);
    task.work.run();
  }

  private void moveTo(long time) {
    nanos.accumulateAndGet(time, Math::max);
  }

  /** Returns the number of timers that are neither due nor cancelled. */
  public synchronized int waitingTimers() {
    return timers.size();
  }

  /** Returns a new environment with this clock and timer, whose tasks run at once on the thread that submits them. */
  public Environment environment() {
    return environment(Runnable::run, Runnable::run, 1);
  }

  /** Returns a new environment with this clock and timer, and random numbers from a seed. */
  public Environment environment(Executor io, Executor background, long seed) {
    return new Environment(this, io, background, this, new Random(seed)::nextLong, new MemoryBudget(MEMORY_BYTES),
        new MetricRegistry());
  }

  /** Returns a copy of an environment that reads this clock. Its timers and threads are the same. */
  public Environment in(Environment environment) {
    return new Environment(this, environment.io(), environment.background(), environment.timer(),
        environment.random(), environment.memory(), environment.metrics(), environment.syncs());
  }
}
