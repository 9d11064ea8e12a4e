package nokv.backup;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.ClosedException;
import nokv.api.NoKVException;
import nokv.service.Failures;
import nokv.service.Health;
import nokv.service.Panel;
import nokv.service.Service;
import nokv.spi.Backup;
import nokv.spi.EventLog.Level;
import nokv.spi.EventLog;
import nokv.spi.Node;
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
  private final PeriodicTask task;
  private final Lock adding = new ReentrantLock();
  /** Null until the directory is locked and its series is known to be of this store. */
  private @Nullable BackupSeries series;
  private volatile BackupSeries.@Nullable End end;
  private volatile @Nullable String problem;
  private volatile boolean closed;

  SeriesService(Node node, String directory, Duration interval) {
    this.node = node;
    this.events = node.environment().events();
    this.directory = directory;
    task = PeriodicTask.paced(node.environment(), PART, FIRST_PAUSE, () -> {
      addBackup();
      return interval;
    });
  }

  @Override
  public void started() {
    task.wake();
  }

  private void addBackup() {
    adding.lock();
    try {
      if (closed) return;
      if (series == null) {
        series = BackupSeries.start(node.store(), node, directory, this::copy,
            notice -> events.report(Level.WARNING, "backup-full", notice));
      }
      end = series.addBackup();
      problem = null;
      events.solved(PART, "backup-added", "backups are added to " + directory + " again");
    } catch (RuntimeException e) {
      if (closed) return;
      String text = "no backup was added to " + directory + ", will retry: " + Failures.describe(e);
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

  private Backup copy(String to, @Nullable String after) {
    return Backups.write(node, to, after, bytes -> {
      if (closed) throw new ClosedException("the series of backups was stopped");
    });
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

  /** Interrupts a backup in progress, whose remains the next one deletes. */
  @Override
  public void close() {
    closed = true;
    task.close();
    try {
      if (adding.tryLock() || adding.tryLock(CLOSE_LIMIT.toNanos(), TimeUnit.NANOSECONDS)) unlock();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The thread that has the lock last releases the directory. */
  private void unlock() {
    try {
      if (closed && series != null) {
        series.close();
        series = null;
      }
    } finally {
      adding.unlock();
    }
  }
}
