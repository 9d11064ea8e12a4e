package nokv.launcher;

import java.io.Console;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import nokv.admin.client.AdminClient;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.launcher.cli.StoreAccess.Used;
import nokv.runtime.Node;
import nokv.spi.Command.Context;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** Runs the command of the service {@code standby}, whether the standby is running or stopped. */
@Command(name = "promote", description = "Fails over to a standby: makes it writable, and stops its replication "
    + "permanently. First fetches the last changes, and is refused if the source does not deliver them.")
final class PromoteCommand extends AbstractNodeCommand {
  private static final String NAME = "standby promote";

  @Option(names = "--as-is", description = "Fetches no further changes, and accepts their loss. Use it if the source "
      + "is lost.")
  private boolean asIs;
  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;

  private PromoteCommand(PluginRegistry plugins) {
    super(plugins);
  }

  /** Returns the group {@code standby} with this command. */
  static CommandLine group(PluginRegistry plugins) {
    var group = new CommandLine(CommandSpec.create().name("standby"));
    group.getCommandSpec().usageMessage()
        .description("Manages a read-only copy of another store, which serve or cluster "
            + "starts with -Dstandby.source=HOST:PORT. Commands, each with --help: promote.");
    return group.addSubcommand(new PromoteCommand(plugins));
  }

  @Override
  public Integer call() {
    var access = new StoreAccess(options, plugins);
    if (access.config().storeId() != null) {
      throw new ConfigException(
          "--store-id does not apply to this command, which promotes the whole cluster; remove it");
    }
    Console console = System.console();
    Predicate<String> confirms = console == null || !console.isTerminal()
        ? null
        : question -> String.valueOf(console.readLine("%s [y/N] ", question)).strip().matches("(?i)y|yes");
    Function<Boolean, Used<Map<String, Object>>> attempt = lossy -> access.config().topology().embedded()
        ? access.run(true, config -> promote(config, lossy), node -> promoteRunning(node, lossy))
        : access.runOnCluster(config -> promote(config, lossy));
    return ResultPrinter.print(spec.commandLine(), asIs ? attempt.apply(true) : promote(attempt, confirms), json);
  }

  /**
   * Promotes a standby that gets the last changes of its source, and any other only after a confirmation.
   *
   * @param attempt promotes; given true, without the last changes
   * @param confirms asks the question; null = there is no terminal
   */
  static Used<Map<String, Object>> promote(Function<Boolean, Used<Map<String, Object>>> attempt,
      @Nullable Predicate<String> confirms) {
    var used = attempt.apply(false);
    Map<String, Object> answer = used.answer();
    if (Boolean.TRUE.equals(answer.get("promoted"))) return used;
    String state = "standby has the state of " + answer.get("state_of") + ", " + answer.get("lag_seconds")
        + " s ago, and gets no later writes: " + answer.get("warning");
    if (confirms != null && confirms.test("This " + state + "\nA promotion is final. Promote this state?")) {
      return attempt.apply(true);
    }
    throw new NoKVException("not promoted: this " + state + ". Repeat this when the source delivers them, or add "
        + "--as-is to accept their loss");
  }

  private static Map<String, Object> arguments(boolean lossy) {
    return Map.of(lossy ? "as-is" : "if-current", true);
  }

  private Map<String, Object> promote(NodeConfig config, boolean lossy) {
    var command = plugins.all().stream().flatMap(provider -> provider.commands().stream())
        .filter(each -> each.name().equals(NAME)).findFirst()
        .orElseThrow(() -> new ConfigException("the service standby is not installed; add the artifact "
            + "nokv:nokv.standby to the module path or class path"));
    try (var threads = ProcessEnvironment.ofCommand(config, plugins)) {
      try (var node = Node.assemble(config, threads.environment(), plugins)) {
        if (config.topology().embedded()) NodeOptions.requireDirectory(node);
      }
      return command.action().run(new Context(config, threads.environment(), plugins,
          Options.parse(NAME, command.options(), arguments(lossy)), (bytes, total) -> {}));
    }
  }

  private static Map<String, Object> promoteRunning(AdminClient node, boolean lossy) {
    if (node.runCommand(NAME, arguments(lossy)) instanceof Map<String, Object> result) return result;
    throw new InvalidArgumentException("the node on " + node.address() + " is no standby, or was promoted already; "
        + "name the standby with --workdir DIR, -Dmetrics.listen_addr=HOST:PORT or, for a cluster, --config FILE");
  }
}
