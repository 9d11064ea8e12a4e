package nokv.metrics;

import java.util.List;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.Provider;

/**
 * The service {@code metrics}.
 *
 * <p>Preview.
 */
public final class MetricsProvider implements ServiceProvider {
  private final List<ReporterProvider> reporters;

  /** Creates a provider without the reporters of plugins. */
  public MetricsProvider() {
    this(List.of());
  }

  private MetricsProvider(List<ReporterProvider> reporters) {
    this.reporters = reporters;
  }

  @Override
  public String name() {
    return MetricsOptions.BLOCK;
  }

  @Override
  public List<Option> options() {
    return MetricsOptions.ALL;
  }

  /** The block's {@code listen_addr} is that of the service {@code admin}. */
  @Override
  public List<Port> ports(Options options) {
    return List.of();
  }

  @Override
  public Provider withPlugins(PluginRegistry plugins) {
    return new MetricsProvider(plugins.all(ReporterProvider.class));
  }

  @Override
  public Stage stage() {
    return Stage.PROCESS;
  }

  @Override
  public boolean runsIn(NodeConfig config) {
    return true;
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    NamedReporter.all(config, reporters);
  }

  /** Before the admin endpoint, which shows the metrics of the JVM. */
  @Override
  public int priority() {
    return 2;
  }

  @Override
  public Service open(ServiceContext context) {
    return new MetricsService(context, NamedReporter.all(context.host().node().config(), reporters));
  }
}
