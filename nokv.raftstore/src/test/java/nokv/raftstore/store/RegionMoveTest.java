package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import com.google.protobuf.ByteString;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.client.Router;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.MergeRegion;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.ClusterClient;
import nokv.raftstore.store.peer.RegionPeer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a region never has too few replicas while one of them is moved. Method: a simulated cluster whose placement
 * removes surplus replicas at the same time.
 */
class RegionMoveTest {
  private static final int REPLICAS = 3;
  private static final int MOVES = 2 * REPLICAS;
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1),
      Duration.ofSeconds(60), Duration.ZERO, Duration.ofHours(72), Duration.ofSeconds(1), Duration.ofSeconds(3),
      REPLICAS);

  private final SimulatedCluster cluster = new SimulatedCluster(1, 5, Map.of(), PLACEMENT);

  private Region region() {
    return cluster.stores.stream().flatMap(each -> each.store.peers.regions().stream())
        .max(Comparator.comparingLong(region -> region.getEpoch().getConfVersion())).orElseThrow();
  }

  private static List<Long> voters(Region region) {
    return region.getPeersList().stream().filter(peer -> !peer.getLearner()).map(Peer::getStoreId).toList();
  }

  @Test
  void aRegionKeepsItsReplicasWhileOneIsMoved() {
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    var environment = cluster.world.start().environment();
    var admin = new RegionAdmin(environment, new Router(environment, cluster.network.of(99), cluster.topology,
        Router.Settings.of(cluster.topology)), cluster.topology);
    for (int i = 0; i < MOVES; i++) {
      cluster.await("three replicas", Duration.ofMinutes(1),
          () -> region().getPeersCount() == REPLICAS && voters(region()).size() == REPLICAS);
      List<Long> before = voters(region());
      long from = before.get(i % REPLICAS);
      long to = cluster.stores.stream().map(each -> each.id).filter(id -> !before.contains(id)).findFirst()
          .orElseThrow();
      var move = admin.move(1, from, to).toCompletableFuture();
      cluster.await("the end of the move", Duration.ofMinutes(1), () -> {
        assertTrue(voters(region()).size() >= REPLICAS, () -> "only " + voters(region()));
        return move.isDone();
      });
      List<Long> after = voters(move.join());
      assertEquals(REPLICAS, after.size());
      assertTrue(after.contains(to) && !after.contains(from), () -> "store " + from + " to " + to + ": " + after);
    }
  }

  /** The request to add a peer is lost until that peer, which existed or which it has added itself, is removed. */
  @ParameterizedTest
  @ValueSource(longs = {3, 4})
  void aRepeatedRequestDoesNotBringARemovedPeerBack(long store) {
    var plain = new SimulatedCluster(1, 4, Map.of());
    plain.start();
    plain.healAndAwaitEqualReplicas();
    var environment = plain.world.start().environment();
    var admin = new RegionAdmin(environment, new Router(environment, plain.network.of(99), plain.topology,
        Router.Settings.of(plain.topology)), plain.topology);
    var answered = new AtomicBoolean();
    plain.network.filter = (from, to, said) -> {
      if (to == 99 && said instanceof Response response && response.hasChangePeer()) answered.set(true);
      return answered.get() && (from == 99 || to == 99);
    };
    var added = admin.addPeer(1, store, false).toCompletableFuture();
    plain.await("the lost answer", Duration.ofMinutes(1), answered::get);
    Peer removed = plain.leader(1).store.peers.regions().getFirst().getPeersList().stream()
        .filter(peer -> peer.getStoreId() == store).findFirst().orElseThrow();
    plain.administer(1, region -> Request.newBuilder()
        .setChangePeer(ChangePeer.newBuilder().setChange(ChangePeer.Change.REMOVE).setPeer(removed)));
    plain.network.filter = null;
    plain.await("the new peer", Duration.ofMinutes(1), added::isDone);
    assertTrue(voters(added.join()).contains(store));
    assertTrue(added.join().getPeersList().stream().noneMatch(peer -> peer.getPeerId() == removed.getPeerId()));
  }

  private static RegionAdmin admin(SimulatedCluster of) {
    var environment = of.world.start().environment();
    return new RegionAdmin(environment,
        new Router(environment, of.network.of(99), of.topology, Router.Settings.of(of.topology)), of.topology);
  }

  private static Request.Builder change(ChangePeer.Change change, long store, long id) {
    return Request.newBuilder().setChangePeer(
        ChangePeer.newBuilder().setChange(change).setPeer(Peer.newBuilder().setStoreId(store).setPeerId(id)));
  }

  @Test
  void addingAPeerEndsIfOthersRemoveItEveryTime() {
    var plain = new SimulatedCluster(1, 4, Map.of());
    plain.start();
    plain.healAndAwaitEqualReplicas();
    var answered = new AtomicBoolean();
    plain.network.filter = (from, to, said) -> {
      if (to == 99 && said instanceof Response response && response.hasChangePeer()) answered.set(true);
      return answered.get() && (from == 99 || to == 99);
    };
    var added = admin(plain).addPeer(1, 4, false).toCompletableFuture();
    for (int removals = 0; !added.isDone(); removals++) {
      assertTrue(removals < 10);
      plain.await("a lost answer", Duration.ofMinutes(1), () -> answered.get() || added.isDone());
      if (added.isDone()) break;
      plain.administer(1, region -> change(ChangePeer.Change.REMOVE, 4, region.getPeersList().getLast().getPeerId()));
      answered.set(false);
    }
    assertTrue(added.exceptionNow().getMessage().contains("change all the time"), added.exceptionNow()::toString);
  }

  /** Method: the id for the first request arrives after a peer with a later one has come and gone. */
  @Test
  void theIdsOfARegionRiseInTheOrderOfTheirAddition() {
    var plain = new SimulatedCluster(1, 4, Map.of());
    plain.start();
    plain.healAndAwaitEqualReplicas();
    SimulatedStore leader = plain.leader(1);
    var late = new CompletableFuture<Long>();
    var ids = new ArrayDeque<>(List.of(late, CompletableFuture.completedFuture(202L)));
    leader.store.loop.post(() -> leader.store.peers.connect(new ClusterClient() {
      @Override
      public CompletionStage<Long> newPeerId() {
        return ids.remove();
      }

      @Override
      public CompletionStage<Region> regionAt(ByteString key) {
        return new CompletableFuture<>();
      }
    }));
    var first = leader.endpoint.handle(RegionChangeTest.add(4)
        .setContext(SimulatedCluster.context(leader.store.peers.regions().getFirst())).build()).toCompletableFuture();
    plain.administer(1, _ -> RegionChangeTest.add(4));
    plain.administer(1, _ -> change(ChangePeer.Change.REMOVE, 4, 202));
    late.complete(201L);
    plain.await("the answer", Duration.ofMinutes(1), first::isDone);
    assertTrue(first.join().getRegionError().hasServerIsBusy());
    assertEquals(3, leader.store.peers.regions().getFirst().getPeersCount());
  }

  @Test
  void aRepeatedRequestDoesNotChangeTheRegionThatHasMergedItsOwn() {
    var plain = new SimulatedCluster(1, 4, Map.of(), "h");
    plain.start();
    plain.healAndAwaitEqualReplicas();
    var sent = new AtomicBoolean();
    plain.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasChangePeer()) sent.set(true);
      return sent.get() && from == 99;
    };
    var added = admin(plain).addPeer(2, 4, false).toCompletableFuture();
    plain.await("the lost request", Duration.ofMinutes(1), sent::get);
    Region right = plain.leader(2).store.peers.findActive(2).region();
    plain.administer(1, left -> Request.newBuilder().setMergeRegion(MergeRegion.newBuilder().setNeighbour(right)));

    plain.network.filter = null;
    plain.await("the answer", Duration.ofMinutes(1), added::isDone);
    assertTrue(added.exceptionNow().getMessage().contains("region 2 was merged into region 1"));
    assertEquals(List.of(1L, 2L, 3L), voters(plain.leader(1).store.peers.findActive(1).region()));
  }

  /** Only the messages of its region are lost, so that the peer has no reason to wake. */
  @Test
  void aPeerThatHasSleptThroughItsRemovalIsErased() {
    var three = new SimulatedCluster(1, 3, Map.of("leaders", "together"), PLACEMENT, "c");
    three.start();
    three.pass(Duration.ofSeconds(10));
    SimulatedStore sleeper = three.stores.get((int) three.leader(1).id % REPLICAS);
    RegionPeer peer = sleeper.store.peers.findActive(1);
    assertTrue(peer.ticker.isAsleep());

    three.network.filter = (from, to, said) -> to == sleeper.id && said instanceof Message message
        && message.to() != 200 + sleeper.id;
    three.administer(1, current -> change(ChangePeer.Change.REMOVE, sleeper.id, peer.peerId));
    three.await("the erasure", Duration.ofSeconds(10), peer::isClosed);
  }

  @Test
  void aRemovedPeerThatKnowsNoMemberOfItsRegionIsErased() {
    var wide = new SimulatedCluster(1, 6, Map.of(), PLACEMENT);
    wide.start();
    wide.healAndAwaitEqualReplicas();
    SimulatedStore absent = wide.stores.get(2);
    absent.crash();
    for (long store = 1; store <= REPLICAS; store++) {
      long from = store;
      wide.administer(1, current -> RegionChangeTest.add(from + REPLICAS));
      wide.administer(1, current -> change(ChangePeer.Change.REMOVE, from, 100 + from));
    }
    wide.pass(Duration.ofSeconds(1));
    wide.stores.subList(0, 2).forEach(SimulatedStore::crash);

    absent.start();
    RegionPeer peer = absent.store.peers.findActive(1);
    wide.await("the erasure", Duration.ofSeconds(30), peer::isClosed);
  }
}
