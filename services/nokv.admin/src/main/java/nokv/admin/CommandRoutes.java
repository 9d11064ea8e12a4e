package nokv.launcher.admin;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import nokv.launcher.admin.AdminRoute.Access;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Operator commands as routes. {@code region split} is {@code POST /commands/region/split} with its options as a JSON
 * object, a command that changes nothing is a GET with its options as parameters, and {@code GET /commands} lists all.
 */
public final class CommandRoutes {
  /** Commands on the directory of a stopped node, which a running one has locked. */
  private static final Set<String> ON_STOPPED_NODES = Set.of("check", "export", "ingest", "manifest", "promote",
      "recover", "repair", "vlog");
  private static final Logger LOG = LoggerFactory.getLogger("nokv.admin");

  private final Command.Context context;
  private final List<Command> commands = new ArrayList<>();

  /**
   * Adds the routes for a node.
   *
   * @param own commands of the launcher itself
   */
  public static void add(AdminEndpoint endpoint, NodeConfig config, Environment environment, PluginRegistry plugins,
      List<Command> own) {
    var routes = new CommandRoutes(config, environment, plugins, own);
    endpoint.addRoute("GET", "/commands", Access.OPERATOR,
        request -> AdminResponse.json(200, Map.of("commands",
            routes.commands.stream().map(CommandRoutes::describe).toList())));
    for (Command command : routes.commands) {
      endpoint.addRoute(command.readOnly() ? "GET" : "POST", path(command), Access.OPERATOR,
          request -> routes.run(command, request));
    }
  }

  private CommandRoutes(NodeConfig config, Environment environment, PluginRegistry plugins, List<Command> own) {
    // A command opens a client of the cluster, whose metrics must not replace those of this node.
    var separate = new Environment(environment.clock(), environment.io(), environment.background(), environment.timer(),
        environment.random(), environment.memory(), new MetricRegistry(), environment.syncs());
    context = new Command.Context(config.withStoreId(null), separate, plugins, Options.parse("", List.of(), Map.of()),
        (bytes, total) -> {});
    commands.addAll(own);
    var used = config.plugins();
    var names = new ArrayList<>(used.frontends());
    names.addAll(List.of(used.vfs(), used.valueStore(), used.engine(), used.replicator(), used.oracle()));
    for (Provider provider : plugins.all()) {
      if (!names.contains(provider.name())) continue;
      for (Command command : provider.commands()) {
        boolean known = commands.stream().anyMatch(other -> other.name().equals(command.name()));
        if (!known && !ON_STOPPED_NODES.contains(command.name())) commands.add(command);
      }
    }
  }

  private static String path(Command command) {
    return "/commands/" + command.name().replace(' ', '/');
  }

  private AdminResponse run(Command command, AdminRequest request) {
    var arguments = new LinkedHashMap<String, Object>(command.readOnly()
        ? request.parameters()
        : JsonBody.read(request));
    arguments.values().removeIf(""::equals);
    Options options = Options.parse(command.name(), command.options(), arguments);
    if (!command.readOnly()) {
      var shown = new LinkedHashMap<String, String>();
      for (Option option : command.options()) {
        if (arguments.get(option.name()) instanceof Object value) shown.put(option.name(), option.display(value));
      }
      LOG.info("{} {}", command.name(), shown);
    }
    return AdminResponse.json(200, command.action().run(
        new Command.Context(context.node(), context.environment(), context.plugins(), options, context.progress())));
  }

  private static Map<String, Object> describe(Command command) {
    var row = new LinkedHashMap<String, Object>();
    row.put("name", command.name());
    row.put("path", path(command));
    row.put("doc", command.doc());
    row.put("read_only", command.readOnly());
    row.put("options", command.options().stream().map(CommandRoutes::describe).toList());
    return row;
  }

  private static Map<String, Object> describe(Option option) {
    var row = new LinkedHashMap<String, Object>();
    row.put("name", option.name());
    row.put("type", option.type().name().toLowerCase(Locale.ROOT));
    row.put("default", option.defaultText());
    row.put("doc", option.doc());
    row.put("values", option.type() == Option.Type.ENUM ? option.values() : List.of());
    return row;
  }
}
