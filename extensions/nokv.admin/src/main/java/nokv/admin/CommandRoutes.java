package nokv.admin;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.AdminRoute.Access;
import nokv.service.ServiceProvider;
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
final class CommandRoutes {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.admin");

  private final Command.Context context;
  /** The commands of the plugins that the node uses. */
  private final List<Command> ofPlugins = new ArrayList<>();

  CommandRoutes(NodeConfig config, Environment environment, PluginRegistry plugins) {
    // A command opens a client of the cluster, whose metrics must not replace those of this node.
    var separate = new Environment(environment.clock(), environment.io(), environment.background(), environment.timer(),
        environment.random(), environment.memory(), new MetricRegistry(), environment.syncs());
    context = new Command.Context(config.withStoreId(null), separate, plugins, Options.parse("", List.of(), Map.of()),
        (bytes, total) -> {});
    var used = config.plugins();
    var names = new ArrayList<>(used.frontends());
    names.addAll(List.of(used.vfs(), used.valueStore(), used.engine(), used.replicator(), used.oracle()));
    for (Provider provider : plugins.all()) {
      // The commands of a service's provider are for stopped nodes; the running service has its own.
      if (!names.contains(provider.name()) || provider instanceof ServiceProvider) continue;
      for (Command command : provider.commands()) {
        if (!command.needsStoppedNode()) ofPlugins.add(command);
      }
    }
  }

  /**
   * Returns the routes.
   *
   * @param running commands of running parts, which replace those of the plugins with the same names
   */
  List<AdminRoute> routes(List<Command> running) {
    var commands = new LinkedHashMap<String, Command>();
    for (Command command : running) commands.putIfAbsent(command.name(), command);
    for (Command command : ofPlugins) commands.putIfAbsent(command.name(), command);
    var routes = new ArrayList<AdminRoute>();
    routes.add(new AdminRoute("GET", "/commands", Access.OPERATOR, request -> {
      request.requireKnown(List.of(), List.of());
      return AdminResponse.json(200,
          Map.of("commands", commands.values().stream().map(CommandRoutes::describe).toList()));
    }));
    for (Command command : commands.values()) {
      routes.add(new AdminRoute(command.readOnly() ? "GET" : "POST", path(command), Access.OPERATOR,
          request -> run(command, request)));
    }
    return routes;
  }

  private static String path(Command command) {
    return "/commands/" + command.name().replace(' ', '/');
  }

  private AdminResponse run(Command command, AdminRequest request) {
    List<String> names = command.options().stream().map(Option::name).toList();
    request.requireKnown(command.readOnly() ? names : List.of(), command.readOnly() ? List.of() : names);
    var arguments = new LinkedHashMap<String, Object>(command.readOnly()
        ? request.parameters()
        : request.json());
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
