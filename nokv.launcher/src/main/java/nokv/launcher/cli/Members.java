package nokv.launcher.cli;

import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.metrics.MetricsOptions;
import nokv.runtime.Node;
import nokv.runtime.access.PortRule;
import nokv.runtime.assembly.MemberList;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link MemberList} means for a store that starts. A store that joins later brings its own ID and address.
 * Without {@code --bind}, a store listens only on its own host of the list: an operator who trusts that network has
 * said nothing about the others.
 */
public final class Members {
  private static final int MAX_ON_ONE_MACHINE = 1000;
  private static final String LISTEN = "listen_addr";
  private static final String ADVERTISE = "advertise_addr";
  private static final Pattern LOOPBACK = Pattern.compile("localhost|127(\\.\\d+){3}|\\[::1]");

  /** By store ID, as {@code host:port}. */
  private final SortedMap<Long, String> addresses = new TreeMap<>();
  /** The store that is not in the list; 0 = none. */
  private long joiningId;

  /** The flag or the key that has the list, for messages. */
  private final String source;

  Members(String source, MemberList list) {
    this.source = source;
    for (Topology.Store store : list.stores()) addresses.put(store.storeId(), store.addr());
  }

  /**
   * Adds the store of {@code --join-as}, and returns the topology with it.
   *
   * @throws ConfigException if a store of the list has its ID or its address, but not both
   */
  Topology join(Topology topology, long id, String member) {
    String address = MemberList.address("--join-as", member);
    if (address.equals(addresses.get(id))) return topology;
    if (id <= addresses.size()) {
      throw new ConfigException("--store-id is " + id + ", but a store that joins needs an ID that the cluster has "
          + "never had, above the " + addresses.size() + " of " + source + "; `store list` shows those in use");
    }
    if (addresses.containsValue(address)) {
      throw new ConfigException("--join-as is " + address + ", which is a store of " + source + "; expected the "
          + "address of the new store, with another port if a store of that list, even a removed one, is on the "
          + "same host");
    }
    addresses.put(id, address);
    joiningId = id;
    var stores = Stream.concat(topology.stores().stream(), Stream.of(MemberList.store(id, address))).toList();
    return new Topology(topology.maxRetries(), topology.tso(), stores, topology.regions());
  }

  /**
   * Gives a store its own directory and addresses, where the configuration has none. The ports of the stores on one
   * machine follow each other.
   *
   * @param hasWorkdir true if {@code --workdir} was given
   * @param bind the value of {@code --bind}, or null
   */
  NodeConfig withDefaults(NodeConfig store, long id, boolean hasWorkdir, @Nullable String bind,
      PluginRegistry plugins) {
    String own = Objects.requireNonNull(addresses.get(id));
    int before = storesBefore(id, machine(own));
    String listenHost = bind == null ? host(own) : parseBind(bind);
    NodeConfig config = withListenAddress(store, id, withHost(listenHost, own));
    if (!hasWorkdir && config.directory().equals(HoconTopologyReader.DEFAULT_DIRECTORY)) {
      config = config.withDirectory(Path.of(config.directory(), "store-" + id).toString());
    }
    config = withDefault(config, MetricsOptions.BLOCK, LISTEN,
        shiftPort(MetricsOptions.of(config).text(LISTEN), before));
    for (ProtocolFrontendProvider frontend : listeningFrontends(config, plugins)) {
      String usual = config.options(frontend).text(LISTEN);
      config = withDefault(config, frontend.block(), LISTEN, shiftPort(withHost(listenHost, usual), before));
      String listen = config.options(frontend).text(LISTEN);
      if (bind != null && !listen.endsWith(":0") && advertises(frontend)) {
        config = withDefault(config, frontend.block(), ADVERTISE, withHost(host(own), listen));
      }
    }
    return config;
  }

  /** Counts the stores with lower IDs on a machine. If all listed ones are there, so are those that have joined. */
  private int storesBefore(long id, String machine) {
    Collection<String> listed = addresses.headMap(id).values();
    long here = listed.stream().filter(other -> machine(other).equals(machine)).count();
    return (int) (here == listed.size() && id <= MAX_ON_ONE_MACHINE ? id - 1 : here);
  }

  /** Accepts an IPv6 address without brackets too, which is how an orchestrator passes it. */
  private static String parseBind(String bind) {
    String host = bind.matches("[^\\[]*:.*:.*") ? "[" + bind + "]" : bind;
    if (host.matches(MemberList.HOST)) return host;
    throw new ConfigException("--bind is \"" + bind + "\", expected a host without a port, such as 0.0.0.0");
  }

  private static NodeConfig withListenAddress(NodeConfig config, long id, String address) {
    Topology topology = config.topology();
    var stores = topology.stores().stream().map(each -> each.storeId() == id
        ? new Topology.Store(id, address, each.addr(), address, each.dockerAddr(), each.zone())
        : each).toList();
    return config.withTopology(new Topology(topology.maxRetries(), topology.tso(), stores, topology.regions()));
  }

  private static NodeConfig withDefault(NodeConfig config, String block, String name, String address) {
    return config.blocks().getOrDefault(block, Map.of()).containsKey(name)
        ? config
        : config.with(block, name, address);
  }

  private static List<ProtocolFrontendProvider> listeningFrontends(NodeConfig config, PluginRegistry plugins) {
    return Node.frontendsInStores(config, plugins).stream()
        .map(name -> plugins.get(ProtocolFrontendProvider.class, name))
        .filter(frontend -> frontend.options().stream().anyMatch(option -> option.name().equals(LISTEN)
            && option.type() == Option.Type.ADDRESS && config.options(frontend).has(LISTEN)))
        .toList();
  }

  /** Refuses to start a store that the others cannot reach. */
  public void checkReachable(NodeConfig config, long id, PluginRegistry plugins) {
    String own = config.topology().stores().stream().filter(each -> each.storeId() == id).findFirst().orElseThrow()
        .listenAddr();
    boolean local = PortRule.isLoopback(own);
    if (local && addresses.values().stream().flatMap(each -> PortRule.resolve(each).stream())
        .anyMatch(ip -> !ip.isLoopbackAddress())) {
      String option = !addresses.containsValue(own) ? "--bind" : id == joiningId ? "--join-as" : source;
      throw new ConfigException(option + " has " + host(own)
          + " for this store, which is a loopback address here, so "
          + "other machines cannot reach it; use IP addresses of their network, or correct /etc/hosts");
    }
    for (ProtocolFrontendProvider frontend : listeningFrontends(config, plugins)) {
      String address = config.options(frontend).text(LISTEN);
      if (local || !advertises(frontend) || !PortRule.isLoopback(address)) continue;
      throw new ConfigException(config.source() + ": " + frontend.block() + ".listen_addr is " + address + ", where "
          + "the other members cannot reach it; remove it, or use the host " + host(own));
    }
  }

  /** Returns true if the frontend tells other members and clients its address. */
  private static boolean advertises(ProtocolFrontendProvider frontend) {
    return frontend.options().stream().anyMatch(option -> option.name().equals(ADVERTISE));
  }

  /** Asks no name server, so that the ports of a store never depend on one. */
  private static String machine(String address) {
    return LOOPBACK.matcher(host(address)).matches() ? "localhost" : host(address);
  }

  private static String host(String address) {
    return address.substring(0, address.lastIndexOf(':'));
  }

  private static String withHost(String host, String address) {
    return host + address.substring(address.lastIndexOf(':'));
  }

  /** Returns the address with its port increased; port 0 (any free port) is kept. */
  public static String shiftPort(String address, int by) {
    int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    return port == 0 ? address : host(address) + ":" + (port + by);
  }
}
