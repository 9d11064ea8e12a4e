package nokv.launcher;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ResultPrinter;
import nokv.runtime.plugins.UnusedOptions;
import nokv.runtime.text.Keys;
import nokv.service.host.ServiceHost;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Topology;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** {@code config validate|show|stores|regions|tso}: validates or shows a topology file. */
final class ConfigCommand {
  private ConfigCommand() {}

  static CommandSpec create(PluginRegistry plugins) {
    CommandSpec config = CommandSpec.create().name("config");
    config.usageMessage().description("Validates or shows a config file.");
    config.addSubcommand("validate",
        leaf(plugins, "Validates the file and lists all errors.", ConfigCommand::validate));
    config.addSubcommand("show", leaf(plugins, "Shows every value and its origin: file and line, option, environment "
        + "variable or default. Passwords are hidden.", ConfigCommand::showAll));
    config.addSubcommand("stores", leaf(plugins, "Lists the stores.", part(ConfigCommand::stores)));
    config.addSubcommand("regions",
        leaf(plugins, "Lists the regions, in the order of the file.", part(ConfigCommand::regions)));
    config.addSubcommand("tso", leaf(plugins, "Shows the timestamp service.", part(ConfigCommand::tso)));
    return config;
  }

  /** A subcommand: returns the tree to print, or throws. */
  private interface Action {
    Map<String, Object> run(NodeOptions options, PluginRegistry plugins);
  }

  private static Action part(Function<NodeConfig, Map<String, Object>> show) {
    return (options, plugins) -> show.apply(options.read(plugins));
  }

  private static CommandSpec leaf(PluginRegistry plugins, String doc, Action action) {
    var options = new NodeOptions();
    var holder = new CommandSpec[1];
    Callable<Integer> run = () -> {
      CommandSpec spec = holder[0];
      Path positional = spec.positionalParameters().getFirst().getValue();
      if (positional != null) options.config = positional;
      boolean json = Boolean.TRUE.equals(spec.findOption("--json").getValue());
      Map<String, Object> result = action.run(options, plugins);
      if (!(result.get("problems") instanceof List<?> problems)) {
        return ResultPrinter.print(spec.commandLine().getOut(), result, json);
      }
      if (json) ResultPrinter.print(spec.commandLine().getOut(), result, true);
      else problems.forEach(spec.commandLine().getErr()::println);
      spec.commandLine().getErr().flush();
      return ExitCode.USAGE_ERROR;
    };
    CommandSpec spec = CommandSpec.wrapWithoutInspection(run);
    holder[0] = spec;
    spec.usageMessage().description(doc);
    spec.addMixin("node", CommandSpec.forAnnotatedObject(options));
    spec.addMixin("network", CommandSpec.forAnnotatedObject(new TrustedNetwork(options)));
    spec.addOption(OptionSpec.builder("--json").type(boolean.class).arity("0").description("Prints JSON.").build());
    spec.addPositional(PositionalParamSpec.builder().index("0").arity("0..1").type(Path.class).paramLabel("FILE")
        .description("The config file; the same as --config FILE.").build());
    return spec;
  }

  private static Map<String, Object> showAll(NodeOptions options, PluginRegistry plugins) {
    return Map.of("settings", new HoconTopologyReader().settings(options.config, options.overrides(), plugins));
  }

  private static Map<String, Object> validate(NodeOptions options, PluginRegistry plugins) {
    Path file = options.config;
    if (file == null) throw new ConfigException("no file to validate; use config validate FILE");
    var reader = new HoconTopologyReader();
    List<String> problems = reader.validate(file, options.overrides(), plugins);
    if (problems.isEmpty()) problems = StartCheck.problems(options.read(plugins), plugins);
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", problems.isEmpty());
    result.put("file", file.toString());
    if (problems.isEmpty()) {
      NodeConfig config = options.read(plugins);
      var warnings = new ArrayList<>(reader.warnings(file, options.overrides(), plugins));
      warnings.addAll(PluginLoader.missingFolders());
      for (var unused : UnusedOptions.of(config, plugins, ServiceHost.servicesOfServer(config, plugins))) {
        warnings.add(config.source() + ": " + unused.message());
      }
      if (!warnings.isEmpty()) result.put("warnings", warnings);
      result.putAll(summary(config));
    } else {
      result.put("problems", problems);
    }
    return result;
  }

  private static Map<String, Object> summary(NodeConfig config) {
    var p = config.plugins();
    var summary = new LinkedHashMap<String, Object>();
    summary.put("mode", config.topology().embedded() ? "embedded" : "cluster");
    summary.put("stores", config.topology().stores().size());
    summary.put("regions", config.topology().regions().size());
    var chosen = new LinkedHashMap<String, Object>();
    chosen.put("vfs", p.vfs());
    chosen.put("value_store", p.valueStore());
    chosen.put("engine", p.engine());
    chosen.put("replicator", p.replicator());
    chosen.put("oracle", p.oracle());
    chosen.put("frontends", p.frontends());
    summary.put("plugins", chosen);
    return summary;
  }

  private static Map<String, Object> stores(NodeConfig config) {
    return Map.of("stores", config.topology().stores().stream().map(store -> {
      var row = new LinkedHashMap<String, Object>();
      row.put("store_id", store.storeId());
      row.put("listen_addr", store.listenAddr());
      row.put("addr", store.addr());
      row.put("docker_listen_addr", store.dockerListenAddr());
      row.put("docker_addr", store.dockerAddr());
      return row;
    }).toList());
  }

  private static Map<String, Object> regions(NodeConfig config) {
    return Map.of("regions", config.topology().regions().stream().map(region -> {
      byte[] end = region.range().end();
      var row = new LinkedHashMap<String, Object>();
      row.put("id", region.id());
      row.put("start_key", Keys.format(region.range().start()));
      row.put("end_key", end == null ? "" : Keys.format(end));
      row.put("version", region.version());
      row.put("conf_version", region.confVersion());
      row.put("peers", region.peers().stream().map(peer -> peer.storeId() + ":" + peer.peerId()).toList());
      row.put("leader_store_id", region.leaderStoreId());
      return row;
    }).toList());
  }

  private static Map<String, Object> tso(NodeConfig config) {
    Topology.Tso tso = config.topology().tso();
    var result = new LinkedHashMap<String, Object>();
    result.put("oracle", config.plugins().oracle());
    if (tso != null) {
      result.put("listen_addr", tso.listenAddr());
      result.put("advertise_url", tso.advertiseUrl());
    }
    return result;
  }
}
