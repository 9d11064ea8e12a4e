package nokv.raftstore.store;

import com.codahale.metrics.Counter;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.raftstore.net.PreloadedEntries;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Preload;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Response;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.Readiness;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.identity.OutdatedStores;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the heartbeats of other stores, the messages of the regions' raft groups, and notes without a raft message.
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
  private final PeerRegistry peers;
  private final DiskHealth disk;
  private final PreloadedEntries preloaded;
  private final Environment environment;
  private final Counter dropped;
  /** By store id: the last heartbeat from another directory than its known one. */
  private final Map<Long, Long> otherDirectoryTicks = new HashMap<>();

  MessageReceiver(StoreLoop loop, StoreOptions options, StoreIdentities identities, StoreGreeter greeter,
      OutdatedStores outdated, StoreLiveness liveness, PeerRegistry peers, DiskHealth disk, Environment environment) {
    this.loop = loop;
    this.options = options;
    this.identities = identities;
    this.greeter = greeter;
    this.outdated = outdated;
    this.liveness = liveness;
    this.peers = peers;
    this.disk = disk;
    this.environment = environment;
    preloaded = new PreloadedEntries(environment);
    dropped = environment.metrics().counter("transport.dropped_by_store");
  }

  /** Receives a message, unless {@link StoreIdentities} refuses it. Thread-safe. */
  void receive(RaftMessage message) {
    if (outdated.refuses(message)) return;
    if (message.getRegionId() == 0) {
      loop.post(() -> receiveHeartbeat(message));
      return;
    }
    if (!identities.accepts(message)) return;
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
    if (identities.isFromStore(message)) liveness.onMessage(message.getFrom().getStoreId());
    // Snapshots arrive in a separate stream.
    if (loop.stopReason() != null || decoded instanceof Message.InstallSnapshot) return;
    RegionPeer peer = peers.findRegistered(message.getRegionId());
    // A region created elsewhere may need the vote of its peer on this store to elect its first leader.
    boolean mayCreatePeer = decoded instanceof Message.Append || decoded instanceof Message.Heartbeat
        || decoded instanceof Message.VoteRequest;
    if (peer == null && mayCreatePeer) peer = peers.createEmpty(message);
    if (decoded instanceof Message.VoteRequest request) {
      if (peer == null) peers.keepForSplit(message, request);
      else if (peer.self().getLeaving()) peer.notifyCommitted(message.getFrom());
    }
    if (peer == null) return;
    if (peer.peerId != message.getTo().getPeerId()) {
      // This peer may have missed its removal, and blocks its successor.
      if (message.getTo().getPeerId() > peer.peerId) peers.collector.suspect(peer);
      return;
    }
    // A leader of a later term may have replaced the entry.
    if (decoded.term() >= peer.node.term()
        && peer.node.lacks(message.getAcknowledgedIndex(), message.getAcknowledgedTerm())) {
      // The message may have waited in the mailbox while the directory got its new id.
      if (identities.accepts(message)) onEntriesLost(message);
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
   * Called when this directory lacks an entry that it has acknowledged, so it is an old copy. It may have forgotten
   * entries and votes of any region, and continues like an emptied one.
   */
  private void onEntriesLost(RaftMessage heartbeat) {
    if (!identities.replaceDirectory(environment.random().getAsLong() | 1, greeter::greetAll)) return;
    environment.events().report(EventLog.Level.ERROR, "store-reverted", "store " + peers.storeId
        + " lacks entries of region " + heartbeat.getRegionId() + " that it has acknowledged to store "
        + heartbeat.getFrom().getStoreId() + ", so its directory is an old copy, or its disk has lost synced "
        + "writes. It joins as a new one: it receives its data from the other stores and votes when it has them");
  }

  // Other stores

  private void receiveHeartbeat(RaftMessage heartbeat) {
    long store = heartbeat.getFrom().getStoreId();
    if (identities.isFromStore(heartbeat)) {
      liveness.onMessage(store);
      liveness.onHeartbeat(heartbeat);
    } else if (identities.isOtherDirectory(store, heartbeat.getFromDirectory())) {
      otherDirectoryTicks.put(store, loop.ticks());
    }
  }

  /** Returns true if a store runs with a directory that the cluster has not listed, for which it needs a majority. */
  boolean runsWithOtherDirectory(long store) {
    return otherDirectoryTicks.get(store) instanceof Long tick && loop.ticks() - tick <= 2L * options.electionTicks();
  }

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
   * leader, because it would receive nothing from a sleeping one until the next write.
   */
  void askForLeaders(long now) {
    boolean writes = disk.takesPart();
    for (RegionPeer peer : peers.busy()) {
      if (peer.isIsolated(now, writes)) peer.notifyOthers(note -> note.setLost(true));
    }
  }

  // Notes

  private void receiveNote(RaftMessage note) {
    if (identities.isFromStore(note)) liveness.onMessage(note.getFrom().getStoreId());
    RegionPeer peer = peers.findActive(note.getRegionId());
    if (peer == null || peer.peerId != note.getTo().getPeerId()) return;
    if (note.getCommittedIndex() > 0) peer.onCommitReported(note.getCommittedIndex(), note.getCommittedTerm());
    switch (note.getNoteCase()) {
      case SLEEP -> peer.ticker.onLeaderSleeps(note.getFrom());
      case LOST -> receiveLost(peer, note.getFrom());
      case HOLD_BYTES -> peer.snapshots.onAnnounced(note.getCommittedIndex(), note.getHoldBytes());
      case ROOM_BYTES -> disk.outdated.onOffer(peer, note);
      case NOTE_NOT_SET -> {}
    }
  }

  private static void receiveLost(RegionPeer peer, Peer sender) {
    if (!RegionTransitions.contains(peer.region(), sender.getPeerId())) return;
    peer.ticker.rouse();
    if (peer.follows(sender)) peer.node.onLeaderSteppedDown();
  }
}
