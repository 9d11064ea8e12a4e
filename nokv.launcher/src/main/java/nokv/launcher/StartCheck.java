package nokv.launcher;

import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import nokv.api.ConfigException;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.metrics.MetricsOptions;
import nokv.net.tls.TlsFiles;
import nokv.runtime.access.PortRule;
import nokv.runtime.access.Security;
import nokv.runtime.plugins.PluginGuard;
import nokv.runtime.plugins.UnusedOptions;
import nokv.service.Failures;
import nokv.service.ServiceProvider;
import nokv.service.host.ServiceHost;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.RegionHookProvider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;

/** Finds what a server would refuse at its start although each value is valid. Opens no data. */
final class StartCheck {
  private final NodeConfig config;
  private final PluginRegistry plugins;
  private final List<String> problems = new ArrayList<>();
  /** The parts whose options are valid. */
  private final List<Provider> running = new ArrayList<>();
  /** Keys of the options by the address on which they listen. */
  private final Map<String, String> listeners = new HashMap<>();

  private StartCheck(NodeConfig config, PluginRegistry plugins) {
    this.config = config;
    this.plugins = plugins;
  }

  /** Returns one line for each problem. Opens no port. */
  static List<String> problems(NodeConfig config, PluginRegistry plugins) {
    var stores = config.topology().stores();
    var check = new StartCheck(
        stores.isEmpty() || config.storeId() != null ? config : config.withStoreId(stores.getFirst().storeId()),
        plugins);
    check.attempt(() -> PluginGuard.requireConsistent(check.config));
    check.attempt(check::parts);
    check.attempt(check::security);
    check.attempt(check::encryption);
    check.attempt(check::directories);
    if (check.problems.isEmpty()) {
      check.attempt(() -> PortRule.check(check.config, plugins, check.running, !stores.isEmpty()));
    }
    return check.problems.stream().distinct().toList();
  }

  /**
   * Makes the checks of the parts that open after the store, if a server is about to create one: a refusal would leave
   * it behind, empty. Binds their ports for a moment.
   *
   * @throws ConfigException with the first problem
   */
  static void beforeNewStore(NodeConfig config, PluginRegistry plugins, List<String> frontends) {
    String[] names = new File(config.directory()).list();
    if (names != null && !List.of("LOCK", "lost+found").containsAll(List.of(names))) return;
    var check = new StartCheck(config, plugins);
    check.laterParts(frontends);
    if (!check.problems.isEmpty()) throw new ConfigException(check.problems.getFirst());
  }

  private void laterParts(List<String> frontends) {
    MemoryBudget memory = budget();
    String admin = MetricsOptions.of(config).text("listen_addr");
    listeners.put(admin, "metrics.listen_addr");
    part(ReplicatorProvider.class, config.plugins().replicator(), memory);
    part(OracleProvider.class, config.plugins().oracle(), memory);
    for (String name : frontends) part(ProtocolFrontendProvider.class, name, memory);
    // A store without frontends may lack the files that the services of gateways need.
    if (config.storeId() == null || !frontends.isEmpty()) services(memory);
    for (var store : config.topology().stores()) {
      if (!Objects.equals(config.storeId(), store.storeId())) continue;
      attempt(() -> listen("the store's listen_addr", store.listenAddr()));
    }
    // The admin endpoint opens before the store.
    listeners.remove(admin);
    listeners.forEach((address, key) -> attempt(() -> bind(key, address)));
  }

  /** Does not listen, so that no client connects. */
  private static void bind(String key, String address) {
    int colon = address.lastIndexOf(':');
    try (var socket = new Socket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1))));
    } catch (IOException e) {
      throw new ConfigException(key + " " + address + " cannot be bound: " + e.getMessage()
          + "; stop the process that uses it, or choose another address", e);
    }
  }

  private void attempt(Runnable check) {
    try {
      check.run();
    } catch (ConfigException | InvalidPathException e) {
      String message = Failures.describe(e);
      problems.add(message.startsWith(config.source() + ": ") ? message : config.source() + ": " + message);
    }
  }

  private void parts() {
    var chosen = config.plugins();
    MemoryBudget memory = budget();
    listeners.put(MetricsOptions.of(config).text("listen_addr"), "metrics.listen_addr");
    part(VfsProvider.class, chosen.vfs(), memory);
    part(ValueStoreProvider.class, chosen.valueStore(), memory);
    part(StorageEngineProvider.class, chosen.engine(), memory);
    part(ReplicatorProvider.class, chosen.replicator(), memory);
    part(OracleProvider.class, chosen.oracle(), memory);
    for (String name : chosen.frontends()) part(ProtocolFrontendProvider.class, name, memory);
    services(memory);
    if (config.storeId() == null) return;
    for (String name : plugins.names(RegionHookProvider.class)) part(RegionHookProvider.class, name, memory);
  }

  private MemoryBudget budget() {
    return new MemoryBudget(ProcessEnvironment.serverBudget(config, plugins));
  }

  private void services(MemoryBudget memory) {
    for (String name : ServiceHost.servicesOfServer(config, plugins)) {
      attempt(() -> part(ServiceProvider.class, ServiceHost.provider(config, plugins, name).name(), memory));
    }
  }

  private void part(Class<? extends Provider> kind, String name, MemoryBudget memory) {
    attempt(() -> {
      Provider provider = plugins.get(kind, name);
      Options options = config.options(provider);
      provider.validate(options, config, memory);
      for (Port port : provider.ports(options)) listen(port.option(), port.address());
      running.add(provider);
    });
  }

  private void listen(String key, String address) {
    if (!address.endsWith(":0") && listeners.putIfAbsent(address, key) instanceof String other
        && !other.equals(key)) {
      throw new ConfigException(key + " is " + address + ", which " + other + " has already; expected another port");
    }
  }

  private void security() {
    if (config.topology().embedded() && config.topology().tso() == null) return;
    var security = Security.of(config);
    if (security.tls() && security.cert() == null && !config.topology().embedded()) {
      throw new ConfigException(
          "security.tls_cert and security.tls_key are missing: a store needs a certificate to use TLS");
    }
    TlsFiles.of(security);
  }

  /** Whether a third party's file system encrypts is only known when it is open. */
  private void encryption() {
    if (config.plugins().vfs().equals("os") && UnusedOptions.keyOf(config, plugins) instanceof UnusedOptions key) {
      throw key.plainTextRefusal(config);
    }
  }

  private void directories() {
    if (config.plugins().vfs().equals("os")) directory("workdir", config.directory());
    Options metrics = MetricsOptions.of(config);
    if (metrics.has("csv_dir")) directory("metrics.csv_dir", metrics.text("csv_dir"));
  }

  private static void directory(String key, String name) {
    Path existing = Path.of(name);
    while (existing != null && !Files.exists(existing)) existing = existing.getParent();
    if (existing != null && !Files.isDirectory(existing)) {
      throw new ConfigException(key + " is \"" + name + "\", but " + existing + " is a file; expected a directory");
    }
  }
}
