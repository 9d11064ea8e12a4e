package nokv.raftstore.placement;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.raftstore.placement.ClusterView.Totals;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import org.jspecify.annotations.Nullable;

/**
 * The regions that the stores have reported, by id and by key, and their totals for each store. The regions never
 * overlap. Not thread-safe.
 */
final class RegionMap {
  private static final Comparator<ByteString> ORDER = ByteString.unsignedLexicographicalComparator();

  private final Map<Long, RegionStatus> byId = new HashMap<>();
  private final TreeMap<ByteString, RegionStatus> byStart = new TreeMap<>(ORDER);
  private final Map<Long, Totals> totals = new HashMap<>();
  /** Number of regions that begin where another one ends. */
  private int joints;

  /** Adds or replaces a region, unless a newer one is known for its keys. Returns true if it was taken. */
  boolean update(RegionStatus status) {
    Region region = status.getRegion();
    RegionStatus known = byId.get(region.getId());
    if (known != null && isOlder(status, known)) return false;
    var replaced = new ArrayList<RegionStatus>();
    for (RegionStatus other : from(region.getStartKey())) {
      if (!startsBeforeEnd(other.getRegion(), region)) break;
      if (other.getRegion().getEpoch().getVersion() > region.getEpoch().getVersion()) return false;
      replaced.add(other);
    }
    // An older region that overlaps was merged, or its own leader will report it again.
    replaced.forEach(this::remove);
    if (byId.get(region.getId()) instanceof RegionStatus elsewhere) remove(elsewhere);
    byId.put(region.getId(), status);
    byStart.put(region.getStartKey(), status);
    count(status, 1);
    return true;
  }

  private void remove(RegionStatus status) {
    byId.remove(status.getRegion().getId());
    byStart.remove(status.getRegion().getStartKey());
    count(status, -1);
  }

  private void count(RegionStatus status, int sign) {
    joints += sign * neighbours(status.getRegion()).size();
    Totals.add(totals, status, sign);
  }

  private static boolean isOlder(RegionStatus status, RegionStatus known) {
    var epoch = status.getRegion().getEpoch();
    var other = known.getRegion().getEpoch();
    if (epoch.getVersion() != other.getVersion()) return epoch.getVersion() < other.getVersion();
    if (epoch.getConfVersion() != other.getConfVersion()) return epoch.getConfVersion() < other.getConfVersion();
    return status.getTerm() < known.getTerm();
  }

  private static boolean startsBeforeEnd(Region a, Region b) {
    return b.getEndKey().isEmpty() || ORDER.compare(a.getStartKey(), b.getEndKey()) < 0;
  }

  @Nullable
  RegionStatus find(long id) {
    return byId.get(id);
  }

  /** Returns the region that contains a key and those after it, in the order of their keys. A view. */
  Collection<RegionStatus> from(ByteString key) {
    var floor = byStart.floorEntry(key);
    ByteString end = floor == null ? key : floor.getValue().getRegion().getEndKey();
    boolean contains = floor != null && (end.isEmpty() || ORDER.compare(key, end) < 0);
    return byStart.tailMap(floor != null && contains ? floor.getKey() : key, true).values();
  }

  /** Returns the known regions that touch a region. */
  List<RegionStatus> neighbours(Region region) {
    var found = new ArrayList<RegionStatus>(2);
    var lower = byStart.lowerEntry(region.getStartKey());
    if (lower != null && lower.getValue().getRegion().getEndKey().equals(region.getStartKey())) {
      found.add(lower.getValue());
    }
    RegionStatus higher = region.getEndKey().isEmpty() ? null : byStart.get(region.getEndKey());
    if (higher != null) found.add(higher);
    return found;
  }

  int size() {
    return byId.size();
  }

  /** Returns a copy of the totals, by store id. */
  Map<Long, Totals> totals() {
    return Map.copyOf(totals);
  }

  /** Returns true if the regions cover all keys. */
  boolean isComplete() {
    return joints == size() - 1 && byStart.firstKey().isEmpty()
        && byStart.lastEntry().getValue().getRegion().getEndKey().isEmpty();
  }
}
