package nokv.backup;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes the backup of another store by its content: a store that can continue a backup still has the state at its
 * end, with the same versions. A standby has the same data as its source, but other versions. A copy of a store has the
 * same old versions, so the last commits are compared.
 */
final class BackupOrigin implements Consumer<EngineBatch.Entry> {
  /** A table is read to its end, perhaps from a bucket. */
  private static final int MAX_TABLES = 16;

  /** The latest put and the latest delete, each of which is the last version of its key. */
  private final Map<Kind, EngineBatch.Entry> samples = new EnumMap<>(Kind.class);
  private EngineBatch.@Nullable Entry last;
  /** The last version of the backup. */
  private final long end;

  private BackupOrigin(long end) {
    this.end = end;
  }

  /**
   * Returns the version at which the next backup of a node begins.
   *
   * @param vfs has the backups
   * @param previous the directory of the backup that it continues; null = none
   * @throws InvalidArgumentException if that is of another store, or of a state that the store has lost
   * @throws nokv.api.CorruptException if it lacks a table
   */
  static long nextVersion(Node node, Vfs vfs, @Nullable String previous) {
    if (previous == null) return 0;
    Backup backup = Backup.read(vfs, previous);
    if (isOfAnotherStore(node, vfs, backup, previous)) {
      throw new InvalidArgumentException("the store lacks entries of " + previous + ": it has gone back to an "
          + "earlier state, or is another store, such as a promoted standby; take a full backup");
    }
    return backup.to();
  }

  /** Reads the tables with the latest commits, until one has an entry. A backup without any has nothing to compare. */
  private static boolean isOfAnotherStore(Node node, Vfs vfs, Backup backup, String directory) {
    var tables = node.plugins().get(StorageEngineProvider.class, node.config().plugins().engine());
    var origin = new BackupOrigin(backup.to() - 1);
    backup.paths(vfs, directory).stream()
        .map(path -> Map.entry(path, tables.maxVersion(vfs, path).orElse(0)))
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed()).limit(MAX_TABLES)
        .takeWhile(_ -> !origin.samples.containsKey(Kind.PUT))
        .forEach(table -> tables.readTable(vfs, table.getKey(), origin));
    try {
      return !origin.samples.values().stream().allMatch(each -> has(node.store(), each, origin.end));
    } catch (SnapshotTooOldException e) {
      return false; // The store refuses the backup, unless it ends exactly at one of its own commits.
    }
  }

  /** Returns true if a version was the newest of its key at the end of a backup. */
  static boolean has(KvStore store, EngineBatch.Entry sample, long end) {
    Entry stored = store.getAt(new ColumnFamily(sample.family(), "sample"), sample.key(), end);
    return stored == null ? sample.kind() != Kind.PUT : stored.version() == sample.version();
  }

  /** The versions of a key come from new to old. */
  @Override
  public void accept(EngineBatch.Entry version) {
    if (Limits.isInternal(version.family())) return;
    boolean isOlder = last != null && last.family() == version.family() && Arrays.equals(last.key(), version.key());
    last = version;
    boolean lasts = !Timestamp.expired(version.expiryMillis(), end);
    if (!isOlder && lasts) samples.merge(version.kind(), version, (a, b) -> a.version() > b.version() ? a : b);
  }
}
