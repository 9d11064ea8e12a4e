package nokv.launcher.cli;

import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;

/** The node of a command, with its threads. */
public record CommandNode(Node node, Environment.Owned threads) implements AutoCloseable {
  /** Opens no part of the node yet. */
  public static CommandNode assemble(NodeConfig config, PluginRegistry plugins) {
    var threads = ProcessEnvironment.ofCommand(config, plugins);
    return new CommandNode(Node.assemble(config, threads.environment(), plugins), threads);
  }

  /**
   * Returns when the store and all its files are open.
   *
   * @param existing true = fails if the directory does not exist
   */
  public static CommandNode open(NodeConfig config, PluginRegistry plugins, boolean existing) {
    CommandNode opened = assemble(config, plugins);
    try {
      if (existing) NodeOptions.requireDirectory(opened.node);
      opened.node.store();
      return opened;
    } catch (Throwable e) {
      try (opened) {
        throw e;
      }
    }
  }

  /** Closes the node first, then its threads. */
  @Override
  public void close() {
    try (threads) {
      node.close();
    }
  }
}
