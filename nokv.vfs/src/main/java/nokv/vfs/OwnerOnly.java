package nokv.vfs;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Set;
import org.slf4j.LoggerFactory;

/*
 * Who can read the files
 *
 * Only their owner, whatever the umask is. The mode is part of the system call that creates a file, because another
 * account that opened it before a chmod could read it for good.
 *
 * An operator may run a command as root on the store of a server's account. The server could not open root's files,
 * so what root creates in a directory of another account belongs to that account.
 */

/** Creates files and directories that only their owner can access. */
final class OwnerOnly {
  private static final FileAttribute<Set<PosixFilePermission>> FILE = mode("rw-------");
  private static final FileAttribute<Set<PosixFilePermission>> DIRECTORY = mode("rwx------");
  private static final Integer ROOT = 0;
  private static final int STICKY_BIT = 01000;

  private OwnerOnly() {}

  private static FileAttribute<Set<PosixFilePermission>> mode(String permissions) {
    return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions));
  }

  /** Creates a file that must not exist, and opens it for reading and writing. */
  static FileChannel createFile(Path file) throws IOException {
    FileChannel channel = FileChannel.open(file,
        Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW), FILE);
    inheritOwner(file);
    return channel;
  }

  /** Creates a directory and its missing parents. Existing ones keep their mode. */
  static void createDirectories(Path directory) throws IOException {
    var missing = new ArrayDeque<Path>();
    for (Path each = directory; each != null && Files.notExists(each); each = each.getParent()) {
      if (!each.endsWith("..")) missing.push(each);
    }
    Files.createDirectories(directory, DIRECTORY);
    for (Path created : missing) inheritOwner(created);
  }

  private static void inheritOwner(Path created) {
    try {
      if (!ROOT.equals(Files.getAttribute(created, "unix:uid", LinkOption.NOFOLLOW_LINKS))) return;
      Map<String, Object> parent = Files.readAttributes(created.toAbsolutePath().getParent(), "unix:uid,gid");
      if (ROOT.equals(parent.get("uid"))) return;
      Files.setAttribute(created, "unix:gid", parent.get("gid"), LinkOption.NOFOLLOW_LINKS);
      Files.setAttribute(created, "unix:uid", parent.get("uid"), LinkOption.NOFOLLOW_LINKS);
    } catch (IOException _) {
      // Root in a container may lack CAP_CHOWN. It is then the server's account itself.
    }
  }

  /**
   * Restricts the directory of a lock file to its owner, if every account can read the lock file: the files beside it
   * were then created with the same mode, as by releases up to 0.6.0. Call it while holding the lock.
   */
  static void restrictOldDirectory(Path lockFile) {
    Path directory = lockFile.resolveSibling(".");
    try {
      if (!Files.getPosixFilePermissions(lockFile).contains(PosixFilePermission.OTHERS_READ)) return;
      if (((Integer) Files.getAttribute(directory, "unix:mode") & STICKY_BIT) != 0) {
        throw new IOException("it is shared, like /tmp");
      }
      Files.setPosixFilePermissions(directory, DIRECTORY.value());
      Files.setPosixFilePermissions(lockFile, FILE.value());
    } catch (IOException e) {
      LoggerFactory.getLogger("nokv.vfs").warn("other accounts can read the older files in {}, whose mode cannot be "
          + "changed ({}); run `chmod -R go-rwx` on NoKV's files in it", lockFile.getParent(), e.getMessage());
    }
  }
}
