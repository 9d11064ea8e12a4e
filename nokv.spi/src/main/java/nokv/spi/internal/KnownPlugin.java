package nokv.spi.internal;

import java.util.List;
import nokv.spi.OracleProvider;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.RegionHookProvider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;
import org.jspecify.annotations.Nullable;

/**
 * One of NoKV's own plugins, which cannot describe itself if it is not installed. Its option block is valid in every
 * build, because an application may share the config of a server without having all of its parts.
 *
 * @param kind the provider interface; {@link InstalledServices} for a service
 * @param artifact the Maven artifact that contains it
 * @param warned null = its options cause no warning while it is missing; otherwise its {@link #protectingOptions}
 */
public record KnownPlugin(Class<? extends Provider> kind, String name, String block, String artifact,
    @Nullable List<String> warned) implements Provider {
  /** The kinds that every registry loads at once. */
  public static final List<Class<? extends Provider>> KINDS = List.of(VfsProvider.class, ValueStoreProvider.class,
      StorageEngineProvider.class, ReplicatorProvider.class, OracleProvider.class, ProtocolFrontendProvider.class,
      RegionHookProvider.class, InstalledServices.class);
  /** The plugins of the distribution that a config file can select. */
  public static final List<KnownPlugin> ALL = List.of(
      new KnownPlugin(VfsProvider.class, "os", "os", "nokv.vfs", null),
      new KnownPlugin(VfsProvider.class, "mem", "mem", "nokv.vfs", null),
      new KnownPlugin(VfsProvider.class, "fault", "fault", "nokv.vfs.fault", null),
      new KnownPlugin(VfsProvider.class, "encrypted", "encrypted", "nokv.vfs.encrypted",
          List.of("key_file", "key_command", "master_key")),
      new KnownPlugin(ValueStoreProvider.class, "vlog", "vlog", "nokv.vlog", null),
      new KnownPlugin(ValueStoreProvider.class, "inline", "vlog", "nokv.vlog", null),
      new KnownPlugin(StorageEngineProvider.class, "lsm", "engine", "nokv.engine.lsm", null),
      new KnownPlugin(ReplicatorProvider.class, "local", "txn", "nokv.engine.lsm", null),
      new KnownPlugin(ReplicatorProvider.class, "raft", "raft", "nokv.raftstore", null),
      new KnownPlugin(OracleProvider.class, "local", "oracle", "nokv.engine.lsm", null),
      new KnownPlugin(OracleProvider.class, "tso", "tso", "nokv.tso", null),
      new KnownPlugin(ProtocolFrontendProvider.class, "resp", "resp", "nokv.protocol.resp", null),
      new KnownPlugin(InstalledServices.class, "admin", "metrics", "nokv.admin", List.of()),
      new KnownPlugin(InstalledServices.class, "metrics", "metrics", "nokv.metrics", null),
      new KnownPlugin(InstalledServices.class, "standby", "standby", "nokv.standby", List.of("source")),
      new KnownPlugin(InstalledServices.class, "backup", "backup_upload", "nokv.backup", null),
      new KnownPlugin(InstalledServices.class, "backup-series", "backup_series", "nokv.backup", List.of("directory")));
  /** The blocks that are valid besides those of {@link #ALL}. */
  public static final List<String> OTHER_BLOCKS = List.of("inline", "local", "backup_s3");

  /** Returns the plugin of a kind and name, or null if NoKV has none. */
  public static @Nullable KnownPlugin find(Class<? extends Provider> kind, String name) {
    for (KnownPlugin plugin : ALL) if (plugin.kind == kind && plugin.name.equals(name)) return plugin;
    return null;
  }

  /** Returns the end of an error message, which says how to install the plugin. */
  public String remedy() {
    return "; add the artifact nokv:" + artifact + " to the module path or class path";
  }

  @Override
  public List<String> protectingOptions() {
    return warned == null ? List.of() : warned;
  }
}
