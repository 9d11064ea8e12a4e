package nokv.raftstore.placement;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import nokv.raftstore.placement.ClusterView.State;
import nokv.raftstore.placement.ClusterView.StoreView;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.rank.Rank;

/** The stores of a {@link ClusterView} by id. An unknown store is treated like a lost one. */
final class StoreIndex {
  private static final StoreView UNKNOWN = new StoreView(0, State.GONE, 0, "", false, DiskReport.getDefaultInstance());

  private final Map<Long, StoreView> stores = new HashMap<>();
  private final Set<String> targetZones = new HashSet<>();

  StoreIndex(List<StoreView> views) {
    for (StoreView store : views) stores.put(store.id(), store);
    for (StoreView store : views) if (isTarget(store.id())) targetZones.add(store.zone());
  }

  private StoreView find(long store) {
    return stores.getOrDefault(store, UNKNOWN);
  }

  boolean isUp(long store) {
    return find(store).isUp();
  }

  boolean isUnwritable(long store) {
    return find(store).state() == State.UNWRITABLE;
  }

  Rank rank(long store) {
    return isUnwritable(store) ? Rank.CANNOT_WRITE : Rank.decode(disk(store).getRank());
  }

  boolean isDraining(long store) {
    return find(store).draining();
  }

  /** Returns true if the store may receive peers and leaders. */
  boolean isTarget(long store) {
    return find(store).state() == State.STEADY && !isDraining(store);
  }

  boolean keepsPeers(long store) {
    return find(store).keepsPeers();
  }

  DiskReport disk(long store) {
    return find(store).disk();
  }

  String zone(long store) {
    return find(store).zone();
  }

  /** Returns the number of the region's peers in the store's zone, without one on the store itself. */
  long peersInZone(Region region, long store) {
    return peersInZone(region, zone(store), store);
  }

  private long peersInZone(Region region, String zone, long without) {
    if (zone.isEmpty()) return 0;
    long count = 0;
    for (Peer peer : region.getPeersList()) {
      StoreView other = find(peer.getStoreId());
      if (other.id() != without && other.keepsPeers() && other.zone().equals(zone)) count++;
    }
    return count;
  }

  /** Returns true if a store that may receive peers shares its zone with no peer of the region. */
  boolean hasTargetApartFrom(Region region) {
    return targetZones.stream().anyMatch(zone -> peersInZone(region, zone, UNKNOWN.id()) == 0);
  }

  /** Returns true if more peers of the region would share a zone after the move of one of them. */
  boolean sharesMoreAfterMove(Region region, long from, String toZone) {
    return peersInZone(region, toZone, from) > peersInZone(region, from);
  }
}
