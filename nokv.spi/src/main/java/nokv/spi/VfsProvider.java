package nokv.spi;

/** Opens a {@link Vfs}. */
public interface VfsProvider extends Provider {
  /**
   * Opens the file system.
   *
   * @param environment clock, threads and other resources
   * @param options the provider's validated options
   * @param registry the installed plugins, for a provider that wraps another file system
   * @return the file system
   */
  Vfs open(Environment environment, Options options, PluginRegistry registry);

  /**
   * Opens the file system of a node. Override it to give a wrapped file system its own options, or to refuse a
   * directory before any part uses it. Preview.
   *
   * @param environment clock, threads and other resources
   * @param config the node's configuration
   * @param registry the installed plugins
   * @return the file system; by default that of {@link #open}
   */
  default Vfs openForNode(Environment environment, NodeConfig config, PluginRegistry registry) {
    return open(environment, config.options(this), registry);
  }
}
