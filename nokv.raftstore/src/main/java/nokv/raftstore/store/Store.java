package nokv.raftstore.store;

import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.raftstore.health.DiskMonitor;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.net.EntryPreloader;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.apply.ApplyRound;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.disk.LogTruncator;
import nokv.raftstore.store.disk.MajoritySpace;
import nokv.raftstore.store.disk.OutdatedCopies;
import nokv.raftstore.store.history.FeedHistory;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.identity.Bootstrap;
import nokv.raftstore.store.identity.IdentityRecord;
import nokv.raftstore.store.identity.OutdatedStores;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.identity.StoreListRecord;
import nokv.raftstore.store.leadership.CommitStalls;
import nokv.raftstore.store.leadership.LeaderMover;
import nokv.raftstore.store.leadership.PrimaryTracker;
import nokv.raftstore.store.liveness.LeaderPolicy;
import nokv.raftstore.store.liveness.LeasePromise;
import nokv.raftstore.store.liveness.OptionAgreement;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.liveness.StoreMessenger;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.ClusterClient;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.PeerServices;
import nokv.raftstore.store.peer.RaftLogLoader;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.rank.OwnRank;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.report.MembershipEvents;
import nokv.raftstore.store.report.RegionCatalog;
import nokv.raftstore.store.report.RegionSizes;
import nokv.raftstore.store.report.ReplicaMonitor;
import nokv.raftstore.store.snapshot.SnapshotFile;
import nokv.raftstore.store.snapshot.SnapshotInstaller;
import nokv.raftstore.store.snapshot.SnapshotTransport;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.OwnMetrics;
import nokv.spi.RegionHook;
import nokv.spi.StorageEngine;

/*
 * How a store is put together
 *
 * Each part gets in its constructor the parts that it uses, and knows no others:
 * - every part posts to the StoreLoop
 * - the regions (PeerRegistry, RegionPeer) use StoreIdentities, StoreLiveness, StoreMessenger and RaftLogWriter
 * - MessageReceiver, SnapshotReceiver, StoreGreeter, LocalRegionAccess and AdminHandler pass on to the regions what
 *   other processes send
 * - DiskHealth, LeaderMover, PrimaryTracker, the monitors and LogTruncator check the regions that are awake or have
 *   changed
 *
 * Two calls go the other way, as functions: the loop calls this class at the end of each round and when it stops, and
 * the registry has new peers created here.
 */

/** One store of a cluster: the peers of its regions over one engine. Thread-safe. */
public final class Store implements AutoCloseable {
  private final StoreOptions options;
  private final Network network;
  private final MemoryBudget.Claim memory;
  private final OwnMetrics metrics;
  private final SafePoint safePoint;
  private final RecentWrites recentWrites;
  private final FeedHistory feedHistory;

  final StoreLoop loop;
  final StoreIdentities identities;
  private final OptionAgreement agreement;
  private final LeaderPolicy leaders;
  private final LeasePromise promise;
  private final StoreLiveness liveness;
  final PeerRegistry peers;
  final DiskHealth disk;
  private final RaftLogWriter logWriter;
  private final LogTruncator logTruncator;
  private final MessageReceiver messages;
  private final SnapshotReceiver snapshots;
  private final DiskMonitor diskMonitor;
  private final StoreGreeter greeter;
  private final RegionMonitor monitor;
  private final LocalRegionAccess regionAccess;
  private final RegionCatalog catalog;
  private final RegionSizes sizes;
  private final PrimaryTracker primary;
  private final LeaderMover mover;
  private final ReplicaMonitor replicas;
  private final AdminHandler admin;
  private long lastCheckTick;
  private volatile boolean stopped;

  /** What the engine has kept from earlier starts. */
  private record Stored(List<RegionState> states, StoreIdentity own, Map<Long, StoreIdentity> known) {}

  private Store(StoreResources resources, StoreOptions options, NodeConfig config, MemoryBudget.Claim memory,
      Stored stored) {
    this.options = options;
    this.memory = memory;
    network = resources.network();
    Environment environment = resources.environment();
    StorageEngine engine = resources.engine();
    RaftLogs logs = resources.logs();
    KnownStores stores = resources.stores();
    long storeId = stored.own.getStoreId();
    EventLog events = environment.events();
    safePoint = new SafePoint(engine);
    recentWrites = new RecentWrites(engine, environment);
    feedHistory = new FeedHistory(engine, options.feedHistoryBytes());
    loop = new StoreLoop(storeId, environment, resources.tasks(), resources.ticks(), options, this::endRound,
        this::stopRegions);
    identities = new StoreIdentities(loop, engine, stores, stored.own, stored.known);
    logWriter = new RaftLogWriter(storeId, loop, options, logs, events);
    var messenger = new StoreMessenger(network, identities,
        new SnapshotTransport(environment, network, identities, engine, config.directory(), safePoint));
    promise = new LeasePromise(loop, options, engine);
    agreement = new OptionAgreement(options, stores, events);
    leaders = new LeaderPolicy(options, stores, agreement);
    liveness = new StoreLiveness(loop, options, stores, identities, messenger, agreement, promise,
        !stored.states.isEmpty());
    var installer = new SnapshotInstaller(environment, engine, config.directory());
    var random = new SplittableRandom(environment.random().getAsLong());
    var applyRound = new ApplyRound(resources.tasks(), engine);
    var preloader = new EntryPreloader(environment, network, storeId);
    var services = new PeerServices(loop, options, identities, liveness, messenger, logWriter, preloader, promise);
    var logLoader = new RaftLogLoader(loop, environment.io());
    peers = new PeerRegistry(storeId, environment, loop, options, logs, installer,
        (registry, state) -> logLoader.serve(
            new RegionPeer(services, registry, logs.region(state.region().getId()), state, random.split(),
                peer -> new Applier(environment, applyRound, installer, recentWrites, state,
                    done -> onApplied(peer, done),
                    installed -> loop.post(() -> peer.onInstalled(installed)),
                    (error, unanswered) -> loop.post(() -> peer.onApplyFailed(error, unanswered)),
                    commit -> registry.catchUpSource(commit.step().getOther())))));
    var space = new MajoritySpace(loop, options, engine.log(), liveness, peers, events);
    logTruncator = new LogTruncator(loop, options, engine, logs, logWriter, peers, liveness, space);
    primary = new PrimaryTracker(loop, options, peers, liveness, stores, leaders, events);
    replicas = new ReplicaMonitor(loop, environment.timer(), options, peers, liveness, stores);
    diskMonitor = new DiskMonitor(environment, storeId, engine, config.directory(),
        new OwnRank(options.electionTicks()), this::receivedSnapshots);
    disk = new DiskHealth(loop, options, logWriter, liveness, peers, space,
        new OutdatedCopies(loop, options, engine, logWriter, peers), diskMonitor, environment);
    var stalls = new CommitStalls(loop, options, peers, liveness);
    mover = new LeaderMover(loop, options, peers, liveness, disk, stalls, events);
    snapshots = new SnapshotReceiver(environment, loop, identities, peers, disk, safePoint, installer);
    greeter = new StoreGreeter(loop, options, config, stores, network, identities, liveness, peers, environment);
    var _ = peers.contradicted.thenAccept(reason -> loop.post(() -> greeter.stop(reason)));
    var outdated = new OutdatedStores(stores, events, reason -> loop.post(() -> greeter.stop(reason)));
    messages = new MessageReceiver(loop, options, identities, greeter, outdated, liveness, peers, disk, environment);
    regionAccess = new LocalRegionAccess(loop, peers, disk, preloader,
        new RegionWaits(options, peers, logWriter, liveness, stalls));
    catalog = new RegionCatalog(peers);
    sizes = new RegionSizes(environment.clock(), engine, catalog);
    admin = new AdminHandler(loop, peers, disk, stores, identities, engine, config.directory(), catalog, sizes,
        replicas, snapshots, diskMonitor, leaders, environment.io());
    metrics = new OwnMetrics(environment.metrics());
    monitor = new RegionMonitor(options, peers, messages, identities, events, metrics);
    metrics.gauge("region.count", peers::regionCount);
    metrics.gauge("region.missing_replica", () -> replicas.incompleteRegions);
    metrics.gauge("region.mailbox_bytes", loop::pendingBytes);
    metrics.gauge("region.disk_unwritable", () -> disk.problem() == null ? 0 : 1);
    metrics.gauge("feed.lag_millis", feedHistory::lagMillis);
    metrics.gauge("feed.held_bytes", feedHistory::heldBytes);
    metrics.gauge("feed.ended", feedHistory::endedFeeds);
    peers.restore(stored.states, region -> 0);
    engine.onFlush(sequence -> loop.post(() -> logTruncator.onFlushed(sequence)));
    var membership = new MembershipEvents(events, stores.list());
    stores.listen(list -> {
      StoreListRecord.save(engine, list);
      membership.onList(list);
      loop.post(greeter::onStoresChanged);
      loop.post(liveness::onStoresChanged);
      loop.post(this::wakeRegionsWithLostPeers);
    });
    network.onUnreachable(store -> loop.post(() -> messages.unreachable(store)));
  }

  /** Their leaders remove these peers. A lost peer may also have been the leader when the others fell asleep. */
  private void wakeRegionsWithLostPeers() {
    for (RegionPeer peer : peers.all()) {
      if (peer.region().getPeersList().stream().anyMatch(identities::isLost)) peer.ticker.wakeInTurn();
    }
  }

  private SnapshotReport receivedSnapshots() {
    return snapshots.report();
  }

  private void onApplied(RegionPeer peer, Applier.ApplyResult result) {
    feedHistory.onApplied(result.dataBytes());
    sizes.onApplied(result);
    loop.post(() -> peer.onApplied(result));
  }

  /**
   * Opens the regions stored in an engine. The store takes part in the cluster after {@link #start}. On its first start
   * it creates its peers from the topology, as soon as the other stores have confirmed that it had no earlier
   * directory.
   *
   * @param config contains the topology and the store id
   * @throws ConfigException if the engine does not sync every write, the topology does not list the store, or the
   *     directory belongs to another store
   */
  public static Store open(StoreResources resources, StoreOptions options, NodeConfig config) {
    Environment environment = resources.environment();
    StorageEngine engine = resources.engine();
    Long storeId = config.storeId();
    if (storeId == null) {
      throw new ConfigException(config.source() + ": a store of a cluster needs an id; start it with --store-id");
    }
    requireSync(config);
    long cacheBytes = cacheBytes(options, environment.memory());
    var memory = environment.memory().claim("raft", cacheBytes + options.mailboxBytes());
    try {
      var states = RegionState.loadAll(engine);
      var known = IdentityRecord.loadAll(engine);
      var own = Bootstrap.loadIdentity(engine, config, storeId, states, known, environment.random().getAsLong() | 1);
      SnapshotFile.deleteOthers(engine.vfs(), config.directory(),
          states.stream().filter(state -> state.status() == RegionState.Status.APPLYING)
              .map(state -> state.region().getId()).collect(Collectors.toSet()));
      return new Store(resources, options, config, memory, new Stored(states, own, known));
    } catch (Throwable e) {
      memory.close();
      throw e;
    }
  }

  /** Starts to take part in the cluster. Called once, before any other method except {@link #close}. */
  public void start(ClusterClient cluster) {
    loop.post(() -> {
      peers.connect(cluster);
      greeter.start();
      promise.start();
      // Sleeping peers, too, apply the entries that are committed in their logs.
      for (RegionPeer peer : peers.all()) if (peer.isBusy()) peer.scheduleWork();
    });
    loop.startTicks(this::tick);
  }

  /** Stops taking part in the cluster and fails all pending requests. The engine and the network stay open. */
  @Override
  public void close() {
    if (loop.isClosed()) return;
    loop.close();
    diskMonitor.close();
    metrics.close();
    memory.close();
  }

  // Called by the loop

  private void endRound() {
    peers.publish();
    catalog.publish();
    primary.publish();
    replicas.answerWaiters();
    logTruncator.work();
    logWriter.work();
  }

  private void stopRegions(RegionException reason) {
    stopped = true;
    peers.stopAll(reason);
    replicas.answerWaiters();
    primary.publish();
    catalog.publish();
  }

  /** Returns the number of ticks until the next call. */
  private int tick() {
    long now = loop.ticks();
    greeter.tick(now);
    disk.check();
    if (loop.stopReason() == null) liveness.check(disk.takesPart()).forEach(this::onStoreChanged);
    replicas.tick();
    peers.tick(now);
    primary.gather();
    mover.tick();
    if (now - lastCheckTick >= options.electionTicks() / 3) {
      lastCheckTick = now;
      monitor.check(now);
      messages.askForLeaders(now);
      peers.collector.check();
      mover.checkStalls();
    }
    return peers.isIdle() ? liveness.ticksToNextCheck() : 1;
  }

  private void onStoreChanged(StoreLiveness.Change change) {
    peers.onStoreChanged(change);
    replicas.onStoreChanged();
  }

  // The parts that others use

  /** Sets the address of the frontend in this process, which the reports of this store carry. */
  public void announceFrontend(String address) {
    replicas.address = address;
  }

  /** Returns the access of the transaction layer to the regions of this store. */
  public RegionAccess regionAccess() {
    return regionAccess;
  }

  /** Returns the state of the regions of this store. */
  public RegionCatalog catalog() {
    return catalog;
  }

  /** Returns the part that measures the regions for the catalog. */
  public RegionSizes sizes() {
    return sizes;
  }

  /** Returns the part that measures the disk for placement. */
  public DiskMonitor diskMonitor() {
    return diskMonitor;
  }

  /** Returns the part that knows the primary. */
  public PrimaryTracker primary() {
    return primary;
  }

  /** Returns the part that says whether the cluster has a primary. */
  public LeaderPolicy leaders() {
    return leaders;
  }

  /** Makes this store find out whether its peer of a region has missed its removal or a merge. */
  public void checkMembership(long region) {
    loop.post(() -> {
      if (peers.findActive(region) instanceof RegionPeer peer) peers.collector.suspect(peer);
    });
  }

  /** Returns true if this store takes no part until a restart. */
  public boolean hasStopped() {
    return stopped;
  }

  /** Returns true while the disk is full or hangs. */
  public boolean isUnwritable() {
    return disk.problem() != null;
  }

  /**
   * Returns the endpoint for the network.
   *
   * @param commands executes client commands and placement requests
   */
  public StoreEndpoint endpoint(RequestHandler commands) {
    return new RequestDispatcher(peers.storeId, loop, network, greeter, messages, snapshots, admin, commands);
  }

  /** Asks the process at the address of another store for its identity. */
  public CompletionStage<StoreIdentity> identify(long other) {
    return greeter.send(other).thenApply(response -> response.getStoreGreeting().getIdentity());
  }

  /** Returns the identities of this store and of the others. */
  public StoreIdentities identities() {
    return identities;
  }

  /** Returns the safe point below which this store may have dropped old versions. */
  public SafePoint safePoint() {
    return safePoint;
  }

  /** Returns the keys that were written lately in the regions of this store. */
  public RecentWrites recentWrites() {
    return recentWrites;
  }

  /** Returns the measure of what feeds hold on this store. */
  public FeedHistory feedHistory() {
    return feedHistory;
  }

  /** Notifies a hook of all further changes to the regions on this store. */
  public void watch(RegionHook hook) {
    loop.post(() -> peers.events.add(hook, peers.regions()));
  }

  /**
   * Completes when another store has confirmed that this one belongs to its cluster, or at once if there is no other
   * store.
   */
  public CompletionStage<Void> admitted() {
    return greeter.admitted;
  }

  /**
   * Completes with an error for the operator if the directory turns out to belong to another cluster or history, or the
   * store was removed. The store has stopped by then.
   */
  public CompletionStage<NoKVException> refused() {
    return greeter.refused;
  }

  /** Returns the reason why this store does not take part yet; empty if it does. */
  public String startupObstacle() {
    return greeter.startupObstacle();
  }

  /** Returns the entry {@code unwritable} or {@code warning} with its reason, or an empty map if all is well. */
  public Map<String, Object> stats() {
    if (disk.problem() instanceof String problem) return Map.of("unwritable", problem);
    if (peers.lastBroken instanceof String broken) return Map.of("warning", broken);
    if (disk.space.warning() instanceof String refusal) return Map.of("warning", refusal);
    return agreement.problem() instanceof String problem ? Map.of("warning", problem) : Map.of();
  }

  /** Throws {@link ConfigException} if the engine would acknowledge writes before they are durable. */
  public static void requireSync(NodeConfig config) {
    Object sync = config.blocks().getOrDefault("engine", Map.of()).get("sync");
    if (sync != null && !sync.equals("always")) {
      throw new ConfigException(config.source() + ": engine.sync is \"" + sync
          + "\", but other stores rely on every write of a store; expected always");
    }
  }

  /** Returns the size of the cache of entries: in a budget below 128 MiB, at most a sixteenth of it. */
  public static long cacheBytes(StoreOptions options, MemoryBudget memory) {
    long budget = memory.limitBytes();
    return budget < 128L << 20 ? Math.min(options.cacheBytes(), budget / 16) : options.cacheBytes();
  }
}
