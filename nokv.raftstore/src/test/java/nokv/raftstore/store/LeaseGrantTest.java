package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import nokv.raftstore.raft.Message;
import org.junit.jupiter.api.Test;

/** Goal: a leader relies only on promises that outlast a crash. Method: a simulated cluster with a hanging log. */
final class LeaseGrantTest {
  private static final long NEW_REGION = 9;

  private final ScriptedCluster script = new ScriptedCluster(1, 3);

  /** Reads the new region for some time, and returns true if its leader then has a lease. */
  private boolean hasLeaseAfter(Duration time) {
    for (int millis = 0; millis < time.toMillis(); millis += 10) {
      script.cluster.read(script.store(1), script.region(NEW_REGION), 15);
      script.pass(Duration.ofMillis(10));
    }
    return script.store(1).regions.leaseOf(new byte[] {'z'}).isValid();
  }

  /** After a crash, such a peer looks like a new one, which votes at once. */
  @Test
  void aPeerGrantsNoLeaseUntilItHasStoredAState() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Message message && message.to() == 93;
    script.cluster.administer(1, region -> RegionChangeTest.split("c", NEW_REGION, 91L, 92L, 93L));
    script.pass(Duration.ofMillis(200));
    assertTrue(hasLeaseAfter(Duration.ofMillis(200)));

    script.store(3).hangLog(true);
    script.cluster.network.filter = (from, to, said) -> said instanceof Message message && message.to() == 92;
    assertFalse(hasLeaseAfter(Duration.ofSeconds(1)));
    assertFalse(script.peer(3, NEW_REGION).log.hasState());

    script.store(3).hangLog(false);
    assertTrue(hasLeaseAfter(Duration.ofSeconds(1)));
    script.settle();
  }
}
