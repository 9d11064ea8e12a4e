package nokv.launcher;

import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.lang.module.Configuration;
import java.lang.module.FindException;
import java.lang.module.ModuleDescriptor.Requires;
import java.lang.module.ModuleFinder;
import java.lang.module.ModuleReference;
import java.lang.module.ResolutionException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;

/**
 * Loads third-party plugins. Each jar in a plugins folder gets its own module layer, and so does each subdirectory with
 * all its jars (a plugin with libraries). So two plugins can use different versions of a library.
 *
 * <p>A plugin that requires a module of another one gets that plugin's layer as a parent. Modules that the platform or
 * such a parent has are taken from there, because a module cannot read two of one name.
 */
final class PluginLoader {
  /** The modules of each plugin by name, without those that the platform has. */
  private final Map<Path, Map<String, ModuleReference>> plugins = new LinkedHashMap<>();
  private final Map<Path, ModuleLayer> layers = new LinkedHashMap<>();
  /** The plugins whose parents are being loaded. */
  private final Set<Path> loading = new LinkedHashSet<>();

  private PluginLoader() {}

  /**
   * Returns the {@code plugins} folder of the distribution and those in {@code listed}, the value of
   * {@code NOKV_PLUGINS}. A missing one only gets a warning, because releases start without it.
   */
  static List<Path> configuredFolders(String listed, PrintWriter err) {
    var folders = new ArrayList<Path>();
    String home = System.getProperty("nokv.home");
    if (home != null) folders.add(Path.of(home, "plugins"));
    for (String name : listed.split(File.pathSeparator)) {
      if (!name.isEmpty() && Files.isDirectory(Path.of(name))) folders.add(Path.of(name));
    }
    for (String warning : missingFolders(listed)) err.println("nokv: " + warning);
    return folders;
  }

  /** Returns a warning for each entry of {@code NOKV_PLUGINS} that is no folder. */
  static List<String> missingFolders() {
    return missingFolders(System.getenv().getOrDefault("NOKV_PLUGINS", ""));
  }

  private static List<String> missingFolders(String listed) {
    return Stream.of(listed.split(File.pathSeparator))
        .filter(name -> !name.isEmpty() && !Files.isDirectory(Path.of(name)))
        .map(name -> name + " is no folder, so no plugin is loaded from it; correct NOKV_PLUGINS").toList();
  }

  /** @throws ConfigException if a jar is not modular, or requires a missing module; the message names it */
  static PluginRegistry load(List<Path> folders) {
    return PluginRegistry.withLayers(layers(folders));
  }

  static List<ModuleLayer> layers(List<Path> folders) {
    var loader = new PluginLoader();
    for (Path folder : folders) {
      if (!Files.isDirectory(folder)) continue;
      try (var entries = Files.list(folder)) {
        for (Path entry : entries.sorted().toList()) {
          if (isPlugin(entry)) loader.find(entry);
        }
      } catch (IOException e) {
        throw new ConfigException("plugins folder " + folder + " cannot be read: " + e.getMessage(), e);
      }
    }
    for (Path plugin : loader.plugins.keySet()) loader.layer(plugin);
    return List.copyOf(loader.layers.values());
  }

  /**
   * The folder may be the root of a volume. A disk has {@code lost+found} there. Kubernetes keeps the files of a
   * ConfigMap in directories that begin with two dots, and links to each file.
   */
  private static boolean isPlugin(Path entry) {
    String name = entry.getFileName().toString();
    return Files.isDirectory(entry) ? !name.startsWith("..") && !name.equals("lost+found") : name.endsWith(".jar");
  }

  private void find(Path plugin) {
    Set<ModuleReference> found;
    try {
      found = ModuleFinder.of(plugin).findAll();
    } catch (FindException e) {
      throw cannotLoad(plugin, e.getMessage(), e);
    }
    if (found.stream().allMatch(module -> module.descriptor().isAutomatic())) {
      throw new ConfigException("plugin " + plugin
          + " is not a modular jar, expected one with a module-info that requires nokv.spi and provides a provider");
    }
    var modules = new TreeMap<String, ModuleReference>();
    for (ModuleReference module : found) modules.put(module.descriptor().name(), module);
    modules.keySet().removeIf(name -> ModuleLayer.boot().findModule(name).isPresent());
    plugins.put(plugin, modules);
  }

  private ModuleLayer layer(Path plugin) {
    if (layers.get(plugin) instanceof ModuleLayer loaded) return loaded;
    if (!loading.add(plugin)) {
      throw cannotLoad(plugin, loading + " require each other; put their jars into one subdirectory", null);
    }
    var parents = new ArrayList<ModuleLayer>();
    for (Path required : requiredPlugins(plugin)) parents.add(layer(required));
    loading.remove(plugin);
    if (parents.isEmpty()) parents.add(ModuleLayer.boot());
    var own = new HashMap<>(Objects.requireNonNull(plugins.get(plugin)));
    own.keySet().removeIf(name -> parents.stream().anyMatch(parent -> parent.findModule(name).isPresent()));
    try {
      Configuration configuration = Configuration.resolve(new Finder(own),
          parents.stream().map(ModuleLayer::configuration).toList(), ModuleFinder.of(), own.keySet());
      ModuleLayer layer = ModuleLayer
          .defineModulesWithOneLoader(configuration, parents, ClassLoader.getSystemClassLoader()).layer();
      layers.put(plugin, layer);
      return layer;
    } catch (FindException | ResolutionException | LayerInstantiationException e) {
      throw cannotLoad(plugin, e.getMessage(), e);
    }
  }

  /** Returns the other plugins that have the modules which a plugin requires and lacks. */
  private Set<Path> requiredPlugins(Path plugin) {
    Map<String, ModuleReference> own = Objects.requireNonNull(plugins.get(plugin));
    var required = new LinkedHashSet<Path>();
    var ambiguous = new TreeMap<String, List<Path>>();
    for (ModuleReference module : own.values()) {
      for (Requires requires : module.descriptor().requires()) {
        // An optional library must not tie a plugin to another one that happens to have it.
        if (own.containsKey(requires.name()) || requires.modifiers().contains(Requires.Modifier.STATIC)) continue;
        List<Path> owners = plugins.entrySet().stream().filter(other -> other.getValue().containsKey(requires.name()))
            .map(Map.Entry::getKey).toList();
        if (owners.size() > 1) ambiguous.put(requires.name(), owners);
        else required.addAll(owners);
      }
    }
    ambiguous.forEach((name, owners) -> {
      if (owners.stream().anyMatch(required::contains)) return;
      throw cannotLoad(plugin, "it requires the module " + name + ", which each of " + owners
          + " has; put it into a subdirectory with a copy of its own", null);
    });
    return required;
  }

  private static ConfigException cannotLoad(Path plugin, @Nullable String reason, @Nullable Throwable cause) {
    String message = "plugin " + plugin + " cannot be loaded: " + reason;
    return cause == null ? new ConfigException(message) : new ConfigException(message, cause);
  }

  private record Finder(Map<String, ModuleReference> modules) implements ModuleFinder {
    @Override
    public Optional<ModuleReference> find(String name) {
      return Optional.ofNullable(modules.get(name));
    }

    @Override
    public Set<ModuleReference> findAll() {
      return Set.copyOf(modules.values());
    }
  }
}
