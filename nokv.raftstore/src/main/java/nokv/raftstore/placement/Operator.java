package nokv.raftstore.placement;

import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;

/**
 * A change of one region, chosen by the placement service. It is valid for one epoch of the region; if the region
 * changes, it is evaluated again.
 */
sealed interface Operator {
  long regionId();

  Epoch epoch();

  /** Returns the reason, for logs and status. */
  String reason();

  /** Returns true if the region has reached the intended state. */
  boolean isDone(RegionStatus now);

  /**
   * Adds a peer on another store. It becomes a voter when it has the data.
   *
   * @param from the store that loses a peer in exchange; 0 if none
   */
  record AddPeer(long regionId, Epoch epoch, long store, long from, String reason) implements Operator {
    @Override
    public boolean isDone(RegionStatus now) {
      return now.getRegion().getPeersList().stream().anyMatch(peer -> peer.getStoreId() == store && !peer.getLearner());
    }

    @Override
    public String toString() {
      return "add-peer store=" + store;
    }
  }

  record RemovePeer(long regionId, Epoch epoch, Peer peer, String reason) implements Operator {
    @Override
    public boolean isDone(RegionStatus now) {
      return now.getRegion().getPeersList().stream().noneMatch(each -> each.getPeerId() == peer.getPeerId());
    }

    @Override
    public String toString() {
      return "remove-peer store=" + peer.getStoreId();
    }
  }

  record TransferLeader(long regionId, Epoch epoch, Peer to, String reason) implements Operator {
    @Override
    public boolean isDone(RegionStatus now) {
      return now.getLeader().getStoreId() == to.getStoreId();
    }

    @Override
    public String toString() {
      return "transfer store=" + to.getStoreId();
    }
  }

  /** Merges the right neighbour into the region. */
  record Merge(long regionId, Epoch epoch, Region source, String reason) implements Operator {
    @Override
    public boolean isDone(RegionStatus now) {
      return RegionRange.hasMerged(now.getRegion(), source);
    }

    @Override
    public String toString() {
      return "merge region=" + source.getId();
    }
  }

  /** Returns true if the region's bounds or peers have changed since the operator was created. */
  default boolean hasRegionChanged(Region now) {
    return now.getEpoch().getVersion() > epoch().getVersion()
        || now.getEpoch().getConfVersion() > epoch().getConfVersion();
  }
}
