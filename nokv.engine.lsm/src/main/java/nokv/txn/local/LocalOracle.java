package nokv.txn.local;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ClosedException;
import nokv.api.Timestamp;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.OwnMetrics;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.txn.OracleClock;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How the local oracle works
 *
 * A timestamp is the current millisecond of the store's time (see {@code OracleClock}), or the last timestamp plus one
 * if that is greater. It is assigned by one CAS and is always below a ceiling that is stored in a register. A
 * background task raises the ceiling when less than half a window is left. From the stored ceiling, a restart
 * knows where it is above all earlier timestamps, even if its clock is behind. It skips no time to get there, which
 * would end lifetimes early: see {@code StoredCeiling}. Closing moves the ceiling to the present.
 *
 * If time has passed the ceiling, because no timestamp was requested for a while, none is assigned until the register
 * has been updated: an old timestamp would make entries live too long.
 *
 * On a disk whose syncs take seconds, time would pass each new ceiling before it is stored. So after two slow updates in
 * a row, the ceiling is raised earlier and further, by multiples of their duration. A single stall changes nothing.
 *
 * Invariants: every timestamp < `ceiling` ≤ the stored value. The first timestamp > all of earlier runs, and > the
 * replicator's newest version.
 */

/** The {@code local} oracle. Thread-safe; lock-free unless a caller must wait for a new ceiling. */
final class LocalOracle implements Oracle {
  static final String REGISTER = "oracle.ceiling";
  /** Clock difference, beyond the window, at which a warning is logged. */
  private static final long TOLERANCE_MILLIS = 500;
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);
  private static final Logger LOG = LoggerFactory.getLogger(LocalOracle.class);
  /** An update of the register is slow if it takes longer than the window divided by this. */
  private static final int SLOW_UPDATE_DIVISOR = 8;

  private final Environment environment;
  private final Replicator replicator;
  private final Register register;
  private final long window;
  private final boolean readOnly;
  private final OracleClock clock;
  private final OwnMetrics gauges;
  private final AtomicLong last = new AtomicLong();
  private volatile long ceiling;
  /** The duration of the last update of the register, in the unit of timestamps. */
  private volatile long lastUpdate;
  /** The time that an update must be expected to take, in the same unit; 0 = updates are quick. */
  private volatile long slack;
  private final AtomicBoolean extending = new AtomicBoolean();
  private final List<CompletableFuture<Long>> pendingRequests = new ArrayList<>();
  private final AtomicLong extensions = new AtomicLong();
  /** True once the greatest earlier timestamp is known. */
  private volatile boolean initialized;
  private volatile boolean closed;

  /** @param readOnly assigns timestamps without a ceiling, since nothing will be written at them */
  LocalOracle(Environment environment, Replicator replicator, Duration window, boolean readOnly) {
    this.environment = environment;
    this.replicator = replicator;
    this.register = replicator.register(REGISTER);
    this.window = window.toMillis() << Timestamp.LOGICAL_BITS;
    this.readOnly = readOnly;
    clock = new OracleClock(environment.clock(), window.toMillis() + TOLERANCE_MILLIS, environment.events());
    gauges = new OwnMetrics(environment.metrics());
    gauges.gauge("oracle.clock_difference_millis", clock::wallClockOffsetMillis);
    if (readOnly) {
      initialize(Stages.await(replicator.newestVersion()));
      ceiling = Long.MAX_VALUE;
    } else {
      // A register in this process completes at once, so the time is known before the first sync.
      var _ = restart();
      extend();
    }
  }

  /** Continues the time of the previous run. */
  private CompletionStage<?> restart() {
    return replicator.newestVersion().thenCompose(newest -> register.read().thenCompose(stored -> {
      var restart = StoredCeiling.restart(stored, environment.clock());
      CompletionStage<?> due = restart.delay().isZero()
          ? CompletableFuture.completedFuture(true)
          : environment.timer().completeAfter(restart.delay());
      return due.thenRun(() -> initialize(Math.max(restart.timestamp(), newest)));
    }));
  }

  private void initialize(long lastTimestamp) {
    last.accumulateAndGet(lastTimestamp, Math::max);
    clock.advanceTo(Timestamp.physicalMillis(lastTimestamp));
    initialized = true;
  }

  @Override
  public long tryNow() {
    return initialized ? clock.slewedMillis() : 0;
  }

  @Override
  public long tryNext() {
    if (closed) throw closedException();
    long now = Timestamp.of(clock.slewedMillis(), 0);
    while (true) {
      long previous = last.get();
      long next = Math.max(previous + 1, now);
      long limit = ceiling;
      if (next >= limit) {
        extend();
        return 0;
      }
      if (last.compareAndSet(previous, next)) {
        if (limit - next < window / 2 + slack) extend();
        return next;
      }
    }
  }

  @Override
  public CompletionStage<Long> next() {
    var result = new CompletableFuture<Long>();
    completeOrWait(result);
    return result;
  }

  private void completeOrWait(CompletableFuture<Long> result) {
    try {
      long timestamp = tryNext();
      if (timestamp != 0) {
        result.complete(timestamp);
        return;
      }
    } catch (RuntimeException | Error e) {
      result.completeExceptionally(e);
      return;
    }
    synchronized (pendingRequests) {
      pendingRequests.add(result);
    }
    extend();
  }

  /** Raises the ceiling in another thread, unless that is running already. */
  private void extend() {
    if (extending.get() || !extending.compareAndSet(false, true)) return;
    var _ = CompletableFuture.completedFuture(true).thenComposeAsync(_ -> raiseCeiling(), environment.syncs())
        .whenComplete((target, error) -> finishExtension(target == null ? 0 : target, error));
  }

  /** Completes with the new ceiling. */
  private CompletionStage<Long> raiseCeiling() {
    return initialized ? register.read().thenCompose(this::raise) : restart().thenCompose(_ -> raiseCeiling());
  }

  private CompletionStage<Long> raise(long stored) {
    long nanos = environment.clock().nanos();
    long now = Timestamp.of(clock.slewedMillis(), 0);
    long present = Math.max(last.get(), now);
    long millis = Timestamp.physicalMillis(Math.max(stored + Timestamp.LOGICAL_COUNT, present + window + 2 * slack));
    long target = StoredCeiling.running(millis, nanos, Timestamp.physicalMillis(present));
    return register.compareAndSet(stored, target).thenCompose(done -> {
      noteUpdate(Timestamp.of(clock.slewedMillis(), 0) - now);
      return done ? CompletableFuture.completedFuture(target) : raiseCeiling();
    });
  }

  private void noteUpdate(long duration) {
    long repeated = Math.min(duration, lastUpdate);
    lastUpdate = duration;
    // The next update may also wait for a sync in progress, and one quick update does not make the disk quick.
    long expected = Math.max(2 * repeated, slack - slack / 4);
    slack = expected < 2 * window / SLOW_UPDATE_DIVISOR ? 0 : expected;
  }

  private void finishExtension(long target, @Nullable Throwable error) {
    if (error == null) {
      assert initialized && target >= ceiling : "timestamps begin above all earlier ones, and the ceiling only grows";
      ceiling = target;
      extensions.incrementAndGet();
    }
    // Later callers start another extension; earlier ones are in the list below.
    extending.set(false);
    List<CompletableFuture<Long>> waiters;
    synchronized (pendingRequests) {
      waiters = List.copyOf(pendingRequests);
      pendingRequests.clear();
    }
    for (var waiter : waiters) {
      if (error == null) completeOrWait(waiter);
      else waiter.completeExceptionally(Stages.cause(error));
    }
  }

  @Override
  public Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    stats.put("last", last.get());
    stats.put("ceiling", ceiling);
    stats.put("extensions", extensions.get());
    return stats;
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    releaseCeiling();
    gauges.close();
    List<CompletableFuture<Long>> left;
    synchronized (pendingRequests) {
      left = List.copyOf(pendingRequests);
      pendingRequests.clear();
    }
    for (var waiter : left) waiter.completeExceptionally(closedException());
  }

  /** Lets the next opening continue at the present. If that fails, it continues as after a crash. */
  private void releaseCeiling() {
    if (readOnly || ceiling == 0 || !extending.compareAndSet(false, true)) return;
    // From here on no timestamp is assigned, not even to a concurrent call.
    long greatest = last.getAndSet(Long.MAX_VALUE - 1);
    long present = Math.max(greatest + 1, Timestamp.of(clock.slewedMillis(), 0));
    try {
      var released = register.compareAndSet(ceiling, present).toCompletableFuture();
      released.get(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException | TimeoutException e) {
      LOG.debug("the timestamp ceiling was not released", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static ClosedException closedException() {
    return new ClosedException("the store was closed");
  }
}
