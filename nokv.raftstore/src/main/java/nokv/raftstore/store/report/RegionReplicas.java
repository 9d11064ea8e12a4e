package nokv.raftstore.store.report;

import java.util.ArrayList;
import java.util.List;
import nokv.raftstore.key.KeyCoverage;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.peer.RegionPeer;
import org.jspecify.annotations.Nullable;

/**
 * The voters of one region as this store last examined them.
 *
 * @param voterCount the number of voters, whether they run or not
 * @param hearsMajority true if messages arrive from a majority
 * @param coverage see {@link KeyCoverage}
 * @param awake true if the log may change before the next examination
 * @param voters empty unless this store serves the region: it leads, and a majority is present
 */
record RegionReplicas(int voterCount, boolean hearsMajority, long coverage, long committed, boolean awake,
    List<Voter> voters) {

  /**
   * One voter, as its leader sees it. Under load no follower ever has the newest entry, so the leader notes its commit
   * index as a target. A voter that reaches the target was caught up when that was set, and gets the next one.
   *
   * @param caughtUpTick the voter has all entries that were committed at this tick
   */
  record Voter(long store, boolean down, boolean inSync, long lagEntries, long caughtUpTick, long target,
      long targetTick) {}

  /**
   * @param before the result of the last examination
   * @param maxLagTicks a voter that lags more is not in sync
   */
  static RegionReplicas examine(RegionPeer peer, @Nullable RegionReplicas before, StoreLiveness liveness, long now,
      long maxLagTicks) {
    long committed = peer.node.committed();
    var voters = new ArrayList<Voter>();
    int count = 0;
    int heard = 0;
    int present = 0;
    for (Peer member : peer.region().getPeersList()) {
      if (member.getLearner()) continue;
      count++;
      if (!liveness.isGone(member)) heard++;
      if (!peer.leads()) continue;
      long store = member.getStoreId();
      boolean down = liveness.isGone(member) || !liveness.isPresent(store);
      if (!down) present++;
      long match = peer.node.matchIndex(member.getPeerId());
      Voter last = before == null ? null : before.find(store);
      if (match >= committed) {
        voters.add(new Voter(store, down, !down, 0, now, committed, now));
        continue;
      }
      if (last == null || last.lagEntries == 0) {
        last = new Voter(store, down, last != null && last.inSync, 0, now, committed, now);
      }
      boolean reached = match >= last.target;
      long caughtUp = reached ? last.targetTick : last.caughtUpTick;
      // A leader that sleeps has given up on this voter for now.
      boolean inSync = !down && (reached || last.inSync) && now - caughtUp <= maxLagTicks && peer.isBusy();
      voters.add(new Voter(store, down, inSync, committed - match, caughtUp, reached ? committed : last.target,
          reached ? now : last.targetTick));
    }
    return 2 * present > count
        ? new RegionReplicas(count, true, KeyCoverage.of(peer.region()), committed, peer.isBusy(), List.copyOf(voters))
        : new RegionReplicas(count, 2 * heard > count, 0, 0, false, List.of());
  }

  private @Nullable Voter find(long store) {
    for (Voter voter : voters) if (voter.store == store) return voter;
    return null;
  }
}
