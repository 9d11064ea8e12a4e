package nokv.raftstore.store;

import java.util.List;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.spi.EventLog;

/**
 * Makes leaders hand over if the disk of their store is much slower than those of their followers. All their writes
 * wait for that disk, and perhaps the timestamps of the whole cluster. Used by the store loop only.
 */
final class SlowLeaders {
  private static final byte[] KEY = PlacementKey.bytes();
  /** Election timeouts for which a disk must be slow. */
  private static final int PATIENCE_ELECTIONS = 5;
  /** A tick without a wait makes up for so many with one, so that short or occasional waits do not add up. */
  private static final int RECOVERY_TICKS = 4;

  private final PeerRegistry peers;
  private final RaftLogWriter logWriter;
  private final PrimaryTracker tracker;
  private final StalledLeaders stalled;
  private final EventLog events;
  private final long electionMillis;
  private final long patienceTicks;
  private long slowTicks;

  SlowLeaders(StoreOptions options, PeerRegistry peers, RaftLogWriter logWriter, PrimaryTracker tracker,
      StalledLeaders stalled, EventLog events) {
    this.stalled = stalled;
    this.electionMillis = options.tick().toMillis() * options.electionTicks();
    this.peers = peers;
    this.logWriter = logWriter;
    this.tracker = tracker;
    this.events = events;
    this.patienceTicks = (long) PATIENCE_ELECTIONS * options.electionTicks();
  }

  void tick() {
    // Spread leaders leave smaller differences to placement, which also knows the load of each disk.
    boolean matters = peers.together ? tracker.isHere() : logWriter.syncMillis() > electionMillis;
    slowTicks = matters && waitsForOwnDisk() ? slowTicks + 1 : Math.max(0, slowTicks - RECOVERY_TICKS);
    if (slowTicks <= patienceTicks) return;
    slowTicks = 0;
    if (peers.together) handOverPrimary();
    else handOverBusyRegions();
  }

  /** Returns true if the followers alone have committed what this store is still writing. */
  private boolean waitsForOwnDisk() {
    if (logWriter.appendingTicks() < 2) return false;
    for (RegionPeer peer : peers.busy()) {
      if (leads(peer) && peer.node.committed() > peer.node.matchIndex(peer.peerId)) return true;
    }
    return false;
  }

  private static boolean leads(RegionPeer peer) {
    return PeerRegistry.isActive(peer) && peer.leads();
  }

  private void handOverBusyRegions() {
    int moved = 0;
    for (RegionPeer peer : peers.busy()) {
      if (!leads(peer) || peer.fasterSuccessors().isEmpty()) continue;
      peer.handle(() -> peer.transferLeadership(peer.fasterSuccessors().getFirst()));
      moved++;
    }
    if (moved == 0) return;
    // Otherwise placement would return the leaders at once.
    stalled.declineTransfers();
    events.report(EventLog.Level.WARNING, "leaders-slow", "store " + peers.storeId + " hands over " + moved
        + " of its regions, because it syncs its log much more slowly than the others; check its disk");
  }

  private void handOverPrimary() {
    if (!(peers.holderOf(KEY) instanceof RegionPeer peer)) return;
    List<Peer> faster = peer.fasterSuccessors();
    tracker.successors(peer).stream().filter(faster::contains).findFirst().ifPresent(next -> {
      peer.handle(() -> peer.transferLeadership(next));
      if (peer.node.declinesToLead(next.getPeerId())) return;
      events.report(EventLog.Level.WARNING, "primary-slow", "store " + peers.storeId + " hands over to store "
          + next.getStoreId() + ", because it syncs its log much more slowly than the others; check its disk");
    });
  }
}
