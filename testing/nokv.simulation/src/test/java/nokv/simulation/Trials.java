package nokv.simulation;

import static nokv.simulation.world.World.MILLI;

import java.util.List;
import nokv.api.NoKVException;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.store.MadeUpPeers;
import nokv.raftstore.store.Store;
import nokv.raftstore.store.region.RegionState;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedClock;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedDisk.Operation;
import nokv.simulation.world.SimulatedNetwork;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.Trace;
import nokv.simulation.world.World;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * Asks what a power cut would leave, without disturbing the history: starts a store on a copy of a disk, alone in a
 * world of its own, and checks its promises and its data. A real crash costs an outage with elections, so a history has
 * few. Trials cost only the start, and so they can visit the moments between the file operations of rare work.
 */
final class Trials {
  private static final int MAX_SAVED = 8;
  /** After a probe, so many file operations of its store get a trial. */
  private static final int AIMED_OPERATIONS = 4;
  private static final int INSISTENT_TRIALS = 3;
  /** Enough to apply the committed entries. */
  private static final long RUN_NANOS = 3 * MILLI;
  private static final long REPLAY_NANOS = 5000 * MILLI;
  /** One in so many goes on with {@link MadeUpPeers}. */
  private static final int CONTINUED_ONE_IN = 2;

  private final Cluster cluster;
  private final World world;
  private final Replicas replicas;
  /** By host. */
  private final int[] aimed;
  /** The time up to which the trials that it allows have been used. */
  private long spentUntil;

  Trials(Cluster cluster, Replicas replicas) {
    this.cluster = cluster;
    this.replicas = replicas;
    world = cluster.world;
    aimed = new int[SimulatedNetwork.MAX_HOSTS];
  }

  void aimAt(Machine machine) {
    if (machine.role != Machine.Role.STORE) return;
    aimed[machine.host] = AIMED_OPERATIONS;
    schedule(machine, 0);
  }

  /** Tries the present state several times, beyond the usual number of trials. */
  void insistOn(Machine machine) {
    if (machine.role == Machine.Role.STORE) for (int i = 0; i < INSISTENT_TRIALS; i++) tryNext(machine);
  }

  /** Called before a file operation. Blocks for the time of a trial. */
  void onOperation(Machine machine, Operation operation, String path) {
    boolean isAimed = aimed[machine.host] > 0;
    if (isAimed) aimed[machine.host]--;
    boolean isRoutine = path.endsWith(".wal") || operation == Operation.WRITE;
    if (!isAimed && !world.oneIn(isRoutine ? 200 : 20)) return;
    if (schedule(machine, isAimed ? 0 : MAX_SAVED / 2)) Fiber.sleep(0);
  }

  /** @param reserved trials that must remain for others */
  private boolean schedule(Machine machine, int reserved) {
    long interval = cluster.settings.loadNanos / cluster.settings.trials;
    spentUntil = Math.max(spentUntil, world.now() - MAX_SAVED * interval);
    if (spentUntil + (1 + reserved) * interval > world.now()) return false;
    spentUntil += interval;
    tryNext(machine);
    return true;
  }

  private void tryNext(Machine machine) {
    world.after(0, () -> {
      if (!machine.hasForeignDisk) new Trial(machine).run();
    });
  }

  private final class Trial {
    private final Machine machine;
    private final World alone = new World(world.random.nextLong(), new Trace(null));
    private final SimulatedDisk disk;
    private SimulatedProcess process;
    private StorageEngine engine;
    private boolean checked;
    /** Null until the store has passed the checks of its first start. */
    private @Nullable MadeUpPeers madeUp;
    /** True once the store has lost power again. */
    private boolean isLast;
    private Runnable endTrap = () -> {};

    Trial(Machine machine) {
      this.machine = machine;
      disk = machine.disk.copyInto(alone);
      alone.watcher = this::onCall;
    }

    void run() {
      boolean killsFirst = world.oneIn(4);
      double survival = cluster.any(machine.disk.isWriting() ? List.of(0.0, 1.0, 1.0) : List.of(0.0, 0.0, 0.5, 0.9));
      String what = "a trial of " + machine + " after " + (killsFirst ? "a kill and, in its recovery, " : "")
          + "a power cut that keeps " + Math.round(100 * survival) + " %";
      world.detail(machine, what);
      cluster.tally.probes[Probe.POWER_CUT_TRIED.ordinal()]++;
      if (killsFirst) {
        endTrap = disk.interrupt(null, world.random.nextInt(20), operation -> {
          process.kill();
          disk.losePower(survival);
          start();
        });
      } else {
        disk.losePower(survival);
      }
      start();
      world.explainFailures("in " + what + ": ", () -> {
        try {
          alone.run();
        } catch (AssertionError e) {
          world.fail(e.getMessage(), e.getCause());
        } finally {
          process.kill();
        }
      });
    }

    private void start() {
      var started = new SimulatedProcess(alone, "it", machine.host, new SimulatedClock(alone, 1));
      process = started;
      started.onError = (text, cause) -> {
        if (cause != null || !Machine.isLackOfLeader(text)) alone.fail(text, cause);
      };
      started.start(Fiber.Kind.PLATFORM, () -> {
        try {
          machine.assemble(started, disk).store();
        } catch (NoKVException e) {
          alone.fail("it does not start: " + e.getMessage(), e);
        }
      });
    }

    private void onCall(int site, SimulatedProcess caller, @Nullable Object receiver, @Nullable Object argument) {
      switch (Probe.ALL.get(site)) {
        case ENGINE_STARTS -> {
          engine = (StorageEngine) receiver;
          checked = false;
        }
        case BATCH_APPLIED -> {
          if (madeUp == null) cluster.versions.onApplied((EngineBatch) argument);
        }
        case MESSAGE_SENT -> {
          if (madeUp == null) cluster.raft.checkAnswer((RaftMessage) argument);
          else madeUp.onSent((RaftMessage) argument);
        }
        case ROUND_ENDS -> {
          if (!checked) check(caller, (Store) receiver);
          checked = true;
        }
        default -> {}
      }
    }

    private void check(SimulatedProcess caller, Store store) {
      if (madeUp != null) {
        madeUp.checkPromises(store);
        alone.after(RUN_NANOS, alone::end);
        return;
      }
      cluster.raft.checkPromises(store, Settings.LONGEST_TICK_MILLIS * MILLI);
      alone.after(RUN_NANOS, () -> caller.start(Fiber.Kind.PLATFORM, () -> {
        awaitRegions(store);
        Fiber.observe(() -> replicas.checkData(machine, store, engine));
        if (alone.oneIn(CONTINUED_ONE_IN)) continueAndCrash(store);
        else alone.end();
      }));
    }

    /** A region that has acknowledged entries must return, even if the store never reaches the others again. */
    private void awaitRegions(Store store) {
      if (machine.raft == null) return;
      for (long region : cluster.raft.regionsWithPromises(machine.raft)) {
        while (lacks(region)) {
          if (alone.now() > REPLAY_NANOS) {
            alone.fail("region " + region + " is gone, but has acknowledged entries"
                + cluster.raft.describe(List.of(store)));
          }
          Fiber.sleep(RUN_NANOS);
        }
      }
    }

    private boolean lacks(long region) {
      try (var pin = engine.pin()) {
        return RegionState.load(engine, region, pin) == null;
      }
    }

    private void continueAndCrash(Store store) {
      cluster.tally.probes[Probe.SECOND_POWER_CUT_TRIED.ordinal()]++;
      endTrap.run();
      if (alone.oneIn(2)) endTrap = disk.interrupt(Operation.WRITE, 0, operation -> crashAgain(1.0));
      alone.after(RUN_NANOS, () -> crashAgain(0.0));
      madeUp = new MadeUpPeers(alone);
      madeUp.address(store);
    }

    private void crashAgain(double survival) {
      if (isLast) return;
      isLast = true;
      endTrap.run();
      process.kill();
      disk.losePower(survival);
      start();
    }
  }
}
