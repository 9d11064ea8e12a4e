package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import nokv.raftstore.client.Router;
import nokv.raftstore.health.HealthPoller;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.LocalNetwork;
import nokv.raftstore.net.Network;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.Request;
import nokv.raftstore.store.region.RegionState;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.StoreHealth;
import nokv.spi.Environment;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: every process gives the true number of stores that may fail, and counts only real acknowledgements. Method: a
 * simulated cluster of three regions, watched from each store and from a gateway.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class ClusterHealthTest {
  private static final long GATEWAY = 70;

  private final Map<Long, HealthPoller> pollers = new TreeMap<>();
  private SimulatedCluster cluster;

  private void start(String leaders, int stores, int replicas) {
    start(new SimulatedCluster(1, SimulatedCluster.topology(stores, replicas, "f", "r"), Map.of("leaders", leaders),
        null), replicas / 2);
  }

  private void start(SimulatedCluster given, int mayFail) {
    cluster = given;
    cluster.start();
    cluster.stores.forEach(this::watch);
    watch(GATEWAY, cluster.world.start().environment(), cluster.network.of(GATEWAY));
    cluster.pass(Duration.ofSeconds(3));
    awaitMayFail(mayFail, 3);
    assertNull(health().warning());
  }

  private void watch(SimulatedStore store) {
    watch(store.id, store.environment,
        new LocalNetwork(cluster.network.of(store.id), store.id, store.endpoint, store.environment));
  }

  private void watch(long id, Environment environment, Network network) {
    pollers.put(id, new HealthPoller(environment, network, new KnownStores(cluster.topology), id, address -> {}));
    pollers.get(id).start();
  }

  @AfterEach
  void stop() {
    cluster.stop();
  }

  private void crash(SimulatedStore store) {
    pollers.remove(store.id);
    store.crash();
  }

  private void restart(SimulatedStore store) {
    store.start();
    watch(store);
  }

  private ClusterHealth health() {
    return pollers.get(GATEWAY).health();
  }

  private StoreHealth healthOf(SimulatedStore store) {
    return health().stores().get((int) store.id - 1);
  }

  private SimulatedStore follower() {
    return cluster.stores.get((int) cluster.leader(1).id % 3);
  }

  private void awaitMayFail(int stores, int seconds) {
    cluster.await(stores + " stores may fail", Duration.ofSeconds(seconds),
        () -> pollers.values().stream().allMatch(each -> each.health().storesMayFail() == stores));
  }

  private void write(int tenthsOfSeconds) {
    for (int i = 0; i < tenthsOfSeconds; i++) {
      for (SimulatedStore store : cluster.stores) {
        if (!store.isUp()) continue;
        for (var region : store.regions.ledRegions()) {
          for (int key = 0; key < 16; key++) {
            if (!RegionState.range(region).contains(SimulatedCluster.key(key))) continue;
            cluster.write(store, region, key);
            break;
          }
        }
      }
      cluster.pass(Duration.ofMillis(100));
    }
  }

  private int followers(int wanted, int millis) {
    return cluster.world.await(pollers.get(GATEWAY).awaitFollowers(wanted, Duration.ofMillis(millis))).orElseThrow();
  }

  @ParameterizedTest
  @CsvSource({"together, 3, 3", "spread, 3, 3", "together, 5, 5", "spread, 5, 5", "spread, 5, 3"})
  void allProcessesCountDownWithEachLostStoreAlthoughTheRegionsSleep(String leaders, int stores, int replicas) {
    start(leaders, stores, replicas);
    assertEquals(leaders.equals("together") ? cluster.leader(1).id : 0, health().primary());
    assertEquals(replicas - 1, followers(9, 100));
    for (SimulatedStore store : cluster.stores) assertTrue(store.store.peers.isIdle(), "measuring wakes no region");
    for (int lost = 1; lost <= replicas / 2; lost++) {
      crash(cluster.stores.get(lost - 1));
      cluster.pass(Duration.ofSeconds(4));
      awaitMayFail(replicas / 2 - lost, 0);
      assertTrue(health().warning().contains("store " + lost + " does not answer"), health().warning());
      assertEquals(replicas - 1 - lost, followers(9, 100));
      assertEquals(replicas - 1 - lost, health().followersWithin(10_000));
    }
    crash(cluster.stores.get(replicas / 2));
    cluster.pass(Duration.ofSeconds(6));
    for (HealthPoller each : pollers.values()) assertEquals(ClusterHealth.State.CUT_OFF, each.health().state());
    for (SimulatedStore store : cluster.stores) if (!store.isUp()) restart(store);
    awaitMayFail(replicas / 2, 10);
  }

  @ParameterizedTest
  @CsvSource({"together, true", "together, false", "spread, true", "spread, false"})
  void aStoreWithALinkInOneDirectionOnlyIsDownAndCutOff(String leaders, boolean sends) {
    start(leaders, 3, 3);
    SimulatedStore broken = follower();
    for (SimulatedStore other : cluster.stores) {
      cluster.network.brokenLinks
          .add(new SimulatedNetwork.NetworkLink(sends ? other.id : broken.id, sends ? broken.id : other.id));
    }
    write(70);
    awaitMayFail(0, 0);
    assertEquals(StoreHealth.State.DOWN, healthOf(broken).state());
    assertTrue(healthOf(broken).lagEntries() > 0 && healthOf(broken).lagMillis() > 3_000, health().toString());
    assertEquals(1, followers(2, 100));
    assertEquals(3, cluster.stores.stream()
        .mapToInt(each -> (Integer) each.environment.metrics().getGauges().get("region.missing_replica").getValue())
        .sum());
    pollers.forEach((id, each) -> assertEquals(id == broken.id, each.health().state() == ClusterHealth.State.CUT_OFF));
    cluster.network.brokenLinks.clear();
    awaitMayFail(1, 10);
  }

  @Test
  void theLossOfAStoreWithoutReplicasCostsNoFollower() {
    start("together", 5, 3);
    crash(cluster.stores.getLast());
    cluster.pass(Duration.ofSeconds(4));
    awaitMayFail(1, 0);
    assertEquals(2, health().followersWithin(10_000));
    crash(follower());
    cluster.pass(Duration.ofSeconds(4));
    assertEquals(1, health().followersWithin(10_000));
  }

  @Test
  void aFollowerThatLagsBySecondsDoesNotCountUntilItHasCaughtUp() {
    start("together", 3, 3);
    SimulatedStore slow = follower();
    slow.slowLog(Duration.ofMillis(2900));
    write(50);
    for (int i = 0; i < 16; i++) {
      write(5);
      awaitMayFail(0, 0);
    }
    assertTrue(health().warning().contains("store " + slow.id + " lags"), health().warning());
    slow.slowLog(Duration.ZERO);
    write(70);
    assertNull(health().warning());
  }

  @Test
  void aWaitEndsWithTheSyncOfTheLastFollowerAndNotBefore() {
    start("together", 3, 3);
    follower().slowLog(Duration.ofMillis(400));
    write(1);
    assertEquals(1, followers(2, 100));
    var both = pollers.get(GATEWAY).awaitFollowers(2, Duration.ofSeconds(5)).toCompletableFuture();
    write(9);
    assertEquals(OptionalInt.of(2), both.getNow(null), "later writes do not prolong the wait");
    assertNull(health().warning());
  }

  @Test
  void aStoreThatHasLostItsDataCountsOnlyWhenItVotesAgain() {
    var placement = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1), Duration.ofMinutes(1),
        Duration.ZERO, Duration.ofHours(1), Duration.ofSeconds(1), Duration.ofMinutes(10), 0);
    start(new SimulatedCluster(1, 3, Map.of("leaders", "together"), placement), 1);
    SimulatedStore emptied = follower();
    crash(emptied);
    awaitMayFail(0, 2);
    emptied.loseDisk();
    restart(emptied);
    cluster.await("no warning", Duration.ofSeconds(60),
        () -> health().warning() == null || pollers.get(emptied.id).hasCaughtUp());
    assertTrue(emptied.store.peers.isServing());
    awaitMayFail(1, 1);
    assertTrue(pollers.get(emptied.id).hasCaughtUp());
  }

  @Test
  void theHealthStaysTheSameWhileReplicasAndLeadersMoveUnderLoad() {
    var placement = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1), Duration.ofMinutes(1),
        Duration.ZERO, Duration.ofHours(1), Duration.ofSeconds(1), Duration.ofMinutes(10), 0);
    start(new SimulatedCluster(4, 6, Map.of("leaders", "together"), placement, "bcdefghijklmnop".split("")), 1);
    var seen = new TreeSet<String>();
    for (HealthPoller each : pollers.values()) {
      each.attach("", () -> seen.add(each.health().storesMayFail() + " " + each.health().warning()));
    }
    cluster.network.delayMillis = 30;
    var router = new Router(cluster.world.start().environment(), cluster.network.of(90), cluster.topology,
        Router.Settings.of(cluster.topology));
    router.send(PlacementKey.bytes(),
        Request.newBuilder().setChangeStore(ChangeStore.newBuilder().setLeaders(Leaders.LEADERS_SPREAD)));
    write(200);
    assertTrue(cluster.stores.stream().allMatch(each -> each.store.peers.regionCount() >= 6));
    assertEquals(Set.of("1 null"), seen);
  }

  @Test
  void neitherALongElectionNorAPauseCutsAProcessOff() {
    start("together", 3, 3);
    var states = EnumSet.noneOf(ClusterHealth.State.class);
    for (HealthPoller each : pollers.values()) each.attach("", () -> states.add(each.health().state()));
    follower().pause(Duration.ofSeconds(5));
    cluster.pass(Duration.ofSeconds(8));
    long term = health().term();
    for (SimulatedStore store : cluster.stores) store.slowLog(Duration.ofMillis(2500));
    crash(cluster.leader(1));
    // No election ends before a timeout and a sync have passed.
    cluster.pass(Duration.ofSeconds(3));
    assertEquals(0, health().primary());
    cluster.await("a primary", Duration.ofSeconds(30), () -> health().primary() != 0);
    assertTrue(health().term() > term);
    assertFalse(states.contains(ClusterHealth.State.CUT_OFF));
  }

  @Test
  void theLeadersCountAsSpreadOnceThePrimaryHasASuccessorWithThatOption() {
    start("together", 3, 3);
    SimulatedStore primary = cluster.leader(1);
    for (SimulatedStore other : cluster.stores) {
      if (other.id == primary.id) continue;
      crash(other);
      other.setOptions(Map.of("leaders", "spread"));
      restart(other);
      cluster.pass(Duration.ofSeconds(3));
    }
    assertTrue(pollers.values().stream().noneMatch(HealthPoller::areLeadersSpread));
    crash(primary);
    cluster.await("no primary", Duration.ofSeconds(5),
        () -> pollers.values().stream().allMatch(HealthPoller::areLeadersSpread));
  }
}
