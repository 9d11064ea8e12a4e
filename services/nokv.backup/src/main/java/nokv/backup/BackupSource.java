package nokv.backup;

import java.nio.file.Path;
import java.util.function.Function;
import java.util.function.LongConsumer;
import nokv.spi.Backup;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Topology;

/**
 * The store that a {@link BackupWriter} backs up. Preview.
 *
 * @param name tells this store from others on this machine, such as its absolute directory
 * @param reader runs a function on a node with the present state of the store, and returns its result
 * @param backedUp records the time of a complete backup, in milliseconds since 1970, for {@code backup.age_millis}; it
 *     does not fail
 */
public record BackupSource(String name, Function<Function<Node, Backup>, Backup> reader, LongConsumer backedUp) {
  /** Returns the source for an embedded node of this process, or for the cluster whose client it is. */
  public static BackupSource of(Node node) {
    NodeConfig config = node.config();
    String name = config.topology().embedded()
        ? Path.of(config.directory()).toAbsolutePath().normalize().toString()
        : config.topology().stores().stream().map(Topology.Store::addr).toList().toString();
    return new BackupSource(name, copy -> copy.apply(node), millis -> {
      if (!config.readOnly()) BackupAge.record(node, millis);
    });
  }
}
