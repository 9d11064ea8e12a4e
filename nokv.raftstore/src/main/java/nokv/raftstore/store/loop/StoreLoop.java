package nokv.raftstore.store.loop;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import nokv.raftstore.net.ByteLimit;
import nokv.raftstore.net.Network;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.runtime.lease.LeaseClock;
import nokv.spi.Environment;
import nokv.spi.FailStop;
import nokv.spi.Timer;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How the store loop works
 *
 * All regions of a process share one loop, one log and one sync. The loop runs in rounds: events schedule work for the
 * end of the round, at most once for each region. Everything that the regions want to persist then goes into one
 * append. Only one append is in flight; meanwhile further rounds collect the next one. Under load, one sync therefore
 * covers the steps of many regions.
 *
 * The loop has no thread of its own: posting to an idle loop submits a task that runs one round. At most one round runs
 * at a time, so all state that only the loop uses is confined to one thread. Other threads reach it only by posting.
 * Futures of callers are completed in separate tasks, never on the loop, because their dependent stages may take long.
 *
 * The loop stops for good when an event throws an exception, because the state in memory may be inconsistent, and when
 * an append fails for any reason except lack of space, because the durable state is unknown. A restart reads it again.
 * Unless the disk is the cause, the whole node stops with it: see `FailStop`.
 */

/**
 * The event loop of a store: its events, rounds and ticks, and the completion of its callers' futures. Thread-safe,
 * except for the methods marked as used by the loop only.
 */
public final class StoreLoop {
  /** Events per round, after which the thread is returned to the pool. */
  private static final int MAX_EVENTS_PER_ROUND = 4096;
  private static final int COMPLETIONS_PER_TASK = 32;
  private static final int BEATS_PER_TICK = 5;

  private record Event(long bytes, Runnable work) {}

  private final long storeId;
  private final Environment environment;
  private final Executor tasks;
  private final Timer timer;
  private final StoreOptions options;
  private final Runnable endRound;
  private final Consumer<RegionException> onStop;
  public final LeaseClock leaseClock;
  private final long startNanos;
  private final long tickNanos;
  private final Queue<Event> events = new ConcurrentLinkedQueue<>();
  private final ByteLimit bytes = new ByteLimit();
  private final AtomicBoolean running = new AtomicBoolean();
  private final ArrayDeque<Runnable> roundWork = new ArrayDeque<>();
  /** The work of {@link #postSoon} for the next beat, and for the one after it. */
  private List<Runnable> nextBeat = new ArrayList<>();
  private List<Runnable> laterBeat = new ArrayList<>();
  private IntSupplier onTick = () -> 1;
  private Timer.Cancellable nextTick = () -> {};
  private long scheduledTicks;
  /** Up to the last tick, without those that have passed of the gap after it. */
  private long ticksRun;
  /** The ticks from the last one to the next, and the value of {@link #ticks} at the last. */
  private int gapTicks = 1;
  private long gapStart;
  private @Nullable RegionException stopReason;
  private volatile boolean closed;

  /**
   * @param tasks runs the rounds and completes futures
   * @param timer runs the rounds of the ticks
   * @param endRound called at the end of each round, after the work that its events have scheduled
   * @param onStop called when the loop stops, with the error for all further requests
   */
  public StoreLoop(long storeId, Environment environment, Executor tasks, Timer timer, StoreOptions options,
      Runnable endRound,
      Consumer<RegionException> onStop) {
    this.storeId = storeId;
    this.environment = environment;
    this.tasks = tasks;
    this.timer = timer;
    this.options = options;
    this.endRound = endRound;
    this.onStop = onStop;
    leaseClock = new LeaseClock(environment.clock());
    startNanos = environment.clock().nanos();
    tickNanos = options.tick().toNanos();
  }

  // Events

  /**
   * Adds an internal event. These need no limit, because their number is bounded by the external events that were
   * admitted.
   */
  public void post(Runnable event) {
    events.add(new Event(0, event));
    wake();
  }

  /** Adds an internal event after a delay. */
  public void postLater(Duration delay, Runnable event) {
    environment.timer().schedule(delay, () -> post(event));
  }

  /**
   * Adds an internal event and, if the loop is idle, runs the round on the calling thread. For tasks that end with this
   * call.
   */
  void postAndRun(Runnable event) {
    events.add(new Event(0, event));
    if (!running.get() && running.compareAndSet(false, true)) runRound();
  }

  /** Adds an external event. Returns false if too many bytes of them are pending. */
  public boolean offer(long size, Runnable event) {
    return offer(size, options.mailboxBytes(), event);
  }

  /** Like {@link #offer}, for heartbeats, votes and responses. They still have room when new work is refused. */
  public boolean offerUrgent(long size, Runnable event) {
    return offer(size, 2 * (options.mailboxBytes() + Network.LARGE_BYTES), event);
  }

  private boolean offer(long size, long limit, Runnable event) {
    if (!bytes.tryAdd(size, limit)) return false;
    events.add(new Event(size, event));
    wake();
    return true;
  }

  /** Returns the size of the pending external events. */
  public long pendingBytes() {
    return bytes.bytes();
  }

  private void wake() {
    if (running.get() || !running.compareAndSet(false, true)) return;
    try {
      tasks.execute(this::runRound);
    } catch (RejectedExecutionException e) {
      // With many regions, the last rounds can outlast the threads of a process that stops.
      if (!closed) throw e;
    }
  }

  private void runRound() {
    try {
      for (int i = 0; i < MAX_EVENTS_PER_ROUND; i++) {
        Event event = events.poll();
        if (event == null) break;
        bytes.remove(event.bytes);
        event.work.run();
      }
      if (stopReason != null) return;
      for (Runnable work; (work = roundWork.poll()) != null;) work.run();
      endRound.run();
    } catch (RuntimeException | Error e) {
      if (stopReason == null) {
        stop(RegionErrors.readOnly("store " + storeId + " has stopped after an internal error; restart it: " + e));
      }
      throw e;
    } finally {
      running.set(false);
      if (!events.isEmpty()) wake();
    }
  }

  /** Schedules work for the end of this round. Used by the loop only. */
  public void atEndOfRound(Runnable work) {
    roundWork.add(work);
  }

  /** Runs work after one or two fifths of a tick. All such work shares one timer. Used by the loop only. */
  public void postSoon(Runnable work) {
    if (nextBeat.isEmpty()) scheduleBeat();
    (nextBeat.isEmpty() ? nextBeat : laterBeat).add(work);
  }

  private void scheduleBeat() {
    if (!closed) timer.schedule(Duration.ofNanos(tickNanos / BEATS_PER_TICK), () -> postAndRun(this::beat));
  }

  private void beat() {
    List<Runnable> due = nextBeat;
    nextBeat = laterBeat;
    laterBeat = new ArrayList<>();
    if (!nextBeat.isEmpty()) scheduleBeat();
    due.forEach(Runnable::run);
  }

  // Ticks

  /**
   * Runs an event at every tick, until the loop is closed.
   *
   * @param event returns the number of ticks until it is needed again. {@link #resumeTicks} ends such a gap
   */
  public void startTicks(IntSupplier event) {
    post(() -> {
      onTick = event;
      scheduleTick(1);
    });
  }

  private void scheduleTick(int ticks) {
    if (closed) return;
    gapTicks = ticks;
    gapStart = ticks();
    long number = ++scheduledTicks;
    nextTick = timer.schedule(Duration.ofNanos(tickNanos * ticks), () -> {
      if (!closed) postAndRun(() -> tick(number));
    });
  }

  private void tick(long number) {
    // It was cancelled too late.
    if (number != scheduledTicks) return;
    ticksRun += gapTicks;
    gapTicks = 1;
    int next = 1;
    try {
      next = onTick.getAsInt();
    } finally {
      scheduleTick(next);
    }
  }

  /** Called when something needs every tick again. Used by the loop only. */
  public void resumeTicks() {
    if (gapTicks == 1) return;
    ticksRun = ticksRun();
    nextTick.cancel();
    scheduleTick(1);
  }

  /** Returns the monotonic time at which {@link #ticks} reaches a value. */
  public long nanosAt(long tick) {
    return startNanos + tick * tickNanos;
  }

  /** Returns the number of ticks since the start. */
  public long ticks() {
    return (environment.clock().nanos() - startNanos) / tickNanos;
  }

  /**
   * Returns how many ticks have run or were left out. Unlike {@link #ticks}, it does not grow while this process is
   * paused. Used by the loop only.
   */
  public long ticksRun() {
    return gapTicks == 1 ? ticksRun : ticksRun + Math.min(ticks() - gapStart, gapTicks - 1);
  }

  /** Runs work that would hold up the loop in an I/O task. */
  <T> CompletionStage<T> inTask(Supplier<CompletionStage<T>> work) {
    return Stages.on(environment.io(), work).thenCompose(stage -> stage);
  }

  // Completions

  /** Completes futures in separate tasks. */
  public <T> void completeAll(List<T> futures, Consumer<T> action) {
    for (int from = 0; from < futures.size(); from += COMPLETIONS_PER_TASK) {
      var group = List.copyOf(futures.subList(from, Math.min(futures.size(), from + COMPLETIONS_PER_TASK)));
      tasks.execute(() -> group.forEach(action));
    }
  }

  public <T> void complete(CompletableFuture<T> done, @Nullable T value) {
    tasks.execute(() -> done.complete(value));
  }

  public void fail(CompletableFuture<?> done, RegionException reason) {
    tasks.execute(() -> done.completeExceptionally(reason));
  }

  // The end

  public FailStop failStop() {
    return environment.failStop();
  }

  /** Stops the loop for good. Used by the loop only. */
  public void stop(RegionException reason) {
    stopReason = reason;
    onStop.accept(reason);
    roundWork.clear();
  }

  /** Returns the reason why the loop has stopped, or null if it is running. Used by the loop only. */
  public @Nullable RegionException stopReason() {
    return stopReason;
  }

  /** Stops the loop after the events that are pending. */
  public void close() {
    closed = true;
    post(() -> stop(RegionErrors.notFound(0)));
  }

  public boolean isClosed() {
    return closed;
  }
}
