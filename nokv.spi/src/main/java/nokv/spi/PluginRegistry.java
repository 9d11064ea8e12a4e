package nokv.spi;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import nokv.api.ConfigException;
import nokv.spi.internal.KnownPlugin;
import nokv.spi.internal.Nearest;
import nokv.spi.internal.SecurityOptions;
import nokv.spi.internal.TxnOptions;
import org.jspecify.annotations.Nullable;

/**
 * All installed providers, by kind and name. A kind is any public interface that extends {@link Provider}. The kinds of
 * this package and services are loaded at once, others when they are first asked for. Thread-safe.
 */
public final class PluginRegistry {
  private final Map<Class<? extends Provider>, Map<String, Provider>> byKind = new LinkedHashMap<>();

  private final List<ModuleLayer> layers;
  private final @Nullable ClassLoader loader;
  /** Providers that were passed to {@link #with}. */
  private final List<Added> added;

  private record Added(Class<? extends Provider> kind, Provider provider) {}

  private PluginRegistry(List<ModuleLayer> layers, @Nullable ClassLoader loader, List<Added> added) {
    this.layers = layers;
    this.loader = loader;
    this.added = added;
    for (Class<? extends Provider> kind : KnownPlugin.KINDS) providers(kind);
    for (Added each : added) providers(each.kind);
  }

  /**
   * Finds the providers on the module path or class path of this process.
   *
   * @return the registry
   * @throws ConfigException if two providers of one kind have the same name
   */
  public static PluginRegistry installed() {
    return withLayers(List.of());
  }

  /**
   * Finds the providers on the module path or class path and in additional module layers.
   *
   * @param layers layers with plugins
   * @return the registry
   * @throws ConfigException if two providers of one kind have the same name; the message names the location of both
   */
  public static PluginRegistry withLayers(Collection<ModuleLayer> layers) {
    return new PluginRegistry(List.copyOf(layers), applicationLoader(), List.of());
  }

  /** The threads of the common pool have the system's loader, which does not see the jars within an executable one. */
  private static @Nullable ClassLoader applicationLoader() {
    ClassLoader context = Thread.currentThread().getContextClassLoader();
    try {
      if (Class.forName(PluginRegistry.class.getName(), false, context) == PluginRegistry.class) return context;
    } catch (ClassNotFoundException _) {
      // It could not load a plugin either.
    }
    return PluginRegistry.class.getClassLoader();
  }

  /**
   * Returns a registry with one more provider, which need not be installed. It replaces one of the same kind and name.
   * Preview.
   *
   * @param kind the provider interface
   * @param provider the provider
   * @param <P> the provider interface
   * @return a new registry
   */
  public <P extends Provider> PluginRegistry with(Class<P> kind, P provider) {
    var more = new ArrayList<>(added);
    more.add(new Added(kind, provider));
    return new PluginRegistry(layers, loader, more);
  }

  private synchronized Map<String, Provider> providers(Class<? extends Provider> kind) {
    if (byKind.get(kind) instanceof Map<String, Provider> loaded) return loaded;
    PluginRegistry.class.getModule().addUses(kind);
    var found = new TreeMap<String, Provider>();
    for (Provider provider : ServiceLoader.load(kind, loader)) add(kind, found, provider);
    for (ModuleLayer layer : layers) {
      for (Provider provider : ServiceLoader.load(layer, kind)) {
        if (provider.getClass().getModule().getLayer() == layer) add(kind, found, provider);
      }
    }
    for (Added each : added) if (each.kind == kind) found.put(each.provider.name(), each.provider);
    byKind.put(kind, found); // before the next step, in which a provider may ask for its own kind
    for (var entry : found.entrySet()) entry.setValue(kind.cast(entry.getValue().withPlugins(this)));
    return found;
  }

  private static void add(Class<?> kind, Map<String, Provider> found, Provider provider) {
    Provider other = found.putIfAbsent(provider.name(), provider);
    if (other != null && other.getClass() != provider.getClass()) {
      throw new ConfigException("two plugins provide a " + kindName(kind) + " named \"" + provider.name() + "\": "
          + where(other) + " and " + where(provider) + "; remove one");
    }
  }

  private static String where(Provider provider) {
    return provider.getClass().getName() + " in " + provider.getClass().getProtectionDomain().getCodeSource()
        .getLocation();
  }

  /** Returns the config name of a plugin kind: {@code VfsProvider} → {@code vfs}. */
  static String kindName(Class<?> kind) {
    return kind.getSimpleName().replace("Provider", "").replaceAll("([a-z])([A-Z])", "$1_$2")
        .toLowerCase(java.util.Locale.ROOT);
  }

  /**
   * Returns a provider by name.
   *
   * @param kind the provider interface
   * @param name the provider's name
   * @param <P> the provider interface
   * @return the provider
   * @throws ConfigException if no provider of this kind has the name; the message suggests the valid names
   */
  public <P extends Provider> P get(Class<P> kind, String name) {
    Map<String, Provider> found = providers(kind);
    Provider provider = found.get(name);
    if (provider == null) {
      throw new ConfigException(kindName(kind) + " \"" + name + "\" is not available in this build"
          + (KnownPlugin.find(kind, name) instanceof KnownPlugin own
              ? own.remedy()
              : found.isEmpty() ? "; it has no plugin of this kind" : Nearest.hint(name, found.keySet())));
    }
    return kind.cast(provider);
  }

  /**
   * Returns true if a plugin is one of NoKV's own, installed or not.
   *
   * @param kind the provider interface
   * @param name the provider's name
   * @return true if an artifact of NoKV contains the plugin
   */
  public static boolean isOwn(Class<? extends Provider> kind, String name) {
    return KnownPlugin.find(kind, name) != null;
  }

  /**
   * Returns the valid option blocks of the config file.
   *
   * @return names of the blocks of all installed providers, and of NoKV's own ones that are not installed; a copy
   */
  public Set<String> blocks() {
    var blocks = new TreeSet<>(KnownPlugin.OTHER_BLOCKS);
    for (KnownPlugin own : KnownPlugin.ALL) blocks.add(own.block());
    blocks.addAll(options().keySet());
    return blocks;
  }

  /**
   * Returns the options that the installed providers declare, and those of the blocks {@value SecurityOptions#BLOCK} and
   * {@code txn}. Providers of one kind may share a block.
   *
   * @return the options by block, without repetitions; a copy
   */
  public Map<String, List<Option>> options() {
    var options = new TreeMap<String, List<Option>>();
    options.put(SecurityOptions.BLOCK, new ArrayList<>(SecurityOptions.OPTIONS));
    options.put(TxnOptions.BLOCK, new ArrayList<>(TxnOptions.DECLARED));
    for (Provider provider : all()) {
      var declared = options.computeIfAbsent(provider.block(), block -> new ArrayList<>());
      for (Option option : provider.options()) {
        if (declared.stream().noneMatch(known -> known.name().equals(option.name()))) declared.add(option);
      }
    }
    return options;
  }

  /**
   * Returns the names of all providers of one kind.
   *
   * @param kind the provider interface
   * @return the sorted names
   */
  public List<String> names(Class<? extends Provider> kind) {
    return List.copyOf(providers(kind).keySet());
  }

  /**
   * Returns all providers of one kind. Preview.
   *
   * @param kind the provider interface
   * @param <P> the provider interface
   * @return the providers, ordered by name
   * @throws ConfigException if two of them have the same name
   */
  public <P extends Provider> List<P> all(Class<P> kind) {
    var all = new ArrayList<P>();
    for (Provider provider : providers(kind).values()) all.add(kind.cast(provider));
    return all;
  }

  /**
   * Returns the providers of all kinds that are loaded, grouped by kind. Preview.
   *
   * @return a copy, whose keys are names such as {@code value_store} for {@link ValueStoreProvider}
   */
  public synchronized Map<String, List<Provider>> byKind() {
    var groups = new LinkedHashMap<String, List<Provider>>();
    byKind.forEach((kind, found) -> groups.computeIfAbsent(kindName(kind), _ -> new ArrayList<>())
        .addAll(found.values()));
    return groups;
  }

  /**
   * Returns all providers of all kinds that are loaded.
   *
   * @return a copy
   */
  public synchronized List<Provider> all() {
    var all = new ArrayList<Provider>();
    for (var found : byKind.values()) all.addAll(found.values());
    return all;
  }
}
