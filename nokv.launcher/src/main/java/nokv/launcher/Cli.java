package nokv.launcher;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import nokv.launcher.cli.CommandErrors;
import nokv.launcher.data.DataCommands;
import nokv.launcher.drill.DrillCommand;
import nokv.launcher.help.CompletionCommand;
import nokv.launcher.help.HelpCommand;
import nokv.launcher.help.ManCommand;
import nokv.spi.Command;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.Role;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** The command line: the launcher's own commands and, by name, every command and role of every plugin. */
public final class Cli {
  private Cli() {}

  static int run(PluginRegistry plugins, PrintWriter out, PrintWriter err, String... arguments) {
    return create(plugins, out, err, arguments).execute(arguments);
  }

  /** Returns the command line with at least the command that these arguments select. */
  static CommandLine create(PluginRegistry plugins, PrintWriter out, PrintWriter err, String... arguments) {
    var line = new CommandLine(root());
    var commands = ownCommands(plugins);
    // The description of a command takes time, and a server needs only its own.
    var chosen = arguments.length == 0 ? null : commands.get(arguments[0]);
    if (chosen == null && arguments.length > 0) chosen = role(plugins, arguments[0]);
    if (chosen != null) {
      line.addSubcommand(arguments[0], chosen.get());
    } else if (!List.of("--version").equals(List.of(arguments))) {
      commands.forEach((name, command) -> line.addSubcommand(name, command.get()));
      addPluginCommands(line, plugins, commands.keySet());
      line.addSubcommand(new HelpCommand());
      line.addSubcommand(new CompletionCommand());
      line.addSubcommand(new ManCommand());
    }
    CommandErrors.prepare(line, out, err);
    return line;
  }

  /** Returns the command for a role; null if there is none, or if a command of a plugin takes its name. */
  private static @Nullable Supplier<Object> role(PluginRegistry plugins, String name) {
    Role found = null;
    for (Provider provider : plugins.all()) {
      for (Role role : provider.roles()) if (found == null && role.name().equals(name)) found = role;
    }
    if (!(found instanceof Role role)) return null;
    for (Provider provider : plugins.all()) {
      for (Command command : provider.commands()) if (command.name().split(" ", 2)[0].equals(name)) return null;
    }
    return () -> RoleCommand.spec(role, plugins);
  }

  private static Map<String, Supplier<Object>> ownCommands(PluginRegistry plugins) {
    var commands = new LinkedHashMap<String, Supplier<Object>>();
    commands.put("serve", () -> new ServeCommand(plugins));
    commands.put("gateway", () -> new GatewayCommand(plugins));
    commands.put("cluster", () -> new ClusterCommand(plugins));
    commands.put("drill", () -> DrillCommand.spec(plugins));
    commands.put("stats", () -> new StatsCommand(plugins));
    commands.put("top", () -> new TopCommand(plugins));
    commands.put("checkpoint", () -> new CheckpointCommand(plugins));
    commands.put("backup", () -> BackupCatalogCommand.addTo(new BackupCommand(plugins), plugins));
    commands.put("restore", () -> new RestoreCommand(plugins));
    commands.put("standby", () -> PromoteCommand.group(plugins));
    commands.put("config", () -> ConfigCommand.create(plugins));
    commands.put("plugins", () -> new ListPluginsCommand(plugins));
    commands.put("rehearse", () -> new AotTrainingCommand(plugins));
    DataCommands.add(commands, plugins);
    return commands;
  }

  private static CommandSpec root() {
    CommandSpec root = CommandSpec.create().name("nokv-launcher");
    root.usageMessage().description("NoKV: a plugin-based storage platform. Serves or inspects a store.");
    return root;
  }

  /** @param own the launcher's commands; it has its own front for a plugin's command that begins with one of them */
  private static void addPluginCommands(CommandLine line, PluginRegistry plugins, Set<String> own) {
    var commands = new LinkedHashMap<String, List<Provider>>();
    var roles = new LinkedHashMap<String, Role>();
    for (Provider provider : plugins.all()) {
      for (Command command : provider.commands()) {
        if (own.contains(command.name().split(" ", 2)[0])) continue;
        commands.computeIfAbsent(command.name(), name -> new ArrayList<>()).add(provider);
      }
      for (Role role : provider.roles()) roles.putIfAbsent(role.name(), role);
    }
    commands.forEach((name, providers) -> add(line, name, PluginCommand.spec(name, providers, plugins)));
    roles.forEach((name, role) -> {
      if (!commands.containsKey(name)) line.addSubcommand(name, RoleCommand.spec(role, plugins));
    });
  }

  /** Adds a command; {@code region split} becomes the command {@code split} in the group {@code region}. */
  private static void add(CommandLine line, String name, CommandSpec command) {
    int space = name.indexOf(' ');
    if (space < 0) {
      line.addSubcommand(name, command);
      return;
    }
    String group = name.substring(0, space);
    CommandLine parent = line.getSubcommands().get(group);
    if (parent == null) {
      CommandSpec spec = CommandSpec.create().name(group);
      parent = new CommandLine(spec);
      line.addSubcommand(group, parent);
    }
    parent.addSubcommand(name.substring(space + 1), command);
    parent.getCommandSpec().usageMessage()
        .description("Commands, each with --help: " + String.join(", ", parent.getSubcommands().keySet()) + ".");
  }
}
