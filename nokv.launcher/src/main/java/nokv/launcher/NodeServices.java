package nokv.launcher;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.launcher.admin.AdminEndpoint;
import nokv.launcher.admin.AdminResponse;
import nokv.launcher.admin.AdminRoute.Access;
import nokv.launcher.admin.ChangeRoutes;
import nokv.launcher.admin.CommandRoutes;
import nokv.launcher.admin.DataRoutes;
import nokv.launcher.admin.EventsRoute;
import nokv.launcher.admin.FrontendRoutes;
import nokv.launcher.admin.MetricsHistory;
import nokv.launcher.cli.BuildVersion;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.metrics.CertificateMonitor;
import nokv.launcher.metrics.MetricsReporters;
import nokv.launcher.metrics.ReadinessGauge;
import nokv.launcher.standby.ClusterProbe;
import nokv.launcher.standby.SourceRoutes;
import nokv.launcher.standby.Standby;
import nokv.spi.Environment;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.OwnMetrics;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.UnfinishedMark;
import nokv.spi.history.UnfinishedImports;
import nokv.spi.standby.StandbyStore;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The parts of every process that serves: metrics, threads and the admin endpoint. The endpoint opens first, so that it
 * can report the recovery of the node.
 */
record NodeServices(MetricsReporters metrics, Environment environment, AdminEndpoint admin) {
  /** Without a majority of the stores, {@code /health} must answer before the tool that asks gives up. */
  private static final Duration PROBE_LIMIT = Duration.ofSeconds(2);

  static NodeServices open(ServiceLifecycle service, NodeConfig config, PluginRegistry plugins) {
    var metrics = service.register(new MetricsReporters(config, new MetricRegistry()));
    var threads = service.register(ProcessEnvironment.ofServer(config, plugins, metrics.registry()));
    var environment = threads.environment();
    var admin = service.register(AdminEndpoint.open(config, metrics.registry(), plugins, environment.clock()));
    admin.addRoute("GET", "/events", Access.OPERATOR, new EventsRoute(environment.events()));
    var gauges = service.register(new OwnMetrics(metrics.registry()));
    gauges.gauge("build.info", () -> 1, "version", BuildVersion.TEXT);
    gauges.gauge("node.ready", new ReadinessGauge(admin::isHealthy, environment.io()));
    service.register(new CertificateMonitor(config, environment));
    var history = service.register(new MetricsHistory(environment));
    history.start();
    admin.addRoute("GET", "/history", Access.OPERATOR, history::respond);
    return new NodeServices(metrics, environment, admin);
  }

  /**
   * Opens a node and its frontends.
   *
   * @param beforeReady waits until the store can be used
   * @return description of the listen addresses
   */
  static String openNode(ServiceLifecycle service, NodeConfig config, PluginRegistry plugins, List<String> frontends,
      Consumer<KvStore> beforeReady) {
    var base = open(service, config, plugins);
    var node = service.register(Node.assemble(config, base.environment, plugins));
    // The cluster has the record of a standby.
    if (!config.topology().embedded() && node.store() instanceof StandbyStore copy) beforeReady.accept(copy);
    Standby standby = Standby.open(node);
    if (standby != null) service.register(standby);
    var store = node.store();
    service.exitOnFailure(node.failure());
    base.admin.readUsersFrom(store);
    base.admin.enableTimestamps(node.oracle());
    var listening = new ArrayList<String>();
    if (config.storeId() != null) listening.add("store " + config.storeId());
    var opened = new ArrayList<ProtocolFrontend>();
    var addresses = new LinkedHashMap<String, String>();
    for (String name : frontends) {
      ProtocolFrontend frontend = node.frontend(name);
      opened.add(frontend);
      addresses.put(name, AdminEndpoint.formatAddress(frontend.address()));
      listening.add(name + " on " + addresses.get(name));
      FrontendRoutes.add(base.admin, name, frontend);
    }
    base.admin.addRoute("GET", "/node", Access.OPERATOR,
        request -> AdminResponse.json(200, NodeDescription.of(node, addresses)));
    var commands = new ArrayList<>(NodeCommands.of(node));
    for (ProtocolFrontend frontend : opened) commands.addAll(frontend.operatorCommands());
    if (standby != null) commands.add(standby.command());
    if (config.topology().embedded()) commands.replaceAll(service.register(new RunningImports(node))::marking);
    CommandRoutes.add(base.admin, config, base.environment, plugins, commands);
    beforeReady.accept(store);
    if (!config.topology().embedded() && config.storeId() == null) {
      service.exitOnFailure(ClusterProbe.watch(store, base.environment));
    }
    for (ProtocolFrontend frontend : opened) Stages.await(frontend.ready());
    if (config.topology().embedded() || config.storeId() != null) {
      var checkpoints = service.register(new ReaderCheckpoints(node));
      base.admin.enableCheckpoints(checkpoints::make);
      base.admin.addRoute("POST", "/checkpoint/delete", Access.OPERATOR, request -> {
        String name = request.parameters().getOrDefault("name", "");
        checkpoints.delete(name);
        return AdminResponse.json(200, Map.of("deleted", name));
      });
    }
    service.register(new DataRoutes(store, base.environment).register(base.admin));
    service.register(new ChangeRoutes(store, base.environment).register(base.admin));
    service.register(new SourceRoutes(store, base.environment).register(base.admin));
    KvStore data = store instanceof StandbyStore copy ? copy.unguarded() : store;
    base.admin.markOpenWithWarnings(standby == null ? node::stats : () -> standby.addTo(node.stats()),
        () -> probe(config, data, base.environment));
    listening.add("admin on http://" + base.admin.address());
    return String.join(", ", listening);
  }

  /**
   * Fails if the store does not answer, or if a gateway's cluster has only a part of a restore. Returns the warning
   * about unfinished imports, or null.
   */
  private static @Nullable String probe(NodeConfig config, KvStore data, Environment environment) {
    var warning = new AtomicReference<@Nullable String>();
    RequestDeadline.run(environment.clock(), PROBE_LIMIT, () -> {
      data.get(new byte[0]);
      if (config.storeId() != null) return;
      boolean isGateway = !config.topology().embedded();
      if (isGateway && UnfinishedMark.ofCluster(data) instanceof String reason) throw new NoKVException(reason);
      warning.set(UnfinishedImports.warning(data.get(ColumnFamily.STANDBY, UnfinishedImports.key())));
    });
    return warning.get();
  }
}
