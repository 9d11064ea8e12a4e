package nokv.vfs.encrypted;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.plugins.PluginRecord;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files in the directory of a store, checkpoint, backup or export. NoKV's own are known by their names: the
 * directory may also have a config file, or even the key, which must stay readable.
 */
final class StoreFiles {
  static final String LOCK = "LOCK";
  private static final List<String> LIVE_DIRECTORIES = List.of("wal", "sst", "vlog", "snapshots");
  private static final Pattern OWN = Pattern.compile("(?s).*/(CURRENT|MANIFEST-\\p{Nd}+|SYNCED-(LOG|MANIFEST)|RESERVE"
      + "|BACKUP|EXPORT|FEED|[^/]+\\.(sst|wal|vlog)|snapshots/\\d+|replica-snapshot\\.rdb|import-snapshot)"
      + "(\\.(\\d+|new|tmp|moved|partial))*");

  /** Names that LevelDB, RocksDB, Badger and others use, too. */
  private static final Pattern COMMON = Pattern.compile("(?s).*/(CURRENT|MANIFEST-|[^/]+\\.(sst|wal|vlog))[^/]*");
  /** Relative paths at which NoKV keeps files; a number is a backup of a series. */
  private static final Pattern OWN_PLACE = Pattern.compile("(?s)/([^/]+|(wal|sst|vlog|checkpoints|lost|\\d{6,9})/.*)");

  private StoreFiles() {}

  private static boolean hasOwnName(String path) {
    return OWN.matcher(path).matches();
  }

  /** Returns true if a file below the directory is NoKV's. In one of NoKV's places, its magic may be damaged. */
  static boolean isOwn(String directory, String path, FileHeader header) {
    return hasOwnName(path)
        && (isUnmistakable(path, header) || OWN_PLACE.matcher(path.substring(directory.length())).matches());
  }

  /** Returns true for a file of SAVE. It has all Redis keys and is only useful as it is, so it is never converted. */
  static boolean isRedisDump(String directory, String path) {
    return path.equals(directory + "/dump.rdb") || path.startsWith(directory + "/dump.rdb.part-");
  }

  private static boolean isUnmistakable(String path, FileHeader header) {
    return header.hasKey() || header.hasPlainMagic() || !COMMON.matcher(path).matches();
  }

  /** Returns true if a directory is that of a store, checkpoint, backup or export. */
  static boolean isOwnDirectory(Vfs vfs, String directory) {
    return vfs.exists(directory) && vfs.list(directory).stream().anyMatch(name -> {
      String path = directory + "/" + name;
      return UnfinishedMark.isMark(name) || hasOwnName("/" + name)
          && headerIfExists(vfs, path) instanceof FileHeader header && isUnmistakable(path, header);
    });
  }

  /** Returns the paths of all files below a directory, except those that have only a name, such as locks. */
  static List<String> all(Vfs vfs, String directory) {
    var files = new ArrayList<String>();
    collect(vfs, directory, files);
    return files;
  }

  /** Returns the paths of the files that a store uses: not its checkpoints, nor what a repair has moved aside. */
  static List<String> live(Vfs vfs, String directory) {
    var files = new ArrayList<String>();
    for (String name : vfs.list(directory)) {
      if (LIVE_DIRECTORIES.contains(name)) collect(vfs, directory + "/" + name, files);
      else files.add(directory + "/" + name);
    }
    return files.stream().filter(StoreFiles::hasOwnName).toList();
  }

  /** Returns null if the file is gone: a running node deletes files. */
  static @Nullable FileHeader headerIfExists(Vfs vfs, String path) {
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      return new FileHeader(file);
    } catch (VfsException e) {
      if (e.kind() == VfsException.Cause.NOT_FOUND) return null;
      throw e;
    }
  }

  private static void collect(Vfs vfs, String path, List<String> files) {
    List<String> names;
    try {
      names = VfsFiles.listContent(vfs, path);
    } catch (VfsException e) {
      // A file. If it is a directory that cannot be listed, reading it fails too.
      if (e.kind() != VfsException.Cause.NOT_FOUND) files.add(path);
      return;
    }
    for (String name : names) {
      if (name.equals(LOCK) || UnfinishedMark.isMark(name) || PluginRecord.isRecord(name)) continue;
      collect(vfs, path + "/" + name, files);
    }
  }
}
