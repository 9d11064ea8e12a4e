package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import nokv.raftstore.log.LogBatch;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.region.RegionState;
import org.jspecify.annotations.Nullable;

/**
 * Tombstones of regions that had a peer on this store and were removed from it or merged into a neighbour. They prevent
 * late messages from creating a new peer. A region's log is removed once its tombstone is durable. Used by the store
 * loop only.
 */
public final class RegionTombstones {
  /** Tombstone of a merged region. The batch that contains it is applied to the engine, but not in the engine's log. */
  private record UnflushedTombstone(RegionState tombstone, long sequence) {}

  private final RaftLogs logs;
  private final Map<Long, RegionState> tombstones = new HashMap<>();
  /** Ids of the regions with a durable tombstone whose logs may still exist. */
  private final Set<Long> withLogs = new TreeSet<>();
  private final Map<Long, UnflushedTombstone> unflushed = new HashMap<>();
  /** Tombstones that have made way for a new peer. If that peer is dropped while empty, the old one must not return. */
  private final Map<Long, RegionState> released = new HashMap<>();
  /** Regions whose keys are being erased, or written by the resumed installation of a snapshot. */
  private final List<Region> erasingRegions = new ArrayList<>();
  /** Regions that have stopped on this store until the next start. */
  private final List<Region> brokenRegions = new ArrayList<>();

  RegionTombstones(RaftLogs logs) {
    this.logs = logs;
  }

  /** Adds a durable tombstone. */
  void add(RegionState tombstone) {
    tombstones.put(tombstone.region().getId(), tombstone);
    withLogs.add(tombstone.region().getId());
    RegionState older = released.remove(tombstone.region().getId());
    assert older == null || tombstone.region().hasMerge()
        || tombstone.region().getEpoch().getConfVersion() > older.region().getEpoch().getConfVersion()
        : "a tombstone rejects all messages that the one before it has rejected";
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

  /**
   * Returns true if this store may have a new peer of the region, and drops the tombstone then. This happens when a
   * peer was removed and another one is added later.
   *
   * @param peer the id of the addressed peer. The removed peer's id marks a late message, because ids are never reused
   * @param confVersion the conf version of the sender
   */
  boolean releaseForNewPeer(long region, long peer, long confVersion) {
    RegionState tombstone = find(region);
    if (tombstone == null) return !(released.get(region) instanceof RegionState old && isLate(old, peer, confVersion));
    if (isLate(tombstone, peer, confVersion) || tombstone.region().hasMerge() || logs.region(region).hasState()) {
      return false;
    }
    released.put(region, tombstone);
    tombstones.remove(region);
    withLogs.remove(region);
    // A region that was split off and removed before it wrote any state still has its initial log.
    logs.forget(region);
    return true;
  }

  private static boolean isLate(RegionState tombstone, long peer, long confVersion) {
    return peer == tombstone.peerId() || confVersion <= tombstone.region().getEpoch().getConfVersion();
  }

  /** Returns true if a key belongs to a region that has stopped until the next start. */
  public boolean isBrokenAt(byte[] key) {
    return brokenRegions.stream().anyMatch(each -> RegionState.range(each).contains(key));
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
