package nokv.raftstore.store.peer;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.Merge;
import nokv.raftstore.proto.MergeStep;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionTransitions;
import org.jspecify.annotations.Nullable;

/*
 * How two regions are merged
 *
 * The target takes in the source, its right neighbour. Both have their peers on the same stores. The target's log
 * decides:
 *
 *   target   BEGIN      freezes the target's peers and bounds; the index of the entry identifies the merge
 *   source   PREPARE    increases the epoch version, which voids proposals made earlier but logged later. The source
 *                       serves and accepts nothing from now on, and its peers are frozen
 *   source   READY      the source's leader knows that PREPARE is durable on every peer
 *   target   COMMIT     extends the target's bounds; its version becomes greater than both. Valid only for the merge
 *                       that it names, and only if that was not aborted
 *   target   ABORT      instead of COMMIT: a peer is missing, or the source has changed
 *   source   ROLLBACK   increases the version; the source serves again. If it was not prepared yet, it never will be
 *   target   END        ends an aborted merge, once the source is known to have passed it
 *
 * A merge needs no messages of its own. Every store has a peer of both regions. At every tick, the leader of either
 * region acts on what its own store has applied of the other, so any new leader continues the merge. The target
 * remembers the merge until the state of the source is certain: a source that finds its target past the merge, with no
 * record of an abort, was taken in.
 *
 * When a target's peer applies COMMIT, the source's peer on the same store first applies everything up to PREPARE. That
 * entry is on its disk, regardless of the source's leader. Then one batch writes the states of both regions, the
 * source's as a tombstone. The source's log is kept until that batch is flushed to a table.
 *
 * A target's peer that installs a snapshot taken after COMMIT does not need the source's peer on its store, which ends
 * then. This is recognised by the keys: the first key of a region never changes, so a region that contains it and has a
 * greater version has taken the other region in. A source's peer can be orphaned, if its target has left this store or
 * has passed the merge by a snapshot without the source's keys. {@code PeerCollector} erases it then.
 *
 * Reads: the source's leader answers none after PREPARE, so it cannot return stale data once the target accepts writes
 * for the same keys. A leader of the merged region fetches a new maximum read timestamp before it assigns versions
 * ({@code MaxReadTimestamp}).
 */

/** A region's part in a merge. Used by the store loop only. */
public final class RegionMerge {
  /** Election timeouts after which a merge is aborted if the source is not ready. */
  private static final int TIMEOUT_ELECTIONS = 10;
  /** Maximum number of entries by which a source's peer may lag. Under load, some entries are always in flight. */
  private static final long MAX_LAG = 256;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final RegionPeer peer;
  /** Completed when the merge of which this region is the target has ended. */
  private @Nullable CompletableFuture<Region> completion;
  private @Nullable CompletableFuture<Region> pendingStep;
  /** Start index of the current merge, and the tick in which this peer first saw it. */
  private long mergeIndex;
  private long startTick;
  /** The right neighbour as its leader has last described it. A prepared source gives no answer. */
  private Region describedSource = Region.getDefaultInstance();
  private long nextQuestionTick;

  RegionMerge(StoreLoop loop, StoreOptions options, PeerRegistry peers, RegionPeer peer) {
    this.loop = loop;
    this.options = options;
    this.peers = peers;
    this.peer = peer;
  }

  /** Returns the reason why this region cannot merge another, or null. */
  public @Nullable String obstacle(Region requested) {
    Region target = peer.region();
    RegionPeer neighbour = peers.findActive(requested.getId());
    if (neighbour == null) {
      return "region " + requested.getId() + " has no peer on the store that leads region " + target.getId();
    }
    return RegionTransitions.mergeObstacle(target, neighbour.region());
  }

  /**
   * Merges the right neighbour into this region; {@link #obstacle} must have returned null. Completes {@code done} when
   * the merge is finished, and fails it if the merge is given up.
   */
  public void start(long source, CompletableFuture<Region> done) {
    RegionPeer neighbour = peers.findActive(source);
    if (neighbour == null) return;
    // A store without data of the target would erase its source as an orphan, and might then apply the merge.
    if (!peer.region().hasMerge() && !peer.isStoredOnAllPeers(1)) {
      peer.ticker.wake();
      loop.fail(done, RegionErrors.busy("region " + peer.region().getId() + " cannot merge region " + source
          + " yet: one of its peers is missing or has no data"));
      return;
    }
    if (completion != null) {
      loop.fail(completion, RegionErrors.busy("a later request for the same merge has replaced this one"));
    }
    completion = done;
    if (peer.region().hasMerge()) return;
    propose(MergeStep.newBuilder().setKind(MergeStep.Kind.BEGIN).setOther(neighbour.region()))
        .whenComplete((begun, error) -> {
          if (error != null) done.completeExceptionally(error);
        });
  }

  boolean isQuiet() {
    return completion == null && !peer.region().hasMerge();
  }

  /** Called once per round. */
  void work() {
    if (!peer.region().hasMerge()) return;
    Merge merge = peer.region().getMerge();
    if (merge.getBegun() != mergeIndex) {
      mergeIndex = merge.getBegun();
      startTick = loop.ticks();
    }
    RegionPeer other = peers.findActive(merge.getRegionId());
    if (other == null) {
      if (!merge.getSource() && peer.leads()) driveWithoutSource(merge);
    } else if (!merge.getSource()) {
      // The target's peer also drives the source's peer, which has nothing to check before it is prepared.
      other.ticker.wake();
      if (other.leads()) other.regionMerge.driveSource(peer.region());
      if (peer.leads()) driveTarget(merge, other.region());
    } else if (peer.leads() && !merge.getReady() && peer.isStoredOnAllPeers(merge.getPrepared())) {
      propose(MergeStep.newBuilder().setKind(MergeStep.Kind.READY).setBegun(mergeIndex));
    }
  }

  /**
   * Next step of a target's leader whose store has no peer of the source, as if the source's peers have changed before
   * it was prepared. It can only abort the merge, and end it once the source's leader shows that it has passed it.
   */
  private void driveWithoutSource(Merge merge) {
    driveTarget(merge, describedSource.getId() == merge.getRegionId() ? describedSource : Region.getDefaultInstance());
    if (loop.ticks() < nextQuestionTick) return;
    nextQuestionTick = Long.MAX_VALUE;
    peers.cluster().regionAt(peer.region().getEndKey()).whenComplete((source, error) -> loop.post(() -> {
      nextQuestionTick = loop.ticks() + options.electionTicks();
      if (error == null) describedSource = source;
    }));
  }

  private boolean isLate() {
    return loop.ticks() - startTick > (long) TIMEOUT_ELECTIONS * options.electionTicks();
  }

  /** Next step of the target's leader. */
  private void driveTarget(Merge merge, Region source) {
    boolean joined = source.getMerge().getSource() && source.getMerge().getBegun() == mergeIndex;
    // The source has moved past the merge only if its epoch is greater. A smaller one means that this store's peer
    // lags.
    boolean moved = !joined && (source.getEpoch().getVersion() > merge.getSourceEpoch().getVersion()
        || source.getEpoch().getConfVersion() > merge.getSourceEpoch().getConfVersion());
    var next = MergeStep.newBuilder().setBegun(mergeIndex);
    if (merge.getAborted()) {
      if (moved) propose(next.setKind(MergeStep.Kind.END));
    } else if (joined && source.getMerge().getReady()) {
      propose(next.setKind(MergeStep.Kind.COMMIT).setOther(source));
    } else if (moved || isLate()) {
      propose(next.setKind(MergeStep.Kind.ABORT));
    }
  }

  /** Next step of the source's leader, given the state of the target on this store. */
  private void driveSource(Region target) {
    Merge merge = target.getMerge();
    Region source = peer.region();
    boolean joined = source.getMerge().getSource() && source.getMerge().getBegun() == merge.getBegun();
    boolean unchanged = !source.hasMerge() && source.getEpoch().equals(merge.getSourceEpoch());
    var next = MergeStep.newBuilder().setBegun(merge.getBegun()).setOther(target).setEpoch(merge.getSourceEpoch());
    if (merge.getAborted()) {
      if (joined || unchanged) propose(next.setKind(MergeStep.Kind.ROLLBACK));
    } else
      if (unchanged && peer.node.areAllMembersActive() && peer.isStoredOnAllPeers(peer.node.committed() - MAX_LAG)) {
        // The source would be unavailable for as long as one of its peers has to catch up.
        propose(next.setKind(MergeStep.Kind.PREPARE));
      }
  }

  /** Proposes one step at a time. Its effect is read from the region, not from the returned future. */
  private CompletionStage<Region> propose(MergeStep.Builder next) {
    if (pendingStep != null && !pendingStep.isDone()) return pendingStep;
    var done = new CompletableFuture<Region>();
    pendingStep = done;
    var command = new RegionCommand.Merge(peer.region().getEpoch().getVersion(), next.build());
    peer.proposals.proposeNow(done, () -> peer.node.propose(RegionCommand.encode(command)));
    return done;
  }

  /** Called after the region has changed. Completes the caller's future if the merge has ended. */
  void onRegionChanged(Region before) {
    CompletableFuture<Region> done = completion;
    if (done == null || !before.hasMerge() || peer.region().hasMerge()) return;
    completion = null;
    Region now = peer.region();
    if (!now.getEndKey().equals(before.getEndKey())) {
      loop.complete(done, now);
    } else {
      loop.fail(done,
          RegionErrors.busy("region " + before.getMerge().getRegionId() + " was not merged into region "
              + now.getId()
              + ": one of its peers is missing or lags too far, or the region has changed in the meantime"));
    }
  }

  /** Fails the caller's future, because leadership is lost or the peer ends. */
  void fail() {
    if (completion != null) loop.fail(completion, RegionErrors.undetermined(peer.region().getId()));
    completion = null;
  }
}
