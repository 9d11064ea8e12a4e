package nokv.launcher;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import nokv.admin.client.AdminClient;
import nokv.admin.client.CheckpointReader;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.ProgressPrinter;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.launcher.cli.StoreSource;
import nokv.runtime.Node;
import nokv.runtime.plugins.UnusedOptions;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.text.HomeDirectory;
import nokv.service.ServiceProvider;
import nokv.spi.Command;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.VfsProvider;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * A command of a plugin, available under its own name. If several plugins have a command of this name, that of the
 * configured plugin runs, and among several configured ones that whose options are given.
 */
final class PluginCommand {
  /** Commands that change the data of a directory without opening it as a store. */
  private static final List<String> ENGINE_WRITERS = List.of("ingest", "promote");
  /** Options that name files. Empty, they would stand for the root of the file system. */
  private static final List<String> PATHS = List.of("from", "to", "rdb");

  private PluginCommand() {}

  static CommandSpec spec(String name, List<Provider> providers, PluginRegistry plugins) {
    var node = new NodeOptions();
    var holder = new CommandSpec[1];
    Callable<Integer> run = () -> run(holder[0], node, name, providers, plugins);
    CommandSpec spec = CommandSpec.wrapWithoutInspection(run).name(name.substring(name.indexOf(' ') + 1));
    holder[0] = spec;
    spec.usageMessage().description(
        providers.stream().map(provider -> command(provider, name).doc()).distinct().toArray(String[]::new));
    spec.addMixin("node", CommandSpec.forAnnotatedObject(node));
    spec.addOption(OptionSpec.builder("--json").type(boolean.class).arity("0").description("Prints JSON.").build());
    for (Provider provider : providers) {
      for (Option option : command(provider, name).options()) {
        if (spec.findOption("--" + option.name()) == null) spec.addOption(option(option));
      }
    }
    return spec;
  }

  private static OptionSpec option(Option option) {
    boolean flag = option.type() == Option.Type.BOOLEAN;
    var builder = OptionSpec.builder("--" + option.name()).type(String.class).arity(flag ? "0..1" : "1")
        .paramLabel(option.type().name());
    if (flag) builder.fallbackValue("true");
    String fallback = option.defaultText().isEmpty() ? "" : " Default: " + option.defaultText() + ".";
    return builder.description((option.doc() + fallback).replace("%", "%%")).build();
  }

  private static int run(CommandSpec spec, NodeOptions options, String name, List<Provider> providers,
      PluginRegistry plugins) {
    var access = new StoreAccess(options, plugins);
    NodeConfig config = access.config();
    Provider provider = chosen(spec, name, providers, config);
    Command command = command(provider, name);
    var given = new LinkedHashMap<String, Object>();
    for (Option option : command.options()) {
      Object value = spec.findOption("--" + option.name()).getValue();
      if ("".equals(value) && PATHS.contains(option.name())) {
        throw new ConfigException("--" + option.name() + " is empty; give it a value, or remove it");
      }
      if (value instanceof String path && PATHS.contains(option.name())) value = HomeDirectory.expand(path);
      if (value != null) given.put(option.name(), value);
    }
    // Only a warning, because releases accept such a line.
    providers.stream().flatMap(other -> command(other, name).options().stream()).map(Option::name).distinct()
        .filter(option -> !given.containsKey(option) && spec.findOption("--" + option).getValue() != null)
        .forEach(option -> warn(spec, "--" + option + " has no effect, because this form of " + name + " takes only "
            + command.options().stream().map(own -> "--" + own.name()).toList()));
    Options arguments = Options.parse(name, command.options(), given);
    Function<NodeConfig, Map<String, Object>> action = node -> {
      try (var threads = ProcessEnvironment.ofCommand(node, plugins);
          var progress = new ProgressPrinter(spec.commandLine().getErr(), name, 0)) {
        if (ENGINE_WRITERS.contains(name)) {
          try (var opened = Node.assemble(node.withReadOnly(true), threads.environment(), plugins)) {
            requireNoStandby(opened);
          }
        }
        return command.action().run(new Command.Context(node.withReadOnly(command.readOnly()), threads.environment(),
            plugins, arguments, progress));
      }
    };
    // The commands of an engine are for directories, also for those of a cluster's stores.
    boolean isCluster = !config.topology().embedded() && config.storeId() == null
        && !(provider instanceof StorageEngineProvider);
    var used = isCluster
        ? access.runOnCluster(action)
        : access.run(!command.readOnly(), action, node -> {
          boolean asksNode = !command.readOnly() || provider instanceof ServiceProvider;
          if (asksNode && runOnNode(spec, node, command, given) instanceof Map<String, Object> result) return result;
          if (command.readOnly()) return CheckpointReader.read(config, node, action);
          throw new UnavailableException("the running node on " + node.address() + " does not offer " + name
              + "; stop it, and give its directory with --workdir DIR");
        });
    if (isCluster && provider instanceof VfsProvider) {
      used = new StoreAccess.Used<>(used.answer(), new StoreSource(StoreSource.Kind.DIRECTORY, config.directory()));
    }
    if (!isCluster && !(provider instanceof VfsProvider)
        && UnusedOptions.keyOf(config, plugins) instanceof UnusedOptions key) {
      warn(spec, key.message());
    }
    boolean json = Boolean.TRUE.equals(spec.findOption("--json").getValue());
    return ResultPrinter.print(spec.commandLine(), used, json);
  }

  /** Returns null if the node does not have the command. A signal ends only this process, which says so. */
  private static @Nullable Map<String, Object> runOnNode(CommandSpec spec, AdminClient node, Command command,
      Map<String, Object> arguments) {
    if (command.readOnly()) return node.runCommand(command.name(), arguments);
    var notice = new Thread(() -> warn(spec, "the running node on " + node.address() + " continues `" + command.name()
        + "`; only stopping that node ends it early"));
    Runtime.getRuntime().addShutdownHook(notice);
    try {
      return node.runCommand(command.name(), arguments);
    } finally {
      try {
        Runtime.getRuntime().removeShutdownHook(notice);
      } catch (IllegalStateException e) {
        // The process is already ending.
      }
    }
  }

  private static void warn(CommandSpec spec, String text) {
    spec.commandLine().getErr().println("nokv: warning: " + text);
  }

  /** Protects the directory of a standby from a command that writes to its engine. */
  private static void requireNoStandby(Node node) {
    byte[] stored;
    try {
      stored = node.engine().get(ColumnFamily.STANDBY.id(), StandbyRecord.key(), Timestamp.MAX);
    } catch (NoKVException e) {
      return; // The command creates the store, or reports why it cannot be opened.
    }
    if (!(StandbyRecord.unpromoted(stored) instanceof StandbyRecord record)) return;
    NodeConfig config = node.config();
    var target = config.topology().embedded()
        ? new StoreSource(StoreSource.Kind.DIRECTORY, config.directory())
        : new StoreSource(StoreSource.Kind.CLUSTER, config.source());
    throw new ReadOnlyException(
        target + " is a standby of " + record.source() + "; first run nokv-launcher standby promote");
  }

  private static Provider chosen(CommandSpec spec, String name, List<Provider> providers, NodeConfig config) {
    if (providers.size() == 1) return providers.getFirst();
    var p = config.plugins();
    var names = new HashSet<>(p.frontends());
    names.addAll(List.of(p.vfs(), p.valueStore(), p.engine(), p.replicator(), p.oracle()));
    names.addAll(config.services());
    List<Provider> configured = providers.stream().filter(provider -> names.contains(provider.name())).toList();
    if (configured.isEmpty()) {
      throw new ConfigException(
          name + " is a command of " + String.join(", ", providers.stream().map(Provider::name).toList()) + ", but "
              + config.source() + " uses none of them");
    }
    return configured.stream().filter(provider -> hasGivenOption(spec, command(provider, name))).findFirst()
        .orElse(configured.getFirst());
  }

  private static boolean hasGivenOption(CommandSpec spec, Command command) {
    return command.options().stream().anyMatch(option -> spec.findOption("--" + option.name()).getValue() != null);
  }

  private static Command command(Provider provider, String name) {
    return provider.commands().stream().filter(command -> command.name().equals(name)).findFirst().orElseThrow();
  }
}
