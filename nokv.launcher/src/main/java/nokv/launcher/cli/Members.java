package nokv.launcher.cli;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.metrics.MetricsOptions;
import nokv.spi.Clock;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Security;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * The value of {@code --members}: a cluster of equal processes without a config file. The ID of a store is its position
 * in the list, from 1. Without {@code --bind}, a store listens only on its own host of the list: an operator who
 * trusts that network has said nothing about the others.
 */
public final class Members {
  private static final int DEFAULT_PORT = 20170;
  private static final int FEWEST = 3;
  private static final int HIGHEST_PORT = 65_535;
  private static final String LISTEN = "listen_addr";
  private static final String ADVERTISE = "advertise_addr";
  private static final Pattern MEMBER = Pattern
      .compile("(?<host>\\[[0-9a-fA-F:.]+]|\\w[\\w.-]*)(:(?<port>[1-9]\\d{0,4}))?");
  private static final Pattern LOOPBACK = Pattern.compile("localhost|127(\\.\\d+){3}|\\[::1]");
  private static final Pattern WILDCARD = Pattern.compile("0\\.0\\.0\\.0|\\[::]");

  /** As {@code host:port}. */
  private final List<String> addresses = new ArrayList<>();

  /** @throws ConfigException if the list is invalid */
  public Members(String list) {
    for (String member : list.split(",", -1)) {
      Matcher parts = MEMBER.matcher(member.strip());
      int port = parts.matches() && parts.group("port") != null ? Integer.parseInt(parts.group("port")) : DEFAULT_PORT;
      if (!parts.matches() || port > HIGHEST_PORT || WILDCARD.matcher(parts.group("host")).matches()) {
        throw new ConfigException("--members has \"" + member + "\", expected the host or host:port at which the "
            + "others reach a store, such as 10.0.0.1 or [fd00::1]:" + DEFAULT_PORT);
      }
      String address = parts.group("host") + ":" + port;
      if (addresses.contains(address)) {
        throw new ConfigException("--members has " + address + " twice; give stores on one host different ports");
      }
      addresses.add(address);
    }
    if (addresses.size() < FEWEST) {
      throw new ConfigException("--members has " + addresses.size() + " of at least " + FEWEST + " stores; list all, "
          + "separated by commas, or remove it for a single server");
    }
  }

  /** Returns what the list stands for, as {@code -D} options. */
  Map<String, String> overrides() {
    String stores = IntStream.range(0, addresses.size())
        .mapToObj(i -> "{ store_id = " + (i + 1) + ", listen_addr = \"" + addresses.get(i) + "\" }")
        .collect(Collectors.joining(", ", "[", "]"));
    return Map.of("stores", stores, "resp.in_stores", "true", "raft.leaders", "together");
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
    String own = addresses.get((int) id - 1);
    int before = (int) addresses.stream().limit(id - 1).filter(other -> machine(other).equals(machine(own))).count();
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
      if (bind != null && !listen.endsWith(":0")
          && frontend.options().stream().anyMatch(option -> option.name().equals(ADVERTISE))) {
        config = withDefault(config, frontend.block(), ADVERTISE, withHost(host(own), listen));
      }
    }
    return config;
  }

  /** Accepts an IPv6 address without brackets too, which is how an orchestrator passes it. */
  private static String parseBind(String bind) {
    String host = bind.matches("[^\\[]*:.*:.*") ? "[" + bind + "]" : bind;
    Matcher parts = MEMBER.matcher(host);
    if (parts.matches() && parts.group("port") == null) return host;
    throw new ConfigException("--bind is \"" + bind + "\", expected a host without a port, such as 0.0.0.0");
  }

  private static NodeConfig withListenAddress(NodeConfig config, long id, String address) {
    Topology topology = config.topology();
    var stores = new ArrayList<>(topology.stores());
    Topology.Store own = stores.get((int) id - 1);
    stores.set((int) id - 1, new Topology.Store(id, address, own.addr(), address, own.dockerAddr(), own.zone()));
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

  /**
   * Refuses to start a store that the others cannot reach, or whose ports give its data to other machines.
   *
   * @param trusted true if the operator accepts open ports
   */
  public void checkPorts(NodeConfig config, long id, boolean trusted, PluginRegistry plugins) {
    String own = config.topology().stores().get((int) id - 1).listenAddr();
    boolean local = isLoopback(own);
    if (local && addresses.stream().flatMap(each -> resolve(each).stream()).anyMatch(ip -> !ip.isLoopbackAddress())) {
      throw new ConfigException((addresses.contains(own) ? "--members" : "--bind") + " has " + host(own)
          + " for this store, which is a loopback address here, so "
          + "other machines cannot reach it; use IP addresses of their network, or correct /etc/hosts");
    }
    var open = new ArrayList<String>();
    for (ProtocolFrontendProvider frontend : listeningFrontends(config, plugins)) {
      Options options = config.options(frontend);
      String address = options.text(LISTEN);
      if (isLoopback(address)) {
        if (local) continue;
        throw new ConfigException(config.source() + ": " + frontend.block() + ".listen_addr is " + address + ", where "
            + "the other members cannot reach it; remove it, or use the host " + host(own));
      }
      if (frontend.operatorPasswords(options, null, Clock.SYSTEM) == null) {
        open.add(address + " (set a password in the block " + frontend.block() + ", such as resp.requirepass)");
      }
    }
    Security security = Security.of(config);
    if (!local && !security.clientCertificates() && security.token() == null) {
      open.add(own + " (a Redis password does not close this port; set security.client_auth = require with "
          + "security.tls_cert, tls_key and tls_ca)");
    }
    if (open.isEmpty() || trusted) return;
    throw new ConfigException("store " + id + " would give all data to every machine that reaches "
        + String.join(" or ", open) + ". If only trusted machines do, add --trusted-network");
  }

  /** A name that cannot be resolved counts as another machine. */
  private static boolean isLoopback(String address) {
    return resolve(address).filter(InetAddress::isLoopbackAddress).isPresent();
  }

  private static Optional<InetAddress> resolve(String address) {
    try {
      return Optional.of(InetAddress.getByName(host(address)));
    } catch (UnknownHostException e) {
      return Optional.empty();
    }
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
