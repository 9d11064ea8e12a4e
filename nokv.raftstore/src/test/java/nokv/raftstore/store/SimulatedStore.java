package nokv.raftstore.store;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import nokv.engine.lsm.LsmEngineProvider;
import nokv.raftstore.admin.ClusterId;
import nokv.raftstore.admin.RoutedClusterClient;
import nokv.raftstore.admin.StorePrimary;
import nokv.raftstore.client.Router;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.LocalNetwork;
import nokv.raftstore.net.Network;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.placement.PlacementService;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.identity.StoreListRecord;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.txn.client.RaftStore;
import nokv.raftstore.txn.client.SafeIndexClient;
import nokv.raftstore.txn.server.LocalReader;
import nokv.raftstore.txn.server.RegionLoadStats;
import nokv.raftstore.txn.server.TransactionScheduler;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.StorageEngine;
import nokv.spi.Topology;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.internal.TxnOptions;
import nokv.testkit.ColdVfs;
import nokv.testkit.Simulation;
import nokv.vfs.MemVfs;
import nokv.vfs.fault.FaultVfs;
import nokv.vlog.VlogProvider;
import org.jspecify.annotations.Nullable;

/** One process of a simulated cluster: a real store, engine and value store on a strict in-memory disk. */
final class SimulatedStore {
  private static final String DIRECTORY = "store";

  final long id;
  private final Simulation world;
  private final SimulatedNetwork network;
  private Topology topology;
  private Map<String, String> raftOptions;
  private SuspendableClock clock;
  private final RegionAccess.LeadershipListener listener;
  private final Oracle oracle;
  /** Null to run without placement. */
  private final @Nullable PlacementOptions placement;
  private MemVfs disk;
  private Simulation.Node life;
  private ValueStore values;
  Environment environment;
  StorageEngine engine;
  KnownStores known;
  Store store;
  RegionAccess regions;
  StoreEndpoint endpoint;
  private TransactionScheduler commands;
  /** Selects the keys that are never in memory. */
  Predicate<byte[]> isCold = key -> false;
  /** Reads of such keys that would have waited for the disk. */
  int diskReads;
  /** Passes for commands whenever they look at the clock, as if they had waited for the disk in between. */
  long commandClockStepNanos;
  /** False = from its next start on, the engine lacks {@link StorageEngine#stage}. */
  boolean stagesVersions = true;
  private long stalledUntil;
  private long appliersStalledUntil;
  private @Nullable Runnable beforeLocalRead;
  private @Nullable CompletableFuture<Long> applyOutcome;
  private HangingLog hangingLog = new HangingLog();
  final HangingLog applying = new HangingLog();
  /** Runs when a request for a change of peers arrives. */
  Runnable beforeChangeOfPeers = () -> {};
  private @Nullable StoreIdentities identities;
  /** Takes effect at the next start. */
  boolean hasPageCache = true;

  SimulatedStore(long id, Simulation world, SimulatedNetwork network, Topology topology,
      Map<String, String> raftOptions, RegionAccess.LeadershipListener listener, Oracle oracle,
      @Nullable PlacementOptions placement) {
    this.id = id;
    this.world = world;
    this.network = network;
    this.topology = topology;
    this.raftOptions = raftOptions;
    this.listener = listener;
    this.oracle = oracle;
    this.placement = placement;
    disk = MemVfs.strict(world.random().nextLong());
  }

  boolean isUp() {
    return store != null;
  }

  /** Returns the identity in its last process; null = it has never run. */
  @Nullable
  StoreIdentity lastIdentity() {
    return identities == null ? null : identities.own();
  }

  /** Replaces the config file, which is read at the next start. */
  void configure(Topology edited) {
    topology = edited;
  }

  /** Changes options of the block {@code raft} for the next start. */
  void setOptions(Map<String, String> changed) {
    raftOptions = new HashMap<>(raftOptions);
    raftOptions.putAll(changed);
  }

  void start() {
    start(List.of());
  }

  /**
   * @param rules faults of the disk until the next start, in the form of the config file
   */
  void start(List<Map<String, Object>> rules) {
    life = world.start();
    hangingLog = new HangingLog();
    clock = new SuspendableClock(life);
    Environment plain = life.environment();
    environment = new Environment(clock, plain.io(), plain.background(), life, plain.random(), plain.memory(),
        plain.metrics());
    Vfs files = hasPageCache ? disk : new ColdVfs(disk);
    openEngine(environment, rules.isEmpty() ? files : FaultVfs.over(files, world.random().nextLong(), rules));
    known = StoreListRecord.restore(engine, topology, placement == null ? 0 : placement.replicas());
    Network own = network.of(id, other -> known.address(other) != null);
    // The names in the blocks raft and txn differ, so tests give them in one map.
    var given = Options.parse("raft",
        Stream.concat(StoreOptions.DECLARED.stream(), TxnOptions.DECLARED.stream()).toList(), raftOptions);
    var options = StoreOptions.of("raft", given, TxnOptions.of(given));
    StorageEngine wrapped = hangingLog.over(applying.overApplying(withApplyOutcome(
        stagesVersions ? engine : Proxies.changeResult(StorageEngine.class, engine, "stage", any -> null))));
    var ofStore = new Environment(clock, stallable(life, () -> appliersStalledUntil), environment.background(), life,
        environment.random(), environment.memory(), environment.metrics(), environment.syncs(), environment.events());
    store = Store.open(new StoreResources(ofStore, environment.io(), environment.timer(), wrapped,
        RaftLogs.open(() -> wrapped, Store.cacheBytes(options, environment.memory())), known, own), options, config());
    regions = store.regionAccess();
    regions.listen(listener);
    Executor reads = stallable(life, () -> stalledUntil);
    commands = new TransactionScheduler(new Environment(slowed(clock), reads, environment.background(), life,
        environment.random(), environment.memory(), environment.metrics()), reads, watched(engine), regions,
        store.safePoint(),
        store.recentWrites(), 1 << 20);
    var placed = placement == null
        ? null
        : new PlacementService(environment, placement, topology, known, store, engine, commands.loadStats());
    identities = store.identities;
    StoreEndpoint dispatcher = store.endpoint(request -> placed != null && PlacementService.isFor(request)
        ? placed.handle(request)
        : commands.handle(request));
    endpoint = Proxies.intercept(StoreEndpoint.class, dispatcher, (_, arguments, call) -> {
      if (arguments.length > 0 && arguments[0] instanceof Request request && request.hasChangePeer())
        beforeChangeOfPeers.run();
      return call.proceed();
    });
    network.up(id, endpoint);
    var router = new Router(environment, own, topology, known, Router.Settings.of(topology));
    store.start(new RoutedClusterClient(router, topology, store.identities));
    commands.start(oracle);
    if (placed != null) {
      var client = new RaftStore(environment, router, oracle, 1 << 20, placement.lease());
      placed.start(router, oracle, client.changeFeeds());
    }
    ClusterId.initialize(environment, router, store.identities);
  }

  /** Returns an executor whose tasks wait for the end of a stall. */
  private Executor stallable(Simulation.Node process, LongSupplier endNanos) {
    Executor io = environment.io();
    return task -> {
      long left = endNanos.getAsLong() - world.nanos();
      if (left > 0) process.schedule(Duration.ofNanos(left), task);
      else io.execute(task);
    };
  }

  private Clock slowed(Clock real) {
    return new Clock() {
      private long aheadNanos;

      @Override
      public long millis() {
        return real.millis();
      }

      @Override
      public long nanos() {
        aheadNanos += commandClockStepNanos;
        return real.nanos() + aheadNanos;
      }
    };
  }

  private StorageEngine watched(StorageEngine real) {
    return Proxies.intercept(StorageEngine.class, real, (method, arguments, call) -> {
      if (arguments.length == 3 && arguments[1] instanceof byte[] key && isCold.test(key)) {
        if (MemoryOnly.isActive()) throw RerunException.miss(CompletableFuture.completedFuture(true));
        diskReads++;
      }
      if (method.equals("getEntry") && beforeLocalRead instanceof Runnable events) {
        beforeLocalRead = null;
        events.run();
      }
      return call.proceed();
    });
  }

  private StorageEngine withApplyOutcome(StorageEngine real) {
    return Proxies.intercept(StorageEngine.class, real,
        (method, _, call) -> applyOutcome != null && method.equals("apply") ? applyOutcome : call.proceed());
  }

  /** Makes the engine apply no further batch, and return this future instead. */
  void answerAppliesWith(CompletableFuture<Long> outcome) {
    applyOutcome = outcome;
  }

  /** Stalls the commands that begin within some time until its end, between their check and their evaluation. */
  void stallCommands(Duration time) {
    stalledUntil = world.nanos() + time.toNanos();
  }

  /** Stalls the tasks of the appliers, while the store loop and the engine go on. */
  void stallAppliers(Duration time) {
    appliersStalledUntil = world.nanos() + time.toNanos();
  }

  /** Stalls the next read of this process's own clients after its checks, while any events happen. */
  void stallLocalRead(Runnable events) {
    beforeLocalRead = events;
  }

  /**
   * Returns a client in the process of this store. It outlives a crash, after which it no longer reaches this store.
   *
   * @param others its way to the other stores
   */
  RaftStore localClient(Environment own, Network others) {
    return localClient(own, others, Router.Settings.of(topology));
  }

  RaftStore localClient(Environment own, Network others, Router.Settings settings) {
    var local = new LocalNetwork(others, id, endpoint, own);
    var router = new Router(own, local, topology, settings);
    return new RaftStore(own, router, oracle, 1 << 20, Duration.ofHours(1), () -> {
      throw new UnsupportedOperationException();
    }, localReader(),
        !store.leaders().together()
            ? List.of()
            : List.of(new StorePrimary(own, store.primary(), regions, engine, router),
                new SafeIndexClient(own, local, id, regions.replicas(), store.primary()::primary,
                    store.diskMonitor()::needsRelief)));
  }

  LocalReader localReader() {
    return commands.localReader();
  }

  /** Opens the engine without a store, like another user of the directory. Closed by {@link #crash}. */
  StorageEngine openWithoutStore() {
    life = world.start();
    openEngine(life.environment(), disk);
    return engine;
  }

  NodeConfig config() {
    return new NodeConfig("test", DIRECTORY, NodeConfig.Plugins.EMBEDDED, topology, Map.of(), id, false);
  }

  private void openEngine(Environment environment, Vfs vfs) {
    var vlog = new VlogProvider();
    values = vlog.open(environment, Options.parse("vlog", vlog.options(),
        Map.of("threshold", "200", "segment_size", "64KiB")), vfs, DIRECTORY, false);
    var lsm = new LsmEngineProvider();
    engine = lsm.open(environment, Options.parse("engine", lsm.options(),
        Map.of("memtable_size", "64KiB", "block_cache_size", "256KiB", "level_size", "128KiB", "table_size", "32KiB",
            "wal_segment_size", "64KiB")),
        vfs, values, DIRECTORY, false);
  }

  RegionLoadStats traffic() {
    return commands.loadStats();
  }

  /** Changes the wall clock of the process. */
  void stepClock(Duration by) {
    life.stepWallClock(by);
  }

  /** Returns true if the last task run by the world belonged to this process. */
  boolean ranLast() {
    return store != null && world.hasJustRun(life);
  }

  /** Makes every operation fail that needs more disk space. */
  void fillDisk() {
    disk.capacity(0);
  }

  /** Leaves so many bytes free. Unlike after {@link #fillDisk}, the space of deleted files can be used again. */
  void limitDisk(long freeBytes) {
    long much = 1L << 40;
    disk.capacity(much);
    disk.capacity(much - disk.freeBytes(DIRECTORY) + freeBytes);
  }

  void freeDisk() {
    disk.capacity(Long.MAX_VALUE);
  }

  /** Gives the process no processor for some time. Messages to it remain unread. */
  void pause(Duration time) {
    life.pause(time);
    network.pause(id, time);
  }

  /** Like {@link #pause}, while the monotonic clock stands still, and perhaps the wall clock. */
  void suspend(Duration time, boolean wallClockToo) {
    if (clock.isSuspended()) return;
    pause(time);
    clock.suspend(time, wallClockToo);
  }

  /** Like {@link #pause}, but messages reach the mailbox of the store loop meanwhile. */
  void pauseLoop(Duration time) {
    if (!clock.isSuspended()) life.pause(time);
  }

  /** Delays the completion of each further log append. */
  void slowLog(Duration delay) {
    hangingLog.delay(life, delay);
  }

  /** Suspends or resumes the completion of log appends. */
  void hangLog(boolean hangs) {
    hangingLog.hang(hangs);
  }

  /** Makes all further disk operations fail. Must be followed by a crash. */
  void cutPower() {
    if (!disk.poweredOff()) disk.cutPowerAt(disk.operations() + 1);
  }

  /** Cuts the power. A random part of the unsynced data survives. */
  void crash() {
    crash(world.random().nextInt(3) / 2.0);
  }

  /**
   * @param survival probability with which each unsynced part survives
   */
  void crash(double survival) {
    network.down(id);
    cutPower();
    if (store != null) store.close();
    life.runTasks();
    life.kill();
    close(engine);
    close(values);
    store = null;
    regions = null;
    endpoint = null;
    engine = null;
    values = null;
    disk = disk.afterPowerLoss(survival);
  }

  private static void close(@Nullable AutoCloseable part) {
    try {
      if (part != null) part.close();
    } catch (Exception e) {
      // Its files are gone.
    }
  }

  // Operations on the disk while the process is down

  /** Runs an operator command on the directory, with real threads because such commands block. */
  <T> T runOffline(BiFunction<Environment, StorageEngine, T> command) {
    try (var owned = Environment.system(2, 1 << 28, new MetricRegistry())) {
      openEngine(owned.environment(), disk);
      try {
        return command.apply(owned.environment(), engine);
      } finally {
        close(engine);
        close(values);
        engine = null;
        values = null;
      }
    }
  }

  /** Replaces the disk by an empty one. */
  void loseDisk() {
    disk = MemVfs.strict(world.random().nextLong());
  }

  /** Returns the current disk, which can be restored later or given to another store. */
  MemVfs disk() {
    return disk;
  }

  void setDisk(MemVfs given) {
    disk = given;
  }
}
