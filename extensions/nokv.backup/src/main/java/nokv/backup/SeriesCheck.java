package nokv.backup;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/**
 * Finds out if the backups of a series since its last full one can still be restored. The first check compares all
 * descriptors with each other and with the sizes of their tables. A later one does so for the full backup, the last one
 * and a bounded number of others. Each check also reads some tables, so that all have their turn; not in a storage,
 * where each request and each byte may have a price. Not thread-safe.
 */
final class SeriesCheck {
  private static final int BACKUPS_PER_CHECK = 1_000;
  private static final int BACKUPS_PER_REMOTE_CHECK = 3;
  private static final long BYTES_PER_CHECK = 64 << 20;

  private record Table(String path, long bytes) {}

  private final Vfs vfs;
  private final StorageEngineProvider tables;
  private final boolean remote;
  /** The directories from the last full backup on. */
  private final List<String> chain = new ArrayList<>();
  private final Deque<Table> unread = new ArrayDeque<>();
  private int compared;
  private int read;
  private boolean first = true;

  SeriesCheck(Vfs vfs, StorageEngineProvider tables, boolean remote) {
    this.remote = remote;
    this.vfs = vfs;
    this.tables = tables;
  }

  /** Finds the backups that a series has already, and returns the directory of the last one, or null. */
  @Nullable
  String open(String series) {
    for (String backup : BackupChain.numbered(vfs, series).reversed()) {
      if (!vfs.exists(backup + "/" + Backup.DESCRIPTOR)) continue;
      // An earlier release left the descriptor empty if it was killed at the end of a backup.
      if (chain.isEmpty() && VfsFiles.size(vfs, backup + "/" + Backup.DESCRIPTOR) == 0) continue;
      chain.add(backup);
      try {
        if (Backup.read(vfs, backup).from() == 0) break;
      } catch (CorruptException e) {
        break; // The first check reports it.
      }
    }
    Collections.reverse(chain);
    return chain.isEmpty() ? null : chain.getLast();
  }

  /** Returns the directory of the last backup that has tables, or else of the full one. */
  String lastWithTables() {
    return chain.reversed().stream().filter(backup -> !Backup.read(vfs, backup).tables().isEmpty()).findFirst()
        .orElse(chain.getFirst());
  }

  /** Returns the directory of the last full backup. */
  String full() {
    return chain.getFirst();
  }

  /** Adds a new backup. */
  void add(String directory, boolean full) {
    if (full) {
      chain.clear();
      unread.clear();
    }
    chain.add(directory);
  }

  /** Returns why the last state cannot be restored, or null if no reason was found. */
  @Nullable
  String findDamage() {
    if (chain.isEmpty()) return null;
    try {
      compare(0);
      compare(chain.size() - 1);
      int count = first ? chain.size() : Math.min(chain.size(), remote ? BACKUPS_PER_REMOTE_CHECK : BACKUPS_PER_CHECK);
      for (int i = 0; i < count; i++) compare(compared = (compared + 1) % chain.size());
      first = false;
      if (!remote) readSome();
      return null;
    } catch (CorruptException | InvalidArgumentException e) {
      return e.getMessage();
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
      return e.getMessage();
    }
  }

  private void compare(int index) {
    String directory = chain.get(index);
    Backup backup = Backup.read(vfs, directory);
    if (backup.from() != (index == 0 ? 0 : Backup.read(vfs, chain.get(index - 1)).to())) {
      throw new CorruptException("the backup before " + directory + " is missing");
    }
    backup.paths(vfs, directory);
  }

  private void readSome() {
    int backups = Math.min(chain.size(), BACKUPS_PER_CHECK);
    for (long bytes = 0; bytes < BYTES_PER_CHECK && (backups > 0 || !unread.isEmpty());) {
      if (unread.isEmpty()) {
        backups--;
        read = (read + 1) % chain.size();
        Backup backup = Backup.read(vfs, chain.get(read));
        List<String> paths = backup.ownPaths(vfs, chain.get(read), tables);
        for (int i = 0; i < paths.size(); i++) unread.add(new Table(paths.get(i), backup.tables().get(i).bytes()));
        continue;
      }
      // It stays first if it is damaged, so that the next check finds it again.
      tables.readTable(vfs, unread.getFirst().path, version -> {});
      bytes += unread.removeFirst().bytes;
    }
  }
}
