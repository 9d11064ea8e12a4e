package nokv.spi;

/** Opens an {@link Oracle}. */
public interface OracleProvider extends Provider {
  /**
   * Opens the oracle of a node.
   *
   * @param environment clock, threads and other resources
   * @param options the provider's validated options
   * @param config the node's configuration
   * @param replicator provides a register for the timestamp ceiling, and {@link Replicator#newestVersion}
   * @return the oracle
   * @throws nokv.api.ConfigException if the oracle cannot serve this kind of node, such as a process of a cluster
   */
  Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator);
}
