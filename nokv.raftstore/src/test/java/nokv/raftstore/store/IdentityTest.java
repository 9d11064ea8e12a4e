package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import nokv.raftstore.ClusterRecovery;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreGreeting;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.store.identity.IdentityRecord;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.EngineBatch;
import nokv.spi.Topology;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a store takes part only with the directory that the others have recorded, or as a new store. Method: a
 * simulated cluster in which disks are lost, swapped, taken from another cluster and given back. The cluster must not
 * lose acknowledged data and must not need an operator.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class IdentityTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final PlacementOptions PLACEMENT = placement(3);

  private static PlacementOptions placement(int replicas) {
    return new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1), Duration.ofSeconds(60), Duration.ZERO,
        Duration.ofHours(72), Duration.ofSeconds(1), Duration.ofMinutes(10), replicas);
  }

  static SimulatedCluster cluster(long seed) {
    return new SimulatedCluster(seed, SimulatedCluster.topology(3, 3, "h"), Map.of(), PLACEMENT);
  }

  static void write(SimulatedCluster cluster, int count) {
    int before = cluster.writes;
    for (int i = 0; cluster.writes < before + count; i++) {
      int key = i % 16;
      for (SimulatedStore store : cluster.stores) {
        if (!store.isUp()) continue;
        for (Region region : store.store.peers.regions())
          if (RegionState.range(region).contains(SimulatedCluster.key(key)))
            cluster.write(store, region, key);
      }
      cluster.pass(Duration.ofMillis(20));
      assertTrue(i < 3000, "no writes, seed " + cluster.seed);
    }
  }

  private static SimulatedCluster started(long seed, int writes) {
    var cluster = cluster(seed);
    cluster.start();
    write(cluster, writes);
    return cluster;
  }

  private static boolean haveAll(SimulatedCluster cluster, int peers) {
    return cluster.stores.stream().filter(SimulatedStore::isUp)
        .allMatch(store -> store.store.peers.regions().size() == cluster.topology.regions().size()
            && store.store.peers.regions().stream()
                .allMatch(region -> region.getPeersCount() == peers
                    && region.getPeersList().stream().noneMatch(Peer::getLearner)));
  }

  /**
   * Only one intact disk contains the acknowledged write. The store that has lost its disk and the one that was down
   * must not continue without it.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void aStoreThatHasLostItsDiskDoesNotVoteForWhatItNoLongerHas(long seed) {
    var cluster = started(seed, 5);
    cluster.stores.get(0).crash();
    write(cluster, 20);
    cluster.stores.get(1).crash();
    cluster.stores.get(2).crash();
    cluster.stores.get(1).loseDisk();
    cluster.stores.get(0).start();
    cluster.stores.get(1).start();
    cluster.pass(Duration.ofSeconds(20));
    assertFalse(cluster.stores.get(0).store.peers.isServing() || cluster.stores.get(1).store.peers.isServing());
    cluster.stores.get(2).start();
    cluster.await("a whole replica on each store", TIMEOUT, () -> haveAll(cluster, 3));
    assertEquals(Origin.JOINED, cluster.stores.get(1).store.identities.own().getOrigin());
    cluster.awaitEqualReplicas();
    // The new peer on store 2 is a voter, so writes succeed without store 3.
    cluster.stores.get(2).crash();
    write(cluster, 5);
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aLateFirstGreetingDoesNotHideThatAStoreHasLostItsDisk() {
    var cluster = started(6, 5);
    SimulatedStore emptied = cluster.stores.get(1);
    Peer former = emptied.store.peers.findActive(1).self();
    emptied.crash();
    emptied.loseDisk();
    emptied.start();
    var greeting = StoreGreeting.newBuilder().setIdentity(emptied.store.identities.own());
    cluster.await("a whole replica on each store", TIMEOUT, () -> haveAll(cluster, 3));
    SimulatedStore first = cluster.stores.getFirst();
    cluster.ask(first, Request.newBuilder().setStoreGreeting(greeting).build());
    cluster.pass(Duration.ofSeconds(3));
    assertTrue(first.store.identities.isLost(former));
    cluster.awaitEqualReplicas();
  }

  /** Method: store 1 is down while store 2 gets a new disk and new peers, and then must elect leaders with it alone. */
  @Test
  void aStoreWithAnOldListWorksWithTheNewDirectoryOfAnother() {
    var cluster = new SimulatedCluster(7, SimulatedCluster.topology(5, 5, "h"), Map.of(), placement(5));
    cluster.start();
    write(cluster, 5);
    cluster.pass(Duration.ofSeconds(3));
    SimulatedStore emptied = cluster.stores.get(1);
    cluster.stores.getFirst().crash(1);
    emptied.crash();
    emptied.loseDisk();
    emptied.start();
    cluster.await("new voters", TIMEOUT, () -> haveAll(cluster, 5));
    var peers = peerIds(emptied);
    cluster.stores.subList(3, 5).forEach(SimulatedStore::crash);
    cluster.stores.getFirst().start();
    write(cluster, 20);
    cluster.pass(Duration.ofSeconds(10));
    assertEquals(peers, peerIds(emptied));
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aSecondProcessWithTheIdOfARunningStoreDisplacesNothing() {
    var cluster = started(7, 5);
    cluster.pass(Duration.ofSeconds(3));
    var before = peerIds(cluster);
    StoreIdentity real = cluster.stores.getLast().store.identities.own();
    var report = StoreReport.newBuilder().setStoreId(3)
        .setMember(StoreMember.newBuilder().setStoreId(3).setAddr("new:1"))
        .setIdentity(real.toBuilder().setDirectoryId(1).setOrigin(Origin.JOINED));
    var router = new Router(cluster.world.start().environment(), cluster.network.of(99), cluster.topology,
        Router.Settings.of(cluster.topology));
    for (int i = 0; i < 20; i++) {
      var answer = router.send(PlacementKey.bytes(), Request.newBuilder().setStoreReport(report)).toCompletableFuture();
      cluster.await("the answer", TIMEOUT, answer::isDone);
      assertEquals(real, answer.join().getStoreReport().getStores().getStores(2).getIdentity());
      cluster.pass(Duration.ofMillis(200));
    }
    assertEquals(before, peerIds(cluster));
    cluster.stop();
  }

  @Test
  void aClusterBeginsInWhateverOrderItsStoresAreStartedAndAgreesOnOneId() {
    var cluster = cluster(5);
    for (int each : new int[] {2, 0, 1}) {
      assertTrue(cluster.stores.stream().noneMatch(store -> store.isUp() && store.store.peers.isServing()));
      cluster.stores.get(each).start();
      cluster.pass(Duration.ofSeconds(7));
    }
    write(cluster, 5);
    cluster.await("one id", TIMEOUT, () -> cluster.stores.stream()
        .map(store -> store.store.identities.own().getClusterId()).distinct().count() == 1
        && cluster.stores.getFirst().store.identities.own().getClusterId() != 0);
    assertTrue(cluster.stores.stream().allMatch(store -> store.store.identities.own().getOrigin() == Origin.FIRST
        && store.store.startupObstacle().isEmpty()));
  }

  @Test
  void aStoreSaysForWhomItsFirstStartWaits() {
    var cluster = cluster(6);
    cluster.stores.get(0).start();
    cluster.stores.get(1).start();
    cluster.pass(Duration.ofSeconds(10));
    assertTrue(cluster.stores.get(0).store.startupObstacle().contains("stores [3]"),
        cluster.stores.get(0).store.startupObstacle());
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void theDiskOfAnotherClusterTakesPartInNothing(long seed) {
    var staging = cluster(seed + 100);
    var cluster = cluster(seed);
    for (var each : List.of(staging, cluster)) {
      each.start();
      write(each, 20);
      each.pass(Duration.ofSeconds(2));
    }
    staging.stores.forEach(SimulatedStore::crash);
    var store = cluster.stores.get((int) seed - 1);
    store.crash();
    var own = store.disk();
    store.setDisk(staging.stores.get((int) seed - 1).disk());
    store.start();
    cluster.await("the refusal", TIMEOUT, () -> store.store.refused().toCompletableFuture().isDone());
    assertTrue(store.store.refused().toCompletableFuture().join().getMessage().contains("belongs to cluster"));
    cluster.pass(Duration.ofSeconds(5));
    assertFalse(store.store.peers.isServing());
    store.crash();
    store.setDisk(own);
    cluster.healAndAwaitEqualReplicas();
  }

  /**
   * All stores start at the same time. The one with the wrong disk is detected as soon as the others have found each
   * other.
   */
  @Test
  void theDiskOfAnotherClusterIsRefusedAfterACommonStart() {
    var staging = cluster(108);
    var cluster = cluster(8);
    for (var each : List.of(staging, cluster)) {
      each.start();
      write(each, 20);
      each.pass(Duration.ofSeconds(2));
      each.stores.forEach(SimulatedStore::crash);
    }
    var own = cluster.stores.get(0).disk();
    cluster.stores.get(0).setDisk(staging.stores.get(0).disk());
    cluster.start();
    cluster.await("the refusal", TIMEOUT, () -> cluster.stores.get(0).store.refused().toCompletableFuture().isDone());
    write(cluster, 5);
    cluster.stores.get(0).crash();
    cluster.stores.get(0).setDisk(own);
    cluster.healAndAwaitEqualReplicas();
  }

  /** Directories as the released build leaves them, without identities. */
  @Test
  void directoriesWithoutIdentityGetOneOneAfterTheOther() {
    var cluster = started(9, 20);
    for (SimulatedStore store : cluster.stores) {
      store.crash();
      var engine = store.openWithoutStore();
      var batch = new EngineBatch();
      IdentityRecord.loadAll(engine).keySet().forEach(each -> IdentityRecord.removeFrom(batch, each));
      engine.write(batch);
      store.crash(1);
    }
    cluster.start();
    write(cluster, 5);
    assertTrue(cluster.stores.stream().allMatch(store -> store.store.identities.own().getOrigin() == Origin.UPGRADED));
    // A store loses its disk. The upgraded stores know that their records may be incomplete.
    cluster.stores.get(1).crash();
    cluster.stores.get(1).loseDisk();
    cluster.stores.get(1).start();
    cluster.await("a whole replica on each store", TIMEOUT, () -> haveAll(cluster, 3));
    assertEquals(Origin.JOINED, cluster.stores.get(1).store.identities.own().getOrigin());
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aDiskThatWasThoughtLostMayComeBack() {
    var cluster = started(10, 20);
    cluster.pass(Duration.ofSeconds(2));
    var store = cluster.stores.get(2);
    store.crash();
    var old = store.disk();
    store.loseDisk();
    store.start();
    cluster.await("new peers", TIMEOUT, () -> haveAll(cluster, 3));
    write(cluster, 5);
    store.crash();
    store.setDisk(old);
    store.start();
    cluster.await("peers on the old disk", TIMEOUT, () -> haveAll(cluster, 3)
        && store.store.identities.own().getOrigin() == Origin.FIRST
        && cluster.stores.getFirst().store.peers.regions().stream()
            .allMatch(region -> region.getPeersList().stream()
                .anyMatch(peer -> peer.getDirectoryId() == store.store.identities.own().getDirectoryId())));
    cluster.healAndAwaitEqualReplicas();
  }

  /** A region that started with one peer has added others. Its first store must not create it again. */
  @Test
  void aRegionThatBeganWithOnePeerIsNotBegunTwice() {
    var cluster = new SimulatedCluster(11, SimulatedCluster.topology(3, 1), Map.of(), PLACEMENT);
    cluster.start();
    write(cluster, 5);
    cluster.await("three peers", TIMEOUT, () -> haveAll(cluster, 3));
    write(cluster, 20);
    var first = cluster.stores.getFirst();
    first.crash();
    first.loseDisk();
    first.start();
    write(cluster, 5);
    cluster.await("three peers again", TIMEOUT, () -> haveAll(cluster, 3));
    cluster.healAndAwaitEqualReplicas();
  }

  /**
   * In a cluster of five, two stores may be silent at the first start, unless a third could have formed a majority with
   * them.
   */
  @Test
  void aClusterOfFiveBeginsWithoutOneOfThem() {
    var cluster = new SimulatedCluster(12, SimulatedCluster.topology(5, 5), Map.of(), null);
    for (int i = 0; i < 3; i++) cluster.stores.get(i).start();
    cluster.pass(Duration.ofSeconds(10));
    assertTrue(cluster.stores.subList(0, 3).stream().noneMatch(store -> store.store.peers.isServing()));
    cluster.stores.get(3).start();
    write(cluster, 5);
    cluster.stores.get(4).start();
    cluster.healAndAwaitEqualReplicas();
  }

  /** Two of three stores are lost. The third continues with its data, and others join it. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6})
  void theLastStoreBecomesAClusterOfItsOwn(long seed) {
    var cluster = started(seed, 40);
    // The last writes must reach all stores, so that nothing is missing.
    cluster.pass(Duration.ofSeconds(2));
    long before = cluster.stores.getFirst().store.identities.own().getClusterId();
    cluster.stores.forEach(SimulatedStore::crash);
    var last = cluster.stores.get((int) seed % 3);
    var result = last
        .runOffline((environment, engine) -> ClusterRecovery.recover(environment, engine, last.config(), last.id));
    assertEquals(List.of(), result.get("empty_ranges"));
    for (SimulatedStore store : cluster.stores) if (store != last) store.loseDisk();
    cluster.start();
    cluster.await("a whole replica on each store", Duration.ofMinutes(2), () -> haveAll(cluster, 3));
    assertNotEquals(before, last.store.identities.own().getClusterId());
    write(cluster, 5);
    cluster.healAndAwaitEqualReplicas();
  }

  /** A lost store returns after the recovery. Its data have diverged, so it must be refused. */
  @Test
  void aStoreOfBeforeTheRecoveryIsRefused() {
    var cluster = started(13, 20);
    cluster.pass(Duration.ofSeconds(2));
    cluster.stores.forEach(SimulatedStore::crash);
    var last = cluster.stores.getFirst();
    last.runOffline((environment, engine) -> ClusterRecovery.recover(environment, engine, last.config(), last.id));
    last.start();
    var early = cluster.stores.getLast();
    early.start();
    cluster.await("the refusal", TIMEOUT, () -> early.store.refused().toCompletableFuture().isDone());
    assertEquals(Set.of(1L),
        Set.copyOf(last.store.peers.regions().stream().flatMap(region -> region.getPeersList().stream())
            .map(Peer::getStoreId).toList()));
  }

  // Releases that are too old

  @Test
  void aStoreOfAnOutdatedReleaseTakesNoPartUntilItIsUpgraded() {
    var cluster = started(1, 5);
    SimulatedStore old = cluster.stores.getLast();
    cluster.network.outdated.add(old.id);
    cluster.pass(Duration.ofSeconds(3));
    write(cluster, 5);
    cluster.pass(Duration.ofSeconds(1));
    SimulatedStore first = cluster.stores.getFirst();
    SimulatedStore second = cluster.stores.get(1);
    second.crash();
    int before = cluster.writes;
    for (int i = 0; i < 100; i++) {
      for (SimulatedStore store : List.of(first, old)) cluster.write(store, store.store.peers.regions().getFirst(), 0);
      cluster.pass(Duration.ofMillis(100));
    }
    assertEquals(before, cluster.writes, "the outdated store has made a majority");
    assertFalse(first.store.refused().toCompletableFuture().isDone());
    second.start();
    cluster.network.outdated.clear();
    cluster.await("a whole replica on each store", TIMEOUT, () -> haveAll(cluster, 3));
    write(cluster, 5);
    cluster.awaitEqualReplicas();
  }

  @Test
  void theFirstUpgradedStoreOfAnOutdatedClusterStopsAndNamesTheWay() {
    var cluster = started(1, 5);
    cluster.network.outdated.addAll(List.of(2L, 3L));
    var refusal = cluster.stores.getFirst().store.refused().toCompletableFuture();
    cluster.await("the refusal", TIMEOUT, refusal::isDone);
    String message = refusal.join().getMessage();
    assertTrue(message.contains("[2, 3] runs a release before 0.6.0") && message.contains("at once"), message);
  }

  /** The directories of the first release have regions, but no identities. */
  @Test
  void storesWithoutIdentitiesThatAreUpgradedAtOnceKeepAllPeers() {
    var cluster = started(2, 20);
    var before = peerIds(cluster);
    cluster.stores.forEach(SimulatedStore::crash);
    for (SimulatedStore store : cluster.stores) {
      store.openWithoutStore();
      var batch = new EngineBatch();
      IdentityRecord.loadAll(store.engine).keySet().forEach(each -> IdentityRecord.removeFrom(batch, each));
      store.engine.write(batch);
      store.crash(1);
    }
    cluster.stores.forEach(SimulatedStore::start);
    write(cluster, 20);
    cluster.awaitEqualReplicas();
    assertEquals(before, peerIds(cluster));
    assertTrue(cluster.stores.stream().allMatch(store -> store.store.identities.own().getOrigin() == Origin.UPGRADED));
  }

  private static Set<Long> peerIds(SimulatedCluster cluster) {
    return cluster.stores.stream().flatMap(store -> peerIds(store).stream()).collect(Collectors.toSet());
  }

  private static Set<Long> peerIds(SimulatedStore store) {
    return store.store.peers.regions().stream().flatMap(region -> region.getPeersList().stream()).map(Peer::getPeerId)
        .collect(Collectors.toSet());
  }

  @Test
  void aReplacementAtAnotherAddressSaysSoUntilTheOthersReachIt() {
    var cluster = started(1, 5);
    SimulatedStore moved = cluster.stores.getLast();
    moved.crash();
    moved.loseDisk();
    write(cluster, 5);
    var listed = new ArrayList<>(cluster.topology.stores());
    listed.set(2, new Topology.Store(3, "new:1", "new:1", "new:1", "new:1"));
    moved.configure(new Topology(8, null, listed, cluster.topology.regions()));
    moved.start();
    cluster.await("the obstacle", TIMEOUT, () -> moved.store.startupObstacle().contains("looks for it at h:1"));
    cluster.await("its data", TIMEOUT, () -> haveAll(cluster, 3));
    assertEquals("", moved.store.startupObstacle(), "both addresses lead to the store");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 20})
  void theLastStoreWithDataNamesRecover(int secondsUntilRestart) {
    var cluster = started(1, 5);
    cluster.pass(Duration.ofSeconds(5));
    List<SimulatedStore> emptied = cluster.stores.subList(1, 3);
    emptied.forEach(SimulatedStore::crash);
    emptied.forEach(SimulatedStore::loseDisk);
    cluster.pass(Duration.ofSeconds(secondsUntilRestart));
    emptied.forEach(SimulatedStore::start);
    cluster.await("the advice", TIMEOUT, () -> cluster.stores.getFirst().environment.events().after(0).stream()
        .anyMatch(event -> event.text().contains("nokv-launcher recover")));
  }
}
