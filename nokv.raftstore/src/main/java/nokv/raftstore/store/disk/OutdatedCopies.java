package nokv.raftstore.store.disk;

import java.time.Duration;
import java.util.List;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.StorageEngine;

/*
 * How a follower with a full disk catches up
 *
 * It may have space neither for the entries that it has missed, nor for a snapshot beside its old copy. The deletes
 * that would free its disk then never reach it. So it tells the leader how large the region may be to fit in place of
 * that copy. If the region is that small, and the other voters can spare the peer, the leader removes it. The store
 * erases the copy, and placement adds a new peer, as after the loss of a disk.
 */
/** Gives up outdated copies of regions to make room for new ones. Used by the store loop only. */
public final class OutdatedCopies {
  /**
   * How long the log waits for space before a copy is offered. The store may free enough once the safe point has moved.
   */
  private static final Duration WAIT = Duration.ofSeconds(30);
  /** Erasing a copy must gain at least its size divided by this, because sizes are estimates. */
  private static final int COPY_PER_GAIN = 8;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final StorageEngine engine;
  private final RaftLogWriter logWriter;
  private final PeerRegistry peers;
  private long nextTick;
  private int turn;

  public OutdatedCopies(StoreLoop loop, StoreOptions options, StorageEngine engine, RaftLogWriter logWriter,
      PeerRegistry peers) {
    this.loop = loop;
    this.options = options;
    this.engine = engine;
    this.logWriter = logWriter;
    this.peers = peers;
  }

  /** Called at each tick. While the log waits for space, offers one copy at a time, because one may free enough. */
  public void check() {
    if (logWriter.diskFull() == null) nextTick = loop.ticks() + WAIT.dividedBy(options.tick());
    if (loop.ticks() < nextTick) return;
    nextTick = loop.ticks() + options.electionTicks();
    List<RegionPeer> waiting = peers.busy().stream().filter(peer -> PeerRegistry.isActive(peer) && !peer.leads())
        .toList();
    if (waiting.isEmpty()) return;
    RegionPeer peer = waiting.get(Math.floorMod(turn++, waiting.size()));
    if (peer.leader() instanceof Peer leader) offer(peer, leader);
  }

  /** Offers the copy of a peer if its snapshot does not fit beside it. Returns true if it does not. */
  public boolean offerIfInTheWay(RegionPeer peer, Peer leader, long snapshotBytes) {
    if (snapshotBytes <= engine.log().roomBytes() || !PeerRegistry.isActive(peer)) return false;
    offer(peer, leader);
    return true;
  }

  private void offer(RegionPeer peer, Peer leader) {
    long copy = bytes(peer);
    long room = Math.clamp(engine.log().roomBytes(), 0, Long.MAX_VALUE / 2) + copy - copy / COPY_PER_GAIN;
    long index = peer.appliedIndex();
    if (index > 0 && copy > 0) {
      peer.notify(leader,
          note -> note.setCommittedIndex(index).setCommittedTerm(peer.log.term(index)).setRoomBytes(room));
    }
  }

  /** Called when a peer of this store receives the offer of another. */
  public void onOffer(RegionPeer peer, RaftMessage note) {
    if (bytes(peer) <= note.getRoomBytes()) peer.handle(() -> peer.membership.removeForRoom(note.getFrom()));
  }

  private long bytes(RegionPeer peer) {
    return engine.approximateBytes(RegionState.range(peer.region()));
  }
}
