package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.Region;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.junit.jupiter.api.Test;

/** Goal: the options of the raft groups take effect. Method: simulated clusters that differ in one option. */
final class StoreOptionsTest {
  private static SimulatedCluster started(Map<String, String> options) {
    var cluster = new SimulatedCluster(1, 3, options);
    cluster.start();
    cluster.leader(1);
    cluster.pass(Duration.ofSeconds(10));
    return cluster;
  }

  private static Region region(SimulatedStore store) {
    return store.store.peers.regions().getFirst();
  }

  private static long millisWithoutLeader(int electionTicks) {
    var cluster = started(Map.of("election_ticks", String.valueOf(electionTicks)));
    SimulatedStore silent = cluster.leader(1);
    long start = cluster.world.millis();
    cluster.network.isolated = silent.id;
    cluster.await("another leader", Duration.ofMinutes(1), () -> cluster.stores.stream()
        .anyMatch(store -> store != silent && cluster.status(store).getFirst().getLeader().getStoreId() == store.id));
    return cluster.world.millis() - start;
  }

  @Test
  void aSilentLeaderIsReplacedAfterTheElectionTicks() {
    assertTrue(millisWithoutLeader(12) < 2000);
    assertTrue(millisWithoutLeader(80) > 2500);
  }

  /** Counts the messages during a second in which one follower lacks a write, so that the region stays awake. */
  private static long messages(int heartbeatTicks) {
    var cluster = started(Map.of("election_ticks", "60", "heartbeat_ticks", String.valueOf(heartbeatTicks)));
    SimulatedStore leader = cluster.leader(1);
    cluster.network.isolated = leader.id % 3 + 1;
    cluster.write(leader, region(leader), 0);
    long before = cluster.network.sent;
    cluster.pass(Duration.ofSeconds(1));
    return cluster.network.sent - before;
  }

  @Test
  void moreHeartbeatTicksMeanFewerMessages() {
    long frequent = messages(1);
    long rare = messages(20);
    assertTrue(frequent > rare + 20, frequent + " and " + rare + " messages");
  }

  private static long entriesOfTenWrites(String entrySize) {
    var cluster = started(Map.of("entry_size", entrySize));
    SimulatedStore leader = cluster.leader(1);
    var lead = cluster.world.await(leader.regions.confirmLeadership(SimulatedCluster.context(region(leader))));
    long before = cluster.status(leader).getFirst().getCommitted();
    for (int i = 1; i <= 10; i++) {
      leader.regions.propose(lead,
          List.of(new EngineBatch.Entry(0, SimulatedCluster.key(i), i, Kind.PUT, i, 0, new byte[1000])));
    }
    cluster.pass(Duration.ofSeconds(1));
    return cluster.status(leader).getFirst().getCommitted() - before;
  }

  @Test
  void writesShareAnEntryUpToTheEntrySize() {
    assertEquals(1, entriesOfTenWrites("1MiB"));
    assertEquals(5, entriesOfTenWrites("2500"));
  }
}
