package nokv.simulation.world;

import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.lang.foreign.Arena;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.simulation.world.Fiber.Kind;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/** One run of a program on a host: its threads and timers. They end with it, wherever they are. */
public final class SimulatedProcess {
  private static final int TASK_DELAY_NANOS = 30_000;
  private static final Duration NEVER = Duration.ofDays(365);
  private static final int BACKGROUND_THREADS = 2;
  private static final long MEMORY_BYTES = 256L << 20;

  public final World world;
  /** Its address in the {@link SimulatedNetwork}. */
  public final int host;
  /** Null until it assembles a node. */
  public SimulatedDisk disk;
  /** Receives what a task has thrown. */
  public Consumer<Throwable> onUncaught;
  /** Receives what the product logs as an error. */
  public BiConsumer<String, @Nullable Throwable> onError = (message, cause) -> {};
  final SimulatedClock clock;
  final List<Fiber> blocked = new ArrayList<>();
  private final String name;
  private final List<Arena> arenas = new ArrayList<>();
  private final List<Runnable> exitListeners = new ArrayList<>();
  private final long[] stalledUntil = new long[Kind.values().length];
  private boolean alive = true;
  private long pausedUntil;
  private long hesitationNanos;
  private int preemptionInterval;
  private int untilPreemption;

  public SimulatedProcess(World world, String name, int host, SimulatedClock clock) {
    this.world = world;
    this.name = name;
    this.host = host;
    this.clock = clock;
    onUncaught = error -> world.fail("a task of " + name + " has thrown " + error, error);
  }

  /** Returns the process of the calling task. */
  public static SimulatedProcess current() {
    return Fiber.require().process;
  }

  /**
   * Returns a new environment with the clocks and threads of this process.
   *
   * @param runsLua true if its tasks and timers may block within native code
   */
  public Environment environment(boolean runsLua) {
    Kind tasks = runsLua ? Kind.NATIVE : Kind.VIRTUAL;
    Kind timers = runsLua ? Kind.NATIVE : Kind.PLATFORM;
    Executor io = task -> start(tasks, task);
    var preempting = new Clock() {
      @Override
      public long millis() {
        return clock.millis();
      }

      @Override
      public long nanos() {
        long now = clock.nanos();
        if (preemptionInterval != 0 && Fiber.current() instanceof Fiber fiber) fiber.process.mayPreempt(fiber);
        return now;
      }
    };
    return new Environment(preempting, io, pool(Kind.PLATFORM, BACKGROUND_THREADS),
        (delay, task) -> schedule(delay, () -> run(timers, task)), world.random::nextLong,
        new MemoryBudget(MEMORY_BYTES), new UntimedMetrics(), task -> start(Kind.PLATFORM, task));
  }

  // Threads

  /** Starts a thread. */
  public void start(Kind kind, Runnable task) {
    soon(() -> run(kind, task));
  }

  private void run(Kind kind, Runnable task) {
    long stall = stalledUntil[kind.ordinal()] - world.now();
    if (stall > 0) world.after(stall, () -> start(kind, task));
    else Fiber.run(this, kind, task);
  }

  /** Returns a fixed number of threads, which take their tasks in order. */
  public Executor pool(Kind kind, int threads) {
    return new Executor() {
      private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
      private int busy;

      @Override
      public void execute(Runnable task) {
        if (!alive) return;
        queue.add(task);
        if (busy == threads) return;
        busy++;
        start(kind, this::work);
      }

      private void work() {
        try {
          for (int left = 1 + world.random.nextInt(8); left > 0 && !queue.isEmpty(); left--) queue.remove().run();
        } finally {
          if (queue.isEmpty()) busy--;
          else start(kind, this::work);
        }
      }
    };
  }

  /** Runs an action that does not block when this process next gets a processor. */
  void soon(Runnable action) {
    if (!alive) return;
    world.after(Math.max(0, pausedUntil - world.now()) + 1 + world.random.nextInt(TASK_DELAY_NANOS), () -> {
      if (pausedUntil > world.now()) soon(action);
      else if (alive) action.run();
    });
  }

  /** Runs an action that does not block after a time on the clock of this process. */
  public Timer.Cancellable schedule(Duration delay, Runnable action) {
    var timeout = new Timeout(clock.nanos() + (delay.compareTo(NEVER) < 0 ? delay : NEVER).toNanos(), action);
    timeout.arm();
    return timeout;
  }

  private final class Timeout implements Timer.Cancellable, Runnable {
    private final long dueNanos;
    private final Runnable action;
    private World.Event event;

    Timeout(long dueNanos, Runnable action) {
      this.dueNanos = dueNanos;
      this.action = action;
    }

    void arm() {
      long left = Math.max(clock.inWorld(dueNanos - clock.nanos()), pausedUntil - world.now());
      event = world.after(Math.max(0, left) + world.random.nextInt(TASK_DELAY_NANOS), this);
    }

    @Override
    public void run() {
      if (!alive) return;
      if (pausedUntil > world.now() || dueNanos - clock.nanos() > 0) arm();
      else action.run();
    }

    @Override
    public void cancel() {
      event.cancel();
    }
  }

  // Faults

  /** Stops a thread at about every so many locks and readings of the clock. */
  public void preemptEvery(int interval) {
    preemptionInterval = interval;
    untilPreemption = interval;
  }

  void mayPreempt(Fiber fiber) {
    if (preemptionInterval == 0 || fiber.observes || --untilPreemption > 0) return;
    untilPreemption = 1 + world.random.nextInt(2 * preemptionInterval);
    if (holdsRealMonitor()) return;
    Fiber.sleep(world.oneIn(200) ? world.between(10 * MILLI, 2 * SECOND) : world.between(10 * MICRO, 5 * MILLI));
  }

  static boolean holdsRealMonitor() {
    return StackWalker.getInstance()
        .walk(frames -> frames.anyMatch(frame -> frame.getClassName().endsWith(".ConcurrentHashMap")
            || frame.getMethodName().equals("<clinit>")));
  }

  /** Gives no thread a processor for some time. */
  public void pause(long nanos) {
    pausedUntil = Math.max(pausedUntil, world.now() + nanos);
  }

  /** Lets the threads of one kind begin no task for some time. */
  public void stall(Kind kind, long nanos) {
    stalledUntil[kind.ordinal()] = Math.max(stalledUntil[kind.ordinal()], world.now() + nanos);
  }

  /** Lets the calling task sleep when its watcher has returned. */
  public void hesitate(long nanos) {
    hesitationNanos = nanos;
  }

  /** Blocks a task that hesitates, or whose process was paused or killed while it ran. */
  void stopIfHalted(Fiber fiber) {
    long nanos = hesitationNanos;
    hesitationNanos = 0;
    if (nanos > 0 && !holdsRealMonitor()) Fiber.sleep(nanos);
    if (!alive || pausedUntil > world.now()) fiber.block(Runnable::run);
  }

  // The end

  @SuppressWarnings("MustBeClosedChecker") // Closed when the process ends.
  Arena newArena() {
    if (arenas.size() % 64 == 63) arenas.removeIf(arena -> !arena.scope().isAlive());
    arenas.add(Arena.ofShared());
    return arenas.getLast();
  }

  public void onExit(Runnable listener) {
    exitListeners.add(listener);
  }

  public boolean isAlive() {
    return alive;
  }

  public void kill() {
    if (!alive) return;
    alive = false;
    world.locks.onKilled(this);
    exitListeners.forEach(Runnable::run);
    // An arena has the code with which Lua calls Java. The JVM crashes if that is freed while it is on a stack.
    boolean inLua = blocked.stream().anyMatch(fiber -> fiber.kind == Kind.NATIVE)
        || Fiber.current() instanceof Fiber current && current.kind == Kind.NATIVE;
    if (inLua) world.fibers.afterClose.add(this::closeArenas);
    else closeArenas();
  }

  private void closeArenas() {
    for (Arena arena : arenas) if (arena.scope().isAlive()) arena.close();
  }

  /** Returns where its blocked threads wait. */
  public String describeThreads() {
    var text = new StringBuilder();
    for (Fiber fiber : blocked) {
      text.append("\n  thread");
      Arrays.stream(fiber.thread.getStackTrace()).filter(frame -> frame.getClassName().startsWith("nokv."))
          .forEach(frame -> text.append("\n    at ").append(frame));
    }
    return text.toString();
  }

  @Override
  public String toString() {
    return name;
  }
}
