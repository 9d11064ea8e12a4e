package nokv.runtime.backup;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * A full backup and its incremental ones in order. Together they have the state at every version since the end of the
 * full one.
 *
 * @param vfs the file system of the backups
 * @param directories the directories
 * @param backups their descriptors
 * @param series true if they are numbered backups of one directory, which can have several full ones
 */
public record BackupChain(Vfs vfs, List<String> directories, List<Backup> backups, boolean series) {
  private static final Pattern NUMBER = Pattern.compile("\\d{6,9}");

  /**
   * Reads the descriptors.
   *
   * @param vfs the file system
   * @param directories the directories of the backups, in order. One with numbered backups stands for these
   * @return the chain
   * @throws InvalidArgumentException if a directory has no complete backup
   */
  public static BackupChain read(Vfs vfs, List<String> directories) {
    return read(vfs, directories, 0);
  }

  /**
   * Reads the descriptors for the restore of one state. Those of later backups may be damaged. Preview.
   *
   * @param vfs the file system
   * @param directories the directories of the backups, in order. One with numbered backups stands for these
   * @param at the version; 0 = that of the last backup
   * @return the chain
   * @throws InvalidArgumentException if a directory has no complete backup
   * @throws CorruptException if the state needs a backup whose descriptor is damaged
   */
  public static BackupChain read(Vfs vfs, List<String> directories, long at) {
    var found = new ArrayList<String>();
    var backups = new ArrayList<Backup>();
    for (String directory : directories) {
      List<String> numbered = vfs.exists(directory + "/" + Backup.DESCRIPTOR) ? List.of() : numbered(vfs, directory);
      // Of a series, it counts only if no full backup follows.
      CorruptException damage = null;
      // Of the backup before the present one, and of that before a full backup with which the series ends.
      CorruptException previous = null;
      CorruptException overlap = null;
      for (String each : numbered.isEmpty() ? List.of(directory) : numbered) {
        // The last one may be unfinished.
        if (!numbered.isEmpty() && !vfs.exists(each + "/" + Backup.DESCRIPTOR)) continue;
        try {
          backups.add(Backup.read(vfs, each));
          found.add(each);
          boolean full = backups.getLast().from() == 0;
          if (full) damage = null;
          overlap = full ? previous : null;
          previous = null;
        } catch (CorruptException e) {
          previous = e;
          boolean needed = at == 0 || backups.isEmpty()
              || Timestamp.physicalMillis(at) > Timestamp.physicalMillis(backups.getLast().to() - 1);
          if (needed && damage == null) damage = withAdvice(e, backups);
        }
      }
      if (damage != null) throw damage;
      if (overlap != null && at == 0) throw mayEndLater(overlap, found.getLast(), backups.getLast());
    }
    if (found.isEmpty()) {
      throw new InvalidArgumentException(directories.isEmpty()
          ? "no backup was given to restore"
          : String.join(", ", directories) + " holds no complete backup: the first one was interrupted");
    }
    return new BackupChain(vfs, found, List.copyOf(backups), directories.size() == 1 && !found.equals(directories));
  }

  private static CorruptException withAdvice(CorruptException damage, List<Backup> earlier) {
    if (earlier.isEmpty()) {
      return new CorruptException(damage.getMessage() + "; use another copy of this backup, or another backup", damage);
    }
    long end = Math.max(0, earlier.getLast().to() - 1);
    return new CorruptException(damage.getMessage() + ". The backups before it end at " + describe(end)
        + "; restore that state with --at " + end + ", or use another copy of this backup", damage);
  }

  /** See {@link #overlaps}. */
  private static CorruptException mayEndLater(CorruptException damage, String directory, Backup full) {
    long end = Math.max(0, full.to() - 1);
    return new CorruptException(damage.getMessage() + ". That backup may have later writes than " + directory
        + ", which ends at " + describe(end) + "; restore that state with --at " + end + ", or use another copy of the "
        + "damaged backup", damage);
  }

  /**
   * Lists the numbered backups in a directory, complete or not.
   *
   * @param vfs the file system
   * @param directory the directory
   * @return their directories in order; empty if the directory does not exist
   */
  public static List<String> numbered(Vfs vfs, String directory) {
    if (!vfs.exists(directory)) return List.of();
    return vfs.list(directory).stream().filter(name -> NUMBER.matcher(name).matches())
        .sorted(Comparator.comparingInt(Integer::parseInt)).map(name -> directory + "/" + name).toList();
  }

  /**
   * Returns the backups that the state at a version needs. The last of them may end later.
   *
   * @param version the version; 0 = that of the last backup
   * @return a chain of these backups
   * @throws InvalidArgumentException if the chain has no such state
   */
  public BackupChain until(long version) {
    long at = atEnd(version);
    int size = backups.size();
    if ((at == 0 || at >= backups.getLast().to()) && size > 1 && overlaps(size - 1, size - 2)) {
      return new BackupChain(vfs, directories.subList(size - 2, size).reversed(),
          backups.subList(size - 2, size).reversed(), true).until(version);
    }
    int begin = 0;
    for (int i = 1; i < backups.size(); i++) {
      if (backups.get(i).from() > 0) continue;
      // What follows the backup of a store that was never written to begins at 0, too.
      boolean afterNothing = backups.get(i - 1).to() == 0;
      if (!series && !afterNothing) {
        throw new InvalidArgumentException(directories.get(i) + " is a full backup, but not the first one; give one "
            + "full backup, and then its incremental ones in order");
      }
      if (at == 0 || afterNothing || backups.get(i).to() <= at + 1) begin = i;
    }
    if (at == 0) return part(begin, backups.size());
    long first = backups.get(begin).to() - 1;
    long last = backups.getLast().to() - 1;
    if (at < first || at > last) {
      throw new InvalidArgumentException("the backups have the states from " + describe(first) + " to " + describe(last)
          + ", not that at " + describe(at) + (at < first
              ? "; begin with an earlier full backup"
              : ". If nothing was written after that, restore without a time; otherwise add an incremental backup, "
                  + "which backup --follow does every minute"));
    }
    int end = begin + 1;
    while (end < backups.size() && backups.get(end).from() > 0 && backups.get(end).from() <= at) end++;
    Backup partial = backups.get(end - 1);
    if (partial.to() <= at && partial.to() > 0) {
      throw new InvalidArgumentException("the backups lack the state at " + describe(at) + ": "
          + directories.get(end - 1) + " ends at " + describe(partial.to() - 1) + ", and " + directories.get(end)
          + " does not continue it; choose a moment up to that end, or from the end of a later full backup on");
    }
    if (!partial.everyVersion() && partial.to() > at + 1) {
      throw new InvalidArgumentException(directories.get(end - 1) + " has only the state at its end, "
          + describe(partial.to() - 1) + ", because it is of an earlier release");
    }
    return part(begin, end);
  }

  /**
   * Right after a full backup, a series continues its previous chain beyond it, so that no moment is lost. Returns true
   * for two such backups. The later versions of the incremental one then continue the full one.
   */
  private boolean overlaps(int fullIndex, int incrementalIndex) {
    Backup full = backups.get(fullIndex);
    Backup incremental = backups.get(incrementalIndex);
    return series && full.from() == 0 && incremental.from() > 0 && incremental.from() <= full.to()
        && incremental.to() > full.to();
  }

  private BackupChain part(int begin, int end) {
    return new BackupChain(vfs, directories.subList(begin, end), backups.subList(begin, end), series);
  }

  /**
   * Returns the size of all backups.
   *
   * @return bytes
   */
  public long bytes() {
    return backups.stream().mapToLong(Backup::bytes).sum();
  }

  private static String describe(long version) {
    return Instant.ofEpochMilli(Timestamp.physicalMillis(version)) + " (version " + version + ")";
  }

  /**
   * Checks that each backup begins where the one before it ends, and reads all tables. Blocks.
   *
   * @param tables reads the tables
   * @param first index of the first backup to check
   * @throws InvalidArgumentException if a backup is missing; the first of the chain must be a full one
   * @throws nokv.api.CorruptException if a table is damaged or missing
   */
  public void verify(StorageEngineProvider tables, int first) {
    verify(tables, first, bytes -> {});
  }

  /**
   * Like {@link #verify(StorageEngineProvider, int)}, and reports its progress. Preview.
   *
   * @param tables reads the tables
   * @param first index of the first backup to check
   * @param progress called after each table with the number of bytes read so far
   */
  public void verify(StorageEngineProvider tables, int first, LongConsumer progress) {
    long bytes = 0;
    for (int i = first; i < backups.size(); i++) {
      Backup backup = backups.get(i);
      long end = i == 0 ? 0 : backups.get(i - 1).to();
      boolean overlap = i > 0 && overlaps(i - 1, i);
      if (backup.from() != end && !overlap) {
        throw new InvalidArgumentException(directories.get(i) + " begins at version " + backup.from() + ", expected "
            + end + "; give the full backup and then each incremental one in order");
      }
      try {
        bytes = readTables(tables, i, bytes, progress);
      } catch (CorruptException e) {
        throw end == 0
            ? e
            : new CorruptException(
                String.valueOf(e.getMessage()).replaceFirst("\\.$", "") + ". Or restore the state before this "
                    + "backup, at " + describe(end - 1) + ", with --at " + (end - 1),
                e);
      }
    }
  }

  /** Returns the bytes that have been read, with those before this backup. */
  private long readTables(StorageEngineProvider tables, int index, long bytesBefore, LongConsumer progress) {
    List<String> paths = ownPaths(tables, index);
    long bytes = bytesBefore;
    for (int i = 0; i < paths.size(); i++) {
      tables.readTable(vfs, paths.get(i), version -> {});
      bytes += backups.get(index).tables().get(i).bytes();
      progress.accept(bytes);
    }
    return bytes;
  }

  private List<String> ownPaths(StorageEngineProvider tables, int index) {
    return backups.get(index).ownPaths(vfs, directories.get(index), tables);
  }

  /**
   * Restores the state at a version. Like {@link Backup#restore}: if a backup is damaged or missing, nothing is added.
   * After other failures, begin again with an empty directory. Blocks.
   *
   * @param engine the target; the backups are in its file system
   * @param tables reads the tables
   * @param at the version; 0 = that of the last backup
   * @param progress called now and then with the number of bytes restored so far
   */
  public void restore(StorageEngine engine, StorageEngineProvider tables, long at, LongConsumer progress) {
    BackupChain needed = until(at);
    // The engine takes the first backup as a whole or not at all, so that one need not be read twice.
    needed.ownPaths(tables, 0);
    needed.verify(tables, 1);
    needed.add(engine, tables, atEnd(at), progress);
  }

  /**
   * Restores the state at a version into the directory of a node, which has an {@link UnfinishedMark} meanwhile. A
   * store that was restored before stays as it is if a backup is damaged or missing. Blocks. Preview.
   *
   * @param node the target, whose engine is not open yet
   * @param at the version; 0 = that of the last backup
   * @param progress called now and then with the number of bytes restored so far
   */
  public void restore(Node node, long at, LongConsumer progress) {
    try {
      restoreMarked(node, at, progress);
    } catch (DiskFullException | VfsException e) {
      if (e instanceof VfsException failure && failure.kind() != VfsException.Cause.NO_SPACE) throw e;
      String target = node.config().directory();
      boolean marked = node.vfs().exists(target + "/" + UnfinishedMark.Operation.RESTORE.fileName());
      throw new DiskFullException("no disk space to restore into " + target + ". "
          + (marked ? "Delete " + target + ", make room," : "Make room,") + " and restore again", e);
    }
  }

  private void restoreMarked(Node node, long at, LongConsumer progress) {
    var tables = node.plugins().get(StorageEngineProvider.class, node.config().plugins().engine());
    BackupChain needed = until(at);
    UnfinishedMark mark = node.openFor(UnfinishedMark.Operation.RESTORE);
    StorageEngine engine = node.engine();
    Backup first = needed.backups.getFirst();
    if (first.from() == 0) Backup.eraseUnusedLevel(engine);
    try {
      if (mark.isInherited() && Backup.erasedVersion(engine) != 0) {
        throw new InvalidArgumentException("the newest version does not show how far the restore has come");
      }
      Backup.requireSuccessor(engine, first, needed.directories.getFirst());
    } catch (InvalidArgumentException e) {
      if (!mark.isInherited() || engine.maxVersion() == 0) throw e;
      throw new InvalidArgumentException(node.config().directory() + " has a part of a restore that has not finished; "
          + "delete the directory and restore again", e);
    }
    if (first.from() > 0) needed.readTables(tables, 0, 0, bytes -> {});
    else needed.ownPaths(tables, 0);
    needed.verify(tables, 1);
    mark.set();
    needed.add(engine, tables, atEnd(at), progress);
    Stages.await(engine.flush());
    mark.clear();
  }

  /** Returns the version at the end of a backup for the last one of its millisecond: people copy the printed time. */
  private long atEnd(long at) {
    for (int i = 0; i < backups.size(); i++) {
      Backup backup = backups.get(i);
      long end = backup.to() - 1;
      boolean last = i == backups.size() - 1 || backups.get(i + 1).from() != backup.to() || !backup.everyVersion();
      if (last && end < at && at == Timestamp.endOf(Timestamp.physicalMillis(end))) return end;
    }
    return at;
  }

  private void add(StorageEngine engine, StorageEngineProvider tables, long at, LongConsumer progress) {
    long done = 0;
    for (int i = 0; i < backups.size(); i++) {
      String directory = directories.get(i);
      Backup backup = backups.get(i);
      long before = done;
      LongConsumer restored = bytes -> progress.accept(before + bytes);
      try {
        long last = isWhole(backup, at) ? backup.to() - 1 : at;
        if (i > 0 && backup.from() < backups.get(i - 1).to()) {
          restorePart(engine, tables, i, backups.get(i - 1).to(), last, restored);
        } else if (isWhole(backup, at)) {
          Stages.await(Backup.restore(engine, directory, restored));
        } else {
          Backup.requireSuccessor(engine, backup, directory);
          restorePart(engine, tables, i, backup.from(), last, restored);
        }
      } catch (DiskFullException e) {
        if (i == 0) throw e;
        throw new DiskFullException("no disk space to restore " + directory + ". The target has the backups before it; "
            + "delete it, make room, and start again", e);
      }
      done += backup.bytes();
    }
  }

  private static boolean isWhole(Backup backup, long at) {
    return at == 0 || backup.to() <= at + 1;
  }

  /** Restores the state at a version from one backup, into an engine that has the versions below {@code from}. */
  private void restorePart(StorageEngine engine, StorageEngineProvider tables, int index, long from, long at,
      LongConsumer progress) {
    Backup backup = backups.get(index);
    var writer = new NewestVersionWriter(engine, at);
    long bytes = 0;
    List<String> paths = backup.paths(vfs, directories.get(index));
    for (int i = 0; i < paths.size(); i++) {
      tables.readTable(vfs, paths.get(i), version -> {
        if (version.version() >= from) writer.add(version);
      });
      bytes += backup.tables().get(i).bytes();
      progress.accept(bytes);
    }
    writer.write();
    Stages.await(engine.flush().thenCompose(done -> Backup.complete(engine, at + 1)));
  }

  /** Writes the newest version of each key up to a limit. The versions of a key come from new to old. */
  private static final class NewestVersionWriter {
    private static final long BATCH_BYTES = 1 << 20;

    private final StorageEngine engine;
    private final long limit;
    private EngineBatch batch = new EngineBatch();
    private EngineBatch.@Nullable Entry last;

    NewestVersionWriter(StorageEngine engine, long limit) {
      this.engine = engine;
      this.limit = limit;
    }

    void add(EngineBatch.Entry version) {
      EngineBatch.Entry before = last;
      if (version.version() > limit || before != null && before.family() == version.family()
          && Arrays.equals(before.key(), version.key())) {
        return;
      }
      last = version;
      batch.add(version);
      if (batch.byteSize() >= BATCH_BYTES) write();
    }

    void write() {
      if (!batch.entries().isEmpty()) engine.write(batch);
      batch = new EngineBatch();
    }
  }
}
