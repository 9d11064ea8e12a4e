package nokv.raftstore.txn.client;

import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;

/**
 * What a client, which has no engine of its own, needs to write a backup.
 *
 * @param vfs the file system of the backup
 * @param engine writes the tables
 * @param options the engine's options
 */
public record BackupTarget(Vfs vfs, StorageEngineProvider engine, Options options) implements AutoCloseable {
  /** Opens the file system and the engine's plugin that a config selects. */
  public static BackupTarget open(Environment environment, NodeConfig config) {
    var plugins = PluginRegistry.installed();
    var engine = plugins.get(StorageEngineProvider.class, config.plugins().engine());
    var files = plugins.get(VfsProvider.class, config.plugins().vfs());
    return new BackupTarget(files.openForNode(environment, config, plugins), engine, config.options(engine));
  }

  @Override
  public void close() {
    vfs.close();
  }
}
