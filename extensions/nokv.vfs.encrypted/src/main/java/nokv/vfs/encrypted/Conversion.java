package nokv.vfs.encrypted;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.output.FileSuccession;
import nokv.spi.Command;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/**
 * Changes the encryption of all files below a directory, which the caller has locked. Each file changes atomically, and
 * its header says what it is, so an interrupted run can be repeated or reversed. All keys are checked before the first
 * change. Each method returns the number of changed files. Used once.
 */
final class Conversion {
  static final String PARTIAL = ".converting";
  private static final int PIECE_BYTES = 1 << 20;

  private final Vfs stored;
  private final MasterKeys keys;
  private final Vfs encrypted;
  private final String directory;
  private final Command.Progress progress;
  private final UnfinishedMark mark;
  private final List<String> files;
  private long copiedBytes;

  Conversion(Vfs stored, MasterKeys keys, String directory, Command.Progress progress) {
    this.stored = stored;
    this.keys = keys;
    this.encrypted = new EncryptedVfs(stored, keys);
    this.directory = directory;
    this.progress = progress;
    this.mark = new UnfinishedMark(stored, directory, UnfinishedMark.Operation.CONVERT);
    this.files = StoreFiles.all(stored, directory);
  }

  int encrypt() {
    List<String> dumps = select((path, header) -> header.isPlain() && StoreFiles.isRedisDump(directory, path));
    if (!dumps.isEmpty()) {
      throw new ConfigException(
          dumps.getFirst() + " would keep the Redis data in plain text. Nothing was changed. Delete it or "
              + "move it to a safe place, and repeat the command");
    }
    return rewrite(select((path, header) -> header.isPlain() && StoreFiles.isOwn(directory, path, header)), stored,
        encrypted);
  }

  int decrypt() {
    return rewrite(select((path, header) -> header.hasKey()), encrypted, stored);
  }

  /** Needs no mark: the store opens with both keys at any time. */
  int rekey() {
    int changed = 0;
    for (String path : select((name, header) -> header.hasKey())) {
      try (VfsFile file = stored.open(path, Vfs.Mode.READ_WRITE)) {
        // A link to a file that was changed before has the new records.
        if (new FileHeader(file).rewrap(file, keys)) changed++;
      }
    }
    return changed;
  }

  private List<String> select(BiPredicate<String, FileHeader> selected) {
    var paths = new ArrayList<String>();
    for (String path : files) {
      if (path.endsWith(PARTIAL) || !(StoreFiles.headerIfExists(stored, path) instanceof FileHeader header)) continue;
      if (header.hasKey()) keys.require(header.keyId(), path);
      if (selected.test(path, header)) paths.add(path);
    }
    return paths;
  }

  private int rewrite(List<String> paths, Vfs from, Vfs to) {
    long total = paths.stream().mapToLong(path -> VfsFiles.size(from, path)).sum();
    if (paths.isEmpty() && !mark.isInherited()) return 0;
    mark.set();
    try {
      files.stream().filter(path -> path.endsWith(PARTIAL)).forEach(stored::delete);
      try (Arena arena = Arena.ofConfined()) {
        MemorySegment piece = arena.allocate(PIECE_BYTES);
        for (String path : paths) {
          copy(path, from, to, piece, total);
          // Otherwise the store would take itself for a copy, and end its feeds.
          if (path.startsWith(directory + "/MANIFEST-")) FileSuccession.note(stored, path, path + PARTIAL);
          stored.rename(path + PARTIAL, path);
        }
      }
      // Also those in which only a killed run has renamed files.
      files.stream().map(path -> path.substring(0, path.lastIndexOf('/'))).distinct().forEach(stored::syncDirectory);
    } catch (VfsException e) {
      throw new VfsException(e.kind(), e.getMessage() + ". No data are lost, but the directory does not open until "
          + "`encryption convert` or `encryption remove` has finished", e);
    }
    mark.clear();
    return paths.size();
  }

  private void copy(String path, Vfs from, Vfs to, MemorySegment piece, long total) {
    try (VfsFile source = from.open(path, Vfs.Mode.READ); VfsFile target = to.open(path + PARTIAL, Vfs.Mode.CREATE)) {
      for (long at = 0, size = source.size(); at < size;) {
        int read = source.read(at, piece);
        if (read == 0) throw new CorruptException(path + " had " + size + " bytes, but ended at offset " + at);
        target.write(at, piece.asSlice(0, read));
        at += read;
        copiedBytes += read;
        progress.report(copiedBytes, total);
      }
      target.sync();
    }
  }
}
