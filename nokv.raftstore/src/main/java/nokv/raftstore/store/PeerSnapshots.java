package nokv.raftstore.store;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.Ready;
import nokv.raftstore.raft.SnapshotMetadata;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Snapshots that a region's peer sends and receives. Used by the store loop only. */
final class PeerSnapshots {
  private static final Logger LOG = LoggerFactory.getLogger(PeerSnapshots.class);
  /**
   * Pause after a failed transfer. Without it, a store without space would be sent the beginning of a snapshot several
   * times a second.
   */
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /** A snapshot that is ready to be sent. */
  private record PreparedSnapshot(SnapshotMetadata snapshot, StoreMessenger.PinnedRegion pinned) {}

  private final StoreLoop loop;
  private final PeerRegistry peers;
  private final StoreMessenger messenger;
  private final RegionPeer peer;
  private @Nullable PreparedSnapshot prepared;
  private int transfers;
  /** A staged snapshot, while the node decides on it and while it is being installed. */
  private @Nullable SnapshotHeader offered;
  private @Nullable CompletableFuture<Void> offerCompletion;
  /**
   * Steps that wait until a snapshot is installed. The first one contains the snapshot; null if none is being
   * installed.
   */
  private @Nullable List<Ready.StorageAppend> deferredSteps;
  /** Identifies the region's data. Replaced when a snapshot replaces them. */
  private Object dataIdentity = new Object();

  PeerSnapshots(StoreLoop loop, PeerRegistry peers, StoreMessenger messenger, RegionPeer peer) {
    this.loop = loop;
    this.peers = peers;
    this.messenger = messenger;
    this.peer = peer;
  }

  // Sending

  /** Pins a snapshot of the engine's current state, which may be slightly newer than the index known to the node. */
  @Nullable
  SnapshotMetadata prepare() {
    if (!peers.snapshotQueue.admit(peer)) return null;
    var pinned = messenger.pin(peer.region().getId());
    if (pinned == null) return null;
    releasePrepared();
    RegionState state = pinned.state();
    var snapshot = new SnapshotMetadata(state.appliedIndex(), state.appliedTerm(),
        RegionState.configuration(state.region()), new byte[0]);
    prepared = new PreparedSnapshot(snapshot, pinned);
    return snapshot;
  }

  /** Returns true if this leader has to send a snapshot, and will be woken when it may. */
  boolean isWaitingToSend() {
    return peers.snapshotQueue.isWaiting(peer);
  }

  /** Returns true if a snapshot of this peer is on its way, or waits for its turn. */
  boolean isSending() {
    return transfers > 0 || isWaitingToSend();
  }

  private void releasePrepared() {
    if (prepared != null) prepared.pinned.pin().close();
    prepared = null;
  }

  @SuppressWarnings("ReferenceEquality")
  void send(@Nullable Peer to, Message.InstallSnapshot install) {
    PreparedSnapshot taken = prepared;
    prepared = null;
    if (taken == null || to == null || taken.snapshot != install.snapshot()) {
      if (taken != null) taken.pinned.pin().close();
      loop.post(() -> report(install.to()));
      return;
    }
    peers.snapshotQueue.onSending();
    transfers++;
    messenger.sendSnapshot(taken.pinned, peer.messageTo(to).setMessage(MessageCodec.encode(install)),
        error -> onSent(to, error));
  }

  private void onSent(Peer to, @Nullable Throwable error) {
    peers.snapshotQueue.onSent();
    transfers--;
    long id = to.getPeerId();
    if (error == null) {
      report(id);
      return;
    }
    if (peers.snapshotQueue.isTimeToLog(to.getStoreId(), loop.ticks())) {
      LOG.info("cannot send a snapshot of region {} to store {}, will retry: {}", peer.region().getId(),
          to.getStoreId(), Stages.cause(error).getMessage());
    }
    loop.postLater(RETRY_DELAY, () -> report(id));
  }

  private void report(long to) {
    if (peer.isClosed()) return;
    peer.node.reportSnapshot(to);
    peer.scheduleWork();
  }

  // Receiving

  boolean needs(SnapshotHeader header) {
    return !peer.isClosed() && offerCompletion == null && header.getIndex() > peer.node.committed()
        && header.getMessage().getTo().getPeerId() == peer.peerId;
  }

  /** Passes a staged snapshot to the node, which decides if it needs it. */
  void offer(SnapshotHeader header, Message message, CompletableFuture<Void> done) {
    offered = header;
    offerCompletion = done;
    peer.rememberPeers(header.getRegion());
    peer.receive(header.getMessage().getFrom(), message);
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
    SnapshotHeader header = offered;
    if (header == null) {
      throw new IllegalStateException("region " + peer.region().getId()
          + " should install a snapshot that is not staged");
    }
    dataIdentity = new Object();
    var state = new RegionState(header.getRegion(), peer.peerId, RegionState.Status.NORMAL, header.getIndex(),
        header.getTerm());
    peers.endMergedRegions(header.getRegion(), peer, tombstones -> {
      if (!peer.isClosed()) peer.applier.submit(new Applier.InstallTask(state, tombstones));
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

  Object dataIdentity() {
    return dataIdentity;
  }

  /** Returns true if no received snapshot is being decided on or installed. */
  boolean isIdle() {
    return offered == null;
  }

  private void endOffer() {
    var done = offerCompletion;
    offered = null;
    offerCompletion = null;
    if (done != null) loop.complete(done, null);
  }

  void close(RegionException reason) {
    releasePrepared();
    if (offerCompletion != null) loop.fail(offerCompletion, reason);
    offerCompletion = null;
  }
}
