package nokv.spi;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import nokv.api.ConfigException;
import nokv.api.CorruptException;

/** Utility methods that combine several file operations. */
public final class VfsFiles {
  private static final long PIECE_BYTES = 1 << 20;
  /** A running store's log would wait behind the sync of a whole copy. */
  private static final long SYNC_BYTES = 2 * PIECE_BYTES;
  /**
   * Names that a file system or desktop creates in the root of a volume: ext4, network filers, Windows and macOS. An
   * otherwise empty volume is an empty directory.
   */
  private static final Set<String> OF_THE_VOLUME = Set.of("lost+found", ".snapshot", "System Volume Information",
      "$RECYCLE.BIN", ".DS_Store", ".Trashes",
      ".fseventsd", ".Spotlight-V100");

  /** How the file system {@code encrypted} begins its files. */
  private static final String ENCRYPTED = "nokv-enc";

  /** How the name of a file begins that marks its directory as unfinished. Preview. */
  public static final String UNFINISHED = "UNFINISHED-";

  private VfsFiles() {}

  /** Returns the size of a file in bytes. Preview. */
  public static long size(Vfs vfs, String path) {
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      return file.size();
    }
  }

  /** Reads a file, up to {@code maxBytes}, and calls {@link #requireDecrypted}. Preview. */
  public static byte[] read(Vfs vfs, String path, int maxBytes) {
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      var bytes = new byte[(int) Math.min(file.size(), maxBytes)];
      file.read(0, MemorySegment.ofArray(bytes));
      requireDecrypted(path, MemorySegment.ofArray(bytes));
      return bytes;
    }
  }

  /** Writes and syncs a new file. The caller syncs its directory. Preview. */
  public static void create(Vfs vfs, String path, byte[] content) {
    try (VfsFile file = vfs.open(path, Vfs.Mode.CREATE)) {
      file.write(0, MemorySegment.ofArray(content));
      file.sync();
    }
  }

  /** Returns the directory that contains a path: {@code .} if the path has no slash. Preview. */
  public static String parent(String path) {
    int slash = path.lastIndexOf('/');
    return slash < 0 ? "." : slash == 0 ? "/" : path.substring(0, slash);
  }

  /**
   * Refuses an encrypted file that was read without its file system. Call it before reporting a file as damaged.
   * Preview.
   *
   * @param path the file
   * @param start its first bytes
   * @throws ConfigException if it is encrypted
   */
  public static void requireDecrypted(String path, MemorySegment start) {
    var magic = MemorySegment.ofArray(ENCRYPTED.getBytes(StandardCharsets.US_ASCII));
    if (start.byteSize() < magic.byteSize() || start.asSlice(0, magic.byteSize()).mismatch(magic) >= 0) return;
    throw new ConfigException("the encryption key is missing: " + path + " is encrypted. Nothing was changed. Set "
        + "plugins.vfs = encrypted and the key, as for `serve` (--config FILE)");
  }

  /**
   * Returns a number for a file name, such as {@code 000012}. The digits do not depend on the locale.
   *
   * @param number the number, not negative
   * @param digits minimum number of digits; leading zeros are added
   * @return the text
   */
  public static String padded(long number, int digits) {
    String text = Long.toString(number);
    return "0".repeat(Math.max(0, digits - text.length())) + text;
  }

  /**
   * Returns the number in the name of a file, such as 12 of {@code 000012.wal}.
   *
   * @param name the name
   * @param suffix what follows the number
   * @return the number, or -1 if the name has not 6 to 10 digits and then the suffix
   */
  public static long numberOf(String name, String suffix) {
    int digits = name.length() - suffix.length();
    if (digits < 6 || digits > 10 || !name.endsWith(suffix)) return -1;
    for (int i = 0; i < digits; i++) if (name.charAt(i) < '0' || name.charAt(i) > '9') return -1;
    return Long.parseLong(name, 0, digits, 10);
  }

  /**
   * Copies the beginning of a file to a new file and syncs its content. The caller must sync the directory.
   *
   * @param vfs the file system
   * @param from the source
   * @param bytes number of bytes to copy
   * @param to the new file, which must not exist
   * @throws CorruptException if the source has fewer bytes
   */
  public static void copy(Vfs vfs, String from, long bytes, String to) {
    try (Arena arena = Arena.ofConfined();
        VfsFile source = vfs.open(from, Vfs.Mode.READ);
        VfsFile target = vfs.open(to, Vfs.Mode.CREATE)) {
      MemorySegment piece = arena.allocate(Math.max(1, Math.min(bytes, PIECE_BYTES)));
      for (long at = 0; at < bytes;) {
        int read = source.read(at, piece.asSlice(0, Math.min(piece.byteSize(), bytes - at)));
        if (read == 0)
          throw new CorruptException("cannot copy " + bytes + " bytes of " + from + ": the file ends at offset " + at);
        target.write(at, piece.asSlice(0, read));
        at += read;
        if (at % SYNC_BYTES == 0 && at < bytes) target.sync();
      }
      target.sync();
    }
  }

  /**
   * Lists a directory without the entries that the file system itself creates, such as {@code lost+found} in the root
   * of an ext4 volume. A directory in which only those exist counts as empty.
   *
   * @param vfs the file system
   * @param directory the directory
   * @return the sorted names
   */
  public static List<String> listContent(Vfs vfs, String directory) {
    return vfs.list(directory).stream().filter(name -> !OF_THE_VOLUME.contains(name)).toList();
  }

  /**
   * Deletes a directory with its whole content, the mark of an unfinished operation last. Follows no symbolic link in it.
   *
   * @param vfs the file system
   * @param directory the directory
   */
  public static void deleteTree(Vfs vfs, String directory) {
    List<String> names = vfs.list(directory).stream().sorted(Comparator.comparing(name -> name.startsWith(UNFINISHED)))
        .toList();
    for (String name : names) deleteFileOrTree(vfs, directory + "/" + name);
    vfs.delete(directory);
  }

  public static void deleteFileOrTree(Vfs vfs, String path) {
    if (isDirectory(vfs, path) && !Files.isSymbolicLink(Path.of(path))) deleteTree(vfs, path);
    else vfs.delete(path);
  }

  private static boolean isDirectory(Vfs vfs, String path) {
    try {
      vfs.list(path);
      return true;
    } catch (VfsException e) {
      return false;
    }
  }
}
