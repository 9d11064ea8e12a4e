package nokv.launcher;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.Timestamp;
import nokv.launcher.admin.KeyValueText;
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
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Parameters(paramLabel = "BACKUP", arity = "1..*",
      description = "Backup directories: the full backup, then the incremental ones in order.")
  private List<String> backups;
  @Option(names = "--at", paramLabel = "TIME", defaultValue = "",
      description = "Restores the state at this moment: a time such as 2026-05-31T14:05:00, in the time zone of this "
          + "machine or with an offset such as Z, or a version. It must be after the full backup and before the end of "
          + "the last one. Default: the end.")
  private String at = "";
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
    var restored = new ArrayList<Map<String, Object>>();
    boolean cluster = !config.topology().embedded() && config.storeId() == null && options.workdir == null;
    if (cluster) {
      restoreCluster(config, restored);
      return print("cluster", config.source(), restored);
    }
    if (access.isNode()) {
      throw new ConfigException("restore writes to a directory, not to a running node; give it with --workdir DIR, and "
          + "remove -Dmetrics.listen_addr");
    }
    try (var threads = ProcessEnvironment.ofCommand(config, plugins);
        var node = Node.assemble(config, threads.environment(), plugins)) {
      long version = version();
      // validates all backups before the first one is restored
      BackupChain chain = BackupChain.read(node.vfs(), backups).until(version);
      var tables = plugins.get(StorageEngineProvider.class, config.plugins().engine());
      try (var progress = new ProgressPrinter(spec.commandLine().getErr(), "restore", chain.bytes())) {
        chain.restore(node.engine(), tables, version, progress);
      }
      for (int i = 0; i < chain.backups().size(); i++) {
        restored.add(BackupCommand.describe(chain.backups().get(i), chain.directories().get(i)));
      }
    }
    return print("directory", config.directory(), restored);
  }

  private long version() {
    if (at.isEmpty() || at.matches("\\d+")) return KeyValueText.parseVersion(at);
    try {
      TemporalAccessor time = DateTimeFormatter.ISO_DATE_TIME.parseBest(at.replace(' ', 'T'), OffsetDateTime::from,
          LocalDateTime::from);
      Instant moment = time instanceof LocalDateTime local
          ? local.atZone(ZoneId.systemDefault()).toInstant()
          : Instant.from(time);
      return Timestamp.endOf(moment.toEpochMilli());
    } catch (DateTimeException e) {
      throw new InvalidArgumentException("--at is \"" + at + "\", expected a time such as 2026-05-31T14:05:00, or a "
          + "version", e);
    }
  }

  private void restoreCluster(NodeConfig config, List<Map<String, Object>> restored) {
    try (var threads = ProcessEnvironment.ofCommand(config, plugins);
        var node = Node.assemble(config, threads.environment(), plugins)) {
      long version = version();
      BackupChain chain = BackupChain.read(node.vfs(), backups).until(version);
      var tables = plugins.get(StorageEngineProvider.class, config.plugins().engine());
      var restore = new ClusterRestore(node.store(), node.vfs(), tables);
      chain.verify(tables, 0);
      restore.requireEmpty();
      for (String backup : chain.directories()) {
        try (var progress = new ProgressPrinter(spec.commandLine().getErr(), "restore " + backup,
            Backup.read(node.vfs(), backup).bytes())) {
          restored.add(BackupCommand.describe(restore.write(backup, version, progress), backup));
        }
      }
    }
  }

  private int print(String kind, String target, List<Map<String, Object>> restored) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put(kind, target);
    result.put("backups", restored);
    return ResultPrinter.print(spec.commandLine().getOut(), result, false);
  }
}
