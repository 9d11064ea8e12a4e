package nokv.runtime.output;

import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import nokv.api.InvalidArgumentException;
import nokv.spi.Vfs;

/**
 * Keeps output away from the files of any store. A store deletes unknown files in its subdirectories, or fails to open
 * because of them. Other names in its directory, such as {@code backups}, do no harm.
 */
public final class OutputPath {
  private static final Pattern OF_A_STORE = Pattern
      .compile("sst|wal|vlog|snapshots|lost|LOCK|RESERVE|CURRENT(\\.tmp)?|(MANIFEST|SYNCED|PLUGINS|UNFINISHED)-.*");

  private OutputPath() {}

  /**
   * Refuses a file or directory that is one of a store, or lies in one. Changes nothing.
   *
   * @param path need not exist
   * @throws InvalidArgumentException which names the store
   */
  public static void requireOutsideStores(Vfs vfs, String path) {
    // A link may lead into a store, and a store's subdirectory may be a link to another disk.
    check(vfs, path, Path.of(path).toAbsolutePath().normalize());
    try {
      check(vfs, path, new File(path).getCanonicalFile().toPath());
    } catch (IOException e) {
      throw new InvalidArgumentException("cannot resolve the path " + path + ": " + e.getMessage(), e);
    }
  }

  private static void check(Vfs vfs, String given, Path path) {
    for (Path each = path; each.getParent() instanceof Path parent; each = parent) {
      String name = String.valueOf(each.getFileName());
      if (OF_A_STORE.matcher(name).matches() && vfs.exists(parent + "/CURRENT")) {
        throw new InvalidArgumentException("cannot write to " + given + ": the store in " + parent + " uses " + name
            + " for its own files; give a path outside that store");
      }
    }
  }
}
