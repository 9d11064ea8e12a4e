package nokv.spi;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * File system interface with the operations that a storage engine needs. Paths are absolute or relative to the working
 * directory, with {@code /} between names. Thread-safe. All failures are {@link VfsException}s. An interrupt neither
 * fails an operation nor closes a file. A plain {@code FileChannel} breaks this rule.
 *
 * <p>Implementers: a power loss may destroy unsynced changes in any part and any order: bytes until
 * {@link VfsFile#sync}, directory entries (creation, rename, deletion) until {@link #syncDirectory} of their directory.
 * Callers rely on no other guarantee. No crash and no failure may damage synced bytes next to a write. Callers
 * overwrite bytes and recycle files, so a cipher whose key stream depends only on file and position is unsafe.
 */
public interface Vfs extends AutoCloseable {
  /** Access mode of an open file. */
  enum Mode {
    /** Existing file, read only. */
    READ,
    /** New file, read and write. Fails with {@link VfsException.Cause#EXISTS} if the file exists. */
    CREATE,
    /** Existing file, read and write. */
    READ_WRITE
  }

  /**
   * Opens or creates a file.
   *
   * @param path the file
   * @param mode the access mode
   * @return the open file; close it
   * @throws VfsException with {@link VfsException.Cause#NOT_FOUND} if the file or, for a new file, its directory is
   *     missing
   */
  VfsFile open(String path, Mode mode);

  /**
   * Returns true if a file or directory exists.
   *
   * @param path the file or directory
   * @return true if it exists
   */
  boolean exists(String path);

  /**
   * Returns the names in a directory, without {@code .} and {@code ..}.
   *
   * @param directory the directory
   * @return the sorted names
   * @throws VfsException with {@link VfsException.Cause#NOT_FOUND} if the directory is missing
   */
  List<String> list(String directory);

  /**
   * Creates a directory and its missing parents. Has no effect if the directory exists. Does not sync the new entries.
   *
   * @param directory the directory
   * @throws VfsException with {@link VfsException.Cause#EXISTS} if the path is a file
   */
  void createDirectories(String directory);

  /**
   * Deletes a file or an empty directory.
   *
   * @param path the file or directory
   * @throws VfsException with {@link VfsException.Cause#NOT_FOUND} if it does not exist
   */
  void delete(String path);

  /**
   * Renames a file atomically and replaces an existing target. After a crash, {@code to} is either the old or the new
   * file, complete. The change is durable after {@link #syncDirectory}.
   *
   * @param from the file
   * @param to the new path
   * @throws VfsException with {@link VfsException.Cause#NOT_FOUND} if {@code from} does not exist
   */
  void rename(String from, String to);

  /**
   * Creates a hard link on the same file system.
   *
   * @param existing the file
   * @param link the additional path
   * @throws VfsException with {@link VfsException.Cause#EXISTS} if {@code link} exists
   */
  void link(String existing, String link);

  /**
   * Makes all creations, renames and deletions in a directory durable. A failure is final: do not retry for the same
   * change.
   *
   * @param directory the directory
   * @throws VfsException if the device did not confirm
   */
  void syncDirectory(String directory);

  /**
   * Acquires an exclusive lock and creates its file if necessary. The lock is released when it is closed or the process
   * ends.
   *
   * @param path the lock file
   * @return releases the lock when closed
   * @throws VfsException with {@link VfsException.Cause#LOCKED} if the lock is held, by this or another process
   */
  AutoCloseable lock(String path);

  /**
   * Acquires a lock that excludes the holder of {@link #lock}, for a process that only reads. Needs no write
   * permission: if the lock file neither exists nor can be created, no process can have locked it.
   *
   * @param path the lock file
   * @return releases the lock when closed
   * @throws VfsException with {@link VfsException.Cause#LOCKED} if the lock is held, by this or another process
   */
  default AutoCloseable lockForReading(String path) {
    return lock(path);
  }

  /**
   * Returns the available disk space, as far as it is known.
   *
   * @param path a file or directory on the disk
   * @return bytes
   */
  long freeBytes(String path);

  /**
   * Returns when a file was created. A store compares it with the time that it has recorded, to notice that it runs on
   * a copy of its directory. So writes, renames and restarts must not change it. Preview.
   *
   * @param path the file
   * @return nanoseconds since 1970; 0 = unknown
   */
  default long creationNanos(String path) {
    return 0;
  }

  /**
   * Returns the file system beneath the encryption, for files that other programs read. It has the same paths, and is
   * closed with this one. Preview.
   *
   * @return null if this file system does not encrypt
   */
  default @Nullable Vfs unencrypted() {
    return null;
  }

  /**
   * Returns another file system within this one's encryption, for copies of its files, such as backups. Preview.
   *
   * @param stored has the files as {@link #unencrypted} has them
   * @return {@code stored} if this file system does not encrypt
   */
  default Vfs encrypting(Vfs stored) {
    return stored;
  }

  /** Releases the file system's resources. Close all files before. */
  @Override
  void close();
}
