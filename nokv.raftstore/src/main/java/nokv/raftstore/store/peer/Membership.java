package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.ConfChange;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How the peers of a region change
 *
 * Only learners join and leave. The descriptor says what is to become of one, so any later leader finishes the change:
 *
 *   join     learner with `promote` ──► voter, when it has caught up
 *   leave    voter ──► learner with `leaving` ──► removed
 *
 * A change takes effect at a peer when that applies it. A voter that was removed at once could erase itself while
 * another one, which has not applied that, still needs its vote. A learner keeps its log, and votes if it is asked. Its
 * removal is committed by a majority of the remaining voters, which then know that the demotion is committed.
 *
 * The leader gives a new peer its id. It draws the id from the cluster's counter, and uses it only if the peers have
 * not changed since it asked. So the ids of a region rise in the order of their addition, and none returns.
 */

/**
 * Changes the peers of a region that this peer leads: on request, and if they have lost their disk or need room. Used
 * by the store loop only.
 */
public final class Membership {
  /**
   * Maximum number of entries by which a learner may lag when it is promoted. Under load, some entries are always in
   * flight.
   */
  private static final long MAX_LAG = 256;

  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  private enum Goal { PROMOTED, REMOVED }

  /** A request that ends when a peer has reached a state. */
  private record Awaited(long peerId, Goal goal, CompletableFuture<Region> done) {}

  private final StoreLoop loop;
  private final StoreIdentities identities;
  private final StoreLiveness liveness;
  private final PeerRegistry peers;
  private final RegionPeer peer;
  private final List<Awaited> awaited = new ArrayList<>(0);
  /** The last change that was proposed without a request. */
  private @Nullable CompletableFuture<Region> ownChange;

  Membership(StoreLoop loop, StoreIdentities identities, StoreLiveness liveness, PeerRegistry peers, RegionPeer peer) {
    this.loop = loop;
    this.identities = identities;
    this.liveness = liveness;
    this.peers = peers;
    this.peer = peer;
  }

  /** Returns true if no request waits, no peer is leaving, and none on a present store needs a change. */
  boolean isQuiet() {
    for (Peer each : peer.region().getPeersList()) {
      if (each.getLeaving() || needsChange(each) && liveness.isPresent(each.getStoreId())) return false;
    }
    return awaited.isEmpty();
  }

  private boolean anyNeedsChange() {
    for (Peer each : peer.region().getPeersList()) if (needsChange(each)) return true;
    return false;
  }

  /** Returns true if a peer waits for its promotion or removal, or has lost its disk. */
  private boolean needsChange(Peer member) {
    return member.getPromote() || member.getLeaving() || identities.isLost(member);
  }

  /**
   * Adds a peer, first as a learner. Completes {@code done} when it has the requested role. If the store already has a
   * peer of the region, because placement was faster or a response was lost, that peer is used.
   *
   * @param requested the store and the role; its id is not used
   */
  public void add(Peer requested, CompletableFuture<Region> done) {
    Region region = peer.region();
    peer.ticker.wake();
    Peer known = region.getPeersList().stream().filter(each -> each.getStoreId() == requested.getStoreId()).findFirst()
        .orElse(null);
    Peer placed = identities.withDirectory(requested);
    if (placed == null || (known != null && identities.isLost(known))) {
      loop.fail(done, RegionErrors.busy(placed == null
          ? "store " + requested.getStoreId() + " has not reported its directory yet; check that it is running"
          : "the peer of region " + region.getId() + " on store " + requested.getStoreId()
              + " has lost its disk and must be removed first"));
    } else if (known != null && known.getLeaving()) {
      loop.fail(done, RegionErrors.busy("the peer of region " + region.getId() + " on store " + requested.getStoreId()
          + " is being removed"));
    } else if (known != null && (requested.getLearner() || !known.getLearner())) {
      loop.complete(done, region);
    } else if (known != null) {
      await(known.getPeerId(), Goal.PROMOTED, done);
    } else {
      peers.cluster().newPeerId().whenComplete((id, error) -> loop.post(() -> {
        if (error != null) {
          loop.fail(done, RegionErrors.busy("region " + region.getId() + " has got no id for a new peer: "
              + Stages.cause(error).getMessage()));
        } else if (peer.isClosed() || confVersion(peer.region()) != confVersion(region)) {
          loop.fail(done, RegionErrors.busy("the peers of region " + region.getId() + " have just changed"));
        } else {
          peer.handle(() -> proposeAddition(placed.toBuilder().setPeerId(id).build(), done));
        }
      }));
    }
  }

  private static long confVersion(Region region) {
    return region.getEpoch().getConfVersion();
  }

  private void proposeAddition(Peer added, CompletableFuture<Region> done) {
    if (added.getLearner()) {
      propose(added, ConfChange.Type.ADD_LEARNER, done);
      return;
    }
    var applied = new CompletableFuture<Region>();
    propose(added.toBuilder().setPromote(true).build(), ConfChange.Type.ADD_LEARNER, applied);
    awaitAfter(applied, added.getPeerId(), Goal.PROMOTED, done);
  }

  /**
   * Removes a peer. A leader transfers leadership and refuses the request, which must then be sent to the new leader.
   */
  public void remove(Peer requested, CompletableFuture<Region> done) {
    Region region = peer.region();
    if (!(find(requested.getPeerId()) instanceof Peer member)) {
      loop.complete(done, region);
    } else if (requested.getPeerId() == peer.peerId) {
      peer.succession.request(LeaderRule.Request.LEAVE, any -> true);
      loop.fail(done, RegionErrors.busy("the leader of region " + region.getId()
          + " transfers its leadership before it is removed; retry"));
    } else if (member.getLeaving()) {
      await(member.getPeerId(), Goal.REMOVED, done);
    } else {
      awaitAfter(beginRemoval(member), member.getPeerId(), Goal.REMOVED, done);
    }
  }

  private @Nullable Peer find(long id) {
    return peer.region().getPeersList().stream().filter(each -> each.getPeerId() == id).findFirst().orElse(null);
  }

  /** Removes a learner, or demotes a voter. Completes when that is applied. */
  private CompletableFuture<Region> beginRemoval(Peer member) {
    var applied = new CompletableFuture<Region>();
    if (member.getLearner()) propose(member, ConfChange.Type.REMOVE, applied);
    else propose(member.toBuilder().setLeaving(true).build(), ConfChange.Type.ADD_LEARNER, applied);
    return applied;
  }

  private void awaitAfter(CompletableFuture<Region> firstStep, long id, Goal goal, CompletableFuture<Region> done) {
    var _ = firstStep.whenComplete((_, error) -> {
      if (error != null) done.completeExceptionally(error);
      else loop.post(() -> await(id, goal, done));
    });
  }

  private void await(long id, Goal goal, CompletableFuture<Region> done) {
    awaited.add(new Awaited(id, goal, done));
    onPeersChanged();
    if (peer.isClosed() || !peer.leads()) fail();
    else peer.handle(peer.ticker::wake);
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
    if (!peer.leads() || region.hasMerge() || isChanging() || !canSpare
        || !(find(asking.getPeerId()) instanceof Peer member)
        || peer.node.matchIndex(asking.getPeerId()) >= peer.node.committed()) {
      return;
    }
    removeBecause(member, "must erase its outdated copy to have space for a new one");
  }

  private void removeBecause(Peer member, String reason) {
    ownChange = beginRemoval(member);
    var _ = ownChange.thenAccept(now -> LOG.warn("region {}: removing peer {}, because store {} {}", now.getId(),
        member.getPeerId(), member.getStoreId(), reason));
  }

  private void propose(Peer changed, ConfChange.Type type, CompletableFuture<Region> done) {
    assert type != ConfChange.Type.REMOVE || changed.getLearner() : "a voter is demoted before it is removed";
    var change = new ConfChange(ConfChange.Transition.AUTO, List.of(new ConfChange.Change(type, changed.getPeerId())),
        changed.toByteArray());
    peer.proposals.proposeNow(done, () -> peer.node.propose(change));
  }

  /** Removes peers that leave or whose data are lost, and promotes learners that have caught up, one by one. */
  void work() {
    if (!peer.leads() || peer.ticker.isAsleep() || isChanging()) return;
    if (awaited.isEmpty() && !anyNeedsChange()) return;
    for (Peer each : peer.region().getPeersList()) {
      // Only the listed directory makes its store present, so an old copy of the list removes no peer.
      boolean lost = identities.isLost(each) && liveness.isPresent(each.getStoreId());
      if (peer.region().hasMerge() || !each.getLeaving() && !lost) continue;
      if (each.getLeaving()) ownChange = beginRemoval(each);
      else removeBecause(each, "has lost its directory");
      return;
    }
    for (Peer each : peer.region().getPeersList()) {
      if (identities.isLost(each)) continue;
      boolean due = each.getPromote()
          || awaited.stream().anyMatch(request -> request.peerId == each.getPeerId() && request.goal == Goal.PROMOTED);
      if (!due || !hasCaughtUp(each)) continue;
      ownChange = new CompletableFuture<>();
      propose(each, ConfChange.Type.ADD_VOTER, ownChange);
      return;
    }
  }

  /** Returns true if this leader knows that a member needs only a few entries, and no snapshot. */
  public boolean hasCaughtUp(Peer member) {
    long matched = peer.node.matchIndex(member.getPeerId());
    return matched > 0 && matched >= peer.log.truncatedIndex() && matched + MAX_LAG >= peer.node.committed();
  }

  private boolean isChanging() {
    return ownChange != null && !ownChange.isDone();
  }

  /** Called when the region's peers may have changed. */
  void onPeersChanged() {
    if (!awaited.isEmpty()) awaited.removeIf(this::answerIfDecided);
  }

  private boolean answerIfDecided(Awaited request) {
    Peer member = find(request.peerId);
    if (request.goal == Goal.REMOVED ? member == null : member != null && !member.getLearner()) {
      loop.complete(request.done, peer.region());
    } else if (request.goal == Goal.PROMOTED && (member == null || member.getLeaving())) {
      loop.fail(request.done, RegionErrors.busy("peer " + request.peerId + " was removed before it could vote"));
    } else {
      return false;
    }
    return true;
  }

  /** Ends all requests, because leadership is lost or the peer ends. The next leader finishes their changes. */
  void fail() {
    for (Awaited request : awaited) loop.fail(request.done, RegionErrors.undetermined(peer.region().getId()));
    awaited.clear();
  }
}
