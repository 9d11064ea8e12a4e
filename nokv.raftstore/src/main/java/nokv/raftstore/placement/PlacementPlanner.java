package nokv.raftstore.placement;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.function.ToDoubleFunction;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.placement.ClusterView.StoreView;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.rank.LeaderRule.Request;
import nokv.raftstore.store.rank.Rank;
import org.jspecify.annotations.Nullable;

/*
 * Rules, in this order. A region with an operator in progress is skipped.
 *
 *   draining leader   transfer the region to a voter on another store
 *   too few peers     (peers on lost or draining stores do not count)  add one on the emptiest steady store on
 *                     which it fits, in a zone without one if possible
 *   enough peers      and one on a lost or draining store: remove it. More than enough: remove one that shares its zone
 *                     with others, or else the one on the fullest store
 *   shared zone       two peers are in one zone: add one on a steady store in a zone without any. The region then has
 *                     one too many and loses one of the two
 *   full store        (see StoreSpace) move its peers to stores with room
 *   small neighbours  (see MergePairs) merge them. If they are on different stores, first add a peer of the right one
 *                     on a store of the left one; it then loses one that the left one lacks. The rules below skip both
 *   bytes uneven      move a peer to a store that uses less of its capacity
 *   peers uneven      move a peer of an empty region to a store with fewer of those
 *   leaders uneven    transfer a region to its voter on the store with the fewest leaders
 *   load uneven       transfer a region to its voter on the store with the least load, if neither load nor leaders
 *                     become more uneven. For a saturated disk, any load counts, and the leaders may become uneven
 *   no idle voter     move a peer of a busy region of a saturated disk to an idle store, which the last rule then uses
 *
 * LeaderRule chooses the target of each transfer. If the leaders stay together, no peer moves for a merge, and the rules
 * for what is uneven or idle do not apply.
 *
 * A move adds a peer on a store with room, unless more peers would share a zone. The region then has one too many and
 * loses the one on the fullest store.
 *
 * Operators in progress count as finished, so nothing is decided twice. Uneven means a difference of at least two and
 * more than a twentieth. Every move makes fewer peers share a zone, or the difference smaller, so no move is ever
 * reversed. A draining store receives nothing. A store that has just started receives only a missing peer for which
 * there is no other store, as after a lost disk. No store takes part in more than a few operators at a time.
 */
/** Computes the operators for a state of the cluster. A pure function; each instance is used once. */
final class PlacementPlanner {
  /**
   * Maximum number of operators in which a store may take part: as the target of a peer, as the leader that sends the
   * data, or as either side of a leadership transfer.
   */
  private static final int MAX_OPERATORS_PER_STORE = 2;
  /** Transfers copy no data. A store may take part in one more for this many of its peers, up to a maximum. */
  private static final int PEERS_PER_EXTRA_TRANSFER = 64;
  private static final int MAX_EXTRA_TRANSFERS = 14;
  /** The same for moves of regions below a size, whose time goes to raft rounds and syncs instead of copying. */
  private static final int MAX_EXTRA_MOVES = 6;
  private static final long LIGHT_REGION_BYTES = 16 << 20;
  /** Maximum number of merges into regions that one store leads. */
  private static final int MAX_MERGES_PER_STORE = 16;
  /** Differences below this fraction of a count are ignored. */
  private static final int TOLERANCE_DIVISOR = 20;
  /** Differences in load below this many keys per second are ignored. */
  private static final long LOAD_TOLERANCE = 2000;
  /** A region is moved for its load only if it has this fraction of the difference between two stores. */
  private static final int LEAST_LOAD_DIVISOR = 8;

  /** Why peers are moved between two stores. */
  private enum Goal {
    RELIEVE_FULL_STORE,
    /** Only from above the mean to below it, so that no store receives bytes that it has to pass on. */
    APPROACH_MEAN,
    /** Between any stores. The mean is out of reach if a large store already has every region. */
    EVEN_BYTES,
    /** Empty regions take no space, but may have load. */
    EVEN_EMPTY_PEERS
  }

  private record Route(long from, String toZone) {}

  private final int replicas;
  private final boolean balances;
  private final ClusterView view;
  private final StoreIndex stores;
  private final StoreSpace space;
  private final Map<Long, List<RegionStatus>> regionsByStore = new HashMap<>();
  /** Zones of unequal size stay uneven, and each pair of their stores would search the same regions in vain. */
  private final Map<Route, List<RegionStatus>> movable = new HashMap<>();
  private final Map<Long, Integer> peerCounts = new HashMap<>();
  private final Map<Long, Integer> leaderCounts = new HashMap<>();
  /** By store id: keys per second in the regions that the store leads. */
  private final Map<Long, Long> loads = new HashMap<>();
  private final Map<Long, Integer> operatorsPerStore = new HashMap<>();
  private final Map<Long, Integer> transfersPerStore = new HashMap<>();
  private final Map<Long, Integer> lightMovesPerStore = new HashMap<>();
  private final int extraMoves;
  private final Map<Long, Integer> mergesPerStore = new HashMap<>();
  private final MergePairs pairs;
  private final Set<Long> regionsWithOperator = new HashSet<>();
  private final List<Operator> operators = new ArrayList<>();

  private PlacementPlanner(ClusterView view, int replicas, boolean balances) {
    this.balances = balances;
    this.view = view;
    this.replicas = replicas;
    stores = new StoreIndex(view.stores());
    space = new StoreSpace(view);
    pairs = new MergePairs(view.regions());
    view.totals().forEach((store, totals) -> {
      peerCounts.put(store, totals.peers());
      leaderCounts.put(store, totals.leaders());
      loads.put(store, totals.load());
    });
    int mostPeers = peerCounts.values().stream().max(Comparator.naturalOrder()).orElse(0);
    extraMoves = Math.min(MAX_EXTRA_MOVES, mostPeers / PEERS_PER_EXTRA_TRANSFER);
    for (RegionStatus region : view.regions()) {
      for (Peer peer : region.getRegion().getPeersList()) {
        regionsByStore.computeIfAbsent(peer.getStoreId(), none -> new ArrayList<>()).add(region);
      }
    }
    var byId = new HashMap<Long, RegionStatus>();
    for (RegionStatus region : view.regions()) byId.put(region.getRegion().getId(), region);
    for (Operator operator : view.operators()) {
      RegionStatus region = byId.get(operator.regionId());
      if (region != null) countAsDone(operator, region);
    }
  }

  /**
   * Returns the operators to start for a state of the cluster.
   *
   * @param replicas the number of peers that each region should have
   * @param balances false if the leaders stay together
   */
  static List<Operator> plan(ClusterView view, int replicas, boolean balances) {
    var decisions = new PlacementPlanner(view, replicas, balances);
    for (RegionStatus region : view.regions()) if (decisions.isFree(region)) decisions.leaveDrainingStore(region);
    for (RegionStatus region : view.regions()) if (decisions.isFree(region)) decisions.repair(region);
    for (RegionStatus region : view.regions()) if (decisions.isFree(region)) decisions.spreadOverZones(region);
    decisions.movePeers(Goal.RELIEVE_FULL_STORE);
    for (RegionStatus region : view.regions()) if (decisions.isFree(region)) decisions.merge(region);
    for (RegionStatus region : view.regions()) {
      if (balances && decisions.isFree(region)) decisions.moveToNeighbour(region);
    }
    if (!balances) return decisions.operators;
    for (RegionStatus region : view.regions()) {
      if (decisions.pairs.contains(region)) decisions.regionsWithOperator.add(region.getRegion().getId());
    }
    decisions.balanceOwnRegionLast();
    for (RegionStatus region : view.regions()) if (decisions.isFree(region)) decisions.balanceLoad(region);
    for (RegionStatus region : view.regions()) if (decisions.isFree(region)) decisions.moveToIdleDisk(region);
    return decisions.operators;
  }

  /** When placement's own region changes its leader, all moves pause until the new one has heard from every store. */
  private void balanceOwnRegionLast() {
    List<Long> own = view.regions().stream().filter(region -> hasPlacement(region) && isFree(region))
        .map(region -> region.getRegion().getId()).toList();
    regionsWithOperator.addAll(own);
    balance();
    own.forEach(regionsWithOperator::remove);
    if (!own.isEmpty() && operators.isEmpty() && view.operators().isEmpty()) balance();
  }

  private void balance() {
    movePeers(Goal.APPROACH_MEAN);
    if (!isCopying()) movePeers(Goal.EVEN_BYTES);
    movePeers(Goal.EVEN_EMPTY_PEERS);
    for (RegionStatus region : view.regions()) if (isFree(region)) balanceLeader(region);
  }

  private static boolean hasPlacement(RegionStatus status) {
    return RegionRange.of(status.getRegion()).contains(PlacementKey.bytes());
  }

  private static void add(Map<Long, Integer> counts, long store, int more) {
    counts.merge(store, more, Integer::sum);
  }

  private int peers(long store) {
    return peerCounts.getOrDefault(store, 0);
  }

  private int leaders(long store) {
    return leaderCounts.getOrDefault(store, 0);
  }

  static long load(RegionStatus region) {
    return region.getReadsPerSecond() + region.getWritesPerSecond();
  }

  /** Returns true if a region has enough load to be moved for it. */
  static boolean isLoaded(RegionStatus region) {
    return load(region) >= LOAD_TOLERANCE / LEAST_LOAD_DIVISOR;
  }

  private long load(long store) {
    return loads.getOrDefault(store, 0L);
  }

  private boolean isCopying() {
    return !operatorsPerStore.isEmpty() || !lightMovesPerStore.isEmpty();
  }

  private boolean isFree(RegionStatus region) {
    return !regionsWithOperator.contains(region.getRegion().getId()) && stores.isUp(region.getLeader().getStoreId());
  }

  private void countAsDone(Operator operator, RegionStatus region) {
    long leader = region.getLeader().getStoreId();
    regionsWithOperator.add(operator.regionId());
    switch (operator) {
      case Operator.AddPeer add -> {
        if (!has(region.getRegion(), add.store())) countPeer(add.store(), region, 1);
        if (add.from() != 0) countPeer(add.from(), region, -1);
        space.reserve(add.store(), region);
        Map<Long, Integer> moves = isLight(region) ? lightMovesPerStore : operatorsPerStore;
        add(moves, add.store(), 1);
        add(moves, leader, 1);
      }
      case Operator.RemovePeer remove -> countPeer(remove.peer().getStoreId(), region, -1);
      case Operator.TransferLeader transfer -> {
        add(leaderCounts, leader, -1);
        add(leaderCounts, transfer.to().getStoreId(), 1);
        loads.merge(leader, -load(region), Long::sum);
        loads.merge(transfer.to().getStoreId(), load(region), Long::sum);
        add(transfersPerStore, leader, 1);
        add(transfersPerStore, transfer.to().getStoreId(), 1);
      }
      case Operator.Merge merge -> {
        regionsWithOperator.add(merge.source().getId());
        add(mergesPerStore, leader, 1);
      }
    }
  }

  private void countPeer(long store, RegionStatus region, int sign) {
    add(peerCounts, store, sign);
    space.add(store, region, sign);
  }

  private void addOperator(Operator operator, RegionStatus region) {
    operators.add(operator);
    countAsDone(operator, region);
  }

  private boolean canTakeOperator(long store) {
    int transfers = Math.max(0, transfersPerStore.getOrDefault(store, 0) - extraTransfers(store));
    int lightMoves = Math.max(0, lightMovesPerStore.getOrDefault(store, 0) - extraMoves);
    return operatorsPerStore.getOrDefault(store, 0) + transfers + lightMoves < MAX_OPERATORS_PER_STORE;
  }

  /** Returns true if a store can send or receive the data of a region. */
  private boolean canCopy(long store, RegionStatus region) {
    return isLight(region) ? canCopyLight(store) : canTakeOperator(store);
  }

  private boolean canSend(RegionStatus region) {
    return canCopy(region.getLeader().getStoreId(), region);
  }

  private boolean canCopyLight(long store) {
    return lightMovesPerStore.getOrDefault(store, 0) < extraMoves || canTakeOperator(store);
  }

  private static boolean isLight(RegionStatus region) {
    return region.getApproximateBytes() < LIGHT_REGION_BYTES;
  }

  private boolean canTakeTransfer(long store) {
    return transfersPerStore.getOrDefault(store, 0) < extraTransfers(store) || canTakeOperator(store);
  }

  private int extraTransfers(long store) {
    return Math.min(MAX_EXTRA_TRANSFERS, peers(store) / PEERS_PER_EXTRA_TRANSFER);
  }

  private static boolean has(Region region, long store) {
    for (Peer peer : region.getPeersList()) if (peer.getStoreId() == store) return true;
    return false;
  }

  private static boolean uneven(int more, int fewer) {
    return more - fewer > Math.max(1, more / TOLERANCE_DIVISOR);
  }

  // Repair

  private void leaveDrainingStore(RegionStatus status) {
    if (stores.isDraining(status.getLeader().getStoreId())) leaveStore(status, Request.LEAVE, "is being drained");
  }

  private void leaveStore(RegionStatus status, Request request, String why) {
    long from = status.getLeader().getStoreId();
    if (!canTakeTransfer(from)) return;
    Peer to = successor(status, request, Comparator.comparingInt(peer -> leaders(peer.getStoreId())));
    if (to == null) return;
    addOperator(new Operator.TransferLeader(status.getRegion().getId(), status.getRegion().getEpoch(), to,
        "store " + from + " " + why), status);
  }

  private void repair(RegionStatus status) {
    Region region = status.getRegion();
    var kept = region.getPeersList().stream()
        .filter(peer -> stores.keepsPeers(peer.getStoreId()) && (!peer.getLearner() || peer.getPromote())).toList();
    Peer replaced = region.getPeersList().stream().filter(peer -> !stores.keepsPeers(peer.getStoreId())).findFirst()
        .orElse(null);
    if (kept.size() < replicas) {
      if (!canSend(status)) return;
      Long store = storeForNewPeer(status);
      if (store == null && region.getPeersCount() < replicas) store = onlyStoreWithout(status);
      if (store == null) return;
      // A drain can wait for space, because no replica is missing.
      long running = region.getPeersList().stream().filter(peer -> stores.isUp(peer.getStoreId())).count();
      if (replaced != null && running >= replicas && !space.hasRoom(store, status)) return;
      addOperator(new Operator.AddPeer(region.getId(), region.getEpoch(), store, 0,
          replaced != null && stores.isDraining(replaced.getStoreId())
              ? "store " + replaced.getStoreId() + " is being drained"
              : kept.size() + " of " + replicas + " peers are on available stores"),
          status);
    } else if (kept.stream().anyMatch(Peer::getLearner)) {
      // Promote the learner before anything else, unless it cannot get its data.
      if (kept.size() > replicas) cancelMoveToFullDisk(status, kept);
    } else if (replaced != null) {
      addOperator(new Operator.RemovePeer(region.getId(), region.getEpoch(), replaced,
          "store " + replaced.getStoreId()
              + (stores.isDraining(replaced.getStoreId()) ? " is being drained" : " is lost")
              + ", and the region has " + kept.size() + " other peers"),
          status);
    } else if (kept.size() > replicas) {
      removeOne(status, kept);
    }
  }

  private void cancelMoveToFullDisk(RegionStatus status, List<Peer> peers) {
    for (Peer peer : peers) {
      long store = peer.getStoreId();
      if (!peer.getLearner() || !stores.isUnwritable(store) || !space.isFull(store)) continue;
      addOperator(new Operator.RemovePeer(status.getRegion().getId(), status.getRegion().getEpoch(), peer,
          "the disk of store " + store + " has filled up during the move"), status);
      return;
    }
  }

  /** Returns how full a store is, in the measure by which a region is balanced. */
  private double fullness(long store, RegionStatus region) {
    return StoreSpace.isEmpty(region) ? space.emptyPeers(store) : space.use(store);
  }

  private void removeOne(RegionStatus status, List<Peer> peers) {
    Region region = status.getRegion();
    RegionStatus target = pairs.targetOf(status);
    LongPredicate apart = store -> target != null && !has(target.getRegion(), store);
    Peer removed = peers.stream().max(Comparator.<Peer>comparingInt(peer -> stores.isUp(peer.getStoreId()) ? 0 : 1)
        .thenComparingLong(peer -> stores.peersInZone(region, peer.getStoreId()))
        .thenComparing(peer -> space.isFull(peer.getStoreId()) || stores.isUnwritable(peer.getStoreId()))
        .thenComparing(peer -> apart.test(peer.getStoreId()))
        // The newest peer may have been added for its idle disk.
        .thenComparing(peer -> !peer.equals(peers.getLast()) || !mayTakeLoad(peer.getStoreId(), status))
        // The primary keeps its peer.
        .thenComparing(peer -> balances || peer.getStoreId() != status.getLeader().getStoreId())
        .thenComparingDouble(peer -> fullness(peer.getStoreId(), status))
        .thenComparingInt(peer -> peer.getStoreId() == status.getLeader().getStoreId() ? 0 : 1)).orElseThrow();
    long store = removed.getStoreId();
    addOperator(new Operator.RemovePeer(region.getId(), region.getEpoch(), removed,
        peers.size() + " peers exceed " + replicas + ", and store " + store
            + " " + whyRemoved(region, store, apart.test(store))),
        status);
  }

  private String whyRemoved(Region region, long store, boolean lacksMergeTarget) {
    if (stores.peersInZone(region, store) > 0) return "shares its zone with another";
    if (stores.isUnwritable(store)) return "cannot write";
    return lacksMergeTarget ? "lacks the region to merge with" : "has the most";
  }

  /** Returns the store that should receive another peer of the region, or null. */
  private @Nullable Long storeForNewPeer(RegionStatus status) {
    Region region = status.getRegion();
    var fitting = storeIds(store -> stores.isTarget(store) && !has(region, store) && space.fits(store, status));
    // A store that is short of space may stand in for one in a worse zone, but not for one that is only busy.
    LongPredicate lastResort = store -> fitting.stream().noneMatch(other -> space.hasRoom(other, status)
        && stores.peersInZone(region, other) <= stores.peersInZone(region, store));
    return fitting.stream()
        .filter(store -> canCopy(store, status) && (space.hasRoom(store, status) || lastResort.test(store)))
        .min(Comparator.<Long>comparingLong(store -> stores.peersInZone(region, store))
            .thenComparing(by(store -> StoreSpace.isEmpty(status) ? peers(store) : space.useWith(store, status))))
        .orElse(null);
  }

  private List<Long> storeIds(LongPredicate condition) {
    return view.stores().stream().map(StoreView::id).filter(condition::test).toList();
  }

  /** Returns the one store that lacks the region, if it has just started: waiting could not find a better one. */
  private @Nullable Long onlyStoreWithout(RegionStatus status) {
    var others = view.stores().stream().filter(store -> store.keepsPeers() && !has(status.getRegion(), store.id()))
        .toList();
    if (others.size() != 1) return null;
    StoreView only = others.getFirst();
    return only.state() == ClusterView.State.NEW && canCopy(only.id(), status) && space.fits(only.id(), status)
        ? only.id()
        : null;
  }

  private static Comparator<Long> by(ToDoubleFunction<Long> measure) {
    return Comparator.comparingDouble(measure).thenComparing(Comparator.naturalOrder());
  }

  // Merges

  /** Returns the region that should take in this one, if both can be changed now. Otherwise returns null. */
  private @Nullable RegionStatus readyTarget(RegionStatus source) {
    RegionStatus target = pairs.targetOf(source);
    return target != null && isFree(target) && isSettled(target.getRegion()) && isSettled(source.getRegion())
        ? target
        : null;
  }

  /** A merge needs every peer of both regions. */
  private boolean isSettled(Region region) {
    return !region.hasMerge() && region.getPeersCount() <= replicas
        && region.getPeersList().stream().allMatch(peer -> !peer.getLearner() && stores.isTarget(peer.getStoreId()));
  }

  /** Returns the stores that have a peer of one region and none of the other. */
  private static List<Long> storesWithout(Region region, Region other) {
    return region.getPeersList().stream().map(Peer::getStoreId).filter(store -> !has(other, store)).toList();
  }

  private void merge(RegionStatus source) {
    RegionStatus target = readyTarget(source);
    if (target == null) return;
    Region left = target.getRegion();
    Region right = source.getRegion();
    if (!storesWithout(left, right).isEmpty() || !storesWithout(right, left).isEmpty()) return;
    if (mergesPerStore.getOrDefault(target.getLeader().getStoreId(), 0) < MAX_MERGES_PER_STORE) {
      addOperator(new Operator.Merge(left.getId(), left.getEpoch(), right, "both have little data and load"), target);
    } else {
      // Neither must be moved away while the merge waits.
      regionsWithOperator.addAll(List.of(left.getId(), right.getId()));
    }
  }

  private void moveToNeighbour(RegionStatus source) {
    RegionStatus target = readyTarget(source);
    if (target == null || !canSend(source)) return;
    // The next region may be on its way to the stores of this one.
    if (pairs.sourceOf(source) instanceof RegionStatus next && !isFree(next)) return;
    Region region = source.getRegion();
    for (long to : storesWithout(target.getRegion(), region)) {
      for (long from : storesWithout(region, target.getRegion())) {
        if (!canReceive(to, source) || stores.sharesMoreAfterMove(region, from, stores.zone(to))) continue;
        addOperator(new Operator.AddPeer(region.getId(), region.getEpoch(), to, from,
            "it is small, and needs the stores of region " + target.getRegion().getId() + " to be merged"), source);
        return;
      }
    }
  }

  // Balance

  private void spreadOverZones(RegionStatus status) {
    Region region = status.getRegion();
    if (region.getPeersCount() != replicas || !canSend(status)) return;
    Long from = region.getPeersList().stream().map(Peer::getStoreId)
        .filter(store -> stores.peersInZone(region, store) > 0)
        .max(by(store -> fullness(store, status))).orElse(null);
    // While a zone is lost, every region shares one, and none has a better store to look for.
    if (from == null || !stores.hasTargetApartFrom(region)) return;
    Long to = storeForNewPeer(status);
    if (to == null || stores.peersInZone(region, to) > 0 || !space.hasRoom(to, status)) return;
    addOperator(new Operator.AddPeer(region.getId(), region.getEpoch(), to, from,
        "several of its peers are in zone " + stores.zone(from)), status);
  }

  private boolean canReceive(long store, RegionStatus status) {
    return space.hasRoom(store, status) && !has(status.getRegion(), store) && canCopy(store, status);
  }

  private List<RegionStatus> movableOn(Route route) {
    return regionsByStore.getOrDefault(route.from, List.of()).stream()
        .filter(status -> status.getRegion().getPeersCount() == replicas
            && !stores.sharesMoreAfterMove(status.getRegion(), route.from, route.toZone))
        // A busy region may be where it is for its load.
        .sorted(Comparator.comparing(status -> load(status) > 0)).toList();
  }

  /** Moves peers from the fullest stores to the emptiest, as far as the limits on operators allow. */
  private void movePeers(Goal goal) {
    ToDoubleFunction<Long> fullness = goal == Goal.EVEN_EMPTY_PEERS ? space::emptyPeers : space::use;
    var sources = new ArrayList<>(
        storeIds(store -> stores.isUp(store) && stores.keepsPeers(store) && regionsByStore.containsKey(store)));
    var targets = new ArrayList<>(storeIds(stores::isTarget));
    boolean anyLight = view.regions().stream().anyMatch(PlacementPlanner::isLight);
    boolean moved = true;
    while (!targets.isEmpty() && !sources.isEmpty()) {
      if (moved) {
        sources.sort(by(store -> -fullness.applyAsDouble(store)));
        targets.sort(by(fullness));
      }
      long to = targets.getFirst();
      moved = (anyLight ? canCopyLight(to) : canTakeOperator(to)) && moveOne(goal, sources, to);
      if (!moved) targets.removeFirst();
    }
  }

  /** Returns false if there is nothing to move to a store. */
  private boolean moveOne(Goal goal, List<Long> sources, long to) {
    for (long from : sources) {
      if (!shouldGive(goal, from, to)) continue;
      for (RegionStatus status : movable.computeIfAbsent(new Route(from, stores.zone(to)), this::movableOn)) {
        Region region = status.getRegion();
        if (!helps(goal, status, from, to) || !isFree(status) || !canSend(status) || !canReceive(to, status)) continue;
        String reason = goal == Goal.EVEN_EMPTY_PEERS
            ? "store " + from + " has " + space.emptyPeers(from) + " peers below 1 MiB and store " + to + " has "
                + space.emptyPeers(to)
            : space.describe(from) + " and " + space.describe(to);
        addOperator(new Operator.AddPeer(region.getId(), region.getEpoch(), to, from, reason), status);
        return true;
      }
    }
    return false;
  }

  private boolean shouldGive(Goal goal, long from, long to) {
    return switch (goal) {
      case RELIEVE_FULL_STORE -> space.isFull(from);
      case APPROACH_MEAN -> space.isUneven(from, to) && space.straddleMean(from, to);
      case EVEN_BYTES -> space.isUneven(from, to);
      case EVEN_EMPTY_PEERS -> uneven(space.emptyPeers(from), space.emptyPeers(to));
    };
  }

  private boolean helps(Goal goal, RegionStatus status, long from, long to) {
    return switch (goal) {
      case RELIEVE_FULL_STORE -> !StoreSpace.isEmpty(status);
      case APPROACH_MEAN, EVEN_BYTES -> space.evensOut(status, from, to) && !returnsLoad(status, from, to);
      case EVEN_EMPTY_PEERS -> StoreSpace.isEmpty(status);
    };
  }

  /** Returns true if a move would undo one that has relieved a saturated disk. */
  private boolean returnsLoad(RegionStatus status, long from, long to) {
    return status.getLeader().getStoreId() == from
        ? load(status) > 0 && stores.disk(to).getSaturatedLately()
        : mayTakeLoad(from, status);
  }

  private void balanceLeader(RegionStatus status) {
    Region region = status.getRegion();
    long from = status.getLeader().getStoreId();
    Peer to = successor(status, Request.BALANCE, Comparator.comparingInt(peer -> leaders(peer.getStoreId())));
    if (to == null || !canTakeTransfer(from) || !uneven(leaders(from), leaders(to.getStoreId()))) return;
    // This could return the load that a saturated disk has given away. A region that has just moved reports none.
    boolean addsLoad = load(status) > 0 && load(to.getStoreId()) + load(status) > load(from);
    DiskReport target = stores.disk(to.getStoreId());
    if (target.getSaturatedLately() && addsLoad || target.getSaturated() && !stores.disk(from).getSaturated()) return;
    addOperator(new Operator.TransferLeader(region.getId(), region.getEpoch(), to,
        "store " + from + " leads " + leaders(from) + " regions and store " + to.getStoreId() + " leads "
            + leaders(to.getStoreId())),
        status);
  }

  /** Returns the new leader, or null. The order applies among equal ranks; the leader checks the voter's lag. */
  private @Nullable Peer successor(RegionStatus status, Request request, Comparator<Peer> order) {
    long from = status.getLeader().getStoreId();
    List<LeaderRule.Voter> voters = status.getRegion().getPeersList().stream()
        .filter(peer -> !peer.getLearner() && peer.getStoreId() != from && stores.isTarget(peer.getStoreId()))
        .sorted(order.thenComparingLong(Peer::getStoreId))
        .map(peer -> new LeaderRule.Voter(peer, stores.rank(peer.getStoreId()), canTakeTransfer(peer.getStoreId()),
            true))
        .toList();
    return LeaderRule.decide(LeaderRule.Facts.of(request, stores.rank(from), voters)).successor();
  }

  /** Returns true if one disk is at its limit, and the other serves far fewer reads and is mostly idle. */
  private static boolean canRelieve(DiskReport from, DiskReport to) {
    return from.getSaturated() && isIdleBeside(from, to);
  }

  private static boolean isIdleBeside(DiskReport busy, DiskReport other) {
    return other.hasReads() && other.getReads().getWaiting() < 0.5
        && 3 * other.getReads().getPerSecond() < busy.getReads().getPerSecond();
  }

  /** Returns true if a store is idle, and a region has a large part of the load of a disk that was saturated lately. */
  private boolean mayTakeLoad(long store, RegionStatus status) {
    long leader = status.getLeader().getStoreId();
    return balances && stores.disk(leader).getSaturatedLately() && stores.rank(store) == Rank.SOUND
        && isIdleBeside(stores.disk(leader), stores.disk(store)) && evensLoad(status, store, load(leader) / 2);
  }

  /**
   * Returns true if the target's load would remain below the leader's, or exceed it by less than half of the previous
   * difference. Rates fluctuate, and that must not reverse the move.
   */
  private boolean evensLoad(RegionStatus status, long to, long tolerance) {
    long between = load(status.getLeader().getStoreId()) - load(to);
    return between > tolerance && load(status) >= Math.max(1, between / LEAST_LOAD_DIVISOR)
        && load(status) <= between * 3 / 4;
  }

  private void balanceLoad(RegionStatus status) {
    Region region = status.getRegion();
    long from = status.getLeader().getStoreId();
    Peer to = successor(status, Request.BALANCE, Comparator.comparingLong(peer -> load(peer.getStoreId())));
    if (to == null || !canTakeTransfer(from)) return;
    boolean relieves = canRelieve(stores.disk(from), stores.disk(to.getStoreId()));
    if (!relieves && uneven(leaders(to.getStoreId()) + 1, leaders(from) - 1)) return;
    long tolerance = relieves ? load(from) / 2 : Math.max(LOAD_TOLERANCE, load(from) / 4);
    if (!evensLoad(status, to.getStoreId(), tolerance)) return;
    addOperator(new Operator.TransferLeader(region.getId(), region.getEpoch(), to,
        "store " + from + " receives " + load(from) + " commands per second and store " + to.getStoreId() + " "
            + load(to.getStoreId())),
        status);
  }

  /** The copy burdens a saturated disk further, so it begins only when no other operator could relieve the disk. */
  private void moveToIdleDisk(RegionStatus status) {
    Region region = status.getRegion();
    long leader = status.getLeader().getStoreId();
    if (!stores.disk(leader).getSaturated() || !operators.isEmpty() || !view.operators().isEmpty()) return;
    var holders = region.getPeersList().stream().map(Peer::getStoreId).toList();
    if (holders.size() != replicas || holders.stream().anyMatch(store -> mayTakeLoad(store, status))) return;
    storeIds(to -> stores.isTarget(to) && mayTakeLoad(to, status) && canReceive(to, status)
        && holders.stream().anyMatch(from -> !stores.sharesMoreAfterMove(region, from, stores.zone(to))))
        .stream().min(by(to -> space.useWith(to, status)))
        .ifPresent(to -> addOperator(new Operator.AddPeer(region.getId(), region.getEpoch(), to, 0,
            "the disk of store " + leader + " is saturated, and that of store " + to + " is idle"), status));
  }
}
