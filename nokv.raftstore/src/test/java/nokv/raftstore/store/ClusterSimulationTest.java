package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.time.Duration;
import java.util.stream.LongStream;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a cluster keeps its guarantees under any faults. Method: {@link ClusterSimulation} with many seeds. */
@Execution(ExecutionMode.CONCURRENT)
class ClusterSimulationTest {
  static final Duration LOAD = Duration.ofSeconds(15);

  /** Runs all seeds even if one fails, and reports every failure. */
  private static void run(long first, int count) {
    assertAll(LongStream.range(first, first + count).mapToObj(seed -> () -> new ClusterSimulation(seed, LOAD).run()));
  }

  @ParameterizedTest
  @Seeds({1, 51})
  void guaranteesHoldUnderFaults(long first) {
    run(first, LongRun.choose(3, 10));
  }

  /**
   * Regression seeds: a log that was about to be replaced by a snapshot; the first peer of a region on a store that
   * had only merged data; and a leader with a full disk whose entries were lost.
   */
  @ParameterizedTest
  @ValueSource(longs = {10_900, 14_111, 1_024_478_215})
  void guaranteesHoldForRegressionSeeds(long seed) {
    run(seed, 1);
  }

  @Tag("long")
  @Test
  void guaranteesHoldUnderFaultsForManySeeds() {
    LongRun.forSeeds(10_000, seed -> run(seed, 1));
  }

  @Tag("slow")
  @Test
  void aSeedIsReplayedExactly() {
    long first = new ClusterSimulation(7, LOAD).run();
    assertEquals(first, new ClusterSimulation(7, LOAD).run());
    assertNotEquals(first, new ClusterSimulation(8, LOAD).run());
  }
}
