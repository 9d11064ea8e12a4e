package nokv.raftstore.store.peer;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import nokv.raftstore.log.LogBatch;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.region.RegionState;
import org.jspecify.annotations.Nullable;

/**
 * The last peer that has ended on this store, for each region that it has left or that was merged into a neighbour. The
 * ids of a region's peers rise ({@link Membership}), so that one id keeps all earlier peers from returning. A region's
 * log is removed once its tombstone is durable. Used by the store loop only.
 */
public final class RegionTombstones {
  /** Tombstone of a merged region. The batch that contains it is applied to the engine, but not in the engine's log. */
  private record UnflushedTombstone(RegionState tombstone, long sequence) {}

  private final RaftLogs logs;
  private final Map<Long, RegionState> tombstones = new HashMap<>();
  /** Ids of the regions with a durable tombstone whose logs may still exist. */
  private final Set<Long> withLogs = new TreeSet<>();
  private final Map<Long, UnflushedTombstone> unflushed = new HashMap<>();
  /** Regions whose keys are being erased, or written by the resumed installation of a snapshot. */
  private final List<Region> erasingRegions = new ArrayList<>();
  /** Regions that have stopped on this store until the next start. */
  private final List<Region> brokenRegions = new ArrayList<>();

  RegionTombstones(RaftLogs logs) {
    this.logs = logs;
  }

  /** Adds a durable tombstone. */
  void add(RegionState tombstone) {
    RegionState older = tombstones.put(tombstone.region().getId(), tombstone);
    assert older == null || lastRefusedId(older) <= lastRefusedId(tombstone) : "a tombstone only rises";
    withLogs.add(tombstone.region().getId());
  }

  /**
   * Adds a tombstone that becomes durable when the engine has flushed everything up to {@code sequence}. Until then,
   * the region's log is the only record of its last entries.
   */
  void addUnflushed(RegionState tombstone, long sequence) {
    unflushed.put(tombstone.region().getId(), new UnflushedTombstone(tombstone, sequence));
  }

  void flushed(long sequence) {
    unflushed.values().removeIf(each -> {
      if (each.sequence > sequence) return false;
      add(each.tombstone);
      return true;
    });
  }

  public boolean isUnflushed() {
    return !unflushed.isEmpty();
  }

  void startErasing(Region region) {
    erasingRegions.add(region);
  }

  void finishErasing(Region region) {
    erasingRegions.remove(region);
  }

  void addBroken(Region region) {
    brokenRegions.add(region);
  }

  public @Nullable RegionState find(long region) {
    UnflushedTombstone taken = unflushed.get(region);
    return taken != null ? taken.tombstone : tombstones.get(region);
  }

  /** Returns true if a peer has ended on this store, or is older than one that has, or its region was merged. */
  boolean refuses(long region, long peerId) {
    return find(region) instanceof RegionState tombstone && peerId <= lastRefusedId(tombstone);
  }

  private static long lastRefusedId(RegionState tombstone) {
    return tombstone.region().hasMerge() ? Long.MAX_VALUE : tombstone.peerId();
  }

  /** Lets a new peer have the log of a region. Returns false until that of the ended peer is removed. */
  boolean releaseLog(long region) {
    if (!withLogs.contains(region)) return true;
    if (logs.region(region).hasState()) return false;
    withLogs.remove(region);
    // A region that was split off and removed before it wrote any state still has its initial log.
    logs.forget(region);
    return true;
  }

  /** Returns true if a region that ends at a key has no running peer now, but may have one later. */
  boolean hasUnsettledRegionBefore(ByteString key) {
    return Stream.concat(erasingRegions.stream(), brokenRegions.stream())
        .anyMatch(each -> each.getEndKey().equals(key));
  }

  /**
   * Returns true if no region that has ended here contains keys of {@code region} or is still being erased from its
   * range.
   */
  boolean isRangeFree(Region region) {
    return erasingRegions.stream().noneMatch(each -> RegionState.overlap(each, region))
        && brokenRegions.stream().noneMatch(each -> RegionState.overlap(each, region));
  }

  /**
   * Removes the logs of regions whose tombstones are durable.
   *
   * @param isWritten true for a log whose last steps still wait, as after a full disk
   */
  public void removeLogs(LogBatch batch, Predicate<RegionLog> isWritten) {
    withLogs.removeIf(region -> {
      RegionLog log = logs.region(region);
      assert tombstones.containsKey(region) : "a log is removed only when its tombstone is durable";
      if (isWritten.test(log)) return false;
      if (log.hasState()) batch.remove(log);
      else logs.forget(region);
      return !log.hasState();
    });
  }
}
