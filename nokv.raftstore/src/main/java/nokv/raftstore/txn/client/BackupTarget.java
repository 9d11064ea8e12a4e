package nokv.raftstore.txn.client;

import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import org.jspecify.annotations.Nullable;

/**
 * What a client, which has no engine of its own, needs to write a backup.
 *
 * @param vfs the file system of the backup
 * @param engine writes the tables
 * @param options the engine's options
 */
public record BackupTarget(Vfs vfs, StorageEngineProvider engine, Options options) implements AutoCloseable {
  /**
   * Opens the file system and the engine's plugin that a config selects.
   *
   * @param own the engine of a store in this process, to whose clients the backup yields the disk; null = none
   */
  public static BackupTarget open(Environment environment, NodeConfig config, PluginRegistry plugins,
      @Nullable StorageEngine own) {
    var engine = plugins.get(StorageEngineProvider.class, config.plugins().engine());
    var files = plugins.get(VfsProvider.class, config.plugins().vfs());
    Vfs vfs = own == null ? files.openForNode(environment, config, plugins) : borrow(own.backgroundVfs());
    return new BackupTarget(vfs, engine, config.options(engine));
  }

  private static Vfs borrow(Vfs vfs) {
    return new ForwardingVfs(vfs) {
      @Override
      public void close() {}
    };
  }

  @Override
  public void close() {
    vfs.close();
  }
}
