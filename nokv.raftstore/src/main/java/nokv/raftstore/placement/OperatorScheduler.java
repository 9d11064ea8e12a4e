package nokv.raftstore.placement;

import com.codahale.metrics.Counter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import nokv.api.ClosedException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.health.ReadPressure;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.placement.ClusterView.Totals;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.MergeRegion;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.PlacementStatus;
import nokv.raftstore.proto.PlacementStatusRequest;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.proto.StoreReportResult;
import nokv.raftstore.proto.TransferLeader;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How operators are executed
 *
 * An operator is sent to the region's leader once. Its success is read from the stores' reports, not from the response:
 * the leader completes a membership change on its own, and so would its successor. An operator ends when the region has
 * reached the intended state, when the region has changed in another way, or when it has stalled. Then the region is
 * evaluated again. Stores report such changes early, and the next round follows them at once.
 */
/**
 * Executes the operators chosen by {@link PlacementPlanner}, for one term of the placement service. Thread-safe; no
 * method blocks.
 */
final class OperatorScheduler {
  private static final int MAX_ENDED_OPERATORS = 64;
  private static final int MAX_LEARNING_REPORTS = 60;
  /** Reports without a further region that end the learning. Large stores elect almost none in their first seconds. */
  private static final int LEARNING_PAUSE_REPORTS = 10;

  private record EndedOperator(Operator operator, long nanos, String outcome) {}

  private final Environment environment;
  private final PlacementOptions options;
  private final Router router;
  private final KnownStores stores;
  private final ClusterState state;
  private final long startNanos;
  private final BooleanSupplier together;
  private long lastDecisionNanos;
  private long lastReportNanos;
  private long lastNewRegionNanos;
  private boolean knewAllRegions;
  /** True if the last round has balanced the stores. */
  private boolean balanced;
  private final OperatorLog log;
  private final Map<Long, RunningOperator> running = new HashMap<>();
  private final ArrayDeque<EndedOperator> ended = new ArrayDeque<>();
  private final Counter startedCounter;
  private final Counter doneCounter;

  OperatorScheduler(Environment environment, PlacementOptions options, Router router, KnownStores stores,
      BooleanSupplier together) {
    this.together = together;
    this.environment = environment;
    this.options = options;
    this.router = router;
    this.stores = stores;
    startNanos = environment.clock().nanos();
    lastDecisionNanos = startNanos;
    lastReportNanos = startNanos;
    lastNewRegionNanos = startNanos;
    log = new OperatorLog(startNanos);
    state = new ClusterState(stores::members, options.report(), options.goneAfter(), startNanos);
    startedCounter = environment.metrics().counter("placement.operators_started");
    doneCounter = environment.metrics().counter("placement.operators_done");
  }

  /** Processes a store's report: ends finished operators, and starts new ones if it is time. */
  void onReport(StoreReport report) {
    var begun = new ArrayList<RunningOperator>();
    synchronized (this) {
      long now = environment.clock().nanos();
      int known = state.regions.size();
      state.onReport(report, now);
      if (state.regions.size() > known) lastNewRegionNanos = now;
      lastReportNanos = now;
      log.tick(now);
      for (RunningOperator each : running.values()) each.onReport(report, now);
      boolean progress = removeFinished(now);
      if (!hasHeardAll(now) || isLearning()) return;
      if (!progress && now - lastDecisionNanos < options.report().toNanos()) return;
      lastDecisionNanos = now;
      int replicas = stores.replicas();
      boolean balances = !together.getAsBoolean();
      if (balances != balanced) state.revisitAll();
      balanced = balances;
      for (Operator operator : PlacementPlanner.plan(state.nextRound(operators(), replicas, now), replicas, balances)) {
        var each = new RunningOperator(operator, now);
        running.put(operator.regionId(), each);
        begun.add(each);
      }
    }
    begun.forEach(this::execute);
  }

  /** Gives a store with a busy disk the reads to compare with, and asks for the probe that another one needs. */
  synchronized void compareDisks(StoreReport report, StoreReportResult.Builder result) {
    List<DiskReport> others = state.stores(environment.clock().nanos()).stream()
        .filter(store -> store.id() != report.getStoreId() && store.isUp()).map(ClusterView.StoreView::disk).toList();
    ReadPressure.compare(report.getDisk(), others, !together.getAsBoolean(), result);
  }

  /** Names the stores whose drain is finished, and the regions of which the reporting store has an outdated replica. */
  synchronized void describeLeftovers(StoreReport report, StoreReportResult.Builder result) {
    for (StoreMember store : stores.list().getStoresList()) {
      if (store.getState() == StoreMember.State.DRAINING && isComplete(environment.clock().nanos())
          && state.regions.totals().getOrDefault(store.getStoreId(), Totals.NONE).peers() == 0) {
        result.addDrained(store.getStoreId());
      }
    }
    for (Region held : report.getFollowedList()) {
      Iterator<RegionStatus> found = state.regions.from(held.getStartKey()).iterator();
      if (!found.hasNext()) continue;
      Region now = found.next().getRegion();
      boolean outdated = now.getId() == held.getId()
          ? now.getEpoch().getConfVersion() > held.getEpoch().getConfVersion()
          : RegionRange.hasMerged(now, held);
      if (outdated) result.putSuccessors(held.getId(), now);
    }
  }

  /** Returns true if all stores have had the time to report. */
  private boolean hasHeardAll(long now) {
    return now - startNanos >= 4 * options.report().toNanos();
  }

  /**
   * Returns true while the regions become known, as they do when the leaders of a large cluster are elected. Until
   * then the totals of the stores would seem uneven.
   */
  synchronized boolean isLearning() {
    long now = environment.clock().nanos();
    knewAllRegions = knewAllRegions || state.regions.isComplete();
    long report = options.report().toNanos();
    return !knewAllRegions && now - lastNewRegionNanos < LEARNING_PAUSE_REPORTS * report
        && now - startNanos < MAX_LEARNING_REPORTS * report;
  }

  private List<Operator> operators() {
    return running.values().stream().map(each -> each.operator).toList();
  }

  /** Returns true if an operator has succeeded. */
  private boolean removeFinished(long now) {
    boolean progress = false;
    for (Iterator<RunningOperator> each = running.values().iterator(); each.hasNext();) {
      RunningOperator next = each.next();
      RegionStatus region = state.regions.find(next.operator.regionId());
      boolean isDone = region != null && next.operator.isDone(region);
      boolean isOver = region == null || next.isOverdue(now)
          || hasChangedOtherwise(next.operator, region.getRegion());
      if (!isDone && !isOver) continue;
      each.remove();
      state.revisit(next.operator.regionId());
      if (isDone) doneCounter.inc();
      progress |= isDone;
      recordOutcome(next.operator, isDone ? "done" : "given up", now);
    }
    return progress;
  }

  /**
   * Returns true if the region was changed by something other than the operator. Adding a peer takes two steps; the
   * first one does not count as another change.
   */
  private static boolean hasChangedOtherwise(Operator operator, Region now) {
    boolean halfWay = operator instanceof Operator.AddPeer add
        && now.getPeersList().stream().anyMatch(peer -> peer.getStoreId() == add.store());
    return operator.hasRegionChanged(now) && !halfWay;
  }

  private void recordOutcome(Operator operator, String outcome, long now) {
    log.add(operator, outcome + " (" + operator.reason() + ")");
    ended.addFirst(new EndedOperator(operator, now, outcome));
    if (ended.size() > MAX_ENDED_OPERATORS) ended.removeLast();
  }

  private void execute(RunningOperator begun) {
    startedCounter.inc();
    log.add(begun.operator, "(" + begun.operator.reason() + ")");
    trySend(begun.operator).whenComplete((answer, error) -> {
      if (error == null) return;
      Throwable cause = Stages.cause(error);
      // The change may take longer than a request. The reports will show the outcome.
      if (cause instanceof OutcomeUnknownException || cause instanceof UnavailableException
          || cause instanceof ClosedException)
        return;
      log.add(begun.operator, "was refused: " + cause.getMessage());
      synchronized (this) {
        begun.onRefused(environment.clock().nanos());
      }
    });
  }

  private CompletionStage<?> trySend(Operator operator) {
    try {
      return send(operator);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletionStage<?> send(Operator operator) {
    return switch (operator) {
      case Operator.AddPeer add ->
        change(operator, ChangePeer.Change.ADD, Peer.newBuilder().setStoreId(add.store()).build());
      case Operator.RemovePeer remove -> change(operator, ChangePeer.Change.REMOVE, remove.peer());
      case Operator.TransferLeader transfer ->
        sendToLeader(operator,
            Request.newBuilder().setTransferLeader(TransferLeader.newBuilder().setPeer(transfer.to())));
      case Operator.Merge merge -> sendToLeader(operator,
          Request.newBuilder().setMergeRegion(MergeRegion.newBuilder().setNeighbour(merge.source())));
    };
  }

  private CompletionStage<?> change(Operator operator, ChangePeer.Change change, Peer peer) {
    return sendToLeader(operator,
        Request.newBuilder().setChangePeer(ChangePeer.newBuilder().setChange(change).setPeer(peer)));
  }

  private CompletionStage<?> sendToLeader(Operator operator, Request.Builder request) {
    byte[] start;
    synchronized (this) {
      RegionStatus region = state.regions.find(operator.regionId());
      if (region == null) {
        return CompletableFuture.failedFuture(new IllegalStateException("the region no longer exists"));
      }
      router.learn(region);
      start = region.getRegion().getStartKey().toByteArray();
    }
    return router.sendEach(List.of(start), key -> key, (region, one) -> {
      boolean another = region.getId() != operator.regionId() || hasChangedOtherwise(operator, region);
      if (another) throw new IllegalStateException("the region has changed in the meantime");
      return request;
    });
  }

  /**
   * Returns the reason why a store cannot be drained, or null if it can.
   *
   * @throws nokv.raftstore.store.region.RegionException if it is not known yet
   */
  synchronized @Nullable String drainObstacle(long store) {
    return completeView().drainObstacle(store, stores.replicas());
  }

  /** Returns the reason why a store cannot be removed, or null if it can. Throws like {@link #drainObstacle}. */
  synchronized @Nullable String removalObstacle(StoreMember store) {
    ClusterView view = completeView();
    long peers = view.totals().getOrDefault(store.getStoreId(), Totals.NONE).peers() + view.operators().stream()
        .filter(each -> each instanceof Operator.AddPeer add && add.store() == store.getStoreId()).count();
    return peers == 0 && store.getState() == StoreMember.State.DRAINING
        ? null
        : "store " + store.getStoreId() + " has " + peers + " replicas; drain it first";
  }

  private ClusterView completeView() {
    long now = environment.clock().nanos();
    if (isComplete(now))
      return new ClusterView(state.stores(now), state.regions.totals(), state.allRegions(), operators());
    throw RegionErrors.busy("placement does not know the leaders of all regions yet; retry");
  }

  private boolean isComplete(long now) {
    return hasHeardAll(now) && state.regions.isComplete();
  }

  /** Returns true if stores still report to this instance. */
  synchronized boolean isActive() {
    return environment.clock().nanos() - lastReportNanos < 3 * options.report().toNanos();
  }

  synchronized Map<String, Object> stats() {
    long up = state.stores(environment.clock().nanos()).stream().filter(ClusterView.StoreView::isUp).count();
    return Map.of("stores_up", up, "regions", state.regions.size(), "operators_under_way", running.size(),
        "operators_started", startedCounter.getCount(), "operators_done", doneCounter.getCount());
  }

  /** Adds stores, regions and operators to the status shown to operators of the cluster. */
  synchronized void describe(PlacementStatusRequest asked, PlacementStatus.Builder status) {
    long now = environment.clock().nanos();
    Map<Long, Totals> totals = state.regions.totals();
    for (var store : state.stores(now)) {
      Totals share = totals.getOrDefault(store.id(), Totals.NONE);
      status.addStores(PlacementStatus.Store.newBuilder().setId(store.id())
          .setState(store.isUp() ? "up" : store.state() == ClusterView.State.GONE ? "gone" : "silent")
          .setSilentMillis(store.silentMillis()).setPeers(share.peers()).setLeaders(share.leaders())
          .setBytes(share.bytes()).setLoad(share.load()).setDisk(store.disk())
          .setZone(store.zone()).setDraining(store.draining())
          .setAddr(Objects.requireNonNullElse(stores.address(store.id()), "")));
    }
    status.addAllRegions(select(asked)).setRegionCount(state.regions.size()).setComplete(isComplete(now));
    for (RunningOperator each : running.values())
      status.addOperators(operator(each.operator, now - each.beganNanos, ""));
    for (EndedOperator each : ended) status.addOperators(operator(each.operator, now - each.nanos, each.outcome));
  }

  private List<RegionStatus> select(PlacementStatusRequest asked) {
    long limit = asked.getLimit() == 0 ? Long.MAX_VALUE : Integer.toUnsignedLong(asked.getLimit());
    if (asked.hasKey()) {
      var found = new ArrayList<RegionStatus>();
      for (var each = state.regions.from(asked.getKey()).iterator(); each.hasNext() && found.size() < limit;) {
        found.add(each.next());
      }
      return found;
    }
    Comparator<RegionStatus> order = limit >= state.regions.size()
        ? Comparator.comparingLong(region -> region.getRegion().getId())
        : Comparator.<RegionStatus>comparingLong(PlacementPlanner::load)
            .thenComparingLong(RegionStatus::getApproximateBytes).reversed();
    return state.allRegions().stream().sorted(order).limit(limit).toList();
  }

  private static PlacementStatus.Operator operator(Operator operator, long ageNanos, String outcome) {
    return PlacementStatus.Operator.newBuilder().setRegionId(operator.regionId()).setText(operator.toString())
        .setReason(operator.reason()).setAgeMillis(ageNanos / 1_000_000)
        .setOutcome(outcome).build();
  }
}
