package nokv.launcher;

import java.util.Map;
import nokv.admin.client.AdminClient;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "stats",
    description = "Shows the statistics of a node: from its admin endpoint if it is running, otherwise from its "
        + "directory.")
final class StatsCommand extends AbstractNodeCommand {
  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;

  StatsCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() {
    var used = new StoreAccess(options, plugins).run(false, this::read, AdminClient::stats);
    return ResultPrinter.print(spec.commandLine(), used, json);
  }

  private Map<String, Object> read(NodeConfig config) {
    return withNode(config.withReadOnly(true), node -> {
      NodeOptions.requireDirectory(node);
      node.engine();
      return node.stats();
    });
  }
}
