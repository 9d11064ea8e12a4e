package nokv.protocol.resp.server.execution;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class LanePlannerTest {
  private static LanePlanner after(long requestNanos, int records, StoreLocation.BatchLimits limits) {
    var planner = new LanePlanner(8, limits);
    for (int i = 0; i < 100; i++) planner.onExecuted(1, requestNanos, records);
    return planner;
  }

  /** A lone request has no second group, so its attempt would count as a failure. */
  @ParameterizedTest
  @CsvSource({"1000, 100000, 1", "5000, 50, 1", "5000, 100, 2", "5000, 1000, 8", "1000000, 1, 1", "1000000, 3, 3"})
  void eachLaneGetsEnoughWork(long requestNanos, int requests, int lanes) {
    assertEquals(lanes, after(requestNanos, 1, NodeLocation.LIMITS).lanesFor(requests));
  }

  @Test
  void requestsThatWriteManyRecordsNeedMoreLanesToGain() {
    LanePlanner planner = after(4000, 4, NodeLocation.LIMITS);
    assertEquals(1, planner.lanesFor(110));
    assertEquals(8, planner.lanesFor(1000));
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
      planner.onAttempt(false);
    }
    assertTrue(attempts >= 10 && attempts <= 20, attempts + " attempts");
    planner.onAttempt(true);
    assertEquals(8, planner.lanesFor(1000));
  }
}
