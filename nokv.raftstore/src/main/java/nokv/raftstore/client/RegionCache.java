package nokv.raftstore.client;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import org.jspecify.annotations.Nullable;

/** Cache of regions by start key. Cached regions never overlap; unknown ranges are gaps. Thread-safe. */
final class RegionCache {
  private final TreeMap<byte[], Route> routes = new TreeMap<>(Arrays::compareUnsigned);

  synchronized @Nullable Route find(byte[] key) {
    var below = routes.floorEntry(key);
    return below != null && below.getValue().contains(key) ? below.getValue() : null;
  }

  /** Returns the last known region that begins below a key; null stands for the end of all keys. */
  synchronized @Nullable Route lastBelow(byte @Nullable [] key) {
    var below = key == null ? routes.lastEntry() : routes.lowerEntry(key);
    return below == null ? null : below.getValue();
  }

  /**
   * Adds a region and removes the regions it overlaps, unless one of them is newer. If no leader is given, the known
   * leader of the same region is kept as long as it still has a peer.
   *
   * @return true if the cache has changed
   */
  synchronized boolean update(Region region, @Nullable Peer leader) {
    var route = new Route(region, leader);
    var overlapped = overlapping(route);
    for (var old : overlapped) {
      if (old.region.getId() != region.getId()) {
        if (route.isOlderThan(old)) return false;
        continue;
      }
      if (!old.isOlderThan(route)) {
        if (!route.isOlderThan(old) && leader != null) old.setLeader(leader);
        return false;
      }
      var known = old.leader();
      if (leader == null && known != null) {
        var still = route.peerOn(known.getStoreId());
        if (still != null) route.setLeader(still);
      }
    }
    for (var old : overlapped) routes.remove(old.start);
    routes.put(route.start, route);
    return true;
  }

  /** Adds a region in place of those it overlaps, even newer ones, unless a key's route has changed meanwhile. */
  synchronized void replace(byte[] key, @Nullable Route known, Route reported) {
    if (!Objects.equals(find(key), known) || known != null && known.region.equals(reported.region)) return;
    for (var old : overlapping(reported)) routes.remove(old.start);
    routes.put(reported.start, reported);
  }

  /** Returns the known regions that overlap a range, in order. */
  synchronized List<Route> overlapping(ByteString start, ByteString end) {
    return overlapping(new Route(Region.newBuilder().setStartKey(start).setEndKey(end).build(), null));
  }

  private List<Route> overlapping(Route route) {
    var overlapping = new ArrayList<Route>();
    var from = routes.floorKey(route.start);
    for (var each : (from == null ? routes : routes.tailMap(from, true)).values()) {
      if (!route.isBelowEnd(each.start)) break;
      if (each.overlaps(route)) overlapping.add(each);
    }
    return overlapping;
  }

  /** Removes a region, unless a newer one has replaced it meanwhile. */
  synchronized void remove(Route route) {
    routes.remove(route.start, route);
  }

  synchronized int size() {
    return routes.size();
  }
}
