package nokv.launcher.standby;

import java.io.Console;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Predicate;
import nokv.admin.client.AdminClient;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.config.StandbyOptions;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.launcher.cli.StoreAccess.Used;
import nokv.service.host.ClusterProbe;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.standby.StandbyRecord;
import nokv.spi.standby.StandbyStore;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Promotes a standby, whether it is running or stopped. */
@Command(name = "promote", description = Standby.PROMOTE_DOC)
public final class PromoteCommand implements Callable<Integer> {
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Option(names = "--" + Standby.AS_IS, description = Standby.AS_IS_DOC)
  private boolean asIs;
  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;
  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  private PromoteCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  /** Returns the group {@code standby} with this command. */
  public static CommandLine group(PluginRegistry plugins) {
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

  private Map<String, Object> promote(NodeConfig config, boolean ifCurrent) {
    try (var threads = ProcessEnvironment.ofCommand(config, plugins);
        var node = Node.assemble(config, threads.environment(), plugins)) {
      boolean embedded = config.topology().embedded();
      if (embedded) NodeOptions.requireDirectory(node);
      else ClusterProbe.check(node.store());
      if (!(node.store() instanceof StandbyStore store)) throw noStandby(Standby.describe(node));
      if (store.refresh() == 0) {
        throw new InvalidArgumentException(Standby.describe(node) + " has not begun its first copy, so it is not "
            + "promoted; start a gateway, and let it run until /health says ok");
      }
      if (store.record().phase() == StandbyRecord.Phase.PROMOTED) throw noStandby(Standby.describe(node));
      try (Standby standby = Standby.open(node, asIs ? "" : StandbyOptions.of(config).source())) {
        if (standby == null) throw noStandby(Standby.describe(node));
        return standby.promote(asIs, ifCurrent);
      }
    }
  }

  private Map<String, Object> promoteRunning(AdminClient node, boolean ifCurrent) {
    Map<String, Object> result;
    try {
      result = node.runCommand(Standby.PROMOTE,
          Map.of(ifCurrent ? Standby.IF_CURRENT : Standby.AS_IS, ifCurrent || asIs));
    } catch (InvalidArgumentException e) {
      // A node of an earlier release lacks the option.
      if (!ifCurrent || !String.valueOf(e.getMessage()).contains(Standby.IF_CURRENT)) throw e;
      return promoteRunning(node, false);
    }
    if (result == null) throw noStandby("the node on " + node.address());
    return result;
  }

  private static InvalidArgumentException noStandby(String store) {
    return new InvalidArgumentException(store + " is no standby, or was promoted already; name the standby with "
        + "--workdir DIR, -Dmetrics.listen_addr=HOST:PORT or, for a cluster, --config FILE");
  }
}
