package nokv.runtime.plugins;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.RegionHookProvider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;
import nokv.spi.internal.InstalledServices;
import nokv.spi.internal.KnownPlugin;
import nokv.spi.internal.SecurityOptions;
import nokv.spi.internal.TxnOptions;
import org.jspecify.annotations.Nullable;

/*
 * Which options have no effect
 *
 * An option has an effect if a plugin of its block runs in some process of the configuration. A plugin runs if
 * `plugins` selects it, or if an option of a selected plugin of its kind names it, as `encrypted.inner` does. A plugin
 * of a kind that `plugins` does not select runs unless `Provider.missingSetting` says otherwise. A few options
 * of our own plugins need more than that, see `dependent`.
 */
/**
 * The options of one block that are set, but have no effect.
 *
 * @param keys such as {@code encrypted.key_file}
 * @param reason why they have no effect, and what to set
 * @param protectsData true if one of the options is meant to protect the data, see {@link Provider#protectingOptions}
 */
public record UnusedOptions(List<String> keys, String reason, boolean protectsData) {
  private static final String VFS = "plugins.vfs";
  private static final String CLUSTER = "stores = [...]";

  /**
   * Returns the unused options of a configuration, ordered by block.
   *
   * @param services the services that the processes run
   */
  public static List<UnusedOptions> of(NodeConfig config, PluginRegistry plugins, List<String> services) {
    var found = new ArrayList<UnusedOptions>();
    var finder = new Finder(config, plugins, services);
    for (String block : new TreeMap<>(config.blocks()).keySet()) {
      if (finder.inBlock(block) instanceof UnusedOptions unused) found.add(unused);
      else found.addAll(finder.dependent(block));
    }
    return found;
  }

  /**
   * Returns true if a plugin runs in some process of a configuration.
   *
   * @param services the services that the processes run
   */
  public static boolean runs(Provider provider, NodeConfig config, PluginRegistry plugins, List<String> services) {
    return new Finder(config, plugins, services).missingSetting(provider) == null;
  }

  /** Returns the options of a file system that protect the data but are unused, or null if there are none. */
  public static @Nullable UnusedOptions keyOf(NodeConfig config, PluginRegistry plugins) {
    var finder = new Finder(config, plugins, List.of());
    for (String block : config.blocks().keySet()) {
      for (Provider provider : finder.providers(block)) {
        if (isFileSystem(provider) && finder.inBlock(block) instanceof UnusedOptions key && key.protectsData)
          return key;
      }
    }
    return null;
  }

  /**
   * Refuses an embedded store that would run without the backups or the replication that its options ask for.
   *
   * @throws ConfigException which names the service to add
   */
  public static void requireProtectingServices(NodeConfig config, PluginRegistry plugins) {
    for (UnusedOptions unused : of(config, plugins, config.services())) {
      if (!unused.protectsData || unused.equals(keyOf(config, plugins))) continue;
      throw new ConfigException(config.source() + ": " + unused.message() + ", or remove the option");
    }
  }

  /** Returns the name of a selected plugin, followed by those of its kind that it wraps. */
  static List<String> withWrapped(Class<? extends Provider> kind, String chosen, NodeConfig config,
      PluginRegistry plugins) {
    List<String> installed = plugins.names(kind);
    var running = new ArrayList<>(List.of(chosen));
    for (int i = 0; i < running.size(); i++) {
      if (!installed.contains(running.get(i))) continue;
      Provider wrapper = plugins.get(kind, running.get(i));
      Map<String, Object> given = config.blocks().getOrDefault(wrapper.block(), Map.of());
      for (var option : wrapper.options()) {
        String value = given.getOrDefault(option.name(), option.defaultText()).toString().trim();
        if (installed.contains(value) && !running.contains(value)) running.add(value);
      }
    }
    return running;
  }

  private static boolean isFileSystem(Provider provider) {
    return provider instanceof VfsProvider || provider instanceof KnownPlugin own && own.kind() == VfsProvider.class;
  }

  /** Returns what is wrong and what to do, without the values, which may be secrets. */
  public String message() {
    return String.join(", ", keys) + (keys.size() == 1 ? " has" : " have") + " no effect, because " + reason;
  }

  /** Returns the refusal of a configuration whose encryption key, see {@link #keyOf}, would encrypt nothing. */
  public ConfigException plainTextRefusal(NodeConfig config) {
    return new ConfigException(config.source() + ": the data would not be encrypted: " + message()
        + ". Convert an existing store with `nokv-launcher encryption convert`. For plain data, remove the key");
  }

  private static String notRunning(String plugin, String setting) {
    return plugin + " does not run; to start it, set " + setting;
  }

  /** Logs the warning as an event of a node. Only a warning, because processes share one file. */
  public void report(NodeConfig config, EventLog events) {
    events.report(EventLog.Level.WARNING, "option-unused", config.source() + ": " + message());
  }

  private record Finder(NodeConfig config, PluginRegistry plugins, List<String> services) {
    @Nullable
    UnusedOptions inBlock(String block) {
      // Every writer of backups reads it, also without its service.
      if (block.equals("backup_upload")) return null;
      // The replicator raft reads the block of the replicator local, too.
      if (block.equals(TxnOptions.BLOCK)
          && withWrapped(ReplicatorProvider.class, config.plugins().replicator(), config, plugins).contains("raft")) {
        return null;
      }
      var keys = new ArrayList<String>();
      for (var option : new TreeMap<>(options(block)).entrySet()) {
        if (!option.getValue().toString().isBlank()) keys.add(block + "." + option.getKey());
      }
      if (keys.isEmpty()) return null;
      if (block.equals(SecurityOptions.BLOCK)) {
        boolean alone = config.topology().embedded() && config.topology().tso() == null;
        keys.remove(block + "." + SecurityOptions.TRUSTED_NETWORK);
        return alone && !keys.isEmpty()
            ? new UnusedOptions(keys, notRunning("a cluster", CLUSTER) + "; Redis clients use resp.tls_cert", false)
            : null;
      }
      UnusedOptions unused = null;
      for (Provider provider : providers(block)) {
        String setting = missingSetting(provider);
        if (setting == null) return null;
        boolean protects = provider.protectingOptions().stream().anyMatch(name -> keys.contains(block + "." + name));
        if (unused == null || protects || !unused.protectsData && provider.name().equals(advisedPlugin(block))) {
          unused = new UnusedOptions(keys, notRunning(provider.name(), setting), protects);
        }
      }
      return unused;
    }

    /** Chooses among plugins that share a block: the one of its name, except for the options of the admin endpoint. */
    private String advisedPlugin(String block) {
      return block.equals("metrics") && (isSet(block, "listen_addr") || isSet(block, "password")) ? "admin" : block;
    }

    /** Returns the options that a running plugin ignores in this configuration. */
    List<UnusedOptions> dependent(String block) {
      var found = new ArrayList<UnusedOptions>();
      for (String name : new TreeMap<>(options(block)).keySet()) {
        String key = String.join(".", block, name);
        String reason = switch (key) {
          case "engine.key_write_limit" -> config.topology().embedded() ? null : "this is a cluster; remove it";
          case "engine.sync_interval" -> String.valueOf(options(block).get("sync")).equalsIgnoreCase("interval")
              ? null
              : "engine.sync is not interval";
          case "metrics.listen_addr", "metrics.password", "metrics.tls_cert", "metrics.tls_key" -> unlessRuns("admin");
          case "metrics.csv_dir", "metrics.jmx", "metrics.log_interval", "metrics.reporters" -> unlessRuns("metrics");
          case "metrics.csv_interval" -> unlessSet(block, "csv_dir");
          case "metrics.report_interval" -> unlessSet(block, "reporters");
          case "standby.password", "standby.tls_ca" -> unlessSet(block, "source");
          default -> null;
        };
        if (reason != null && isSet(block, name)) found.add(new UnusedOptions(List.of(key), reason, false));
      }
      return found;
    }

    private @Nullable String unlessRuns(String service) {
      return among("plugins.services", services, service) instanceof String setting
          ? notRunning(service, setting)
          : null;
    }

    private @Nullable String unlessSet(String block, String name) {
      return isSet(block, name) ? null : block + "." + name + " is not set";
    }

    private boolean isSet(String block, String name) {
      return !List.of("", "0", "[]").contains(options(block).getOrDefault(name, "").toString().strip());
    }

    private Map<String, Object> options(String block) {
      return config.blocks().getOrDefault(block, Map.of());
    }

    List<Provider> providers(String block) {
      var found = new ArrayList<Provider>();
      for (Provider provider : plugins.all()) if (provider.block().equals(block)) found.add(provider);
      // An application may have the options of these plugins without their artifacts.
      for (KnownPlugin absent : KnownPlugin.ALL) {
        if (found.isEmpty() && absent.warned() != null && absent.block().equals(block)) found.add(absent);
      }
      return found;
    }

    private @Nullable String missingSetting(Provider provider) {
      return missingSelection(provider) instanceof String setting ? setting : provider.missingSetting(config);
    }

    /** Not a switch over types, whose first use would delay the opening of an embedded store. */
    private @Nullable String missingSelection(Provider provider) {
      var chosen = config.plugins();
      String name = provider.name();
      if (isFileSystem(provider)) return one(VFS, VfsProvider.class, chosen.vfs(), name);
      if (provider instanceof ValueStoreProvider) {
        return one("plugins.value_store", ValueStoreProvider.class, chosen.valueStore(), name);
      }
      if (provider instanceof StorageEngineProvider) {
        return one("plugins.engine", StorageEngineProvider.class, chosen.engine(), name);
      }
      if (provider instanceof ReplicatorProvider) {
        return one("plugins.replicator", ReplicatorProvider.class, chosen.replicator(), name);
      }
      if (provider instanceof OracleProvider) return one("plugins.oracle", OracleProvider.class, chosen.oracle(), name);
      if (provider instanceof ProtocolFrontendProvider) return among("plugins.frontends", chosen.frontends(), name);
      if (provider instanceof RegionHookProvider) return config.topology().embedded() ? CLUSTER : null;
      boolean isLeftOut = (provider instanceof KnownPlugin || isService(provider)) && !services.contains(name);
      return isLeftOut ? among("plugins.services", config.services(), name) : null;
    }

    private boolean isService(Provider provider) {
      return plugins.all(InstalledServices.class).stream().anyMatch(known -> known.isService(provider));
    }

    private static @Nullable String among(String key, List<String> chosen, String name) {
      return chosen.contains(name) ? null : key + " = " + Stream.concat(chosen.stream(), Stream.of(name)).toList();
    }

    private @Nullable String one(String key, Class<? extends Provider> kind, String chosen, String name) {
      return withWrapped(kind, chosen, config, plugins).contains(name) ? null : key + " = " + name;
    }
  }
}
