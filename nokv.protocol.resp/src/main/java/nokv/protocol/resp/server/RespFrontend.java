package nokv.protocol.resp.server;

import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.acl.Acl;
import nokv.protocol.resp.commands.call.AccessSketch;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.KeyAccessLog;
import nokv.protocol.resp.commands.call.KeyFrequencies;
import nokv.protocol.resp.commands.call.ScanCursors;
import nokv.protocol.resp.commands.changes.KeyChanges;
import nokv.protocol.resp.commands.data.ChangeSet;
import nokv.protocol.resp.commands.data.CommitListener;
import nokv.protocol.resp.commands.data.DataSize;
import nokv.protocol.resp.commands.data.ElementCache;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Modules;
import nokv.protocol.resp.commands.data.OrphanCollector;
import nokv.protocol.resp.commands.data.PrimaryExpiry;
import nokv.protocol.resp.commands.data.RankIndexCache;
import nokv.protocol.resp.commands.script.ScriptExecutor;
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
import nokv.protocol.resp.server.execution.OperatorQueries;
import nokv.protocol.resp.server.execution.PipelineExecutor;
import nokv.protocol.resp.server.execution.ReadExecutor;
import nokv.protocol.resp.server.execution.ScriptCommandRunner;
import nokv.protocol.resp.server.execution.WriteExecutor;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.server.gateways.GatewayModules;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.server.statistics.CommandLog;
import nokv.protocol.resp.server.statistics.CommandStats;
import nokv.protocol.resp.server.statistics.HotKeys;
import nokv.protocol.resp.server.statistics.KeyCountCache;
import nokv.protocol.resp.server.statistics.LatencyMonitor;
import nokv.protocol.resp.server.statistics.LoadSampler;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.ProtocolFrontend;
import nokv.spi.Timer;
import nokv.spi.standby.StandbyStore;
import nokv.spi.txn.RegionLookup;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Redis server: creates and connects its parts, listens on the socket, and closes everything. */
public final class RespFrontend implements ProtocolFrontend {
  private static final Logger LOG = LoggerFactory.getLogger(RespFrontend.class);

  private final Environment environment;
  private final RespOptions options;
  private final WriteExecutor writes;
  private final PipelineExecutor executor;
  private final CommandTable commands;
  private final Acl acl;
  private final Timer.Cancellable certificateRenewal;
  private final GatewayModules gatewayModules;
  private final OrphanCollector reclaim;
  private final KeyEvictor evictor;
  private final IdleClientReaper idleClients;
  private final OperatorQueries queries;
  private final CompletionStage<Void> prepared;
  private final EventLoopGroup loops;
  private final ServerComponents components;
  /** Null = this server only imports data. */
  private final @Nullable Channel listening;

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

  public RespFrontend(Environment environment, RespOptions options, NodeConfig config, KvStore store, Modules modules,
      BiFunction<ServerComponents, NodeConfig, CommandTable> table, Supplier<Map<String, Object>> nodeStats,
      boolean listens, ReplicationProvider replications) {
    this.environment = environment;
    this.options = options;
    var metrics = new ServerMetrics(environment.metrics());
    var load = new LoadSampler(metrics, environment);
    boolean local = config.topology().embedded(); // otherwise other gateways write to the store too
    var descriptors = new FileDescriptorLimit(environment.clock());
    var settings = new ServerSettings(options, descriptors.maxConnections(), !local);
    warnOfFewDescriptors(settings);
    var connections = new Connections(settings, descriptors, metrics);
    var memory = new ClientMemoryLimiter(connections, settings, metrics, environment);
    StandbyStore standby = store.unwrap(StandbyStore.class).orElse(null);
    var gateways = new GatewayRegistry(standby == null ? store : standby.unguarded(), environment, options,
        config.topology(), !local);
    Predicate<byte[]> listed = settings.isClusterNode() ? gateways::hasSlotOf : key -> true;
    var context = new CommandContext(environment, options.maxBulkBytes(), settings, new ScanCursors(), listed,
        new KeyAccessLog(), new KeyFrequencies(nodeStats, environment.clock()), new AccessSketch(),
        new KeyChanges(store, environment, key -> blocked().onChanges(key), key -> blocked().isAwaited(key)),
        metrics.keyspaceHits,
        metrics.keyspaceMisses);
    var knownParts = new RankIndexCache();
    var primaryExpiry = new PrimaryExpiry();
    var dataSize = new DataSize();
    Function<List<CommitListener>, Keyspace> writers = listeners -> new Keyspace(store, environment.clock(), modules,
        knownParts, primaryExpiry, new ChangeSet(dataSize, listeners));
    Supplier<Keyspace> keyspaces = () -> writers.apply(List.of());
    Keyspace direct = keyspaces.get();

    var replication = replications.open(new ReplicationContext(config, options, store, context, keyspaces,
        primaryExpiry, gateways, memory.capacity(), this::components));
    var links = new GatewayLinks(gateways, environment, options, !local);
    var pubSub = new PubSub(replication, links, !settings.isClusterNode());
    var monitors = new Monitors(environment.clock());
    var watches = new AbsentKeyWatches();
    var tracking = new TrackingTable(settings, environment, links);
    var expiries = new ExpiryNotifier(keyspaces, this::runBetweenCommands, pubSub, tracking, replication, settings,
        metrics, environment, !local);
    // Expired keys are reported before the change that replaces them
    var notifier = new KeyNotifier(settings, pubSub, watches, links, expiries, tracking);
    var subscriptions = new ClientSubscriptions(pubSub, tracking, monitors, watches, expiries, links);

    var commandStats = new CommandStats(environment.metrics());
    var commandLog = new CommandLog();
    var hotKeys = new HotKeys();
    var latencyEvents = new LatencyMonitor(settings, commandStats, this::commands);
    var runner = new CommandRunner(context, metrics, commandStats, commandLog, hotKeys, latencyEvents, notifier,
        subscriptions, monitors);
    var scripts = new ScriptExecutor(new ScriptCommandRunner(this::commands, runner, subscriptions, commandStats),
        context, Math.min(options.outputLimitBytes(), memory.capacity() / 4));
    this.prepared = listens
        ? CompletableFuture.runAsync(scripts::prepare, environment.io())
        : CompletableFuture.completedFuture(null);

    var blocked = new BlockedClients(store, environment, links, runner, this::retryBlocked, this::resume);
    this.evictor = new KeyEvictor(store, settings, dataSize, context.sketch(),
        new KeyDeleter(store, this::runBetweenCommands, expiries, blocked, links), links, metrics, environment);
    var pause = new ClientPause(scripts, environment, this::resume);
    this.reclaim = new OrphanCollector(store, environment, metrics.collectionsReclaimed, metrics.collectionsLazilyFreed,
        (database, key, fields) -> {
          metrics.expiredFields.inc(fields.size());
          replication.onFieldsExpired(database, key, fields);
        });
    CommitListener expiredFields = changes -> metrics.expiredFields.inc(changes.expiredFields());
    ElementCache elements = local ? null : new ElementCache();
    Supplier<CommandBatch> batches = () -> new CommandBatch(context, store,
        writers.apply(List.of(replication.newFeed(), expiredFields, evictor, reclaim)), elements, blocked, runner,
        memory,
        metrics);
    RegionLookup regions = (standby == null ? store : standby.unguarded()).unwrap(RegionLookup.class).orElse(key -> 0);
    this.writes = new WriteExecutor(environment, blocked, links.turns(), local ? null : regions, batches,
        evictor::lags);
    this.executor = new PipelineExecutor(context, direct, keyspaces, pause, new ReadExecutor(runner, memory), writes,
        local);

    // An empty batch writes nothing and returns the newest version. Other gateways' writes cannot be noticed.
    var calls = new AtomicLong();
    var keyCounts = new KeyCountCache(keyspaces, listed,
        local ? () -> store.write(new WriteBatch()) : calls::incrementAndGet, environment);
    this.components = new ServerComponents(this::commands, this::address, environment.clock().millis(), context,
        scripts, runner, connections, pubSub, tracking, replication, monitors, watches, expiries, writes,
        () -> writers.apply(List.of(replication.newFeed(), expiredFields, evictor)), blocked, pause, metrics,
        commandStats, commandLog, hotKeys, latencyEvents, keyCounts, load, gateways, links, modules);
    this.commands = table.apply(components, config);
    this.queries = new OperatorQueries(this::commands, context, keyspaces, memory);
    this.acl = new Acl(commands, context, store, options, !local, () -> !links.isComplete(), links::reportUsers,
        connections::closeForbidden);
    acl.start();
    var intake = new CommandPreprocessor(commands, acl, scripts, context, direct, runner, monitors, watches,
        memory.capacity(), options.outputLimitBytes());
    var connectionContext = new ConnectionContext(options, settings, environment.clock(), metrics, acl, memory,
        connections, intake, executor::execute, subscriptions);

    SocketTransport sockets = SocketTransport.open(options.ioThreads());
    this.loops = sockets.loops();
    var remote = new RemoteChanges(components, acl, evictor);
    if (standby == null) replication.resume();
    else beginAsStandby(standby, primaryExpiry);
    this.listening = listens ? sockets.listen(config.source(), descriptors, connectionContext) : null;
    links.announceEvents(settings.ownKeyspaceEvents());
    links.start(remote, sockets);
    this.gatewayModules = new GatewayModules(standby == null ? store : standby.unguarded(), gateways, modules,
        environment.events());
    gateways.onRead(gatewayModules::check);
    gateways.start(listening == null ? null : listening.localAddress());
    if (standby == null) startWriters(!config.readOnly());
    else followSource(standby, remote);
    if (local || listening != null) evictor.start();
    certificateRenewal = options.tlsOptions().watch(environment);
    load.start();
    this.idleClients = new IdleClientReaper(connections, memory, descriptors, settings, environment);
    expiries.scanStore();
  }

  /** Starts the parts that write to the store by themselves. */
  private void startWriters(boolean reclaims) {
    if (reclaims) reclaim.start(components.gateways()::isFirst);
    if (listening != null) components.replication().start(((InetSocketAddress) address()).getPort());
  }

  private void beginAsStandby(StandbyStore standby, PrimaryExpiry primaryExpiry) {
    standby.refresh();
    components.context().settings().setStandby(standby);
    components.context().settings().setLoading(true); // until it has learned the phase
    primaryExpiry.setExists(true); // the source may follow a Redis
  }

  /** Until its promotion, a standby does not act on the records of its source. Then it continues as after a crash. */
  private void followSource(StandbyStore standby, RemoteChanges remote) {
    standby.listen(new SourceChanges(remote, () -> {
      components.replication().resume();
      startWriters(true);
    }));
  }

  private void warnOfFewDescriptors(ServerSettings settings) {
    if (settings.maxClients() >= options.maxConnections()) return;
    LOG.warn("resp.max_connections is {}, but the limit of open files leaves room for {} connections only;"
        + " maxclients is lowered to that. Raise the limit (ulimit -n) for more",
        options.maxConnections(), settings.maxClients());
  }

  // The parts below need each other, so these two are bound late.

  private void resume(Pipeline pipeline) {
    executor.execute(pipeline);
  }

  private void runBetweenCommands(List<ByteString> keys, Runnable task) {
    writes.runBetweenCommands(keys, task);
  }

  private void retryBlocked(ByteString key) {
    writes.retryBlocked(key);
  }

  private ServerComponents components() {
    return components;
  }

  /** Sends changes to replicas, and follows a primary. For imports and tests. */
  public Replication replication() {
    return components.replication();
  }

  @Override
  public List<Command> operatorCommands() {
    return components.replication().operatorCommands();
  }

  /** All commands of this server. */
  public CommandTable commands() {
    return commands;
  }

  /** The clients that wait for a key. For tests. */
  public BlockedClients blocked() {
    return components.blocked();
  }

  /** For tests. */
  GatewayLinks links() {
    return components.links();
  }

  /** For tests. */
  int waitingWrites() {
    return writes.waiting();
  }

  /** For tests. */
  OrphanCollector reclaim() {
    return reclaim;
  }

  @Override
  public SocketAddress address() {
    return java.util.Objects.requireNonNull(listening).localAddress();
  }

  @Override
  public CompletionStage<Void> ready() {
    return acl.loaded().thenCombine(components.links().ready(), (users, linked) -> null)
        .thenCombine(prepared, (open, scripts) -> null);
  }

  @Override
  public @Nullable Object query(int database, List<byte[]> command) {
    return queries.run(database, command);
  }

  @Override
  public Map<String, Object> stats() {
    Map<String, Object> figures = components.metrics().toTree();
    String problem = components.replication().problem();
    if (problem == null) problem = gatewayModules.problem();
    if (problem != null) figures.put("warning", problem);
    return Map.of("resp", figures);
  }

  @Override
  public void close() {
    components.gateways().close();
    if (listening != null) listening.close().awaitUninterruptibly();
    acl.close();
    certificateRenewal.cancel();
    components.pause().end();
    components.scripts().stop();
    components.blocked().close();
    components.context().changes().close();
    reclaim.close();
    evictor.close();
    components.load().close();
    idleClients.close();
    Connections connections = components.connections();
    long deadline = environment.clock().nanos() + options.closeTimeout().toNanos();
    for (Connection connection : connections.all()) if (!connection.isReplicating()) connection.close();
    while (connections.all().stream().anyMatch(connection -> !connection.isReplicating())
        && environment.clock().nanos() < deadline) {
      LockSupport.parkNanos(1_000_000);
    }
    components.replication().close(deadline);
    for (Connection connection : connections.all()) connection.close();
    while (connections.size() > 0 && environment.clock().nanos() < deadline) LockSupport.parkNanos(1_000_000);
    for (Connection connection : connections.all()) connection.closeNow();
    components.links().close(); // now that nothing is left to report
    components.commandStats().close();
    loops.shutdownGracefully(0, options.closeTimeout().toMillis(), TimeUnit.MILLISECONDS).awaitUninterruptibly();
    components.scripts().close();
  }
}
