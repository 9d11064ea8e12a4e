package nokv.backup;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongConsumer;
import nokv.spi.Backup;
import nokv.spi.Node;
import org.jspecify.annotations.Nullable;

/** Writes and describes single backups. Preview. */
public final class Backups {
  private Backups() {}

  /**
   * Writes a backup of a node, or of the cluster whose client it is. Blocks.
   *
   * @param to a directory that is empty or does not exist
   * @param after the directory of the previous backup; null = a full one
   * @param progress receives the number of bytes written so far; may delay the backup, or end it by an exception
   * @throws nokv.api.InvalidArgumentException if the previous backup is of another store
   */
  public static Backup write(Node node, String to, @Nullable String after, LongConsumer progress) {
    node.store().backup(Path.of(to), BackupOrigin.nextVersion(node, after), progress);
    return Backup.read(node.vfs(), to);
  }

  /** Returns the result of a command that has written or restored a backup, as a JSON tree. */
  public static Map<String, Object> describe(Backup backup, String directory) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("directory", directory);
    result.put("from", backup.from());
    result.put("to", backup.to());
    result.put("tables", backup.tables().size());
    result.put("bytes", backup.bytes());
    return result;
  }
}
