package nokv.raftstore.store.peer;

import java.util.Arrays;
import nokv.raftstore.proto.Region;

/**
 * The first key of a region, which never changes, as the key of a sorted map. During a merge or a split, two regions
 * may have the same.
 */
public record RegionStart(byte[] key, long region) implements Comparable<RegionStart> {
  public static RegionStart of(Region region) {
    return new RegionStart(region.getStartKey().toByteArray(), region.getId());
  }

  /** Returns a bound that follows all regions that begin at a key. */
  public static RegionStart after(byte[] key) {
    return new RegionStart(key, Long.MAX_VALUE);
  }

  @Override
  public int compareTo(RegionStart other) {
    int order = Arrays.compareUnsigned(key, other.key);
    return order != 0 ? order : Long.compare(region, other.region);
  }
}
