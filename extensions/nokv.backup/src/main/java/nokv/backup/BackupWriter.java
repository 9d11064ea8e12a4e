package nokv.backup;

import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.output.OutputPath;
import nokv.spi.Clock;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/**
 * Writes backups of one store. A location is a directory, or a URL such as {@code s3://bucket/prefix}, see
 * {@link BackupStorageProvider}. Used by one thread, but any may close it. Preview.
 */
public final class BackupWriter implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  final BackupFiles files;
  final BackupSource source;
  /** With the limit of the rate. */
  final Steps limited;
  private final Steps steps;
  private long printedEvent;

  /**
   * Opens no location yet.
   *
   * @param node has the file system and the configuration; its store is not opened
   * @param rate bytes per second that reach the location, such as 20MiB; null = no limit
   */
  public BackupWriter(Node node, BackupSource source, Steps steps, @Nullable String rate) {
    this.limited = rate == null ? steps : RateLimit.of(steps, rate);
    this.files = new BackupFiles(node);
    this.source = source;
    this.steps = steps;
  }

  /**
   * Writes one backup, and describes it as a JSON tree. It has every write that was acknowledged before the call. If
   * its upload was interrupted within the last day and the store has not changed since, that upload continues, and the
   * result has {@code continued_from}. Blocks.
   *
   * @param to a location that is empty or does not exist
   * @param after the location of the previous backup; null = a full one
   * @throws InvalidArgumentException if the previous backup is of another store
   */
  public Map<String, Object> write(String to, @Nullable String after) {
    String target = mount(to);
    String previous = after == null ? null : files.mount(after);
    long begun = files.node.environment().clock().millis();
    Map<String, Object> result = BackupFiles.isUrl(target)
        ? upload(target, previous)
        : describe(copy(target, previous, limited), target);
    source.backedUp().accept(begun);
    return result;
  }

  private Map<String, Object> upload(String target, @Nullable String previous) {
    try (var staging = new Staging(files, target)) {
      var upload = new Upload(files, staging, target);
      String use = use(source.name(), target, previous);
      boolean continued = staging.has(use) && staging.isUpToDate(changes -> copy(changes, staging.ready(), steps));
      if (!continued) {
        staging.clear();
        upload.mark();
        try {
          stage(staging, use, previous);
        } catch (RuntimeException e) {
          upload.unmark(e);
          throw e;
        }
      }
      long made = staging.madeMillis();
      Map<String, Object> result = describe(Backup.read(files, staging.ready()), target);
      upload.run(limited);
      if (continued) result.put("continued_from", Instant.ofEpochMilli(made).toString());
      return result;
    }
  }

  String mount(String to) {
    BackupFiles.checkTarget(to, files.node.plugins());
    String location = files.mount(to);
    boolean url = BackupFiles.isUrl(location);
    if (!url || files.stored(location).storage instanceof DirectoryStorage) {
      OutputPath.requireOutsideStores(files.local(), url ? StorageVfs.key(location) : location);
    }
    return url ? location : Path.of(location).toString().replace('\\', '/');
  }

  /** Returns what a staged backup must have in common with the wanted one. */
  String use(String store, String target, @Nullable String previous) {
    return store + "\n" + target + "\n" + (previous == null ? "" : previous + " " + Backup.read(files, previous).to());
  }

  /** Stages a backup at full speed: the limit of the rate is for its upload. */
  void stage(Staging staging, String use, @Nullable String previous) {
    staging.fill(use, directory -> copy(directory, previous, steps));
  }

  /** Writes a backup to a directory. */
  Backup copy(String directory, @Nullable String previous, Steps shown) {
    try (BackupSource.State state = source.present().get()) {
      Node node = state.node();
      long from = BackupOrigin.nextVersion(node, files, previous);
      long expected = node.config().topology().embedded() ? node.engine().approximateBytes(KeyRange.ALL) : 0;
      shown.run("backup", expected, progress -> node.store().backup(Path.of(directory), from, progress));
      return Backup.read(node.vfs(), directory);
    }
  }

  /** Returns the result of a command that has written or restored a backup, as a JSON tree. */
  static Map<String, Object> describe(Backup backup, String directory) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("directory", directory);
    result.put("from", backup.from());
    result.put("to", backup.to());
    result.put("tables", backup.tables().size());
    result.put("bytes", backup.bytes());
    return result;
  }

  /**
   * Adds a backup to a series, and deletes those that have expired. Fails if that does. Blocks.
   *
   * @param store has the feed of the series
   * @param keep how long each moment stays restorable, such as 14d; null = for ever
   * @param follow true = goes on every minute until the thread is interrupted. Later failures are retried, unless only
   *     an operator can remove the cause
   * @param out receives a line for each backup
   * @param err receives warnings, and the failures that are retried
   */
  public void addToSeries(KvStore store, String to, @Nullable String keep, boolean follow, PrintWriter out,
      PrintWriter err) {
    Consumer<String> lines = line -> {
      out.println(line);
      out.flush();
    };
    try (var series = BackupSeries.start(store, this, to, keep == null ? null : Retention.parse(keep), lines)) {
      do {
        lines.accept(series.addBackup().toString());
      } while (series.hasContinuedUpload());
      Clock clock = files.node.environment().clock();
      if (!follow) {
        for (boolean more = true; more;) more = series.deleteExpired(clock);
        printWarnings(err);
        return;
      }
      Runnable delete = () -> series.deleteExpired(clock);
      attempt(delete, "expired backups were not deleted", err);
      while (pause()) {
        attempt(() -> lines.accept(series.addBackup().toString()), "no backup was added", err);
        attempt(delete, "expired backups were not deleted", err);
      }
    }
  }

  /** A command logs only errors, and has no admin page that would show these events. */
  private void printWarnings(PrintWriter err) {
    for (EventLog.Event event : files.node.environment().events().after(printedEvent).reversed()) {
      printedEvent = event.id();
      if (event.level() == EventLog.Level.WARNING && event.kind().startsWith("backup-")) {
        err.println("nokv: " + event.text());
      }
    }
    err.flush();
  }

  private void attempt(Runnable step, String failure, PrintWriter err) {
    try {
      step.run();
      printWarnings(err);
    } catch (InvalidArgumentException | ConfigException e) {
      throw e;
    } catch (NoKVException e) {
      err.println("nokv: " + failure + ", trying again in a minute: " + e.getMessage());
      err.flush();
    }
  }

  /** Returns false if the thread was interrupted. */
  private static boolean pause() {
    try {
      Thread.sleep(INTERVAL);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Closes the connections to storages. An upload in progress fails, and can be continued. */
  @Override
  public void close() {
    files.close();
  }
}
