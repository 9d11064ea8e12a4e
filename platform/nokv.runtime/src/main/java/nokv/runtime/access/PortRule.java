package nokv.runtime.access;

import static nokv.spi.internal.SecurityOptions.TRUSTED_NETWORK;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.Topology;
import nokv.spi.internal.SecurityOptions;

/*
 * Which ports may open
 *
 * 1. Beyond loopback, a port authenticates its clients.
 * 2. If one frontend authenticates its clients, so does every other port that serves the data, also on loopback: the
 *    other frontends, and the stores of a cluster. The admin endpoint then asks for that frontend's passwords itself.
 *    If a frontend only restricts the clients without credentials, no other port gives them all data.
 *
 * `security.trusted_network` waives both. Only the configuration counts: a password that a command has stored is gone
 * with an emptied directory or a restore, and the port would then open without it.
 */
/** Refuses a configuration whose ports would admit clients without credentials. Opens nothing. */
public final class PortRule {
  /** Ends each refusal. */
  public static final String OR_TRUST = "If only trusted clients can connect, add --trusted-network, or set "
      + SecurityOptions.BLOCK + "." + TRUSTED_NETWORK + " = true";

  private PortRule() {}

  /**
   * Checks the ports of a process.
   *
   * @param running the services and frontends that the process opens
   * @param servesTimestamps true if the process listens on {@code tso.listen_addr}
   * @throws ConfigException with every port that breaks the rule
   */
  public static void check(NodeConfig config, PluginRegistry plugins, Collection<? extends Provider> running,
      boolean servesTimestamps) {
    var ports = new ArrayList<>(portsOf(running, config));
    // A store's timestamp server listens on the same host, with the same credentials.
    for (Topology.Store store : config.topology().stores()) {
      if (Objects.equals(config.storeId(), store.storeId())) ports.add(storePort(config, store));
    }
    if (servesTimestamps && config.topology().tso() instanceof Topology.Tso tso) {
      ports.add(clusterPort(config, "tso.listen_addr", tso.listenAddr()));
    }
    checkNetwork(config, ports);
    if (config.storeId() != null || running.stream().anyMatch(ProtocolFrontendProvider.class::isInstance)) {
      checkBypass(config, frontendPorts(config, plugins));
    }
  }

  /**
   * Checks the port of a frontend that {@link Provider#ports} has not listed.
   *
   * @throws ConfigException if it breaks the rule
   */
  public static void checkFrontend(NodeConfig config, PluginRegistry plugins, Port port) {
    checkNetwork(config, List.of(port));
    checkBypass(config, Stream.concat(frontendPorts(config, plugins).stream(), Stream.of(port)).toList());
  }

  private static void checkNetwork(NodeConfig config, List<Port> ports) {
    refuse(config, "every machine could connect without credentials to ",
        ports.stream().filter(port -> !port.authenticates() && !isLoopback(port.address())).toList());
  }

  private static void checkBypass(NodeConfig config, List<Port> frontends) {
    frontends.stream().filter(Port::authenticates).findFirst()
        .ifPresent(port -> requireCredentials(config, frontends, port.option() + " requires credentials"));
    frontends.stream().filter(Port::restricts).findFirst()
        .ifPresent(port -> requireCredentials(config, frontends.stream().filter(each -> !each.restricts()).toList(),
            port.option() + " restricts clients without credentials"));
  }

  /**
   * Applies the second half of the rule, to data that are protected elsewhere.
   *
   * @param ports serve the data, in addition to the stores of a cluster
   * @param reason says what protects the data
   * @throws ConfigException if a port serves the data without credentials
   */
  public static void requireCredentials(NodeConfig config, List<Port> ports, String reason) {
    var all = new ArrayList<>(ports);
    config.topology().stores().stream().limit(1).forEach(store -> all.add(storePort(config, store)));
    refuse(config, reason + ", but a client without any would get the data at ",
        all.stream().filter(port -> !port.authenticates()).toList());
  }

  private static void refuse(NodeConfig config, String harm, List<Port> open) {
    if (open.isEmpty() || isTrusted(config)) return;
    throw new ConfigException(config.source() + ": " + harm + open.stream()
        .map(port -> port.address() + " (" + port.option() + "; " + port.remedy() + ")")
        .collect(Collectors.joining(" and ")) + ". " + OR_TRUST);
  }

  /** Returns the ports of the selected frontends, whichever process of the configuration opens them. */
  public static List<Port> frontendPorts(NodeConfig config, PluginRegistry plugins) {
    return portsOf(plugins.all(ProtocolFrontendProvider.class).stream()
        .filter(frontend -> config.plugins().frontends().contains(frontend.name())).toList(), config);
  }

  private static List<Port> portsOf(Collection<? extends Provider> providers, NodeConfig config) {
    return providers.stream().flatMap(provider -> provider.ports(config.options(provider)).stream()).toList();
  }

  private static Port storePort(NodeConfig config, Topology.Store store) {
    return clusterPort(config, "store " + store.storeId(), store.listenAddr());
  }

  private static Port clusterPort(NodeConfig config, String name, String address) {
    return new Port(name, address, Security.of(config).authenticates(),
        "set security.tls_cert, tls_key and tls_ca or, on loopback, security.token_file");
  }

  /** Returns true if the operator has waived the rule. */
  public static boolean isTrusted(NodeConfig config) {
    return Options.parse(config.source() + ": " + SecurityOptions.BLOCK, SecurityOptions.OPTIONS,
        config.blocks().getOrDefault(SecurityOptions.BLOCK, Map.of())).bool(TRUSTED_NETWORK);
  }

  /** Returns true if only this machine reaches {@code host:port}. False for a name that cannot be resolved. */
  public static boolean isLoopback(String address) {
    return resolve(address).filter(InetAddress::isLoopbackAddress).isPresent();
  }

  /** Looks up the host of {@code host:port}. Blocks. */
  public static Optional<InetAddress> resolve(String address) {
    try {
      return Optional.of(InetAddress.getByName(address.substring(0, address.lastIndexOf(':'))));
    } catch (UnknownHostException e) {
      return Optional.empty();
    }
  }
}
