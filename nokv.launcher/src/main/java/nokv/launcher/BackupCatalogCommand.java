package nokv.launcher;

import java.util.List;
import nokv.api.ConfigException;
import nokv.backup.BackupCatalog;
import nokv.launcher.cli.ProgressPrinter;
import nokv.launcher.cli.ResultPrinter;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code backup list} and {@code backup verify}. They read only the backups, and need no store. */
@Command
final class BackupCatalogCommand extends AbstractNodeCommand {
  private static final String VERIFY = "verify";

  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;
  @Parameters(paramLabel = "BACKUP", arity = "1..*",
      description = "Directories or s3://BUCKET/PREFIX: backups, series, or what contains them.")
  private List<String> places;

  @SuppressWarnings("NullAway.Init")
  private BackupCatalogCommand(PluginRegistry plugins) {
    super(plugins);
  }

  /** Returns the command {@code backup} with both subcommands. */
  static CommandLine addTo(BackupCommand backup, PluginRegistry plugins) {
    return new CommandLine(backup)
        .addSubcommand("list", create(plugins, "Lists backups, and the time ranges that can be restored from them."))
        .addSubcommand(VERIFY,
            create(plugins, "Reads every block of backups. Exits with 1 if one cannot be restored."));
  }

  private static CommandLine create(PluginRegistry plugins, String description) {
    var command = new CommandLine(new BackupCatalogCommand(plugins));
    command.getCommandSpec().usageMessage().description(description);
    return command;
  }

  @Override
  public Integer call() {
    if (!spec.commandLine().getParent().getParseResult().matchedOptions().isEmpty()) {
      throw new ConfigException("the options of backup " + spec.name() + " follow both words; move them there");
    }
    if (places.contains("")) throw new ConfigException("a BACKUP is empty, expected a directory or s3://BUCKET/PREFIX");
    // Without the node's directory, for which this user may lack the permission.
    NodeConfig config = options.read(plugins).withDirectory(places.getFirst()).withReadOnly(true);
    var result = withNode(config, files -> spec.name().equals(VERIFY)
        ? BackupCatalog.verify(files, places, ProgressPrinter.steps(spec.commandLine().getErr()))
        : BackupCatalog.list(files, places));
    return ResultPrinter.print(spec.commandLine().getOut(), result, json);
  }
}
