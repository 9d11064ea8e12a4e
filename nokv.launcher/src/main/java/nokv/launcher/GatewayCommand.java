package nokv.launcher;

import java.util.concurrent.TimeUnit;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.launcher.cli.Logging;
import nokv.metrics.MetricsOptions;
import nokv.service.Failures;
import nokv.service.host.ClusterProbe;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Runs a gateway: frontends on top of a cluster client, without data of its own. */
@Command(name = "gateway",
    description = "Serves the frontends of a cluster. A gateway is a client of the stores and has no data of its own.")
final class GatewayCommand extends AbstractNodeCommand {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.launcher");
  private static final int PAUSE_MILLIS = 100;

  @Mixin
  @SuppressWarnings("unused") // picocli reads it
  private final TrustedNetwork network = new TrustedNetwork(options);

  @Option(names = "--addr", paramLabel = "ADDR",
      description = "Listen address of the first frontend; overrides its listen_addr.")
  private @Nullable String address;

  @Option(names = "--tso-url", paramLabel = "URL",
      description = "Address of the timestamp service; overrides tso.advertise_url.")
  private @Nullable String tsoUrl;

  @Option(names = "--metrics-addr", paramLabel = "ADDR",
      description = "Listen address of the admin endpoint; overrides metrics.listen_addr.")
  private @Nullable String metricsAddress;

  GatewayCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() {
    Logging.toStandardOutput();
    NodeConfig config = config();
    HostNames.awaitOwn(config, HostNames.blocks(config.plugins().frontends(), plugins));
    return ServiceLifecycle.run(service -> NodeServices.openNode(service, config, plugins, config.plugins().frontends(),
        GatewayCommand::awaitCluster));
  }

  private NodeConfig config() {
    NodeConfig config = options.read(plugins);
    Topology topology = config.topology();
    if (topology.embedded()) {
      throw new ConfigException(config.source() + ": lists no stores; pass the file of a cluster with --config FILE, "
          + "or its --members");
    }
    if (config.storeId() != null) throw new ConfigException("--store-id does not apply to a gateway; remove it");
    if (address != null) {
      if (config.plugins().frontends().isEmpty()) {
        throw new ConfigException("--addr requires a frontend, but " + config.source() + " configures none");
      }
      config = config.with(plugins.get(ProtocolFrontendProvider.class, config.plugins().frontends().getFirst())
          .block(), "listen_addr", address);
    }
    if (metricsAddress != null) config = config.with(MetricsOptions.BLOCK, "listen_addr", metricsAddress);
    if (tsoUrl != null) {
      if (tsoUrl.isBlank()) throw new ConfigException("--tso-url is empty; give it an address, or remove it");
      config = config.withTopology(
          new Topology(topology.maxRetries(), new Topology.Tso(tsoUrl, tsoUrl), topology.stores(), topology.regions()));
    }
    return config;
  }

  /** Waits until the cluster has answered a read. */
  private static void awaitCluster(KvStore store) {
    boolean logged = false;
    while (true) {
      try {
        ClusterProbe.check(store);
        return;
      } catch (NoKVException e) {
        if (!e.retryable()) throw e;
        if (!logged) LOG.info("waiting for the cluster: {}", Failures.describe(e));
        logged = true;
      }
      try {
        TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new NoKVException("stopped while waiting for the cluster", e);
      }
    }
  }
}
