package nokv.raftstore.store.leadership;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;

/**
 * Finds the leaders that commit nothing. Heartbeats can pass while entries do not, and then no follower starts an
 * election. Used by the store loop only.
 *
 * <p>An election does not help a group that is only slow. So the time counts only while each voter of a majority has
 * stored the next entry, or syncs quickly and needs no snapshot. The timeout allows for the entries in flight, and
 * doubles until the region commits again.
 */
public final class CommitStalls {
  private static final int TIMEOUT_ELECTIONS = 12;
  private static final int MAX_DOUBLINGS = 6;
  private static final long SLOWEST_BYTES_PER_SECOND = 1 << 20;

  /** The wait of a region for its next commit. */
  private static final class Stall {
    final long committed;
    long majorityIndex;
    long ticks;
    /** The number of these ticks in which a majority was able to store entries. */
    long countedTicks;
    /** The most that was in flight during these ticks. */
    long bytes;
    int doublings;

    Stall(long committed) {
      this.committed = committed;
    }

    void restart(long index) {
      majorityIndex = index;
      ticks = 0;
      countedTicks = 0;
      bytes = 0;
    }
  }

  private final StoreLoop loop;
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final Map<RegionPeer, Stall> stalls = new LinkedHashMap<>();
  private long lastCheck;

  public CommitStalls(StoreLoop loop, StoreOptions options, PeerRegistry peers, StoreLiveness liveness) {
    this.loop = loop;
    this.options = options;
    this.peers = peers;
    this.liveness = liveness;
  }

  /** Returns the leaders whose timeout has just passed. Called a few times in an election timeout. */
  List<RegionPeer> check() {
    long passed = loop.ticksRun() - lastCheck;
    lastCheck += passed;
    stalls.entrySet()
        .removeIf(each -> each.getKey().isClosed() || each.getKey().node.committed() != each.getValue().committed);
    // All regions share the connections.
    long bytes = 0;
    for (RegionPeer peer : peers.busy()) {
      if (peer.isClosed() || !peer.leads()) continue;
      bytes += bytesInFlight(peer);
      if (awaitsCommit(peer)) stalls.putIfAbsent(peer, new Stall(peer.node.committed()));
    }
    var found = new ArrayList<RegionPeer>(0);
    for (var each : stalls.entrySet()) {
      if (timesOut(each.getKey(), each.getValue(), passed, bytes)) found.add(each.getKey());
    }
    return found;
  }

  /** Returns for how long a majority that can write has stored no entry that a leader waits for. */
  public long ticks(RegionPeer peer) {
    return stalls.get(peer) instanceof Stall stall ? stall.ticks : 0;
  }

  /** Returns how often the timeout of a region has passed since its last commit, up to a limit. */
  int timeouts(RegionPeer peer) {
    return stalls.get(peer) instanceof Stall stall ? stall.doublings : 0;
  }

  private boolean timesOut(RegionPeer peer, Stall stall, long passedTicks, long bytesInFlight) {
    if (!awaitsCommit(peer) || peer.node.majorityIndex() != stall.majorityIndex) {
      stall.restart(peer.node.majorityIndex());
      return false;
    }
    stall.ticks += passedTicks;
    if (peer.ticker.isMajority(voter -> couldStore(peer, voter))) stall.countedTicks += passedTicks;
    stall.bytes = Math.max(stall.bytes, bytesInFlight);
    long transferTicks = Duration.ofSeconds(stall.bytes / SLOWEST_BYTES_PER_SECOND).dividedBy(options.tick());
    long timeout = ((long) TIMEOUT_ELECTIONS * options.electionTicks() + transferTicks) << stall.doublings;
    if (stall.countedTicks <= timeout) return false;
    stall.doublings = Math.min(MAX_DOUBLINGS, stall.doublings + 1);
    return true;
  }

  private static boolean awaitsCommit(RegionPeer peer) {
    return peer.leads() && peer.node.committed() < peer.node.lastIndex() && peer.ticker.hasWritingMajority();
  }

  private boolean couldStore(RegionPeer leader, Peer voter) {
    if (leader.node.matchIndex(voter.getPeerId()) > leader.node.majorityIndex()) return true;
    return liveness.isPresent(voter.getStoreId()) && !liveness.syncsSlowly(voter.getStoreId())
        && !leader.snapshots.isAwaitedBy(voter);
  }

  private long bytesInFlight(RegionPeer peer) {
    long most = 0;
    for (Peer member : peer.region().getPeersList()) {
      if (liveness.isPresent(member.getStoreId())) most = Math.max(most, peer.node.bytesInFlight(member.getPeerId()));
    }
    return most;
  }
}
