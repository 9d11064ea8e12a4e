package nokv.simulation;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;

import java.util.HashMap;
import java.util.List;
import java.util.stream.Stream;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.runtime.Node;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedClock;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedDisk.Operation;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import org.jspecify.annotations.Nullable;

/**
 * One run of a single node. A series of processes work on one disk, and a fault ends each of them. Each begins with a
 * check of the data that the last one has left. Then it writes ({@link Ledger}), reads snapshots, and takes backups.
 * Some histories add {@link RedisClients}.
 */
final class HistoryOfNode extends History {
  private static final int HOST = 1;
  private static final int PROCESSES = 16;
  private static final List<Fault> FAULTS = List.of(Fault.KILL, Fault.STOP, Fault.POWER_CUT, Fault.POWER_CUT_IN_WRITE,
      Fault.POWER_CUT_IN_WRITE, Fault.POWER_CUT_IN_RECOVERY, Fault.FAILED_SYNC, Fault.FAILED_WRITE, Fault.FULL_DISK,
      Fault.SMALL_DISK, Fault.FAILED_READ, Fault.CLOCK_STEP);

  private final SimulatedClock clock = new SimulatedClock(world, 1);
  private final SimulatedDisk disk = settings.newDisk();
  private final List<Ledger> ledgers = Stream.of("a", "b", "c").map(name -> new Ledger(world, settings, name)).toList();
  private final Backups backups = new Backups(world, settings);
  /** About the time of one commit. */
  private final long stepNanos = settings.syncNanos + 200 * MICRO;
  private final @Nullable RedisClients redis;
  /** What was known when the last complete backup began. */
  private List<Ledger.State> backedUp = List.of();
  private Server server;
  /** True once new processes start no clients. */
  private boolean isResting;

  HistoryOfNode(World world, Settings settings) {
    super(world, settings);
    world.network.delayNanos = stepNanos / 4;
    redis = settings.hasRedis ? new RedisClients(outside, tally, List.of(HOST, HOST, HOST), 8 * stepNanos) : null;
    world.watcher = (site, process, receiver, argument) -> tally.probes[site]++;
  }

  @Override
  void run() {
    outside.start(Fiber.Kind.PLATFORM, this::direct);
    try {
      world.run();
    } finally {
      server.process.kill();
    }
  }

  @Override
  String describe() {
    return server.process.describeThreads();
  }

  private void direct() {
    for (int i = 0; i < (settings.fillsDisks ? 1 : PROCESSES); i++) {
      server = new Server();
      Fault fault = FAULTS.get(world.random.nextInt(FAULTS.size()));
      if (fault != Fault.POWER_CUT_IN_RECOVERY) {
        awaitWrites();
        work();
      }
      world.note("node", "FAULT " + fault);
      tally.faults[fault.ordinal()]++;
      strike(fault);
      end(fault == Fault.POWER_CUT || fault != Fault.KILL && world.oneIn(2));
    }
    server = new Server();
    awaitWrites();
    if (redis != null) finish(redis);
    if (settings.fillsDisks) checkFullDisk();
    world.end();
  }

  private void checkFullDisk() {
    isResting = true;
    restart();
    new FullDisks(world, List.of(disk), () -> new FullDisks.Caller(server.process, server.node.store()), () -> {
      restart();
      return () -> {};
    }).check();
  }

  private void restart() {
    end(world.oneIn(2));
    server = new Server();
    server.lacksSpace = true;
    await(() -> server.hasStarted ? null : "the node does not start on a full disk");
  }

  private void work() {
    Fiber.sleep(world.between(stepNanos, 60 * stepNanos));
  }

  private void awaitWrites() {
    long before = server.commits;
    await(() -> server.commits > before ? null : "the node takes no write", stepNanos);
  }

  private void strike(Fault fault) {
    switch (fault) {
      case STOP -> {
        if (redis != null) return; // Netty would wait in real time
        server.stop();
        await(() -> server.hasStopped ? null : "the node does not stop");
      }
      case POWER_CUT_IN_WRITE -> interrupt(world.oneIn(2) ? Operation.RENAME_OR_DELETE : null, 8, () -> end(true));
      case POWER_CUT_IN_RECOVERY -> interrupt(null, 30, () -> end(world.oneIn(2)));
      case FAILED_SYNC -> interrupt(Operation.SYNC, 10, () -> server.mayFail = true);
      case FAILED_WRITE -> interrupt(null, 30, () -> server.mayFail = true);
      case FAILED_READ -> interrupt(Operation.READ, 10, () -> server.mayFail = true);
      case FULL_DISK -> fillDisk();
      case SMALL_DISK -> shrinkDisk();
      case CLOCK_STEP -> clock.stepWallClock((world.oneIn(2) ? 1 : -1) * world.between(MILLI, 3_600_000 * MILLI));
      default -> {}
    }
  }

  private void interrupt(@Nullable Operation operation, int mostSkipped, Runnable action) {
    Runnable cancel = disk.interrupt(operation, world.random.nextInt(mostSkipped), what -> {
      world.note("node", "is interrupted in " + what);
      action.run();
    });
    Fiber.sleep(40 * stepNanos);
    cancel.run();
  }

  private void fillDisk() {
    if (world.oneIn(2)) disk.fill();
    else disk.limit(world.between(4 << 10, 256 << 10));
    workWithLittleSpace(1);
  }

  private void shrinkDisk() {
    disk.shrink();
    workWithLittleSpace(8);
  }

  /** The node must also start on such a disk, and have its data. */
  private void workWithLittleSpace(int rounds) {
    server.lacksSpace = true;
    for (int i = 0; i < rounds; i++) work();
    if (world.oneIn(2)) {
      end(world.oneIn(2));
      server = new Server();
      server.lacksSpace = true;
      await(() -> server.hasStarted ? null : "the node does not start on a full disk", stepNanos);
      work();
    }
    disk.free();
    if (world.oneIn(2)) awaitWrites();
  }

  /** Does not block, so that it can strike within a file operation. */
  private void end(boolean losesPower) {
    server.process.kill();
    disk.unmount();
    if (losesPower) disk.losePower(List.of(0.0, 0.0, 0.5, 0.9, 1.0).get(world.random.nextInt(5)));
    world.note("node", losesPower ? "loses power" : "is killed");
  }

  private List<Ledger.State> known() {
    return ledgers.stream().map(Ledger::known).toList();
  }

  /** Checks a snapshot, which some readers keep beyond flushes and compactions. */
  private void check(KvStore store, List<Ledger.State> floors) {
    try (Snapshot snapshot = store.snapshot()) {
      if (world.oneIn(4)) Fiber.sleep(world.between(stepNanos, 20 * stepNanos));
      checkScan(snapshot, floors);
    }
  }

  private void checkScan(Reader reader, List<Ledger.State> floors) {
    var found = new HashMap<String, byte[]>();
    Direction direction = world.oneIn(2) ? Direction.FORWARD : Direction.REVERSE;
    try (Cursor cursor = reader.scan(ColumnFamily.DEFAULT, KeyRange.ALL, direction)) {
      while (cursor.next()) found.put(new String(cursor.key(), ISO_8859_1), cursor.value());
    }
    long additions = 0;
    for (int i = 0; i < ledgers.size(); i++) additions += ledgers.get(i).check(found, floors.get(i)).additions();
    long sum = Ledger.decode(found.get(Ledger.SUM));
    if (sum != additions) world.fail("the sum is " + sum + " after " + additions + " additions");
  }

  /** One process of the node. */
  private final class Server {
    final SimulatedProcess process = new SimulatedProcess(world, "node", HOST, clock);
    /** True after an I/O error, after which it may fail in any way but a wrong answer. */
    boolean mayFail;
    boolean lacksSpace;
    boolean hasStarted;
    boolean hasStopped;
    long commits;
    private boolean stops;
    private Node node;

    Server() {
      process.preemptEvery(settings.preemptionInterval);
      process.onUncaught = error -> onError("a task has thrown " + error, error);
      process.onError = this::onError;
      process.start(Fiber.Kind.PLATFORM, this::main);
    }

    private void onError(String text, @Nullable Throwable cause) {
      if (mayFail || lacksSpace && Causes.isLackOfSpace(text, cause)
          || stops && Causes.include(cause, ClosedException.class)) {
        return;
      }
      world.fail("the node reports an error although no file operation has failed: " + text, cause);
    }

    private void main() {
      node = Machine.assemble(settings.nodeConfig("data"), process, disk);
      KvStore store = node.store();
      checkFoundData(store);
      ledgers.forEach(Ledger::forgetUnknown);
      hasStarted = true;
      if (isResting) return;
      if (redis != null) redis.onStarted(process, node);
      for (Ledger ledger : ledgers) {
        repeat(1, () -> {
          if (world.oneIn(8)) ledger.burst(store);
          ledger.write(store);
          commits++;
        });
      }
      repeat(8, () -> check(store, known()));
      if (world.oneIn(4)) repeat(8, () -> backUp(store));
    }

    /** A snapshot needs a stored timestamp. Where not even that fits, a plain scan must still find the data. */
    private void checkFoundData(KvStore store) {
      try {
        check(store, known());
      } catch (DiskFullException e) {
        if (!disk.givesNoSpace()) throw e;
        checkScan(store, known());
      }
    }

    /** Restores first, so that a fault lies between some backups and their restore. */
    private void backUp(KvStore store) {
      if (!backups.isEmpty()) {
        backups.restore(disk, restored -> check(restored, backedUp));
        tally.probes[Probe.BACKUP_RESTORED.ordinal()]++;
      }
      List<Ledger.State> before = known();
      backups.take(store);
      backedUp = before;
    }

    /** @param pauseSteps the longest pause between two operations */
    private void repeat(int pauseSteps, Runnable operation) {
      process.start(world.oneIn(2) ? Fiber.Kind.VIRTUAL : Fiber.Kind.PLATFORM, () -> {
        do Fiber.sleep(world.random.nextLong(2 * stepNanos * pauseSteps));
        while (!stops && attempt(operation));
      });
    }

    /** Returns false if the thread cannot go on. */
    private boolean attempt(Runnable operation) {
      try {
        operation.run();
        tally.operations++;
      } catch (ConflictException | BusyException e) {
        world.detail("node", e);
      } catch (NoKVException e) {
        world.detail("node", e);
        onError("an operation fails with " + e, e);
        return !(e instanceof OutcomeUnknownException);
      }
      return true;
    }

    void stop() {
      stops = true;
      process.start(Fiber.Kind.PLATFORM, () -> {
        node.close();
        hasStopped = true;
      });
    }
  }
}
