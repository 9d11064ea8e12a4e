package nokv.raftstore.store;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.spi.EventLog;

/*
 * When a leader that commits nothing steps down
 *
 * Heartbeats can pass while entries do not, and then no follower starts an election. So a leader steps down if it has
 * uncommitted entries, and the log of its majority has not grown for some seconds. Another leader uses other
 * connections, and any new term starts replication afresh.
 *
 * An election does not help a group that is only slow:
 * - The limit is longer than two appends that almost count as hanging. Stores with slower or full disks are not present
 *   (StoreLiveness), and without a majority of present stores the leader stays and serves reads.
 * - Entries in flight extend the limit. Those of all regions count, because they share the connections.
 * - So do two of the slowest syncs that a follower reports. Followers that hang by turns always leave a majority, but
 *   only if each is present for half of its sync. A longer sync may be a hang that is over, and counts only in part.
 * - The time of a snapshot does not count if there is no majority without its receiver, unless the leader's own
 *   disk fails: the snapshot may hang too, and another leader can send it.
 * - The limit doubles each time, until the region commits again.
 *
 * The store still looks healthy to placement, and may still be the primary, so its leaders would return at once. It
 * therefore declines all transfers for a while, which doubles with each relapse. It can still win an election, or
 * relieve a leader whose disk fails.
 */
/** Makes leaders step down that hear a majority but commit nothing. Used by the store loop only. */
final class StalledLeaders {
  private static final int LIMIT_ELECTIONS = 12;
  /** Election timeouts for which the others may elect a leader among themselves. */
  private static final int ABSTAIN_ELECTIONS = 4;
  /** Election timeouts for which this store then declines transfers. */
  private static final int DECLINE_ELECTIONS = 50;
  private static final int MAX_DECLINE_DOUBLINGS = 3;
  private static final int MAX_DOUBLINGS = 6;
  /** The most that a follower's sync counts, in election timeouts. */
  private static final int MAX_SYNC_ELECTIONS = 2 * RaftLogWriter.HANGING_ELECTIONS;
  private static final long SLOWEST_BYTES_PER_SECOND = 1 << 20;

  /** The wait of a region for its next commit. */
  private static final class Stall {
    final long committed;
    long majorityIndex;
    long ticks;
    /** The most that was in flight during these ticks, and the slowest sync. */
    long bytes;
    long syncMillis;
    int doublings;

    Stall(long committed) {
      this.committed = committed;
    }
  }

  private final StoreLoop loop;
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final EventLog events;
  private final Map<RegionPeer, Stall> stalls = new LinkedHashMap<>();
  private long lastCheck;
  /** The length of the last period in which this store has declined transfers, and its end. */
  private long declineTicks;
  private long declineEnd;

  StalledLeaders(StoreLoop loop, StoreOptions options, PeerRegistry peers, StoreLiveness liveness, EventLog events) {
    this.loop = loop;
    this.options = options;
    this.peers = peers;
    this.liveness = liveness;
    this.events = events;
  }

  /** Called a few times in an election timeout. */
  void check() {
    long passed = loop.ticksRun() - lastCheck;
    lastCheck += passed;
    if (lastCheck >= declineEnd) peers.stalled = false;
    stalls.entrySet()
        .removeIf(each -> each.getKey().isClosed() || each.getKey().node.committed() != each.getValue().committed);
    long bytes = 0;
    for (RegionPeer peer : peers.busy()) {
      if (peer.isClosed() || !peer.leads()) continue;
      bytes += bytesInFlight(peer);
      if (awaitsCommit(peer)) stalls.putIfAbsent(peer, new Stall(peer.node.committed()));
    }
    for (var each : stalls.entrySet()) check(each.getKey(), each.getValue(), passed, bytes);
  }

  /** Returns for how long a majority that can write has stored no entry that a leader waits for. */
  long ticks(RegionPeer peer) {
    return stalls.get(peer) instanceof Stall stall ? stall.ticks : 0;
  }

  private void check(RegionPeer peer, Stall stall, long passedTicks, long bytesInFlight) {
    if (!awaitsCommit(peer) || peer.node.majorityIndex() != stall.majorityIndex) {
      stall.majorityIndex = peer.node.majorityIndex();
      stall.ticks = 0;
      stall.bytes = 0;
      stall.syncMillis = 0;
      return;
    }
    if (!awaitsSnapshot(peer)) stall.ticks += passedTicks;
    stall.bytes = Math.max(stall.bytes, bytesInFlight);
    stall.syncMillis = Math.max(stall.syncMillis, slowestSyncMillis(peer));
    long transferTicks = Duration.ofSeconds(stall.bytes / SLOWEST_BYTES_PER_SECOND).plusMillis(2 * stall.syncMillis)
        .dividedBy(options.tick());
    if (stall.ticks <= ((long) LIMIT_ELECTIONS * options.electionTicks() + transferTicks) << stall.doublings) return;
    events.report(EventLog.Level.WARNING, "leader-stalled", "store " + peers.storeId + " steps down in region "
        + peer.region().getId() + ": a majority answers, but has stored no entry for "
        + options.tick().multipliedBy(stall.ticks).toSeconds() + " s; check the network between the stores");
    int abstainTicks = (ABSTAIN_ELECTIONS * options.electionTicks()) << stall.doublings;
    stall.doublings = Math.min(MAX_DOUBLINGS, stall.doublings + 1);
    declineTransfers();
    peer.stepDown(abstainTicks);
  }

  /** Makes this store decline to become a leader for a while. */
  void declineTransfers() {
    long first = (long) DECLINE_ELECTIONS * options.electionTicks();
    if (!peers.stalled) {
      boolean relapse = lastCheck - declineEnd < declineTicks;
      declineTicks = relapse ? Math.min(2 * declineTicks, first << MAX_DECLINE_DOUBLINGS) : first;
    }
    declineEnd = lastCheck + declineTicks;
    peers.stalled = true;
  }

  private boolean awaitsCommit(RegionPeer peer) {
    return peer.leads() && peer.node.committed() < peer.node.lastIndex() && peer.ticker.hasWritingMajority();
  }

  private boolean awaitsSnapshot(RegionPeer peer) {
    if (!peer.snapshots.isSending() || !liveness.isPresent(peers.storeId)) return false;
    var voters = peer.region().getPeersList().stream().filter(member -> !member.getLearner()).toList();
    return voters.stream()
        .filter(voter -> liveness.isPresent(voter.getStoreId()) && !peer.snapshots.isAwaitedBy(voter))
        .count() <= voters.size() / 2;
  }

  private long slowestSyncMillis(RegionPeer peer) {
    long reported = peer.region().getPeersList().stream().map(Peer::getStoreId).filter(liveness::isPresent)
        .mapToLong(peers.followers::syncMillis).max().orElse(0);
    return Math.min(reported, options.tick().toMillis() * options.electionTicks() * MAX_SYNC_ELECTIONS);
  }

  private long bytesInFlight(RegionPeer peer) {
    long most = 0;
    for (Peer member : peer.region().getPeersList()) {
      if (liveness.isPresent(member.getStoreId())) most = Math.max(most, peer.node.bytesInFlight(member.getPeerId()));
    }
    return most;
  }
}
