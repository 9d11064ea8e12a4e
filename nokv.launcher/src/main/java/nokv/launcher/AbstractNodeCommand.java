package nokv.launcher;

import java.util.concurrent.Callable;
import java.util.function.Function;
import nokv.launcher.cli.CommandNode;
import nokv.launcher.cli.NodeOptions;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** A command with the options that select a node or a cluster. */
abstract class AbstractNodeCommand implements Callable<Integer> {
  final PluginRegistry plugins;
  @Mixin
  final NodeOptions options = new NodeOptions();
  @Spec
  CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  AbstractNodeCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  /** Assembles a node for one action, and closes it and its threads afterwards. */
  final <T> T withNode(NodeConfig config, Function<Node, T> action) {
    try (var assembled = CommandNode.assemble(config, plugins)) {
      return action.apply(assembled.node());
    }
  }
}
