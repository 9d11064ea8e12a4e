package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: a snapshot for a store that was away stops nothing if a disk hangs meanwhile. Method: scripted clusters that
 * repeat what the simulation has found.
 */
@Tag("extended")
final class SnapshotAfterAbsenceTest {
  private final ScriptedCluster script = new ScriptedCluster(1, 3, _ -> Map.of("log_keep", "256"));

  @AfterEach
  void stop() {
    script.cluster.stop();
  }

  private CompletionStage<Void> write(long region, char key) {
    RegionAccess regions = script.cluster.leader(region).regions;
    long version = script.get(script.cluster.oracle.next());
    var entry = new EngineBatch.Entry(0, new byte[] {(byte) key}, version, Kind.PUT, version, 0, new byte[1000]);
    return regions.confirmLeadership(SimulatedCluster.context(script.region(region)))
        .thenCompose(lead -> regions.propose(lead, List.of(entry)));
  }

  /** Kills store 3 with all that it has not flushed, and lets the log of region 1 pass it. */
  private void leaveStore3Behind() {
    long last = script.peer(3, 1).node.lastIndex();
    script.store(3).crash(1);
    while (script.peer(1, 1).log.truncatedIndex() <= last + 1) {
      script.get(write(1, 'a'));
      script.get(script.store(1).engine.flush());
      script.pass(Duration.ofSeconds(1));
    }
  }

  /** The new region would keep its log but lose its state, and its next message would stop the whole store. */
  @Test
  void aSnapshotDoesNotOvertakeASplitThatARestartRepeats() {
    script.cluster.administer(1, _ -> RegionChangeTest.split("m", 9, 91L, 92L, 93L));
    script.get(write(9, 'x'));
    script.pass(Duration.ofSeconds(1));
    leaveStore3Behind();
    script.peer(1, 1).node.reportUnreachable(103);
    script.store(3).start();
    script.store(3).hangLog(true);
    script.pass(Duration.ofSeconds(2));
    script.store(3).hangLog(false);
    script.get(write(9, 'y'));
    script.cluster.healAndAwaitEqualReplicas();
    assertEquals(2, script.store(3).store.peers.regions().size());
  }

  /** An empty peer has no version, so it looked like a region that the snapshot had merged, and got a tombstone. */
  @Test
  void aSnapshotFromBeforeASplitDoesNotEndTheEmptyPeerOfTheNewRegion() {
    SimulatedCluster cluster = script.cluster;
    leaveStore3Behind();
    cluster.administer(1, _ -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103));
    script.store(3).start();
    script.runUntil("the removal", () -> script.store(3).store.peers.removedRegions.find(1) != null);
    cluster.network.chunkDelays.put(1L, Duration.ofSeconds(14));
    script.store(1).endpoint.handle(RegionChangeTest.add(3)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    var chunks = new AtomicInteger();
    cluster.network.onChunk = chunk -> {
      chunks.incrementAndGet();
      return chunk;
    };
    script.runUntil("the header", () -> chunks.get() > 0);
    cluster.network.filter = (from, to, said) -> to == 3 && said instanceof Message;
    script.runUntil("the end of the empty peer", () -> script.store(3).store.peers.findActive(1) == null);
    cluster.administer(1, _ -> RegionChangeTest.split("m", 9, 91L, 92L, 94L));
    cluster.network.filter = null;
    script.pass(Duration.ofSeconds(30));
    cluster.network.chunkDelays.clear();
    script.runUntil("both replicas", () -> script.store(3).store.peers.activePeers().size() == 2);
  }

  /** It has lost its log and its vote. With a peer that has missed the removal, it would be a second majority. */
  @Test
  void aRemovedPeerDoesNotReturnAfterItsEmptySuccessorWasDropped() {
    SimulatedCluster cluster = script.cluster;
    PeerRegistry peers = script.store(3).store.peers;
    RaftMessage late = RaftMessage.newBuilder().setRegionId(1).setEpoch(script.region(1).getEpoch())
        .setFrom(script.peer(2, 1).self()).setTo(script.peer(3, 1).self()).setMessage(ByteString.copyFromUtf8("any"))
        .build();
    cluster.administer(1, _ -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103));
    script.runUntil("the removal", () -> peers.removedRegions.find(1) != null);
    cluster.network.chunkDelays.put(1L, Duration.ofHours(1));
    script.store(1).endpoint.handle(RegionChangeTest.add(3)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.runUntil("an empty peer", () -> peers.findActive(1) != null);
    cluster.network.filter = (from, to, said) -> to == 3 && said instanceof Message;
    script.runUntil("its end", () -> peers.findActive(1) == null);
    assertNull(peers.createEmpty(late));
    cluster.network.filter = null;
    cluster.network.chunkDelays.clear();
    script.runUntil("the new peer", () -> peers.findActive(1) instanceof RegionPeer peer && peer.peerId > 103);
  }

  /** The other follower has all entries, and can send the snapshot instead. */
  @Test
  void aLeaderWhoseDiskHangsDoesNotWaitForItsOwnSnapshot() {
    leaveStore3Behind();
    script.cluster.network.chunkDelays.put(1L, Duration.ofHours(1));
    script.store(3).start();
    script.runUntil("a snapshot", () -> script.peer(1, 1).snapshots.isSending());
    script.store(1).hangLog(true);
    write(1, 'b');
    script.pass(Duration.ofSeconds(30));
    assertNotEquals(1, script.leader(1));
    script.get(write(1, 'c'));
    script.store(1).hangLog(false);
  }

  /** No other peer could be elected, and an election does not make the follower take the snapshot. */
  @Test
  void aLeaderStaysWhileItsOnlyFollowerRefusesTheSnapshot() {
    leaveStore3Behind();
    script.cluster.network.onChunk = chunk -> SnapshotChunk.getDefaultInstance();
    script.store(3).start();
    script.pass(Duration.ofSeconds(3));
    script.store(2).crash();
    long term = script.peer(1, 1).node.term();
    write(1, 'b');
    script.pass(Duration.ofSeconds(30));
    assertEquals(1, script.leader(1));
    assertEquals(term, script.peer(1, 1).node.term());
  }
}
