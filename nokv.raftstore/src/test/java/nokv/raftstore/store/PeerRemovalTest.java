package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import nokv.api.ColumnFamily;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.admin.RoutedClusterClient;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.ConfChange;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.apply.PendingProposal;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.StorageEngine;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

/**
 * Goal: a store erases only peers that their group has removed, they never return, and a crash at any moment of the
 * erasure finds data and state that belong together. Method: {@link ScriptedCluster}s with crashes and lagging stores.
 */
class PeerRemovalTest {
  private static final byte[] KEY = {'a'};

  /** Method: a write follows the demotion in the log, and is committed together with the removal. */
  @Test
  void theDataOfARemovedPeerAreNeverAheadOfItsState() {
    var script = new ScriptedCluster(1, 3);
    script.get(script.client.writeAsync(new WriteBatch().put(new byte[] {'b'}, KEY)));
    long demotion = script.peer(1, 1).node.lastIndex() + 1;
    long write = demotion + 1;
    script.store(2).hangLog(true);
    script.store(3).slowLog(Duration.ofMillis(50));
    var _ = script.store(1).endpoint.handle(RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.runUntil("the demotion in the log", () -> script.peer(3, 1).node.lastIndex() == demotion);
    script.pass(Duration.ofMillis(10));
    script.cluster.network.filter = (_, _, said) -> said instanceof Message.AppendResponse response
        && response.index() > demotion;
    var _ = script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, KEY, KEY));
    script.runUntil("the removal in the log", () -> script.peer(3, 1).node.lastIndex() > write);
    script.pass(Duration.ofMillis(150));
    script.cluster.network.filter = (_, _, said) -> said instanceof Message.AppendResponse response
        && response.index() == write;
    script.store(2).hangLog(false);
    StorageEngine engine = script.store(3).engine;
    script.runUntil("the write", () -> engine.get(ColumnFamily.DEFAULT.id(), KEY, Timestamp.MAX) != null);
    script.runUntil("the erasure", () -> {
      RegionState state = RegionState.loadAll(engine).getFirst();
      boolean hasWrite = engine.get(ColumnFamily.DEFAULT.id(), KEY, Timestamp.MAX) != null;
      assertTrue(!hasWrite || state.status() != RegionState.Status.NORMAL || state.appliedIndex() >= write,
          state::toString);
      return state.status() == RegionState.Status.TOMBSTONE;
    });
    script.settle();
  }

  /**
   * Method: the voter that is to leave takes over, commits its demotion, and has the longer log. The other one never
   * receives that commit index from a leader.
   */
  @Test
  void theLastVoterIsElectedAlthoughItHasMissedTheCommitOfADemotion() {
    var script = new ScriptedCluster(1, 2);
    script.get(script.client.writeAsync(new WriteBatch().put(KEY, KEY)));
    long before = script.peer(1, 1).node.lastIndex();
    script.cluster.network.filter = (_, _, said) -> said instanceof Message.AppendResponse;
    var _ = script.store(1).endpoint.handle(RegionChangeTest.change(ChangePeer.Change.REMOVE, 2, 102)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.runUntil("the demotion in both logs", () -> script.peer(2, 1).node.lastIndex() > before);
    script.elect(2, 1, (from, _, said) -> said instanceof Message.AppendResponse
        || from == 2 && said instanceof Message.HeartbeatResponse);
    RegionPeer leaving = script.peer(2, 1);
    script.runUntil("the new term at store 1", () -> script.peer(1, 1).node.lastIndex() == leaving.node.lastIndex());
    long shared = leaving.node.lastIndex();
    script.cluster.network.filter = (from, _, said) -> from == 2 && (said instanceof Message.Append append
        && (append.commit() > before || append.previousIndex() + append.entries().size() > shared)
        || said instanceof Message.Heartbeat heartbeat && heartbeat.commit() > before);
    script.store(2).store.loop.post(() -> leaving.handle(() -> {
      leaving.node.propose(new byte[0]);
      leaving.receive(script.peer(1, 1).self(),
          new Message.AppendResponse(101, 102, leaving.node.term(), shared, false, 0, 0));
    }));
    script.runUntil("the demotion", () -> leaving.self().getLeaving());
    assertTrue(leaving.node.lastIndex() > script.peer(1, 1).node.lastIndex());
    assertEquals(before, script.peer(1, 1).node.committed());
    script.runUntil("the removal", () -> script.peer(1, 1).region().getPeersCount() == 1);
    script.get(script.client.writeAsync(new WriteBatch().put(KEY, KEY)));
    script.cluster.stop();
  }

  /** Method: only a learner learns of the commit before the leader loses power, and the leaving voter asks it. */
  @Test
  void theLastVoterIsElectedAlthoughOnlyALearnerKnowsThatTheOtherHasLeft() {
    var script = new ScriptedCluster(1, 3);
    script.pass(Duration.ofSeconds(2));
    script.get(admin(script).removePeer(1, 3));
    script.get(admin(script).addPeer(1, 3, true));
    script.pass(Duration.ofSeconds(3));
    RegionPeer leaving = script.peer(2, 1);
    long before = leaving.node.lastIndex();
    script.cluster.network.filter = (from, _, said) -> from == 2 && said instanceof Message.AppendResponse;
    var _ = script.store(1).endpoint.handle(RegionChangeTest.change(ChangePeer.Change.REMOVE, 2, 102)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.runUntil("the change in all logs", () -> LongStream.rangeClosed(1, 3)
        .allMatch(store -> script.peer(store, 1).log.lastIndex() > before));
    script.store(1).hangLog(true);
    MemVfs withoutCommit = script.store(1).disk().afterPowerLoss(1);
    script.cluster.network.filter = (_, to, said) -> to == 2 && (said instanceof Message.Append append
        && append.commit() > before || said instanceof Message.Heartbeat heartbeat && heartbeat.commit() > before);
    script.runUntil("the commit at the learner", () -> script.peer(3, 1).node.committed() > before);
    script.store(1).crash(0);
    script.store(1).setDisk(withoutCommit);
    script.pass(Duration.ofSeconds(1));
    script.cluster.network.filter = null;
    script.store(2).store.loop.post(() -> leaving.notifyOthers(note -> note.setLost(true)));
    script.pass(Duration.ofSeconds(5));
    script.store(1).start();
    assertEquals(before, script.peer(1, 1).node.committed());
    script.get(script.client.writeAsync(new WriteBatch().put(KEY, KEY)));
    script.cluster.stop();
  }

  @Test
  void theNextLeaderRemovesAPeerThatWasDemoted() {
    var script = new ScriptedCluster(1, 3);
    var _ = script.store(1).endpoint.handle(RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.runUntil("the commit of the demotion", () -> script.peer(1, 1).log.lastChangeIndex() > 0
        && script.peer(1, 1).node.committed() >= script.peer(1, 1).log.lastChangeIndex());
    script.store(1).crash(1);
    script.pass(Duration.ofSeconds(3));
    script.store(1).start();
    script.runUntil("the erasure", () -> script.store(3).store.peers.findRegistered(1) == null);
    script.settle();
  }

  @Test
  void aRemovalFindsThePresentPeerOfAStoreEvenIfOnlyAReplicaThatLagsDescribesTheRegion() {
    var five = new ScriptedCluster(1, 5);
    RegionAdmin admin = admin(five);
    five.partition(List.of(Set.of(1L, 2L, 3L, 4L)));
    five.get(admin.removePeer(1, 2));
    five.get(admin.addPeer(1, 2, false));
    five.cluster.network.filter = (from, to, said) -> to != 5 && said instanceof Request request
        && request.getStoreStatus().getRegionId() == 1;
    Region region = five.get(admin.removePeer(1, 2));
    assertEquals(List.of(1L, 3L, 4L, 5L), region.getPeersList().stream().map(Peer::getStoreId).sorted().toList());
    five.cluster.stop();
  }

  @Test
  void aMoveRemovesThePresentPeerOfAStoreEvenIfOnlyAReplicaThatLagsDescribesTheRegion() {
    var five = new ScriptedCluster(1, 5);
    RegionAdmin admin = admin(five);
    five.get(admin.removePeer(1, 3));
    five.runUntil("the removal at store 5", () -> five.peer(5, 1).region().getPeersCount() == 4);
    five.partition(List.of(Set.of(1L, 2L, 3L, 4L)));
    five.get(admin.removePeer(1, 2));
    five.get(admin.addPeer(1, 2, false));
    five.cluster.network.filter = (from, to, said) -> to != 5 && said instanceof Request request
        && request.getStoreStatus().getRegionId() == 1;
    var moved = admin.move(1, 2, 3);
    five.cluster.network.filter = null;
    assertEquals(List.of(1L, 3L, 4L, 5L),
        five.get(moved).getPeersList().stream().map(Peer::getStoreId).sorted().toList());
    five.cluster.stop();
  }

  @Test
  void aNewPeerGetsItsDataAlthoughAMemberThatLagsDoesNotKnowIt() {
    var five = new ScriptedCluster(1, 5);
    long added = addPeerAndAskLaggingMember(five);
    five.cluster.network.chunkDelays.clear();
    five.runUntil("the data at the new peer", () -> five.peer(1, 1).node.matchIndex(added) > 0);
    assertTrue(PeerRegistry.isActive(five.peer(2, 1)));
    five.settle();
  }

  @Test
  void aRemovedPeerDoesNotReturnAfterItsSuccessorHasEndedWithoutData() {
    var five = new ScriptedCluster(1, 5);
    long removed = five.peer(2, 1).peerId;
    addPeerAndAskLaggingMember(five);
    five.get(admin(five).removePeer(1, 2));
    PeerRegistry peers = five.store(2).store.peers;
    five.runUntil("the end of the empty peer", () -> peers.findRegistered(1) == null);
    // A tombstone makes way only after the region's log is removed.
    five.pass(Duration.ofSeconds(2));

    var requests = new ArrayList<Message>();
    five.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.VoteRequest request && request.to() == removed) requests.add(request);
      return false;
    };
    RegionPeer lagging = five.peer(5, 1);
    five.store(5).store.loop.post(() -> lagging.handle(() -> {
      lagging.ticker.rouse();
      lagging.node.campaign();
    }));
    five.runUntil("a request for the vote of the removed peer", () -> !requests.isEmpty());
    five.pass(Duration.ofMillis(100));
    assertNull(peers.findRegistered(1));
    five.cluster.stop();
  }

  /** A peer can win an election while its removal is in its log. The write would keep its latch for ever. */
  @Test
  void aLeaderAnswersAWriteThatFollowsItsOwnRemoval() {
    var script = new ScriptedCluster(1, 3);
    RegionPeer leader = script.peer(1, 1);
    var written = new CompletableFuture<Region>();
    var removal = new ConfChange(ConfChange.Transition.AUTO,
        List.of(new ConfChange.Change(ConfChange.Type.REMOVE, leader.peerId)), leader.self().toByteArray());
    var write = new RegionCommand.Proposal(leader.region().getEpoch().getVersion(), List.of());
    script.store(1).store.loop.post(() -> leader.handle(() -> {
      leader.proposals.proposeNow(new CompletableFuture<>(), () -> leader.node.propose(removal));
      leader.proposals.add(new PendingProposal(write, leader.node.term(), written));
    }));
    long last = leader.node.lastIndex();
    script.cluster.network.filter = (_, _, said) -> said instanceof Message.AppendResponse response
        && response.index() == last + 1;
    script.runUntil("the answer", written::isDone);
    assertTrue(((RegionException) written.exceptionNow()).error().hasUndetermined());
  }

  /** Release 0.6.0 takes a note without a known field for the removal of its peer. */
  @Test
  void aNoteOfAnUnknownKindErasesNothing() {
    var script = new ScriptedCluster(1, 3);
    RegionPeer receiver = script.peer(3, 1);
    var note = script.peer(1, 1).messageTo(receiver.self()).setEpoch(Epoch.newBuilder().setVersion(9).setConfVersion(9))
        .setFromDirectory(script.store(1).store.identities.own().getDirectoryId());
    script.store(3).endpoint.handleRaftMessage(note.build());
    script.pass(Duration.ofSeconds(5));
    assertTrue(PeerRegistry.isActive(receiver));
  }

  @Test
  void aPeerStaysUntilAMajorityConfirmsItsRemoval() {
    var script = new ScriptedCluster(1, 3);
    script.pass(Duration.ofSeconds(2));
    script.store(3).crash();
    script.cluster.administer(1, _ -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103));
    script.store(2).crash();
    script.store(3).start();
    RegionPeer removed = script.peer(3, 1);
    for (int i = 0; i < 30; i++) {
      script.store(3).store.checkMembership(1);
      script.pass(Duration.ofSeconds(1));
    }
    assertTrue(PeerRegistry.isActive(removed));
    script.store(2).start();
    script.runUntil("the erasure", removed::isClosed);
  }

  /** Method: the answers are those of a cluster that has the same regions, but other peers. */
  @Test
  void theAnswerOfAnotherClusterErasesNothing() {
    var other = new ScriptedCluster(2, 3);
    other.cluster.administer(1, _ -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103));
    var script = new ScriptedCluster(1, 3);
    for (ScriptedCluster each : List.of(script, other)) each.pass(Duration.ofSeconds(3));
    var answer = new RoutedClusterClient(other.router, other.cluster.topology, script.store(3).store.identities)
        .regionAt(ByteString.EMPTY).toCompletableFuture();
    other.runUntil("the answer", answer::isDone);
    assertTrue(answer.exceptionNow().getMessage().contains("this store's cluster"), answer.exceptionNow()::toString);
  }

  /**
   * Replaces the peer on store 2 by a learner whose snapshot is delayed. The learner is then a suspect beside store 5,
   * which has missed both changes. Returns the id of the learner.
   */
  private static long addPeerAndAskLaggingMember(ScriptedCluster five) {
    Store store = five.store(2).store;
    five.partition(List.of(Set.of(1L, 2L, 3L, 4L)));
    five.get(admin(five).removePeer(1, 2));
    five.runUntil("the tombstone", () -> store.peers.removedRegions.find(1) != null);
    five.cluster.network.chunkDelays.put(1L, Duration.ofSeconds(20));
    five.get(admin(five).addPeer(1, 2, true));
    five.runUntil("the empty peer", () -> store.peers.findActive(1) != null);
    long added = five.peer(2, 1).peerId;

    five.partition(List.of(Set.of(1L, 2L, 3L, 4L), Set.of(2L, 5L)));
    store.checkMembership(1);
    five.pass(Duration.ofSeconds(1));
    return added;
  }

  private static RegionAdmin admin(ScriptedCluster script) {
    return new RegionAdmin(script.store(1).environment, script.router, script.cluster.topology);
  }
}
