package nokv.raftstore.store;

import java.util.StringJoiner;
import nokv.raftstore.proto.DescribeWaitResult;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.leadership.CommitStalls;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;

/**
 * Finds the stage at which the requests to a led region wait. Under load some entry is always in each stage, so a stage
 * counts only if it has made no progress for an election timeout. Used by the store loop only.
 */
record RegionWaits(StoreOptions options, PeerRegistry peers, RaftLogWriter logWriter, StoreLiveness liveness,
    CommitStalls stalls) {
  DescribeWaitResult describe(RegionPeer peer) {
    String region = "region " + peer.region().getId() + " on store " + peers.storeId;
    long committed = peer.node.committed();
    boolean hasMajority = peer.ticker.hasWritingMajority();
    if (committed < peer.node.lastIndex() && (!hasMajority || stalls.ticks(peer) > options.electionTicks())) {
      return stalled(region + " waits for the log of " + storesWithout(peer, committed + 1));
    }
    if (peer.applyLagTicks() > options.electionTicks()) {
      return stalled(peer.node.matchIndex(peer.peerId) <= peer.appliedIndex()
          ? region + " waits for the log of " + describeStore(peer.self())
          : region + " waits for its engine to apply " + (committed - peer.appliedIndex())
              + " committed entries; check its disk, and look for write stalls");
    }
    if (!hasMajority && !peer.reads.isQuiet()) {
      return stalled(region + " waits for a majority to confirm its leader; check that the other stores are running");
    }
    // Between two slow syncs no entry is late, but requests queue for those before them.
    if (logWriter.syncMillis() > options.tick().toMillis() * options.electionTicks()) {
      return stalled(region + " waits for the log of " + describeStore(peer.self()));
    }
    return DescribeWaitResult.newBuilder().setOverloaded(true).setText("store " + peers.storeId + " is overloaded: the "
        + "log of region " + peer.region().getId() + " keeps up, but requests wait for a processor or for disk reads")
        .build();
  }

  private static DescribeWaitResult stalled(String text) {
    return DescribeWaitResult.newBuilder().setText(text).build();
  }

  private String storesWithout(RegionPeer peer, long index) {
    var text = new StringJoiner(" and ");
    for (Peer member : peer.region().getPeersList()) {
      if (!member.getLearner() && peer.node.matchIndex(member.getPeerId()) < index) text.add(describeStore(member));
    }
    return text.toString();
  }

  private String describeStore(Peer member) {
    long store = member.getStoreId();
    long millis = store == peers.storeId ? logWriter.syncMillis() : liveness.syncMillis(store);
    String why;
    if (liveness.isGone(member)) why = "it does not answer";
    else if (millis > 0) why = "its disk takes " + millis + " ms or more for a sync";
    else if (liveness.isPresent(store)) why = "it answers, but has not stored the entries";
    else why = "its disk is full, or it does not hear this store";
    return "store " + store + " (" + why + ")";
  }
}
