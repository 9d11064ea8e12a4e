package nokv.simulation;

import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import nokv.simulation.world.World;

/**
 * Begins and ends the faults of a history. Some strike at random times. Others aim at a {@link Probe}, because random
 * times almost never fall into the moment after a vote or between the steps of a merge.
 */
final class Faults {
  private static final long NOT_AIMED = Long.MAX_VALUE;
  /** The longest time until a fault aims at the same probe again. */
  private static final long AIM_INTERVAL_NANOS = 15 * SECOND;
  /** A merge has about fifteen steps on three stores, and each should be hit. */
  private static final int STEPS_PER_INTERRUPTION = 12;
  /** Every history may aim these, because they leave the product no time to finish what it has begun. */
  private static final List<Fault> SUDDEN = List.of(Fault.POWER_CUT, Fault.POWER_CUT_IN_WRITE, Fault.POWER_CUT_IN_WRITE,
      Fault.ISOLATION_FROM_STORES, Fault.ISOLATION_UNDER_LOAD, Fault.PAUSE, Fault.STALLED_DISK, Fault.RESTART);
  /** Few histories reach these, and so most of those should also crash there. */
  private static final Set<Probe> RARE = EnumSet.of(Probe.SNAPSHOT_REPLACES_LONGER_LOG, Probe.SNAPSHOT_BROKEN,
      Probe.SNAPSHOT_INSTALLED, Probe.MERGE_COMMITS, Probe.LOG_TAIL_REPLACED, Probe.LOCK_SWEPT);

  private final Cluster cluster;
  private final World world;
  private final Settings settings;
  /** By probe: the time from which a fault waits for it. */
  private final long[] aimedFrom = new long[Probe.ALL.size()];
  /** The probes at which threads hesitate, and at which all clients begin an operation. */
  private final Set<Probe> delaying = EnumSet.noneOf(Probe.class);
  private final Set<Probe> bursting = EnumSet.noneOf(Probe.class);
  private final Trials trials;
  /** By probe: the time from which it gets a trial again. */
  private final long[] noticedFrom = new long[Probe.ALL.size()];
  private long nextBurst;
  /** The last machine that has reached the target of the focus. */
  private Machine focused;
  private long nextInterruption;
  /** True after the load, and during a {@link #lull}. */
  private boolean stopped;
  private boolean ended;
  private int active;

  Faults(Cluster cluster, Trials trials) {
    this.trials = trials;
    this.cluster = cluster;
    world = cluster.world;
    settings = cluster.settings;
    focused = cluster.stores.getFirst();
    Arrays.fill(aimedFrom, NOT_AIMED);
  }

  void start() {
    int oneIn = cluster.any(List.of(6, 12, 24, 1000));
    for (Probe probe : Probe.ALL) {
      if (world.oneIn(oneIn)) aimedFrom[probe.ordinal()] = world.now() + world.random.nextLong(settings.loadNanos / 2);
      if (!probe.isFrequent() && world.oneIn(8)) delaying.add(probe);
      if (!probe.isFrequent() && world.oneIn(3)) bursting.add(probe);
    }
    setStopped(false);
    cluster.onProbe = this::onProbe;
    cluster.onFileOperation = (operation, path) -> {
      Machine machine = cluster.running();
      if (!stopped && machine.role == Machine.Role.STORE) trials.onOperation(machine, operation, path);
    };
    scheduleBurst();
    scheduleNext();
    if (!settings.pursuers.isEmpty()) scheduleFocused();
  }

  /** Begins no further faults. */
  void stop() {
    ended = true;
    setStopped(true);
  }

  /** Begins no faults until a wait is over. */
  void lull(Runnable wait) {
    setStopped(true);
    wait.run();
    setStopped(false);
  }

  private void setStopped(boolean stop) {
    stopped = stop;
    world.network.lateRequests = stop ? 0 : settings.lateRequests;
    world.network.lateHandOvers = stop ? 0 : settings.lateHandOvers;
    world.network.lostAnswers = stop ? 0 : settings.lostAnswers;
    world.network.brokenStreams = stop ? 0 : settings.brokenStreams;
    cluster.preemptEvery(stop ? 0 : settings.preemptionInterval);
  }

  boolean haveEnded() {
    return active == 0;
  }

  /** Decides if the thread that has reached a probe sleeps there, which widens the window of a race. */
  boolean delays(Probe probe) {
    return !stopped && delaying.contains(probe) && world.oneIn(3);
  }

  private void scheduleBurst() {
    world.after(world.random.nextLong(6 * settings.thinkNanos), () -> {
      cluster.burst();
      if (!ended) scheduleBurst();
    });
  }

  private void scheduleNext() {
    world.after(world.random.nextLong(2 * settings.faultIntervalNanos), () -> {
      if (ended) return;
      Machine target = cluster.any(world.oneIn(5) ? cluster.exposed : cluster.stores);
      inject(cluster.any(settings.faults), cluster.standby != null && world.oneIn(3) ? cluster.standby : target);
      scheduleNext();
    });
  }

  /** These faults outlast an election, and leave time between them for the mechanism to run. */
  private void scheduleFocused() {
    world.after(settings.between(300 * MILLI, 2 * SECOND), () -> {
      if (ended) return;
      long nanos = settings.between(2 * SECOND, 5 * SECOND);
      inject(cluster.any(settings.pursuers), focused, nanos);
      world.after(nanos, this::scheduleFocused);
    });
  }

  private void onProbe(Probe probe, Machine where) {
    if (stopped) return;
    if (bursting.contains(probe) && world.now() >= nextBurst) {
      nextBurst = world.now() + 2 * settings.thinkNanos;
      cluster.burst();
    }
    if (!probe.isFrequent() && world.now() >= noticedFrom[probe.ordinal()]) notice(probe, where);
    if (!cluster.exposed.contains(where)) return;
    if (probe == settings.pursued) focused = where;
    if (settings.steps.contains(probe) && world.now() >= nextInterruption && world.oneIn(STEPS_PER_INTERRUPTION)) {
      interrupt(probe, where);
    }
    // The others go on while a store replays its log, which usually takes no time.
    if (probe == Probe.STORE_STARTS && world.oneIn(3)) inject(Fault.STALLED_THREADS, where);
    boolean isRare = RARE.contains(probe) && cluster.tally.count(probe) <= 2;
    if (isRare) trials.insistOn(where);
    if (isRare && world.oneIn(2)) crash(where);
    else if (world.now() >= aimedFrom[probe.ordinal()]) aim(probe, where);
  }

  /** Most of these faults end before the next, so that the regions keep their majorities and go on changing. */
  private void interrupt(Probe step, Machine where) {
    long nanos = world.between(settings.electionNanos / 20, 6 * settings.electionNanos);
    nextInterruption = world.now() + world.random.nextLong(3 * nanos);
    world.note(where, "is interrupted in " + step);
    inject(cluster.any(settings.interruptions), world.oneIn(2) ? where : cluster.any(cluster.stores), nanos);
  }

  private void crash(Machine where) {
    inject(world.oneIn(2) ? Fault.POWER_CUT : Fault.POWER_CUT_IN_WRITE, where);
  }

  /** The more often a probe has been reached, the longer it then has to wait. So rare ones get most attention. */
  private void notice(Probe probe, Machine where) {
    long count = cluster.tally.count(probe);
    noticedFrom[probe.ordinal()] = world.now() + world.random.nextLong(Math.min(count, 200) * settings.loadNanos / 200);
    if (world.oneIn(2)) trials.aimAt(where);
  }

  private void aim(Probe probe, Machine where) {
    aimedFrom[probe.ordinal()] = world.now() + world.random.nextLong(settings.shorten(AIM_INTERVAL_NANOS));
    world.note(where, "is aimed at in " + probe);
    Fault fault = cluster.any(world.oneIn(2) ? SUDDEN : settings.faults);
    Machine target = world.oneIn(3) ? cluster.any(cluster.stores) : where;
    if (world.oneIn(2)) inject(fault, target);
    else world.after(settings.between(40 * MICRO, 100 * MILLI), () -> inject(fault, target));
  }

  private void inject(Fault fault, Machine target) {
    inject(fault, target, world.oneIn(3)
        ? world.between(MILLI, settings.longestFaultNanos / 10)
        : world.between(settings.longestFaultNanos / 10, settings.longestFaultNanos));
  }

  private void inject(Fault fault, Machine target, long nanos) {
    if (stopped) return;
    active++;
    List<Machine> ill = fault.hitsAll() ? List.copyOf(cluster.stores) : List.of(target);
    ill.forEach(machine -> machine.faults++);
    Runnable end = fault.begin(cluster, target, nanos);
    world.after(nanos, () -> {
      world.note(target, "end of " + fault);
      end.run();
      // A process that returns believes what was true before the fault, but only for a moment.
      if (!stopped && world.oneIn(2)) cluster.burst();
      ill.forEach(machine -> machine.faults--);
      active--;
    });
  }
}
