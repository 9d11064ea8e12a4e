package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.ConfChange;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionTransitions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Membership changes of a region, driven by its leader. Removes peers that have lost their disk or need room. Adds new
 * peers as learners; the region's descriptor records that they should vote, so any later leader promotes them when they
 * have caught up. Used by the store loop only.
 */
public final class Membership {
  /**
   * Maximum number of entries by which a learner may lag when it is promoted. Under load, some entries are always in
   * flight.
   */
  private static final long MAX_LAG = 256;

  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  private final StoreLoop loop;
  private final StoreIdentities identities;
  private final StoreLiveness liveness;
  private final RegionPeer peer;
  /** By peer id: futures that complete when the peer has become a voter. */
  private final Map<Long, List<CompletableFuture<Region>>> awaitingPromotion = new HashMap<>();
  private @Nullable CompletableFuture<Region> promotion;
  private @Nullable CompletableFuture<Region> removal;

  Membership(StoreLoop loop, StoreIdentities identities, StoreLiveness liveness, RegionPeer peer) {
    this.loop = loop;
    this.identities = identities;
    this.liveness = liveness;
    this.peer = peer;
  }

  /** Returns true if no request waits, and no peer on a present store has to be promoted or removed. */
  boolean isQuiet() {
    for (Peer each : peer.region().getPeersList()) {
      if (needsChange(each) && liveness.isPresent(each.getStoreId())) return false;
    }
    return awaitingPromotion.isEmpty();
  }

  private boolean anyNeedsChange() {
    for (Peer each : peer.region().getPeersList()) if (needsChange(each)) return true;
    return false;
  }

  /** Returns true if a peer waits for promotion or has to be removed because its disk is lost. */
  private boolean needsChange(Peer member) {
    return member.getPromote() || identities.mayBeLost(member);
  }

  /**
   * Adds a peer, first as a learner. Completes {@code done} when it has the requested role. If the store already has a
   * peer of the region, because placement was faster or a response was lost, that peer is used.
   */
  public void add(Peer requested, CompletableFuture<Region> done) {
    Region region = peer.region();
    peer.ticker.wake();
    Peer known = region.getPeersList().stream().filter(each -> each.getStoreId() == requested.getStoreId()).findFirst()
        .orElse(null);
    Peer placed = identities.withDirectory(requested);
    if (placed == null || (known != null && identities.mayBeLost(known))) {
      loop.fail(done, RegionErrors.busy(placed == null
          ? "store " + requested.getStoreId() + " has not identified itself yet; check that it is running"
          : "the peer of region " + region.getId() + " on store " + requested.getStoreId()
              + " has lost its disk and must be removed first"));
    } else if (known != null && (requested.getLearner() || !known.getLearner())) {
      loop.complete(done, region);
    } else if (known != null) {
      awaitPromotion(known.getPeerId(), done);
    } else {
      var added = new CompletableFuture<Region>();
      var _ = added.whenComplete((now, error) -> {
        if (error != null) done.completeExceptionally(error);
        else if (requested.getLearner()) done.complete(now);
        else loop.post(() -> {
          if (peer.leads()) awaitPromotion(requested.getPeerId(), done);
          else loop.fail(done, RegionErrors.notLeader(region.getId(), peer.leader()));
        });
      });
      propose(placed.toBuilder().setPromote(!requested.getLearner()).build(), ConfChange.Type.ADD_LEARNER, added);
    }
  }

  private void awaitPromotion(long id, CompletableFuture<Region> done) {
    awaitingPromotion.computeIfAbsent(id, none -> new ArrayList<>()).add(done);
    onPeersChanged();
    peer.scheduleWork();
  }

  /**
   * Removes a peer. A leader transfers leadership and refuses the request, which must then be sent to the new leader.
   */
  public void remove(Peer requested, CompletableFuture<Region> done) {
    Region region = peer.region();
    if (!RegionTransitions.contains(region, requested.getPeerId())) {
      loop.complete(done, region);
    } else if (requested.getPeerId() == peer.peerId) {
      peer.succession.request(LeaderRule.Request.LEAVE, any -> true);
      loop.fail(done, RegionErrors.busy("the leader of region " + region.getId()
          + " transfers its leadership before it is removed; retry"));
    } else {
      propose(requested, ConfChange.Type.REMOVE, done);
    }
  }

  /**
   * Removes a peer whose store has no space to catch up, see {@code OutdatedCopies}. Its
   * copy is the last resort after a disaster, so the other voters must be a majority, and up to date.
   */
  public void removeForRoom(Peer asking) {
    Region region = peer.region();
    List<Peer> voters = region.getPeersList().stream().filter(each -> !each.getLearner()).toList();
    List<Peer> others = voters.stream().filter(each -> each.getPeerId() != asking.getPeerId()).toList();
    boolean canSpare = 2 * others.size() > voters.size() && others.stream()
        .allMatch(
            each -> each.getPeerId() == peer.peerId || (hasCaughtUp(each) && liveness.isPresent(each.getStoreId())));
    if (!peer.leads() || region.hasMerge() || isUnderWay(promotion) || isUnderWay(removal) || !canSpare
        || !RegionTransitions.contains(region, asking.getPeerId())
        || peer.node.matchIndex(asking.getPeerId()) >= peer.node.committed()) {
      return;
    }
    removal = new CompletableFuture<>();
    var _ = removal.thenAccept(now -> LOG.warn("region {}: removed peer {}, because store {} must erase its outdated "
        + "copy to have space for a new one", now.getId(), asking.getPeerId(), asking.getStoreId()));
    propose(asking, ConfChange.Type.REMOVE, removal);
  }

  private void propose(Peer changed, ConfChange.Type type, CompletableFuture<Region> done) {
    var change = new ConfChange(ConfChange.Transition.AUTO, List.of(new ConfChange.Change(type, changed.getPeerId())),
        changed.toByteArray());
    peer.proposals.proposeNow(done, () -> peer.node.propose(change));
  }

  /** Removes peers whose data are lost and promotes learners that have caught up, one change at a time. */
  void work() {
    if (!peer.leads() || peer.ticker.isAsleep() || isUnderWay(promotion) || isUnderWay(removal)) return;
    if (awaitingPromotion.isEmpty() && !anyNeedsChange()) return;
    for (Peer each : peer.region().getPeersList()) {
      if (peer.region().hasMerge() || !identities.isLost(each)) continue;
      removal = new CompletableFuture<>();
      var _ = removal.thenAccept(now -> LOG.warn("region {}: removed peer {}, because store {} has lost its directory",
          now.getId(), each.getPeerId(), each.getStoreId()));
      propose(each, ConfChange.Type.REMOVE, removal);
      return;
    }
    for (Peer each : peer.region().getPeersList()) {
      if (identities.mayBeLost(each)) continue;
      boolean due = each.getPromote() || awaitingPromotion.containsKey(each.getPeerId());
      if (!due || !hasCaughtUp(each)) continue;
      promotion = new CompletableFuture<>();
      propose(each, ConfChange.Type.ADD_VOTER, promotion);
      return;
    }
  }

  /** Returns true if this leader knows that a member needs only a few entries, and no snapshot. */
  public boolean hasCaughtUp(Peer member) {
    long matched = peer.node.matchIndex(member.getPeerId());
    return matched > 0 && matched >= peer.log.truncatedIndex() && matched + MAX_LAG >= peer.node.committed();
  }

  private static boolean isUnderWay(@Nullable CompletableFuture<Region> change) {
    return change != null && !change.isDone();
  }

  /** Called when the region's peers may have changed. */
  void onPeersChanged() {
    if (awaitingPromotion.isEmpty()) return;
    Region region = peer.region();
    for (Peer each : region.getPeersList()) {
      var done = each.getLearner() ? null : awaitingPromotion.remove(each.getPeerId());
      if (done != null) loop.completeAll(done, future -> future.complete(region));
    }
  }

  /** Fails all pending requests, because leadership is lost or the peer ends. */
  void fail(RegionException reason) {
    awaitingPromotion.values().forEach(all -> all.forEach(done -> loop.fail(done, reason)));
    awaitingPromotion.clear();
  }
}
