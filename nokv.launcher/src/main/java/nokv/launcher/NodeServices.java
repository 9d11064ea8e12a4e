package nokv.launcher;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import nokv.admin.AdminService;
import nokv.admin.NodeDescription;
import nokv.api.KvStore;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.service.host.ClusterProbe;
import nokv.service.host.ServiceHost;
import nokv.spi.EventLog;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Role;

/** Opens the parts of a process that serves: its threads, and its services with a node or a role. */
final class NodeServices {
  private NodeServices() {}

  /**
   * Opens a node and its frontends.
   *
   * @param awaitStore waits until the store can be used; may be called several times
   * @return description of the listen addresses
   */
  static String openNode(ServiceLifecycle process, NodeConfig config, PluginRegistry plugins, List<String> frontends,
      Consumer<KvStore> awaitStore) {
    ServiceHost host = host(process, config, plugins);
    Node node = host.node();
    boolean both = node.isStoreAndGateway();
    if (both) {
      // The store takes part in the cluster while its frontends wait.
      host.openStore();
      process.onStoreOpen();
      process.exitOnFailure(node.failure());
    }
    host.openNode(frontends, awaitStore);
    if (!both) process.exitOnFailure(node.failure());
    var listening = new ArrayList<String>();
    if (config.storeId() != null) listening.add("store " + config.storeId());
    if (both || config.storeId() == null && !config.topology().embedded()) {
      process.exitOnFailure(ClusterProbe.watch(node.store(), node.environment()));
    }
    NodeDescription.addresses(host)
        .forEach((name, address) -> listening.add(address.isEmpty() ? name : name + " on " + address));
    return describe(listening, host);
  }

  /** Starts a role, and returns a description of the listen addresses. */
  static String openRole(ServiceLifecycle process, NodeConfig config, PluginRegistry plugins, Role role) {
    ServiceHost host = host(process, config, plugins);
    host.openRole(role);
    return describe(List.of(role.name() + " is up"), host);
  }

  private static ServiceHost host(ServiceLifecycle process, NodeConfig config, PluginRegistry plugins) {
    if (CompilerPriority.isCrowded(config.topology(), Runtime.getRuntime().availableProcessors())) {
      CompilerPriority.lower();
    }
    var threads = process.register(ProcessEnvironment.ofServer(config, plugins, new MetricRegistry()));
    HeapGrowth.limit(threads.environment());
    for (String warning : PluginLoader.missingFolders()) {
      threads.environment().events().report(EventLog.Level.WARNING, "option-unused", warning);
    }
    return process.register(new ServiceHost(Node.assemble(config, threads.environment(), plugins),
        ServiceHost.servicesOfServer(config, plugins)));
  }

  private static String describe(List<String> listening, ServiceHost host) {
    var parts = new ArrayList<>(listening);
    if (host.services().get("admin") instanceof AdminService admin) parts.add("admin on http://" + admin.address());
    return String.join(", ", parts);
  }
}
