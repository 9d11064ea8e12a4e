package nokv.simulation;

import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.function.Supplier;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedClock;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.Trace;
import nokv.simulation.world.World;
import org.jspecify.annotations.Nullable;

/**
 * One run of a cluster or of a single node. Each random number comes from the seed. So any change of the product or the
 * simulation gives a seed another history, and no test may rely on what one seed reaches.
 */
abstract sealed class History permits HistoryOfCluster, HistoryOfNode {
  /** Far beyond all timeouts and faults. */
  static final long TIMEOUT_NANOS = 180 * SECOND;
  private static final long POLL_NANOS = 50 * MILLI;

  final World world;
  final Settings settings;
  final Tally tally = new Tally();
  /** Directs the history. No fault hits it. */
  final SimulatedProcess outside;

  History(World world, Settings settings) {
    this.world = world;
    this.settings = settings;
    outside = new SimulatedProcess(world, "history", 0, new SimulatedClock(world, 1));
  }

  static History of(long seed, Focus focus, Trace trace) {
    var world = new World(seed, trace);
    var settings = new Settings(world, focus);
    return settings.isOnNode ? new HistoryOfNode(world, settings) : new HistoryOfCluster(world, settings);
  }

  /** @throws AssertionError the first violation */
  abstract void run();

  /** Returns the present state, for a failure. */
  abstract String describe();

  final void finish(RedisClients redis) {
    var finished = redis.finish();
    await(() -> finished.isDone() ? null : "a Redis client gets no reply");
    redis.check();
  }

  /** @param obstacle returns null when the wait is over */
  final void await(Supplier<@Nullable String> obstacle) {
    await(obstacle, POLL_NANOS);
  }

  final void await(Supplier<@Nullable String> obstacle, long pollNanos) {
    for (long limit = world.now() + TIMEOUT_NANOS; obstacle.get() instanceof String what; Fiber.sleep(pollNanos)) {
      if (world.now() < limit) continue;
      world.fail("after " + TIMEOUT_NANOS / SECOND + " s without faults, " + what + describe());
    }
  }
}
