package nokv.vfs.encrypted;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.LockedException;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsProvider;

/** Provides {@code encrypted}: encryption at rest over another file system, see {@code docs/guide/encryption.md}. */
public final class EncryptedVfsProvider implements VfsProvider {
  @Override
  public String name() {
    return "encrypted";
  }

  @Override
  public List<Option> options() {
    var options = new ArrayList<>(KeySource.OPTIONS);
    options.add(Option.of("inner", Option.Type.TEXT, "os", "Name of the wrapped file system."));
    return options;
  }

  @Override
  public List<String> protectingOptions() {
    return KeySource.OPTIONS.stream().map(Option::name).toList();
  }

  @Override
  public List<Command> commands() {
    return new EncryptionCommands(this).all();
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    innerName(options);
    KeySource source = KeySource.of(options);
    if (!source.isCommand()) source.read();
  }

  @Override
  public Vfs open(Environment environment, Options options, PluginRegistry registry) {
    VfsProvider inner = registry.get(VfsProvider.class, innerName(options));
    KeySource source = KeySource.of(options);
    MasterKeys keys = source.read();
    return new EncryptedVfs(inner.open(environment, Options.parse(inner.block(), inner.options(), Map.of()), registry),
        keys, source);
  }

  @Override
  public Vfs openForNode(Environment environment, NodeConfig config, PluginRegistry registry) {
    // A client of a cluster has no directory.
    boolean hasStore = config.topology().embedded() || config.storeId() != null;
    Vfs stored = openInner(environment, config, registry);
    try {
      KeySource source = KeySource.of(config.options(this));
      MasterKeys keys = source.read();
      if (hasStore && stored.exists(config.directory())) checkStore(stored, config, keys);
      return new EncryptedVfs(stored, keys, source);
    } catch (RuntimeException e) {
      try (stored) {
        // A command then turns to the running node, which has its key.
        if (e instanceof ConfigException && hasStore && isInUse(stored, config.directory())) {
          throw new LockedException(config.directory() + " is in use, and " + e.getMessage(), e);
        }
      }
      throw e;
    }
  }

  Vfs openInner(Environment environment, NodeConfig config, PluginRegistry registry) {
    // If the inner file system wraps this one in turn, the second opening fails.
    return registry.get(VfsProvider.class, innerName(config.options(this)))
        .openForNode(environment, config.with(block(), "inner", name()), registry);
  }

  private String innerName(Options options) {
    String inner = options.text("inner");
    if (inner.equals(name())) {
      throw new ConfigException("encrypted.inner leads back to encrypted; expected another file system such as os");
    }
    return inner;
  }

  /** Checks every file first, so that no operation, such as a repair, finds a wrong key after its first change. */
  private static void checkStore(Vfs stored, NodeConfig config, MasterKeys keys) {
    for (String path : StoreFiles.live(stored, config.directory())) {
      if (!(StoreFiles.headerIfExists(stored, path) instanceof FileHeader header)) continue;
      if (header.hasKey()) keys.require(header.keyId(), path);
      if (!header.hasPlainMagic() || config.readOnly()) continue;
      UnfinishedMark.requireNone(stored, config.directory());
      throw new ConfigException(path + " is not encrypted. Nothing was changed. Run `nokv-launcher encryption convert` "
          + "with the same options first");
    }
  }

  private static boolean isInUse(Vfs stored, String directory) {
    String lock = directory + "/" + StoreFiles.LOCK;
    if (!stored.exists(lock)) return false;
    try (AutoCloseable _ = stored.lockForReading(lock)) {
      return false;
    } catch (Exception e) {
      return e instanceof VfsException failure && failure.kind() == VfsException.Cause.LOCKED;
    }
  }
}
