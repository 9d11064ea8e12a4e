package nokv.spring;

import static nokv.spi.Option.Type.BOOLEAN;
import static nokv.spi.Option.Type.DURATION;
import static nokv.spi.Option.Type.LIST;
import static nokv.spi.Option.Type.SIZE;
import static nokv.spi.Option.Type.TEXT;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.RegionHookProvider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;

/** Declares the properties {@code nokv.*}. Their validation and the metadata for IDEs are generated from it. */
final class DeclaredProperties {
  static final String PREFIX = "nokv";
  static final String CACHE_PREFIX = PREFIX + ".cache";

  static final List<Option> STORE = List.of(
      Option.of("directory", TEXT, "nokv-data", "Directory of the embedded store. It is created if it is missing."),
      Option.of("config", TEXT, "", "Topology file that describes the store, such as a cluster, instead of "
          + "nokv.directory and the options of the engine."),
      Option.of("services", LIST, "[]", "Services that run while the store is open, such as admin. Each needs its "
          + "artifact."),
      Option.of("in_memory", BOOLEAN, "false", "Keeps all data in memory and loses them on close, for tests. "
          + "Overrides nokv.directory, nokv.config and nokv.services. True in tests that set neither a directory nor a "
          + "file."),
      Option.of("transactional", BOOLEAN, "true", "Whether the KvStore bean takes part in Spring's transactions."));

  static final List<Option> CACHE = List.of(
      Option.of("enabled", BOOLEAN, "true", "Whether the caches of @EnableCaching are in the store."),
      Option.of("time_to_live", DURATION, "1d", "Time after which a cached value expires; 0s = never."),
      Option.of("max_size", SIZE, "1GiB", "Bytes of the keys and values of each cache, beyond which the oldest are "
          + "evicted; 0 = no limit."),
      Option.of("null_values", BOOLEAN, "true", "Whether null is cached. Otherwise a method that returns null runs "
          + "each time."),
      Option.of("allowed_classes", LIST, "[]", "Classes of cached values, such as com.shop.model.**, besides those "
          + "of the application's package and the JDK's values. Others are read only after this process has cached "
          + "one."),
      Option.of("version", TEXT, "", "Values that were cached under another version are not used. Change it when a "
          + "cached method returns another type or other results."));

  /** A map from the names of caches to durations. */
  static final Option TIMES_TO_LIVE = Option.of("times_to_live", DURATION, "",
      "Time to live by name of the cache, instead of nokv.cache.time-to-live; 0s = never.");
  /** A map from the names of caches to sizes. */
  static final Option MAX_SIZES = Option.of("max_sizes", SIZE, "",
      "Maximum size by name of the cache, instead of nokv.cache.max-size; 0 = no limit.");
  static final List<Option> BY_CACHE = List.of(TIMES_TO_LIVE, MAX_SIZES);

  /** Properties cannot select plugins of these kinds, so only the default ones have options. */
  private static final List<Class<? extends Provider>> FIXED_KINDS = List.of(VfsProvider.class,
      ValueStoreProvider.class, StorageEngineProvider.class, ReplicatorProvider.class, OracleProvider.class,
      RegionHookProvider.class, ProtocolFrontendProvider.class);

  private DeclaredProperties() {}

  /** Returns the options of an embedded store's plugins and of the installed services by block. */
  static Map<String, List<Option>> blocks() {
    PluginRegistry plugins = PluginRegistry.installed();
    NodeConfig.Plugins names = NodeConfig.Plugins.EMBEDDED;
    var blocks = new LinkedHashMap<String, List<Option>>();
    for (Provider provider : List.of(plugins.get(StorageEngineProvider.class, names.engine()),
        plugins.get(ValueStoreProvider.class, names.valueStore()),
        plugins.get(ReplicatorProvider.class, names.replicator()), plugins.get(OracleProvider.class, names.oracle()))) {
      blocks.put(provider.block(), provider.options());
    }
    for (Provider provider : plugins.all()) {
      if (FIXED_KINDS.stream().noneMatch(kind -> kind.isInstance(provider)) && !provider.options().isEmpty()) {
        blocks.putIfAbsent(provider.block(), provider.options());
      }
    }
    return blocks;
  }

  /** Returns the prefix of the properties of a block: {@code nokv.backup-series}. */
  static String prefix(String block) {
    return PREFIX + "." + block.replace('_', '-');
  }

  /** Returns the options by the prefix of their properties, without {@link #BY_CACHE}. */
  static Map<String, List<Option>> byPrefix() {
    var all = new LinkedHashMap<String, List<Option>>();
    all.put(PREFIX, STORE);
    all.put(CACHE_PREFIX, CACHE);
    blocks().forEach((block, options) -> all.put(prefix(block), options));
    return all;
  }

  /** Returns the name of a property as Spring writes it: {@code nokv.engine.memory-budget}. */
  static String name(String prefix, Option option) {
    return prefix + "." + option.name().replace('_', '-');
  }
}
