package nokv.backup;

import java.util.List;
import nokv.api.ConfigException;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import org.jspecify.annotations.Nullable;

/** Keeps a {@link BackupSeries} from within a server or an application; in a cluster, from one at a time. Preview. */
public final class SeriesProvider implements ServiceProvider {
  private static final String DIRECTORY = "directory";
  static final String INTERVAL = "interval";

  /** Has the storages; null until a registry has this provider. */
  private final @Nullable PluginRegistry plugins;

  /** For the service loader. */
  public SeriesProvider() {
    this(null);
  }

  private SeriesProvider(@Nullable PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Provider withPlugins(PluginRegistry registry) {
    return new SeriesProvider(registry);
  }

  @Override
  public String name() {
    return "backup-series";
  }

  @Override
  public String block() {
    return "backup_series";
  }

  @Override
  public List<Option> options() {
    return List.of(
        Option.of(DIRECTORY, Type.TEXT, "",
            "Directory or `s3://BUCKET/PREFIX` to which this process adds "
                + "[backups](../guide/backup.md#from-a-server-or-an-application), as `backup --follow` does. "
                + "Unset = none."),
        Option.of(INTERVAL, Type.DURATION, "1m", "Pause between two backups.").within("10ms", ""),
        Retention.KEEP, RateLimit.RATE);
  }

  /** A series that the configuration names runs without a directory, too, and so reports that this is missing. */
  @Override
  public boolean runsIn(NodeConfig config) {
    return config.storeId() == null && (hasDirectory(config.options(this)) || config.services().contains(name()));
  }

  @Override
  public @Nullable String missingSetting(NodeConfig config) {
    String setting = block() + "." + DIRECTORY + " = DIR";
    if (!hasDirectory(config.options(this))) return setting;
    try {
      if (plugins != null) BackupFiles.checkTarget(directory(config.options(this)), plugins);
      return null;
    } catch (ConfigException e) { // Only a warning: releases start with such a location.
      return setting + " (" + e.getMessage() + ")";
    }
  }

  @Override
  public List<String> protectingOptions() {
    return List.of(DIRECTORY);
  }

  @Override
  public boolean exclusive() {
    return true;
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    if (hasDirectory(options) || config.services().contains(name())) directory(options);
  }

  private static boolean hasDirectory(Options options) {
    return options.has(DIRECTORY) && !options.text(DIRECTORY).isEmpty();
  }

  private static String directory(Options options) {
    if (hasDirectory(options)) return BackupFiles.normalize(options.text(DIRECTORY));
    throw new ConfigException("backup_series.directory is missing, expected the directory for the service "
        + "backup-series");
  }

  @Override
  public int priority() {
    return 1;
  }

  @Override
  public Service open(ServiceContext context) {
    return new SeriesService(context.host().node(), directory(context.options()), context.options());
  }
}
