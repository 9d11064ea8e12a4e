package nokv.protocol.resp.server.eviction;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import nokv.protocol.resp.server.eviction.KeyScan.ScannedKey;
import nokv.protocol.resp.settings.EvictionPolicy;
import nokv.testkit.Simulation;
import org.junit.jupiter.api.Test;

final class CandidateScoresTest {
  /** A round reads all elements, so with few, large keys, rounds in vain keep the data far above the limit. */
  @Test
  void evictedKeysDoNotKeepTheThresholdOutOfReach() {
    var scores = new CandidateScores(null, null, new Simulation(1).start().environment());
    var keys = new ArrayList<ScannedKey>();
    for (int i = 1; i <= 20; i++) {
      keys.add(new ScannedKey(0, new byte[0], 1, 1, i, i, new byte[0], List.of(), List.of()));
    }
    for (int round = 0; !keys.isEmpty(); round++) {
      assertTrue(round < 20, keys.size() + " keys are left");
      scores.beginRound(0);
      scores.add(keys, EvictionPolicy.Order.TTL);
      long threshold = scores.threshold(5);
      keys.removeIf(key -> -key.expiryMillis() >= threshold);
    }
  }
}
