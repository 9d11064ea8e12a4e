package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
import org.junit.jupiter.api.Test;

/** Goal: a running follower that lags catches up from the log. Method: drop its appends, with a tiny cache and log. */
class LaggingFollowerTest {
  @Test
  void itNeedsNoSnapshotAndTheLoopReadsNoDisk() {
    var cluster = new SimulatedCluster(1, 3, Map.of("entry_cache_size", "4KiB", "log_keep", "32KiB"));
    cluster.start();
    cluster.pass(Duration.ofSeconds(2));
    SimulatedStore leader = cluster.leader(1);
    RegionPeer peer = leader.store.peers.findActive(1);
    long lagging = leader.id % 3 + 1;
    cluster.network.filter = (from, to, said) -> to == lagging && said instanceof Message.Append;
    for (int i = 0; i < 400; i++) {
      cluster.write(leader, peer.region(), i % 16);
      cluster.pass(Duration.ofMillis(10));
    }
    assertTrue(peer.applier.flushedIndex() > 100, "the log could have been truncated");
    assertEquals(List.of(), peer.log.entriesInMemory(50, 60, 1 << 20));
    cluster.network.filter = null;
    cluster.awaitEqualReplicas();
    assertEquals(0, leader.environment.metrics().counter("transport.snapshots_sent").getCount());
    cluster.stop();
  }
}
