package nokv.raftstore;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.raftstore.admin.RegionLimits;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.store.Store;
import nokv.raftstore.store.apply.RaftLogReplay;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.txn.client.BackupTarget;
import nokv.runtime.access.Security;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngine;
import nokv.spi.Topology;
import nokv.spi.internal.TxnOptions;
import nokv.spi.txn.Stages;

/** Provider of the replicator {@code raft}: a store of a cluster if the node has a store id, otherwise a client. */
public final class RaftReplicatorProvider implements ReplicatorProvider {
  /** The default size of regions whose leaders are together. A new peer needs as much free space for its snapshot. */
  private static final long LARGE_REGION_BYTES = 64L << 30;

  /** Has the file system and the engine that write backups. */
  private final Supplier<PluginRegistry> plugins;

  /** Creates a provider that knows only the plugins on the module path or class path. */
  public RaftReplicatorProvider() {
    this(PluginRegistry::installed); // not at once: a registry creates this provider
  }

  private RaftReplicatorProvider(Supplier<PluginRegistry> plugins) {
    this.plugins = plugins;
  }

  @Override
  public Provider withPlugins(PluginRegistry registry) {
    return new RaftReplicatorProvider(() -> registry);
  }

  @Override
  public String name() {
    return "raft";
  }

  @Override
  public List<Option> options() {
    var options = new ArrayList<>(StoreOptions.DECLARED);
    options.addAll(PlacementOptions.DECLARED);
    options.add(BackupTarget.PLAIN_BACKUPS);
    options.add(Option.of("request_deadline", Option.Type.DURATION, "10s",
        "Time for which a client's request may make no progress, with all its attempts. Computing and successful calls "
            + "do not count. Longer: fewer errors while a leader is being elected."));
    options.add(Option.of("attempt_timeout", Option.Type.DURATION, "3s",
        "Time that a client waits for a store's response before it tries another store.").within("1ms", ""));
    options.add(Option.of("commands_size", Option.Type.SIZE, "5MiB", "Maximum size of all client commands that a store "
        + "executes at a time. Further commands are refused as busy, and clients retry. "
        + "Commands above 256 KiB are counted apart and wait for their turn, so that small ones overtake them."));
    options.add(Option.of("region_max_size", Option.Type.SIZE, "256MiB", "Size in tables and value log above which a "
        + "region is split near its middle. Neighbours with at most a quarter of it and little load are merged again; "
        + "0 = neither, otherwise at least 1MiB. "
        + "Smaller: more regions to balance over the stores, but each has its own log and heartbeats, and transactions "
        + "over several regions need a second phase. With `leaders = together` the default is 64GiB."));
    options.add(Option.of("region_max_load", Option.Type.INTEGER, "20000", "Keys read or written per second above "
        + "which a region is split in two halves of equal load, if the other regions led by its store together have "
        + "less than half its load; 0 = never. The placement service then balances the leaders by load. Lower it if "
        + "commands are expensive. With `leaders = together` the default is 0.").within("0", ""));
    options.add(Option.of("io_threads", Option.Type.INTEGER, "1",
        "Event loops for the connections of this process. One handles about 100,000 small requests per second.")
        .within("1", "64"));
    return List.copyOf(options);
  }

  @Override
  public List<Command> commands() {
    return Stream
        .of(RegionCommands.COMMANDS, StoreCommands.COMMANDS, LeaderCommands.COMMANDS, PlacementCommands.COMMANDS,
            ProcessCommands.COMMANDS,
            EmbeddedStorePromotion.COMMANDS, ClusterRecovery.COMMANDS)
        .flatMap(List::stream)
        .toList();
  }

  /**
   * Applies the committed entries of a stopped store, as its next start would. In read-only mode, only returns how many
   * there are.
   */
  @Override
  public Map<String, Object> applyCommittedLog(Environment environment, NodeConfig config, StorageEngine engine) {
    if (RegionState.loadAll(engine).isEmpty()) return Map.of();
    var replay = new RaftLogReplay(environment, engine, config);
    if (!config.readOnly()) Stages.await(replay.apply(false));
    var progress = replay.progress();
    var figures = new LinkedHashMap<String, Object>();
    figures.put("raft_entries_only_in_log",
        progress.stream().mapToLong(each -> each.committed() - each.applied()).sum());
    figures.put("raft_entries_not_known_to_be_committed",
        progress.stream().mapToLong(each -> each.last() - each.committed()).sum());
    return figures;
  }

  /** Creates a client of the cluster in the config. */
  static RaftReplicator client(Environment environment, NodeConfig config) {
    var provider = new RaftReplicatorProvider();
    return provider.open(environment, config.options(provider), config, () -> {
      throw new IllegalStateException("a client has no engine");
    });
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    settings(options, config);
    var store = StoreOptions.of(config.source() + ": raft", options, TxnOptions.of(config));
    Store.requireSync(config);
    memory.claim("raft", Store.cacheBytes(store, memory) + store.mailboxBytes());
    memory.claim("commands", options.size("commands_size"));
  }

  @Override
  public RaftReplicator open(Environment environment, Options options, NodeConfig config,
      Supplier<StorageEngine> engine) {
    return RaftReplicator.open(environment, settings(options, config),
        StoreOptions.of(config.source() + ": raft", options, TxnOptions.of(config)), config, plugins.get(),
        engine);
  }

  static RaftReplicator.ReplicatorSettings settings(Options options, NodeConfig config) {
    if (config.topology().embedded()) {
      throw new ConfigException(config.source() + ": replicator raft needs stores and regions; list them as in "
          + "raft_config.example.json, or set plugins.replicator = local");
    }
    for (Topology.Store store : config.topology().stores()) {
      if (store.addr().contains("_") && Security.of(config).tls()) {
        throw new ConfigException(config.source() + ": store " + store.storeId() + " has the address " + store.addr()
            + ", but TLS accepts no certificate for a host with an underscore; use a name or an alias without one");
      }
    }
    var txn = TxnOptions.of(config);
    Duration deadline = options.duration("request_deadline");
    Duration attempt = options.duration("attempt_timeout");
    if (deadline.compareTo(attempt) < 0) {
      throw new ConfigException(config.source() + ": raft.attempt_timeout is " + attempt
          + ", expected at most raft.request_deadline, " + deadline);
    }
    Set<String> given = config.blocks().getOrDefault("raft", Map.of()).keySet();
    long regionMaxBytes = options.size("region_max_size");
    if (regionMaxBytes != 0 && regionMaxBytes < 1 << 20) {
      throw new ConfigException(config.source() + ": raft.region_max_size is " + regionMaxBytes
          + ", expected 1MiB or more, or 0");
    }
    var spread = new RegionLimits(regionMaxBytes, options.integer("region_max_load"));
    var together = new RegionLimits(given.contains("region_max_size") ? regionMaxBytes : LARGE_REGION_BYTES,
        given.contains("region_max_load") ? spread.maxPerSecond() : 0);
    return new RaftReplicator.ReplicatorSettings(deadline, attempt, txn.maxTransactionBytes(),
        options.size("commands_size"), (int) options.integer("io_threads"), spread, together,
        PlacementOptions.of(config.source() + ": raft", options, txn));
  }
}
