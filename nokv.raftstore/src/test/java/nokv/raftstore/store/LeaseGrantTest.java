package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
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

  /** The transfer and the removal of its receiver fall into one round, so the message leaves a sole voter. */
  @Test
  void aSoleVoterKeepsItsLeaseBesideATransferToThePeerThatItHasJustDemoted() {
    script.cluster.administer(1, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103));
    script.pass(Duration.ofSeconds(1));
    RegionPeer leader = script.peer(1, 1);
    RegionPeer removed = script.peer(2, 1);
    script.store(1).applying.hang(true);
    script.store(2).applying.hang(true);
    var _ = script.store(1).endpoint.handle(RegionChangeTest.change(ChangePeer.Change.REMOVE, 2, 102)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.pass(Duration.ofMillis(200));
    var transfers = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.TimeoutNow) transfers.incrementAndGet();
      return false;
    };
    script.store(1).applying.hang(false);
    script.runUntil("the applied demotion",
        () -> leader.applier.applied().region().getPeersList().stream().anyMatch(Peer::getLeaving));
    // As an event of the next round, before the one that reports the demotion.
    leader.transferLeadership(removed.self());
    script.pass(Duration.ofSeconds(2));
    assertEquals(1, transfers.get());
    assertFalse(removed.leads());
    assertTrue(leader.node.configuration().isSingleVoter());
    assertTrue(script.store(1).regions.leaseOf(new byte[] {'a'}).isValid());
    script.store(2).applying.hang(false);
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
