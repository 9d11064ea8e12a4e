package nokv.raftstore;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.identity.Bootstrap;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.txn.server.RegisterActions;
import nokv.runtime.Node;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Command;
import nokv.spi.EngineBatch;
import nokv.spi.NodeConfig;
import nokv.spi.StorageEngine;
import nokv.spi.Topology;
import nokv.spi.txn.Stages;

/*
 * Why no data are rewritten
 *
 * A committed value is a version at its timestamp, embedded and replicated alike. One batch turns an embedded engine
 * into a store of a cluster: it adds the states of the regions, in which their peers on this store have applied
 * everything before the start of their logs. Two more values are written:
 * - The safe point is the newest existing version, or the oldest that a feed holds. Older versions that the embedded
 *   store has dropped cannot be read in the cluster either.
 * - A register stores the newest version as the lower limit for new timestamps. Timestamps will come from other
 *   processes, whose clocks may lag.
 *
 * The store starts as the only peer of its regions, so it forms the majority on its own; other peers receive everything
 * as a snapshot. The topology may list two other peers, as that of --members does: their stores cannot start the region
 * without this store's answer, which makes them join as new ones (see StoreGreeter). More of them could.
 */
/** Turns the directory of an embedded store into the first replica of a cluster. */
public final class EmbeddedStorePromotion {
  /** Register with the newest version of a directory at its promotion; 0 if none was promoted. */
  static final String NEWEST_VERSION_REGISTER = "promoted.newest_version";
  private static final int MAX_LISTED_PEERS = 3;

  static final List<Command> COMMANDS = List.of(new Command("promote",
      "Turns the directory of a stopped embedded store "
          + "into the first replica of a cluster, as the store --store-id of --members or --config.",
      false,
      List.of(), context -> run(context.node(),
          Node.assemble(context.node(), context.environment(), context.plugins())))
      .onStoppedNode());

  private EmbeddedStorePromotion() {}

  private static Map<String, Object> run(NodeConfig config, Node node) {
    try (node) {
      if (!node.vfs().exists(config.directory())) {
        throw new ConfigException("there is no directory " + config.directory() + "; set --workdir DIR");
      }
      long store = check(config);
      UnfinishedMark mark = node.openFor(UnfinishedMark.Operation.PROMOTE);
      StorageEngine engine = node.engine();
      if (!mark.isInherited()) requireEmbedded(engine, config, store);
      mark.set();
      // One batch has all regions, and an interrupted run may have written it.
      if (RegionState.loadAll(engine).isEmpty()) Stages.await(promote(engine, config));
      else Stages.await(engine.flush());
      mark.clear();
      var result = new LinkedHashMap<String, Object>();
      result.put("store", config.storeId());
      result.put("regions", RegionState.loadAll(engine).size());
      result.put("newest_version", engine.maxVersion());
      return result;
    }
  }

  private static long check(NodeConfig config) {
    Long store = config.storeId();
    if (config.topology().embedded()) {
      throw new ConfigException(config.source() + ": lists no stores; name the cluster with --members or --config");
    }
    if (store == null) {
      throw new ConfigException("--store-id is missing, expected one of "
          + config.topology().stores().stream().map(Topology.Store::storeId).toList());
    }
    for (Topology.Region region : config.topology().regions()) {
      List<Long> stores = region.peers().stream().map(Topology.Peer::storeId).toList();
      if (region.peers().size() <= MAX_LISTED_PEERS && stores.contains(store)) continue;
      throw new ConfigException(config.source() + ": region " + region.id() + " starts on the stores " + stores
          + ", expected at most three, including --store-id " + store
          + ", which has all the data at first; the cluster adds further peers itself, up to raft.replicas");
    }
    return store;
  }

  private static void requireEmbedded(StorageEngine engine, NodeConfig config, long store) {
    if (!RegionState.loadAll(engine).isEmpty()) {
      throw new ConfigException(config.directory()
          + " already belongs to a store of a cluster; start it with nokv-launcher serve --store-id " + store);
    }
  }

  /**
   * Promotes the directory. Completes with the number of regions when everything is durable.
   *
   * @throws ConfigException if the directory already belongs to a store of a cluster, or if the config file is not
   *     suitable
   */
  public static CompletionStage<Integer> promote(StorageEngine engine, NodeConfig config) {
    long store = check(config);
    requireEmbedded(engine, config, store);
    long newest = engine.maxVersion();
    var states = Bootstrap.initialStates(config, store).stream().map(EmbeddedStorePromotion::alone).toList();
    return new SafePoint(engine).raise(oldestKept(engine)).thenCompose(raised -> {
      var batch = new EngineBatch();
      states.forEach(state -> state.addTo(batch));
      batch.add(RegisterActions.initialEntry(NEWEST_VERSION_REGISTER, newest));
      return engine.writeAsync(batch);
    }).thenCompose(written -> engine.flush()).thenApply(durable -> states.size());
  }

  /** Removes the other peers. The epoch grows, so that clients replace the region that they have from the topology. */
  private static RegionState alone(RegionState state) {
    Region listed = state.region();
    var region = listed.toBuilder().clearPeers();
    listed.getPeersList().stream().filter(peer -> peer.getPeerId() == state.peerId()).forEach(region::addPeers);
    region.setEpoch(
        listed.getEpoch().toBuilder().setConfVersion(listed.getEpoch().getConfVersion() + listed.getPeersCount() - 1));
    return RegionState.initial(region.build(), state.peerId());
  }

  /** Returns the version from which the embedded store has kept all others: its feeds continue in the cluster. */
  private static long oldestKept(StorageEngine engine) {
    long oldest = engine.maxVersion();
    try (var feeds = engine.scan(ColumnFamily.FEED.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      while (feeds.next()) {
        long held = FeedRecord.decode(feeds.value()).held();
        if (held != 0) oldest = Math.min(oldest, held);
      }
    }
    return oldest;
  }
}
