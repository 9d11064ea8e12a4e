package nokv.backup;

import java.nio.file.Path;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Topology;

/**
 * The store that a {@link BackupWriter} backs up. Preview.
 *
 * @param name tells this store from others on this machine, such as its absolute directory
 * @param present opens the present state of the store
 * @param backedUp records the time of a complete backup, in milliseconds since 1970, for {@code backup.age_millis}; it
 *     does not fail
 */
public record BackupSource(String name, Supplier<State> present, LongConsumer backedUp) {
  /** A node to copy from: that of the store itself, or that of a checkpoint, which {@code release} closes. */
  public record State(Node node, Runnable release) implements AutoCloseable {
    @Override
    public void close() {
      release.run();
    }
  }

  /** Returns the source for an embedded node of this process, or for the cluster whose client it is. */
  public static BackupSource of(Node node) {
    NodeConfig config = node.config();
    String name = config.topology().embedded()
        ? Path.of(config.directory()).toAbsolutePath().normalize().toString()
        : config.topology().stores().stream().map(Topology.Store::addr).toList().toString();
    return new BackupSource(name, () -> new State(node, () -> {}), millis -> {
      if (!config.readOnly()) BackupAge.record(node, millis);
    });
  }
}
