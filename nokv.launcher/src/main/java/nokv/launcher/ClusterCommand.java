package nokv.launcher;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.launcher.cli.ProcessSupervisor;
import nokv.launcher.cli.ProcessSupervisor.Kind;
import nokv.metrics.MetricsOptions;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Topology;
import picocli.CommandLine.Command;

/** Runs all processes of a cluster on this machine: the stores, the timestamp service and a gateway. */
@Command(name = "cluster",
    description = "Starts every store, the timestamp service and a gateway of a cluster on this machine, and "
        + "restarts any process that exits.")
final class ClusterCommand extends AbstractNodeCommand {
  /**
   * Default JVM options for each kind of process. JAVA_OPTS and NOKV_OPTS of this process are appended and take
   * precedence. The heap of a store contains its caches.
   */
  private static final String STORE_JVM = "-Xmx1g";
  private static final String TSO_JVM = "-Xmx512m";
  private static final String GATEWAY_JVM = "-Xmx1g";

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
    checkAdminAddresses(config);
    String home = System.getProperty("nokv.home");
    Path program = home == null ? null : Path.of(home, "bin", "nokv-launcher");
    if (program == null || !Files.isExecutable(program)) {
      throw new ConfigException("cluster only runs from a distribution; start it with bin/nokv-launcher");
    }
    var service = new ServiceLifecycle();
    var children = service.register(new ProcessSupervisor(program, options.variablesForChildren()));
    // also stops the children if this process is stopped before all of them are ready
    Runtime.getRuntime().addShutdownHook(new Thread(service::close, "nokv-stop-children"));
    start(children, config);
    try {
      String gateway = children.ready().get();
      return service.run(gateway.replaceFirst("^.*? s: ", "") + ", data in " + config.directory());
    } catch (ExecutionException e) {
      service.close();
      throw e.getCause() instanceof NoKVException known ? known : new NoKVException("starting the cluster", e);
    }
  }

  /** Refuses a frontend's address that a child gets for its admin endpoint: they would compete for it. */
  private static void checkAdminAddresses(NodeConfig config) {
    String admin = MetricsOptions.of(config).text("listen_addr");
    int first = config.topology().tso() == null ? 2 : 1;
    int last = config.topology().stores().size() + 1;
    config.blocks().forEach((block, values) -> {
      if (admin.endsWith(":0") || !config.plugins().frontends().contains(block)) return;
      for (int offset = first; offset <= last; offset++) {
        if (!shiftPort(admin, offset).equals(values.get("listen_addr"))) continue;
        throw new ConfigException(block + ".listen_addr is " + shiftPort(admin, offset) + ", but cluster gives its "
            + "children the " + last + " ports after metrics.listen_addr; expected another port");
      }
    });
  }

  private void start(ProcessSupervisor children, NodeConfig config) {
    Topology topology = config.topology();
    String admin = MetricsOptions.of(config).text("listen_addr");
    int portOffset = 2;
    for (Topology.Store store : topology.stores()) {
      String id = String.valueOf(store.storeId());
      String directory = Path.of(config.directory(), "store-" + id).toString();
      children.add(new ProcessSupervisor.ProcessSpec("store-" + id, STORE_JVM,
          arguments("serve", shiftPort(admin, portOffset++), "--store-id", id, "--workdir", directory), Kind.STORE));
    }
    if (topology.tso() != null) {
      children.add(new ProcessSupervisor.ProcessSpec("tso", TSO_JVM, arguments("tso", shiftPort(admin, 1)),
          Kind.TIMESTAMP_SERVICE));
    }
    // A gateway has no data, but its services may have files.
    children.add(new ProcessSupervisor.ProcessSpec("gateway", GATEWAY_JVM,
        arguments("gateway", admin, "--workdir", config.directory()), Kind.GATEWAY));
  }

  private List<String> arguments(String command, String admin, String... more) {
    var arguments = new ArrayList<>(List.of(command, "--addr-scope", options.addrScope.name()));
    if (options.config != null) arguments.addAll(List.of("--config", options.config.toString()));
    arguments.addAll(List.of(more));
    arguments.add("-Dmetrics.listen_addr=" + admin);
    return arguments;
  }

  /** Returns the address with its port increased; port 0 (any free port) is kept. */
  static String shiftPort(String address, int by) {
    int colon = address.lastIndexOf(':');
    int port = Integer.parseInt(address.substring(colon + 1));
    return port == 0 ? address : address.substring(0, colon + 1) + (port + by);
  }
}
