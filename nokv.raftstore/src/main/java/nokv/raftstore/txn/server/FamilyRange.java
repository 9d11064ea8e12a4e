package nokv.raftstore.txn.server;

import java.util.Arrays;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.store.history.RecentWrites;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * A key range of one column family, or of all.
 *
 * @param end exclusive; null = unbounded
 */
public record FamilyRange(int family, byte[] start, byte @Nullable [] end) {
  static final int EVERY_FAMILY = RecentWrites.EVERY_FAMILY;
  static final FamilyRange ALL = new FamilyRange(EVERY_FAMILY, new byte[0], null);

  boolean counts(RegionOrderedKey inside, boolean headsOnly) {
    return includesFamily(inside.family()) && !(headsOnly && KeyGroups.endOfTail(inside.key()) != null);
  }

  boolean includesFamily(int other) {
    return family == other || family == EVERY_FAMILY;
  }

  boolean contains(RegionOrderedKey key) {
    return key.family() == family && Arrays.compareUnsigned(key.key(), start) >= 0
        && (end == null || Arrays.compareUnsigned(key.key(), end) < 0);
  }

  boolean overlaps(FamilyRange other) {
    return (includesFamily(other.family) || other.includesFamily(family))
        && (end == null || Arrays.compareUnsigned(other.start, end) < 0)
        && (other.end == null || Arrays.compareUnsigned(start, other.end) < 0);
  }
}
