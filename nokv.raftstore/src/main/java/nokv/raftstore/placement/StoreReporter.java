package nokv.raftstore.placement;

import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import nokv.raftstore.health.DiskMonitor;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.proto.StoreReportResult;
import nokv.raftstore.store.report.RegionCatalog;
import nokv.raftstore.store.history.FeedHistory;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.txn.server.RegionLoadStats;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * Creates a store's reports. Each contains the regions led by the store that have changed since the last acknowledged
 * report. Thread-safe.
 */
final class StoreReporter {
  /** Maximum number of regions per report. The others follow in the next one. */
  private static final int MAX_REGIONS = 2048;
  /** Number of regions that a report has placement compare with its own view. */
  private static final int COMPARED_REGIONS = 64;
  /** Sizes are rounded down to this unit, so that slow growth does not count as a change. */
  private static final long SIZE_STEP = 1 << 20;
  /** A region of a few such units gets finer ones, or stores with equal data would seem uneven. */
  private static final int LEAST_STEPS = 8;

  private final StoreIdentities identities;
  private final long storeId;
  /** The store as its config file describes it. */
  private final StoreMember member;
  private final RegionCatalog catalog;
  private final BooleanSupplier unwritable;
  private final DiskMonitor disk;
  private final RegionLoadStats traffic;
  private final FeedHistory feedHistory;
  /** The led regions that may differ from what placement knows. */
  private final Set<Long> changed = ConcurrentHashMap.newKeySet();
  private volatile CompletableFuture<@Nullable Void> news = new CompletableFuture<>();
  private long placementTermId;
  /** The id after which the next report continues the comparison. */
  private long lastCompared;

  StoreReporter(StoreIdentities identities, Topology config, RegionCatalog catalog, BooleanSupplier unwritable,
      DiskMonitor disk, RegionLoadStats traffic, FeedHistory feedHistory) {
    this.identities = identities;
    storeId = identities.own().getStoreId();
    Topology.Store own = config.stores().stream().filter(each -> each.storeId() == storeId).findFirst().orElseThrow();
    member = StoreMember.newBuilder().setStoreId(storeId).setAddr(own.addr()).setZone(own.zone()).build();
    this.catalog = catalog;
    this.unwritable = unwritable;
    this.disk = disk;
    this.traffic = traffic;
    this.feedHistory = feedHistory;
    catalog.listen(this::onChanged);
  }

  private void onChanged(long id, @Nullable RegionStatus before, @Nullable RegionStatus now) {
    if (now == null || !catalog.leads(now) || (before != null && rounded(before).equals(rounded(now)))) return;
    changed.add(id);
    if (before == null || !catalog.leads(before) || !before.getRegion().getEpoch().equals(now.getRegion().getEpoch())) {
      news.complete(null);
    }
  }

  private static RegionStatus rounded(RegionStatus status) {
    long bytes = status.getApproximateBytes();
    long step = bytes < SIZE_STEP ? SIZE_STEP : Math.min(SIZE_STEP, Long.highestOneBit(bytes) / LEAST_STEPS);
    return status.toBuilder().setApproximateBytes(bytes / step * step).build();
  }

  /**
   * Completes when something has happened since the last report that placement may be waiting for: a new leader, other
   * bounds or other peers. May complete on the store loop.
   */
  CompletionStage<@Nullable Void> news() {
    return news;
  }

  synchronized StoreReport createReport() {
    news = new CompletableFuture<>();
    var report = StoreReport.newBuilder().setStoreId(storeId).setDuty(placementTermId)
        .setUnwritable(unwritable.getAsBoolean()).setMember(member).setIdentity(identities.own());
    for (Iterator<Long> ids = changed.iterator(); ids.hasNext() && report.getRegionsCount() < MAX_REGIONS;) {
      long id = ids.next();
      ids.remove();
      RegionStatus status = catalog.find(id);
      if (status != null && catalog.leads(status)) report.addRegions(rounded(status));
    }
    addFollowed(report);
    disk.describe(report);
    return report.setWrites(traffic.writes()).setFeedFloor(feedHistory.floor()).build();
  }

  /** No leader writes to a peer that it has removed, so one that has missed its removal would keep its data. */
  private void addFollowed(StoreReport.Builder report) {
    List<RegionStatus> next = catalog.after(lastCompared, COMPARED_REGIONS);
    lastCompared = next.size() < COMPARED_REGIONS ? 0 : next.getLast().getRegion().getId();
    for (RegionStatus status : next) {
      Region region = status.getRegion();
      report.addFollowed(
          Region.newBuilder().setId(region.getId()).setStartKey(region.getStartKey()).setEpoch(region.getEpoch()));
    }
  }

  synchronized void onAcknowledged(StoreReport report, StoreReportResult result) {
    disk.compareWith(result.hasTypicalReads() ? result.getTypicalReads() : null);
    disk.onPrimaryAnswer(result.getTakesReads());
    if (result.getProbeBytes() > 0) disk.probe(result.getProbeBytes());
    boolean newTerm = result.getDuty() != placementTermId;
    placementTermId = result.getDuty();
    if (newTerm) {
      for (RegionStatus status : catalog.after(0, Integer.MAX_VALUE)) {
        if (catalog.leads(status)) changed.add(status.getRegion().getId());
      }
    }
    if (newTerm || report.getRegionsCount() == MAX_REGIONS) news.complete(null);
  }

  void onFailed(StoreReport report) {
    disk.compareWith(null);
    for (RegionStatus status : report.getRegionsList()) changed.add(status.getRegion().getId());
  }
}
