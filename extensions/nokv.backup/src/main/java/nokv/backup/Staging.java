package nokv.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Function;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.NoKVException;
import nokv.runtime.backup.Backup;
import nokv.runtime.output.OutputPath;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/**
 * The local directory in which a backup waits for its {@link Upload}; one for each location. It outlives the process,
 * so an interrupted upload can continue with the same bytes. The file {@code PLAN} says what the backup is for:
 * <pre>
 *  0         8         16                              48
 *  +---------+---------+-------------------------------+
 *  | used at | made at | SHA-256(format, made at, use) |
 *  +---------+---------+-------------------------------+
 * </pre>
 * Big-endian milliseconds since 1970. Not thread-safe.
 */
final class Staging implements AutoCloseable {
  /** After this time without progress, an upload is given up: its state is too old, and it keeps space. */
  private static final Duration MAX_PAUSE = Duration.ofDays(1);
  private static final String FORMAT = "NoKV staging 1";
  private static final int MADE_OFFSET = 8;
  private static final int HASH_OFFSET = 16;
  private static final int PLAN_BYTES = 48;
  private static final String PLAN = "/PLAN";
  private static final String LOCK = "/LOCK";
  private static final String NEW = "/new";
  private static final String READY = "/ready";
  private static final int NAME_BYTES = 8;

  private final BackupFiles files;
  /** Beneath the encryption, so that a process with another key can see that a backup was given up. */
  private final Vfs local;
  private final Environment environment;
  private final String directory;
  private final AutoCloseable lock;

  /** Locks the directory of a location, and deletes the backups for others that were given up. */
  Staging(BackupFiles files, String location) {
    this.files = files;
    local = files.local();
    environment = files.node.environment();
    Options options = files.node.config().options(new BackupProvider());
    String parent = options.has(BackupProvider.STAGING) ? options.text(BackupProvider.STAGING) : "";
    parent = parent.isEmpty() ? defaultParent() : HomeDirectory.expand(parent);
    OutputPath.requireOutsideStores(local, parent);
    directory = parent + "/" + nameOf(location.getBytes(UTF_8));
    local.createDirectories(parent);
    for (String name : local.list(parent)) {
      if (name.matches("[0-9a-f]{16}")) deleteIfGivenUp(parent + "/" + name);
    }
    try {
      local.createDirectories(directory);
      lock = local.lock(directory + LOCK);
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.LOCKED) throw e;
      throw new NoKVException("another backup on this machine writes to " + location + " already");
    }
  }

  /** Returns a directory that only this user can read. The usual one for temporary files is often in memory. */
  private static String defaultParent() {
    Path shared = Path.of("/var/tmp");
    if (!Files.isWritable(shared)) shared = Path.of(System.getProperty("java.io.tmpdir", "."));
    try {
      Path probe = Files.createTempFile(shared, "nokv", null);
      UserPrincipal user = Files.getOwner(probe);
      Files.delete(probe);
      Path own = shared.resolve("nokv-staging-" + user.getName().replaceAll("\\W", "_"));
      try {
        Files.createDirectory(own, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      } catch (FileAlreadyExistsException e) {
        if (!Files.getOwner(own, LinkOption.NOFOLLOW_LINKS).equals(user)) {
          throw new IOException(own + " belongs to another user", e);
        }
      }
      return own.toString().replace('\\', '/');
    } catch (IOException | UnsupportedOperationException e) {
      throw new ConfigException("cannot keep a backup in " + shared + " until it is uploaded; set "
          + "backup_upload.staging_directory", e);
    }
  }

  /** Returns 16 hex digits that stand for some bytes. */
  static String nameOf(byte[] bytes) {
    return HexFormat.of().formatHex(sha256(bytes), 0, NAME_BYTES);
  }

  private static byte[] sha256(byte[] bytes) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(bytes);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  private void deleteIfGivenUp(String other) {
    try {
      if (!local.exists(other + PLAN) || isRecent(readPlan(other))) return;
      try (AutoCloseable _ = local.lock(other + LOCK)) {
        VfsFiles.deleteTree(local, other);
      }
    } catch (Exception _) {
      // It is in use, or of another user. Otherwise the next backup tries again.
    }
  }

  private ByteBuffer readPlan(String of) {
    var plan = new byte[PLAN_BYTES];
    try (VfsFile file = local.open(of + PLAN, Vfs.Mode.READ)) {
      file.read(0, MemorySegment.ofArray(plan));
    }
    return ByteBuffer.wrap(plan);
  }

  private boolean isRecent(ByteBuffer plan) {
    return Math.abs(environment.clock().millis() - plan.getLong(0)) < MAX_PAUSE.toMillis();
  }

  private byte[] hash(long madeMillis, String use) {
    return sha256((FORMAT + "\n" + madeMillis + "\n" + (files.unencrypted() != null) + "\n" + use).getBytes(UTF_8));
  }

  /** Returns the directory of the complete backup. */
  String ready() {
    return directory + READY;
  }

  /** Returns the time since 1970 at which the backup was begun. */
  long madeMillis() {
    return readPlan(directory).getLong(MADE_OFFSET);
  }

  /**
   * Returns true if an interrupted upload has left a complete backup.
   *
   * @param use names the store, the target and the previous backup
   */
  boolean has(String use) {
    if (!local.exists(directory + PLAN) || !local.exists(ready() + "/" + Backup.DESCRIPTOR)) return false;
    ByteBuffer plan = readPlan(directory);
    byte[] hash = hash(plan.getLong(MADE_OFFSET), use);
    if (!isRecent(plan) || !Arrays.equals(plan.array(), HASH_OFFSET, PLAN_BYTES, hash, 0, hash.length)) return false;
    try {
      Backup.read(files, ready()).paths(files, ready());
      return true;
    } catch (CorruptException | ConfigException e) {
      return false; // It is damaged, or has another master key.
    }
  }

  /**
   * Returns true if the store proves that it has not changed since the staged backup.
   *
   * @param copyChanges writes the incremental backup that follows the staged one to a new directory
   */
  boolean isUpToDate(Function<String, Backup> copyChanges) {
    if (local.exists(directory + NEW)) VfsFiles.deleteTree(local, directory + NEW);
    try {
      return copyChanges.apply(directory + NEW).tables().isEmpty();
    } catch (NoKVException e) {
      return false; // For example, the store has dropped these versions. A lasting cause fails the new backup too.
    }
  }

  /**
   * Replaces the backup by a new one. Its tables get names that no other backup has, see {@link Upload}.
   *
   * @param copy writes a backup to a new directory
   */
  void fill(String use, Function<String, Backup> copy) {
    clear();
    try {
      long now = environment.clock().millis();
      ByteBuffer plan = ByteBuffer.allocate(PLAN_BYTES).putLong(now).putLong(now).put(hash(now, use));
      VfsFiles.create(local, directory + PLAN, plan.array());
      local.syncDirectory(directory);
      Backup backup = copy.apply(directory + NEW);
      String id = HexFormat.of().toHexDigits(environment.random().getAsLong());
      var names = new ArrayList<String>();
      local.createDirectories(ready());
      for (Backup.Table table : backup.tables()) {
        names.add(id + "." + table.name());
        local.rename(directory + NEW + "/" + table.name(), ready() + "/" + names.getLast());
      }
      Backup.complete(files, ready(), backup.from(), backup.to(), names, backup.everyVersion());
      touch();
    } catch (RuntimeException e) {
      try {
        clear();
      } catch (VfsException again) {
        e.addSuppressed(again);
      }
      Throwable cause = e instanceof DiskFullException ? e.getCause() : e;
      if (!(cause instanceof VfsException failure) || failure.kind() != VfsException.Cause.NO_SPACE) throw e;
      throw new VfsException(failure.kind(), directory + " has no room for the backup until it is uploaded; set "
          + "backup_upload.staging_directory to a larger disk", e);
    }
  }

  /** Notes that the upload makes progress. */
  void touch() {
    try (VfsFile file = local.open(directory + PLAN, Vfs.Mode.READ_WRITE)) {
      file.write(0,
          MemorySegment.ofArray(ByteBuffer.allocate(Long.BYTES).putLong(environment.clock().millis()).array()));
    }
  }

  /** Deletes the backup. The plan goes last, so that what an interruption leaves is deleted a day later. */
  void clear() {
    for (String part : List.of(READY, NEW)) {
      if (local.exists(directory + part)) VfsFiles.deleteTree(local, directory + part);
    }
    if (local.exists(directory + PLAN)) local.delete(directory + PLAN);
    // A cleaner of temporary files may have removed it.
    local.createDirectories(directory);
  }

  /** Releases the directory, and deletes it unless a backup waits there. */
  @Override
  public void close() {
    try (lock) {
      if (!local.exists(directory + PLAN)) VfsFiles.deleteTree(local, directory);
    } catch (Exception _) {
      // Only an empty directory is left.
    }
  }
}
