package nokv.runtime;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.history.UnfinishedImports;
import nokv.runtime.plugins.NodeDirectory;
import nokv.runtime.plugins.OpenedPlugin;
import nokv.runtime.plugins.PluginGuard;
import nokv.runtime.plugins.UnusedOptions;
import nokv.runtime.standby.SourceFacts;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.runtime.version.FormatLevel;
import nokv.spi.Command;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.OwnMetrics;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.RegionHookProvider;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsProvider;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * One assembled node with all layers shown in {@code docs/internals/architecture.md}. Layers open on first use, from
 * the bottom up, and close from the top down. Thread-safe.
 */
public final class Node implements AutoCloseable {
  private static final Duration STANDBY_CHECK_LIMIT = Duration.ofSeconds(3);

  private final NodeConfig config;
  private final Environment environment;
  private final PluginRegistry plugins;
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private final OwnMetrics gauges;
  private @Nullable Vfs vfs;
  private @Nullable PluginGuard guard;
  private @Nullable ValueStore values;
  private @Nullable StorageEngine engine;
  private @Nullable Replicator replicator;
  private @Nullable Oracle oracle;
  private @Nullable KvStore store;
  /** True if the directory may have the mark of the operation that uses this node. */
  private boolean filling;

  private Node(NodeConfig config, Environment environment, PluginRegistry plugins) {
    this.config = config;
    this.environment = environment;
    this.plugins = plugins;
    gauges = closeWithNode(new OwnMetrics(environment.metrics()));
    gauges.gauge("memory.limit_bytes", environment.memory()::limitBytes);
    gauges.gauge("memory.claimed_bytes", environment.memory()::claimedBytes);
  }

  /**
   * Creates a node whose parts are not open yet. Each part opens on first access.
   *
   * @param config the node's configuration
   * @param environment clock, threads and other resources
   * @param plugins the installed plugins
   * @return the node; always close it, even if opening a part failed
   * @throws ConfigException if an encryption key is set, but the selected file system would write plain text
   */
  public static Node assemble(NodeConfig config, Environment environment, PluginRegistry plugins) {
    var node = new Node(config, environment, plugins);
    // Also without a directory: a gateway writes backups and temporary files.
    if (UnusedOptions.keyOf(config, plugins) instanceof UnusedOptions key && !config.plugins().vfs().equals("mem")) {
      try {
        // A plugin may wrap the encrypting one without an option that names it.
        if (node.vfs().unencrypted() == null) throw key.plainTextRefusal(config);
      } catch (RuntimeException e) {
        try (node) {
          throw e;
        }
      }
    }
    return node;
  }

  /**
   * Returns the configured file system, which also measures the latency of syncs.
   *
   * @return the file system
   * @throws nokv.api.ConfigException if the plugin is unknown or one of its options is invalid; this holds for all
   *     parts
   */
  public synchronized Vfs vfs() {
    if (vfs == null) {
      var provider = plugins.get(VfsProvider.class, config.plugins().vfs());
      Vfs files = OpenedPlugin.require(provider, provider.openForNode(environment, config, plugins));
      vfs = closeWithNode(new SlowDisk(files, environment, config.directory()));
      for (var each : plugins.all(StorageEngineProvider.class)) each.upgradeDirectory(vfs, config.directory());
    }
    return vfs;
  }

  /**
   * Returns the storage engine, opened with its value store.
   *
   * @return the engine
   * @throws nokv.api.LockedException if another process has the directory open
   * @throws nokv.api.CorruptException if a file is damaged
   * @throws ConfigException if the data need other plugins than the selected ones; nothing was changed
   * @throws NoKVException if the directory has an {@link UnfinishedMark}
   */
  public synchronized StorageEngine engine() {
    return openEngine(false, null);
  }

  private synchronized StorageEngine openEngine(boolean forReplicator, EngineLog.@Nullable Replay visitor) {
    if (engine == null) {
      var valueProvider = plugins.get(ValueStoreProvider.class, config.plugins().valueStore());
      var engineProvider = plugins.get(StorageEngineProvider.class, config.plugins().engine());
      var engineOptions = config.options(engineProvider);
      var valueOptions = config.options(valueProvider);
      Vfs files = vfs();
      if (!filling) UnfinishedMark.requireNone(files, config.directory());
      var checked = new PluginGuard(new NodeDirectory(config, environment, plugins, files));
      checked.requireForOpening(forReplicator);
      gauges.gauge("disk.free_bytes", () -> freeBytes(files));
      var valueStore = closeWithNode(valueProvider,
          valueProvider.open(environment, valueOptions, files, config.directory(), config.readOnly()));
      values = valueStore;
      engine = closeWithNode(engineProvider, visitor == null
          ? engineProvider.open(environment, engineOptions, files, valueStore, config.directory(), config.readOnly())
          : engineProvider.openAndReplay(environment, engineOptions, files, valueStore, config.directory(), visitor));
      checked.record(false);
      guard = checked;
    }
    return engine;
  }

  /** Returns null for a directory that is gone. A gauge that throws would stop the report of all other metrics. */
  private @Nullable Long freeBytes(Vfs files) {
    try {
      return files.freeBytes(config.directory());
    } catch (VfsException e) {
      return null;
    }
  }

  /** The supplier of the engine that a node passes to its replicator. Preview. */
  public final class EngineOpener implements Supplier<StorageEngine> {
    private EngineOpener() {}

    @Override
    public StorageEngine get() {
      return openEngine(true, null);
    }

    /**
     * Opens the engine with {@link StorageEngineProvider#openAndReplay}.
     *
     * @param visitor receives the replicator's records
     * @return false if nothing was replayed, because the engine is open already or read-only
     */
    public boolean openAndReplay(EngineLog.Replay visitor) {
      synchronized (Node.this) {
        if (engine != null || config.readOnly()) return false;
        openEngine(true, visitor);
        return true;
      }
    }
  }

  /**
   * Opens the engine for an operation that fills the directory, also if an earlier run of it was interrupted. A new
   * store is marked before it is created. An existing one is locked first. The caller sets the mark before its first
   * change; if it does not, or cancels the mark, closing the node deletes a new store again. Preview.
   *
   * @param operation the operation
   * @return its mark
   * @throws NoKVException if the directory has the mark of another operation
   */
  public synchronized UnfinishedMark openFor(UnfinishedMark.Operation operation) {
    var mark = new UnfinishedMark(vfs(), config.directory(), operation);
    mark.setIfEmpty();
    filling = true;
    closeWithNode(mark::deleteUnusedStore); // after the engine is closed
    if (engine().maxVersion() == 0) mark.confirmEmpty();
    return mark;
  }

  /**
   * Returns the engine's value store, for commands that inspect it.
   *
   * @return the value store
   */
  public synchronized ValueStore values() {
    engine();
    return Objects.requireNonNull(values);
  }

  /**
   * Returns the store that the replicator provides over the engine, with timestamps from the oracle. That of a
   * standby is a {@link StandbyStore}. A client of a cluster whose configuration has no {@code standby.source} asks the
   * cluster if it is one, and waits up to 3 s for the answer. Without one, it is an ordinary client, to which the
   * stores of a standby refuse the data.
   *
   * @return the store
   */
  public synchronized KvStore store() {
    if (store == null) {
      var replicatorProvider = plugins.get(ReplicatorProvider.class, config.plugins().replicator());
      var oracleProvider = plugins.get(OracleProvider.class, config.plugins().oracle());
      PluginGuard.requireConsistent(config);
      var opened = closeWithNode(replicatorProvider,
          replicatorProvider.open(environment, config.options(replicatorProvider), config, new EngineOpener()));
      replicator = opened;
      for (String name : config.storeId() == null ? List.<String>of() : plugins.names(RegionHookProvider.class)) {
        var hookProvider = plugins.get(RegionHookProvider.class, name);
        opened.watch(closeWithNode(hookProvider, hookProvider.open(environment, config.options(hookProvider), config)));
      }
      var clock = closeWithNode(oracleProvider,
          oracleProvider.open(environment, config.options(oracleProvider), config, opened));
      oracle = clock;
      PluginGuard.checkTime(config, environment, clock);
      KvStore served = closeWithNode(opened.store(clock));
      if (guard != null) guard.record(true);
      store = guardIfStandby(served);
    }
    return store;
  }

  private KvStore guardIfStandby(KvStore opened) {
    if (!config.topology().embedded()) return guardCluster(opened);
    if (engine == null) return opened;
    warnOfImports(engine.get(ColumnFamily.STANDBY.id(), UnfinishedImports.key(), Timestamp.MAX));
    // From the engine, because a read of the store may wait for its oracle.
    byte[] stored = engine.get(ColumnFamily.STANDBY.id(), StandbyRecord.key(), Timestamp.MAX);
    StandbyRecord record = StandbyRecord.unpromoted(stored);
    if (record == null) return opened;
    var standby = StandbyStore.ofNode(opened, record);
    standby.learn(SourceFacts.decode(engine.get(ColumnFamily.STANDBY.id(), SourceFacts.key(), Timestamp.MAX)));
    return standby;
  }

  private static void warnOfImports(byte @Nullable [] stored) {
    if (UnfinishedImports.warning(stored) instanceof String warning) {
      LoggerFactory.getLogger(UnfinishedImports.LOGGER).warn(warning);
    }
  }

  private KvStore guardCluster(KvStore client) {
    String source = ClusterFence.configuredSource(config);
    if (!source.isEmpty()) return withPass(StandbyStore.ofCluster(client, source));
    // The cluster may need this store in order to answer.
    if (config.storeId() != null) return client;
    ClusterState state;
    try {
      state = askCluster(client);
    } catch (NoKVException e) {
      // A client opens without its cluster, and its first request reports the failure.
      return client;
    }
    if (state.unfinished != null) throw new NoKVException(config.source() + ": " + state.unfinished);
    return state.guarded;
  }

  /**
   * @param guarded the client, within a {@link StandbyStore} if the cluster is a standby
   * @param unfinished see {@link UnfinishedMark#ofCluster}
   */
  private record ClusterState(KvStore guarded, @Nullable String unfinished) {}

  private ClusterState askCluster(KvStore client) {
    var standby = StandbyStore.ofCluster(client, "");
    var unfinished = new AtomicReference<@Nullable String>();
    RequestDeadline.run(environment.clock(), STANDBY_CHECK_LIMIT, () -> {
      standby.refresh();
      unfinished.set(UnfinishedMark.ofCluster(client));
      if (unfinished.get() == null) warnOfImports(client.get(ColumnFamily.STANDBY, UnfinishedImports.key()));
    });
    boolean isStandby = !standby.record().source().isEmpty()
        && standby.record().phase() != StandbyRecord.Phase.PROMOTED;
    return new ClusterState(isStandby ? withPass(standby) : client, unfinished.get());
  }

  private static StandbyStore withPass(StandbyStore standby) {
    ClusterFence.Pass.STANDBY.grant(standby.unguarded());
    return standby;
  }

  /**
   * Makes the checks of a client of the cluster in a store, which opens without them. Afterwards {@link #store} is a
   * {@link StandbyStore} if the cluster is a standby. Waits up to 3 s. Preview.
   *
   * @throws NoKVException if the cluster does not answer, or a restore into it has not finished; call it again then
   */
  public void guardAsGateway() {
    KvStore client = store();
    if (client.unwrap(StandbyStore.class).orElse(null) instanceof StandbyStore standby) {
      RequestDeadline.run(environment.clock(), STANDBY_CHECK_LIMIT, standby::refresh);
      return;
    }
    ClusterState state = askCluster(client);
    if (state.unfinished != null) throw new NoKVException(state.unfinished);
    synchronized (this) {
      store = state.guarded;
    }
  }

  /**
   * Returns the frontends that the stores of a cluster open. Preview.
   *
   * @param config the configuration of any process of the cluster
   * @param plugins the installed plugins
   * @return all selected frontends with {@code resp.in_stores}; see also {@link ProtocolFrontendProvider#runsInStores}
   */
  public static List<String> frontendsInStores(NodeConfig config, PluginRegistry plugins) {
    List<String> installed = plugins.names(ProtocolFrontendProvider.class);
    Predicate<String> runsInStores = name -> installed.contains(name)
        && plugins.get(ProtocolFrontendProvider.class, name) instanceof ProtocolFrontendProvider provider
        && provider.runsInStores(config.options(provider));
    List<String> selected = config.plugins().frontends();
    return runsInStores.test("resp") ? selected : selected.stream().filter(runsInStores).toList();
  }

  /**
   * Returns true for a store of a cluster that is also a gateway. Preview.
   *
   * @return true if it has {@link #frontendsInStores}
   */
  public boolean isStoreAndGateway() {
    return config.storeId() != null && !frontendsInStores(config, plugins).isEmpty();
  }

  /**
   * Makes a store a standby, durably; a cluster, if another process has not. Call it before the store is passed to
   * any part.
   *
   * @param record the first state of the standby
   * @return what {@link #store} returns from now on
   */
  public synchronized StandbyStore makeStandby(StandbyRecord record) {
    StandbyStore cluster = store().unwrap(StandbyStore.class).orElse(null);
    if (cluster != null) {
      cluster.unguarded().transact(transaction -> {
        byte[] stored = transaction.get(ColumnFamily.STANDBY, StandbyRecord.key());
        if (FormatLevel.hasStandbyRecord(stored)) return;
        if (!ClusterFence.reserve(transaction)) {
          throw new ConfigException("standby.source is set, but the cluster configured by " + config.source()
              + " has had data of its own; start the standby as a new cluster, or remove the option");
        }
        transaction.put(ColumnFamily.STANDBY, StandbyRecord.key(), record.encode());
      });
      return cluster;
    }
    store().put(ColumnFamily.STANDBY, StandbyRecord.key(), record.encode());
    var standby = StandbyStore.ofNode(store(), record);
    store = standby;
    return standby;
  }

  /**
   * Returns the store's source of timestamps.
   *
   * @return the oracle
   */
  public synchronized Oracle oracle() {
    store();
    return Objects.requireNonNull(oracle);
  }

  /**
   * Returns a register of the store, see {@link Replicator#register}. Preview.
   *
   * @param name the register's name
   * @return the register
   */
  public synchronized Register register(String name) {
    store();
    return Objects.requireNonNull(replicator).register(name);
  }

  /**
   * Returns a stage that completes when this node must shut down, see {@link Replicator#failure}.
   *
   * @return completes with the reason
   */
  public synchronized CompletionStage<? extends NoKVException> failure() {
    store();
    return Objects.requireNonNull(replicator).failure();
  }

  /**
   * Starts a frontend on the store. Closing the node closes it.
   *
   * @param name name of the frontend's plugin
   * @return the running frontend
   */
  public synchronized ProtocolFrontend frontend(String name) {
    var provider = plugins.get(ProtocolFrontendProvider.class, name);
    return closeWithNode(provider,
        provider.open(environment, config.options(provider), config, store(), this::stats, this::vfs));
  }

  /**
   * Returns the node's configuration.
   *
   * @return the configuration
   */
  public NodeConfig config() {
    return config;
  }

  /**
   * Returns the node's clock, threads and other resources.
   *
   * @return the environment
   */
  public Environment environment() {
    return environment;
  }

  /**
   * Returns the installed plugins.
   *
   * @return the plugins
   */
  public PluginRegistry plugins() {
    return plugins;
  }

  /**
   * Returns the statistics of all open parts.
   *
   * @return a JSON tree, grouped by part, see {@link Command}
   */
  public synchronized Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    if (engine != null) stats.putAll(engine.stats());
    if (replicator != null) stats.putAll(replicator.stats());
    if (oracle != null) stats.put("oracle", oracle.stats());
    Map<String, Object> budget = gauges.stats("memory");
    budget.put("claims", environment.memory().claims());
    stats.put("memory", budget);
    for (AutoCloseable part : opened) if (part instanceof ProtocolFrontend frontend) stats.putAll(frontend.stats());
    return stats;
  }

  private <T extends AutoCloseable> T closeWithNode(Provider provider, T plugin) {
    return closeWithNode(OpenedPlugin.require(provider, plugin));
  }

  private <T extends AutoCloseable> T closeWithNode(T part) {
    opened.push(part);
    return part;
  }

  /** Closes all open parts in reverse order of opening. Continues after a failure, then throws the first one. */
  @Override
  public synchronized void close() {
    NoKVException failure = null;
    for (AutoCloseable part; (part = opened.poll()) != null;) {
      try {
        part.close();
      } catch (Exception e) {
        if (failure == null)
          failure = e instanceof NoKVException known
              ? known
              : new NoKVException("cannot close " + part.getClass().getSimpleName() + ": " + e.getMessage(), e);
        else
          failure.addSuppressed(e);
      }
    }
    if (failure != null) throw failure;
  }
}
