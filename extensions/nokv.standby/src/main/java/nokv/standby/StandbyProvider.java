package nokv.standby;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.metrics.MetricsOptions;
import nokv.runtime.Node;
import nokv.runtime.access.PortRule;
import nokv.service.AdminRoute;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Command;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.Provider;
import org.jspecify.annotations.Nullable;

/** Follows the source of a standby, and lets other standbys read this store. */
public final class StandbyProvider implements ServiceProvider {
  /** The plugins that the config file of a source may name; null until a registry has this provider. */
  private final @Nullable PluginRegistry plugins;

  public StandbyProvider() {
    this(null);
  }

  private StandbyProvider(@Nullable PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Provider withPlugins(PluginRegistry registry) {
    return new StandbyProvider(registry);
  }

  @Override
  public String name() {
    return StandbyOptions.BLOCK;
  }

  @Override
  public List<Option> options() {
    return StandbyOptions.ALL;
  }

  @Override
  public List<String> protectingOptions() {
    return List.of("source");
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    checkPorts(config, Objects.requireNonNull(plugins), true);
  }

  /** A standby must not be a way around the password of its source. */
  private static void checkPorts(NodeConfig config, PluginRegistry plugins, boolean runsAdmin) {
    String source = StandbyOptions.of(config).source();
    if (source.isEmpty() || !SourceLocation.of(source, config, plugins).isProtected()) return;
    requireCredentials(config, plugins, runsAdmin);
  }

  private static void requireCredentials(NodeConfig config, PluginRegistry plugins, boolean runsAdmin) {
    List<Port> ports = PortRule.frontendPorts(config, plugins);
    // Otherwise the admin endpoint is closed by the credentials of the frontends or the stores.
    if (ports.isEmpty() && runsAdmin && config.topology().embedded()) {
      ports = List.of(MetricsOptions.port(MetricsOptions.of(config)));
    }
    PortRule.requireCredentials(config, ports, "the source of this standby requires credentials");
  }

  /** The source may get a password that the configuration does not know. */
  private static SourceWatch.Ports portsOf(Node node, boolean runsAdmin) {
    try {
      requireCredentials(node.config(), node.plugins(), runsAdmin);
      return SourceWatch.Ports.PROTECTED;
    } catch (ConfigException _) {
      return SourceWatch.Ports.OPEN;
    }
  }

  @Override
  public List<Command> commands() {
    return List.of(Promotion.ofStore());
  }

  @Override
  public Stage stage() {
    return Stage.STORE;
  }

  /** A store that is no gateway follows nothing, but can be read as a source. */
  @Override
  public boolean runsIn(NodeConfig config) {
    return true;
  }

  /** The standby replaces the store, and with it any earlier wrapper. */
  @Override
  public int priority() {
    return Integer.MAX_VALUE;
  }

  @Override
  public Service open(ServiceContext context) {
    Node node = context.host().node();
    boolean runsAdmin = context.host().services().containsKey("admin");
    if (node.config().storeId() == null || node.isStoreAndGateway()) {
      checkPorts(node.config(), node.plugins(), runsAdmin);
    }
    Standby standby = Standby.open(node, portsOf(node, runsAdmin));
    var routes = new SourceRoutes(node.store(), () -> CopyEncryption.encrypts(node), context.environment());
    return new Service() {
      @Override
      public KvStore wrap(KvStore store) {
        return standby == null ? store : node.store();
      }

      @Override
      public List<AdminRoute> routes() {
        return routes.routes();
      }

      @Override
      public List<Command> operatorCommands() {
        return standby == null ? List.of() : List.of(Promotion.ofRunning(standby));
      }

      @Override
      public Map<String, Object> stats() {
        return standby == null ? Map.of() : standby.stats();
      }

      @Override
      public void close() {
        routes.close();
        if (standby != null) standby.close();
      }
    };
  }
}
