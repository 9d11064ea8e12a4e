package nokv.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import com.typesafe.config.ConfigValueType;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.runtime.assembly.MemberList;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Topology;
import nokv.spi.TopologyReader;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;
import nokv.spi.internal.Nearest;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the topology file as HOCON, which includes JSON. In order of precedence, values come from {@code -D} options,
 * system properties {@code nokv.*}, environment variables {@code NOKV_*}, the file, and the defaults. All keys are
 * checked before anything is opened. Stateless.
 */
public final class HoconTopologyReader implements TopologyReader {
  /** Default data directory, relative to the working directory of the process. */
  public static final String DEFAULT_DIRECTORY = "nokv-data";
  private static final Set<String> PLUGIN_KEYS = new LinkedHashSet<>(
      List.of("vfs", "value_store", "engine", "replicator", "oracle", "frontends", "services"));
  private static final Config DEFAULTS = ConfigFactory.parseMap(Map.of("workdir", DEFAULT_DIRECTORY),
      ConfigSettings.DEFAULT);
  /** A client of a cluster refuses writes if it has a source, also one from a variable, and without the service. */
  private static final List<Option> STANDBY_WITHOUT_SERVICE = List.of(Option.of("source", Option.Type.TEXT, "", ""),
      Option.of("password", Option.Type.TEXT, "", "").asSecret());
  /** Bounds the recursion of all code that reads the values. */
  private static final int MAX_DEPTH = 64;
  private static final Logger LOG = LoggerFactory.getLogger("nokv.config");
  private static final List<String> DEFAULT_FRONTENDS = List.of("resp");
  private static final Map<String, Class<? extends Provider>> PLUGIN_KINDS = Map.of("vfs", VfsProvider.class,
      "value_store", ValueStoreProvider.class, "engine", StorageEngineProvider.class, "replicator",
      ReplicatorProvider.class, "oracle", OracleProvider.class, "frontends", ProtocolFrontendProvider.class);

  private final UnaryOperator<@Nullable String> properties;
  private final UnaryOperator<@Nullable String> variables;

  public HoconTopologyReader() {
    this(System::getProperty, System::getenv);
  }

  HoconTopologyReader(UnaryOperator<@Nullable String> properties, UnaryOperator<@Nullable String> variables) {
    this.properties = properties;
    this.variables = variables;
  }

  @Override
  public TopologyReader ofOtherNodes() {
    return new HoconTopologyReader(name -> null, name -> null);
  }

  @Override
  public NodeConfig read(Path file, Map<String, String> overrides, PluginRegistry plugins) {
    return readWithMembers(file, overrides, plugins).config();
  }

  @Override
  public NodeConfig defaults(Map<String, String> overrides, PluginRegistry plugins) {
    return readWithMembers(null, overrides, plugins).config();
  }

  /**
   * A configuration, and the list from which its stores come.
   *
   * @param members null = the key {@code members} is not set
   */
  public record WithMembers(NodeConfig config, @Nullable MemberList members) {}

  /**
   * Reads like {@link #read}.
   *
   * @param file the topology file; null = none
   */
  public WithMembers readWithMembers(@Nullable Path file, Map<String, String> overrides, PluginRegistry plugins) {
    var problems = new ConfigErrors(file == null ? "options" : file.toString());
    var parser = new FileParser(problems, plugins);
    NodeConfig config = throwFirstError(parser.parseNode(file, overrides), problems);
    return new WithMembers(config, parser.members);
  }

  @Override
  public List<String> validate(Path file, Map<String, String> overrides, PluginRegistry plugins) {
    var problems = new ConfigErrors(file.toString());
    new FileParser(problems, plugins).parseNode(file, overrides);
    return problems.errors();
  }

  /**
   * Returns lines about a valid file that is probably not meant, such as an empty one.
   *
   * @param file the topology file
   * @param overrides values by key, which take precedence over the file
   * @param plugins the installed plugins, which declare the valid options
   * @return one line for each warning
   */
  public List<String> warnings(Path file, Map<String, String> overrides, PluginRegistry plugins) {
    var problems = new ConfigErrors(file.toString());
    new FileParser(problems, plugins).parseNode(file, overrides);
    return problems.warnings();
  }

  /**
   * Returns every value of the configuration, including the defaults.
   *
   * @param file the topology file; null = none
   * @param overrides values by key, which take precedence over the file
   * @param plugins the installed plugins, which declare the options
   * @return for each value its {@code key}, its {@code value} and {@code from}: file and line, option, environment
   *     variable or {@code default}
   * @throws ConfigException for the first problem
   */
  public List<Map<String, Object>> settings(@Nullable Path file, Map<String, String> overrides,
      PluginRegistry plugins) {
    var problems = new ConfigErrors(file == null ? "options" : file.toString());
    var reading = new FileParser(problems, plugins);
    ConfigObject merged = reading.merged(file, overrides);
    return reading.settings(merged, throwFirstError(reading.parseNode(merged), problems));
  }

  private static NodeConfig throwFirstError(NodeConfig config, ConfigErrors problems) {
    if (!problems.errors().isEmpty()) throw new ConfigException(problems.errors().getFirst());
    problems.warnings().forEach(LOG::warn);
    return config;
  }

  /** The state of reading one file. */
  private final class FileParser {
    private final ConfigErrors errors;
    private final PluginRegistry plugins;
    private final Map<String, List<Option>> blocks;
    /** Every key that a variable can set, with its type. */
    private final Map<String, Option> keys = new LinkedHashMap<>();
    private @Nullable MemberList members;

    FileParser(ConfigErrors problems, PluginRegistry plugins) {
      this.errors = problems;
      this.plugins = plugins;
      blocks = plugins.options();
      blocks.putIfAbsent("standby", STANDBY_WITHOUT_SERVICE);
      for (String key : List.of("max_retries", "workdir", "tso.listen_addr", "tso.advertise_url")) {
        keys.put(key, Option.of(key, Option.Type.TEXT, "", ""));
      }
      for (String key : PLUGIN_KEYS) keys.put("plugins." + key, Option.of(key, Option.Type.TEXT, "", ""));
      for (String key : List.of("members", "stores", "regions", "plugins.frontends", "plugins.services")) {
        keys.put(key, Option.of(key, Option.Type.LIST, "", ""));
      }
      blocks.forEach((block, options) -> options.forEach(option -> keys.put(block + "." + option.name(), option)));
    }

    NodeConfig parseNode(@Nullable Path file, Map<String, String> overrides) {
      return parseNode(merged(file, overrides));
    }

    NodeConfig parseNode(ConfigObject merged) {
      var topLevel = new LinkedHashSet<>(TopologyParser.NAMES);
      topLevel.addAll(List.of("plugins", "workdir"));
      topLevel.addAll(plugins.blocks());
      var root = new ConfigSection(errors, "", merged, topLevel);
      Topology topology = TopologyParser.read(root, tsoKeys(merged));
      String directory = directory(root);
      ConfigSection chosen = root.section("plugins", PLUGIN_KEYS);
      var config = new NodeConfig(errors.source(), directory, plugins(chosen, topology), topology, blocks(merged), null,
          false);
      return chosen.value("services") == null ? config : config.with("plugins", "services", names(chosen, "services"));
    }

    private String directory(ConfigSection root) {
      String directory = root.text("workdir", DEFAULT_DIRECTORY);
      if (directory.isBlank())
        root.addError("workdir", "is empty, expected a directory, such as . for the current one");
      if (directory.indexOf(0) >= 0) root.addError("workdir", "has the character NUL, which no directory has");
      return HomeDirectory.expand(directory);
    }

    /**
     * Returns the file under its overrides. Substitutions in the file see the overrides: {@code ${workdir}} is the
     * directory that the node uses.
     */
    ConfigObject merged(@Nullable Path file, Map<String, String> overrides) {
      try {
        ConfigObject merged = merge(file, overrides);
        if (isShallow(merged, MAX_DEPTH)) return expandMembers(merged);
      } catch (StackOverflowError _) {
        // The HOCON library recurses for each level, and has no limit of its own.
      }
      errors.add(errors.source() + ": has blocks, lists or substitutions that are nested too deeply");
      return ConfigFactory.empty().root();
    }

    /** Adds the stores that {@code members} stands for, and the options that it implies unless they are set. */
    private ConfigObject expandMembers(ConfigObject root) {
      ConfigValue value = root.get("members");
      if (value == null || isUnset(value)) return root;
      if (root.get("stores") instanceof ConfigValue stores && !isUnset(stores)) {
        errors.add(value, "members", "and stores both list stores; remove one of the two");
        return root;
      }
      List<?> listed = value.unwrapped() instanceof List<?> list ? list : List.of(value.unwrapped());
      try {
        members = MemberList.parse(errors.position(value, "members"),
            listed.stream().map(String::valueOf).collect(Collectors.joining(",")));
      } catch (ConfigException e) {
        errors.add(String.valueOf(e.getMessage()));
        return root;
      }
      String origin = value.origin().description();
      var stores = members.stores().stream()
          .map(store -> Map.of("store_id", store.storeId(), "listen_addr", store.listenAddr())).toList();
      return root.withValue("stores", ConfigValueFactory.fromIterable(stores, origin))
          .withFallback(ConfigFactory.parseMap(MemberList.IMPLIED, origin));
    }

    private static boolean isUnset(ConfigValue list) {
      return list.valueType() == ConfigValueType.NULL || list.unwrapped().equals(List.of());
    }

    private ConfigObject merge(@Nullable Path file, Map<String, String> overrides) {
      var reader = new Overrides(keys, errors);
      Config given = reader.fromOptions(overrides).withFallback(reader.fromEnvironment(properties, variables));
      if (file == null) return given.root();
      Config all = given.withFallback(parse(file));
      if (variables.apply("workdir") == null) all = all.withFallback(DEFAULTS);
      try {
        return all.resolve().root();
      } catch (com.typesafe.config.ConfigException.UnresolvedSubstitution e) {
        errors.add(file + ": " + ConfigFiles.withoutFile(e, file));
      } catch (com.typesafe.config.ConfigException e) {
        errors.add(file + ": " + ConfigFiles.lineOf(e) + HoconText.describeWithoutQuoting(e));
      }
      return given.root();
    }

    private static boolean isShallow(ConfigValue value, int depth) {
      Collection<ConfigValue> children = value instanceof ConfigObject block
          ? block.values()
          : value instanceof ConfigList list ? list : List.of();
      for (ConfigValue child : children) if (depth == 0 || !isShallow(child, depth - 1)) return false;
      return true;
    }

    List<Map<String, Object>> settings(ConfigObject merged, NodeConfig config) {
      var settings = new ConfigSettings(keys);
      var chosen = config.plugins();
      var blocksInOrder = new LinkedHashSet<>(List.of("workdir", "max_retries", "tso", "stores", "regions", "plugins"));
      blocksInOrder.addAll(new TreeMap<>(merged).keySet());
      blocksInOrder.addAll(blocks.keySet());
      for (String key : blocksInOrder) {
        ConfigValue value = merged.get(key);
        if (value != null) settings.add(key, value);
        switch (key) {
          case "workdir" -> settings.addDefault(key, config.directory());
          case "max_retries" -> settings.addDefault(key, String.valueOf(config.topology().maxRetries()));
          case "plugins" -> {
            settings.addDefault("plugins.vfs", chosen.vfs());
            settings.addDefault("plugins.value_store", chosen.valueStore());
            settings.addDefault("plugins.engine", chosen.engine());
            settings.addDefault("plugins.replicator", chosen.replicator());
            settings.addDefault("plugins.oracle", chosen.oracle());
            settings.addDefault("plugins.frontends", chosen.frontends().toString());
            settings.addDefault("plugins.services", config.services().toString());
          }
          default -> {
            for (Option option : blocks.getOrDefault(key, List.of())) {
              settings.addDefault(key + "." + option.name(), option.defaultText());
            }
          }
        }
      }
      return settings.all();
    }

    private ConfigObject parse(Path file) {
      if (!Files.isRegularFile(file)) {
        errors.add(file + ": " + (Files.exists(file) ? "is not a file" : "does not exist")
            + ", expected a topology file such as raft_config.example.json");
        return ConfigFactory.empty().root();
      }
      int before = errors.errors().size();
      ConfigObject read = new ConfigFiles(errors, variables, secretNames()).read(file);
      if (read.isEmpty() && errors.errors().size() == before) {
        errors.warn(file + ": sets nothing, so every option has its default");
      }
      return read;
    }

    private Set<String> tsoKeys(ConfigObject merged) {
      var keys = new LinkedHashSet<>(TopologyParser.TSO);
      for (Option option : blocks.getOrDefault("tso", List.of())) keys.add(option.name());
      // Without the plugin its options are unknown, and assembling a node names the missing artifact.
      if (!blocks.containsKey("tso") && merged.get("tso") instanceof ConfigObject given) {
        given.keySet().stream().filter(key -> Nearest.to(key, TopologyParser.TSO) == null).forEach(keys::add);
      }
      return keys;
    }

    /** Includes parts of names, for keys that are misspelt, and for plugins that are not installed. */
    private List<String> secretNames() {
      var names = new ArrayList<>(List.of("pass", "auth", "secret", "token", "://"));
      for (Option option : keys.values()) if (option.secret()) names.add(option.name());
      return names;
    }

    private NodeConfig.Plugins plugins(ConfigSection section, Topology topology) {
      var embedded = NodeConfig.Plugins.EMBEDDED;
      return new NodeConfig.Plugins(
          plugin(section, "vfs", embedded.vfs()),
          plugin(section, "value_store", embedded.valueStore()),
          plugin(section, "engine", embedded.engine()),
          plugin(section, "replicator", topology.embedded() ? embedded.replicator() : "raft"),
          plugin(section, "oracle",
              topology.embedded() && topology.tso() == null ? embedded.oracle() : "tso"),
          frontends(section));
    }

    private String plugin(ConfigSection section, String key, String fallback) {
      String name = pluginName(section.text(key, fallback));
      if (section.value(key) != null) checkPlugin(section, key, name);
      return name;
    }

    private List<String> frontends(ConfigSection section) {
      if (section.value("frontends") == null) return DEFAULT_FRONTENDS;
      List<String> names = names(section, "frontends");
      for (String name : names) checkPlugin(section, "frontends", name);
      return names;
    }

    private static List<String> names(ConfigSection section, String key) {
      Stream<String> names = section.value(key) instanceof ConfigList list
          ? list.stream().map(element -> String.valueOf(element.unwrapped()))
          : Arrays.stream(section.text(key, "").split(",")).filter(name -> !name.isBlank());
      return names.map(FileParser::pluginName).distinct().toList();
    }

    /** {@link Provider#name} has no capitals, so {@code RESP} can only mean {@code resp}. */
    private static String pluginName(String written) {
      return written.trim().toLowerCase(Locale.ROOT);
    }

    /** The file may name NoKV's own plugins in any build; only assembling a node fails if one is missing. */
    private void checkPlugin(ConfigSection section, String key, String name) {
      Class<? extends Provider> kind = Objects.requireNonNull(PLUGIN_KINDS.get(key));
      var names = plugins.names(kind);
      if (names.contains(name) || PluginRegistry.isOwn(kind, name) || plugins.all().isEmpty()) return;
      String suggestion = Nearest.to(name, names);
      section.addError(key, "is \"" + name + "\", expected "
          + (names.isEmpty() ? "a plugin, but none of this kind is installed" : "one of " + String.join(", ", names))
          + (suggestion == null ? "" : "; did you mean \"" + suggestion + "\"?"));
    }

    /**
     * Returns the raw options of every block. Each option is checked separately, so that all errors are found and
     * reported with their position.
     */
    private Map<String, Map<String, Object>> blocks(ConfigObject root) {
      var raw = new LinkedHashMap<String, Map<String, Object>>();
      for (var entry : new TreeMap<>(root).entrySet()) {
        String block = entry.getKey();
        List<Option> declared = blocks.get(block);
        if (declared == null && !plugins.blocks().contains(block)) continue;
        if (!(entry.getValue() instanceof ConfigObject object)) {
          if (entry.getValue().valueType() != ConfigValueType.NULL) {
            errors.add(entry.getValue(), block,
                "is a " + ConfigSection.typeName(entry.getValue()) + ", expected a block of options");
          }
          continue;
        }
        var values = new LinkedHashMap<String, Object>();
        new TreeMap<>(object).forEach((key, value) -> {
          boolean topology = block.equals("tso") && TopologyParser.TSO.contains(key);
          if (!topology && value.valueType() != ConfigValueType.NULL) {
            values.put(key, option(block, key, value, declared));
          }
        });
        raw.put(block, values);
      }
      return raw;
    }

    private Object option(String block, String key, ConfigValue value, @Nullable List<Option> declared) {
      Object raw = value.unwrapped();
      // the plugin is not installed
      if (declared == null) return raw;
      Option option = keys.get(block + "." + key);
      // a password of digits is text: 007 is not 7
      if (option != null && option.type() == Option.Type.TEXT && raw instanceof Number) raw = ConfigSection.text(value);
      if (option != null && option.secret() && raw instanceof String text) {
        // A byte order mark comes from the file that held the secret.
        String secret = text.replaceFirst("^\uFEFF", "");
        if (secret.isBlank()) {
          errors.add(value, block + "." + key, "is empty; set the variable that it comes from, or remove the option");
        }
        raw = secret;
      }
      // A value of redis.conf is copied to the option of the same name.
      if ((block + "." + key).equals("resp.maxmemory") && raw.toString().matches("[\\d.]+ *[kmgKMG][bB]?")) {
        errors.add(value, "resp.maxmemory", "is " + raw + ", which is ambiguous: Redis and HOCON read that unit "
            + "differently. Write KiB, MiB or GiB for powers of 1024, or the bytes without a unit");
        return raw;
      }
      if (option != null) raw = HoconSpellings.translate(option, raw);
      String where = errors.source() + ": " + block;
      try {
        Options.parse(where, declared, Map.of(key, raw));
      } catch (ConfigException e) {
        errors
            .add(String.valueOf(e.getMessage()).replace(where + "." + key, errors.position(value, block + "." + key)));
      }
      return raw;
    }
  }
}
