package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.store.peer.RegionPeer;
import org.junit.jupiter.api.Test;

/** Goal: a sender that vanishes leaves nothing behind. Method: the stream breaks at a given moment and is repeated. */
class SnapshotReceiverTest {
  private final SimulatedCluster cluster = new SimulatedCluster(5, 4, Map.of());
  private final SimulatedStore receiver = cluster.stores.get(3);

  /** Starts the cluster, and returns the first chunk of a snapshot for a store that has no peer. */
  private SnapshotChunk header() {
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    SimulatedStore sender = cluster.leader(1);
    RegionPeer peer = Objects.requireNonNull(sender.store.peers.findActive(1));
    var to = Peer.newBuilder().setPeerId(999).setStoreId(receiver.id)
        .setDirectoryId(receiver.store.identities.own().getDirectoryId()).build();
    var message = peer.messageTo(to).setFromDirectory(sender.store.identities.own().getDirectoryId())
        .setMessage(ByteString.copyFromUtf8("snapshot"));
    return SnapshotChunk.newBuilder()
        .setHeader(SnapshotHeader.newBuilder().setRegion(peer.region()).setIndex(100).setMessage(message)).build();
  }

  private boolean isAdmitted(SnapshotChunk header) {
    var answer = receiver.endpoint.receiveSnapshot().chunk(header).toCompletableFuture();
    cluster.await("an answer", Duration.ofSeconds(5), answer::isDone);
    return !answer.isCompletedExceptionally();
  }

  @Test
  void aStreamThatBreaksDuringItsAdmissionDoesNotBlockTheNextOne() {
    SnapshotChunk header = header();
    var broken = receiver.endpoint.receiveSnapshot();
    var _ = broken.chunk(header);
    broken.aborted();
    cluster.pass(Duration.ofSeconds(1));
    assertTrue(isAdmitted(header));
  }

  /** The region waits that long if its leader's disk hangs during a transfer, and the next leader needs this peer. */
  @Test
  void aStreamThatStallsYieldsToTheNextOneAfterHalfAMinute() {
    SnapshotChunk header = header();
    assertTrue(isAdmitted(header));
    cluster.pass(Duration.ofSeconds(5));
    assertFalse(isAdmitted(header));
    cluster.pass(Duration.ofSeconds(26));
    assertTrue(isAdmitted(header));
  }

  @Test
  void stalledStreamsYieldTheirTurnsToOtherRegions() {
    SnapshotChunk header = header();
    assertTrue(isAdmitted(ofRegion(header, 71, "a", "b")));
    assertTrue(isAdmitted(ofRegion(header, 72, "b", "c")));
    var early = receiver.endpoint.receiveSnapshot().chunk(ofRegion(header, 73, "c", "d")).toCompletableFuture();
    cluster.pass(Duration.ofSeconds(31));
    assertTrue(early.isCompletedExceptionally());
    assertTrue(isAdmitted(ofRegion(header, 73, "c", "d")));
  }

  private static SnapshotChunk ofRegion(SnapshotChunk chunk, long id, String start, String end) {
    var other = chunk.toBuilder();
    var header = other.getHeaderBuilder();
    header.getRegionBuilder().setId(id).setStartKey(ByteString.copyFromUtf8(start))
        .setEndKey(ByteString.copyFromUtf8(end));
    header.getMessageBuilder().setRegionId(id).setStartKey(header.getRegion().getStartKey())
        .setEndKey(header.getRegion().getEndKey()).getToBuilder().setPeerId(id * 100);
    return other.build();
  }
}
