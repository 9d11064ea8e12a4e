package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.TermStart;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.Ready;
import nokv.raftstore.raft.SnapshotMetadata;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.liveness.StoreMessenger;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import org.jspecify.annotations.Nullable;

/** Snapshots that a region's peer sends and receives. Used by the store loop only. */
public final class PeerSnapshots {
  private final StoreLoop loop;
  private final PeerRegistry peers;
  private final StoreMessenger messenger;
  private final RegionPeer peer;
  /** By the id of the receiving peer. */
  private final Map<Long, OutgoingSnapshot> outgoing = new HashMap<>();
  private @Nullable AnnouncedSnapshot announced;
  /** A staged snapshot, while the node decides on it and while it is being installed. */
  private @Nullable IncomingSnapshot offered;
  private @Nullable CompletableFuture<Void> offerCompletion;
  /**
   * Steps that wait until a snapshot is installed. The first one contains the snapshot; null if none is being
   * installed.
   */
  private @Nullable List<Ready.StorageAppend> deferredSteps;

  PeerSnapshots(StoreLoop loop, PeerRegistry peers, StoreMessenger messenger, RegionPeer peer) {
    this.loop = loop;
    this.peers = peers;
    this.messenger = messenger;
    this.peer = peer;
  }

  // Sending

  /** Describes the applied state from memory; {@code PinnedRegion} corrects this. Null = it is not this peer's turn. */
  @Nullable
  SnapshotMetadata prepare() {
    if (!peers.snapshotQueue.admit(peer)) return null;
    return new SnapshotMetadata(peer.appliedIndex(), peer.log.term(peer.appliedIndex()),
        RegionState.configuration(peer.region()), new byte[0]);
  }

  /** Returns true if this leader has to send a snapshot, and will be woken when it may. */
  boolean isWaitingToSend() {
    return peers.snapshotQueue.isWaiting(peer);
  }

  /** Returns true if a snapshot of this peer is on its way, or waits for its turn. */
  public boolean isSending() {
    return outgoing.values().stream().anyMatch(OutgoingSnapshot::isSending) || isWaitingToSend();
  }

  /** Returns true if a member can store no entries before a snapshot: one that is sent, repeated or waits for its turn. */
  public boolean isAwaitedBy(Peer member) {
    return (outgoing.containsKey(member.getPeerId()) || isWaitingToSend())
        && peer.node.matchIndex(member.getPeerId()) < peer.log.truncatedIndex();
  }

  void send(@Nullable Peer to, Message.InstallSnapshot install) {
    if (to == null || install.term() != peer.node.term()) {
      loop.post(() -> report(install.to()));
      return;
    }
    var snapshot = new OutgoingSnapshot(loop, peers.snapshotQueue, messenger.snapshots, peer, to, install);
    if (outgoing.put(to.getPeerId(), snapshot) instanceof OutgoingSnapshot earlier) earlier.end();
    snapshot.start();
  }

  void onEnded(Peer to, OutgoingSnapshot snapshot) {
    outgoing.remove(to.getPeerId(), snapshot);
  }

  /** Returns the index up to which the receivers of snapshots allow a truncation, at most {@code limit}. */
  public long truncationIndex(long limit) {
    for (OutgoingSnapshot snapshot : outgoing.values()) limit = snapshot.truncationIndex(limit);
    return announced == null ? limit : announced.truncationIndex(limit);
  }

  /** Called about every second while another peer sends a snapshot that ends with an entry. */
  public void onAnnounced(long index, long bytes) {
    if (announced != null) {
      announced.renew(index);
      return;
    }
    announced = new AnnouncedSnapshot(loop, new LogHold(peers.snapshotQueue, peer.log), index, () -> announced = null);
    announced.start(bytes, messenger.snapshots.freeBytes());
  }

  private void report(long to) {
    if (peer.isClosed()) return;
    peer.node.reportSnapshot(to);
    peer.scheduleWork();
  }

  // Receiving

  public boolean needs(SnapshotHeader header) {
    return !peer.isClosed() && peer.hasReplayed() && offerCompletion == null
        && header.getIndex() > peer.node.committed() && header.getMessage().getTo().getPeerId() == peer.peerId;
  }

  /** Passes a staged snapshot to the node, which decides if it needs it. */
  public void offer(IncomingSnapshot snapshot, CompletableFuture<Void> done) {
    SnapshotHeader header = snapshot.header;
    offered = snapshot;
    offerCompletion = done;
    for (TermStart start : header.getTermStartsList()) peer.node.requireAgreement(start.getIndex(), start.getTerm());
    peer.rememberPeers(header.getRegion());
    var install = (Message.InstallSnapshot) MessageCodec.decode(header.getMessage().getMessage());
    if (install.term() < peer.node.term() && peer.leader() instanceof Peer leader) {
      // Its entries were committed by the end of its term, so any later leader has them and could have sent it.
      peer.receive(leader,
          new Message.InstallSnapshot(leader.getPeerId(), install.to(), peer.node.term(), install.snapshot()));
    } else {
      peer.receive(header.getMessage().getFrom(), install);
    }
  }

  /** Returns true if a step has to wait for the installation of a snapshot. It is appended to the log afterwards. */
  boolean deferIfInstalling(Ready.StorageAppend append) {
    if (append.snapshot() == null && deferredSteps == null) return false;
    if (deferredSteps == null) deferredSteps = new ArrayList<>();
    deferredSteps.add(append);
    if (append.snapshot() != null) install();
    return true;
  }

  private void install() {
    IncomingSnapshot snapshot = offered;
    if (snapshot == null) {
      throw new IllegalStateException("region " + peer.region().getId()
          + " should install a snapshot that is not staged");
    }
    SnapshotHeader header = snapshot.header;
    assert peer.hasReplayed() : "a snapshot must not skip a split that an earlier process may have applied";
    assert RegionTransitions.contains(header.getRegion(), peer.peerId) : "a snapshot lists its receiver";
    peers.replicas.end(peer.region().getId());
    var state = new RegionState(header.getRegion(), peer.peerId, RegionState.Status.NORMAL, header.getIndex(),
        header.getTerm());
    peers.endMergedRegions(header.getRegion(), peer, displaced -> {
      if (!peer.isClosed())
        peer.applier.submit(new Applier.InstallTask(snapshot.take(), state, header.getTermStartsList(), displaced));
    });
  }

  /** Called when the snapshot is installed and the displaced regions have ended. */
  void onInstalled() {
    var waiting = deferredSteps;
    deferredSteps = null;
    if (waiting != null) waiting.forEach(peer::store);
    endOffer();
  }

  /** Ends the offer if the node did not need the snapshot. */
  void endUnneededOffer() {
    if (offerCompletion != null && deferredSteps == null) endOffer();
  }

  boolean isInstalling() {
    return deferredSteps != null;
  }

  /** Returns true if a received snapshot with keys of a region is being decided on or installed. */
  public boolean isReplacing(Region region) {
    return offered != null && RegionState.overlap(offered.header.getRegion(), region);
  }

  /** Returns true if no received snapshot is being decided on or installed. */
  public boolean isIdle() {
    return offered == null;
  }

  private void endOffer() {
    var done = offerCompletion;
    offered = null;
    offerCompletion = null;
    if (done != null) loop.complete(done, null);
  }

  void close(RegionException reason) {
    if (offerCompletion != null) loop.fail(offerCompletion, reason);
    offerCompletion = null;
  }
}
