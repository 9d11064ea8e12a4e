package nokv.vfs;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.InvalidArgumentException;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/**
 * File system of the operating system. An interrupt neither fails an operation nor closes a file; the thread stays
 * interrupted. While a lock is held, the path of its directory cannot come to mean another directory. New files and
 * directories are for their owner only. Thread-safe.
 */
public final class OsVfs implements Vfs {
  private final Executor syncExecutor;
  private final boolean probesPageCache;
  private final LockedDirectories directories = new LockedDirectories();

  /** Creates a file system that runs syncs on the calling thread. */
  public OsVfs() {
    this(Runnable::run);
  }

  /**
   * Creates a file system that delegates the syncs of virtual threads.
   *
   * @param syncs runs syncs requested by virtual threads, see {@link nokv.spi.Environment#syncs}
   */
  public OsVfs(Executor syncs) {
    this(syncs, true);
  }

  OsVfs(Executor syncs, boolean probesPageCache) {
    this.syncExecutor = syncs;
    this.probesPageCache = probesPageCache;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    return OsFile.open(path, directories, mode, syncExecutor, probesPageCache);
  }

  /**
   * Syncs a file or directory. An interrupt cannot hide the outcome of an asynchronous channel's force (see
   * {@link OsFile}). Unlike a file channel's, it blocks the carrier of a virtual thread, so a virtual thread delegates
   * it and parks.
   */
  static void sync(AsynchronousFileChannel channel, boolean metadata, Executor syncs) throws IOException {
    if (!Thread.currentThread().isVirtual()) {
      channel.force(metadata);
      return;
    }
    var done = new CompletableFuture<@Nullable IOException>();
    syncs.execute(() -> {
      try {
        channel.force(metadata);
        done.complete(null);
      } catch (IOException e) {
        done.complete(e);
      } catch (Throwable e) {
        done.completeExceptionally(e);
      }
    });
    IOException failure = done.join();
    if (failure != null) throw failure;
  }

  @Override
  public boolean exists(String path) {
    try {
      return Files.exists(directories.directory(Path.of(path)));
    } catch (NoSuchFileException e) {
      return false;
    } catch (IOException e) {
      throw exception("find", path, e);
    }
  }

  @Override
  public List<String> list(String directory) {
    var names = new ArrayList<String>();
    try (var entries = Files.newDirectoryStream(resolve(directory))) {
      for (Path entry : entries) names.add(entry.getFileName().toString());
    } catch (IOException | java.nio.file.DirectoryIteratorException e) {
      throw exception("list", directory, e);
    }
    names.sort(null);
    return names;
  }

  @Override
  public void createDirectories(String directory) {
    // It would pass for the working directory, but with "/name" appended its files would go to the root.
    if (directory.isEmpty()) {
      throw new InvalidArgumentException("the name of the directory is empty; for the current one, give .");
    }
    try {
      OwnerOnly.createDirectories(resolve(directory));
    } catch (FileAlreadyExistsException e) {
      String obstacle = Files.isSymbolicLink(Path.of(e.getFile())) ? "a link to no directory" : "a file";
      throw new VfsException(VfsException.Cause.EXISTS,
          "cannot create directory " + directory + ": " + e.getFile() + " is " + obstacle, e);
    } catch (IOException e) {
      throw exception("create directory", directory, e);
    }
  }

  @Override
  public void delete(String path) {
    try {
      Files.delete(directories.entry(path));
    } catch (IOException e) {
      throw exception("delete", path, e);
    }
  }

  @Override
  public void rename(String from, String to) {
    try {
      Files.move(directories.entry(from), directories.entry(to), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw exception("rename to " + to, from, e);
    }
  }

  @Override
  public void link(String existing, String link) {
    try {
      Files.createLink(directories.entry(link), directories.entry(existing));
    } catch (IOException e) {
      throw exception("link as " + link, existing, e);
    }
  }

  @Override
  public void syncDirectory(String directory) {
    try (
        var channel = AsynchronousFileChannel.open(
            resolve(directory), Set.of(StandardOpenOption.READ), OsFile.SAME_THREAD_EXECUTOR)) {
      sync(channel, true, syncExecutor);
    } catch (IOException e) {
      throw exception("sync directory", directory, e);
    }
  }

  @Override
  public AutoCloseable lock(String path) {
    AutoCloseable lock = lock(path, false);
    OwnerOnly.restrictOldDirectory(Path.of(path).toAbsolutePath());
    return lock;
  }

  /** Where this process may not write, a shared lock on the existing file still conflicts with a running node's. */
  @Override
  public AutoCloseable lockForReading(String path) {
    Path file = Path.of(path).toAbsolutePath();
    if (Files.exists(file)) return lock(path, !Files.isWritable(file));
    Path directory = file.getParent();
    return directory == null || Files.isWritable(directory) ? lock(path, false) : () -> {};
  }

  private AutoCloseable lock(String path, boolean shared) {
    boolean interrupted = Thread.interrupted();
    try {
      Path absolute = directories.entry(path).toAbsolutePath();
      Path parent = absolute.getParent();
      if (parent == null) return OsLock.acquire(absolute, shared, path);
      Path real = parent.toRealPath();
      directories.add(Path.of(path), real);
      try {
        OsLock lock = OsLock.acquire(real.resolve(absolute.getFileName()), shared, path);
        var held = new AtomicBoolean(true);
        return () -> {
          try (lock) {
            if (held.getAndSet(false)) directories.remove(Path.of(path));
          }
        };
      } catch (IOException | RuntimeException e) {
        directories.remove(Path.of(path));
        throw e;
      }
    } catch (IOException e) {
      throw exception("lock", path, e);
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }

  @Override
  public long freeBytes(String path) {
    try {
      Path directory = resolve(path);
      // Finding a file store reads the table of mounts. It is needed only to tell a full disk from a failure.
      long free = directory.toFile().getUsableSpace();
      return free > 0 ? free : Files.getFileStore(directory).getUsableSpace();
    } catch (IOException e) {
      throw exception("get the free space of", path, e);
    }
  }

  @Override
  public long creationNanos(String path) {
    return CreationTime.of(Path.of(path));
  }

  @Override
  public void close() {}

  private Path resolve(String directory) throws IOException {
    return directories.directory(Path.of(directory.isEmpty() ? "." : directory));
  }

  /** Returns the exception for a failed operation. Java provides the kernel's errno only as text. */
  static VfsException exception(String operation, String path, Exception e) {
    String reason = reason(e);
    VfsException.Cause kind = switch (e) {
      case NoSuchFileException _,FileNotFoundException _ -> VfsException.Cause.NOT_FOUND;
      case FileAlreadyExistsException _ -> VfsException.Cause.EXISTS;
      default -> OsErrorClassifier.classify(reason);
    };
    return new VfsException(kind, "cannot " + operation + " " + path + ": " + reason, e);
  }

  private static String reason(Exception e) {
    return switch (e) {
      case NoSuchFileException _,FileNotFoundException _ -> "no such file or directory";
      case FileAlreadyExistsException _ -> "it exists already";
      case DirectoryNotEmptyException _ -> "directory not empty";
      case NotDirectoryException _ -> "it is not a directory";
      case AccessDeniedException _ -> "permission denied";
      case FileSystemException f when f.getReason() != null -> f.getReason();
      case IOException io when io.getMessage() != null -> io.getMessage();
      default -> String.valueOf(e);
    };
  }
}
