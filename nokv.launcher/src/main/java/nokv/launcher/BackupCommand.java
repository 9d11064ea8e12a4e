package nokv.launcher;

import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.admin.client.CheckpointReader;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.backup.BackupSource;
import nokv.backup.BackupWriter;
import nokv.backup.Steps;
import nokv.launcher.cli.CommandNode;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.cli.ProgressPrinter;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Backs up an embedded node or a cluster. A running embedded node creates a checkpoint; this process opens and copies
 * it, so that the backup does not load the node. A cluster is read by a client at one timestamp.
 */
@Command(name = "backup",
    description = "Takes a full, incremental or continuous backup, to a directory or an S3 bucket. Works on a single "
        + "node, running or stopped, and on a running cluster.")
final class BackupCommand extends AbstractNodeCommand {
  @Option(names = "--to", paramLabel = "DIR",
      description = "Target directory or s3://BUCKET/PREFIX; must be empty or not exist. Required.")
  private String to;
  @Option(names = "--after", paramLabel = "DIR",
      description = "Previous backup; only changes since then are backed up. txn.keep_versions "
          + "must be longer than the time between the two backups.")
  private @Nullable String after;
  @Option(names = "--rate", paramLabel = "SIZE",
      description = "Maximum number of bytes written or uploaded per second, such as 20MiB. Default: no limit.")
  private @Nullable String rate;
  @Option(names = "--follow",
      description = "Continuous backup, for point-in-time recovery with restore --at: adds an incremental backup "
          + "every minute until it is stopped. Resumes an existing series in the same directory.")
  private boolean follow;
  @Option(names = "--keep", paramLabel = "TIME",
      description = "Retention period, such as 14d: keeps every point in this period restorable, and deletes older "
          + "backups of the series. Without --follow, adds one backup to the series and exits.")
  private @Nullable String keep;

  @SuppressWarnings("NullAway.Init")
  BackupCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() {
    if (to == null) throw new ConfigException("missing --to; see \"" + spec.qualifiedName() + " --help\"");
    if (to.isEmpty()) throw new ConfigException("--to is empty, expected a directory or s3://BUCKET/PREFIX");
    var access = new StoreAccess(options, plugins);
    NodeConfig config = access.config();
    boolean embedded = config.topology().embedded();
    if (!embedded && config.storeId() != null) {
      throw new ConfigException("--store-id does not apply to backup, which copies the whole cluster; remove it. "
          + "For a copy of one store's directory, use checkpoint");
    }
    if (follow || keep != null) return addToSeries(access, config);
    var used = embedded
        ? access.run(false, this::writeStopped,
            running -> withFiles(config, to, files -> write(files, source(config, running))))
        : access.runOnCluster(cluster -> withNode(cluster, node -> write(node, BackupSource.of(node))));
    return ResultPrinter.print(spec.commandLine(), used, false);
  }

  private Steps steps() {
    return ProgressPrinter.steps(spec.commandLine().getErr());
  }

  private Map<String, Object> writeStopped(NodeConfig config) {
    try (var stopped = CommandNode.open(config.withReadOnly(true), plugins, true)) {
      return write(stopped.node(), BackupSource.of(stopped.node()));
    }
  }

  private Map<String, Object> write(Node files, BackupSource source) {
    try (var writer = new BackupWriter(files, source, steps(), rate)) {
      return writer.write(to, after);
    }
  }

  private int addToSeries(StoreAccess access, NodeConfig config) {
    String flag = follow ? "--follow" : "--keep";
    if (after != null) {
      throw new ConfigException("--after does not apply to " + flag + ", which continues what --to has");
    }
    if (!config.topology().embedded()) {
      return withNode(config, cluster -> addToSeries(cluster.store(), cluster, BackupSource.of(cluster)));
    }
    AdminClient running = access.run(false, directory -> withNode(directory.withReadOnly(true), node -> {
      // If a node has the directory open, this fails, and the node is asked.
      if (node.vfs().exists(directory.directory())) node.engine();
      throw new ConfigException(flag + " needs a running node, but none has " + directory.directory()
          + " open; start it first, or name it with -Dmetrics.listen_addr=HOST:PORT");
    }), node -> node).answer();
    return withFiles(config, to, files -> addToSeries(new AdminStore(running), files, source(config, running)));
  }

  private int addToSeries(KvStore store, Node files, BackupSource source) {
    if (follow) StopSignals.exitWith(ExitCode.OK); // the only way in which it ends without an error
    try (var writer = new BackupWriter(files, source, steps(), rate)) {
      writer.addToSeries(store, to, keep, follow, spec.commandLine().getOut(), spec.commandLine().getErr());
    }
    return ExitCode.OK;
  }

  private BackupSource source(NodeConfig config, AdminClient running) {
    return new BackupSource(Objects.requireNonNullElse(running.directory(), running.address()), () -> {
      CommandNode checkpoint = CheckpointReader.read(config, running,
          files -> CommandNode.open(files.withReadOnly(true), plugins, true));
      return new BackupSource.State(checkpoint.node(), checkpoint::close);
    }, running::reportBackup);
  }

  /** Provides the file system without touching the node's directory, for which this user may lack the permission. */
  private <T> T withFiles(NodeConfig config, String backups, Function<Node, T> action) {
    return withNode(config.withDirectory(backups).withReadOnly(true), action);
  }
}
