package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ClosedException;
import nokv.api.DiskFullException;
import nokv.api.KvStore;
import nokv.api.Timestamp;
import nokv.spi.Oracle;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: every timestamp is above all earlier ones, despite clock steps and restarts at any time. */
final class LocalOracleTest {
  /** A register that outlives its oracles and can be made to fail. */
  private static final class Stored implements Replicator, Register {
    final AtomicLong value = new AtomicLong();
    long newest;
    RuntimeException failure;
    /** Null = an update completes at once. */
    CompletableFuture<Boolean> sync;

    @Override
    public Register register(String name) {
      return this;
    }

    @Override
    public CompletionStage<Long> read() {
      return CompletableFuture.completedFuture(value.get());
    }

    @Override
    public CompletionStage<Boolean> compareAndSet(long expected, long next) {
      if (sync != null) return sync.thenApply(_ -> value.compareAndSet(expected, next));
      return failure != null
          ? CompletableFuture.failedFuture(failure)
          : CompletableFuture.completedFuture(value.compareAndSet(expected, next));
    }

    @Override
    public KvStore store(Oracle oracle) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletionStage<Long> newestVersion() {
      return CompletableFuture.completedFuture(newest);
    }

    @Override
    public Map<String, Object> stats() {
      return Map.of();
    }

    @Override
    public void close() {}
  }

  private static final Duration WINDOW = Duration.ofSeconds(3);
  private final Stored stored = new Stored();

  private LocalOracle open(ManualEnvironment world) {
    return new LocalOracle(world.environment, stored, WINDOW, false);
  }

  private static long next(Oracle oracle) {
    return Stages.await(oracle.next());
  }

  @Test
  void timestampsGrowThroughRestartsAndStepsOfTheClock() {
    for (long seed = 1; seed <= 20; seed++) {
      var random = new SplittableRandom(seed);
      var world = new ManualEnvironment();
      LocalOracle oracle = open(world);
      long last = 0;
      for (int i = 0; i < 2_000; i++) {
        switch (random.nextInt(20)) {
          case 0 -> {
            oracle.close();
            oracle = open(world);
          }
          case 1 -> world.stepWallClock(Duration.ofMillis(random.nextInt(-20_000, 20_000)));
          case 2 -> world.advance(Duration.ofMillis(random.nextInt(10_000)));
          default -> {
            long timestamp = random.nextBoolean() ? next(oracle) : oracle.tryNext();
            if (timestamp == 0) continue;
            assertTrue(timestamp > last, "seed " + seed + ", step " + i);
            assertTrue(timestamp < stored.value.get(), "seed " + seed + ", step " + i + ": at or above the "
                + "stored ceiling");
            last = timestamp;
          }
        }
      }
      oracle.close();
    }
  }

  /**
   * Method: abandon oracles at any time. The store's time must never be further than the time that has passed, plus the
   * slew and a millisecond for each crash. The clock is only set back: a step forward looks like a downtime.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void crashesNeitherSkipTimeNorRepeatTimestamps(boolean setsClock) {
    var random = new SplittableRandom(1);
    var world = new ManualEnvironment();
    long last = next(open(world));
    for (int crash = 0; crash < 1_000; crash++) {
      long before = world.environment.clock().nanos();
      if (setsClock && random.nextInt(4) == 0) world.stepWallClock(Duration.ofMillis(-random.nextInt(1, 5_000)));
      world.advance(Duration.ofMillis(random.nextBoolean() ? 0 : random.nextInt(4_000)));
      LocalOracle oracle = open(world);
      var first = oracle.next().toCompletableFuture();
      assertTrue(setsClock || first.isDone(), "a restart does not wait while the clocks agree");
      while (!first.isDone()) world.advance(Duration.ofMillis(10));
      assertTrue(first.join() > last, "crash " + crash);
      long passed = (world.environment.clock().nanos() - before) / 1_000_000;
      assertTrue(Timestamp.physicalMillis(first.join() - last) <= passed + passed / 200 + 2, "crash " + crash);
      world.advance(Duration.ofMillis(random.nextBoolean() ? 0 : random.nextInt(4_000)));
      last = next(oracle);
    }
  }

  /** The wall clock of the new boot is right, but nothing confirms that. */
  @Test
  void afterAQuickRebootTheOracleWaitsForItsCeiling() {
    var world = new ManualEnvironment();
    next(open(world));
    var rebooted = new ManualEnvironment();
    rebooted.stepWallClock(Duration.ofSeconds(1));
    LocalOracle oracle = open(rebooted);
    var first = oracle.next().toCompletableFuture();
    rebooted.advance(Duration.ofMillis(2_000));
    assertFalse(first.isDone());
    assertEquals(0, oracle.tryNow());
    rebooted.advance(Duration.ofMillis(1));
    assertEquals(rebooted.millis(), Timestamp.physicalMillis(first.join()));
  }

  /** Plain reads judge expiry without a timestamp, so the time passes the ceiling. */
  @Test
  void theTimeOfAnIdleStoreDoesNotGoBackWithTheClock() {
    var world = new ManualEnvironment();
    LocalOracle oracle = open(world);
    world.advance(Duration.ofMinutes(1));
    long closed = oracle.tryNow();
    oracle.close();
    world.stepWallClock(Duration.ofHours(-1));
    assertEquals(closed, open(world).tryNow());
  }

  @Test
  void theFirstTimestampIsAboveTheNewestVersionAndTheCeilingAndNotBehindTheClock() {
    var world = new ManualEnvironment();
    assertEquals(Timestamp.of(world.millis(), 0), next(open(world)));
    stored.newest = Timestamp.of(world.millis() + 50_000, 7);
    assertEquals(stored.newest + 1, next(open(world)));
    stored.value.set(Timestamp.of(world.millis() + 90_000, 3));
    assertEquals(Timestamp.of(world.millis() + 90_000, 4), next(open(world)));
  }

  @Test
  void timeAdvancesSteadilyDespiteClockStepsAndRestarts() {
    var world = new ManualEnvironment();
    LocalOracle oracle = open(world);
    long begun = Timestamp.physicalMillis(next(oracle));
    for (int hours : new int[] {-1, 1, 1, -5, 4}) {
      world.stepWallClock(Duration.ofHours(hours));
      world.advance(Duration.ofSeconds(100));
      assertEquals(oracle.tryNow(), Timestamp.physicalMillis(next(oracle)));
    }
    assertEquals(500_000, oracle.tryNow() - begun, 2_500.0);
    world.stepWallClock(Duration.ofHours(-1));
    long closed = oracle.tryNow();
    oracle.close();
    assertEquals(closed, open(world).tryNow(), "a restart without a crash takes nothing from what has a time to live");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 10, 60})
  void syncsOfSecondsDelayOnlyTheFirstTimestamps(int seconds) {
    var world = new ManualEnvironment();
    LocalOracle oracle = open(world);
    var random = new SplittableRandom(seconds);
    long warm = world.millis() + 8_000L * seconds;
    for (int updates = 0; updates < 100; updates++) {
      var sync = new CompletableFuture<Boolean>();
      stored.sync = sync;
      // An update takes one sync from its beginning, or up to two if it waits for another.
      int tenths = 10 * seconds + random.nextInt(10 * seconds);
      while (tenths > 0) {
        long timestamp = oracle.tryNext();
        assertTrue(timestamp < stored.value.get() && (timestamp != 0 || world.millis() < warm), "update " + updates);
        if (sync.getNumberOfDependents() > 0) tenths--;
        world.advance(Duration.ofMillis(100));
      }
      sync.complete(true);
    }
  }

  @Test
  void aSingleStallDoesNotMoveTheCeilingFurtherAhead() {
    var world = new ManualEnvironment();
    LocalOracle oracle = open(world);
    CompletableFuture<Boolean> stall = new CompletableFuture<>();
    stored.sync = stall;
    world.advance(WINDOW);
    var waiting = oracle.next().toCompletableFuture();
    world.advance(Duration.ofMinutes(1));
    stored.sync = null;
    stall.complete(true);
    assertEquals(Timestamp.physicalMillis(waiting.join()) + WINDOW.toMillis(),
        Timestamp.physicalMillis(stored.value.get()));
  }

  @Test
  void callersWaitOnlyForAnExhaustedCeiling() {
    var tasks = new ArrayDeque<Runnable>();
    var world = new ManualEnvironment(tasks::add);
    var oracle = open(world);
    assertEquals(0, oracle.tryNext());
    var waiting = oracle.next().toCompletableFuture();
    tasks.poll().run();
    assertNotEquals(0L, waiting.join());
    world.advance(Duration.ofMillis(1400));
    oracle.tryNext();
    assertTrue(tasks.isEmpty(), "more than half a window is left");
    world.advance(Duration.ofMillis(200));
    assertNotEquals(0, oracle.tryNext());
    assertEquals(1, tasks.size(), "extended ahead, once");
    world.advance(Duration.ofMillis(1399));
    assertNotEquals(0, oracle.tryNext());
    world.advance(Duration.ofMillis(10));
    assertEquals(0, oracle.tryNext());
    var late = oracle.next().toCompletableFuture();
    assertFalse(late.isDone());
    tasks.poll().run();
    assertTrue(late.join() >= Timestamp.of(world.millis(), 0));
  }

  @Test
  void aFailedCeilingUpdateFailsWaitersAndIsRetried() {
    var world = new ManualEnvironment();
    stored.failure = new DiskFullException("full");
    var oracle = open(world);
    var failed = oracle.next().toCompletableFuture();
    assertInstanceOf(DiskFullException.class, failed.exceptionNow());
    stored.failure = null;
    assertTrue(next(oracle) > 0);
    oracle.close();
    assertThrows(ClosedException.class, oracle::tryNext);
  }

  @Test
  void aReadOnlyOracleStoresNothing() {
    var world = new ManualEnvironment();
    var oracle = new LocalOracle(world.environment, stored, WINDOW, true);
    assertTrue(oracle.tryNext() > 0);
    assertEquals(0, stored.value.get());
  }
}
