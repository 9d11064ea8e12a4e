package nokv.simulation;

import static nokv.simulation.world.World.SECOND;

import java.util.List;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.raftstore.store.Store;
import nokv.runtime.Node;
import nokv.runtime.fence.ClusterFence;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedClock;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.standby.SimulatedStandby;
import org.jspecify.annotations.Nullable;

/**
 * A host with its clocks and its disk, and the supervisor of its process. The process is assembled by {@link Node}, as
 * in production. It runs whenever no fault keeps it down.
 */
final class Machine {
  static final String VFS = "simulated";
  private static final NodeConfig.Plugins SELECTED = new NodeConfig.Plugins(VFS, "vlog", "lsm", "raft", "tso",
      List.of());
  private static final PluginRegistry PLUGINS = PluginRegistry.installed().with(VfsProvider.class, new VfsProvider() {
    @Override
    public String name() {
      return VFS;
    }

    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return SimulatedProcess.current().disk.mount();
    }
  });

  enum Role { STORE, CLIENT, TIMESTAMPS, STANDBY }

  final Role role;
  /** For a store, also its id. */
  final int host;
  final SimulatedClock clock;
  SimulatedDisk disk;
  SimulatedProcess process;
  /** These are null until the process has come that far. */
  @Nullable
  Store raft;
  @Nullable
  Node node;
  @Nullable
  KvStore store;
  /** True after an I/O error, after which the process may fail in any way but a wrong answer. */
  boolean damaged;
  boolean hasForeignDisk;
  boolean hasFront;
  /** True once the operator has asked for the removal of this store. */
  boolean isLeaving;
  /** The number of faults that strike it at present. */
  int faults;
  private final Cluster cluster;
  private final World world;
  private @Nullable AutoCloseable running;
  private boolean stopping;
  /** The number of faults that keep the process down. */
  private int outages;

  Machine(Cluster cluster, Role role, int host) {
    this.cluster = cluster;
    this.role = role;
    this.host = host;
    world = cluster.world;
    clock = new SimulatedClock(world, 1 + cluster.settings.drift * world.random.nextDouble(-1, 1));
    disk = newDisk();
  }

  SimulatedDisk newDisk() {
    var empty = cluster.settings.newDisk();
    empty.onOperation = (operation, path) -> cluster.onFileOperation.accept(operation, path);
    return empty;
  }

  /** Returns true if the process has started and is not stopping. */
  boolean isUp() {
    return running != null && !stopping;
  }

  boolean isHealthy() {
    return isUp() && faults == 0 && !damaged;
  }

  boolean isStopping() {
    return stopping;
  }

  boolean mayFail() {
    return damaged || stopping;
  }

  // Starting

  void startIfDue() {
    if (outages > 0 || (process != null && process.isAlive())) return;
    process = new SimulatedProcess(world, toString(), host, clock);
    process.preemptEvery(cluster.preemptionInterval);
    process.onUncaught = error -> onError("a task has thrown " + error, error);
    process.onError = this::onError;
    world.note(this, "starts");
    process.start(Fiber.Kind.PLATFORM, this::main);
  }

  private NodeConfig drawConfig() {
    return new NodeConfig("the simulation", "data", SELECTED, cluster.topologyOf(this),
        cluster.settings.drawBlocks(this == cluster.auditor), role == Role.STORE ? Long.valueOf(host) : null, false);
  }

  /** Returns a node of this machine, of which nothing is open yet. */
  Node assemble(SimulatedProcess in, SimulatedDisk on) {
    return assemble(drawConfig(), in, on);
  }

  static Node assemble(NodeConfig config, SimulatedProcess in, SimulatedDisk on) {
    in.disk = on;
    return Node.assemble(config, in.environment(false), PLUGINS);
  }

  private void main() {
    try {
      if (role == Role.TIMESTAMPS) {
        running = PLUGINS.get(OracleProvider.class, "tso").roles().getFirst().start()
            .start(drawConfig(), process.environment(false), PLUGINS);
        return;
      }
      boolean follows = role == Role.STANDBY;
      node = follows ? assemble(cluster.settings.nodeConfig("data"), process, disk) : assemble(process, disk);
      AutoCloseable opened = follows ? SimulatedStandby.follow(node, drawConfig()) : node;
      store = node.store();
      running = opened;
    } catch (NoKVException e) {
      onStartFailed(e);
      return;
    }
    disk.hasStore = true;
    node.failure().thenAccept(reason -> {
      if (isRemoval(reason)) world.after(0, () -> cluster.retire(this));
      else world.fail(this + " shuts down: " + reason.getMessage(), reason);
    });
    cluster.onStarted.accept(this);
  }

  private void onStartFailed(NoKVException error) {
    if (isRemoval(error)) {
      cluster.retire(this);
      return;
    }
    boolean refused = hasForeignDisk && error instanceof ConfigException;
    // Only a new store may need space to start.
    boolean lacksSpace = !disk.hasStore && Causes.isLackOfSpace(error);
    boolean meetsRestore = cluster.hasRestorer
        && String.valueOf(error.getMessage()).contains(ClusterFence.RESTORE_UNFINISHED);
    if (!refused && !damaged && !lacksSpace && !meetsRestore) {
      world.fail(this + " does not start: " + error.getMessage(), error);
    }
    world.note(this, "does not start: " + error.getMessage());
    world.after(SECOND / 2, keepDown());
    kill();
  }

  private boolean isRemoval(Throwable reason) {
    return isLeaving && String.valueOf(reason.getMessage()).contains("was removed");
  }

  /** Returns true for the error that faults of other stores can cause. */
  static boolean isLackOfLeader(String text) {
    return text.contains("finds no leader");
  }

  private void onError(String text, @Nullable Throwable cause) {
    if (damaged || (stopping && Causes.include(cause, ClosedException.class))) return;
    if (cause == null && (isLackOfLeader(text) || disk.wasLimited() && Causes.isLackOfSpace(text, null))) return;
    world.fail(this + " reports an error although no file operation has failed: " + text, cause);
  }

  // Faults

  /** Prevents a start until the result has run. */
  Runnable keepDown() {
    outages++;
    return () -> {
      outages--;
      startIfDue();
    };
  }

  /** Ends the process at once. Its unsynced writes stay in the page cache. */
  void kill() {
    if (!process.isAlive()) return;
    process.kill();
    disk.unmount();
    raft = null;
    node = null;
    store = null;
    running = null;
    damaged = false;
    stopping = false;
  }

  void cutPower(double survival) {
    kill();
    world.note(this, "loses power, and keeps " + Math.round(100 * survival) + " % of its unsynced data");
    disk.losePower(survival);
  }

  /** Closes the process as after SIGTERM. One with a Redis front is killed, because Netty would wait in real time. */
  void stop() {
    if (hasFront) kill();
    if (!isUp()) return;
    stopping = true;
    AutoCloseable closed = running;
    SimulatedProcess own = process;
    world.after(History.TIMEOUT_NANOS / 2, () -> {
      if (own.isAlive()) world.fail(this + " does not stop: " + own.describeThreads());
    });
    own.start(Fiber.Kind.PLATFORM, () -> {
      try {
        closed.close();
      } catch (Exception e) {
        if (!Causes.isLackOfSpace(e)) onError("cannot stop: " + e, e);
      }
      world.note(this, "has stopped");
      kill();
      startIfDue();
    });
  }

  @Override
  public String toString() {
    return switch (role) {
      case STORE -> "store " + host;
      case CLIENT -> "client " + host;
      case TIMESTAMPS -> "tso " + host;
      case STANDBY -> "standby " + host;
    };
  }
}
