package nokv.runtime.output;

import java.util.List;
import nokv.spi.Vfs;
import nokv.spi.VfsFiles;

/**
 * Tells a file that NoKV has rewritten from a copy of it, although both have a new creation time. Each rewrite leaves an
 * empty file {@code NAME.was-OLD-NEW} with the two times.
 */
public final class FileSuccession {
  private FileSuccession() {}

  /** Notes durably that {@code successor} is about to be renamed to {@code path}. */
  public static void note(Vfs vfs, String path, String successor) {
    long created = vfs.creationNanos(successor);
    String note = name(path, vfs.creationNanos(path)) + created;
    if (created == 0 || vfs.exists(note)) return;
    VfsFiles.create(vfs, note, new byte[0]);
    vfs.syncDirectory(VfsFiles.parent(path));
  }

  /** Returns true if a file was created at a time, or succeeds one that was. Also true if the time is unknown. */
  public static boolean descendsFrom(Vfs vfs, String path, long createdNanos) {
    long created = vfs.creationNanos(path);
    if (created == 0 || created == createdNanos) return true;
    String file = path.substring(path.lastIndexOf('/') + 1);
    List<String> notes = vfs.list(VfsFiles.parent(path));
    return leadsTo(notes, file, createdNanos, created);
  }

  /** A killed conversion leaves a note without a successor, so a file can have several. */
  private static boolean leadsTo(List<String> notes, String file, long from, long to) {
    String start = name(file, from);
    return from == to || notes.stream().filter(note -> note.startsWith(start)).anyMatch(
        note -> leadsTo(notes.stream().filter(other -> !other.equals(note)).toList(), file,
            Long.parseLong(note.substring(start.length())), to));
  }

  private static String name(String file, long createdNanos) {
    return file + ".was-" + createdNanos + "-";
  }
}
