package nokv.launcher;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import nokv.api.ConfigException;
import nokv.metrics.MetricsOptions;
import nokv.spi.Clock;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Prepares a process for host names that resolve late and change their address, as those of containers do. */
final class HostNames {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.launcher");
  private static final String CACHE_SECONDS = "1";
  /** Twice the time for which the name servers of Kubernetes usually cache an answer. */
  private static final Duration MAX_WAIT = Duration.ofMinutes(1);
  private static final Duration PAUSE = Duration.ofMillis(250);
  private static final Pattern IP_ADDRESS = Pattern.compile("[\\d.]*|.*:.*");

  private HostNames() {}

  /**
   * Shortens the JVM's cache of addresses (30 s) and of failed lookups (10 s), unless the user has chosen a time. Has
   * no effect after the first lookup.
   */
  static void cacheBriefly() {
    replaceDefault("ttl", null);
    replaceDefault("negative.ttl", "10");
  }

  private static void replaceDefault(String name, @Nullable String ofJdk) {
    String property = "networkaddress.cache." + name;
    if (!Objects.equals(Security.getProperty(property), ofJdk)) return;
    Security.setProperty(property, System.getProperty("sun.net.inetaddr." + name, CACHE_SECONDS));
  }

  /**
   * Waits until the names on which a process listens lead to this machine. A single server does not wait: it has no
   * name that an orchestrator publishes for its peers, so a mistake is more likely.
   *
   * @param blocks those with a {@code listen_addr} that the process uses, besides its store and its admin endpoint
   * @throws ConfigException if a name still does not after {@link #MAX_WAIT}
   */
  static void awaitOwn(NodeConfig config, List<String> blocks) {
    var addresses = new ArrayList<>(List.of(MetricsOptions.of(config).text("listen_addr")));
    for (Topology.Store store : config.topology().stores()) {
      if (Objects.equals(config.storeId(), store.storeId())) addresses.add(store.listenAddr());
    }
    if (blocks.contains("tso") && config.topology().tso() instanceof Topology.Tso tso) addresses.add(tso.listenAddr());
    config.blocks().forEach((block, options) -> {
      if (blocks.contains(block) && options.get("listen_addr") instanceof String address) addresses.add(address);
    });
    long deadline = Clock.SYSTEM.nanos() + (config.topology().embedded() ? 0 : MAX_WAIT.toNanos());
    for (String address : addresses) await(address, deadline);
  }

  /** Returns the config blocks of frontends. */
  static List<String> blocks(List<String> frontends, PluginRegistry plugins) {
    return frontends.stream().map(name -> plugins.get(ProtocolFrontendProvider.class, name).block()).toList();
  }

  private static void await(String address, long deadlineNanos) {
    String host = address.substring(0, Math.max(0, address.lastIndexOf(':')));
    if (IP_ADDRESS.matcher(host).matches()) return;
    String logged = "";
    while (problem(host) instanceof String problem) {
      if (Clock.SYSTEM.nanos() - deadlineNanos >= 0) {
        throw new ConfigException("cannot listen on " + address + ": " + problem
            + "; correct the name or its DNS record, or listen on an IP address of this machine");
      }
      if (!problem.equals(logged)) LOG.info("waiting to listen on {}: {}", address, problem);
      logged = problem;
      LockSupport.parkNanos(PAUSE.toNanos());
    }
  }

  private static @Nullable String problem(String host) {
    InetAddress found;
    try {
      found = InetAddress.getByName(host);
    } catch (UnknownHostException e) {
      return "the name does not resolve";
    }
    try (var socket = new Socket()) {
      socket.bind(new InetSocketAddress(found, 0));
      return null;
    } catch (IOException e) {
      return "the name resolves to " + found.getHostAddress() + ", which is not an address of this machine";
    }
  }
}
