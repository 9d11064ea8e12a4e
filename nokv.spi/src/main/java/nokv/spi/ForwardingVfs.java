package nokv.spi;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Base class for file systems that wrap another one. Every method forwards to {@link #inner}; override the operations
 * to change or observe. {@link #open} returns the inner file system's files; wrap them in a subclass of {@link File} if
 * necessary.
 */
public abstract class ForwardingVfs implements Vfs {
  /** The wrapped file system. */
  protected final Vfs inner;

  /**
   * Wraps a file system.
   *
   * @param inner the file system to forward to; {@link #close} closes it
   */
  protected ForwardingVfs(Vfs inner) {
    this.inner = inner;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    return inner.open(path, mode);
  }

  @Override
  public boolean exists(String path) {
    return inner.exists(path);
  }

  @Override
  public List<String> list(String directory) {
    return inner.list(directory);
  }

  @Override
  public void createDirectories(String directory) {
    inner.createDirectories(directory);
  }

  @Override
  public void delete(String path) {
    inner.delete(path);
  }

  @Override
  public void rename(String from, String to) {
    inner.rename(from, to);
  }

  @Override
  public void link(String existing, String link) {
    inner.link(existing, link);
  }

  @Override
  public void syncDirectory(String directory) {
    inner.syncDirectory(directory);
  }

  @Override
  public AutoCloseable lock(String path) {
    return inner.lock(path);
  }

  @Override
  public AutoCloseable lockForReading(String path) {
    return inner.lockForReading(path);
  }

  @Override
  public long freeBytes(String path) {
    return inner.freeBytes(path);
  }

  @Override
  public long creationNanos(String path) {
    return inner.creationNanos(path);
  }

  @Override
  public @Nullable Vfs unencrypted() {
    return inner.unencrypted();
  }

  @Override
  public Vfs encrypting(Vfs stored) {
    return inner.encrypting(stored);
  }

  @Override
  public void close() {
    inner.close();
  }

  /** Base class for files that wrap another one. Every method forwards to {@link #inner}. */
  public abstract static class File implements VfsFile {
    /** The wrapped file. */
    protected final VfsFile inner;

    /**
     * Wraps a file.
     *
     * @param inner the file to forward to; {@link #close} closes it
     */
    protected File(VfsFile inner) {
      this.inner = inner;
    }

    @Override
    public String path() {
      return inner.path();
    }

    @Override
    public long size() {
      return inner.size();
    }

    @Override
    public int read(long position, MemorySegment target) {
      return inner.read(position, target);
    }

    @Override
    public boolean isCached(long position, long length) {
      return inner.isCached(position, length);
    }

    @Override
    public void write(long position, MemorySegment source) {
      inner.write(position, source);
    }

    @Override
    public void sync() {
      inner.sync();
    }

    @Override
    public void truncate(long size) {
      inner.truncate(size);
    }

    @Override
    public void allocate(long size) {
      inner.allocate(size);
    }

    @Override
    public MemorySegment map(long position, long length, Arena arena) {
      return inner.map(position, length, arena);
    }

    @Override
    public void close() {
      inner.close();
    }
  }
}
