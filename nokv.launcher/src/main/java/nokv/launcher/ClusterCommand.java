package nokv.launcher;

import static nokv.launcher.cli.Members.shiftPort;

import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.launcher.cli.ProcessSupervisor;
import nokv.launcher.cli.ProcessSupervisor.Kind;
import nokv.metrics.MetricsOptions;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Topology;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Runs all processes of a cluster on this machine: the stores, the timestamp service and a gateway. */
@Command(name = "cluster",
    description = "Starts every store, the timestamp service and a gateway of a cluster on this machine, and "
        + "restarts any process that exits. Stores that serve the frontends themselves get no gateway.")
final class ClusterCommand extends AbstractNodeCommand {
  /**
   * Default JVM options for each kind of process. JAVA_OPTS and NOKV_OPTS of this process are appended and take
   * precedence. The heap of a store contains its caches.
   */
  private static final String STORE_JVM = "-Xmx1g";
  private static final String TSO_JVM = "-Xmx512m";
  private static final String GATEWAY_JVM = "-Xmx1g";
  private static final String ADMIN = "metrics.listen_addr";
  /** The options of a frontend that differ between the processes of one machine. */
  private static final List<String> OWN_ADDRESSES = List.of("listen_addr", "advertise_addr", "sentinel_addr");

  /** @param addresses by the keys of their options */
  private record Child(String name, Kind kind, String jvmOptions, Map<String, String> addresses,
      List<String> command) {}

  @Mixin
  @SuppressWarnings("unused") // picocli reads it
  private final TrustedNetwork network = new TrustedNetwork(options);

  ClusterCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() throws InterruptedException {
    NodeConfig config = options.read(plugins);
    Topology topology = config.topology();
    if (topology.embedded()) {
      throw new ConfigException(config.source()
          + ": lists no stores; pass a file with stores, such as --config raft_config.example.json");
    }
    if (config.storeId() != null) {
      throw new ConfigException("--store-id does not apply to cluster, which starts all stores; remove it");
    }
    List<Child> planned = children(config);
    checkAddresses(planned);
    String home = System.getProperty("nokv.home");
    Path program = home == null ? null : Path.of(home, "bin", "nokv-launcher");
    if (program == null || !Files.isExecutable(program)) {
      throw new ConfigException("cluster only runs from a distribution; start it with bin/nokv-launcher");
    }
    var service = new ServiceLifecycle();
    var children = service.register(new ProcessSupervisor(program, options.variablesForChildren()));
    // also stops the children if this process is stopped before all of them are ready
    Runtime.getRuntime().addShutdownHook(new Thread(service::close, "nokv-stop-children"));
    for (Child child : planned) children.add(spec(child));
    try {
      String where = children.ready().get().replaceFirst("^.*? s: (store \\d+, )?", "");
      return service.run(where.replaceFirst(", data in .*", "") + ", data in " + config.directory());
    } catch (ExecutionException e) {
      service.close();
      throw e.getCause() instanceof NoKVException known ? known : new NoKVException("starting the cluster", e);
    }
  }

  /** Refuses an address that two children would compete for, or two parts of one. */
  private static void checkAddresses(List<Child> children) {
    var admins = new HashMap<String, String>();
    for (Child child : children) admins.put(child.addresses.get(ADMIN), child.name);
    for (Child child : children) {
      child.addresses.forEach((key, address) -> {
        if (key.equals(ADMIN) || !key.endsWith(".listen_addr") || address.endsWith(":0")) return;
        if (!admins.containsKey(address)) return;
        throw new ConfigException(key + " of " + child.name + " is " + address + ", but cluster gives that port to the "
            + "admin endpoint of " + admins.get(address) + ", by metrics.listen_addr; expected another port");
      });
    }
  }

  private List<Child> children(NodeConfig config) {
    Topology topology = config.topology();
    String admin = MetricsOptions.of(config).text("listen_addr");
    List<String> inStores = Node.frontendsInStores(config, plugins);
    boolean equal = !inStores.isEmpty();
    boolean hasGateway = !equal || !inStores.containsAll(config.plugins().frontends());
    int count = topology.stores().size();
    var children = new ArrayList<Child>();
    for (int i = 0; i < count; i++) {
      String id = String.valueOf(topology.stores().get(i).storeId());
      var addresses = frontendAddresses(config, inStores, i);
      addresses.put(ADMIN, shiftPort(admin, equal ? i : i + 2));
      children.add(new Child("store-" + id, hasGateway ? Kind.STORE : Kind.STORE_AND_GATEWAY, STORE_JVM, addresses,
          List.of("serve", "--store-id", id, "--workdir", Path.of(config.directory(), "store-" + id).toString())));
    }
    if (topology.tso() != null) {
      children.add(new Child("tso", Kind.TIMESTAMP_SERVICE, TSO_JVM, Map.of(ADMIN, shiftPort(admin, equal ? count : 1)),
          List.of("tso")));
    }
    if (hasGateway) {
      var addresses = frontendAddresses(config, config.plugins().frontends(), 0);
      addresses.putAll(frontendAddresses(config, inStores, count));
      addresses.put(ADMIN, shiftPort(admin, equal ? children.size() : 0));
      // A gateway has no data, but its services may have files.
      children.add(new Child("gateway", Kind.GATEWAY, GATEWAY_JVM, addresses,
          List.of("gateway", "--workdir", config.directory())));
    }
    return children;
  }

  /** Returns the addresses of frontends by the keys of their options, with their ports increased. */
  private Map<String, String> frontendAddresses(NodeConfig config, List<String> frontends, int by) {
    var addresses = new LinkedHashMap<String, String>();
    for (String name : frontends) {
      var provider = plugins.get(ProtocolFrontendProvider.class, name);
      Options values = config.options(provider);
      for (Option option : provider.options()) {
        if (option.type() != Option.Type.ADDRESS || !OWN_ADDRESSES.contains(option.name())) continue;
        if (!values.has(option.name())) continue;
        addresses.put(provider.block() + "." + option.name(), shiftPort(values.text(option.name()), by));
      }
    }
    return addresses;
  }

  private ProcessSupervisor.ProcessSpec spec(Child child) {
    var arguments = new ArrayList<>(child.command);
    arguments.addAll(List.of("--addr-scope", options.addrScope.name()));
    if (options.config != null) arguments.addAll(List.of("--config", options.config.toString()));
    if (options.members != null) arguments.addAll(List.of("--members", options.members));
    child.addresses.forEach((key, address) -> arguments.add("-D" + key + "=" + address));
    // The start script gives a child the options that it gave this process, but those of conf/ before the defaults.
    boolean hasHeap = ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
        .anyMatch(option -> option.startsWith("-Xmx"));
    return new ProcessSupervisor.ProcessSpec(child.name, hasHeap ? "" : child.jvmOptions, arguments, child.kind);
  }
}
