package nokv.launcher;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import nokv.admin.AdminService;
import nokv.admin.NodeDescription;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.runtime.Node;
import nokv.runtime.health.ClusterMonitor;
import nokv.service.host.ClusterProbe;
import nokv.service.host.ServiceHost;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Role;
import nokv.spi.txn.Stages;

/** Opens the parts of a process that serves: its threads, and its services with a node or a role. */
final class NodeServices {
  private NodeServices() {}

  /** Opens a node that stops without delay. */
  static String openNode(ServiceLifecycle process, NodeConfig config, PluginRegistry plugins, List<String> frontends,
      Consumer<KvStore> awaitStore) {
    return openNode(process, config, plugins, frontends, awaitStore, Duration.ZERO);
  }

  /**
   * Opens a node and its frontends.
   *
   * @param awaitStore waits until the store can be used; may be called several times
   * @param stopWait the longest time for which a store delays its stop to keep the quorum
   * @return description of the listen addresses
   */
  static String openNode(ServiceLifecycle process, NodeConfig config, PluginRegistry plugins, List<String> frontends,
      Consumer<KvStore> awaitStore, Duration stopWait) {
    ServiceHost host = host(process, config, plugins);
    Node node = host.node();
    // A store takes part in its cluster, and frontends answer clients, before the start has ended.
    host.openStore(frontends);
    guardQuorum(process, node, stopWait);
    process.onStoreOpen();
    process.exitOnFailure(node.failure());
    host.openNode(frontends, awaitStore);
    boolean both = node.isStoreAndGateway();
    if (both && frontends.contains("resp")) process.register(new FollowerWarmUp(node.environment()));
    var listening = new ArrayList<String>();
    if (config.storeId() != null) listening.add("store " + config.storeId());
    if (both || config.storeId() == null && !config.topology().embedded()) {
      process.exitOnFailure(ClusterProbe.watch(node.store(), node.environment()));
    }
    NodeDescription.addresses(host)
        .forEach((name, address) -> listening.add(address.isEmpty() ? name : name + " on " + address));
    return describe(listening, host);
  }

  private static void guardQuorum(ServiceLifecycle process, Node node, Duration limit) {
    if (limit.isZero()) return;
    ClusterMonitor monitor = node.store().unwrap(ClusterMonitor.class).orElseThrow(
        () -> new ConfigException("--stop-wait requires the replicator raft; remove it"));
    var guard = new QuorumGuard(node.environment(), Objects.requireNonNull(node.config().storeId()), monitor,
        node.register(QuorumGuard.REGISTER), node.oracle()::next);
    process.delayTermination(() -> Stages.await(guard.awaitTurn(limit)));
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
    var stopped = new CompletableFuture<NoKVException>();
    threads.environment().failStop().listen(stopped::complete);
    process.exitOnFailure(stopped);
    HeapGrowth.limit(threads.environment());
    HeapLender.start(threads.environment());
    for (String warning : PluginLoader.missingFolders()) {
      threads.environment().events().report(EventLog.Level.WARNING, "option-unused", warning);
    }
    return process.register(new ServiceHost(Node.assemble(config, threads.environment(), plugins),
        ServiceHost.servicesOfServer(config, plugins)));
  }

  private static String describe(List<String> listening, ServiceHost host) {
    var parts = new ArrayList<>(listening);
    if (host.services().get("admin") instanceof AdminService admin) parts.add("admin on " + admin.url());
    return String.join(", ", parts);
  }
}
