package nokv.simulation;

import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import nokv.raftstore.store.MadeUpEvents;
import nokv.raftstore.store.Store;
import nokv.simulation.world.Fiber.Kind;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedDisk.Operation;
import nokv.simulation.world.SimulatedNetwork.Link;
import org.jspecify.annotations.Nullable;

/** The kinds of faults. Each begins without blocking, so that it can strike within a method of the product. */
enum Fault {
  // Processes
  POWER_CUT((cluster, target, nanos) -> powerCut(cluster, List.of(target))),
  POWER_CUT_OF_ALL((cluster, target, nanos) -> powerCut(cluster, cluster.stores)),
  /** Within one of the next file operations. */
  POWER_CUT_IN_WRITE((cluster, target, nanos) -> interrupt(cluster, target, nanos, cluster.world.random.nextInt(4))),
  POWER_CUT_IN_RECOVERY((cluster, target, nanos) -> {
    target.kill();
    target.startIfDue();
    return interrupt(cluster, target, nanos, (int) cluster.world.between(1, 40) - 1);
  }),
  KILL((cluster, target, nanos) -> {
    target.kill();
    return target.keepDown();
  }),
  /** The process is back before the others miss it, but has forgotten what it kept only in memory. */
  RESTART((cluster, target, nanos) -> passing(() -> {
    target.kill();
    target.startIfDue();
  })),
  /** Abandons the transactions of a client, wherever the fault has struck. */
  KILL_OF_CLIENT((cluster, target, nanos) -> {
    Machine client = target.role == Machine.Role.CLIENT ? target : cluster.any(cluster.clients);
    client.kill();
    return client.keepDown();
  }),
  STOP((cluster, target, nanos) -> {
    target.stop();
    return target.keepDown();
  }),
  PAUSE((cluster, target, nanos) -> passing(() -> target.process.pause(nanos))),
  /** Stalls only the event loops, or only one kind of tasks. */
  STALLED_THREADS((cluster, target, nanos) -> passing(
      () -> target.process.stall(cluster.any(List.of(Kind.VIRTUAL, Kind.PLATFORM, Kind.EVENT_LOOP)), nanos))),
  STEP_DOWN((cluster, target, nanos) -> passing(() -> stepDown(target))),

  // Clocks
  SUSPENSION((cluster, target, nanos) -> passing(() -> {
    target.process.pause(nanos);
    target.clock.suspend(nanos);
  })),
  CLOCK_STEP((cluster, target, nanos) -> passing(() -> target.clock
      .stepWallClock((cluster.world.oneIn(2) ? 1 : -1) * cluster.world.between(100 * MILLI, 5 * 3600 * SECOND)))),
  /** No process remembers the time, and all clocks are behind it. */
  RESTART_OF_ALL_IN_THE_PAST((cluster, target, nanos) -> passing(() -> {
    long step = cluster.world.between(SECOND, 5 * 3600 * SECOND);
    for (Machine each : cluster.exposed) {
      each.kill();
      each.clock.stepWallClock(-step);
      each.startIfDue();
    }
  })),

  // The network
  ISOLATION((cluster, target, nanos) -> cut(between(cluster, List.of(target), true, true))),
  NO_SENDING((cluster, target, nanos) -> cut(between(cluster, List.of(target), true, false))),
  NO_RECEIVING((cluster, target, nanos) -> cut(between(cluster, List.of(target), false, true))),
  /** Clients still reach the store. */
  ISOLATION_FROM_STORES((cluster, target, nanos) -> cut(
      between(cluster, List.of(target), cluster.stores::contains, true, true))),
  /** Its leaders have just accepted many writes, which the next leaders must replace. */
  ISOLATION_UNDER_LOAD((cluster, target, nanos) -> {
    if (target.isUp() && target.raft instanceof Store store) {
      MadeUpEvents.proposeEmptyEntries(store, (int) cluster.world.between(20, 400));
    }
    return cut(between(cluster, List.of(target), cluster.stores::contains, true, true));
  }),
  BROKEN_LINK((cluster, target, nanos) -> {
    Machine other = cluster.any(cluster.stores);
    return cut(between(cluster, List.of(target), other::equals, true, cluster.world.oneIn(2)));
  }),
  PARTITION((cluster, target, nanos) -> cut(between(cluster,
      cluster.exposed.stream().filter(each -> each == target || cluster.world.oneIn(3)).toList(), true, true))),
  /** All stores lose each other and meet again at one moment, so that several of them campaign at once. */
  NO_LINKS_BETWEEN_STORES((cluster, target, nanos) -> cut(cluster.stores.stream()
      .flatMap(each -> between(cluster, List.of(each), cluster.stores::contains, true, false).stream()).toList())),
  SLOW_LINKS((cluster, target, nanos) -> {
    List<Link> links = between(cluster, List.of(target), true, cluster.world.oneIn(2));
    long extra = cluster.settings.between(10 * MILLI, SECOND);
    links.forEach(link -> link.extraNanos += extra);
    return () -> links.forEach(link -> link.extraNanos -= extra);
  }),
  LOST_MESSAGES((cluster, target, nanos) -> {
    cluster.world.network.losses++;
    return () -> cluster.world.network.losses--;
  }),
  REORDERED_MESSAGES((cluster, target, nanos) -> {
    cluster.world.network.disorders++;
    return () -> cluster.world.network.disorders--;
  }),
  HELD_APPENDS((cluster, target, nanos) -> {
    List<Link> links = between(cluster, List.of(target), true, false);
    links.forEach(Link::holdAppends);
    return () -> links.forEach(Link::releaseAppends);
  }),
  /** Large messages take seconds, and may arrive in a later term of their sender. */
  LATE_APPENDS((cluster, target, nanos) -> passing(() -> {
    boolean stalls = cluster.world.oneIn(3);
    if (!stalls && cluster.world.oneIn(2)) cluster.world.after(nanos / 8, () -> stepDown(target));
    for (Machine other : cluster.stores) {
      if (other == target) continue;
      Link link = cluster.world.network.link(target.host, other.host);
      link.holdAppends();
      cluster.world.after(nanos + cluster.settings.between(200 * MILLI, 4 * SECOND), link::releaseAppends);
      if (stalls) other.process.pause(nanos);
    }
  })),

  // Disks
  SLOW_DISK((cluster, target, nanos) -> slowDown(cluster, List.of(target))),
  SLOW_DISKS_OF_ALL((cluster, target, nanos) -> slowDown(cluster, cluster.stores)),
  STALLED_DISK((cluster, target, nanos) -> target.disk.stall()),
  FULL_DISK((cluster, target, nanos) -> fill(cluster, List.of(target))),
  FULL_DISKS_OF_ALL((cluster, target, nanos) -> fill(cluster, cluster.stores)),
  /** Compactions do not fit. */
  SMALL_DISK((cluster, target, nanos) -> {
    target.disk.shrink();
    return target.disk::free;
  }),
  FAILED_READ((cluster, target, nanos) -> ioError(cluster, target, nanos, Operation.READ)),
  FAILED_SYNC((cluster, target, nanos) -> ioError(cluster, target, nanos, Operation.SYNC)),
  /** Of any other operation, too. A write is torn. */
  FAILED_WRITE((cluster, target, nanos) -> ioError(cluster, target, nanos, null)),
  LOST_DISK(Fault::loseDisk),
  /** Neither store may start until the mistake is corrected. */
  SWAPPED_DISKS(Fault::swapDisks);

  private static final Runnable NOTHING = () -> {};

  @FunctionalInterface
  private interface Start {
    Runnable begin(Cluster cluster, Machine target, long nanos);
  }

  private final Start start;

  Fault(Start start) {
    this.start = start;
  }

  /**
   * Begins the fault.
   *
   * @param nanos the time after which the caller runs the result, which ends the fault
   */
  Runnable begin(Cluster cluster, Machine target, long nanos) {
    cluster.world.note(target, "FAULT " + this + " for " + nanos / MILLI + " ms");
    cluster.tally.faults[ordinal()]++;
    return start.begin(cluster, target, nanos);
  }

  /** Returns true if it makes other stores ill than its target. */
  boolean hitsAll() {
    return switch (this) {
      case POWER_CUT_OF_ALL, RESTART_OF_ALL_IN_THE_PAST, PARTITION, NO_LINKS_BETWEEN_STORES, LOST_MESSAGES,
          REORDERED_MESSAGES, LATE_APPENDS, SLOW_DISKS_OF_ALL, FULL_DISKS_OF_ALL, SWAPPED_DISKS ->
        true;
      default -> false;
    };
  }

  private static Runnable passing(Runnable fault) {
    fault.run();
    return NOTHING;
  }

  private static void stepDown(Machine target) {
    if (target.isUp() && target.raft instanceof Store store) MadeUpEvents.stepDown(store);
  }

  private static Runnable powerCut(Cluster cluster, List<Machine> targets) {
    var starts = new ArrayList<Runnable>();
    for (Machine target : targets) {
      target.cutPower(survival(cluster));
      starts.add(target.keepDown());
    }
    return () -> starts.forEach(Runnable::run);
  }

  private static double survival(Cluster cluster) {
    return cluster.any(List.of(0.0, 0.0, 0.5, 0.9, 1.0));
  }

  private static Runnable interrupt(Cluster cluster, Machine target, long nanos, int skipped) {
    return target.disk.interrupt(cluster.world.oneIn(2) ? Operation.WRITE : null, skipped, operation -> {
      Machine hit = cluster.running();
      cluster.world.note(hit, "loses power in " + operation);
      cluster.tally.probes[(hit.raft == null ? Probe.CRASH_IN_RECOVERY : Probe.CRASH_IN_FILE_OPERATION).ordinal()]++;
      hit.cutPower(survival(cluster));
      cluster.world.after(cluster.world.between(MILLI, nanos), hit.keepDown());
    });
  }

  private static Runnable ioError(Cluster cluster, Machine target, long nanos, @Nullable Operation failing) {
    return target.disk.interrupt(failing, (int) cluster.world.between(1, 30) - 1, operation -> {
      Machine hit = cluster.running();
      cluster.world.note(hit, "has an I/O error in " + operation);
      hit.damaged = true;
      cluster.world.after(nanos, () -> {
        if (!hit.damaged) return;
        if (cluster.world.oneIn(2)) hit.kill();
        else hit.cutPower(survival(cluster));
        hit.startIfDue();
      });
      cluster.reach(Probe.DISK_ERROR, hit);
    });
  }

  private static List<Link> between(Cluster cluster, List<Machine> inside, boolean outwards, boolean inwards) {
    return between(cluster, inside, _ -> true, outwards, inwards);
  }

  private static List<Link> between(Cluster cluster, List<Machine> inside, Predicate<Machine> outside,
      boolean outwards, boolean inwards) {
    var links = new ArrayList<Link>();
    for (Machine other : cluster.all()) {
      if (inside.contains(other) || !outside.test(other)) continue;
      for (Machine own : inside) {
        if (outwards) links.add(cluster.world.network.link(own.host, other.host));
        if (inwards) links.add(cluster.world.network.link(other.host, own.host));
      }
    }
    return links;
  }

  private static Runnable cut(List<Link> links) {
    links.forEach(link -> link.cuts++);
    return () -> links.forEach(link -> link.cuts--);
  }

  private static Runnable slowDown(Cluster cluster, List<Machine> targets) {
    long extra = cluster.settings.between(20 * MILLI, 3 * SECOND);
    List<SimulatedDisk> disks = targets.stream().map(target -> target.disk).toList();
    disks.forEach(disk -> disk.slowDown(extra));
    return () -> disks.forEach(disk -> disk.slowDown(-extra));
  }

  private static Runnable fill(Cluster cluster, List<Machine> targets) {
    List<SimulatedDisk> disks = targets.stream().map(target -> target.disk).toList();
    for (SimulatedDisk disk : disks) {
      if (cluster.world.oneIn(2)) disk.fill();
      else disk.limit(cluster.world.between(4 << 10, 256 << 10));
    }
    return () -> disks.forEach(SimulatedDisk::free);
  }

  /** Only if every region can continue without the store. */
  private static Runnable loseDisk(Cluster cluster, Machine target, long nanos) {
    if (target.role != Machine.Role.STORE || !cluster.stores.stream().allMatch(each -> each.isUp() && !each.damaged)
        || !cluster.raft.canLoseAnyStore(Cluster.storesOf(cluster.stores))) {
      return NOTHING;
    }
    target.kill();
    target.disk = target.newDisk();
    cluster.tally.probes[Probe.DISK_LOST.ordinal()]++;
    return target.keepDown();
  }

  private static Runnable swapDisks(Cluster cluster, Machine target, long nanos) {
    Machine other = cluster.any(cluster.stores);
    if (target.role != Machine.Role.STORE || other == target || !target.isUp() || !other.isUp()) return NOTHING;
    swap(target, other);
    return () -> swap(target, other);
  }

  private static void swap(Machine one, Machine other) {
    one.kill();
    other.kill();
    SimulatedDisk disk = one.disk;
    one.disk = other.disk;
    other.disk = disk;
    for (Machine each : List.of(one, other)) {
      each.hasForeignDisk = !each.hasForeignDisk;
      each.startIfDue();
    }
  }
}
