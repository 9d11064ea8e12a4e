package nokv.protocol.resp.server.execution;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class LanePlannerTest {
  private static LanePlanner after(long requestNanos, int records, StoreLocation.BatchLimits limits) {
    var planner = new LanePlanner(8, limits);
    for (int i = 0; i < 100; i++) planner.onExecuted(1, requestNanos, records);
    return planner;
  }

  /** A lone request has no second group, so its attempt would count as a failure. */
  @ParameterizedTest
  @CsvSource({"1000, 300, 1", "5000, 50, 1", "5000, 100, 2", "5000, 1000, 8", "1000000, 1, 1", "1000000, 3, 3"})
  void eachLaneGetsEnoughWork(long requestNanos, int requests, int lanes) {
    assertEquals(lanes, after(requestNanos, 1, NodeLocation.LIMITS).lanesFor(requests));
  }

  /** Returns how many of 2,560 batches run in lanes, if those take a share of the time of one thread. */
  private static int batchesInLanes(LanePlanner planner, long requestNanos, double share) {
    int inLanes = 0;
    for (int batch = 0; batch < 2560; batch++) {
      if (planner.lanesFor(1000) == 1) {
        planner.onExecuted(1000, 1000 * requestNanos, 1000);
      } else {
        planner.onMerged(1000, (long) (1000 * requestNanos * share));
        inLanes++;
      }
    }
    return inLanes;
  }

  @ParameterizedTest
  @ValueSource(longs = {2_000, 10_000, 1_000_000})
  void lanesRunWhereTheySaveTimeOnAMachineOfAnySpeed(long requestNanos) {
    assertTrue(batchesInLanes(after(requestNanos, 1, NodeLocation.LIMITS), requestNanos, 0.6) > 2500);
    assertTrue(batchesInLanes(after(requestNanos, 1, NodeLocation.LIMITS), requestNanos, 0.9) < 25);
  }

  @Test
  void theChoiceFollowsAChangeOfTheCommands() {
    LanePlanner planner = after(50_000, 1, NodeLocation.LIMITS);
    assertTrue(batchesInLanes(planner, 50_000, 0.6) > 2500);
    batchesInLanes(planner, 3_000, 1.1);
    assertTrue(batchesInLanes(planner, 3_000, 1.1) < 25);
    assertTrue(batchesInLanes(planner, 50_000, 0.6) > 2530, "the pause of the cheap commands has ended at once");
  }

  @Test
  void lanesTakeNoMoreThanFitsIntoOneCommit() {
    assertEquals(80, after(1_000_000, 1, NodeLocation.LIMITS).requestsFor(8), 1);
    assertEquals(ClusterLocation.LIMITS.records() / 100.0, after(5000, 100, ClusterLocation.LIMITS).requestsFor(8), 1);
  }

  @Test
  void attemptsThatFailBecomeRareButDoNotEnd() {
    LanePlanner planner = after(5000, 1, NodeLocation.LIMITS);
    int attempts = 0;
    for (int batch = 0; batch < 2560; batch++) {
      if (planner.lanesFor(1000) == 1) continue;
      attempts++;
      planner.onLost();
    }
    assertTrue(attempts >= 10 && attempts <= 20, attempts + " attempts");
    assertTrue(batchesInLanes(planner, 5000, 0.5) > 2200);
  }
}
