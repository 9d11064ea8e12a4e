package nokv.raftstore.store.region;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import nokv.api.TooNewException;
import nokv.raftstore.proto.Merge;
import nokv.raftstore.proto.MergeStep;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SplitRegion;
import nokv.raftstore.raft.ConfChange;
import nokv.raftstore.raft.InvalidChangeException;
import org.jspecify.annotations.Nullable;

/**
 * Pure functions from a region's descriptor and a log entry to its next descriptor. They give the same result on every
 * peer.
 */
public final class RegionTransitions {
  /**
   * Log index at which the first peers of a region begin. It is not 0, so that a peer added later receives a snapshot
   * with data, bounds and peers instead of entries only.
   */
  static final long FIRST_INDEX = 5;
  public static final long FIRST_TERM = 5;

  private RegionTransitions() {}

  /** The two regions after a split. */
  public record SplitResult(RegionState left, RegionState right) {}

  public static boolean contains(Region region, long peerId) {
    return region.getPeersList().stream().anyMatch(peer -> peer.getPeerId() == peerId);
  }

  public static boolean isOnStore(Region region, long store) {
    for (Peer peer : region.getPeersList()) if (peer.getStoreId() == store) return true;
    return false;
  }

  public static boolean isInside(Region region, ByteString key) {
    var order = ByteString.unsignedLexicographicalComparator();
    return order.compare(region.getStartKey(), key) < 0
        && (region.getEndKey().isEmpty() || order.compare(key, region.getEndKey()) < 0);
  }

  /**
   * Returns true if a descriptor can be a later state of a region. Its first key never changes, its bounds only with
   * the version, and its peers only with the conf version.
   */
  public static boolean mayFollow(Region before, Region after) {
    if (before.getPeersCount() == 0) return true;
    long versions = after.getEpoch().getVersion() - before.getEpoch().getVersion();
    long confVersions = after.getEpoch().getConfVersion() - before.getEpoch().getConfVersion();
    return after.getStartKey().equals(before.getStartKey())
        && (versions > 0 || versions == 0 && after.getEndKey().equals(before.getEndKey()))
        && (confVersions > 0 || confVersions == 0 && after.getPeersList().equals(before.getPeersList()));
  }

  /**
   * Splits a region. The left half keeps the id and the keys before the split key; both halves get the next epoch
   * version.
   */
  public static SplitResult split(RegionState state, SplitRegion split) {
    Region region = state.region();
    assert !region.hasMerge() : "a region is not split during a merge";
    assert isInside(region, split.getKey()) : "both halves of a split have keys";
    assert split.getNewPeerIdsCount() == region.getPeersCount() : "each peer gets one peer of the new region";
    var epoch = region.getEpoch().toBuilder().setVersion(region.getEpoch().getVersion() + 1);
    var left = region.toBuilder().setEndKey(split.getKey()).setEpoch(epoch);
    var right = region.toBuilder().setId(split.getNewRegionId()).setStartKey(split.getKey()).setEpoch(epoch)
        .setAutomaticId(split.getAutomatic() ? split.getNewRegionId() : 0);
    long peerId = 0;
    for (int i = 0; i < region.getPeersCount(); i++) {
      long id = split.getNewPeerIds(i);
      if (region.getPeers(i).getPeerId() == state.peerId()) peerId = id;
      right.setPeers(i, region.getPeers(i).toBuilder().setPeerId(id));
    }
    return new SplitResult(state.with(left.build()),
        new RegionState(right.build(), peerId, RegionState.Status.NORMAL, FIRST_INDEX, FIRST_TERM));
  }

  /** Returns the reason why {@code target} cannot merge its right neighbour {@code source}, or null. */
  public static @Nullable String mergeObstacle(Region target, Region source) {
    boolean adjacent = !target.getEndKey().isEmpty() && target.getEndKey().equals(source.getStartKey());
    if (!adjacent) return "region " + source.getId() + " does not begin where region " + target.getId() + " ends";
    // a client repeats its request if the reply was lost
    boolean repeated = target.hasMerge() && target.getMerge().getRegionId() == source.getId();
    if (source.hasMerge() && !repeated) return "region " + source.getId() + " is already being merged";
    if (target.hasMerge() && !repeated) return "region " + target.getId() + " is already being merged";
    for (Region each : List.of(target, source)) {
      if (each.getPeersList().stream().anyMatch(Peer::getLearner)) {
        return "region " + each.getId() + " has a learner; promote or remove it first";
      }
    }
    if (stores(target).equals(stores(source))) return null;
    return "region " + target.getId() + " has its peers on stores " + stores(target) + " and region " + source.getId()
        + " on " + stores(source) + "; move them to the same stores first";
  }

  private static List<Long> stores(Region region) {
    return region.getPeersList().stream().map(Peer::getStoreId).sorted().toList();
  }

  /**
   * Applies a step of a merge. Returns null if the step is late or the region has changed; the step is then skipped.
   * See {@code RegionMerge}.
   *
   * @param epochVersion the region's epoch version when the step was proposed
   * @param index the index of the entry
   * @param term the term of the entry
   */
  public static @Nullable Region applyMergeStep(Region region, MergeStep step, long epochVersion, long index,
      long term) {
    Merge merge = region.getMerge();
    boolean same = region.hasMerge() && merge.getBegun() == step.getBegun();
    boolean target = same && !merge.getSource();
    boolean source = same && merge.getSource();
    boolean unmerged = !region.hasMerge() && region.getEpoch().equals(step.getEpoch());
    return switch (step.getKind()) {
      case BEGIN -> {
        boolean valid = !region.hasMerge() && region.getEpoch().getVersion() == epochVersion
            && mergeObstacle(region, step.getOther()) == null;
        yield valid
            ? region.toBuilder().setMerge(Merge.newBuilder().setRegionId(step.getOther().getId())
                .setBegun(index).setSourceEpoch(step.getOther().getEpoch())).build()
            : null;
      }
      case PREPARE -> unmerged
          ? withVersion(region, region.getEpoch().getVersion() + 1).setMerge(
              Merge.newBuilder().setRegionId(step.getOther().getId()).setSource(true).setBegun(step.getBegun())
                  .setPrepared(index).setPreparedTerm(term))
              .build()
          : null;
      case READY -> source ? region.toBuilder().setMerge(merge.toBuilder().setReady(true)).build() : null;
      case COMMIT -> target && !merge.getAborted() ? merged(region, step.getOther()) : null;
      case ABORT -> target && !merge.getAborted()
          ? region.toBuilder().setMerge(merge.toBuilder().setAborted(true)).build()
          : null;
      case ROLLBACK -> source || unmerged
          ? withVersion(region, region.getEpoch().getVersion() + 1).clearMerge().build()
          : null;
      case END -> target && merge.getAborted() ? region.toBuilder().clearMerge().build() : null;
      case UNRECOGNIZED -> throw new TooNewException(
          "unknown kind of merge step; use the NoKV that proposed it, or a later one");
    };
  }

  private static Region merged(Region target, Region source) {
    assert !target.getMerge().getAborted() && source.getMerge().getBegun() == target.getMerge().getBegun()
        && source.getMerge().getReady() : "a merge is committed only when its source is ready";
    assert target.getEndKey().equals(source.getStartKey()) && stores(target).equals(stores(source))
        : "a merge freezes the bounds and peers of both regions";
    return withVersion(target, Math.max(target.getEpoch().getVersion(), source.getEpoch().getVersion()) + 1)
        .setEndKey(source.getEndKey()).clearMerge().build();
  }

  private static Region.Builder withVersion(Region region, long version) {
    return region.toBuilder().setEpoch(region.getEpoch().toBuilder().setVersion(version));
  }

  /** Creates the tombstone of a peer that has not applied its removal. */
  public static RegionState removedTombstone(Region region, long peerId) {
    return new RegionState(region.toBuilder().clearMerge().build(), peerId, RegionState.Status.TOMBSTONE, 0, 0);
  }

  /** Creates the tombstone of a peer whose region was merged into {@code by}. */
  public static RegionState mergedTombstone(Region region, long peerId, Region by) {
    var epoch = region.getEpoch().toBuilder().setVersion(by.getEpoch().getVersion())
        .setConfVersion(region.getEpoch().getConfVersion() + 1);
    return new RegionState(region.toBuilder().setEpoch(epoch)
        .setMerge(Merge.newBuilder().setRegionId(by.getId()).setIntoStart(by.getStartKey()).setSource(true)).build(),
        peerId, RegionState.Status.TOMBSTONE, 0, 0);
  }

  /** Returns true if the region serves no requests because it is being merged into another. */
  public static boolean isMergeSource(Region region) {
    return region.hasMerge() && region.getMerge().getSource();
  }

  /**
   * Changes one peer. The context of the change contains its store.
   *
   * @throws InvalidChangeException if the configuration does not allow the change
   */
  public static Region applyChange(Region region, ConfChange change) throws InvalidChangeException {
    assert !region.hasMerge() : "the peers of a region do not change during a merge";
    RegionState.configuration(region).after(change);
    var changed = region.toBuilder().setEpoch(region.getEpoch().toBuilder()
        .setConfVersion(region.getEpoch().getConfVersion() + 1));
    for (ConfChange.Change each : change.changes()) {
      var peers = new ArrayList<Peer>();
      Peer known = null;
      for (Peer peer : region.getPeersList()) {
        if (peer.getPeerId() == each.id()) known = peer;
        else peers.add(peer);
      }
      Peer peer = known != null ? known : peer(change);
      switch (each.type()) {
        case ADD_VOTER -> peers.add(peer.toBuilder().setLearner(false).setPromote(false).build());
        case ADD_LEARNER -> peers.add(peer.toBuilder().setLearner(true).setLeaving(peer(change).getLeaving()).build());
        case REMOVE -> {}
        case UPDATE -> peers.add(peer);
      }
      changed.clearPeers().addAllPeers(peers);
    }
    assert Set.copyOf(stores(changed.build())).size() == changed.getPeersCount() : "a store has one peer of a region";
    return changed.build();
  }

  private static Peer peer(ConfChange change) {
    try {
      return Peer.parseFrom(change.context());
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("the peer in a configuration change is corrupt", e);
    }
  }
}
