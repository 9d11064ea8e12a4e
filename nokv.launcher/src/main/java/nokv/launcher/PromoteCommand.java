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
import nokv.spi.Command.Context;
import nokv.spi.Node;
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
    + "permanently. First fetches the last changes, if the source responds.")
final class PromoteCommand extends AbstractNodeCommand {
  private static final String NAME = "standby promote";
  private static final String IF_CURRENT = "if-current";

  @Option(names = "--as-is", description = "Gets no further changes from the source.")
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
    Predicate<String> confirms = console == null || !console.isTerminal() || asIs
        ? null
        : question -> String.valueOf(console.readLine("%s [y/N] ", question)).strip().matches("(?i)y|yes");
    var used = promote(ifCurrent -> access.config().topology().embedded()
        ? access.run(true, config -> promote(config, ifCurrent), node -> promoteRunning(node, ifCurrent))
        : access.runOnCluster(config -> promote(config, ifCurrent)), confirms);
    return ResultPrinter.print(spec.commandLine(), used, json);
  }

  /**
   * Promotes a current standby, and a stale one after a question.
   *
   * @param attempt promotes; given true, only if the state is current
   * @param confirms asks the question; null = there is no terminal, and a failover must not wait
   */
  static Used<Map<String, Object>> promote(Function<Boolean, Used<Map<String, Object>>> attempt,
      @Nullable Predicate<String> confirms) {
    var used = attempt.apply(confirms != null);
    Map<String, Object> answer = used.answer();
    if (confirms == null || Boolean.TRUE.equals(answer.get("promoted"))) return used;
    if (confirms.test("This standby has the state of " + answer.get("state_of") + ", " + answer.get("lag_seconds")
        + " s ago, and gets no later writes: " + answer.get("warning")
        + "\nA promotion is final. Promote this state?")) {
      return attempt.apply(false);
    }
    throw new NoKVException("not promoted; repeat this when the source answers, or add --as-is");
  }

  private Map<String, Object> arguments(boolean ifCurrent) {
    return Map.of(ifCurrent ? IF_CURRENT : "as-is", ifCurrent || asIs);
  }

  private Map<String, Object> promote(NodeConfig config, boolean ifCurrent) {
    var command = plugins.all().stream().flatMap(provider -> provider.commands().stream())
        .filter(each -> each.name().equals(NAME)).findFirst()
        .orElseThrow(() -> new ConfigException("the service standby is not installed; add the artifact "
            + "nokv:nokv.standby to the module path or class path"));
    try (var threads = ProcessEnvironment.ofCommand(config, plugins)) {
      try (var node = Node.assemble(config, threads.environment(), plugins)) {
        if (config.topology().embedded()) NodeOptions.requireDirectory(node);
      }
      return command.action().run(new Context(config, threads.environment(), plugins,
          Options.parse(NAME, command.options(), arguments(ifCurrent)), (bytes, total) -> {}));
    }
  }

  private Map<String, Object> promoteRunning(AdminClient node, boolean ifCurrent) {
    // A node of an earlier release lacks the option.
    var given = arguments(ifCurrent && node.commandHasOption(NAME, IF_CURRENT));
    if (node.runCommand(NAME, given) instanceof Map<String, Object> result) return result;
    throw new InvalidArgumentException("the node on " + node.address() + " is no standby, or was promoted already; "
        + "name the standby with --workdir DIR, -Dmetrics.listen_addr=HOST:PORT or, for a cluster, --config FILE");
  }
}
