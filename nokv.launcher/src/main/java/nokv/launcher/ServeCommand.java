package nokv.launcher;

import java.time.Duration;
import java.util.concurrent.Callable;
import nokv.api.ConfigException;
import nokv.launcher.cli.Logging;
import nokv.launcher.cli.Members;
import nokv.launcher.cli.NodeOptions;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "serve",
    description = "Runs a single server or, with --store-id, one store of a cluster, until the process is stopped.")
final class ServeCommand implements Callable<Integer> {
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Mixin
  @SuppressWarnings("unused") // picocli reads it
  private final TrustedNetwork network = new TrustedNetwork(options);
  @Option(names = "--bind", paramLabel = "HOST",
      description = "With --members: listens on this address, such as 0.0.0.0, instead of the store's host in the "
          + "list. Other stores and clients still use that host.")
  private @Nullable String bind;
  @Option(names = "--stop-wait", paramLabel = "SECONDS",
      description = "With --store-id: after SIGTERM, keeps serving for at most this time while the stop would break "
          + "the quorum. Default: 0.")
  private int stopWaitSeconds;

  ServeCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Integer call() {
    Logging.toStandardOutput();
    NodeConfig config = options.read(plugins, bind);
    checkFlags(config);
    var frontends = config.storeId() == null ? config.plugins().frontends() : Node.frontendsInStores(config, plugins);
    HostNames.awaitOwn(config, HostNames.blocks(frontends, plugins));
    if (options.members() instanceof Members members && config.storeId() instanceof Long id) {
      members.checkReachable(config, id, plugins);
    }
    StartCheck.beforeNewStore(config, plugins, frontends);
    return ServiceLifecycle.run(service -> NodeServices.openNode(service, config, plugins, frontends, store -> {},
        Duration.ofSeconds(stopWaitSeconds)) + ", data in " + config.directory());
  }

  private void checkFlags(NodeConfig config) {
    if (!config.topology().embedded() && config.storeId() == null) {
      boolean byFile = options.members == null;
      throw new ConfigException((byFile ? config.source() + ":" : "--members")
          + " lists stores; select one with --store-id, one of "
          + config.topology().stores().stream().map(store -> store.storeId()).toList()
          + ", or start all of them with nokv-launcher cluster "
          + (byFile ? "--config " + options.config : "--members " + options.members));
    }
    if (options.members() == null && bind != null) {
      throw new ConfigException("--bind applies only with --members or the key members; remove it");
    }
    if (stopWaitSeconds < 0) throw new ConfigException("--stop-wait is " + stopWaitSeconds + ", expected 0 or more");
    if (stopWaitSeconds > 0 && config.storeId() == null) {
      throw new ConfigException("--stop-wait applies only to a store of a cluster; remove it");
    }
  }
}
