package nokv.engine.lsm.level;

import static nokv.spi.VfsFiles.parent;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.LockedException;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.SyncWatermark;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.plugins.PluginRecord;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/**
 * File names in a store's directory: {@code LOCK CURRENT MANIFEST-* wal/ sst/ vlog/}. Checks if a directory holds a
 * store.
 */
public record StoreDirectory(Vfs vfs, String path) {
  private static final String LOCK = "LOCK";
  private static final String LOST = "lost";
  private static final String RESERVE = "RESERVE";
  private static final byte[] MAGIC = {'N', 'o', 'K', 'V'};
  private static final Set<String> KNOWN_NAMES = Set.of(LOCK, "wal", "sst", "vlog", "checkpoints", "services", LOST,
      RESERVE, SyncWatermark.OF_LOG, SyncWatermark.OF_MANIFEST);

  public String tablesPath() {
    return path + "/sst";
  }

  public String tablePath(String fileName) {
    return tablesPath() + "/" + fileName;
  }

  /** The directory for files that were removed from the store but may hold data. */
  public String lostPath() {
    return path + "/" + LOST;
  }

  /** The ballast file, which is released when the disk is full. */
  public String ballastPath() {
    return path + "/" + RESERVE;
  }

  /**
   * Returns true if the directory holds a store.
   *
   * @throws ConfigException it holds something else
   */
  public boolean holdsStore() {
    if (!vfs.exists(path)) return false;
    if (Manifest.exists(vfs, path)) return true;
    requireStoreFiles();
    if (hasTables()) {
      throw new CorruptException(path + " has tables but no CURRENT file, so the live tables are unknown. Nothing was "
          + "changed. Run `nokv-launcher repair --workdir " + path
          + "`, or restore CURRENT or a backup");
    }
    return false;
  }

  /**
   * Returns true if the directory holds a store, or the remains of one.
   *
   * @throws ConfigException it holds something else
   */
  public boolean holdsStoreRemains() {
    if (!vfs.exists(path)) return false;
    if (Manifest.exists(vfs, path)) return true;
    requireStoreFiles();
    return hasTables() || vfs.exists(path + "/wal");
  }

  /** Returns true if the directory has an entry that NoKV does not create, such as the file of a plugin. */
  public boolean hasUnknownFiles() {
    return !VfsFiles.listContent(vfs, path).stream().allMatch(StoreDirectory::isKnown);
  }

  private static boolean isKnown(String name) {
    return KNOWN_NAMES.contains(name) || Manifest.isManifestFile(name) || UnfinishedMark.isMark(name)
        || PluginRecord.isRecord(name);
  }

  private void requireStoreFiles() {
    for (String name : VfsFiles.listContent(vfs, path)) {
      // An interrupted first opening leaves some of these names and no CURRENT.
      if (!isKnown(name)) {
        if (vfs.exists(path + "/" + Backup.DESCRIPTOR)
            || !BackupChain.numbered(vfs, path).isEmpty() && vfs.exists(path + "/FEED")) {
          throw new ConfigException(path + " is a backup, not a store; make one of it with `nokv-launcher restore "
              + path + " --workdir DIR`");
        }
        throw new ConfigException(path + " is not empty and not a NoKV store: it has \"" + name + "\" but no CURRENT. "
            + "Give an empty directory or that of a store");
      }
    }
  }

  /**
   * Refuses a store of which no file begins as those of NoKV do. Damage does not hit all of them, but a file system
   * plugin that encrypts or compresses does.
   *
   * @throws CorruptException no file is recognized
   */
  public void requireRecognized() {
    // All are read, because one that needs a key must end the repair before its first change.
    if (paths().stream().filter(file -> isDataFile(file) && hasMagic(file)).count() > 0) return;
    throw new CorruptException("no file in " + path + " can be read as one of NoKV. Nothing was changed. If a plugin "
        + "has written the store, such as one that encrypts, give the same plugins.vfs with its options and key "
        + "(--config FILE); otherwise restore a backup");
  }

  /** Returns the paths of all entries in the directory and in those of the log, the tables and the value log. */
  public List<String> paths() {
    var directories = new ArrayList<>(List.of(path, path + "/wal", tablesPath()));
    if (vfs.exists(path + "/vlog")) {
      for (String name : vfs.list(path + "/vlog")) {
        if (name.startsWith("bucket-")) directories.add(path + "/vlog/" + name);
      }
    }
    return directories.stream().filter(vfs::exists)
        .flatMap(directory -> vfs.list(directory).stream().map(name -> directory + "/" + name)).toList();
  }

  private boolean isDataFile(String file) {
    return file.startsWith(path + "/MANIFEST-") || file.endsWith(".wal") || file.endsWith(".sst")
        || file.endsWith(".vlog");
  }

  private boolean hasMagic(String file) {
    byte[] start = new byte[Long.BYTES];
    try (VfsFile opened = vfs.open(file, Vfs.Mode.READ)) {
      opened.read(0, MemorySegment.ofArray(start));
    }
    VfsFiles.requireDecrypted(file, MemorySegment.ofArray(start));
    return Arrays.equals(start, 0, MAGIC.length, MAGIC, 0, MAGIC.length);
  }

  private boolean hasTables() {
    return vfs.exists(tablesPath()) && vfs.list(tablesPath()).stream().anyMatch(name -> name.endsWith(".sst"));
  }

  /**
   * Locks the directory.
   *
   * @param readOnly true = the caller changes nothing, and may have no write permission
   */
  public AutoCloseable lock(boolean readOnly) {
    try {
      return readOnly ? vfs.lockForReading(path + "/" + LOCK) : vfs.lock(path + "/" + LOCK);
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.LOCKED) throw e;
      // The file system's message tells whether this process or another one holds the lock.
      throw new LockedException(path + " is in use: " + e.getMessage() + "; close that store first, or give another "
          + "directory", e);
    }
  }

  /** Creates missing directories durably, including missing parents. */
  public void create() {
    var parents = new ArrayList<String>();
    for (String directory = path; parents.isEmpty() || !vfs.exists(directory); directory = parent(directory)) {
      parents.add(parent(directory));
    }
    vfs.createDirectories(tablesPath());
    vfs.syncDirectory(path);
    for (String parent : parents) vfs.syncDirectory(parent);
  }
}
