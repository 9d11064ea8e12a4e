package nokv.launcher;

import java.util.Map;
import java.util.concurrent.Callable;
import nokv.admin.client.AdminClient;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

@Command(name = "stats",
    description = "Shows the statistics of a node: from its admin endpoint if it is running, otherwise from its "
        + "directory.")
final class StatsCommand implements Callable<Integer> {
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;
  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  StatsCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Integer call() {
    var used = new StoreAccess(options, plugins).run(false, this::read, AdminClient::stats);
    return ResultPrinter.print(spec.commandLine(), used, json);
  }

  private Map<String, Object> read(NodeConfig config) {
    try (var threads = ProcessEnvironment.ofCommand(config, plugins);
        var node = Node.assemble(config.withReadOnly(true), threads.environment(), plugins)) {
      NodeOptions.requireDirectory(node);
      node.engine();
      return node.stats();
    }
  }
}
