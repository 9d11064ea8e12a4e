package nokv.raftstore.placement;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.Timestamp;
import nokv.raftstore.client.Router;
import nokv.raftstore.health.DiskMonitor;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.ClientReportResult;
import nokv.raftstore.proto.Done;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.PlacementStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.proto.StoreReportResult;
import nokv.raftstore.store.RequestHandler;
import nokv.raftstore.store.Store;
import nokv.raftstore.store.history.FeedHistory;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.LeaderPolicy;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.txn.client.LockGarbageCollector;
import nokv.raftstore.txn.client.RaftRegister;
import nokv.raftstore.txn.server.RegionLoadStats;
import nokv.runtime.feed.Feeds;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.Oracle;
import nokv.spi.PeriodicTask;
import nokv.spi.StorageEngine;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * Location of the placement service
 *
 * Every store has an instance. Only the one at the leader of the region that contains the placement register is active.
 * Placement therefore needs no election, address or process of its own: stores and clients send their reports to a key,
 * like any other request. The active instance keeps only what it has received in its term. A new leader starts with no
 * state and receives everything within one report interval. State that must survive is in the register. Incoming
 * reports drive all work; without them, placement is idle.
 */
/**
 * The placement service of a cluster. Also sends this store's reports to the active instance. Thread-safe; only
 * {@link #start} blocks.
 */
public final class PlacementService implements RequestHandler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PlacementService.class);
  /** Report intervals for which a confirmation of the leadership serves for reports without news. */
  private static final int CONFIRMED_REPORTS = 2;

  private record Confirmation(long region, long term, long nanos) {}

  /** Parts that are available once the cluster accepts requests. */
  private record ClusterClients(Router router, Oracle oracle, Feeds feeds) {}

  /**
   * The active state for one term.
   *
   * @param id identifies this term to the stores
   */
  private record PlacementTerm(long region, long term, long id, SafePointManager safePoint, FeedRetention feeds,
      OperatorScheduler scheduler) {}

  private final Environment environment;
  private final PlacementOptions options;
  private final RegionAccess regions;
  private final long storeId;
  private final Store store;
  private final LeaderPolicy leaders;
  private final SafePoint safePoint;
  private final FeedHistory feedHistory;
  private final StoreReporter reports;
  private final DiskMonitor disk;
  private final KnownStores stores;
  private final StoreRegistry registry;
  /** The stores whose present drain was reported as finished. */
  private volatile List<Long> drained = List.of();
  private @Nullable ClusterClients clusterClients;
  private @Nullable PeriodicTask measurements;
  private @Nullable PlacementTerm activeTerm;
  private volatile @Nullable Confirmation confirmation;
  private volatile boolean closed;

  /**
   * Creates this store's instance.
   *
   * @param stores the stores that this process knows
   * @param store this store
   * @param engine its engine
   * @param traffic load statistics of its regions
   */
  public PlacementService(Environment environment, PlacementOptions options, Topology topology, KnownStores stores,
      Store store, StorageEngine engine, RegionLoadStats traffic) {
    this.environment = environment;
    this.options = options;
    this.stores = stores;
    this.store = store;
    regions = store.regionAccess();
    disk = store.diskMonitor();
    leaders = store.leaders();
    safePoint = store.safePoint();
    feedHistory = store.feedHistory();
    StoreIdentities identities = store.identities();
    storeId = identities.own().getStoreId();
    reports = new StoreReporter(identities, topology, store.catalog(), store::isUnwritable, disk, traffic, feedHistory);
    registry = new StoreRegistry(environment.io(), engine, regions, identities, stores, store::identify);
  }

  /**
   * Starts to send reports, and to accept them if this store leads.
   *
   * @param feeds the feeds of the cluster
   */
  public void start(Router router, Oracle oracle, Feeds feeds) {
    disk.measure();
    synchronized (this) {
      clusterClients = new ClusterClients(router, oracle, feeds);
      // Apart from the reports, which must go on while the disk hangs.
      if (!closed && measurements == null) {
        measurements = PeriodicTask.start(environment, "disk measurement", options.report(), disk::measure);
      }
    }
    sendReport(router);
  }

  /** Returns true if a request is for the placement service. */
  public static boolean isFor(Request request) {
    return request.hasClientReport() || request.hasStoreReport() || request.hasPlacementStatus()
        || request.hasChangeStore();
  }

  @Override
  public CompletionStage<Response> handle(Request request) {
    RegionAccess.Leadership recent = isRoutine(request) ? recentLeadership(request) : null;
    var leadership = recent == null ? confirmLeadership(request) : CompletableFuture.completedFuture(recent);
    return leadership.thenCompose(lead -> {
      if (!RegionRange.of(lead.region()).contains(PlacementKey.bytes())) {
        throw RegionErrors.keyNotInRegion(lead.region());
      }
      PlacementTerm duty = activeTerm(lead.region().getId(), lead.term());
      return registry.refresh().thenCompose(list -> request.hasChangeStore()
          ? changeStore(lead, duty, request.getChangeStore())
          : CompletableFuture.completedFuture(handleActive(lead, request, duty, recent == null)));
    });
  }

  private synchronized boolean isRoutine(Request request) {
    return request.hasStoreReport() && request.getStoreReport().getRegionsCount() == 0 && activeTerm != null
        && !activeTerm.safePoint.isDue();
  }

  private CompletionStage<RegionAccess.Leadership> confirmLeadership(Request request) {
    long began = environment.clock().nanos();
    return regions.confirmLeadership(request.getContext()).thenApply(lead -> {
      confirmation = new Confirmation(lead.region().getId(), lead.term(), began);
      return lead;
    });
  }

  /**
   * Returns the leadership if a majority has confirmed it lately, otherwise null. A confirmation wakes the region, and
   * the reports of all stores would keep it awake.
   */
  private RegionAccess.@Nullable Leadership recentLeadership(Request request) {
    RegionAccess.Leadership lead = regions.knownLeadership(request.getContext());
    Confirmation last = confirmation;
    return lead != null && last != null && last.region == lead.region().getId() && last.term == lead.term()
        && environment.clock().nanos() - last.nanos < CONFIRMED_REPORTS * options.report().toNanos() ? lead : null;
  }

  private CompletionStage<Response> changeStore(RegionAccess.Leadership lead, PlacementTerm duty, ChangeStore change) {
    CompletionStage<?> done = change.getLeaders() == Leaders.LEADERS_NOT_SET
        ? changeState(lead, duty, change)
        : registry.setLeaders(lead, change.getLeaders());
    return done.thenApply(changed -> Response.newBuilder().setChangeStore(Done.getDefaultInstance()).build());
  }

  private CompletionStage<?> changeState(RegionAccess.Leadership lead, PlacementTerm duty, ChangeStore change) {
    long id = change.getStoreId();
    return registry.change(lead, () -> {
      StoreMember known = stores.find(id);
      if (known == null) {
        throw RegionErrors
            .invalid("there is no store " + id + "; there are " + stores.ids() + ". A new store joins when "
                + "it is started with a new id, an empty directory, and --join-as or a config file that lists it");
      }
      if (known.getState() == change.getState()) return null;
      if (known.getState() == StoreMember.State.REMOVED) {
        throw RegionErrors.invalid("store " + id + " was removed, and its id is not used again; start the store with a "
            + "new one and an empty directory");
      }
      String obstacle = switch (change.getState()) {
        case DRAINING -> duty.scheduler.drainObstacle(id);
        case REMOVED -> duty.scheduler.removalObstacle(known);
        default -> null;
      };
      if (obstacle != null) throw RegionErrors.invalid(obstacle);
      return known.toBuilder().setState(change.getState()).build();
    });
  }

  private synchronized PlacementTerm activeTerm(long region, long term) {
    ClusterClients available = clusterClients;
    if (available == null) throw RegionErrors.busy("store " + storeId + " is starting");
    PlacementTerm known = activeTerm;
    if (known != null && known.region == region && known.term == term) return known;
    var register = new RaftRegister(available.router, PlacementKey.SAFE_POINT);
    var feeds = new FeedRetention(available.feeds, environment.events(), options.feedHistory());
    var keeper = new SafePointManager(environment.clock(), available.oracle, register,
        new LockGarbageCollector(available.router, available.oracle), feeds, options);
    var started = new PlacementTerm(region, term, environment.random().getAsLong() | 1, keeper, feeds,
        new OperatorScheduler(environment, options, available.router, stores, leaders::together));
    activeTerm = started;
    return started;
  }

  /** @param confirmed true if the leadership was confirmed for this request */
  private Response handleActive(RegionAccess.Leadership lead, Request request, PlacementTerm duty, boolean confirmed) {
    return switch (request.getCommandCase()) {
      case CLIENT_REPORT -> {
        duty.safePoint.onReport(request.getClientReport());
        yield Response.newBuilder().setClientReport(ClientReportResult.getDefaultInstance()).build();
      }
      case STORE_REPORT -> {
        StoreReport report = request.getStoreReport();
        var result = StoreReportResult.newBuilder().setStores(stores.list()).setLeaders(leaders.decide());
        registry.onReport(lead, report);
        if (registry.accepts(report)) {
          duty.feeds.raiseFloor(report.getFeedFloor());
          duty.feeds.describe(result);
          duty.safePoint.onReport(report);
          duty.scheduler.onReport(report);
          duty.scheduler.compareDisks(report, result);
          duty.scheduler.describeLeftovers(report, result);
          result.setTakesReads(leaders.together() && report.getStoreId() != storeId && disk.keepsUp());
          // A deposed leader lacks the reports of clients. Regions without a leader would be searched one by one.
          if (confirmed && !duty.scheduler.isLearning()) duty.safePoint.tick();
          result.setSafePoint(duty.safePoint.publishedSafePoint()).setDuty(duty.id);
        }
        yield Response.newBuilder().setStoreReport(result).build();
      }
      case PLACEMENT_STATUS -> {
        var status = PlacementStatus.newBuilder().setStoreId(storeId).setSafePoint(duty.safePoint.publishedSafePoint())
            .setClients(duty.safePoint.clients()).setLeadersTogether(leaders.together());
        duty.scheduler.describe(request.getPlacementStatus(), status);
        yield Response.newBuilder().setPlacementStatus(status).build();
      }
      default -> throw RegionErrors.invalid("placement does not support " + request.getCommandCase());
    };
  }

  private void sendReport(Router router) {
    if (closed) return;
    StoreReport report = reports.createReport();
    router.send(PlacementKey.bytes(), Request.newBuilder().setStoreReport(report)).thenCompose(response -> {
      stores.update(response.getStoreReport().getStores());
      leaders.follow(response.getStoreReport().getLeaders());
      reports.onAcknowledged(report, response.getStoreReport());
      response.getStoreReport().getSuccessorsMap().keySet().forEach(store::checkMembership);
      reportDrained(response.getStoreReport().getDrainedList());
      if (response.getStoreReport().hasFeedPosition()) {
        feedHistory.update(response.getStoreReport().getFeedPosition(), response.getStoreReport().getEndedFeeds());
      }
      return safePoint.raise(response.getStoreReport().getSafePoint());
    }).whenComplete(environment.failStop().guard("the report to placement", (done, error) -> {
      if (error != null) {
        LOG.debug("the report of store {} to placement failed", storeId, error);
        reports.onFailed(report);
      }
      scheduleReport(router);
    }));
  }

  private void reportDrained(List<Long> named) {
    // A new leader of placement names none at first.
    var now = new ArrayList<>(drained);
    now.removeIf(id -> !(stores.find(id) instanceof StoreMember each && each.getState() == StoreMember.State.DRAINING));
    for (long id : named) {
      if (now.contains(id)) continue;
      now.add(id);
      environment.events().report(EventLog.Level.INFO, "store-drained",
          "store " + id + " has no replicas left; `store remove --store " + id + "` retires it");
    }
    drained = now;
  }

  /** Sends the next report after the interval, or soon after there is news. */
  private void scheduleReport(Router router) {
    if (closed) return;
    var sent = new AtomicBoolean();
    Runnable send = () -> {
      if (!sent.getAndSet(true)) sendReport(router);
    };
    environment.timer().schedule(options.report(), send);
    reports.news().thenRun(() -> {
      if (!closed) environment.timer().schedule(options.earlyReport(), send);
    });
  }

  /** Returns this store's safe point and, if placement is active here, its state. */
  public Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    long current = safePoint.get();
    stats.put("safe_point", current);
    if (current != 0) {
      stats.put("safe_point_age_millis", environment.clock().millis() - Timestamp.physicalMillis(current));
    }
    PlacementTerm known;
    synchronized (this) {
      known = activeTerm;
    }
    stats.put("on_duty", known != null && known.scheduler.isActive());
    if (known != null && known.scheduler.isActive()) {
      stats.put("clients", known.safePoint.clients());
      stats.putAll(known.scheduler.stats());
    }
    return stats;
  }

  /** Stops sending reports. */
  @Override
  public synchronized void close() {
    closed = true;
    if (measurements != null) measurements.close();
  }
}
