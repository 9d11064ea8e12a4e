package nokv.backup;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Vfs;

/**
 * Deletes the backups of a series that no kept moment needs: those before a full backup that ends before the oldest
 * kept moment, and has all its tables. They go from new to old, so those that an interruption leaves can still be
 * restored. Each descriptor is read once. Not thread-safe.
 */
final class Retention {
  static final Option KEEP = Option.of("keep", Option.Type.DURATION, "",
      "How long each moment stays restorable, such as 14d. Older backups are [deleted](../guide/backup.md#how-long-"
          + "backups-are-kept). Unset = for ever.")
      .within("1s", "");
  private static final int BACKUPS_PER_CALL = 1_000;

  private final Vfs vfs;
  private final String series;
  private final long keepMillis;
  /** The lowest number that may exist; -1 = unknown. */
  private int first = -1;
  /** The next backup to read. */
  private int unread;
  /** The full backup before which all are deleted. */
  private int full;
  /** The next backup to delete, unless it is below the first. */
  private int expired = -1;

  Retention(Vfs vfs, String series, Duration keep) {
    this.vfs = vfs;
    this.series = series;
    keepMillis = keep.toMillis();
  }

  /** Parses the value of {@code --keep}. */
  static Duration parse(String keep) {
    try {
      return Options.parse("", List.of(KEEP), Map.of(KEEP.name(), keep)).duration(KEEP.name());
    } catch (ConfigException e) {
      throw new ConfigException("--keep is \"" + keep + "\", expected a duration of 1s or more, such as 14d");
    }
  }

  /** Returns the time between two full backups. The series then covers at most one and a half times what is kept. */
  long fullIntervalMillis() {
    return keepMillis / 2;
  }

  /**
   * Does a bounded amount of work, and returns true if more is left.
   *
   * @param last the number of the last backup
   * @param nowMillis the time from which the kept ones are counted
   */
  boolean deleteSome(int last, long nowMillis) {
    if (first < 0) {
      List<String> all = BackupChain.numbered(vfs, series);
      if (all.isEmpty()) return false;
      first = BackupSeries.numberOf(all.getFirst());
      unread = first;
    }
    for (int i = 0; i < BACKUPS_PER_CALL; i++) {
      if (expired >= first) {
        BackupSeries.delete(vfs, BackupSeries.path(series, expired));
        expired--;
        if (expired < first) first = full;
      } else if (unread > last || !readNext(nowMillis - keepMillis)) {
        return false;
      }
    }
    return true;
  }

  /** Returns false if the next backup ends with a kept moment. */
  private boolean readNext(long oldestKeptMillis) {
    String path = BackupSeries.path(series, unread);
    try {
      if (vfs.exists(path + "/" + Backup.DESCRIPTOR)) {
        Backup backup = Backup.read(vfs, path);
        if (BackupSeries.endMillis(backup) >= oldestKeptMillis) return false;
        if (backup.from() == 0) {
          backup.paths(vfs, path);
          full = unread;
          expired = unread - 1;
        }
      }
    } catch (CorruptException _) {
      // A damaged backup replaces no other one.
    }
    unread++;
    return true;
  }
}
