package nokv.launcher;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import nokv.api.ConfigException;
import nokv.api.Timestamp;
import nokv.changes.ClusterHistory;
import nokv.launcher.cli.Moment;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.ProgressPrinter;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.spi.Backup;
import nokv.spi.BackupChain;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(name = "restore",
    description = "Restores a full backup and its incremental backups: into a node's directory, which must be empty or "
        + "not exist, or into a new, running cluster if --config lists stores and --workdir is not given.")
final class RestoreCommand implements Callable<Integer> {
  /** Gateways read the mark once a second. They should serve clients when the command ends. */
  private static final Duration GATEWAYS_NOTICE = Duration.ofSeconds(2);

  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Parameters(paramLabel = "BACKUP", arity = "1..*",
      description = "Backup directories: the full backup, then the incremental ones in order.")
  private List<String> backups;
  @Option(names = "--at", paramLabel = "TIME",
      description = "Restores the state at this moment: a time such as 2026-05-31T14:05:00Z or as date prints it, by "
          + "default in the time zone of this machine, or a version. It must be after the full backup and before the "
          + "end of the last one. Default: the end.")
  private @Nullable String at;
  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  RestoreCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Integer call() {
    var access = new StoreAccess(options, plugins);
    NodeConfig config = access.config();
    long given = at == null ? 0 : Moment.version("--at", at);
    boolean cluster = !config.topology().embedded() && config.storeId() == null && options.workdir == null;
    if (!cluster && access.isNode()) {
      throw new ConfigException("restore writes to a directory, not to a running node; give it with --workdir DIR, and "
          + "remove -Dmetrics.listen_addr");
    }
    var result = new LinkedHashMap<String, Object>();
    try (var threads = ProcessEnvironment.ofCommand(config, plugins);
        var node = Node.assemble(config, threads.environment(), plugins)) {
      BackupChain all = BackupChain.read(node.vfs(), backups, given);
      long version = versionOf(given, all);
      if (version != given) all = BackupChain.read(node.vfs(), backups, version);
      BackupChain chain = all.until(version);
      if (cluster) restoreCluster(node, chain, version);
      else restoreDirectory(node, chain, version);
      long end = Math.max(0, chain.backups().getLast().to() - 1);
      long restored = version == 0 ? end : Math.min(version, end);
      result.put("ok", true);
      result.put(cluster ? "cluster" : "directory", cluster ? config.source() : config.directory());
      result.put("state_of", Moment.timeOf(restored).toString());
      result.put("version", String.valueOf(restored));
      result.put("backups", IntStream.range(0, chain.backups().size())
          .mapToObj(i -> BackupCommand.describe(chain.backups().get(i), chain.directories().get(i))).toList());
    }
    return ResultPrinter.print(spec.commandLine().getOut(), result, false);
  }

  /**
   * A number below all versions of the backups is a time if it has the digits of seconds or milliseconds since 1970.
   */
  private static long versionOf(long number, BackupChain chain) {
    if (number >= chain.backups().getFirst().to() - 1) return number;
    return switch (Long.toString(number).length()) {
      case 10 -> Timestamp.endOf(number * 1000);
      case 13 -> Timestamp.endOf(number);
      default -> number;
    };
  }

  private void restoreDirectory(Node node, BackupChain chain, long version) {
    try (var progress = new ProgressPrinter(spec.commandLine().getErr(), "restore", chain.bytes())) {
      chain.restore(node, version, progress);
    }
  }

  private void restoreCluster(Node node, BackupChain chain, long version) {
    var tables = plugins.get(StorageEngineProvider.class, node.config().plugins().engine());
    var restore = new ClusterRestore(node.store(), node.vfs(), tables);
    chain.verify(tables, 0);
    restore.requireEmpty();
    restore.mark();
    for (int i = 0; i < chain.backups().size(); i++) {
      String backup = chain.directories().get(i);
      try (var progress = new ProgressPrinter(spec.commandLine().getErr(), "restore " + backup,
          chain.backups().get(i).bytes())) {
        restore.write(backup, version, progress);
      }
    }
    var history = new ClusterHistory(node::register, node.environment().clock());
    Stages.await(history.startAfter(Stages.await(node.oracle().next())));
    restore.unmark();
    Stages.await(node.environment().timer().completeAfter(GATEWAYS_NOTICE));
  }
}
