package nokv.runtime.assembly;

import com.codahale.metrics.MetricRegistry;
import java.io.File;
import java.net.InetSocketAddress;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.Server;
import nokv.runtime.Node;
import nokv.runtime.access.PortRule;
import nokv.runtime.backup.BackupChain;
import nokv.runtime.plugins.UnusedOptions;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Topology;
import nokv.spi.TopologyReader;
import nokv.spi.VfsProvider;
import nokv.spi.internal.InstalledServices;
import nokv.spi.internal.KnownPlugin;
import nokv.spi.internal.Nearest;
import nokv.spi.internal.SecurityOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Builds the configuration of a node and opens the node as a {@link KvStore}. Each opened store has its own threads for
 * background work.
 *
 * @param config the configuration without the settings
 * @param settings options by block and name, such as {@code engine.sync}, which are not validated yet
 * @param metrics the registry for the store's metrics, which may outlive the store; null = a registry of its own
 * @param memory a budget that the store shares with others; null = the default
 */
public record StoreAssembler(NodeConfig config, Map<String, Object> settings, @Nullable MetricRegistry metrics,
    @Nullable MemoryBudget memory) {
  private static final List<String> SLOTS = List.of("vfs", "value_store", "engine", "replicator", "oracle", "services");

  /**
   * Opens the store that a topology file describes: an embedded store, or a client of a cluster.
   *
   * @param file the topology file
   * @param metrics the registry for the store's metrics; null = a registry of its own
   * @param memory a budget that the store shares with others; null = the default
   * @return the store; closing it closes the node and its threads
   * @throws ConfigException if no {@link TopologyReader} is installed, or the file is invalid
   */
  public static KvStore openTopology(Path file, @Nullable MetricRegistry metrics, @Nullable MemoryBudget memory) {
    PluginRegistry plugins = PluginRegistry.installed();
    var reader = ServiceLoader.load(TopologyReader.class).findFirst()
        .or(() -> ServiceLoader.load(TopologyReader.class, TopologyReader.class.getClassLoader()).findFirst())
        .orElseThrow(() -> new ConfigException("no config reader found for " + file
            + ": add the artifact nokv:nokv.config to the module path or class path"));
    Path expanded = onDisk(file).startsWith("~") ? Path.of(HomeDirectory.expand(file.toString())) : file;
    NodeConfig config = refuseNewStoreIfForServers(reader.read(expanded, Map.of(), plugins));
    // The servers of a cluster share their file with its clients, and warn of unused options themselves.
    return open(config, config.topology().embedded(), plugins, metrics, memory);
  }

  /**
   * The file of stores that get their list from {@code --members} looks like that of a single server. An application
   * may open the directory of a stopped server with that server's file, but must not mistake a new store for a cluster.
   */
  private static NodeConfig refuseNewStoreIfForServers(NodeConfig config) {
    boolean forServers = Stream.of("resp", SecurityOptions.BLOCK).flatMap(
        block -> config.blocks().getOrDefault(block, Map.of()).keySet().stream())
        .anyMatch(option -> !option.equals(SecurityOptions.TRUSTED_NETWORK));
    if (!forServers || !config.topology().embedded()) return config;
    if (new File(config.directory()).list() instanceof String[] names && names.length > 0) return config;
    throw new ConfigException(config.source() + " has options of a server, but neither members nor stores, and "
        + config.directory() + " has no store; to connect to a cluster, add members = [...] with the addresses of "
        + "--members; to create an embedded store, remove the blocks resp and security");
  }

  /**
   * Returns the configuration for a client of a cluster.
   *
   * @param members the addresses of the stores, as {@link MemberList#parse} takes them
   */
  public static NodeConfig withMembers(NodeConfig config, String members) {
    var topology = new Topology(config.topology().maxRetries(), null, MemberList.parse("members", members).stores(),
        List.of(MemberList.FIRST_REGION));
    return select(select(config.withTopology(topology), "replicator", "raft"), "oracle", "tso");
  }

  /**
   * Opens or creates the store.
   *
   * @return the store; closing it closes the node and its threads
   * @throws ConfigException if an option is unknown or has an invalid value
   */
  public KvStore open() {
    PluginRegistry plugins = PluginRegistry.installed();
    return open(buildConfig(plugins), true, plugins, metrics, memory);
  }

  /**
   * Opens or creates the store and starts a frontend on it.
   *
   * @param frontend name of the frontend's plugin
   * @param port the port on the loopback address; 0 = a free one
   * @return the running server; closing it closes the node and its threads
   */
  public Server serve(String frontend, int port) {
    PluginRegistry plugins = PluginRegistry.installed();
    String block = plugins.get(ProtocolFrontendProvider.class, frontend).block();
    NodeConfig built = buildConfig(plugins);
    var p = built.plugins();
    // The admin endpoint requires the logins of the configured frontends.
    NodeConfig served = built.with(block, "listen_addr", "127.0.0.1:" + port).withPlugins(
        new NodeConfig.Plugins(p.vfs(), p.valueStore(), p.engine(), p.replicator(), p.oracle(), List.of(frontend)));
    return open(served, true, plugins, metrics, memory, List.of(frontend),
        (store, opened) -> new Server(store, (InetSocketAddress) opened.getFirst().address()));
  }

  /**
   * Restores backups into the directory, in order. Blocks.
   *
   * @param backups a full backup and its successors, or only later ones for a store restored before
   * @param at the version whose state is restored; 0 = that of the last backup
   */
  public void restore(List<Path> backups, long at) {
    List<String> directories = backups.stream().map(StoreAssembler::toVfsPath).toList();
    PluginRegistry plugins = PluginRegistry.installed();
    NodeConfig restored = buildConfig(plugins);
    try (var threads = startThreads(restored, plugins, null, memory);
        Node node = Node.assemble(restored, threads.environment(), plugins)) {
      BackupChain.read(node.vfs(), directories, at).restore(node, at, bytes -> {});
    }
  }

  private NodeConfig buildConfig(PluginRegistry plugins) {
    if (config.readOnly() && !config.topology().embedded()) {
      throw new ConfigException("readOnly() applies only to an embedded store, not to members; remove one of the two");
    }
    NodeConfig built = config;
    for (var setting : settings.entrySet()) {
      String key = setting.getKey();
      int dot = key.indexOf('.');
      if (dot <= 0) {
        throw new ConfigException(
            "option \"" + key + "\" names no block; write it as in the config file, such as engine.sync");
      }
      String block = key.substring(0, dot);
      String name = key.substring(dot + 1);
      if (setting.getValue() instanceof Path path) onDisk(path);
      if (block.equals("plugins")) {
        built = select(built, name, setting.getValue());
      } else {
        checkOption(plugins, block, name, setting.getValue());
        built = built.with(block, name, setting.getValue());
      }
    }
    warnOfProperties();
    if (built.topology().embedded() && !settings.containsKey("plugins.vfs")) refuseUnreadKey();
    return built;
  }

  private static NodeConfig select(NodeConfig config, String slot, Object value) {
    if (!SLOTS.contains(slot)) {
      throw new ConfigException(config.source() + ": plugins." + slot + " is not an option"
          + (slot.equals("frontends") ? " here; start a frontend with serve(name, port)" : Nearest.hint(slot, SLOTS)));
    }
    String name = value.toString();
    if (slot.equals("services")) {
      return config.with("plugins", slot, value instanceof List<?>
          ? value
          : Stream.of(name.split("[\\[\\]\",\\s]+", -1)).filter(each -> !each.isEmpty()).toList());
    }
    var p = config.plugins();
    return config.withPlugins(new NodeConfig.Plugins(slot.equals("vfs") ? name : p.vfs(),
        slot.equals("value_store") ? name : p.valueStore(), slot.equals("engine") ? name : p.engine(),
        slot.equals("replicator") ? name : p.replicator(), slot.equals("oracle") ? name : p.oracle(), p.frontends()));
  }

  /** Obeying such a property would change the plugins of applications that have set it for another store. */
  private void warnOfProperties() {
    for (String slot : SLOTS) {
      String key = "plugins." + slot;
      if (settings.containsKey(key) || System.getProperty("nokv." + key, "").isEmpty()) continue;
      LoggerFactory.getLogger("nokv.config").warn("the property nokv.{} has no effect on {}, because only "
          + "NoKV.fromConfig reads properties; call NoKV.options().set(\"{}\", name)", key, config.directory(), key);
    }
  }

  /** A process that is given a key must not store plain data. */
  private void refuseUnreadKey() {
    for (String option : Objects.requireNonNull(KnownPlugin.find(VfsProvider.class, "encrypted")).protectingOptions()) {
      String variable = "NOKV_ENCRYPTED_" + option.toUpperCase(Locale.ROOT);
      String property = "nokv.encrypted." + option;
      boolean hasVariable = !System.getenv().getOrDefault(variable, "").isEmpty();
      if (!hasVariable && System.getProperty(property, "").isEmpty()) continue;
      throw new ConfigException(config.directory() + " would not be encrypted, because only NoKV.fromConfig reads "
          + (hasVariable ? variable : property) + "; call NoKV.options().vfs(\"encrypted\").set(\"encrypted." + option
          + "\", ...), or vfs(\"os\") for plain data");
    }
  }

  /** Checks an option of any part, as on the command line: a part that this store does not open would not check it. */
  private void checkOption(PluginRegistry plugins, String block, String name, Object value) {
    Set<String> blocks = plugins.blocks();
    if (!blocks.contains(block)) {
      throw new ConfigException(
          config.source() + ": " + block + "." + name + " is not an option" + Nearest.hint(block, blocks));
    }
    List<Option> declared = plugins.options().get(block);
    if (declared != null) Options.parse(config.source() + ": " + block, declared, Map.of(name, value));
  }

  /** Returns a path as a file system plugin takes it. */
  public static String toVfsPath(Path path) {
    String text = toText(path);
    // The empty path is the working directory; with a file's name appended, it would be the root.
    return text.isEmpty() ? "." : HomeDirectory.expand(text.replace('\\', '/'));
  }

  /** Returns the text of a path of the default file system. That of another one would name a different file. */
  public static String toText(Path path) {
    return onDisk(path).toString();
  }

  static Path onDisk(Path path) {
    if (path.getFileSystem().equals(FileSystems.getDefault())) return path;
    throw new InvalidArgumentException(path.toUri() + " is not in the default file system; give a path on a disk, as "
        + "Path.of returns it. For a store in memory, use NoKV.options().vfs(\"mem\")");
  }

  /** Returns the engine's option {@code background_threads}, or 2 for an engine without it. */
  public static int backgroundThreads(NodeConfig config, PluginRegistry plugins) {
    var engine = plugins.get(StorageEngineProvider.class, config.plugins().engine());
    for (Option option : engine.options()) {
      if (option.name().equals("background_threads")) return (int) config.options(engine).integer(option.name());
    }
    return 2;
  }

  private static Environment.Owned startThreads(
      NodeConfig config, PluginRegistry plugins, @Nullable MetricRegistry metrics, @Nullable MemoryBudget memory) {
    Options engine = config.options(plugins.get(StorageEngineProvider.class, config.plugins().engine()));
    int background = backgroundThreads(config, plugins);
    MemoryBudget budget = memory != null
        ? memory
        : MemoryBudget.ofProcess(engine).orElseGet(() -> new MemoryBudget(MemoryBudget.bytes(engine)));
    if (metrics == null) return Environment.system(background, budget.forStore(), new MetricRegistry());
    GuestRegistry registry = GuestRegistry.in(metrics);
    var threads = Environment.system(background, budget.forStore(), registry);
    return new Environment.Owned(threads.environment(), () -> {
      try (registry) {
        threads.close();
      }
    });
  }

  private static KvStore open(NodeConfig config, boolean warnsOfUnused, PluginRegistry plugins,
      @Nullable MetricRegistry metrics, @Nullable MemoryBudget memory) {
    return open(config, warnsOfUnused, plugins, metrics, memory, List.of(), (store, frontends) -> store);
  }

  private static <T> T open(NodeConfig config, boolean warnsOfUnused, PluginRegistry plugins,
      @Nullable MetricRegistry metrics, @Nullable MemoryBudget memory, List<String> frontends,
      BiFunction<KvStore, List<ProtocolFrontend>, T> opened) {
    if (config.topology().embedded() && !config.readOnly()) UnusedOptions.requireProtectingServices(config, plugins);
    var threads = startThreads(config, plugins, metrics, memory);
    Node node = Node.assemble(config, threads.environment(), plugins);
    try {
      if (config.services().isEmpty()) {
        if (warnsOfUnused) {
          for (UnusedOptions unused : UnusedOptions.of(config, plugins, List.of()))
            unused.report(config, node.environment().events());
        }
        var listening = new ArrayList<ProtocolFrontend>();
        if (!frontends.isEmpty()) {
          PortRule.check(config, plugins,
              frontends.stream().map(name -> plugins.get(ProtocolFrontendProvider.class, name)).toList(), false);
        }
        for (String name : frontends) listening.add(node.frontend(name));
        KvStore store = metrics == null ? node.store() : new TimedStore(node.store(), node.environment());
        return opened.apply(
            new NodeOwningStore(new CallbackStore(store, node.environment().io()), node, node::close, threads),
            List.copyOf(listening));
      }
      ServiceStarter.Started started = starter(config, plugins).start(node, frontends);
      // A service may report the metrics.
      KvStore store = new TimedStore(started.store(), node.environment());
      return opened.apply(
          new NodeOwningStore(new CallbackStore(store, node.environment().io()), node, started.stop(), threads),
          List.copyOf(started.frontends().values()));
    } catch (Throwable e) {
      try (threads; node) {
        throw e;
      }
    }
  }

  private static ServiceStarter starter(NodeConfig config, PluginRegistry plugins) {
    return plugins.all(InstalledServices.class).stream().map(ServiceStarter.class::cast).findFirst()
        .orElseThrow(() -> ServiceStarter.notInstalled(config, config.services().getFirst(), List.of()));
  }
}
