package nokv.vfs;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/*
 * How a store keeps to its directory
 *
 * A store names its files by path, but its lock protects only the directory that the path meant when the store opened.
 * If the path comes to mean another store, flushes would overwrite that store's files, and compactions delete them.
 *
 * So while a lock is held, each path in or below its directory is resolved against the real path of that directory: a
 * switched symbolic link has no effect. The real path itself can be renamed. Before each operation, the directory's
 * identity (device and inode) is therefore compared with the locked one, and the operation fails if they differ. The
 * open lock file keeps the inode from being used again. Reads and writes of open files need no check.
 *
 * Java cannot create directories, links or asynchronous channels relative to a descriptor. So the check and the
 * operation are two system calls, and an exchange of two directories between them is noticed one operation late.
 */

/** The directories in which a file system holds locks. Thread-safe. */
final class LockedDirectories {
  private static final Path CURRENT = Path.of("");

  private final Map<Path, Locked> byName = new ConcurrentHashMap<>();

  /** @param identity null if the file system has none */
  private record Locked(Path name, Path real, @Nullable Object identity, int locks) {
    Locked plus(int change) {
      assert locks + change > 0 : "a directory without locks is removed";
      return new Locked(name, real, identity, locks + change);
    }

    /** The name still leads to a moved directory if its link was adjusted, or the working directory moved with it. */
    Path find() throws IOException {
      if (isAt(real)) return real;
      if (isAt(name)) return name;
      if (!Files.exists(real) && !Files.exists(name)) throw new NoSuchFileException(name.toString());
      throw new FileSystemException(name.toString(), null, real + " was moved or replaced while it was open, and "
          + "another directory has its name; close the store, and open it where it is now");
    }

    private boolean isAt(Path path) throws IOException {
      try {
        return Objects.equals(identity, identityOf(path));
      } catch (NoSuchFileException e) {
        return false;
      }
    }
  }

  /**
   * Keeps to the directory of a lock file from now on.
   *
   * @param lockFile the lock file as the caller names it
   * @param real the real path of its directory
   */
  synchronized void add(Path lockFile, Path real) throws IOException {
    Path name = parent(lockFile);
    Locked known = byName.get(name);
    byName.put(name, known == null ? new Locked(name, real, identityOf(real), 1) : known.plus(1));
  }

  /** Undoes one call of {@link #add}. */
  synchronized void remove(Path lockFile) {
    Locked last = Objects.requireNonNull(byName.get(parent(lockFile)));
    if (last.locks == 1) byName.remove(last.name);
    else byName.put(last.name, last.plus(-1));
  }

  /**
   * Returns the path by which to reach a directory.
   *
   * @throws IOException if it is in a locked directory that has been moved
   */
  Path directory(Path directory) throws IOException {
    Locked locked = around(directory);
    if (locked == null) return directory;
    int depth = locked.name.equals(CURRENT) ? 0 : locked.name.getNameCount();
    return directory.equals(locked.name)
        ? locked.find()
        : locked.find().resolve(directory.subpath(depth, directory.getNameCount()));
  }

  /** Like {@link #directory}, for an entry of a directory. If the entry is a symbolic link, it is not followed. */
  Path entry(String entry) throws IOException {
    Path path = Path.of(entry);
    Path name = path.getFileName();
    return name == null ? path : directory(parent(path)).resolve(name);
  }

  private @Nullable Locked around(Path directory) {
    for (Path each = directory; each != null; each = each.getParent()) {
      if (byName.get(each) instanceof Locked locked) return locked;
    }
    return directory.isAbsolute() ? null : byName.get(CURRENT);
  }

  private static Path parent(Path path) {
    return Objects.requireNonNullElse(path.getParent(), CURRENT);
  }

  private static @Nullable Object identityOf(Path directory) throws IOException {
    return Files.readAttributes(directory, BasicFileAttributes.class).fileKey();
  }
}
