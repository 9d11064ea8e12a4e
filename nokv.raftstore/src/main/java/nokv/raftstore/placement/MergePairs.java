package nokv.raftstore.placement;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import org.jspecify.annotations.Nullable;

/**
 * The neighbours that should be merged: both are small, and a store has chosen the key between them. A key of a config
 * file or of an operator stays, and so does one whose origin was not recorded.
 */
final class MergePairs {
  private final Map<Long, RegionStatus> targets = new HashMap<>();
  private final Map<Long, RegionStatus> sources = new HashMap<>();

  MergePairs(List<RegionStatus> regions) {
    var smallByEnd = new HashMap<ByteString, RegionStatus>();
    for (RegionStatus status : regions) if (status.getSmall()) smallByEnd.put(status.getRegion().getEndKey(), status);
    for (RegionStatus source : regions) {
      Region region = source.getRegion();
      if (!source.getSmall() || region.getAutomaticId() != region.getId()) continue;
      RegionStatus target = smallByEnd.get(region.getStartKey());
      if (target == null) continue;
      targets.put(region.getId(), target);
      sources.put(target.getRegion().getId(), source);
    }
  }

  /** Returns the region before this one if that should take it in, otherwise null. */
  @Nullable
  RegionStatus targetOf(RegionStatus source) {
    return targets.get(source.getRegion().getId());
  }

  /** Returns the region after this one if this one should take it in, otherwise null. */
  @Nullable
  RegionStatus sourceOf(RegionStatus target) {
    return sources.get(target.getRegion().getId());
  }

  boolean contains(RegionStatus status) {
    return targetOf(status) != null || sourceOf(status) != null;
  }
}
