package nokv.raftstore.placement;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import nokv.raftstore.placement.ClusterView.State;
import nokv.raftstore.placement.ClusterView.StoreView;
import nokv.raftstore.placement.ClusterView.Totals;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreReport;
import org.jspecify.annotations.Nullable;

/*
 * Which regions a round of decisions examines
 *
 * The totals of each store are kept up to date with every report, so a decision needs only the region that it is
 * about. A round gets the regions that have changed since the last one, those with an operator or with much load, and
 * the next ones of a patrol through all keys. The patrol rests once it has passed all regions while nothing changed
 * and no operator ran. So the cost of a round has a limit, and is almost nothing in a cluster that is in order.
 */
/** State of the cluster, built from the stores' reports in one term. Not thread-safe. */
final class ClusterState {
  /** Missed reports after which a store is silent, and reports required before it receives peers and leaders. */
  private static final int SILENT_REPORTS = 3;
  private static final int STEADY_REPORTS = 5;
  /** Regions of the patrol in one report interval, and also the maximum number of changed ones in a round. */
  private static final int REGIONS_PER_ROUND = 1024;
  /** Regions of the patrol in a round that follows the last one at once, as it does when an operator has finished. */
  private static final int REGIONS_PER_EARLY_ROUND = 128;

  private record StoreLiveness(long sinceNanos, long lastNanos, boolean unwritable, DiskReport disk) {}

  private final Supplier<List<StoreMember>> stores;
  private final long reportNanos;
  private final long goneNanos;
  private final long startNanos;
  private final Map<Long, StoreLiveness> storeLiveness = new TreeMap<>();
  final RegionMap regions = new RegionMap();
  private final Set<Long> changed = new HashSet<>();
  private final Set<Long> loaded = new HashSet<>();
  /** What the decisions of the last round depended on, apart from the regions. */
  private List<Object> conditions = List.of();
  private ByteString patrolKey = ByteString.EMPTY;
  /** Number of regions that the patrol has to pass before it rests. */
  private int unvisited;
  private long lastRoundNanos;

  /**
   * @param stores returns the stores of the cluster
   * @param report interval between the reports of a store
   * @param goneAfter a store that is silent for this long is regarded as lost
   */
  ClusterState(Supplier<List<StoreMember>> stores, Duration report, Duration goneAfter, long nowNanos) {
    this.stores = stores;
    reportNanos = report.toNanos();
    goneNanos = goneAfter.toNanos();
    startNanos = nowNanos;
    lastRoundNanos = nowNanos - reportNanos;
  }

  void onReport(StoreReport report, long nowNanos) {
    StoreLiveness before = storeLiveness.get(report.getStoreId());
    // A store that can write again is treated like one that has just started.
    long since = before == null || report.getUnwritable() || nowNanos - before.lastNanos > SILENT_REPORTS * reportNanos
        ? nowNanos
        : before.sinceNanos;
    storeLiveness.put(report.getStoreId(),
        new StoreLiveness(since, nowNanos, report.getUnwritable(), report.getDisk()));
    report.getRegionsList().forEach(this::updateRegion);
  }

  private void updateRegion(RegionStatus status) {
    long id = status.getRegion().getId();
    RegionStatus before = regions.find(id);
    if (!regions.update(status)) return;
    if (PlacementPlanner.isLoaded(status)) loaded.add(id);
    boolean same = before != null && before.getRegion().equals(status.getRegion())
        && before.getLeader().equals(status.getLeader()) && before.getSmall() == status.getSmall();
    if (!same && changed.size() < REGIONS_PER_ROUND) changed.add(id);
  }

  /** Makes the next round examine a region. */
  void revisit(long region) {
    changed.add(region);
  }

  /** Makes the patrol pass all regions again. */
  void revisitAll() {
    unvisited = regions.size();
  }

  /** Returns the input for a round of decisions, and advances the patrol. */
  ClusterView nextRound(List<Operator> underWay, int replicas, long nowNanos) {
    List<StoreView> views = stores(nowNanos);
    Map<Long, Totals> totals = regions.totals();
    List<Object> now = List.of(replicas,
        views.stream().map(each -> conditionsOf(each, totals.getOrDefault(each.id(), Totals.NONE))).toList());
    // A region can saturate a disk with less load than makes it count as loaded.
    boolean saturated = views.stream().anyMatch(each -> each.isUp() && each.disk().getSaturated());
    if (saturated || !changed.isEmpty() || !underWay.isEmpty() || !now.equals(conditions)) unvisited = regions.size();
    conditions = now;
    loaded.removeIf(id -> !(regions.find(id) instanceof RegionStatus status && PlacementPlanner.isLoaded(status)));
    var chosen = new TreeMap<Long, RegionStatus>();
    for (long id : changed) choose(regions.find(id), chosen);
    changed.clear();
    for (long id : loaded) choose(regions.find(id), chosen);
    for (Operator operator : underWay) choose(regions.find(operator.regionId()), chosen);
    long due = REGIONS_PER_ROUND * Math.min(nowNanos - lastRoundNanos, reportNanos) / reportNanos;
    lastRoundNanos = nowNanos;
    patrol(chosen, (int) Math.max(REGIONS_PER_EARLY_ROUND, due));
    return new ClusterView(views, totals, List.copyOf(chosen.values()), underWay);
  }

  private static List<Object> conditionsOf(StoreView store, Totals totals) {
    return List.of(store.id(), store.state(), store.zone(), store.draining(), coarse(totals.bytes()),
        coarse(store.disk().getFreeBytes()), store.disk().getRank(), store.disk().getSaturatedLately());
  }

  /** Returns a number that changes when a size does by about 3%, which is less than the planner tolerates. */
  private static long coarse(long bytes) {
    return Math.round(32 * Math.log1p((double) bytes));
  }

  private void patrol(Map<Long, RegionStatus> chosen, int count) {
    Iterator<RegionStatus> next = regions.from(patrolKey).iterator();
    for (int left = Math.min(count, Math.min(unvisited, regions.size())); left > 0; left--) {
      if (!next.hasNext()) next = regions.from(ByteString.EMPTY).iterator();
      RegionStatus status = next.next();
      choose(status, chosen);
      patrolKey = status.getRegion().getEndKey();
    }
    unvisited = Math.max(0, unvisited - count);
  }

  /** The decision about a small region depends on its neighbours. */
  private void choose(@Nullable RegionStatus status, Map<Long, RegionStatus> chosen) {
    if (status == null) return;
    chosen.put(status.getRegion().getId(), status);
    if (!status.getSmall()) return;
    for (RegionStatus other : regions.neighbours(status.getRegion())) chosen.put(other.getRegion().getId(), other);
  }

  /** Returns all regions, in the order of their keys. */
  List<RegionStatus> allRegions() {
    return List.copyOf(regions.from(ByteString.EMPTY));
  }

  List<StoreView> stores(long nowNanos) {
    var views = new ArrayList<StoreView>();
    for (StoreMember store : stores.get()) {
      StoreLiveness known = storeLiveness.get(store.getStoreId());
      long silent = nowNanos - (known == null ? startNanos : known.lastNanos);
      State state = silent >= goneNanos ? State.GONE : stateOf(known, nowNanos);
      views.add(new StoreView(store.getStoreId(), state, silent / 1_000_000, store.getZone(),
          store.getState() == StoreMember.State.DRAINING,
          known == null ? DiskReport.getDefaultInstance() : known.disk));
    }
    return views;
  }

  private State stateOf(@Nullable StoreLiveness store, long nowNanos) {
    if (store == null || nowNanos - store.lastNanos > SILENT_REPORTS * reportNanos) return State.SILENT;
    if (store.unwritable) return State.UNWRITABLE;
    return nowNanos - store.sinceNanos < STEADY_REPORTS * reportNanos ? State.NEW : State.STEADY;
  }
}
