package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Random;
import nokv.api.ColumnFamily;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import nokv.runtime.feed.WrittenFamilies;
import org.junit.jupiter.api.Test;

/** Goal: a snapshot names every column family that was written, and an idle cluster answers without waking. */
final class WrittenFamiliesTest {
  private final ScriptedCluster script = new ScriptedCluster(6, 3, "b", "c", "d", "e", "f", "g", "h", "i");
  private Snapshot last = script.get(script.client.snapshotAsync());

  private BitSet writtenSinceLastCall() {
    try (Snapshot earlier = last) {
      last = script.get(script.client.snapshotAsync());
      return script.get(((WrittenFamilies) last).familiesWrittenAfter(earlier.timestamp()));
    }
  }

  /** Over several regions, a write is acknowledged while it still consists of locks. */
  @Test
  void noWrittenFamilyIsMissingAlsoAfterAStoreHasCrashed() {
    var random = new Random(1);
    for (int round = 0; round < 60; round++) {
      if (round == 30) {
        script.store(1).crash();
        script.cluster.network.breakConnections(1);
      }
      if (random.nextInt(4) == 0) script.pass(Duration.ofSeconds(3));
      var batch = new WriteBatch();
      var missing = new BitSet();
      for (int left = random.nextInt(4); left > 0; left--) {
        var family = ColumnFamily.of(random.nextInt(16, 256), "random");
        batch.put(family, new byte[] {(byte) ('a' + random.nextInt(9))}, new byte[1]);
        missing.set(family.id());
      }
      script.get(script.client.writeAsync(batch));
      missing.andNot(writtenSinceLastCall());
      assertEquals(new BitSet(), missing, "round " + round);
    }
  }

  @Test
  void anIdleClusterTakesOneRequestForEachStore() {
    var requests = new ArrayList<Request.CommandCase>();
    for (int second = 0; second < 8; second++) {
      writtenSinceLastCall();
      script.pass(Duration.ofSeconds(1));
    }
    script.cluster.network.filter = (from, to, said) -> {
      if (from > 3 && said instanceof Request request) requests.add(request.getCommandCase());
      return false;
    };
    assertEquals(new BitSet(), writtenSinceLastCall());
    assertTrue(requests.size() <= 3, requests::toString);
  }
}
