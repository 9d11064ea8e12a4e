package nokv.raftstore;

import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.raftstore.health.DiskMonitor;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.proto.StoreStatus;

/** Derives the progress of copies between stores from the status of all stores. */
final class RebuildProgress {
  private RebuildProgress() {}

  /**
   * Returns what a store has received and still expects; empty if it is receiving nothing.
   *
   * @param needsAll true if the cluster has no more stores than a region has replicas. Otherwise only regions count
   *     that placement has already given to the store
   */
  static Map<String, Object> describe(StoreStatus store, Collection<StoreStatus> all, boolean needsAll) {
    SnapshotReport report = store.getSnapshots();
    if (report.getReceivedBytes() == 0) return Map.of();
    var missing = new HashMap<Long, Long>();
    for (StoreStatus other : all) {
      for (RegionStatus status : other.getRegionsList()) {
        if (needsAll || isOnStore(status.getRegion(), store.getStoreId())) {
          missing.merge(status.getRegion().getId(), status.getApproximateBytes(), Math::max);
        }
      }
    }
    store.getRegionsList().forEach(status -> missing.remove(status.getRegion().getId()));
    report.getTransfersList().forEach(each -> missing.put(each.getRegion().getId(), each.getRemainingBytes()));
    if (missing.isEmpty()) return Map.of();
    long remaining = missing.values().stream().mapToLong(Long::longValue).sum();
    var row = new LinkedHashMap<String, Object>();
    row.put("received_bytes", report.getReceivedBytes());
    row.put("remaining_bytes", remaining);
    if (report.getMillis() > 0) {
      row.put("remaining_millis", (long) ((double) remaining * report.getMillis() / report.getReceivedBytes()));
    }
    return row;
  }

  /** Returns the disk space of a store's regions that transfers under way have copied to other stores. */
  static long copiedBytes(long from, Collection<StoreStatus> all) {
    return all.stream().filter(store -> store.getStoreId() != from)
        .flatMap(store -> store.getSnapshots().getTransfersList().stream())
        .filter(transfer -> isOnStore(transfer.getRegion(), from))
        .mapToLong(DiskMonitor::stagedBytes).sum();
  }

  static boolean isOnStore(Region region, long store) {
    return region.getPeersList().stream().anyMatch(peer -> peer.getStoreId() == store);
  }
}
