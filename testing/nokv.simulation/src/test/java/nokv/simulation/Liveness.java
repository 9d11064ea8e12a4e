package nokv.simulation;

import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.raftstore.store.region.RegionState;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;

/**
 * Checks that the cluster serves every region in time while one store stays ill, or all disks stay slow. Healing
 * all stores would hide a leader that is stuck with one follower: it would commit with the other, or be replaced. The
 * idea is that of TigerBeetle's simulator. Runs in the process of the auditor.
 */
final class Liveness {
  /** The longest time for which the passing fault holds appends. */
  private static final long LATE_APPENDS_NANOS = 7 * SECOND;
  /** A snapshot whose sender stalls keeps its place at the receiver for this long, whatever the timeouts are. */
  private static final long STALLED_SNAPSHOT_NANOS = 30 * SECOND;
  /** Enough to exceed a short log. */
  private static final int MISSED_WRITES = 5;
  /** For one illness. Placement also moves leaders meanwhile, to even out what the ill store has handed over. */
  private static final int MAX_LEADER_CHANGES = 5;
  private static final List<Fault> OF_LINKS = List.of(Fault.KILL, Fault.ISOLATION, Fault.NO_SENDING, Fault.NO_RECEIVING,
      Fault.ISOLATION_FROM_STORES, Fault.BROKEN_LINK, Fault.HELD_APPENDS, Fault.HELD_APPENDS);
  private static final List<Fault> OF_DISKS = List.of(Fault.FULL_DISK, Fault.STALLED_DISK, Fault.SLOW_DISK);

  private final Cluster cluster;
  private final World world;
  private final Client client;
  /** Enough for a stalled leader to step down, and for elections among stores that were slow. */
  private final long boundNanos;
  private final long boundBesideIllNanos;

  Liveness(Cluster cluster) {
    this.cluster = cluster;
    world = cluster.world;
    client = new Client(cluster, cluster.auditor);
    boundNanos = cluster.settings.progressNanos();
    boundBesideIllNanos = boundNanos + STALLED_SNAPSHOT_NANOS;
  }

  void check() {
    writeEachRegion(null);
    for (int i = 0; i < cluster.settings.illnesses; i++) {
      checkBeside(world.oneIn(3) ? cluster.any(cluster.stores) : anyLeader(cluster.stores));
    }
    Machine any = cluster.any(cluster.stores);
    if (cluster.settings.hasLongDeadlines && cluster.settings.illnesses > 0 && world.oneIn(3)) {
      Runnable cure = Fault.SLOW_DISKS_OF_ALL.begin(cluster, any, boundNanos);
      forEachRegion(null, client::putOrFindLater);
      cure.run();
      cluster.reach(Probe.SERVES_WITH_SLOW_DISKS, any);
    } else if (world.oneIn(3)) {
      holdSnapshot();
    }
    readAll();
    // A late prewrite can lock a key that the first read has passed. That read may then commit only the other keys.
    readAll();
  }

  private void readAll() {
    succeed("a read of all keys", null, () -> {
      try (Snapshot snapshot = client.snapshot()) {
        client.readAll(snapshot);
      }
    });
  }

  private Machine anyLeader(List<Machine> stores) {
    List<Machine> leaders = stores.stream()
        .filter(store -> store.isUp() && !store.raft.regionAccess().ledRegions().isEmpty()).toList();
    return cluster.any(leaders.isEmpty() ? stores : leaders);
  }

  /** An ill store often has a bad link and a bad disk at once. */
  private List<Fault> drawIllness(boolean ofDisk) {
    Fault link = cluster.any(OF_LINKS);
    Fault disk = cluster.any(OF_DISKS);
    // A slow sync takes longer than the short deadline of a store.
    if (disk == Fault.SLOW_DISK && !cluster.settings.hasLongDeadlines) return List.of(link);
    if (ofDisk) return List.of(disk);
    return world.oneIn(2) ? List.of(link, disk) : List.of(world.oneIn(3) ? disk : link);
  }

  private void checkBeside(Machine ill) {
    List<Machine> healthy = cluster.stores.stream().filter(store -> store != ill).toList();
    boolean catchesUp = cluster.settings.hasShortLog && world.oneIn(2);
    Runnable comeBack = catchesUp ? leaveBehind(cluster.any(healthy)) : () -> {};
    if (catchesUp && world.oneIn(2)) {
      comeBack.run();
      comeBack = () -> {};
      awaitSnapshot();
    }
    List<Fault> illness = drawIllness(catchesUp && !world.oneIn(4));
    Map<Long, Integer> leadersBefore = cluster.raft.leaderCounts();
    List<Runnable> cures = illness.stream().map(fault -> fault.begin(cluster, ill, 2 * boundBesideIllNanos)).toList();
    comeBack.run();
    if (writeEachRegion(healthy)) {
      cluster.reach(Probe.SERVES_BESIDE_ILL_STORE, ill);
      if (world.oneIn(8)) keepWriting(healthy);
      checkLeaderChanges(leadersBefore, illness + " of " + ill);
      // Once more after a passing fault, from which no restart rescues a region.
      Fault.LATE_APPENDS.begin(cluster, anyLeader(healthy), cluster.settings.between(SECOND, 3 * SECOND));
      writeEachRegion(healthy);
      writeEachRegion(healthy);
    }
    cures.forEach(Runnable::run);
    world.note(ill, "is healed");
    writeEachRegion(null);
  }

  /** Lets an illness outlast the time after which a store is tried again. */
  private void keepWriting(List<Machine> healthy) {
    for (int i = 0; i < 8 && writeEachRegion(healthy); i++) Fiber.sleep(10 * cluster.settings.electionNanos);
  }

  private void checkLeaderChanges(Map<Long, Integer> before, String illness) {
    cluster.raft.leaderCounts().forEach((region, count) -> {
      int changes = count - before.getOrDefault(region, count);
      if (changes > MAX_LEADER_CHANGES) {
        world.fail("region " + region + " changes its leader " + changes + " times for " + illness);
      }
    });
  }

  /** Lets a store miss so many writes that it needs snapshots. Returns what brings it back. */
  private Runnable leaveBehind(Machine lagging) {
    List<Machine> others = cluster.stores.stream().filter(store -> store != lagging).toList();
    Runnable cure = Fault.ISOLATION.begin(cluster, lagging, 2 * boundNanos);
    for (int i = 0; i < MISSED_WRITES && writeEachRegion(others); i++) {
      Fiber.sleep(cluster.settings.shorten(SECOND / 10));
    }
    return cure;
  }

  private void awaitSnapshot() {
    long snapshots = cluster.tally.count(Probe.SNAPSHOT_SENT);
    long limit = world.now() + cluster.settings.shorten(2 * SECOND);
    while (cluster.tally.count(Probe.SNAPSHOT_SENT) == snapshots && world.now() < limit) Fiber.sleep(MILLI / 4);
  }

  /** Returns false if a region has no majority on the healthy stores; null = all are healthy. */
  private boolean writeEachRegion(List<Machine> healthy) {
    return forEachRegion(healthy, client::put);
  }

  private boolean forEachRegion(List<Machine> healthy, Consumer<Versions.Key> write) {
    for (var region : cluster.raft.regions()) {
      KeyRange range = RegionState.range(region);
      var key = cluster.versions.keys.stream().filter(each -> range.contains(each.bytes)).findFirst().orElse(null);
      if (key != null && !succeed("a write of " + key, healthy, () -> write.accept(key))) return false;
    }
    return true;
  }

  private boolean succeed(String what, List<Machine> healthy, Runnable work) {
    long bound = healthy == null ? boundNanos : boundBesideIllNanos;
    long limit = world.now() + bound;
    var watchdog = world.after(History.TIMEOUT_NANOS, () -> world.fail(what + " gets no answer"));
    try {
      while (client.attempt(what, work) instanceof NoKVException error) {
        if (healthy != null && !cluster.raft.haveMajorities(Cluster.storesOf(healthy))) return false;
        if (world.now() > limit) {
          world.fail(
              what + " fails for " + bound / SECOND + " s with " + (healthy == null ? "all stores" : healthy)
                  + " healthy: " + error + cluster.raft.describe(Cluster.storesOf(cluster.stores)));
        }
        Fiber.sleep(100 * MILLI);
      }
      return true;
    } finally {
      watchdog.cancel();
    }
  }

  /** The safe point must wait for a reader whose reports arrive. An election or a merge may delay those. */
  private void holdSnapshot() {
    long lease = cluster.settings.clientLeaseNanos;
    if (lease < cluster.settings.shorten(SECOND) || lease > 3 * SECOND) return;
    Fiber.sleep(Math.max(2 * SECOND, cluster.settings.shorten(LATE_APPENDS_NANOS)));
    long disturbances = disturbances();
    NoKVException error = client.attempt("a long read", () -> {
      try (Snapshot snapshot = client.snapshot()) {
        writeEachRegion(null);
        Fiber.sleep(2 * lease + cluster.settings.between(SECOND, 3 * SECOND));
        client.readAll(snapshot);
      }
    });
    if (error == null) cluster.reach(Probe.SNAPSHOT_OUTLIVES_LEASE, cluster.auditor);
    if (error instanceof SnapshotTooOldException && disturbances() == disturbances) {
      world.fail("the safe point has passed a reader in a calm cluster: " + error.getMessage());
    }
  }

  private long disturbances() {
    return cluster.tally.count(Probe.LEADER_ELECTED) + cluster.tally.count(Probe.MERGE_STEP)
        + cluster.tally.count(Probe.TIMESTAMP_TAKEOVER);
  }
}
