package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionState;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a busy processor or a slow disk delays requests, but changes no leader and stops no election. Method: a
 * simulated cluster whose processes get no processor for random times and whose log writes take long.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class BusyMachineTest {
  private static SimulatedCluster cluster(long seed) {
    return new SimulatedCluster(seed, 3, Map.of(), "h");
  }

  private static SimulatedCluster started(long seed) {
    var cluster = cluster(seed);
    cluster.start();
    write(cluster, 20, Duration.ofSeconds(20));
    return cluster;
  }

  private static List<Long> terms(SimulatedCluster cluster) {
    return cluster.stores.stream().flatMap(store -> store.store.peers.all().stream()).map(peer -> peer.node.term())
        .toList();
  }

  private static Duration between(SimulatedCluster cluster, int least, int most) {
    return Duration.ofMillis(least + cluster.world.random().nextInt(most - least));
  }

  /** Writes until some writes through any leader were acknowledged. Returns the time that took. */
  private static Duration write(SimulatedCluster cluster, int count, Duration most) {
    long start = cluster.world.nanos();
    int goal = cluster.writes + count;
    cluster.await(count + " writes", most, () -> {
      int key = cluster.world.random().nextInt(16);
      for (SimulatedStore store : cluster.stores) {
        if (!store.isUp()) continue;
        for (Region region : store.store.peers.regions()) {
          RegionPeer peer = store.store.peers.findActive(region.getId());
          if (peer == null || !peer.leads() || !RegionState.range(region).contains(SimulatedCluster.key(key))) continue;
          cluster.write(store, region, key);
          cluster.read(store, region, key);
        }
      }
      for (int i = 0; i < 20; i++) cluster.step();
      return cluster.writes >= goal;
    });
    return Duration.ofNanos(cluster.world.nanos() - start);
  }

  /** The whole machine stands still for longer than an election timeout, as if frozen or overloaded. */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void aPauseOfTheWholeMachineChangesNoLeader(long seed) {
    var cluster = started(seed);
    var before = terms(cluster);
    for (int i = 0; i < 30; i++) {
      Duration pause = between(cluster, 700, 4000);
      for (SimulatedStore store : cluster.stores) store.pause(pause.plus(between(cluster, 0, 50)));
      cluster.pass(pause.plusMillis(50));
      write(cluster, 5, Duration.ofSeconds(5));
    }
    assertEquals(before, terms(cluster), "elections, seed " + seed);
    cluster.awaitEqualReplicas();
  }

  /** One process after the other is late, but the leaders are never silent for an election timeout. */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void aStoreThatWasPausedStartsNoElection(long seed) {
    var cluster = started(seed);
    var before = terms(cluster);
    for (int i = 0; i < 30; i++) {
      SimulatedStore store = cluster.any();
      boolean leads = store.store.peers.all().stream().anyMatch(RegionPeer::leads);
      store.pause(leads ? between(cluster, 50, 400) : between(cluster, 700, 4000));
      write(cluster, 5, Duration.ofSeconds(10));
    }
    assertEquals(before, terms(cluster), "elections, seed " + seed);
    cluster.awaitEqualReplicas();
  }

  /** The missed time must end the lease: another store may lead by then. Every read checks this. */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void aLeaderThatWasPausedReadsNothingOld(long seed) {
    var cluster = started(seed);
    for (int i = 0; i < 10; i++) {
      SimulatedStore leader = cluster.leader(1 + i % 2);
      leader.pause(between(cluster, 1000, 6000));
      write(cluster, 60, Duration.ofSeconds(20));
    }
    assertTrue(cluster.reads > 100, "only " + cluster.reads + " reads, seed " + seed);
    cluster.awaitEqualReplicas();
  }

  @Test
  void aLostLeaderIsNoticedSoonAfterAPause() {
    var cluster = started(6);
    SimulatedStore leader = cluster.leader(1);
    for (SimulatedStore store : cluster.stores) store.pause(Duration.ofSeconds(3));
    cluster.pass(Duration.ofSeconds(3));
    leader.crash();
    assertNotEquals(leader, cluster.leader(1));
    write(cluster, 20, Duration.ofSeconds(5));
  }

  /** Its pauses grow to three election timeouts. Each region would have to learn that by elections of its own. */
  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void aStoreThatBecomesSlowKeepsItsLeadersUntilItDies(long seed) {
    var cluster = started(seed);
    var before = terms(cluster);
    SimulatedStore slow = cluster.leader(1);
    for (int millis = 300; millis < 1800; millis += millis / 20) {
      slow.pause(Duration.ofMillis(millis));
      cluster.pass(Duration.ofMillis(millis));
      write(cluster, 20, Duration.ofSeconds(5));
    }
    assertEquals(before, terms(cluster), "elections, seed " + seed);
    slow.crash();
    cluster.pass(Duration.ofMillis(5));
    cluster.network.breakConnections(slow.id);
    cluster.await("another leader", Duration.ofMillis(1200),
        () -> cluster.stores.stream().anyMatch(each -> each.isUp() && each.store.peers.findActive(1).leads()));
  }

  /** Each process gets the processor for some moments only, and never together with the others. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void aClusterOnAnOverloadedMachineBecomesCalm(long seed) {
    var cluster = started(seed);
    var terms = new ArrayList<Long>();
    for (int minute = 0; minute < 4; minute++) {
      long end = cluster.world.nanos() + Duration.ofMinutes(1).toNanos();
      long[] next = new long[3];
      while (cluster.world.nanos() < end) {
        for (int i = 0; i < 3; i++) {
          if (next[i] > cluster.world.nanos()) continue;
          Duration pause = between(cluster, 100, 1500);
          cluster.stores.get(i).pause(pause);
          next[i] = cluster.world.nanos() + pause.plus(between(cluster, 20, 100)).toNanos();
        }
        cluster.pass(Duration.ofMillis(10));
      }
      terms.add(terms(cluster).stream().mapToLong(each -> each).max().orElseThrow());
    }
    assertTrue(terms.getLast() - terms.getFirst() < 10, "terms after each minute: " + terms + ", seed " + seed);
    write(cluster, 20, Duration.ofSeconds(20));
    cluster.awaitEqualReplicas();
  }

  /** Votes take longer to store than an election timeout, on all stores or on two of three. */
  @ParameterizedTest
  @ValueSource(ints = {100, 400, 800})
  void aNewClusterWithSlowDisksTakesWritesAfterAFewOfThem(int millis) {
    for (long seed = 1; seed <= 2; seed++) {
      var cluster = cluster(seed);
      cluster.start();
      int slow = 1 + (int) seed;
      for (SimulatedStore store : cluster.stores.subList(0, slow)) store.slowLog(Duration.ofMillis(millis));
      write(cluster, 1, Duration.ofMillis(12L * millis));
    }
  }
}
