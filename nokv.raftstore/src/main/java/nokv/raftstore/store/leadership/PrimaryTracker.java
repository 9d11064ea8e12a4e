package nokv.raftstore.store.leadership;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.rank.Rank;
import nokv.raftstore.store.liveness.LeaderPolicy;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/*
 * How the leaders stay together
 *
 * The primary is the store that leads the region of placement, so it needs no election of its own. Every other store
 * transfers the regions that it leads there, as soon as it learns of it. A switch is therefore the transfer of one
 * region, and after a failure the leaders gather within a few ticks of their elections. A region without a voter on the
 * primary keeps its leader. So do all regions while the primary is not sound, see LeaderRule.
 */
/** Knows the primary, and transfers this store's leaders to it. Used by the store loop, except for the public methods. */
public final class PrimaryTracker {
  private static final byte[] KEY = PlacementKey.bytes();
  private static final int TRANSFERS_PER_TICK = 32;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final KnownStores stores;
  private final LeaderPolicy policy;
  private final EventLog events;
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  /** The led regions that the current pass has not visited. */
  private final ArrayDeque<Region> unvisited = new ArrayDeque<>();
  private volatile long primary;
  private volatile boolean here;
  private volatile boolean together;
  private boolean changed;
  private long nextPassTick;

  public PrimaryTracker(StoreLoop loop, StoreOptions options, PeerRegistry peers, StoreLiveness liveness,
      KnownStores stores,
      LeaderPolicy policy, EventLog events) {
    this.loop = loop;
    this.options = options;
    this.peers = peers;
    this.liveness = liveness;
    this.stores = stores;
    this.policy = policy;
    this.events = events;
    together = options.together();
    peers.together = together;
    followPolicy();
    peers.listen(region -> changed = true);
  }

  /** Returns false while the leaders are spread. */
  public boolean isTogether() {
    return together;
  }

  /** Returns the id of the primary; 0 = none is known. */
  public long primary() {
    return primary;
  }

  public boolean isHere() {
    return here;
  }

  /** Adds a listener, which runs after the primary or {@link #isTogether} has changed. */
  public void listen(Runnable listener) {
    listeners.add(listener);
  }

  /** Returns the stores that could become the primary now; at the primary, the best first. */
  public CompletionStage<List<Peer>> successors() {
    var found = new CompletableFuture<List<Peer>>();
    loop.post(
        () -> loop.complete(found, peers.holderOf(KEY) instanceof RegionPeer peer ? successors(peer) : List.of()));
    return found;
  }

  private List<Peer> successors(RegionPeer peer) {
    return (peer.leads() ? peer.successors() : peer.region().getPeersList()).stream()
        .filter(each -> each.getStoreId() != primary && canLead(each))
        .sorted(Comparator.comparing(this::rankOf, Comparator.nullsLast(Comparator.naturalOrder()))).toList();
  }

  private @Nullable Rank rankOf(Peer member) {
    return member.getStoreId() == peers.storeId ? liveness.ownRank() : liveness.rankOf(member.getStoreId());
  }

  private boolean canLead(Peer member) {
    return !member.getLearner() && liveness.isPresent(member.getStoreId())
        && !(stores.find(member.getStoreId()) instanceof StoreMember known
            && known.getState() == StoreMember.State.DRAINING);
  }

  /** Called at the end of each round. */
  public void publish() {
    boolean switched = followPolicy();
    if (!switched && !(changed && together)) return;
    changed = false;
    long now = peers.primary();
    if (unvisited.isEmpty()) nextPassTick = Math.min(nextPassTick, loop.ticks() + 1);
    if (now == primary && !switched) return;
    primary = now;
    here = now == peers.storeId;
    loop.completeAll(List.copyOf(listeners), Runnable::run);
    unvisited.clear();
    nextPassTick = 0;
    // Not within this round, whose work is done.
    loop.post(this::gather);
  }

  /** Returns true if the policy has changed. */
  private boolean followPolicy() {
    if (policy.together() == together) return false;
    together = !together;
    peers.together = together;
    String overridden = together == options.together()
        ? ""
        : ", which overrides raft.leaders = " + (together ? "spread" : "together") + " of store " + peers.storeId;
    events.report(EventLog.Level.INFO, together ? "leaders-together" : "leaders-spread",
        (together ? "one store, the primary, leads all regions" : "the leaders are spread over all stores")
            + (policy.isStored() ? ", by the cluster's setting" : ", by the stores' options") + overridden);
    return true;
  }

  /** Called once per tick. */
  public void gather() {
    if (here || primary == 0) return;
    if (unvisited.isEmpty() && loop.ticks() >= nextPassTick) {
      unvisited.addAll(peers.leadership.regions());
      nextPassTick = loop.ticks() + options.electionTicks();
    }
    for (int i = 0; i < TRANSFERS_PER_TICK && !unvisited.isEmpty(); i++) {
      if (peers.findActive(unvisited.remove().getId()) instanceof RegionPeer peer && peer.leads()) transfer(peer);
    }
  }

  private void transfer(RegionPeer peer) {
    for (Peer to : peer.region().getPeersList()) {
      if (to.getStoreId() != primary || !canLead(to)) continue;
      peer.handle(
          () -> peer.succession.request(LeaderRule.Request.BALANCE, other -> other.getPeerId() == to.getPeerId()));
    }
  }
}
