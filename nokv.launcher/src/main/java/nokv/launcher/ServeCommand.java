package nokv.launcher;

import java.util.concurrent.Callable;
import nokv.api.ConfigException;
import nokv.launcher.cli.Logging;
import nokv.launcher.cli.Members;
import nokv.launcher.cli.NodeOptions;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "serve",
    description = "Runs a single server or, with --store-id, one store of a cluster, until the process is stopped.")
final class ServeCommand implements Callable<Integer> {
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options;
  @Option(names = "--trusted-network",
      description = "With --members: allows network ports without a password or mutual TLS. Every machine that "
          + "reaches such a port can read and write all data.")
  private boolean trustedNetwork;

  ServeCommand(PluginRegistry plugins, NodeOptions options) {
    this.plugins = plugins;
    this.options = options;
  }

  @Override
  public Integer call() {
    Logging.toStandardOutput();
    NodeConfig config = options.read(plugins);
    if (!config.topology().embedded() && config.storeId() == null) {
      boolean byFile = options.members == null;
      throw new ConfigException((byFile ? config.source() + ":" : "--members")
          + " lists stores; select one with --store-id, one of "
          + config.topology().stores().stream().map(store -> store.storeId()).toList()
          + ", or start all of them with nokv-launcher cluster "
          + (byFile ? "--config " + options.config : "--members " + options.members));
    }
    if (options.members != null && config.storeId() instanceof Long id) {
      new Members(options.members).checkPorts(config, id, trustedNetwork, plugins);
    } else if (trustedNetwork) {
      throw new ConfigException("--trusted-network applies only with --members; remove it");
    }
    var frontends = config.storeId() == null ? config.plugins().frontends() : Node.frontendsInStores(config, plugins);
    StartCheck.beforeNewStore(config, plugins, frontends);
    return ServiceLifecycle.run(service -> NodeServices.openNode(service, config, plugins, frontends, store -> {})
        + ", data in " + config.directory());
  }
}
