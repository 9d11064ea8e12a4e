package nokv.backup;

import static nokv.spi.VfsFiles.parent;

import java.lang.foreign.MemorySegment;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import nokv.runtime.output.OutputVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/**
 * Keeps backups in a directory. An upload is a hidden directory beside its file, with the file so far and an empty one
 * for each part that is synced.
 */
final class DirectoryStorage implements BackupStorage {
  private static final String UPLOAD = ".upload";
  private static final String DATA = "/data";
  private static final int BUFFER_BYTES = 256 << 10;

  private final Vfs vfs;
  private final LongSupplier random;

  DirectoryStorage(Vfs vfs, LongSupplier random) {
    this.vfs = new OutputVfs(vfs);
    this.random = random;
  }

  @Override
  public SortedMap<String, Long> list(String directory, String prefix) {
    var sizes = new TreeMap<String, Long>();
    if (!isDirectory(directory)) return sizes;
    for (String name : vfs.list(directory)) {
      if (!name.startsWith(prefix) || name.endsWith(UPLOAD)) continue;
      String path = directory + "/" + name;
      try {
        sizes.put(name, isDirectory(path) ? DIRECTORY : VfsFiles.size(vfs, path));
      } catch (VfsException e) {
        if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
      }
    }
    return sizes;
  }

  private boolean isDirectory(String path) {
    try {
      vfs.list(path);
      return true;
    } catch (VfsException e) {
      // Only a file that can be opened is certainly no directory.
      if (vfs.exists(path)) VfsFiles.size(vfs, path);
      return false;
    }
  }

  @Override
  public byte[] read(String path, long position, int bytes) {
    var content = new byte[bytes];
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      if (file.read(position, MemorySegment.ofArray(content)) == bytes) return content;
    }
    throw new VfsException(VfsException.Cause.IO, path + " has changed while it was read", null);
  }

  @Override
  public boolean put(String path, Content content, boolean replace) {
    // Two writers must not share the upload.
    String upload = begin(path + "." + Long.toHexString(random.getAsLong()));
    write(upload, 0, content);
    boolean stored = true;
    if (replace || !hasLinks(upload)) move(upload, path);
    else stored = link(upload, path);
    VfsFiles.deleteTree(vfs, upload);
    return stored;
  }

  /** Only a link gets a name atomically if that is free, and some file servers have none. */
  private boolean hasLinks(String upload) {
    try {
      vfs.link(upload + DATA, upload + "/link");
      return true;
    } catch (VfsException e) {
      return false;
    }
  }

  /** Returns false if the path exists. */
  private boolean link(String upload, String path) {
    try {
      vfs.link(upload + DATA, path);
    } catch (VfsException e) {
      if (e.kind() == VfsException.Cause.EXISTS) return false;
      throw e;
    }
    vfs.syncDirectory(parent(path));
    return true;
  }

  @Override
  public Parts upload(String path) {
    String upload = begin(path);
    return new Parts() {
      @Override
      public boolean has(int number, long bytes) {
        return vfs.exists(upload + "/" + number);
      }

      @Override
      public void put(int number, Content content) {
        write(upload, content.position(), content);
        vfs.open(upload + "/" + number, Vfs.Mode.CREATE).close();
      }

      @Override
      public void complete() {
        move(upload, path);
        VfsFiles.deleteTree(vfs, upload);
      }
    };
  }

  private String begin(String path) {
    String upload = path + UPLOAD;
    if (vfs.exists(upload + DATA)) return upload;
    if (vfs.exists(upload)) VfsFiles.deleteTree(vfs, upload);
    createDirectory(upload);
    vfs.open(upload + DATA, Vfs.Mode.CREATE).close();
    vfs.syncDirectory(upload);
    return upload;
  }

  private void createDirectory(String directory) {
    if (vfs.exists(directory)) return;
    createDirectory(parent(directory));
    vfs.createDirectories(directory);
    vfs.syncDirectory(parent(directory));
  }

  private void write(String upload, long position, Content content) {
    MemorySegment buffer = MemorySegment.ofArray(new byte[(int) Math.min(BUFFER_BYTES, content.bytes())]);
    try (VfsFile file = vfs.open(upload + DATA, Vfs.Mode.READ_WRITE)) {
      for (long done = 0; done < content.bytes(); done += BUFFER_BYTES) {
        MemorySegment piece = buffer.asSlice(0, Math.min(BUFFER_BYTES, content.bytes() - done));
        content.file().read(content.position() + done, piece);
        file.write(position + done, piece);
      }
      file.sync();
    }
  }

  private void move(String upload, String path) {
    vfs.rename(upload + DATA, path);
    vfs.syncDirectory(parent(path));
  }

  @Override
  public void delete(String path) {
    if (!vfs.exists(path)) return;
    vfs.delete(path);
    vfs.syncDirectory(parent(path));
  }

  @Override
  public void deleteUploads(String directory) {
    if (!vfs.exists(directory)) return;
    for (String name : vfs.list(directory)) if (name.endsWith(UPLOAD)) VfsFiles.deleteTree(vfs, directory + "/" + name);
    if (vfs.list(directory).isEmpty()) vfs.delete(directory);
  }

  @Override
  public void close() {}
}
