package nokv.backup;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.zip.DeflaterInputStream;
import java.util.zip.InflaterInputStream;
import nokv.runtime.backup.Backup;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/**
 * A {@link BackupStorage} as a file system, as far as the code for backups in directories needs one: it reads any file,
 * and writes small ones. Paths are whole URLs, so that messages name them. The sizes of files and the content of small
 * ones are cached until {@link #forget}, because each request takes many milliseconds. Thread-safe.
 */
final class StorageVfs implements Vfs {
  private static final int MAX_SIZES = 500_000;
  private static final int SMALL_FILE_BYTES = 1 << 10;
  /** The header of an encrypted file has 4.5 KiB, nearly all of them zeros. */
  private static final int SMALL_DESCRIPTOR_BYTES = 5 << 10;
  private static final int MAX_SMALL_FILES = 32 << 10;
  private static final int PARALLEL_LOOKUPS = 16;

  final BackupStorage storage;
  final Executor executor;
  /** Locations that the user has given. There may be no permission to list what is above them. */
  private final Set<String> roots = ConcurrentHashMap.newKeySet();
  private final Map<String, Long> sizes = cache(MAX_SIZES);
  /** Compressed. */
  private final Map<String, byte[]> smallFiles = cache(MAX_SMALL_FILES);

  StorageVfs(BackupStorage storage, Executor executor) {
    this.storage = storage;
    this.executor = executor;
  }

  /** Returns a thread-safe map that drops the least recently used entries. */
  @SuppressWarnings("serial")
  static <K, V> Map<K, V> cache(int entries) {
    return Collections.synchronizedMap(new LinkedHashMap<K, V>(16, 0.75f, true) {
      @Override
      protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
        return size() > entries;
      }
    });
  }

  /** Returns the path of a URL within its storage. */
  static String key(String url) {
    return url.substring(url.indexOf("://") + "://".length());
  }

  void addRoot(String url) {
    roots.add(url);
  }

  /** Empties the caches, so that the changes of other processes are seen. */
  void forget() {
    sizes.clear();
    smallFiles.clear();
  }

  /** Fills the caches with the descriptors of backups and the sizes of their tables, many at a time. */
  void prefetch(List<String> backups) {
    try (var tasks = new ParallelTasks(executor, PARALLEL_LOOKUPS)) {
      for (String backup : backups.subList(Math.max(0, backups.size() - MAX_SMALL_FILES), backups.size())) {
        tasks.run(() -> {
          try {
            if (listSizes(backup, "").containsKey(Backup.DESCRIPTOR)) {
              open(backup + "/" + Backup.DESCRIPTOR, Mode.READ).close();
            }
          } catch (VfsException e) {
            // A series deletes backups meanwhile.
            if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
            sizes.remove(backup + "/" + Backup.DESCRIPTOR);
          }
        });
      }
    }
  }

  private SortedMap<String, Long> listSizes(String directory, String prefix) {
    SortedMap<String, Long> found = storage.list(key(directory), prefix);
    found.forEach((name, size) -> {
      if (size != BackupStorage.DIRECTORY) sizes.put(directory + "/" + name, size);
    });
    return found;
  }

  /**
   * Returns the size of a file, {@link BackupStorage#DIRECTORY}, or null.
   *
   * @param siblings true = also caches the sizes of the other files in its directory
   */
  private @Nullable Long find(String path, boolean siblings) {
    if (sizes.get(path) instanceof Long known) return known;
    int slash = path.lastIndexOf('/');
    String name = path.substring(slash + 1);
    return listSizes(path.substring(0, slash), siblings ? "" : name).get(name);
  }

  /** Returns the present content of a small file, or null if it does not exist. */
  byte @Nullable [] readNow(String path) {
    sizes.remove(path);
    return find(path, false) instanceof Long size ? readWhole(path, size) : null;
  }

  private byte[] readWhole(String path, long size) {
    return size <= 0 ? new byte[0] : storage.read(key(path), 0, Math.toIntExact(size));
  }

  /** Stores a small file, in place of any earlier one. */
  void put(String path, byte[] bytes) {
    var file = new MemoryFile(path, bytes, content -> {});
    sizes.remove(path);
    smallFiles.remove(path);
    storage.put(key(path), new BackupStorage.Content(file, 0, bytes.length), true);
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    if (mode == Mode.CREATE) return new MemoryFile(path, new byte[0], content -> put(path, content));
    if (mode == Mode.READ_WRITE) throw unsupported("change " + path);
    // Tables are opened without a call of exists, and one after the other.
    if (!(find(path, true) instanceof Long size) || size == BackupStorage.DIRECTORY) throw notFound(path);
    boolean small = size <= (path.endsWith("/" + Backup.DESCRIPTOR) ? SMALL_DESCRIPTOR_BYTES : SMALL_FILE_BYTES);
    return small ? new MemoryFile(path, readCached(path, size), changed -> {}) : new StorageFile(this, path, size);
  }

  private byte[] readCached(String path, long size) {
    if (smallFiles.get(path) instanceof byte[] cached) {
      return drain(new InflaterInputStream(new ByteArrayInputStream(cached)));
    }
    byte[] content = readWhole(path, size);
    smallFiles.put(path, drain(new DeflaterInputStream(new ByteArrayInputStream(content))));
    return content;
  }

  private static byte[] drain(InputStream inMemory) {
    try (inMemory) {
      return inMemory.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public boolean exists(String path) {
    return roots.contains(path) ? !listSizes(path, "").isEmpty() : find(path, false) != null;
  }

  /** A directory that does not exist is empty: a bucket has none. */
  @Override
  public List<String> list(String directory) {
    if (sizes.containsKey(directory)) throw unsupported("list the file " + directory);
    return List.copyOf(listSizes(directory, "").keySet());
  }

  @Override
  public void delete(String path) {
    boolean isFile = find(path, false) instanceof Long size && size != BackupStorage.DIRECTORY;
    sizes.remove(path);
    smallFiles.remove(path);
    if (isFile) storage.delete(key(path));
    else storage.deleteUploads(key(path));
  }

  /** Copies a small file. After a crash, both may exist. */
  @Override
  public void rename(String from, String to) {
    try (VfsFile file = open(from, Mode.READ)) {
      var content = new byte[Math.toIntExact(file.size())];
      file.read(0, MemorySegment.ofArray(content));
      put(to, content);
    }
    delete(from);
  }

  private static VfsException notFound(String path) {
    return new VfsException(VfsException.Cause.NOT_FOUND, path + " does not exist", null);
  }

  static VfsException unsupported(String operation) {
    return new VfsException(VfsException.Cause.IO, "a storage of backups cannot " + operation, null);
  }

  @Override
  public void createDirectories(String directory) {}

  @Override
  public void syncDirectory(String directory) {}

  @Override
  public void link(String existing, String link) {
    throw unsupported("link " + existing);
  }

  @Override
  public AutoCloseable lock(String path) {
    throw unsupported("lock " + path);
  }

  @Override
  public long freeBytes(String path) {
    return Long.MAX_VALUE;
  }

  @Override
  public void close() {
    storage.close();
  }
}
