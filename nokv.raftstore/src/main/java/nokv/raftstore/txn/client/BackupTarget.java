package nokv.raftstore.txn.client;

import nokv.api.ConfigException;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.ReplicatorProvider;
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
 * @param plainAllowed the value of {@link #PLAIN_BACKUPS}
 */
public record BackupTarget(Vfs vfs, StorageEngineProvider engine, Options options, boolean plainAllowed)
    implements
      AutoCloseable {
  /** An option of the block {@code raft}. */
  public static final Option PLAIN_BACKUPS = Option.of("plain_backups", Option.Type.BOOLEAN, "false",
      "Allows a command, gateway or application without [encryption](../guide/encryption.md) to write unencrypted "
          + "backups of encrypted stores.");

  /**
   * Opens the file system and the engine's plugin that a config selects.
   *
   * @param own the engine of a store in this process, to whose clients the backup yields the disk; null = none
   */
  public static BackupTarget open(Environment environment, NodeConfig config, PluginRegistry plugins,
      @Nullable StorageEngine own) {
    var engine = plugins.get(StorageEngineProvider.class, config.plugins().engine());
    var files = plugins.get(VfsProvider.class, config.plugins().vfs());
    boolean plainAllowed = config.options(plugins.get(ReplicatorProvider.class, "raft")).bool(PLAIN_BACKUPS.name());
    Vfs vfs = own == null ? files.openForNode(environment, config, plugins) : borrow(own.backgroundVfs());
    return new BackupTarget(vfs, engine, config.options(engine), plainAllowed);
  }

  /** Called for the entries of an encrypted store. Fails if they would lose their encryption without being asked to. */
  void requireEncryption() {
    if (plainAllowed || vfs.unencrypted() != null) return;
    throw new ConfigException("a store of the cluster is encrypted, but the backup would not be, because this process "
        + "has no key. Set plugins.vfs = encrypted and a key in its config file. For an unencrypted backup, set "
        + "raft.plain_backups = true");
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
