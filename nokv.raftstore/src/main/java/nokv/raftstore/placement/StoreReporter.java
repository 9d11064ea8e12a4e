package nokv.raftstore.placement;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.proto.StoreReportResult;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.store.FeedHistory;
import nokv.raftstore.store.RequestHandler;
import nokv.raftstore.store.StoreIdentities;
import nokv.raftstore.txn.server.RegionLoadStats.Counts;
import nokv.raftstore.txn.server.RegionLoadStats;
import nokv.spi.Clock;
import nokv.spi.Topology;

/**
 * Creates a store's reports. Each contains the regions led by the store that have changed since the last acknowledged
 * report.
 */
final class StoreReporter {
  /** Maximum number of regions per report. The others follow in the next one. */
  private static final int MAX_REGIONS = 2048;
  /** Sizes are rounded down to this unit, so that slow growth does not count as a change. */
  private static final long SIZE_STEP = 1 << 20;

  private final StoreIdentities identities;
  private final long storeId;
  /** The store as its config file describes it. */
  private final StoreMember member;
  private final RequestHandler admin;
  private final RegionLoadStats traffic;
  private final FeedHistory feedHistory;
  private final Clock clock;
  private final Map<Long, RegionStatus> acknowledged = new HashMap<>();
  private final Map<Long, Counts> lastCounts = new HashMap<>();
  private long lastCountNanos;
  private long placementTermId;

  StoreReporter(StoreIdentities identities, Topology config, RequestHandler admin, RegionLoadStats traffic,
      FeedHistory feedHistory, Clock clock) {
    this.identities = identities;
    storeId = identities.own().getStoreId();
    Topology.Store own = config.stores().stream().filter(each -> each.storeId() == storeId).findFirst().orElseThrow();
    member = StoreMember.newBuilder().setStoreId(storeId).setAddr(own.addr()).setZone(own.zone()).build();
    this.admin = admin;
    this.traffic = traffic;
    this.feedHistory = feedHistory;
    this.clock = clock;
    lastCountNanos = clock.nanos();
  }

  CompletionStage<StoreReport> createReport() {
    return admin.handle(Request.newBuilder().setStoreStatus(StoreStatusRequest.getDefaultInstance()).build())
        .thenApply(Response::getStoreStatus).thenApply(this::buildReport);
  }

  private synchronized StoreReport buildReport(StoreStatus status) {
    long now = clock.nanos();
    double seconds = Math.max(0.001, (now - lastCountNanos) / 1e9);
    lastCountNanos = now;
    var report = StoreReport.newBuilder().setStoreId(storeId).setDuty(placementTermId)
        .setUnwritable(status.getUnwritable()).setMember(member).setIdentity(identities.own());
    var present = new HashSet<Long>();
    for (RegionStatus region : status.getRegionsList()) {
      present.add(region.getRegion().getId());
      RegionStatus stated = withRates(region, seconds);
      if (region.getLeader().getStoreId() != storeId) continue;
      RegionStatus before = acknowledged.get(region.getRegion().getId());
      boolean hasChanged = before == null || !before.equals(stated);
      if (hasChanged && report.getRegionsCount() < MAX_REGIONS) report.addRegions(stated);
    }
    retainRegions(present);
    return report.setWrites(traffic.writes()).setFeedFloor(feedHistory.floor()).build();
  }

  private RegionStatus withRates(RegionStatus region, double seconds) {
    long id = region.getRegion().getId();
    Counts now = traffic.counts(id);
    Counts before = lastCounts.put(id, now);
    if (before == null) before = now;
    return region.toBuilder().clearCommitted().clearApplied()
        .setApproximateBytes(region.getApproximateBytes() / SIZE_STEP * SIZE_STEP)
        .setReadsPerSecond(Math.round((now.reads() - before.reads()) / seconds))
        .setWritesPerSecond(Math.round((now.writes() - before.writes()) / seconds)).build();
  }

  private void retainRegions(Set<Long> present) {
    acknowledged.keySet().retainAll(present);
    lastCounts.keySet().retainAll(present);
    traffic.retainRegions(present);
  }

  synchronized void onAcknowledged(StoreReport report, StoreReportResult result) {
    if (result.getDuty() != placementTermId) acknowledged.clear();
    else for (RegionStatus region : report.getRegionsList()) acknowledged.put(region.getRegion().getId(), region);
    placementTermId = result.getDuty();
  }
}
