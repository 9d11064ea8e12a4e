package nokv.launcher;

import java.util.LinkedHashMap;
import java.util.Map;
import nokv.admin.Checkpoints;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "checkpoint",
    description = "Makes a checkpoint of a node, running or stopped: a copy by hard links in checkpoints/NAME of its "
        + "directory, which can be served, checked or moved.")
final class CheckpointCommand extends AbstractNodeCommand {
  @Option(names = "--name", paramLabel = "NAME",
      description = "Name of the checkpoint; the current time by default.")
  private @Nullable String name;

  CheckpointCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() {
    String chosen = name != null ? name : Checkpoints.defaultName();
    var access = new StoreAccess(options, plugins);
    // check the name before the store is opened, which could create one
    Checkpoints.directory(access.config().directory(), chosen);
    var used = access.run(true, config -> result(make(config, chosen)), node -> result(node.checkpoint(chosen)));
    return ResultPrinter.print(spec.commandLine(), used, false);
  }

  private static Map<String, Object> result(String directory) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("directory", directory);
    return result;
  }

  private String make(NodeConfig config, String chosen) {
    return withNode(config, node -> {
      NodeOptions.requireDirectory(node);
      return Checkpoints.make(node, chosen);
    });
  }
}
