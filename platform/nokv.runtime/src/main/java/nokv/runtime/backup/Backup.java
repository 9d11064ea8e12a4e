package nokv.runtime.backup;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.api.TooOldException;
import nokv.runtime.commit.LastIngest;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.fence.UnfinishedMark.Operation;
import nokv.runtime.output.OutputPath;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngine.Exported;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import nokv.spi.txn.Stages;

/**
 * Backup of a store: a directory of tables that {@link StorageEngine#export} wrote, and the descriptor file
 * {@value #DESCRIPTOR}, which lists the tables and their range of versions. The descriptor appears last and whole, so
 * an incomplete backup has none.
 * <pre>
 * NoKV backup 2 from=0 to=471859200001
 * 000001.sst 67108864
 * 000002.sst 1048576
 * crc32c=1f3a09bc
 * </pre>
 *
 * <p>Each line ends with a line feed. The checksum covers all lines before its own. A chain consists of a full backup,
 * which begins at version 0, and incremental backups that each begin where the previous one ends.
 *
 * @param from the first version (inclusive)
 * @param to the end of the versions (exclusive), where the next backup begins
 * @param tables the tables in key order
 * @param everyVersion true if it has every version of each key since the previous backup, so that the state at any
 *     moment in between can be restored; false if it has only the last ones
 */
public record Backup(long from, long to, List<Table> tables, boolean everyVersion) {
  /** Name of the descriptor file. */
  public static final String DESCRIPTOR = "BACKUP";
  /** The format of a backup with every version; one that has only the last ones has version 1. */
  private static final int VERSION = 2;
  /**
   * Name of a restored engine's metadata value: the version at which its backups end (exclusive), 8 bytes, big-endian.
   */
  private static final String RESTORED_TO = "backup.restored_to";
  private static final String ERASED_VERSION = "backup.erased_version";
  private static final String REMEDY = "; use another copy of this backup, or another backup";
  private static final int MAX_BYTES = 16 << 20;
  // Compiled when needed: every store loads this class while it opens, and a pattern would load thirty more.
  private static final String HEADER = "NoKV backup (\\d{1,9}) from=(\\d{1,19}) to=(\\d{1,19})";
  private static final String TABLE_LINE = "([0-9a-z.?]+) (\\d{1,19})";

  /**
   * Creates the descriptor of a backup with the last version of each key.
   *
   * @param from the first version (inclusive)
   * @param to the end of the versions (exclusive)
   * @param tables the tables in key order
   */
  public Backup(long from, long to, List<Table> tables) {
    this(from, to, tables, false);
  }

  /**
   * One table file.
   *
   * @param name file name within the backup's directory
   * @param bytes file size
   */
  public record Table(String name, long bytes) {}

  /**
   * Returns the total size of the tables.
   *
   * @return bytes
   */
  public long bytes() {
    return tables.stream().mapToLong(Table::bytes).sum();
  }

  /**
   * Writes a backup of the versions that a pin shows. The caller must ensure that no version since {@code from} was
   * dropped. A failed backup has no descriptor. Blocks.
   *
   * @param engine the engine to back up
   * @param pin the state to back up
   * @param directory the target, which is created if it is missing and must be empty
   * @param from the first version; 0 = full backup
   * @param progress called now and then with the number of bytes written so far
   * @return the descriptor
   * @throws InvalidArgumentException if {@code from} is negative or the directory is not empty
   * @throws nokv.api.SnapshotTooOldException if tables were ingested since {@code from}
   */
  public static Backup write(StorageEngine engine, StorageEngine.Pin pin, String directory, long from,
      LongConsumer progress) {
    requireStart(from);
    if (from > 0) LastIngest.requireNoneAfter(engine, from - 1);
    Vfs vfs = engine.vfs();
    createDirectory(vfs, directory);
    Exported exported;
    try {
      exported = engine.export(directory, KeyRange.ALL, from, Long.MAX_VALUE, pin, progress);
    } catch (RuntimeException e) {
      unmarkIfEmpty(vfs, directory, e);
      throw e;
    }
    return complete(vfs, directory, from, exported.maxVersion() + 1, exported.files(), true);
  }

  /**
   * Checks where a new backup begins.
   *
   * @param from the first version
   * @throws InvalidArgumentException if it is negative
   */
  public static void requireStart(long from) {
    if (from < 0)
      throw new InvalidArgumentException(
          "cannot back up from version " + from + ": expected 0 or the value that the previous backup returned");
  }

  /**
   * Creates the directory of a new backup, with an {@link UnfinishedMark}.
   *
   * @param vfs the file system
   * @param directory the directory, which may exist
   * @throws InvalidArgumentException if the directory is not empty, or lies among the files of a store
   */
  public static void createDirectory(Vfs vfs, String directory) {
    // First, or the advice below would be to delete a store's tables.
    OutputPath.requireOutsideStores(vfs, directory);
    List<String> names = contentWithoutMark(vfs, directory);
    if (names.isEmpty()) {
      new UnfinishedMark(vfs, directory, Operation.BACKUP).set();
      return;
    }
    boolean unfinished = names.stream().allMatch(name -> name.endsWith(".sst"));
    throw new InvalidArgumentException(directory + " is not empty; give a new directory for the backup"
        + (unfinished
            ? ", or delete this one if a backup to it was interrupted: it has tables, but no " + DESCRIPTOR
            : ""));
  }

  private static List<String> contentWithoutMark(Vfs vfs, String directory) {
    return !vfs.exists(directory)
        ? List.of()
        : VfsFiles.listContent(vfs, directory).stream().filter(name -> !name.equals(Operation.BACKUP.fileName()))
            .toList();
  }

  private static void unmarkIfEmpty(Vfs vfs, String directory, RuntimeException failure) {
    try {
      if (contentWithoutMark(vfs, directory).isEmpty()) new UnfinishedMark(vfs, directory, Operation.BACKUP).clear();
    } catch (VfsException e) {
      failure.addSuppressed(e);
    }
  }

  /**
   * Completes a backup by writing its descriptor, and syncs its directory. Blocks.
   *
   * @param vfs the file system
   * @param directory the directory, which contains the synced tables
   * @param from the first version (inclusive)
   * @param to the end of the versions (exclusive)
   * @param files names of the tables in key order
   * @return the descriptor
   */
  public static Backup complete(Vfs vfs, String directory, long from, long to, List<String> files) {
    return complete(vfs, directory, from, to, files, false);
  }

  /**
   * Like {@link #complete(Vfs, String, long, long, List)}, for any kind of backup.
   *
   * @param vfs the file system
   * @param directory the directory, which contains the synced tables
   * @param from the first version (inclusive)
   * @param to the end of the versions (exclusive)
   * @param files names of the tables in key order
   * @param everyVersion true if the tables have every version since {@code from}
   * @return the descriptor
   */
  public static Backup complete(Vfs vfs, String directory, long from, long to, List<String> files,
      boolean everyVersion) {
    try {
      vfs.syncDirectory(directory);
      var tables = new ArrayList<Table>();
      for (String name : files) {
        tables.add(new Table(name, VfsFiles.size(vfs, directory + "/" + name)));
      }
      var backup = new Backup(from, to, List.copyOf(tables), everyVersion);
      new UnfinishedMark(vfs, directory, Operation.BACKUP).replaceBy(DESCRIPTOR, backup.encode());
      vfs.syncDirectory(VfsFiles.parent(directory));
      return backup;
    } catch (VfsException e) {
      delete(vfs, directory, files, e);
      unmarkIfEmpty(vfs, directory, e);
      throw e;
    }
  }

  /**
   * Writes a backup without tables, which says that nothing has changed. It replaces an earlier one of this kind
   * atomically. Blocks.
   *
   * @param vfs the file system
   * @param directory the directory, which is created if it is missing
   * @param from the first version (inclusive)
   * @param to the end of the versions (exclusive)
   */
  public static void writeEmpty(Vfs vfs, String directory, long from, long to) {
    vfs.createDirectories(directory);
    String next = directory + "/" + DESCRIPTOR + ".new";
    if (vfs.exists(next)) vfs.delete(next);
    VfsFiles.create(vfs, next, new Backup(from, to, List.of(), true).encode());
    vfs.rename(next, directory + "/" + DESCRIPTOR);
    vfs.syncDirectory(directory);
    vfs.syncDirectory(VfsFiles.parent(directory));
  }

  /** Deletes a backup that cannot be completed, so that it keeps no space and the next one can use the directory. */
  private static void delete(Vfs vfs, String directory, List<String> files, VfsException failure) {
    try {
      if (vfs.exists(directory + "/" + DESCRIPTOR)) vfs.delete(directory + "/" + DESCRIPTOR);
      for (String name : files) vfs.delete(directory + "/" + name);
    } catch (VfsException e) {
      failure.addSuppressed(e);
    }
  }

  byte[] encode() {
    var text = new StringBuilder("NoKV backup " + (everyVersion ? VERSION : 1) + " from=" + from + " to=" + to + "\n");
    for (Table table : tables) text.append(table.name).append(' ').append(table.bytes).append('\n');
    return (text + "crc32c=" + crc(text.toString()) + "\n").getBytes(StandardCharsets.US_ASCII);
  }

  private static String crc(String text) {
    var crc = new CRC32C();
    crc.update(text.getBytes(StandardCharsets.US_ASCII));
    return String.format(Locale.ROOT, "%08x", crc.getValue());
  }

  /**
   * Reads and verifies the descriptor of a backup. Does not read the tables.
   *
   * @param vfs the file system of the backup
   * @param directory the directory of the backup
   * @return the descriptor
   * @throws InvalidArgumentException if the directory has no descriptor
   * @throws CorruptException if the descriptor is damaged
   * @throws TooNewException if the descriptor has a newer format version
   * @throws TooOldException if the descriptor has an unsupported old format version
   */
  public static Backup read(Vfs vfs, String directory) {
    String path = directory + "/" + DESCRIPTOR;
    if (!vfs.exists(path)) {
      String remedy = directory.contains("://") ? "repeat it" : "delete the directory and back up again";
      throw new InvalidArgumentException(directory + " holds no complete backup: it has no " + DESCRIPTOR
          + ", which is written last. " + (vfs.exists(directory + "/" + Operation.BACKUP.fileName())
              ? "Unless `backup` is still running, " + remedy
              : "If it has several backups, name each one"));
    }
    byte[] bytes = VfsFiles.read(vfs, path, MAX_BYTES);
    if (bytes.length == 0) throw new CorruptException(path + " is empty: its backup was interrupted");
    String text = new String(bytes, StandardCharsets.US_ASCII);
    int checksum = text.lastIndexOf("crc32c=");
    if (checksum < 0 && !Pattern.compile(HEADER).matcher(text).lookingAt()) {
      throw new CorruptException(path + " is not readable as a descriptor. If the store had another file system, set "
          + "plugins.vfs and its options as for `serve` (--config FILE). Otherwise the file is damaged");
    }
    if (checksum < 0 || !text.substring(checksum).equals("crc32c=" + crc(text.substring(0, checksum)) + "\n"))
      throw new CorruptException(path + " is damaged: checksum mismatch");
    String[] lines = text.substring(0, checksum).split("\n");
    Matcher first = Pattern.compile(HEADER).matcher(lines[0]);
    if (!first.matches()) throw new CorruptException(path + " is damaged: invalid first line");
    int version = Integer.parseInt(first.group(1));
    if (version > VERSION)
      throw new TooNewException(path + " has version " + version + "; this build reads up to " + VERSION
          + ": use a newer build");
    if (version < 1) throw new TooOldException(path + " has version " + version + "; this build reads from 1");
    var tables = new ArrayList<Table>();
    for (int i = 1; i < lines.length; i++) {
      Matcher table = Pattern.compile(TABLE_LINE).matcher(lines[i]);
      if (!table.matches()) throw new CorruptException(path + " is damaged: invalid table line: " + lines[i]);
      tables.add(new Table(table.group(1), Long.parseLong(table.group(2))));
    }
    return new Backup(Long.parseLong(first.group(2)), Long.parseLong(first.group(3)),
        withFileNames(vfs, directory, tables), version == VERSION);
  }

  /**
   * Replaces names with question marks by those of the files. Earlier releases wrote names in the digits of the locale,
   * and ASCII has a question mark for each of them. The numbers ascend with the keys, and the sizes are known.
   */
  private static List<Table> withFileNames(Vfs vfs, String directory, List<Table> tables) {
    if (tables.stream().noneMatch(table -> table.name.startsWith("?"))) return List.copyOf(tables);
    var files = new ArrayList<Table>();
    for (String name : vfs.list(directory)) {
      if (name.codePoints().noneMatch(each -> each > '9' && Character.isDigit(each))) continue;
      files.add(new Table(name, VfsFiles.size(vfs, directory + "/" + name)));
    }
    var named = new ArrayList<Table>();
    for (Table table : tables) {
      Table found = files.stream().filter(file -> file.bytes == table.bytes).findFirst().orElse(table);
      files.remove(found);
      named.add(found);
    }
    return List.copyOf(named);
  }

  /**
   * Returns the paths of the tables. Verifies that each file exists and has the listed size, but does not read it.
   *
   * @param vfs the file system of the backup
   * @param directory the directory of the backup
   * @return the paths in key order
   * @throws CorruptException if a file is missing or has another size
   */
  public List<String> paths(Vfs vfs, String directory) {
    var paths = new ArrayList<String>();
    for (Table table : tables) {
      String path = directory + "/" + table.name;
      long size;
      try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
        size = file.size();
      } catch (VfsException e) {
        throw e.kind() == VfsException.Cause.NOT_FOUND
            ? new CorruptException(path + " is missing, but " + DESCRIPTOR + " lists it" + REMEDY, e)
            : e;
      }
      if (size != table.bytes)
        throw new CorruptException(
            path + " has " + size + " bytes, but " + DESCRIPTOR + " lists " + table.bytes + REMEDY);
      paths.add(path);
    }
    return paths;
  }

  /**
   * Like {@link #paths}, and also compares the versions of the tables with those of the backup. This finds a table of a
   * later backup, and one of an earlier backup in an incremental one. Reads no data blocks. Preview.
   *
   * @param vfs the file system of the backup
   * @param directory the directory of the backup
   * @param engine reads the tables
   * @return the paths in key order
   * @throws CorruptException if a file is missing, has another size, or is of another backup
   */
  public List<String> ownPaths(Vfs vfs, String directory, StorageEngineProvider engine) {
    List<String> paths = paths(vfs, directory);
    long greatest = -1;
    for (String path : paths) {
      OptionalLong known = engine.maxVersion(vfs, path);
      if (known.isEmpty()) return paths;
      long version = known.getAsLong();
      if (version < from || version >= to) {
        throw new CorruptException(path + " is of another backup: it ends with version " + version + ", but "
            + DESCRIPTOR + " lists the versions from " + from + " to " + (to - 1) + REMEDY);
      }
      greatest = Math.max(greatest, version);
    }
    // Only an embedded store writes such a full backup, and it ends with its greatest version.
    if (from == 0 && everyVersion && !paths.isEmpty() && greatest != to - 1) {
      throw new CorruptException(directory + " has a table of another backup: none has version " + (to - 1)
          + ", with which " + DESCRIPTOR + " ends" + REMEDY);
    }
    return paths;
  }

  /**
   * Adds a backup to an engine that is empty, or that was restored from the previous backups of the chain and not
   * written to since. Nothing else may use the engine until the stage completes. On failure, nothing is added. If the
   * process ends during the restore, restart it with an empty directory.
   *
   * @param engine the target
   * @param directory the directory of the backup, in the engine's file system
   * @param progress called now and then with the number of bytes ingested so far
   * @return completes with the descriptor when the data is durable
   * @throws InvalidArgumentException if the engine was written to, or the backup does not continue its chain
   * @throws CorruptException if the backup is incomplete or damaged
   */
  public static CompletionStage<Backup> restore(StorageEngine engine, String directory, LongConsumer progress) {
    Backup backup = read(engine.vfs(), directory);
    requireSuccessor(engine, backup, directory);
    List<String> paths = backup.paths(engine.vfs(), directory);
    CompletionStage<Void> taken = paths.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : engine.ingest(paths, progress);
    return taken.thenCompose(done -> complete(engine, backup.to)).thenApply(done -> backup);
  }

  /**
   * Returns where the backups end from which a store was restored.
   *
   * @param engine the store's engine
   * @return the version (exclusive); 0 = the store was not restored
   */
  public static long restoredTo(StorageEngine engine) {
    byte[] stored = engine.metadata(RESTORED_TO);
    return stored == null ? 0 : ByteBuffer.wrap(stored).getLong();
  }

  /** Empties a store whose only write is the format level of a new server, so that it takes a backup and its level. */
  static void eraseUnusedLevel(StorageEngine engine) {
    Entry level = engine.getEntry(ColumnFamily.STANDBY.id(), StandbyRecord.key(), Timestamp.MAX);
    if (level == null || level.version() != engine.maxVersion() || FormatLevel.hasStandbyRecord(level.value())) return;
    Stages.await(engine.flush());
    if (engine.flushedSequence() != 1 || restoredTo(engine) != 0) return;
    Stages.await(engine.putMetadata(ERASED_VERSION, ByteBuffer.allocate(Long.BYTES).putLong(level.version()).array()));
    Stages.await(engine.erase(ColumnFamily.STANDBY.id(), KeyRange.ALL));
  }

  /** Returns the version that {@link #eraseUnusedLevel} has removed, which the engine still counts; 0 = none. */
  static long erasedVersion(StorageEngine engine) {
    byte[] stored = engine.metadata(ERASED_VERSION);
    return stored == null ? 0 : ByteBuffer.wrap(stored).getLong();
  }

  /** Fails unless the engine ends where a backup begins. */
  static void requireSuccessor(StorageEngine engine, Backup backup, String directory) {
    long end = restoredTo(engine);
    if (engine.maxVersion() >= Math.max(1, end) && engine.maxVersion() != erasedVersion(engine))
      throw new InvalidArgumentException("the store was written to after the restore; restore into an empty directory");
    // A backup without tables may have been extended since the store was restored from it.
    if (backup.from != end && !(backup.tables.isEmpty() && backup.from < end && end <= backup.to)) {
      throw new InvalidArgumentException(directory + " begins at version " + backup.from + ", but the store ends at "
          + end + "; restore the full backup and then each incremental one in order, into an empty directory");
    }
  }

  /** Completes a restore that ends before a version. */
  static CompletionStage<Void> complete(StorageEngine engine, long end) {
    byte[] restoredTo = ByteBuffer.allocate(Long.BYTES).putLong(end).array();
    return detach(engine, end).thenCompose(done -> engine.putMetadata(RESTORED_TO, restoredTo));
  }

  /**
   * Ends the feeds of the backup. Their readers may have processed changes that were lost, so they must begin anew.
   * Ends the role as a standby or as the replica of a Redis. The records keep their versions, since the store must not
   * seem to have been written to.
   */
  private static CompletionStage<?> detach(StorageEngine engine, long oldest) {
    var records = new EngineBatch();
    for (int family : List.of(ColumnFamily.FEED.id(), ColumnFamily.STANDBY.id())) {
      try (EngineCursor own = engine.scan(family, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
        while (own.next()) {
          byte[] restored = RestoredRecords.value(family, own.key(), own.value(), oldest);
          if (!Arrays.equals(restored, own.value())) records.put(family, own.key(), own.version(), 0, 0, restored);
        }
      }
    }
    int family = ColumnFamily.REDIS_SYSTEM.id();
    if (engine.getEntry(family, RestoredRecords.replicaKey(), Timestamp.MAX) instanceof Entry replica) {
      records.put(family, replica.key(), replica.version(), 0, 0,
          RestoredRecords.redisValue(replica.key(), replica.value()));
    }
    return records.entries().isEmpty() ? CompletableFuture.completedFuture(null) : engine.writeAsync(records);
  }
}
