package nokv.raftstore.placement;

import java.util.HashMap;
import java.util.Map;
import nokv.raftstore.placement.ClusterView.StoreView;
import nokv.raftstore.placement.ClusterView.Totals;
import nokv.raftstore.proto.RegionStatus;

/*
 * How space is weighed
 *
 * A store's capacity is its data plus the free space of its disk, and its use is the size of its regions divided by
 * that. The size of the device would mislead if other files are on it. Stores that share a disk see the same free
 * space, so their uses are equal when their data are. The sizes of the regions change with a move at once, whereas the
 * disk follows only after a compaction.
 *
 * A store that reports no capacity is assumed to have the median of the others. It always has room and is never full;
 * the store itself refuses a snapshot that does not fit.
 */
/** The disk space of the stores during one round of decisions, as it will be after the operators. Not thread-safe. */
final class StoreSpace {
  /** The part of the capacity that a move leaves free, for compactions, logs and growth. */
  private static final double RESERVE = 0.15;
  /** The same for a missing replica, which is the greater risk. */
  private static final double REPAIR_RESERVE = 0.03;
  /** The use above which a store is full. No move reaches it. */
  private static final double FULL = 0.9;
  /** A difference is ignored if it is below this fraction of the greater use. */
  private static final double TOLERANCE = 0.05;
  /** A difference must also exceed a region this many times, so that an error in a size does not reverse its move. */
  private static final double LEAST_REGIONS = 1.5;
  /** A region without a reported size may have this much. */
  private static final long LEAST_BYTES = 1 << 20;

  /** One store, or the sum of a zone. */
  private static final class Disk {
    String zone = "";
    boolean reported;
    double capacity;
    long free;
    long bytes;
    /** The free space that no copy will take. */
    long room;
    int emptyPeers;
  }

  private final Map<Long, Disk> disks = new HashMap<>();
  private final Map<String, Disk> zones = new HashMap<>();
  private final long assumedCapacity;

  StoreSpace(ClusterView view) {
    long[] known = view.stores().stream().mapToLong(store -> store.disk().getCapacityBytes())
        .filter(bytes -> bytes > 0).sorted().toArray();
    assumedCapacity = known.length == 0 ? 1 : known[known.length / 2];
    for (StoreView store : view.stores()) {
      Totals totals = view.totals().getOrDefault(store.id(), Totals.NONE);
      long capacity = store.disk().getCapacityBytes();
      Disk disk = disk(store.id());
      disk.zone = store.zone();
      disk.reported = capacity > 0;
      if (disk.reported) disk.capacity = (double) capacity;
      disk.free = store.disk().getFreeBytes();
      disk.bytes = totals.bytes();
      // The free space may have been measured before the last moves.
      disk.room = Math.min(disk.free, capacity - disk.bytes);
      disk.emptyPeers = totals.emptyPeers();
      if (!store.isUp() || !store.keepsPeers()) continue;
      zone(store.id()).capacity += disk.capacity;
      zone(store.id()).bytes += disk.bytes;
    }
  }

  private Disk disk(long store) {
    return disks.computeIfAbsent(store, _ -> {
      var disk = new Disk();
      disk.capacity = (double) assumedCapacity;
      return disk;
    });
  }

  private Disk zone(long store) {
    return zones.computeIfAbsent(disk(store).zone, _ -> new Disk());
  }

  static boolean isEmpty(RegionStatus region) {
    return region.getApproximateBytes() == 0;
  }

  private static long neededBytes(RegionStatus region) {
    return Math.max(LEAST_BYTES, region.getApproximateBytes());
  }

  /** Counts a peer that a store gains (1) or loses (-1). */
  void add(long store, RegionStatus region, int sign) {
    disk(store).bytes += sign * region.getApproximateBytes();
    if (isEmpty(region)) disk(store).emptyPeers += sign;
  }

  /** Sets space aside for a copy, also on the stores with similar free space: they may share the disk. */
  void reserve(long store, RegionStatus region) {
    long free = disk(store).free;
    for (Disk each : disks.values()) if (Math.abs(each.free - free) <= free / 16) each.room -= neededBytes(region);
  }

  /** Counts a copy as if it had arrived. */
  void copy(long store, RegionStatus region) {
    add(store, region, 1);
    disk(store).room -= region.getApproximateBytes();
  }

  /** Returns true if a region can be moved to a store. */
  boolean hasRoom(long store, RegionStatus region) {
    return leaves(RESERVE, disk(store), region);
  }

  /** Returns true if a store can take a missing replica. */
  boolean fits(long store, RegionStatus region) {
    return leaves(REPAIR_RESERVE, disk(store), region);
  }

  private static boolean leaves(double reserve, Disk disk, RegionStatus region) {
    return !disk.reported || disk.room - neededBytes(region) >= reserve * disk.capacity;
  }

  boolean isFull(long store) {
    return disk(store).reported && (use(store) > FULL || disk(store).free == 0);
  }

  double use(long store) {
    Disk disk = disk(store);
    return disk.bytes / disk.capacity;
  }

  double useWith(long store, RegionStatus region) {
    return use(store) + region.getApproximateBytes() / disk(store).capacity;
  }

  int emptyPeers(long store) {
    return disk(store).emptyPeers;
  }

  boolean isUneven(long from, long to) {
    return use(to) < (1 - TOLERANCE) * use(from);
  }

  /** Returns true if the target would still have less use with a region than the source has now. */
  boolean evensOut(RegionStatus region, long from, long to) {
    return !isEmpty(region) && use(to) + LEAST_REGIONS * region.getApproximateBytes() / disk(to).capacity < use(from);
  }

  /** Returns true if the mean use of the zones of two stores lies between theirs. */
  boolean straddleMean(long from, long to) {
    double mean = (zone(from).bytes + zone(to).bytes) / (zone(from).capacity + zone(to).capacity);
    return use(from) > mean && use(to) < mean;
  }

  String describe(long store) {
    Disk disk = disk(store);
    return "store " + store + " holds " + (disk.bytes >> 20)
        + (disk.reported ? " of " + ((long) disk.capacity >> 20) : "") + " MiB";
  }
}
