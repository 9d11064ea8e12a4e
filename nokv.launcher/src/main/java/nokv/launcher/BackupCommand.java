package nokv.launcher;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.function.Function;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.admin.client.CheckpointReader;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.backup.BackupSeries;
import nokv.backup.Backups;
import nokv.backup.RateLimit;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.ProgressPrinter;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.spi.Backup;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Backs up an embedded node or a cluster. A running embedded node creates a checkpoint; this process opens and copies
 * it, so that the backup does not load the node. A cluster is read by a client at one timestamp.
 */
@Command(name = "backup",
    description = "Backs up an embedded node, running or stopped, or a running cluster to a directory from which "
        + "restore can recreate it.")
final class BackupCommand implements Callable<Integer> {
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Option(names = "--to", required = true, paramLabel = "DIR",
      description = "Target directory; must be empty or not exist.")
  private Path to;

  @Option(names = "--after", paramLabel = "DIR",
      description = "Previous backup; only changes since then are backed up. txn.keep_versions, or "
          + "raft.keep_versions of a cluster, must be longer than the time between the two backups.")
  private @Nullable String after;

  @Option(names = "--rate", paramLabel = "SIZE",
      description = "Maximum number of bytes written per second, such as 20MiB. Default: no limit.")
  private @Nullable String rate;

  @Option(names = "--follow",
      description = "Continues: adds a backup of the changes to the directory every minute, until it is stopped. "
          + "restore --at then finds the state at any moment. Started again with the same directory, it continues "
          + "there.")
  private boolean follow;

  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  BackupCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Integer call() {
    var access = new StoreAccess(options, plugins);
    NodeConfig config = access.config();
    boolean embedded = config.topology().embedded();
    if (!embedded && config.storeId() != null) {
      throw new ConfigException("--store-id does not apply to backup, which copies the whole cluster; remove it. "
          + "For a copy of one store's directory, use checkpoint");
    }
    if (follow) return follow(access, config);
    var used = embedded
        ? access.run(false, stopped -> copy(stopped, () -> {}, to.toString(), after),
            node -> copyNode(config, node, to.toString(), after))
        : access.runOnCluster(cluster -> withNode(cluster, node -> copy(node, 0, to.toString(), after)));
    return ResultPrinter.print(spec.commandLine(),
        new StoreAccess.Used<>(Backups.describe(used.answer(), to.toString()), used.source()), false);
  }

  /** Adds backups to the directory until the process is stopped. */
  private int follow(StoreAccess access, NodeConfig config) {
    if (after != null) throw new ConfigException("--after does not apply to --follow, which continues what --to has");
    if (!config.topology().embedded()) {
      return withNode(config, cluster -> follow(cluster.store(), cluster,
          (directory, previous) -> copy(cluster, 0, directory, previous)));
    }
    AdminClient running = access.run(false, directory -> withNode(directory.withReadOnly(true), node -> {
      // If a node has the directory open, this fails, and the node is asked.
      if (node.vfs().exists(directory.directory())) node.engine();
      throw new ConfigException("--follow needs a running node, but none has " + directory.directory()
          + " open; start it first, or name it with -Dmetrics.listen_addr=HOST:PORT");
    }), node -> node).answer();
    return withNode(config.withDirectory(to.toString()).withReadOnly(true), files -> follow(new AdminStore(running),
        files, (directory, previous) -> copyNode(config, running, directory, previous)));
  }

  private int follow(KvStore store, Node node, BackupSeries.Copier copier) {
    StopSignals.exitWith(ExitCode.OK); // the only way in which it ends without an error
    BackupSeries.follow(store, node, to.toString(), copier, spec.commandLine().getOut(), spec.commandLine().getErr());
    return 0;
  }

  private <T> T withNode(NodeConfig config, Function<Node, T> action) {
    try (var threads = ProcessEnvironment.ofCommand(config, plugins);
        var node = Node.assemble(config, threads.environment(), plugins)) {
      return action.apply(node);
    }
  }

  private Backup copyNode(NodeConfig config, AdminClient running, String target, @Nullable String previous) {
    return CheckpointReader.read(config, running, (checkpoint, opened) -> copy(checkpoint, opened, target, previous));
  }

  /** @param opened runs when all files of the node are open */
  private Backup copy(NodeConfig config, Runnable opened, String target, @Nullable String previous) {
    return withNode(config.withReadOnly(true), node -> {
      NodeOptions.requireDirectory(node);
      node.store();
      opened.run();
      return copy(node, node.engine().approximateBytes(KeyRange.ALL), target, previous);
    });
  }

  /**
   * @param expectedBytes approximate size of the data; 0 = unknown
   * @param previous the previous backup; null = a full one
   */
  private Backup copy(Node node, long expectedBytes, String target, @Nullable String previous) {
    try (var progress = new ProgressPrinter(spec.commandLine().getErr(), "backup", expectedBytes)) {
      return Backups.write(node, target, previous, rate == null ? progress : RateLimit.of(progress, rate));
    }
  }
}
