package nokv.runtime.fence;

import static nokv.spi.VfsFiles.parent;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import nokv.api.ColumnFamily;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.api.Reader;
import nokv.runtime.output.OutputPath;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a directory from being used while an operation fills it, and after that was interrupted. The mark is a
 * file, such as {@code UNFINISHED-restore}. It is durable before the operation's first change, and deleted when the
 * last one is durable. Only the same operation may use a marked directory. Not thread-safe.
 *
 * <p>Preview.
 */
public final class UnfinishedMark {
  private static final String PREFIX = VfsFiles.UNFINISHED;
  private static final String LOCK = "LOCK";

  /** What fills a directory. */
  public enum Operation {
    /** Of backups. */
    RESTORE("delete the directory and restore again"),
    /** Of the data of a Redis. */
    IMPORT("repeat it with --skip or --replace. To use the keys that it has imported, run `import --accept`"),
    /** Of exported tables. */
    INGEST("repeat it. To do without the tables, of which the store has all or none, delete that file"),
    /** Of an embedded store to the first replica of a cluster. */
    PROMOTE("repeat it"),
    /** Of a cluster from one of its stores. */
    RECOVER("repeat it"),
    /** Of a damaged store. */
    REPAIR("repeat it"),
    /** The directory is a new checkpoint, or one that is being deleted. */
    CHECKPOINT("delete the directory and make another checkpoint"),
    /** The directory is the new backup. */
    BACKUP("delete the directory and back up again"),
    /** The directory has the exported tables. */
    EXPORT("delete the directory and export again"),
    /** Of the files of any directory to encrypted ones, or back. */
    CONVERT("run `encryption convert` again, or `encryption remove`");

    private final String remedy;

    Operation(String remedy) {
      this.remedy = remedy;
    }

    public String fileName() {
      return PREFIX + name().toLowerCase(Locale.ROOT);
    }
  }

  private final Vfs vfs;
  private final String directory;
  private final Operation operation;
  private final boolean inherited;
  /** True if the directory was incomplete before the operation's first change: marked, or without a store. */
  private boolean incomplete;
  private boolean set;
  /** True if the store in the directory was created for this run. */
  private boolean newStore;
  /** True if this run may have changed the directory. */
  private boolean changing;
  /** The directories that were created for the mark, the innermost first. */
  private final List<String> created = new ArrayList<>();

  /**
   * Prepares the mark of an operation. Changes nothing.
   *
   * @param vfs the file system
   * @param directory the directory, which need not exist
   * @param operation the operation
   * @throws NoKVException if the directory has the mark of another operation
   */
  public UnfinishedMark(Vfs vfs, String directory, Operation operation) {
    this.vfs = vfs;
    this.directory = directory;
    this.operation = operation;
    requireNoOther(vfs, directory, operation);
    inherited = vfs.exists(path());
    incomplete = inherited;
    set = inherited;
  }

  /**
   * Refuses a marked directory.
   *
   * @param vfs the file system
   * @param directory the directory, which need not exist
   * @throws NoKVException which says what was interrupted, and what to do
   */
  public static void requireNone(Vfs vfs, String directory) {
    requireNoOther(vfs, directory, null);
  }

  /**
   * Like {@link #requireNone}, but accepts the mark of one operation.
   *
   * @param vfs the file system
   * @param directory the directory, which need not exist
   * @param own the operation; null = none
   */
  public static void requireNoOther(Vfs vfs, String directory, @Nullable Operation own) {
    if (!vfs.exists(directory)) return;
    for (String name : vfs.list(directory)) {
      if (!isMark(name) || own != null && name.equals(own.fileName())) continue;
      String remedy = "repeat it with the release that began it";
      for (Operation known : Operation.values()) if (known.fileName().equals(name)) remedy = known.remedy;
      String message = directory + " is incomplete: `" + name.substring(PREFIX.length())
          + "` has not finished, as the file " + name + " shows. Unless it is still running, " + remedy;
      // A node that imports goes on serving, and commands turn to the process that has the lock.
      throw name.equals(Operation.IMPORT.fileName()) && isLocked(vfs, directory)
          ? new LockedException(message)
          : new NoKVException(message);
    }
  }

  private static boolean isLocked(Vfs vfs, String directory) {
    try (AutoCloseable _ = vfs.lockForReading(directory + "/" + LOCK)) {
      return false;
    } catch (Exception e) {
      return e instanceof VfsException failure && failure.kind() == VfsException.Cause.LOCKED;
    }
  }

  /**
   * Returns true if a file is a mark.
   *
   * @param name the name of the file
   * @return true for the mark of any operation
   */
  public static boolean isMark(String name) {
    return name.startsWith(PREFIX);
  }

  /**
   * Returns true if an earlier run of the operation has left the mark.
   *
   * @return true if this run repeats it
   */
  public boolean isInherited() {
    return inherited;
  }

  /**
   * Marks the directory durably, and creates it if it is missing. Has no effect if it is marked.
   *
   * @throws nokv.api.InvalidArgumentException if the directory lies among the files of a store
   */
  public void set() {
    changing = true;
    if (set) return;
    OutputPath.requireOutsideStores(vfs, directory);
    created.clear();
    for (String each = directory; !each.equals(parent(each)) && !vfs.exists(each); each = parent(each)) {
      created.add(each);
    }
    vfs.createDirectories(directory);
    try (VfsFile file = vfs.open(path(), Vfs.Mode.CREATE)) {
      set = true;
      file.sync();
    }
    vfs.syncDirectory(directory);
    for (String each : created) vfs.syncDirectory(parent(each));
  }

  /** Marks a directory without content, so that the empty store of an interrupted operation does not pass. */
  public void setIfEmpty() {
    if (!isEmpty(vfs, directory)) return;
    incomplete = true;
    set();
    changing = false;
  }

  static boolean isEmpty(Vfs vfs, String directory) {
    return !vfs.exists(directory) || List.of(LOCK).containsAll(VfsFiles.listContent(vfs, directory));
  }

  /** Call it if the store has no data while it is locked: another process may have filled it before. */
  public void confirmEmpty() {
    newStore = incomplete && !inherited;
  }

  /** Leaves the directory as it was before a run that has created a store and changed nothing. Close that first. */
  public void deleteUnusedStore() throws Exception {
    if (!newStore || changing) return;
    try (AutoCloseable _ = vfs.lock(directory + "/" + LOCK)) {
      if (!vfs.exists(path())) return; // Another run has finished since the store was closed.
      for (String name : VfsFiles.listContent(vfs, directory)) {
        if (!name.equals(LOCK) && !isMark(name)) VfsFiles.deleteFileOrTree(vfs, directory + "/" + name);
      }
      vfs.syncDirectory(directory);
      vfs.delete(directory + "/" + LOCK);
    }
    clear();
    for (String each : created) if (vfs.list(each).isEmpty()) vfs.delete(each);
  }

  /** Removes the mark durably. Call it when all changes are durable. */
  public void clear() {
    if (!set) return;
    vfs.delete(path());
    set = false;
    vfs.syncDirectory(directory);
  }

  /**
   * Turns the mark into the last file of the operation, atomically and durably: the directory has either the mark or
   * the whole file. Call it when all other changes are durable.
   */
  public void replaceBy(String name, byte[] content) {
    set();
    try (VfsFile file = vfs.open(path(), Vfs.Mode.READ_WRITE)) {
      file.truncate(0);
      file.write(0, MemorySegment.ofArray(content));
      file.sync();
    }
    vfs.rename(path(), directory + "/" + name);
    set = false;
    vfs.syncDirectory(directory);
  }

  /**
   * Removes the mark after a failure that has changed nothing, unless the directory was incomplete before. A store
   * that {@code Node.openFor} has created is deleted when the node closes.
   *
   * @param failure receives a failure of the removal as suppressed
   */
  public void cancel(RuntimeException failure) {
    changing = false;
    try {
      if (!incomplete) clear();
    } catch (VfsException e) {
      failure.addSuppressed(e);
    }
  }

  private String path() {
    return directory + "/" + operation.fileName();
  }

  /**
   * Returns the key in {@link ColumnFamily#STANDBY} that marks a cluster during a restore.
   *
   * @return a new array
   */
  public static byte[] clusterKey() {
    return new byte[] {5};
  }

  /**
   * Returns why a cluster must not be used.
   *
   * @param cluster a client of the cluster
   * @return what was interrupted, and what to do; null = the cluster has no mark
   */
  public static @Nullable String ofCluster(Reader cluster) {
    return cluster.get(ColumnFamily.STANDBY, clusterKey()) == null ? null : ClusterFence.RESTORE_UNFINISHED;
  }
}
