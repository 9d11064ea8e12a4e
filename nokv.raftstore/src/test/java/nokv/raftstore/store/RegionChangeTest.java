package nokv.raftstore.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SplitRegion;
import nokv.raftstore.proto.TransferLeader;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.RegionHook;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: a request that changes a region returns its exact outcome or the exact error. Method: a simulated cluster, see
 * {@link SimulatedCluster}.
 */
@Execution(ExecutionMode.CONCURRENT)
class RegionChangeTest {
  /** Less than half of the time after which a group elects a leader without being asked. */
  private static final Duration LONGEST_PAUSE = Duration.ofMillis(250);

  static Request.Builder split(String key, long region, Long... peers) {
    return Request.newBuilder().setSplitRegion(SplitRegion.newBuilder().setKey(ByteString.copyFromUtf8(key))
        .setNewRegionId(region).addAllNewPeerIds(List.of(peers)));
  }

  static Request.Builder change(ChangePeer.Change change, long store, long peer) {
    return Request.newBuilder().setChangePeer(ChangePeer.newBuilder().setChange(change)
        .setPeer(Peer.newBuilder().setStoreId(store).setPeerId(peer)));
  }

  static Request.Builder add(long store) {
    return change(ChangePeer.Change.ADD, store, 0);
  }

  private static SimulatedCluster quiet(String... bounds) {
    var cluster = new SimulatedCluster(5, 3, Map.of(), bounds);
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    return cluster;
  }

  /** Returns the error of the region's leader. */
  private static RegionError ask(SimulatedCluster cluster, Region known, Request.Builder request) {
    var answers = cluster.stores.stream()
        .map(store -> cluster.ask(store, request.setContext(SimulatedCluster.context(known)).build()).getRegionError());
    return answers.filter(error -> !error.hasNotLeader()).findFirst().orElseThrow();
  }

  @Test
  void invalidRequestsReturnTheReason() {
    var cluster = quiet("h");
    Region region = cluster.stores.getFirst().store.peers.regions().getFirst();
    Map.of("must be inside the region", split("x", 9, 91L, 92L, 93L), "has 3 peers, but 2", split("c", 9, 91L, 92L),
        "0 is not a valid id", split("c", 0, 91L, 92L, 93L),
        "duplicate", split("c", 9, 91L, 91L, 93L), "region id 2 is or was in use", split("c", 2, 91L, 92L, 93L),
        "has no vote", Request.newBuilder().setTransferLeader(TransferLeader.newBuilder()
            .setPeer(Peer.newBuilder().setPeerId(77))),
        "0 is not a valid id of a store", add(0))
        .forEach((what, request) -> {
          RegionError error = ask(cluster, region, request);
          assertTrue(error.hasInvalidRequest() && error.getMessage().contains(what), () -> what + ": " + error);
        });
    assertEquals(region, cluster.stores.getFirst().store.peers.regions().getFirst());
  }

  /** One of the stores is the first to apply a change, and needs the others at once. */
  @Test
  void aChangeOfRegionsLeavesNoKeyWithoutALeaderForLong() {
    for (int seed = 1; seed <= 20; seed++) {
      var cluster = new SimulatedCluster(seed, 3, Map.of());
      cluster.start();
      cluster.healAndAwaitEqualReplicas();
      assertQuick(cluster, split("m", 9, 91L, 92L, 93L));
      long next = cluster.leader(1).id % 3 + 1;
      assertQuick(cluster, Request.newBuilder()
          .setTransferLeader(TransferLeader.newBuilder().setPeer(Peer.newBuilder().setPeerId(100 + next))));
      assertQuick(cluster, RegionMergeTest.merge(cluster, cluster.leader(1).store.peers.findActive(1).region()));
    }
  }

  /** Sends a request to the leader of region 1 and observes the leaders of some keys for a while. */
  private static void assertQuick(SimulatedCluster cluster, Request.Builder request) {
    SimulatedStore leader = cluster.leader(1);
    Region region = leader.store.peers.findActive(1).region();
    var answer = leader.endpoint.handle(request.setContext(SimulatedCluster.context(region)).build())
        .toCompletableFuture();
    long begin = cluster.world.nanos();
    var ledAt = new HashMap<String, Long>();
    while (!answer.isDone() || cluster.world.nanos() - begin < Duration.ofSeconds(2).toNanos()) {
      for (String key : List.of("a", "l", "m", "z")) {
        long last = ledAt.getOrDefault(key, begin);
        if (hasLeader(cluster, key)) ledAt.put(key, cluster.world.nanos());
        else
          assertTrue(cluster.world.nanos() - last < LONGEST_PAUSE.toNanos(),
              () -> key + " has no leader for " + LONGEST_PAUSE + " after " + request + "seed " + cluster.seed);
      }
      cluster.step();
    }
    assertFalse(answer.join().hasRegionError(), answer.join()::toString);
  }

  private static boolean hasLeader(SimulatedCluster cluster, String key) {
    return cluster.stores.stream().flatMap(store -> store.store.peers.activePeers().stream())
        .anyMatch(peer -> peer.leads() && RegionState.range(peer.region()).contains(key.getBytes(UTF_8)));
  }

  /** Placement may have been faster than an operator, or a response was lost. */
  @Test
  void addingAPeerToAStoreThatHasOneReturnsTheExistingPeer() {
    var cluster = quiet();
    Region region = cluster.administer(1, known -> add(2)).getFirst();
    assertEquals(List.of(101L, 102L, 103L), region.getPeersList().stream().map(Peer::getPeerId).toList());
  }

  /** The old peer learns of its removal from a peer that has the epoch of its successor. */
  @Test
  void aNewPeerReplacesOneThatHasNotLearnedOfItsRemoval() {
    var cluster = quiet();
    SimulatedStore third = cluster.stores.getLast();
    // A store must have identified itself before it can get a peer.
    cluster.pass(Duration.ofSeconds(2));
    cluster.network.isolated = third.id;
    cluster.pass(Duration.ofSeconds(3));
    cluster.administer(1, region -> change(ChangePeer.Change.REMOVE, third.id, 103));
    SimulatedStore leader = cluster.leader(1);
    leader.endpoint.handle(add(third.id)
        .setContext(SimulatedCluster.context(leader.store.peers.regions().getFirst())).build());
    cluster.await("a learner", Duration.ofSeconds(10),
        () -> leader.store.peers.regions().getFirst().getPeersCount() == 3);
    cluster.network.isolated = 0;
    cluster.await("its vote", Duration.ofSeconds(60),
        () -> third.store.peers.regions().stream().anyMatch(
            region -> region.getPeersList().stream().anyMatch(peer -> peer.getPeerId() > 103 && !peer.getLearner())));
    cluster.healAndAwaitEqualReplicas();
  }

  /**
   * The request for a split assigns an id to each peer of the new region. After a membership change, these ids would no
   * longer fit.
   */
  @Test
  void aSplitThatIsOvertakenByAChangeOfPeersIsRefusedAndCanBeAskedForAgain() {
    var cluster = new SimulatedCluster(9, 4, Map.of(), "h");
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    SimulatedStore leader = cluster.leader(1);
    var context = SimulatedCluster.context(leader.store.peers.regions().getFirst());
    var added = leader.endpoint.handle(learner().setContext(context).build()).toCompletableFuture();
    cluster.await("the proposal", Duration.ofSeconds(20), leader.store.peers.findActive(1).proposals::isChangingRegion);
    var split = leader.endpoint.handle(split("d", 77, 771L, 772L, 773L).setContext(context).build())
        .toCompletableFuture();
    cluster.await("both answers", Duration.ofSeconds(20), () -> added.isDone() && split.isDone());
    assertTrue(split.join().getRegionError().hasEpochNotMatch(), () -> split.join().toString());
    var halves = cluster.administer(1, region -> split("d", 77,
        region.getPeersList().stream().map(peer -> 700 + peer.getPeerId()).toArray(Long[]::new)));
    assertEquals(2, halves.size());
    cluster.healAndAwaitEqualReplicas();
  }

  /** A learner does not campaign, so other peers cannot notice it that way. */
  @Test
  void aLearnerThatWasRemovedWhileItWasAwayEnds() {
    var cluster = new SimulatedCluster(8, 4, Map.of(), "h");
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    SimulatedStore fourth = cluster.stores.getLast();
    cluster.administer(1, _ -> learner());
    cluster.await("a learner", Duration.ofSeconds(20), () -> !fourth.store.peers.regions().isEmpty());
    fourth.crash();
    cluster.administer(1, region -> change(ChangePeer.Change.REMOVE, 4, region.getPeersList().getLast().getPeerId()));
    fourth.start();
    cluster.await("its return", Duration.ofSeconds(5), () -> !fourth.store.peers.regions().isEmpty());
    cluster.await("its end", Duration.ofSeconds(20), () -> fourth.store.peers.regions().isEmpty());
    cluster.healAndAwaitEqualReplicas();
  }

  /** The requests arrive before the leader notices its isolation. */
  @Test
  void anIsolatedLeaderCannotRemoveTheOthersAndCommitAlone() {
    var cluster = quiet();
    SimulatedStore leader = cluster.leader(1);
    Region region = leader.store.peers.regions().getFirst();
    cluster.write(leader, region, 0);
    cluster.await("a write", Duration.ofSeconds(5), () -> cluster.writes == 1);
    cluster.network.isolated = leader.id;
    RegionPeer isolated = leader.store.peers.findActive(1);
    for (Peer other : region.getPeersList()) {
      if (other.getStoreId() == leader.id) continue;
      leader.endpoint.handle(change(ChangePeer.Change.REMOVE, other.getStoreId(), other.getPeerId())
          .setContext(SimulatedCluster.context(isolated.region())).build());
      cluster.pass(Duration.ofMillis(20));
    }
    assertTrue(isolated.node.lastIndex() > isolated.appliedIndex(), "a removal is in its log");
    cluster.write(leader, isolated.region(), 0);
    cluster.pass(Duration.ofSeconds(10));
    assertEquals(1, cluster.writes);

    cluster.healAndAwaitEqualReplicas();
    for (SimulatedStore store : cluster.stores) assertEquals(3, store.store.peers.regions().getFirst().getPeersCount());
  }

  private static Request.Builder learner() {
    var builder = add(4);
    builder.getChangePeerBuilder().getPeerBuilder().setLearner(true);
    return builder;
  }

  @Test
  void aPeerThatWasToGetItsVoteGetsItFromTheNextLeader() {
    var cluster = new SimulatedCluster(6, 4, Map.of(), "h");
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    SimulatedStore fourth = cluster.stores.getLast();
    fourth.crash();
    SimulatedStore leader = cluster.leader(1);
    Region region = leader.store.peers.regions().getFirst();
    leader.endpoint.handle(add(4).setContext(SimulatedCluster.context(region)).build());
    cluster.await("a learner", Duration.ofSeconds(10),
        () -> cluster.stores.subList(0, 3).stream().allMatch(store -> store.store.peers.regions().getFirst()
            .getPeersCount() == 4));
    leader.crash();
    fourth.start();
    cluster.await("its vote", Duration.ofSeconds(20),
        () -> fourth.store.peers.regions().stream()
            .anyMatch(each -> each.getPeersList().stream().noneMatch(Peer::getLearner)));
    leader.start();
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void whoStaysAloneGoesOnWheneverItLosesItsPower() {
    int forgot = 0;
    for (int steps = 0; steps < 120; steps += 4) {
      var cluster = new SimulatedCluster(70 + steps, SimulatedCluster.topology(2, 2), Map.of(), null);
      cluster.start();
      cluster.healAndAwaitEqualReplicas();
      SimulatedStore stays = cluster.leader(1);
      SimulatedStore leaves = cluster.stores.get(stays.id == 1 ? 1 : 0);
      stays.endpoint.handle(change(ChangePeer.Change.REMOVE, leaves.id, 100 + leaves.id)
          .setContext(SimulatedCluster.context(stays.store.peers.regions().getFirst())).build());
      for (int i = 0; i < steps; i++) cluster.step();
      stays.crash();
      cluster.pass(Duration.ofMillis(500));
      boolean left = leaves.store.peers.regions().isEmpty();
      stays.start();
      if (left && stays.store.peers.all().iterator().next().region().getPeersCount() == 2) forgot++;
      cluster.await("a leader, after " + steps + " steps", Duration.ofSeconds(20),
          () -> cluster.stores.stream()
              .anyMatch(store -> store.store.peers.activePeers().stream().anyMatch(RegionPeer::leads)));
    }
    assertTrue(forgot > 0, "no removal was applied before the other store had stored it");
  }

  @Test
  void hooksReceiveRegionEventsInOrder() {
    var cluster = quiet("h");
    var told = new ArrayList<String>();
    cluster.stores.getFirst().store.watch(new RegionHook() {
      @Override
      public void opened(RegionHook.Region region) {
        told.add("opened " + region.id());
      }

      @Override
      public void leaderChanged(RegionHook.Region region, long storeId) {
        if (storeId != 0) told.add("region " + region.id() + " led by " + storeId);
      }

      @Override
      public void split(RegionHook.Region left, RegionHook.Region right) {
        told.add("split " + left.id() + " " + right.id() + " at " + new String(right.range().start()));
      }

      @Override
      public void merged(RegionHook.Region region, long takenIn) {
        told.add("merged " + region.id() + " " + takenIn);
      }

      @Override
      public void closed(RegionHook.Region region) {
        told.add("closed " + region.id());
        throw new IllegalStateException("a hook that fails");
      }
    });
    cluster.administer(1, region -> split("d", 9, 91L, 92L, 93L));
    cluster.healAndAwaitEqualReplicas();
    cluster.administer(1, region -> RegionMergeTest.merge(cluster, region));
    cluster.healAndAwaitEqualReplicas();
    cluster.pass(Duration.ofSeconds(1));
    assertEquals(List.of("opened 1", "opened 2", "split 1 9 at d", "opened 9", "merged 1 9", "closed 9"),
        told.stream().filter(each -> !each.contains("led by")).toList());
    assertTrue(told.stream().anyMatch(each -> each.startsWith("region 9 led by")), told::toString);
  }

  @Test
  void aStoreThatLosesItsPowerWhileASnapshotIsInstalledFinishesItAtTheNextStart() {
    int resumed = 0;
    for (long seed = 60; seed < 66; seed++) {
      var cluster = new SimulatedCluster(seed, 4, Map.of(), "h");
      cluster.stores.getLast().stagesVersions = false;
      cluster.start();
      StoreTest.load(cluster, 4000, false);
      cluster.healAndAwaitEqualReplicas();
      SimulatedStore fourth = cluster.stores.getLast();
      SimulatedStore leader = cluster.leader(1);
      Region region = leader.store.peers.regions().getFirst();
      leader.endpoint.handle(add(4).setContext(SimulatedCluster.context(region))
          .build());
      cluster.await("a snapshot that is being installed", Duration.ofSeconds(20), () -> isApplying(fourth));
      fourth.crash();
      fourth.start();
      if (isApplying(fourth)) resumed++;
      StoreTest.load(cluster, 1000, false);
      cluster.await("its vote", Duration.ofSeconds(20),
          () -> fourth.store.peers.regions().stream()
              .anyMatch(each -> each.getPeersList().stream().noneMatch(Peer::getLearner)));
      cluster.healAndAwaitEqualReplicas();
    }
    assertTrue(resumed > 2, resumed + " installations were interrupted");
  }

  private static boolean isApplying(SimulatedStore store) {
    return RegionState.loadAll(store.engine).stream().anyMatch(state -> state.status() == RegionState.Status.APPLYING);
  }

  @Test
  void aStaleEpochAfterASplitReturnsBothHalvesOnly() {
    var cluster = quiet("h");
    Region before = cluster.stores.getFirst().store.peers.regions().getFirst();
    cluster.administer(1, region -> split("d", 9, 91L, 92L, 93L));
    cluster.healAndAwaitEqualReplicas();
    RegionError error = ask(cluster, before, split("c", 10, 94L, 95L, 96L));
    assertEquals(List.of("1 to d", "9 to h"),
        error.getEpochNotMatch().getCurrentList().stream()
            .map(each -> each.getId() + " to " + each.getEndKey().toStringUtf8()).toList());
  }

  /** All peers that the old one knows have moved since. */
  @Test
  void aPeerThatMissedItsRemovalMakesRoomForItsSuccessor() {
    var script = new ScriptedCluster(1, 5);
    for (long store : new long[] {4, 5}) changePeer(script, ChangePeer.Change.REMOVE, script.peer(store, 1).self());
    Peer old = script.peer(3, 1).self();
    script.store(3).crash();
    changePeer(script, ChangePeer.Change.REMOVE, old);
    for (long store : new long[] {4, 5}) {
      changePeer(script, ChangePeer.Change.ADD, Peer.newBuilder().setStoreId(store).build());
    }
    for (long store : new long[] {2, 1}) changePeer(script, ChangePeer.Change.REMOVE, script.peer(store, 1).self());
    script.cluster.network.filter = (_, _, said) -> said instanceof Request request && request.hasDescribeRegion();
    script.store(3).start();
    script.pass(Duration.ofSeconds(2));
    assertEquals(old, script.peer(3, 1).self());
    script.cluster.network.filter = null;
    changePeer(script, ChangePeer.Change.ADD, Peer.newBuilder().setStoreId(3).build());
    assertTrue(script.peer(3, 1).peerId > old.getPeerId());
    script.compare();
  }

  private static void changePeer(ScriptedCluster script, ChangePeer.Change change, Peer peer) {
    script.cluster.administer(1,
        region -> Request.newBuilder().setChangePeer(ChangePeer.newBuilder().setChange(change).setPeer(peer)));
    script.pass(Duration.ofSeconds(2));
  }
}
