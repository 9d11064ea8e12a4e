package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.rank.LeaderRule.Facts;
import nokv.raftstore.store.rank.LeaderRule.Reason;
import nokv.raftstore.store.rank.LeaderRule.Request;
import nokv.raftstore.store.rank.LeaderRule.Voter;
import nokv.raftstore.store.rank.Rank;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionState;

/** Gathers a peer's facts for {@link LeaderRule}, as a leader and as a successor. Used by the store loop only. */
public final class PeerSuccession {
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final RaftLogWriter logWriter;
  private final RegionPeer peer;

  PeerSuccession(StoreOptions options, PeerRegistry peers, StoreLiveness liveness, RaftLogWriter logWriter,
      RegionPeer peer) {
    this.options = options;
    this.peers = peers;
    this.liveness = liveness;
    this.logWriter = logWriter;
    this.peer = peer;
  }

  /** Returns true if this peer would take over from a leader. It says so in its responses, and checks it again then. */
  boolean isReady(Peer leader) {
    Rank own = liveness.ownRank();
    Rank ofLeader = liveness.rankOf(leader.getStoreId());
    if (own == Rank.CANNOT_WRITE) return false;
    // A slow sync may turn out to hang. The election would then fail, and reads would stop too.
    if (logWriter.appendingTicks() > options.electionTicks()) return false;
    if (ofLeader != Rank.SOUND && !peer.ticker.hasMajority()) return false;
    // A new primary serves nothing until it has applied its log, while the leader sees only that the log is complete.
    return !peers.together || peer.applyLagTicks() <= options.electionTicks()
        || !RegionState.range(peer.region()).contains(PlacementKey.bytes());
  }

  /** Returns the other voters of this leader: the primary first, and then in the order of the raft node. */
  public List<Voter> voters() {
    long primary = peers.primary();
    var voters = new ArrayList<Voter>();
    for (Peer other : peer.successors()) {
      boolean isReady = liveness.isPresent(other.getStoreId()) && !peer.node.declinesToLead(other.getPeerId());
      var voter = new Voter(other, liveness.rankOf(other.getStoreId()), isReady, peer.membership.hasCaughtUp(other));
      voters.add(other.getStoreId() == primary ? 0 : voters.size(), voter);
    }
    // The others may have applied a promotion that waits for this leader's disk, and then have a majority without it.
    if (peer.log.lastChangeIndex() > peer.appliedIndex() && peer.log.lastChangeIndex() <= peer.node.committed()) {
      peer.region().getPeersList().stream().filter(Peer::getPromote)
          .forEach(learner -> voters.add(new Voter(learner, liveness.rankOf(learner.getStoreId()), false, false)));
    }
    return voters;
  }

  /** Returns true if this leader would not stay with a rank. */
  public boolean leavesWith(Rank own) {
    return LeaderRule.isOutranked(own, voters());
  }

  /** Returns true if this leader is ill, and a better voter is about to take over. */
  public boolean isHandingOver() {
    Reason reason = LeaderRule.decide(Facts.of(Request.NONE, liveness.ownRank(), voters())).reason();
    return reason == Reason.OUTRANKED || reason == Reason.SUCCESSOR_LAGS;
  }

  /**
   * Asks this leader for a transfer to one of some voters. Returns false if it stays. It then wakes, which renews its
   * facts for the next request.
   */
  public boolean request(Request request, Predicate<Peer> isAllowed) {
    List<Voter> allowed = voters().stream().filter(voter -> isAllowed.test(voter.peer())).toList();
    Peer successor = LeaderRule.decide(Facts.of(request, liveness.ownRank(), allowed)).successor();
    if (successor == null) peer.ticker.wake();
    else peer.transferLeadership(successor);
    return successor != null;
  }
}
