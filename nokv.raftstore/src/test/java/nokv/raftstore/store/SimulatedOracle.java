package nokv.raftstore.store;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;
import nokv.spi.Oracle;
import nokv.spi.txn.OracleClock;
import nokv.testkit.Simulation;

/**
 * Timestamp oracle of the simulated cluster. Each timestamp is greater than all before and is delivered with a delay.
 * Clients receive the current time only occasionally.
 */
final class SimulatedOracle implements Oracle {
  private final Simulation world;
  private final Simulation.Node life;
  private final OracleClock time;
  private long last;
  /** Timestamps stay at this time while the store's time runs on, as when no ceiling can be stored. */
  long ceilingMillis = Long.MAX_VALUE;
  /** True for tests that call a blocking method, which cannot wait for a request. */
  boolean alwaysKnowsTime;

  SimulatedOracle(Simulation world) {
    this.world = world;
    life = world.start();
    time = new OracleClock(life, Long.MAX_VALUE);
  }

  /** Changes the wall clock of the oracle's host. */
  void stepClock(Duration by) {
    life.stepWallClock(by);
  }

  /** Returns the store's time, which clients do not always know. */
  long millis() {
    return time.slewedMillis();
  }

  @Override
  public long tryNext() {
    return 0;
  }

  @Override
  public CompletionStage<Long> next() {
    var result = new CompletableFuture<Long>();
    life.schedule(Duration.ofNanos(world.random().nextInt(300_000)), () -> {
      last = Math.max(last + 1, Timestamp.of(Math.min(time.slewedMillis(), ceilingMillis), 0));
      result.complete(last);
    });
    return result;
  }

  @Override
  public long tryNow() {
    return !alwaysKnowsTime && world.random().nextInt(4) == 0 ? 0 : time.slewedMillis();
  }

  @Override
  public Map<String, Object> stats() {
    return Map.of();
  }

  @Override
  public void close() {}
}
