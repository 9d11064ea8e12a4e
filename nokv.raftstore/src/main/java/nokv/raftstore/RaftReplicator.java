package nokv.raftstore;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.raftstore.admin.ClusterId;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.admin.RegionLimits;
import nokv.raftstore.admin.RegionSplitter;
import nokv.raftstore.admin.RoutedClusterClient;
import nokv.raftstore.admin.StorePrimary;
import nokv.raftstore.client.Router;
import nokv.raftstore.health.HealthPoller;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.net.GrpcNetwork;
import nokv.raftstore.net.GrpcServer;
import nokv.raftstore.net.GrpcTransport;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.LocalNetwork;
import nokv.raftstore.net.Network;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.placement.PlacementService;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.PlacementStatus;
import nokv.raftstore.proto.PlacementStatusRequest;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.store.RequestHandler;
import nokv.raftstore.store.Store;
import nokv.raftstore.store.StoreResources;
import nokv.raftstore.store.identity.StoreListRecord;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.txn.client.BackupTarget;
import nokv.raftstore.txn.client.RaftRegister;
import nokv.raftstore.txn.client.RaftStore;
import nokv.raftstore.txn.client.SafeIndexClient;
import nokv.raftstore.txn.server.FenceGuard;
import nokv.raftstore.txn.server.LocalReader;
import nokv.raftstore.txn.server.TransactionScheduler;
import nokv.runtime.access.Security;
import nokv.runtime.commit.WriteThrottle;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.fetch.BlockingEngineGuard;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.OwnMetrics;
import nokv.spi.PeriodicTask;
import nokv.spi.PluginRegistry;
import nokv.spi.RegionHook;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.StorageEngine;
import nokv.spi.Timer;
import nokv.spi.Topology;
import nokv.spi.txn.Primary;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** The cluster parts of one process: the network to the stores and, in the process of a store, that store. */
final class RaftReplicator implements Replicator, Topology.StoreSource {
  /** Time for which a starting store waits for the first answer of another store. */
  private static final Duration ADMISSION_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration STORES_REFRESH = Duration.ofMinutes(1);

  private final Environment environment;
  private final ReplicatorSettings settings;
  private final NodeConfig config;
  private final GrpcTransport transport;
  private final PluginRegistry plugins;
  private final Router router;
  private final HealthPoller health;
  private final @Nullable TransactionScheduler commands;
  private final @Nullable FenceGuard fence;
  private final @Nullable PlacementService placement;
  private final @Nullable StorageEngine engine;
  private final @Nullable Store ownStore;
  private final @Nullable StorePrimary primary;
  private final @Nullable SafeIndexClient safeIndexes;
  /** Open parts; the last opened is closed first. */
  private final Deque<AutoCloseable> openParts;

  /**
   * Settings of the replicator, apart from those of the store.
   *
   * @param ioThreads number of event loops for all connections
   * @param spreadLimits those of regions while the leaders are spread
   * @param togetherLimits those of regions while the cluster has a primary
   */
  record ReplicatorSettings(Duration deadline, Duration attemptTimeout, long maxTransactionBytes, long commandBytes,
      int ioThreads, RegionLimits spreadLimits, RegionLimits togetherLimits,
      PlacementOptions placement) {}

  private RaftReplicator(Environment environment, ReplicatorSettings settings, NodeConfig config,
      PluginRegistry plugins, GrpcTransport transport, Network network, HealthPoller health,
      Router router, @Nullable TransactionScheduler commands, @Nullable FenceGuard fence,
      @Nullable PlacementService placement, @Nullable StorageEngine engine, @Nullable Store ownStore,
      Deque<AutoCloseable> parts) {
    this.environment = environment;
    this.settings = settings;
    this.config = config;
    this.plugins = plugins;
    this.transport = transport;
    this.router = router;
    this.health = health;
    this.commands = commands;
    this.fence = fence;
    this.placement = placement;
    this.engine = engine;
    this.ownStore = ownStore;
    this.openParts = parts;
    primary = ownStore != null && engine != null
        ? new StorePrimary(environment, ownStore.primary(), ownStore.regionAccess(), engine, router)
        : null;
    safeIndexes = ownStore == null
        ? null
        : new SafeIndexClient(environment, network, Objects.requireNonNull(config.storeId()),
            ownStore.regionAccess().replicas(), ownStore.primary()::primary, ownStore.diskMonitor()::needsRelief);
    if (safeIndexes != null) {
      var metrics = new OwnMetrics(environment.metrics());
      metrics.gauge("client.follower_reads_replica", safeIndexes::isInUse);
      parts.push(metrics);
    }
  }

  static RaftReplicator open(Environment shared, ReplicatorSettings settings, StoreOptions options,
      NodeConfig config, PluginRegistry plugins,
      Supplier<StorageEngine> engine) {
    Environment environment = shared.supervised("replication");
    var parts = new ArrayDeque<AutoCloseable>();
    try {
      var transport = closeLater(parts, new GrpcTransport(environment, Security.of(config), settings.ioThreads));
      Long own = config.storeId();
      if (own == null) {
        var stores = new KnownStores(config.topology());
        var network = closeLater(parts, new GrpcNetwork(transport, 0, stores::address));
        var health = closeLater(parts, new HealthPoller(environment, network, stores, 0, address -> {}));
        Router router = router(environment, settings, config, network, stores, health);
        // A client that is idle while all stores of its config file are replaced would find none otherwise. Stores
        // receive the list with their reports.
        closeLater(parts, PeriodicTask.start(environment, "list of stores", STORES_REFRESH, router::refreshStores));
        return new RaftReplicator(environment, settings, config, plugins, transport, network, health, router, null,
            null, null, null, null, parts);
      }
      var logs = RaftLogs.open(engine, Store.cacheBytes(options, environment.memory()));
      StorageEngine plugin = engine.get();
      StorageEngine opened = plugin.allowsEventLoops() ? plugin : BlockingEngineGuard.around(plugin);
      var stores = StoreListRecord.restore(opened, config.topology(), settings.placement.replicas());
      var network = closeLater(parts, new GrpcNetwork(transport, own, stores::address));
      Executor tasks = environment.failStop().executor("the store loop", transport);
      Timer ticks = environment.failStop().timer("the store loop", transport::schedule);
      var store = closeLater(parts,
          Store.open(new StoreResources(environment, tasks, ticks, opened, logs, stores, network), options, config));
      var regions = store.regionAccess();
      var commands = closeLater(parts,
          new TransactionScheduler(environment, tasks, opened, regions, store.safePoint(),
              store.recentWrites(), settings.commandBytes));
      var placement = closeLater(parts,
          new PlacementService(environment, settings.placement, config.topology(), stores, store, opened,
              commands.loadStats()));
      var fence = new FenceGuard(environment, opened, commands,
          ClusterFence.configuredSource(config));
      RequestHandler handler = request -> PlacementService.isFor(request)
          ? placement.handle(request)
          : fence.handle(request);
      var local = closeLater(parts, new LocalNetwork(network, own, store.endpoint(handler), environment));
      var health = closeLater(parts, new HealthPoller(environment, local, stores, own, store::announceFrontend));
      var router = router(environment, settings, config, local, stores, health);
      store.start(new RoutedClusterClient(router, config.topology(), store.identities()));
      var throttled = new ThrottledHandler(handler, throttle(opened), environment.timer(), settings.commandBytes);
      closeLater(parts, new GrpcServer(transport, listenAddr(config, own), store.endpoint(throttled)));
      awaitAdmission(store, own);
      health.start();
      closeLater(parts, new RegionSplitter(environment, store.catalog(), store.sizes(), opened,
          new RegionAdmin(environment, router, config.topology()),
          () -> store.leaders().together() ? settings.togetherLimits : settings.spreadLimits, commands.loadStats(),
          store.diskMonitor()::report)).start();
      return new RaftReplicator(environment, settings, config, plugins, transport, local, health, router, commands,
          fence, placement, opened, store, parts);
    } catch (RuntimeException e) {
      close(parts);
      throw e;
    }
  }

  private static WriteThrottle throttle(@Nullable StorageEngine engine) {
    // Not the engine itself, which a store's unwrap would hand out.
    return engine instanceof WriteThrottle throttle ? throttle::reserve : WriteThrottle.NONE;
  }

  /** Refuses a directory of another cluster before the store is reported as ready, if another store is running. */
  private static void awaitAdmission(Store store, long storeId) {
    var first = CompletableFuture.anyOf(store.admitted().toCompletableFuture(), store.refused().toCompletableFuture());
    try {
      if (first.get(ADMISSION_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS) instanceof NoKVException refused) {
        // Also for a store that was removed: it is a mistake to start one.
        throw new ConfigException(Objects.requireNonNull(refused.getMessage()));
      }
    } catch (TimeoutException e) {
      // No other store is running.
    } catch (ExecutionException e) {
      throw new IllegalStateException("admission cannot fail", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnavailableException("interrupted while store " + storeId + " was starting", e);
    }
  }

  private static Router router(Environment environment, ReplicatorSettings settings, NodeConfig config,
      Network network, KnownStores stores, HealthPoller health) {
    return new Router(environment, network, config.topology(), stores,
        new Router.Settings(config.topology().maxRetries(), settings.deadline, settings.attemptTimeout),
        health::allLeadersAnswer);
  }

  private static String listenAddr(NodeConfig config, long storeId) {
    return config.topology().stores().stream().filter(store -> store.storeId() == storeId).findFirst().orElseThrow()
        .listenAddr();
  }

  private static <T extends AutoCloseable> T closeLater(Deque<AutoCloseable> parts, T part) {
    parts.push(part);
    return part;
  }

  /** Returns the client for operations on the cluster's regions. */
  RegionAdmin admin() {
    return new RegionAdmin(environment, router, config.topology());
  }

  /** Returns the state of the placement service, regardless of the store on which it runs. */
  CompletionStage<PlacementStatus> placement(PlacementStatusRequest asked) {
    return Stages.plain(router.send(PlacementKey.bytes(),
        Request.newBuilder().setPlacementStatus(asked))
        .thenApply(Response::getPlacementStatus));
  }

  /** Changes the state of a store, or the setting for the leaders. */
  CompletionStage<?> changeStores(ChangeStore.Builder change) {
    return Stages.plain(router.send(PlacementKey.bytes(), Request.newBuilder().setChangeStore(change)));
  }

  /** Returns the stores that this process knows. */
  List<Long> storeIds() {
    return router.stores().ids();
  }

  /** Returns the number of peers that each region should have. */
  int replicas() {
    return router.stores().replicas();
  }

  /** Returns true if a store is known to have been removed from the cluster. */
  boolean isRemoved(long store) {
    Stages.await(router.refreshStores());
    return router.stores().isRemoved(store);
  }

  /** Also asks for the newest list: the caller may have found no server on the stores that this process knows. */
  @Override
  public List<String> storeAddresses() {
    router.refreshStores();
    return router.stores().members().stream().map(StoreMember::getAddr).toList();
  }

  @Override
  public void watch(RegionHook hook) {
    if (ownStore != null) ownStore.watch(hook);
  }

  @Override
  public Register register(String name) {
    return new RaftRegister(router, name);
  }

  /** Connects a store's process to the oracle. The store needs the maximum read timestamp to commit in one phase. */
  @Override
  public KvStore store(Oracle oracle) {
    if (commands != null) commands.start(oracle);
    if (ownStore == null) router.checkRelease();
    LocalReader local = commands == null || fence == null ? null : commands.localReader().behind(fence);
    var store = new RaftStore(environment, router, oracle, settings.maxTransactionBytes,
        settings.placement.assumedLease(),
        () -> BackupTarget.open(environment, config, plugins, engine), local,
        Stream.of(health, throttle(engine), primary, safeIndexes, router).filter(Objects::nonNull).toList());
    if (fence != null) fence.start(store, router::pass);
    if (placement != null) placement.start(router, oracle, store.changeFeeds());
    if (ownStore != null) ClusterId.initialize(environment, router, ownStore.identities());
    return store;
  }

  /**
   * Returns the newest version in this process's engine or in a promoted directory. Later versions are covered by the
   * ceiling that the cluster's oracle stores itself.
   */
  @Override
  public CompletionStage<Long> newestVersion() {
    return register(EmbeddedStorePromotion.NEWEST_VERSION_REGISTER).read()
        .thenApply(promoted -> Math.max(promoted, engine == null ? 0 : engine.maxVersion()));
  }

  @Override
  public Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    stats.put("transport", transport.stats());
    String certificateProblem = transport.certificateProblem(ownStore != null);
    if (certificateProblem != null) stats.put("certificate", Map.of("waits_for", certificateProblem));
    Map<String, Object> cluster = health.stats();
    if (!cluster.isEmpty()) stats.put("cluster", cluster);
    if (placement != null) stats.put("placement", placement.stats());
    if (ownStore != null) {
      stats.put("store", ownStore.stats());
      stats.put("identity", identity(ownStore));
    }
    return stats;
  }

  private Map<String, Object> identity(Store store) {
    var identity = new LinkedHashMap<String, Object>();
    StoreIdentity own = store.identities().own();
    identity.put("cluster", Long.toHexString(own.getClusterId()));
    identity.put("store", own.getStoreId());
    identity.put("directory", Long.toHexString(own.getDirectoryId()));
    if (!store.startupObstacle().isEmpty()) identity.put("waits_for", store.startupObstacle());
    if (!health.hasCaughtUp()) identity.put("catching_up", true);
    if (store.hasStopped()) identity.put("stopped", true);
    return identity;
  }

  @Override
  public CompletionStage<? extends NoKVException> failure() {
    return ownStore == null ? Replicator.super.failure() : ownStore.refused();
  }

  @Override
  public long copyOpenedMillis() {
    byte[] time = engine == null ? null : engine.metadata(StorageEngine.COPY_OPENED);
    return time == null ? 0 : ByteBuffer.wrap(time).getLong();
  }

  @Override
  public Optional<Primary> primary() {
    return Optional.ofNullable(primary);
  }

  @Override
  public void close() {
    if (primary != null && !openParts.isEmpty()) primary.beforeStop();
    close(openParts);
  }

  private static void close(Deque<AutoCloseable> parts) {
    NoKVException failure = null;
    for (AutoCloseable part; (part = parts.poll()) != null;) {
      try {
        part.close();
      } catch (Exception e) {
        var error = e instanceof NoKVException known
            ? known
            : new NoKVException("closing " + part.getClass().getSimpleName() + ": " + e.getMessage(), e);
        if (failure == null) failure = error;
        else failure.addSuppressed(error);
      }
    }
    if (failure != null) throw failure;
  }
}
