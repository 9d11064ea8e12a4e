package nokv.protocol.resp.server;

import io.netty.channel.Channel;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import nokv.api.DiskFullException;
import nokv.api.KvStore;
import nokv.api.ReadOnlyException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.acl.Acl;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.AccessSketch;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.KeyAccessLog;
import nokv.protocol.resp.commands.call.KeyFrequencies;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.ScanCursors;
import nokv.protocol.resp.commands.changes.KeyChanges;
import nokv.protocol.resp.commands.script.ScriptExecutor;
import nokv.protocol.resp.commands.script.ScriptWatchdog;
import nokv.protocol.resp.commands.storage.count.KeyCounter;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.CommitListener;
import nokv.protocol.resp.commands.storage.data.DataSize;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.server.connection.ClientMemoryLimiter;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.ConnectionContext;
import nokv.protocol.resp.server.connection.Connections;
import nokv.protocol.resp.server.connection.FileDescriptorLimit;
import nokv.protocol.resp.server.connection.IdleClientReaper;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.connection.SocketTransport;
import nokv.protocol.resp.server.events.AbsentKeyWatches;
import nokv.protocol.resp.server.events.ClientSubscriptions;
import nokv.protocol.resp.server.events.ExpiryNotifier;
import nokv.protocol.resp.server.events.KeyNotifier;
import nokv.protocol.resp.server.events.Monitors;
import nokv.protocol.resp.server.events.PubSub;
import nokv.protocol.resp.server.events.Replication;
import nokv.protocol.resp.server.events.TrackingTable;
import nokv.protocol.resp.server.eviction.KeyDeleter;
import nokv.protocol.resp.server.eviction.KeyEvictor;
import nokv.protocol.resp.server.execution.BlockedClients;
import nokv.protocol.resp.server.execution.ClientPause;
import nokv.protocol.resp.server.execution.CommandBatch;
import nokv.protocol.resp.server.execution.CommandPreprocessor;
import nokv.protocol.resp.server.execution.CommandRunner;
import nokv.protocol.resp.server.execution.CutOffGuard;
import nokv.protocol.resp.server.execution.OperatorQueries;
import nokv.protocol.resp.server.execution.PipelineExecutor;
import nokv.protocol.resp.server.execution.ReadExecutor;
import nokv.protocol.resp.server.execution.ScriptCommandRunner;
import nokv.protocol.resp.server.execution.StoreLocation;
import nokv.protocol.resp.server.execution.WriteExecutor;
import nokv.protocol.resp.server.garbage.GarbageCollector;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.server.gateways.GatewayModules;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.server.gateways.SharedSettings;
import nokv.protocol.resp.server.statistics.CommandLog;
import nokv.protocol.resp.server.statistics.CommandStats;
import nokv.protocol.resp.server.statistics.HotKeys;
import nokv.protocol.resp.server.statistics.KeyCountCache;
import nokv.protocol.resp.server.statistics.LatencyMonitor;
import nokv.protocol.resp.server.statistics.LoadSampler;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.Durability;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.runtime.version.FormatLevel;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PeriodicTask;
import nokv.spi.ProtocolFrontend;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Redis server: creates and connects its parts, listens on the socket, and closes everything. */
public final class RespFrontend implements ProtocolFrontend {
  private static final Logger LOG = LoggerFactory.getLogger(RespFrontend.class);

  private final Environment environment;
  private final RespOptions options;
  private final KvStore store;
  private final @Nullable StandbyStore standby;
  private final Modules modules;
  /** True if other gateways write to the store too. */
  private final boolean sharedStore;
  private final PrimaryExpiry primaryExpiry = new PrimaryExpiry();
  private final DataSize dataSize = new DataSize();
  private final ServerMetrics metrics;
  private final Clients clients;
  private final GatewayRegistry gateways;
  private final CommandContext context;
  private final Replication replication;
  private final GatewayLinks links;
  private final Events events;
  private final Execution execution;
  private final CompletionStage<Void> prepared;
  private final ServerComponents components;
  private final CommandTable commands;
  private final OperatorQueries queries;
  private final Acl acl;
  private final GatewayModules gatewayModules;
  private final SocketTransport sockets;
  /** Null = this server only imports data. */
  private final @Nullable Channel listening;
  /** Null = there is no Sentinel port. */
  private final @Nullable Channel sentinel;
  private final Timer.Cancellable certificateRenewal;
  private final Timer.Cancellable failureListener;
  private final PeriodicTask idleClients;
  private final ScriptWatchdog scriptWatchdog;

  /**
   * Opens the server on its configured address.
   *
   * @param table builds the command table for this server
   * @param nodeStats returns the statistics of the whole node
   * @param listens false for a server without clients, which only imports data
   */
  public RespFrontend(Environment environment, RespOptions options, NodeConfig config, KvStore store, Modules modules,
      BiFunction<ServerComponents, NodeConfig, CommandTable> table, Supplier<Map<String, Object>> nodeStats,
      boolean listens) {
    this(environment, options, config, store, modules, table, nodeStats, listens, ReplicationProvider.installed());
  }

  public RespFrontend(Environment resources, RespOptions options, NodeConfig config, KvStore store, Modules modules,
      BiFunction<ServerComponents, NodeConfig, CommandTable> table, Supplier<Map<String, Object>> nodeStats,
      boolean listens, ReplicationProvider replications) {
    this.environment = resources.supervised("the Redis frontend");
    this.options = options;
    this.store = store;
    this.standby = store.unwrap(StandbyStore.class).orElse(null);
    this.modules = modules;
    this.sharedStore = !config.topology().embedded();
    this.metrics = new ServerMetrics(environment.metrics(), environment.clock(), sharedStore);
    this.clients = new Clients(config);
    warnOfFewDescriptors(clients.settings);
    this.gateways = new GatewayRegistry(unguarded(), environment, options, config.topology(), sharedStore);
    this.links = new GatewayLinks(gateways, environment, options, sharedStore);
    this.context = newContext(nodeStats);
    this.replication = replications.open(new ReplicationContext(config, options, store, context, this::newKeyspace,
        primaryExpiry, gateways, clients.memory.capacity(), this::components));
    this.events = new Events();
    this.execution = new Execution();
    this.components = newComponents();
    this.commands = table.apply(components, config);
    this.queries = new OperatorQueries(this::commands, context, this::newKeyspace, clients.memory);
    this.acl = new Acl(commands, context, store, options, config, () -> !links.isComplete(), links::reportUsers,
        clients.connections::closeForbidden);
    this.gatewayModules = new GatewayModules(unguarded(), gateways, modules, environment.events());

    acl.start(config.readOnly() ? () -> {} : this::raiseFormatLevel);
    this.sockets = SocketTransport.open(options.ioThreads());
    if (standby == null) replication.resume();
    else beginAsStandby(standby);
    ConnectionContext connections = newConnectionContext();
    this.listening = listens ? sockets.listen(config.source(), clients.descriptors, connections) : null;
    this.sentinel = listens ? sockets.listenAsSentinel(config.source(), clients.descriptors, connections) : null;
    // Not earlier: on two processors it would delay the first reply.
    this.prepared = listens
        ? CompletableFuture.runAsync(execution.scripts::prepare, environment.io())
        : CompletableFuture.completedFuture(null);
    // A gateway knows its role only after some reads. Clients wait for those, unless the cluster does not answer.
    if (!acl.loaded().toCompletableFuture().isDone()) acceptClients();
    startBackgroundWork(config);
    acceptClients();
    links.limitStart();
    if (sentinel != null) sentinel.config().setAutoRead(true);
    this.certificateRenewal = options.tlsOptions().watch(environment);
    this.scriptWatchdog = new ScriptWatchdog(execution.scripts, gateways.ownStore(), environment);
    this.idleClients = IdleClientReaper.start(clients.connections, clients.memory, clients.descriptors,
        clients.settings, environment);
    this.failureListener = environment.failStop().listen(reason -> disconnectClients());
  }

  /** After an internal error, the owner of the node closes it. No client may wait for it until then. */
  private void disconnectClients() {
    if (listening != null) {
      var _ = listening.close();
    }
    clients.connections.closeAll();
  }

  private void acceptClients() {
    if (listening != null) listening.config().setAutoRead(true);
  }

  /** The parts that count and limit the clients. */
  private final class Clients {
    final FileDescriptorLimit descriptors = new FileDescriptorLimit(environment.clock());
    final ServerSettings settings;
    final Connections connections;
    final ClientMemoryLimiter memory;

    Clients(NodeConfig config) {
      settings = new ServerSettings(options, config.directory(), descriptors.maxConnections(), sharedStore,
          Durability.of(config, store));
      connections = new Connections(settings, descriptors, metrics, environment.random());
      memory = new ClientMemoryLimiter(connections, settings, metrics, environment);
    }
  }

  /** The parts that report messages and changes of keys to clients. */
  private final class Events {
    final PubSub pubSub = new PubSub(replication, links, !clients.settings.isClusterNode());
    final Monitors monitors = new Monitors(environment.clock());
    final AbsentKeyWatches watches = new AbsentKeyWatches();
    final TrackingTable tracking = new TrackingTable(clients.settings, environment, links);
    final ExpiryNotifier expiries = new ExpiryNotifier(RespFrontend.this::newKeyspace,
        RespFrontend.this::runBetweenCommands, pubSub, tracking, replication, clients.settings, metrics, environment);
    /** Expired keys are reported before the change that replaces them. */
    final KeyNotifier notifier = new KeyNotifier(clients.settings, pubSub, links, expiries, tracking);
    final ClientSubscriptions subscriptions = new ClientSubscriptions(pubSub, tracking, monitors, watches, expiries,
        links);
  }

  /** The parts that execute and measure commands, and those that act on their commits. */
  private final class Execution {
    final Keyspace direct = newKeyspace();
    final CommandStats stats = new CommandStats(environment.metrics());
    final CommandLog log = new CommandLog();
    final HotKeys hotKeys = new HotKeys();
    final LatencyMonitor latency = new LatencyMonitor(clients.settings, stats, RespFrontend.this::commands);
    final CommandRunner runner = new CommandRunner(context, metrics, stats, log, hotKeys, latency, events.notifier,
        events.subscriptions, events.monitors);
    final ScriptExecutor scripts = new ScriptExecutor(
        new ScriptCommandRunner(RespFrontend.this::commands, runner, events.subscriptions, stats), context,
        Math.min(options.outputLimitBytes(), clients.memory.capacity() / 4));
    final BlockedClients blocked = new BlockedClients(store, environment, links, runner, this::retryBlocked,
        this::resume);
    final Executor betweenCommands = task -> runBetweenCommands(List.of(), task);
    final KeyEvictor evictor = new KeyEvictor(store, clients.settings, dataSize, context.sketch(),
        new KeyDeleter(this::newWritingKeyspace, betweenCommands, events.expiries, links), links, metrics,
        environment);
    final GarbageCollector collector = new GarbageCollector(store, environment, this::newWritingKeyspace,
        betweenCommands, metrics.collectionsReclaimed, metrics.collectionsLazilyFreed);
    final StoreLocation location = StoreLocation.of(store, unguarded(), sharedStore);
    final WriteExecutor writes = new WriteExecutor(location, runner, blocked, links.turns(), this::newBatch,
        () -> evictor.lags() || events.expiries.lags());
    final ClientPause pause = new ClientPause(scripts, writes, sharedStore ? links.pause() : null, environment,
        this::resume);
    final PipelineExecutor executor = new PipelineExecutor(context, location, direct, RespFrontend.this::newKeyspace,
        pause, new ReadExecutor(runner, clients.memory), writes);

    private CommandBatch newBatch() {
      return new CommandBatch(location, newWritingKeyspace(), blocked, runner, clients.memory);
    }

    private Keyspace newWritingKeyspace() {
      return newKeyspace(new AfterCommit(replication.newFeed(), metrics, evictor, collector, blocked, events.watches));
    }

    private void resume(Pipeline pipeline) {
      executor.execute(pipeline);
    }

    private void retryBlocked(ByteString key) {
      writes.retryBlocked(key);
    }
  }

  /** Returns the store for the records of this server, which a standby writes too. */
  private KvStore unguarded() {
    return standby == null ? store : standby.unguarded();
  }

  private Keyspace newKeyspace() {
    return newKeyspace(CommitListener.NONE);
  }

  private Keyspace newKeyspace(CommitListener listener) {
    var keys = new Keyspace(store, environment.clock(), environment.random(), modules, primaryExpiry,
        new ChangeSet(dataSize, listener));
    keys.view.sharedStore = sharedStore;
    return keys;
  }

  /** A standby gets the level with its next changes. Blocks. */
  private void raiseFormatLevel() {
    if (standby != null && standby.record().phase() != StandbyRecord.Phase.PROMOTED) return;
    try {
      FormatLevel.raise(unguarded());
    } catch (DiskFullException | ReadOnlyException _) {
      // Clients may still read, and every layout is read at every level.
    }
  }

  private CommandContext newContext(Supplier<Map<String, Object>> nodeStats) {
    return new CommandContext(environment, clients.settings,
        new ScanCursors(links.caches().cursors, this::countKeys, environment.clock()),
        new KeyAccessLog(), new KeyFrequencies(nodeStats, environment.clock()), new AccessSketch(),
        new KeyChanges(store, environment, key -> blocked().retryOnce(key), key -> blocked().isAwaited(key)),
        new KeyCounter(this::newKeyspace, environment), metrics.keyspaceHits, metrics.keyspaceMisses);
  }

  private long countKeys(int database, long sinceMillis) {
    return components.keyCounts().sizeSince(database, sinceMillis);
  }

  private ServerComponents newComponents() {
    // An empty batch writes nothing and returns the newest version. Other gateways' writes cannot be noticed.
    var keyCounts = new KeyCountCache(this::newKeyspace,
        sharedStore ? new AtomicLong()::incrementAndGet : () -> store.write(new WriteBatch()), environment);
    return new ServerComponents(this::commands, this::address, environment.clock().millis(), context, execution.scripts,
        execution.runner, clients.connections, events.pubSub, events.tracking, replication, events.monitors,
        events.watches, events.expiries, execution.writes, execution::newWritingKeyspace, execution.blocked,
        execution.pause, metrics, execution.stats, execution.log, execution.hotKeys, execution.latency, keyCounts,
        new LoadSampler(metrics, environment), gateways, links,
        new SharedSettings(clients.settings, links, store, environment), modules);
  }

  private ConnectionContext newConnectionContext() {
    var cutOff = new CutOffGuard(gateways, links, clients.connections, environment);
    var intake = new CommandPreprocessor(commands, acl, execution.scripts, context, execution.direct, execution.runner,
        events.monitors, events.watches, links.turns(), execution.location, cutOff, clients.memory.capacity(),
        options.outputLimitBytes());
    return new ConnectionContext(options, clients.settings, environment.clock(), metrics, acl, clients.memory,
        clients.connections, intake, this::executeWhenLinked, events.subscriptions);
  }

  /** Until a starting gateway is linked, the messages and events between it and the others would be lost. */
  private void executeWhenLinked(Pipeline pipeline) {
    if (links.isReady() || !sendsOrSubscribes(pipeline)) execution.executor.execute(pipeline);
    else links.ready().thenRunAsync(() -> execution.executor.execute(pipeline), pipeline.connection.eventLoop());
  }

  private static boolean sendsOrSubscribes(Pipeline pipeline) {
    return !pipeline.connection.atSentinelPort && (pipeline.access().compareTo(Access.READ) > 0 || pipeline.requests
        .stream().anyMatch(each -> each.command() instanceof RedisCommand command && command.has(Flag.PUBSUB)));
  }

  private void startBackgroundWork(NodeConfig config) {
    var remote = new RemoteChanges(components, acl, execution.evictor);
    links.announceEvents(clients.settings::ownKeyspaceEvents);
    links.start(remote, sockets, sentinel == null ? 0 : ((InetSocketAddress) sentinel.localAddress()).getPort());
    gateways.onRead(gatewayModules::check);
    gateways.onRenewal(gatewayModules::addTo);
    gateways.start(listening == null ? null : listening.localAddress());
    if (standby == null) startWriters(!config.readOnly());
    else followSource(standby, remote);
    if (!sharedStore || listening != null) execution.evictor.start();
    components.load().start();
    // Not earlier, or an expiry that another gateway sets after the scan could be reported by no link.
    links.ready().thenCompose(ready -> links.confirmed()).thenRun(events.expiries::scanStore);
  }

  /** Starts the parts that write to the store by themselves. */
  private void startWriters(boolean reclaims) {
    if (reclaims) execution.collector.start(gateways::isFirst);
    if (listening != null) replication.start(((InetSocketAddress) address()).getPort());
  }

  private void beginAsStandby(StandbyStore standby) {
    standby.refresh();
    clients.settings.setStandby(standby);
    clients.settings.setLoading(true); // until it has learned the phase
    primaryExpiry.setExists(true); // the source may follow a Redis
  }

  /** Until its promotion, a standby does not act on the records of its source. Then it continues as after a crash. */
  private void followSource(StandbyStore standby, RemoteChanges remote) {
    standby.listen(new SourceChanges(remote, () -> {
      replication.resume();
      startWriters(true);
    }));
  }

  private void warnOfFewDescriptors(ServerSettings settings) {
    if (settings.maxClients() >= options.maxConnections()) return;
    LOG.warn("resp.max_connections is {}, but the limit of open files leaves room for {} connections only;"
        + " maxclients is lowered to that. Raise the limit (ulimit -n) for more",
        options.maxConnections(), settings.maxClients());
  }

  /** Bound late, because the parts that call it are needed to create the executor. */
  private void runBetweenCommands(List<ByteString> keys, Runnable task) {
    execution.writes.runBetweenCommands(keys, task);
  }

  ServerComponents components() {
    return components;
  }

  /** Sends changes to replicas, and follows a primary. For imports and tests. */
  public Replication replication() {
    return replication;
  }

  @Override
  public List<Command> operatorCommands() {
    return replication.operatorCommands();
  }

  /** All commands of this server. */
  public CommandTable commands() {
    return commands;
  }

  /** The clients that wait for a key. For tests. */
  public BlockedClients blocked() {
    return execution.blocked;
  }

  /** For tests. */
  GatewayLinks links() {
    return links;
  }

  /** For tests. */
  int waitingWrites() {
    return execution.writes.waiting();
  }

  /** For tests. */
  public GarbageCollector collector() {
    return execution.collector;
  }

  @Override
  public SocketAddress address() {
    return Objects.requireNonNull(listening).localAddress();
  }

  @Override
  public CompletionStage<Void> ready() {
    return acl.loaded().thenCombine(links.ready(), (users, linked) -> null)
        .thenCombine(prepared, (open, scripts) -> null);
  }

  @Override
  public @Nullable Object query(int database, List<byte[]> command) {
    return queries.run(database, command);
  }

  @Override
  public Map<String, Object> stats() {
    Map<String, Object> figures = metrics.toTree();
    String problem = scriptWatchdog.problem();
    if (problem == null) problem = replication.problem();
    if (problem == null) problem = gatewayModules.problem();
    if (problem != null) figures.put("warning", problem);
    return Map.of("resp", figures);
  }

  @Override
  public void close() {
    gateways.close();
    if (listening != null) listening.close().awaitUninterruptibly();
    if (sentinel != null) sentinel.close().awaitUninterruptibly();
    acl.close();
    certificateRenewal.cancel();
    failureListener.cancel();
    execution.pause.close();
    execution.scripts.stop();
    execution.blocked.close();
    context.changes().close();
    context.counter().close();
    execution.collector.close();
    execution.evictor.close();
    components.load().close();
    idleClients.close();
    scriptWatchdog.close();
    Connections connections = clients.connections;
    long deadline = environment.clock().nanos() + options.closeTimeout().toNanos();
    for (Connection connection : connections.all()) if (!connection.isReplicating()) connection.close();
    while (connections.all().stream().anyMatch(connection -> !connection.isReplicating())
        && environment.clock().nanos() < deadline) {
      LockSupport.parkNanos(1_000_000);
    }
    replication.close(deadline);
    for (Connection connection : connections.all()) connection.close();
    while (connections.size() > 0 && environment.clock().nanos() < deadline) LockSupport.parkNanos(1_000_000);
    connections.closeAll();
    events.expiries.close();
    links.close(); // now that nothing is left to report
    execution.stats.close();
    metrics.slowRequests.close();
    sockets.loops().shutdownGracefully(0, options.closeTimeout().toMillis(), TimeUnit.MILLISECONDS)
        .awaitUninterruptibly();
    execution.scripts.close();
  }
}
