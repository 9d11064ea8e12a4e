package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Request;
import nokv.raftstore.store.peer.RegionPeer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: a quiet store keeps little log. Method: a region without writes pins all that its neighbour logs. */
@Tag("extended")
class QuietLogTest {
  /** Two segments, as by default. */
  private static final long KEEP = 128 << 10;

  @Test
  void theLogShrinksWithoutWritesOnceAllStoresArePresent() {
    var cluster = new SimulatedCluster(1, 3, Map.of("log_keep", Long.toString(KEEP)), "z");
    cluster.start();
    cluster.pass(Duration.ofSeconds(2));
    SimulatedStore leader = cluster.leader(1);
    RegionPeer peer = leader.store.peers.findActive(1);
    for (int i = 0; i < 1500; i++) {
      cluster.write(leader, peer.region(), i % 16);
      cluster.pass(Duration.ofMillis(10));
    }
    cluster.stores.get((int) leader.id % 3).crash();
    cluster.pass(Duration.ofMinutes(1));
    assertTrue(leader.engine.log().pinnedBytes() > 2 * KEEP);

    cluster.healAndAwaitEqualReplicas();
    cluster.pass(Duration.ofMinutes(2));
    for (SimulatedStore store : cluster.stores) {
      long pinned = store.engine.log().pinnedBytes();
      assertTrue(pinned <= KEEP, "store " + store.id + " keeps " + pinned + " bytes");
      assertEquals(0, store.environment.metrics().counter("transport.snapshots_sent").getCount());
    }
    cluster.stores.forEach(SimulatedStore::crash);
    cluster.healAndAwaitEqualReplicas();
    cluster.stop();
  }

  @Test
  void aStoreThatLosesItsLastReplicaReleasesItsLog() {
    var script = new ScriptedCluster(1, 3);
    for (int i = 0; i < 1500; i++) {
      script.cluster.write(script.store(1), script.region(1), i % 16);
      script.cluster.pass(Duration.ofMillis(2));
    }
    SimulatedStore drained = script.store(3);
    assertTrue(drained.engine.log().pinnedBytes() > KEEP);
    Peer last = script.peer(3, 1).self();
    script.cluster.administer(1, region -> Request.newBuilder()
        .setChangePeer(ChangePeer.newBuilder().setChange(ChangePeer.Change.REMOVE).setPeer(last)));
    script.runUntil("the release", () -> drained.engine.log().pinnedBytes() < KEEP);
    drained.crash();
    drained.start();
    script.pass(Duration.ofSeconds(1));
    assertEquals(List.of(), drained.store.peers.regions());
  }
}
