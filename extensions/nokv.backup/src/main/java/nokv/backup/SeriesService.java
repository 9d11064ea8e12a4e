package nokv.backup;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.ClosedException;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.service.Failures;
import nokv.service.Health;
import nokv.service.Panel;
import nokv.service.Service;
import nokv.spi.EventLog;
import nokv.spi.EventLog.Level;
import nokv.spi.Options;
import nokv.spi.OwnMetrics;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;

/** Adds backups to a series. A failure stops neither the process nor the series: it is a warning until one succeeds. */
final class SeriesService implements Service {
  private static final String PART = "backup series";
  private static final Duration FIRST_PAUSE = Duration.ofMillis(10);
  /** A backup that waits for its cluster would delay the stop by minutes. It fails when the store closes. */
  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(5);

  private final Node node;
  private final EventLog events;
  private final String directory;
  private final @Nullable Duration keep;
  private final @Nullable String rate;
  private final long startMillis;
  private final OwnMetrics metrics;
  private final PeriodicTask task;
  private final Lock adding = new ReentrantLock();
  /** Null until the directory is locked and its series is known to be of this store. */
  private @Nullable BackupSeries series;
  private volatile @Nullable BackupWriter writer;
  private volatile BackupSeries.@Nullable End end;
  private volatile @Nullable String problem;
  private volatile boolean closed;

  SeriesService(Node node, String directory, Options options) {
    this.node = node;
    this.events = node.environment().events();
    this.directory = directory;
    Duration interval = options.duration(SeriesProvider.INTERVAL);
    keep = options.has(Retention.KEEP.name()) ? options.duration(Retention.KEEP.name()) : null;
    rate = options.has(RateLimit.RATE.name()) ? String.valueOf(options.size(RateLimit.RATE.name())) : null;
    startMillis = node.environment().clock().millis();
    metrics = new OwnMetrics(node.environment().metrics());
    metrics.gauge("backup.series_age_millis", this::ageMillis);
    task = PeriodicTask.paced(node.environment(), PART, FIRST_PAUSE, () -> {
      addBackup();
      return interval;
    });
  }

  @Override
  public void started() {
    task.wake();
  }

  private long ageMillis() {
    long since = end instanceof BackupSeries.End last ? last.time().toEpochMilli() : startMillis;
    return Math.max(0, node.environment().clock().millis() - since);
  }

  private void addBackup() {
    adding.lock();
    String failure = "no backup was added to ";
    try {
      if (closed) return;
      if (series == null) series = start();
      end = series.addBackup();
      failure = "expired backups were not deleted from ";
      series.deleteExpired(node.environment().clock());
      problem = null;
      events.solved(PART, "backup-added", "backups are added to " + directory + " again");
    } catch (RuntimeException e) {
      if (closed) return;
      String text = failure + directory + ", will retry: " + Failures.describe(e);
      // A defect is logged with its stack trace.
      if (problem == null && !(e instanceof NoKVException)) {
        events.report(Level.ERROR, "backup-failed", "cannot add a backup to " + directory, e);
      }
      problem = text;
      events.problem(PART, Level.ERROR, "backup-failed", text);
    } finally {
      unlock();
    }
  }

  private BackupSeries start() {
    BackupWriter open = writer;
    if (open == null) {
      open = new BackupWriter(node, BackupSource.of(node), (name, bytes, step) -> step.accept(done -> {
        if (closed) throw new ClosedException("the series of backups was stopped");
      }), rate);
      writer = open;
    }
    open.files.forget();
    return BackupSeries.start(node.store(), open, directory, keep,
        notice -> events.report(Level.WARNING, "backup-full", notice));
  }

  @Override
  public Map<String, Object> stats() {
    return end instanceof BackupSeries.End last ? Map.of("state_of", last.time().toString()) : Map.of();
  }

  @Override
  public Panel panel() {
    var content = new LinkedHashMap<String, Object>(Map.of("Directory", directory));
    content.put("Every state up to", stats().getOrDefault("state_of", "the first backup is not complete"));
    if (problem instanceof String text) content.put("Problem", text);
    return new Panel("Backups", content);
  }

  @Override
  public Health health() {
    return problem instanceof String text ? Health.warning(text) : Health.OK;
  }

  /** Interrupts a backup in progress, whose remains the next one deletes or uploads. */
  @Override
  public void close() {
    closed = true;
    task.close();
    metrics.close();
    if (writer instanceof BackupWriter open) open.close();
    try {
      if (adding.tryLock() || adding.tryLock(CLOSE_LIMIT.toNanos(), TimeUnit.NANOSECONDS)) unlock();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The thread that has the lock last releases the directory. */
  private void unlock() {
    try {
      if (closed && writer instanceof BackupWriter open) open.close();
      // A series that another process has taken over is opened anew.
      if (series != null && (closed || series.isReplaced())) {
        series.close();
        series = null;
      }
    } finally {
      adding.unlock();
    }
  }
}
