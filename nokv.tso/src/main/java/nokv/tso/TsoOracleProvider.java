package nokv.tso;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.net.grpc.GrpcCredentials;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.Replicator;
import nokv.spi.ReplicatorProvider;
import nokv.spi.Role;
import nokv.spi.Topology;
import nokv.spi.txn.OracleClock;
import org.jspecify.annotations.Nullable;

/**
 * Provides the oracle {@code tso}, a client of the cluster's timestamp servers, and the role {@code tso}, a dedicated
 * server. In a store's process the oracle also runs a standby server.
 */
public final class TsoOracleProvider implements OracleProvider {
  /** Difference between a machine's clock and the store's time that is tolerated without a warning. */
  private static final long TOLERANCE_MILLIS = 500;
  /** As good as for ever, and its multiples still fit the nanoseconds of a long. */
  private static final Duration LONGEST_LEASE = Duration.ofDays(3650);

  @Override
  public String name() {
    return "tso";
  }

  @Override
  public List<Option> options() {
    return List.of(
        Option.of("standby_port_offset", Option.Type.INTEGER, "1000",
            "Offset from a store's port to the port of its standby timestamp server, which serves while no other "
                + "server does. 0 = no standby servers. It can be changed process by process."),
        Option.of("lease", Option.Type.DURATION, "1s",
            "Time without a renewal after which another timestamp server takes over. Longer: fewer renewals (one per "
                + "third of the lease, each a small replicated write), but a longer pause of all writes after a "
                + "failure of the active server. While renewals are slow, the server lengthens it up to eightfold. It "
                + "can be changed process by process.")
            .within("100ms", ""),
        Option.of("timeout", Option.Type.DURATION, "10s",
            "How long a caller waits for a timestamp before it fails.").within("1ms", ""));
  }

  @Override
  public List<Role> roles() {
    return List.of(new Role("tso", "Serves timestamps to the cluster, at tso.listen_addr.", TsoOracleProvider::serve));
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    requireServer(config, config.topology().stores().stream().map(Topology.Store::addr).toList(),
        offset(config, options));
  }

  @Override
  public Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator) {
    int offset = offset(config, options);
    requireServer(config, stores(config, replicator), offset);
    return open(environment, options, config, replicator, standbyAddress(config, offset),
        "the standby address of tso.standby_port_offset", offset);
  }

  private static void requireServer(NodeConfig config, List<String> stores, int offset) {
    if (!addresses(config.topology(), stores, offset).isEmpty()) return;
    throw new ConfigException(config.source() + ": oracle tso needs the address of a timestamp server: add a tso "
        + "block, or stores with tso.standby_port_offset");
  }

  private static Oracle serve(NodeConfig config, Environment environment, PluginRegistry plugins) {
    Topology.Tso tso = config.topology().tso();
    if (tso == null)
      throw new ConfigException(
          config.source() + ": tso is missing, expected a block with listen_addr, such as 127.0.0.1:20160");
    var provider = new TsoOracleProvider();
    Options options = config.options(provider);
    int offset = offset(config, options);
    NodeConfig client = config.withStoreId(null);
    var replicators = plugins.get(ReplicatorProvider.class, config.plugins().replicator());
    Replicator replicator = replicators.open(environment, client.options(replicators), client, () -> {
      throw new ConfigException(
          config.source() + ": replicator " + replicators.name()
              + " keeps its registers in this process; the role tso needs the replicator of a cluster, such as raft");
    });
    try {
      var oracle = open(environment, options, config, replicator, tso.listenAddr(),
          config.source() + ": tso.listen_addr",
          offset);
      return new TsoOracle(oracle.client(), oracle.server(), oracle.listener(), oracle.registry(), replicator);
    } catch (RuntimeException e) {
      replicator.close();
      throw e;
    }
  }

  private static TsoOracle open(Environment shared, Options options, NodeConfig config, Replicator replicator,
      @Nullable String listen, String what, int offset) {
    Environment environment = shared.supervised("the timestamp service");
    Duration lease = Collections.min(List.of(options.duration("lease"), LONGEST_LEASE));
    var protection = new GrpcCredentials(Security.of(config));
    var time = new OracleClock(environment.clock(), TOLERANCE_MILLIS, environment.events());
    var registry = new ServerRegistry(replicator::register);
    var addresses = new ServerAddresses(environment.clock(), registry,
        each -> addresses(config.topology(), stores(config, replicator), each), offset);
    var client = new TsoClient(environment, time, addresses, protection, lease.dividedBy(2),
        options.duration("timeout"));
    TimestampServer server = null;
    TimestampService listener = null;
    if (listen != null) {
      // A read at an old timestamp is stale too, so one option covers both leases.
      boolean confirms = "majority".equals(config.blocks().getOrDefault("raft", Map.of()).get("reads"));
      server = new TimestampServer(environment, time, replicator, new ServerOptions(lease, offset, confirms), listen);
      try {
        listener = new TimestampService(what, listen, protection, server, client);
      } catch (RuntimeException e) {
        server.close();
        client.close();
        throw e;
      }
      server.start();
      // The result is not needed: in case this server has to take over, the timestamp contains the store's time.
      client.next();
    }
    return new TsoOracle(client, server, listener, registry, null);
  }

  private static int offset(NodeConfig config, Options options) {
    long offset = options.integer("standby_port_offset");
    for (Topology.Store store : config.topology().stores()) {
      long port = port(store.listenAddr()) + offset;
      if (offset < 0 || port > 65_535) {
        throw new ConfigException(
            config.source() + ": tso.standby_port_offset is " + offset
                + ", expected 0 or more, and a port up to 65535 when added to " + store.listenAddr());
      }
    }
    return (int) offset;
  }

  /** Returns the present addresses of the stores. */
  private static List<String> stores(NodeConfig config, Replicator replicator) {
    return replicator instanceof Topology.StoreSource source
        ? source.storeAddresses()
        : config.topology().stores().stream().map(Topology.Store::addr).toList();
  }

  /** Returns the addresses of the timestamp servers: the timestamp service first, then the stores. */
  static List<String> addresses(Topology topology, List<String> stores, int offset) {
    var addresses = new ArrayList<String>();
    Topology.Tso tso = topology.tso();
    if (tso != null)
      for (String url : tso.advertiseUrl().split(","))
        addresses.add(url.strip().replaceFirst("^[a-z]+://", "").replaceFirst("/$", ""));
    if (offset != 0) for (String store : stores) addresses.add(shifted(store, offset));
    return addresses;
  }

  private static @Nullable String standbyAddress(NodeConfig config, int offset) {
    Long id = config.storeId();
    if (id == null || offset == 0) return null;
    return config.topology().stores().stream().filter(store -> store.storeId() == id)
        .map(store -> shifted(store.listenAddr(), offset)).findFirst().orElse(null);
  }

  private static String shifted(String address, int offset) {
    return address.substring(0, address.lastIndexOf(':') + 1) + (port(address) + offset);
  }

  private static int port(String address) {
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }
}
