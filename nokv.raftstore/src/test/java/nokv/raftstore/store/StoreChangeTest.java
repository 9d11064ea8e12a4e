package nokv.raftstore.store;

import static nokv.raftstore.store.IdentityTest.write;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreMember.State;
import nokv.runtime.health.StoreRemovedException;
import nokv.spi.EventLog;
import nokv.spi.Topology;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the stores of a running cluster can be changed without losing an acknowledged write, although the config files
 * of the stores differ. Method: a simulated cluster of three stores under load, to which stores are added and from
 * which others are removed.
 */
class StoreChangeTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1),
      Duration.ofSeconds(60), Duration.ZERO, Duration.ofHours(72), Duration.ofSeconds(1), Duration.ofMinutes(10), 0);

  private final List<String> refusals = new ArrayList<>();

  private static SimulatedCluster cluster(long seed) {
    var cluster = new SimulatedCluster(seed, SimulatedCluster.topology(3, 3, "h"), Map.of(), PLACEMENT);
    cluster.start();
    write(cluster, 10);
    return cluster;
  }

  /** Starts an additional store. Its file lists only itself and one other store. */
  private static SimulatedStore add(SimulatedCluster cluster, long id, long other) {
    var full = SimulatedCluster.topology((int) id, 3, "h");
    var regions = full.regions().stream()
        .map(region -> new Topology.Region(region.id(), region.range(), 1, 1,
            region.peers().stream().filter(peer -> peer.storeId() == other).toList(), other))
        .toList();
    var stores = full.stores().stream().filter(store -> store.storeId() == id || store.storeId() == other).toList();
    var added = cluster.add(id, new Topology(8, null, stores, regions));
    added.start();
    return added;
  }

  private void change(SimulatedCluster cluster, long store, State state) {
    var router = new Router(cluster.world.start().environment(), cluster.network.of(99), cluster.topology,
        Router.Settings.of(cluster.topology));
    var done = router.send(PlacementKey.bytes(), Request.newBuilder()
        .setChangeStore(ChangeStore.newBuilder().setStoreId(store).setState(state))).toCompletableFuture();
    var _ = done.whenComplete((answer, error) -> refusals.add(error == null ? "" : error.getMessage()));
    cluster.await("the change", TIMEOUT, done::isDone);
  }

  /** Waits under load until every region has three voters on the given stores, and placement knows it. */
  private static void awaitPeersOn(SimulatedCluster cluster, Long... stores) {
    cluster.await("all peers on " + List.of(stores), TIMEOUT, () -> {
      write(cluster, 1);
      return cluster.stores.stream().filter(SimulatedStore::isUp).flatMap(store -> store.store.peers.regions().stream())
          .allMatch(region -> region.getPeersCount() == 3 && region.getPeersList().stream()
              .allMatch(peer -> !peer.getLearner() && List.of(stores).contains(peer.getStoreId())));
    });
    cluster.pass(PLACEMENT.report().multipliedBy(5));
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void aStoreIsAddedAndAnotherOneDrainedAndRemovedForGood(long seed) {
    var cluster = cluster(seed);
    add(cluster, 4, 1 + seed % 3);
    cluster.await("the new store to be known", TIMEOUT,
        () -> cluster.stores.stream().allMatch(store -> store.known.ids().equals(List.of(1L, 2L, 3L, 4L))));
    var first = cluster.stores.getFirst();
    change(cluster, 1, State.DRAINING);
    awaitPeersOn(cluster, 2L, 3L, 4L);
    assertTrue(first.store.peers.regions().isEmpty());
    change(cluster, 1, State.REMOVED);
    assertEquals(List.of("", ""), refusals);
    cluster.await("the end of the removed store", TIMEOUT, () -> first.store.refused().toCompletableFuture().isDone());
    assertInstanceOf(StoreRemovedException.class, first.store.refused().toCompletableFuture().join());

    // The files of stores 2 and 3 do not list store 4, which they need after a restart.
    cluster.stores.forEach(SimulatedStore::crash);
    cluster.stores.subList(1, 4).forEach(SimulatedStore::start);
    write(cluster, 10);
    // An operator starts the removed store again, with its directory and with an empty one.
    for (int i = 0; i < 2; i++) {
      first.start();
      cluster.await("the refusal", TIMEOUT, () -> first.store.refused().toCompletableFuture().isDone());
      assertTrue(first.store.refused().toCompletableFuture().join().getMessage().contains("was removed"));
      first.crash();
      first.loseDisk();
    }
    cluster.awaitEqualReplicas();
  }

  @Test
  void everyStoreReportsAJoinADrainAndARemovalOnce() {
    var cluster = cluster(1);
    cluster.pass(Duration.ofSeconds(3));
    add(cluster, 4, 1);
    cluster.pass(Duration.ofSeconds(3));
    change(cluster, 1, State.DRAINING);
    awaitPeersOn(cluster, 2L, 3L, 4L);
    change(cluster, 1, State.REMOVED);
    cluster.pass(Duration.ofSeconds(3));
    for (SimulatedStore each : cluster.stores) {
      assertEquals(List.of("store-joined", "store-draining", "store-drained", "store-removed"),
          each.environment.events().after(0).reversed().stream().map(EventLog.Event::kind)
              .filter(kind -> kind.matches("store-(joined|drain.*|removed)")).toList(),
          "store " + each.id);
    }
  }

  @Test
  void regionsKeepAllReplicasIfTheConfigFilesListFewer() {
    var cluster = cluster(6);
    cluster.pass(PLACEMENT.report().multipliedBy(5));
    cluster.stores.forEach(SimulatedStore::crash);
    cluster.stores.forEach(store -> store.configure(SimulatedCluster.topology(3, 2, "h")));
    cluster.stores.forEach(SimulatedStore::start);
    write(cluster, 10);
    cluster.pass(Duration.ofSeconds(30));
    cluster.stores.forEach(store -> assertEquals(List.of(3, 3),
        store.store.peers.regions().stream().map(Region::getPeersCount).toList()));
  }

  @Test
  void aLostStoreIsReplacedByAnEmptyOne() {
    var cluster = cluster(4);
    cluster.stores.get(2).crash();
    change(cluster, 3, State.DRAINING);
    assertTrue(refusals.getFirst().contains("needs 3 replicas"), refusals::toString);
    add(cluster, 7, 1);
    cluster.pass(Duration.ofSeconds(3));
    change(cluster, 3, State.DRAINING);
    awaitPeersOn(cluster, 1L, 2L, 7L);
    change(cluster, 3, State.REMOVED);
    assertEquals(List.of("", ""), refusals.subList(1, 3));
    cluster.awaitEqualReplicas();
  }

  @Test
  void aDrainIsRefusedWithoutRoomAndCanBeTakenBack() {
    var cluster = cluster(5);
    change(cluster, 2, State.DRAINING);
    assertTrue(refusals.getFirst().contains("without store 2 there are only the stores [1, 3]"), refusals::toString);
    change(cluster, 2, State.REMOVED);
    assertTrue(refusals.get(1).contains("drain it first"), refusals::toString);
    add(cluster, 4, 2);
    cluster.pass(Duration.ofSeconds(3));
    change(cluster, 2, State.DRAINING);
    change(cluster, 2, State.ACTIVE);
    change(cluster, 5, State.ACTIVE);
    assertEquals(List.of("", ""), refusals.subList(2, 4));
    assertTrue(refusals.get(4).contains("there is no store 5"), refusals::toString);
    cluster.pass(Duration.ofSeconds(10));
    assertFalse(cluster.stores.get(1).store.peers.regions().isEmpty());
    assertTrue(cluster.stores.getFirst().store.peers.regions().stream()
        .allMatch(region -> region.getPeersList().stream().noneMatch(Peer::getLearner)));
    cluster.awaitEqualReplicas();
  }
}
