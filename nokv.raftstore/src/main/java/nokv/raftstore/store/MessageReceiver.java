package nokv.raftstore.store;

import com.codahale.metrics.Counter;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.raftstore.net.PreloadedEntries;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Preload;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Response;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.Readiness;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.identity.OutdatedStores;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.liveness.StoreMessenger;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the messages of other stores: those of the regions' raft groups, and notes without a raft message. A note
 * says that a store is alive, that a region falls asleep, or that a peer's region is gone.
 * Used by the store loop only, except for {@link #receive}.
 */
final class MessageReceiver {
  private static final Logger LOG = LoggerFactory.getLogger(MessageReceiver.class);

  private final StoreLoop loop;
  private final StoreOptions options;
  private final StoreIdentities identities;
  private final StoreGreeter greeter;
  private final OutdatedStores outdated;
  private final StoreLiveness liveness;
  private final StoreMessenger messenger;
  private final PeerRegistry peers;
  private final DiskHealth disk;
  private final PreloadedEntries preloaded;
  private final Counter dropped;

  MessageReceiver(StoreLoop loop, StoreOptions options, StoreIdentities identities, StoreGreeter greeter,
      OutdatedStores outdated,
      StoreLiveness liveness, StoreMessenger messenger, PeerRegistry peers, DiskHealth disk, Environment environment) {
    this.loop = loop;
    this.options = options;
    this.identities = identities;
    this.greeter = greeter;
    this.outdated = outdated;
    this.liveness = liveness;
    this.messenger = messenger;
    this.peers = peers;
    this.disk = disk;
    preloaded = new PreloadedEntries(environment);
    dropped = environment.metrics().counter("transport.dropped_by_store");
  }

  /**
   * Receives a message. Ignores it if it comes from another directory than the sender's recorded one, or if it is
   * addressed to a directory that this store has lost. Thread-safe.
   */
  void receive(RaftMessage message) {
    if (outdated.refuses(message) || !identities.accepts(message)) return;
    if (message.getMessage().isEmpty()) {
      loop.post(() -> receiveNote(message));
      return;
    }
    Message decoded;
    try {
      decoded = preloaded.decode(message);
    } catch (CorruptException | TooNewException e) {
      LOG.warn("ignoring an unreadable message of region {} from store {}: {}", message.getRegionId(),
          message.getFrom().getStoreId(), e.getMessage());
      return;
    }
    if (decoded == null) {
      dropped.inc();
      return;
    }
    Runnable step = () -> step(message, decoded);
    int size = message.getSerializedSize();
    if (!(decoded instanceof Message.Append ? loop.offer(size, step) : loop.offerUrgent(size, step))) dropped.inc();
  }

  /** Keeps data that a leader sends ahead of their entry. Thread-safe. */
  CompletionStage<Response> preload(Preload part) {
    return preloaded.receive(part, this::pendingEntryBytes).thenApply(kept -> kept
        ? Response.getDefaultInstance()
        : Response.newBuilder().setRegionError(RegionErrors.busy("no room for the data of an entry").error()).build());
  }

  /**
   * Returns the size of the log entries that were received from leaders and are not yet stored and applied. Includes
   * those of all messages passed to {@link #receive} before. Thread-safe.
   */
  CompletionStage<Long> pendingEntryBytes() {
    var sum = new CompletableFuture<Long>();
    loop.post(() -> sum.complete(
        peers.busy().stream().filter(peer -> !peer.leads()).mapToLong(peer -> peer.node.pendingBytes()).sum()));
    return sum;
  }

  private void step(RaftMessage message, Message decoded) {
    liveness.onMessage(message.getFrom().getStoreId());
    // Snapshots arrive in a separate stream.
    if (loop.stopReason() != null || decoded instanceof Message.InstallSnapshot) return;
    RegionPeer peer = peers.findRegistered(message.getRegionId());
    // A region created elsewhere may need the vote of its peer on this store to elect its first leader.
    boolean mayCreatePeer = decoded instanceof Message.Append || decoded instanceof Message.Heartbeat
        || decoded instanceof Message.VoteRequest;
    if (peer == null && mayCreatePeer) peer = peers.createEmpty(message);
    if (decoded instanceof Message.VoteRequest request) {
      notifyRemoved(peer, message);
      if (peer == null) peers.keepForSplit(message, request);
      else if (peer.self().getLeaving()) peer.notifyCommitted(message.getFrom());
    }
    if (peer == null) return;
    if (peer.peerId != message.getTo().getPeerId()) {
      // This peer may have slept through its removal, and blocks its successor.
      peer.ticker.rouse();
      if (isForSuccessor(peer, message, decoded)) receiveRemoved(peer, message);
      return;
    }
    // A leader of a later term may have replaced the entry.
    if (decoded.term() >= peer.node.term()
        && peer.node.lacks(message.getAcknowledgedIndex(), message.getAcknowledgedTerm())) {
      // The message may have waited in the mailbox while the directory got its new id.
      if (identities.accepts(message)) greeter.onEntriesLost(message);
      return;
    }
    RegionPeer receiver = peer;
    receiver.handle(() -> {
      if (decoded instanceof Message.HeartbeatResponse) {
        receiver.onLeaseGranted(decoded.from(), message.getLeaseNanos());
        liveness.onSyncTime(message.getFrom().getStoreId(), message.getSyncMillis());
      }
      if (decoded instanceof Message.HeartbeatResponse || decoded instanceof Message.AppendResponse) {
        receiver.node.reportReadiness(decoded.from(), message.getReadyToLead() ? Readiness.READY : Readiness.DECLINES);
      }
      receiver.receive(message.getFrom(), decoded instanceof Message.TimeoutNow now
          ? new Message.TimeoutNow(now.from(), now.to(), now.term(), message.getLastIndex())
          : decoded);
    });
  }

  /**
   * A region has one peer on a store, so a leader that addresses a newer one proves the removal. The stores that the
   * old peer would ask may all have lost the region since.
   */
  private static boolean isForSuccessor(RegionPeer peer, RaftMessage message, Message decoded) {
    return decoded instanceof Message.Heartbeat && message.getTo().getPeerId() > peer.peerId
        && message.getTo().getStoreId() == peer.self().getStoreId() && !peer.isClosed();
  }

  // Silence

  /** Called when raft messages to another store are being lost. Sleeping leaders learn of it when they wake. */
  void unreachable(long other) {
    liveness.onUnreachable(other);
    for (RegionPeer peer : peers.busy()) peer.unreachable(other);
  }

  /** Returns true if a store has sent nothing for two election timeouts. */
  boolean isSilent(long other) {
    return liveness.quietTicks(other) > 2L * options.electionTicks();
  }

  /** Returns true if a store takes part in its groups, and was heard so lately that no follower has given up on it. */
  boolean isRunning(long store) {
    return liveness.isPresent(store)
        && (store == peers.storeId || liveness.quietTicks(store) < options.electionTicks());
  }

  /**
   * A learner does not campaign, and neither does a peer whose store cannot write. It asks the other peers for the
   * leader, because it would not learn of its removal otherwise, and would receive nothing from a sleeping leader until
   * the next write.
   */
  void askForLeaders(long now) {
    boolean writes = disk.takesPart();
    for (RegionPeer peer : peers.busy()) {
      if (peer.isIsolated(now, writes)) peer.notifyOthers(note -> note.setLost(true));
    }
  }

  /**
   * A peer that has missed its removal or a merge may sleep, or know none of the stores that could tell it. So it asks
   * the members of the region that has its first key now, which answer as they answer a campaign.
   */
  void askMembers(long region, Region successor) {
    RegionPeer peer = peers.findActive(region);
    if (peer == null || loop.stopReason() != null) return;
    if (successor.getId() == region && RegionTransitions.contains(successor, peer.peerId)) return;
    for (Peer member : successor.getPeersList()) {
      if (member.getStoreId() != peers.storeId) peer.notify(member, note -> note.setLost(true));
    }
  }

  // Notes

  private void receiveNote(RaftMessage note) {
    liveness.onMessage(note.getFrom().getStoreId());
    if (note.getRegionId() == 0)
      liveness.onHeartbeat(note);
    if (note.getRegionId() == 0 || loop.stopReason() != null) return;
    if (note.getLost()) {
      receiveLost(note);
      return;
    }
    RegionPeer peer = peers.findActive(note.getRegionId());
    if (peer == null || peer.peerId != note.getTo().getPeerId()) return;
    if (note.getSleep()) peer.ticker.onLeaderSleeps(note);
    else if (note.getCommittedIndex() == 0) receiveRemoved(peer, note);
    else peer.onCommitReported(note.getCommittedIndex(), note.getCommittedTerm());
    if (note.getRoomBytes() > 0) disk.outdated.onOffer(peer, note);
    if (note.getHoldBytes() > 0) peer.snapshots.onAnnounced(note.getCommittedIndex(), note.getHoldBytes());
  }

  private void receiveLost(RaftMessage note) {
    RegionPeer peer = peers.findRegistered(note.getRegionId());
    notifyRemoved(peer, note);
    if (peer == null || !RegionTransitions.contains(peer.region(), note.getFrom().getPeerId())) return;
    peer.ticker.rouse();
    if (peer.follows(note.getFrom())) peer.node.onLeaderSteppedDown();
  }

  /**
   * Notifies a removed peer, or one whose region no longer exists; it would campaign forever otherwise. Also notifies a
   * remaining peer that lost the removal of this store's peer in a power failure, because it may be waiting for this
   * peer's vote.
   */
  private void notifyRemoved(@Nullable RegionPeer peer, RaftMessage message) {
    Peer sender = message.getFrom();
    if (peer != null) {
      boolean removed = message.getEpoch().getConfVersion() < peer.region().getEpoch().getConfVersion()
          && !RegionTransitions.contains(peer.region(), sender.getPeerId());
      if (removed) messenger.send(peer.messageTo(sender));
      return;
    }
    RegionState tombstone = peers.removedRegions.find(message.getRegionId());
    if (tombstone == null) return;
    Region last = tombstone.region();
    var note = RaftMessage.newBuilder().setRegionId(last.getId()).setFrom(message.getTo()).setTo(sender);
    if (last.hasMerge()) {
      messenger.send(note.setEpoch(last.getEpoch()).setMergedInto(last.getMerge().getRegionId())
          .setStartKey(last.getMerge().getIntoStart()));
    } else if (tombstone.appliedTerm() > 0 && RegionTransitions.contains(last, sender.getPeerId())) {
      messenger.send(note.setCommittedIndex(tombstone.appliedIndex()).setCommittedTerm(tombstone.appliedTerm()));
    }
  }

  /**
   * A group that lacks a peer proves its removal only if it is newer than one that has the peer. An empty peer knows no
   * such group, so the sender may just not have applied its addition yet. If it was removed, it is dropped as abandoned.
   */
  private void receiveRemoved(RegionPeer peer, RaftMessage note) {
    if (peer.region().getPeersCount() == 0) return;
    if (note.getEpoch().getConfVersion() <= peer.region().getEpoch().getConfVersion()) return;
    if (note.getMergedInto() == 0) peer.onRemovedByGroup();
    // The note will be repeated.
    if (!mayErase(peer, note)) return;
    // Keep the peer's own epoch. The epoch of the note may belong to a newer peer of the region on this store, which
    // must not be mistaken for this one.
    var last = peer.region().toBuilder().clearMerge().build();
    peer.applier.runAfterAll(() -> loop.post(() -> {
      if (!mayErase(peer, note) || !peer.region().getEpoch().equals(last.getEpoch())) return;
      peers.onRemoved(peer, new RegionState(last, peer.peerId, RegionState.Status.TOMBSTONE, peer.appliedIndex(), 0));
    }));
  }

  private boolean mayErase(RegionPeer peer, RaftMessage note) {
    if (peer.isClosed() || !peer.mayBeErased()) return false;
    // The snapshot of a region that has merged this one replaces these keys. An erasure would also hit the new ones.
    if (peers.all().stream().anyMatch(each -> each != peer && each.snapshots.isReplacing(peer.region()))) return false;
    if (note.getMergedInto() == 0) return true;
    // The region that merged this one may still have to apply that merge on this store, or even a split before it. It
    // needs this peer then.
    byte[] start = note.getStartKey().toByteArray();
    return !peers.removedRegions.isBrokenAt(start) && peers.all().stream().map(RegionPeer::region)
        .noneMatch(each -> each.getId() != note.getRegionId() && RegionState.range(each).contains(start)
            && each.getEpoch().getVersion() < note.getEpoch().getVersion());
  }
}
