package nokv.launcher;

import java.util.List;
import nokv.admin.text.Moment;
import nokv.api.ConfigException;
import nokv.backup.Restore;
import nokv.launcher.cli.ProgressPrinter;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "restore",
    description = "Restores a full backup and its incremental backups: into a node's directory, which must be empty or "
        + "not exist, or into a new, running cluster if --config lists stores and --workdir is not given.")
final class RestoreCommand extends AbstractNodeCommand {
  @Parameters(paramLabel = "BACKUP", arity = "1..*",
      description = "Directories or s3://BUCKET/PREFIX: a series, or the full backup and then the incremental ones.")
  private List<String> backups;
  @Option(names = "--at", paramLabel = "TIME",
      description = "Point-in-time recovery: restores the state at a version, or at a time such as "
          + "2026-05-31T14:05:00Z or as date prints it, by default in this machine's time zone. The point must lie "
          + "between the ends of the full backup and of the last backup. Default: the latest state.")
  private @Nullable String at;

  @SuppressWarnings("NullAway.Init")
  RestoreCommand(PluginRegistry plugins) {
    super(plugins);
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
    var result = withNode(config,
        node -> Restore.run(node, cluster, backups, given, ProgressPrinter.steps(spec.commandLine().getErr())));
    return ResultPrinter.print(spec.commandLine().getOut(), result, false);
  }
}
