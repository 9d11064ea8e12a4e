package nokv.launcher.space;

import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicLong;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;

/** The files of one process. After its kill, nothing changes them. A kill loses no write, so syncs are left out. */
final class KillableDisk extends ForwardingVfs {
  private final AtomicLong written = new AtomicLong();
  private volatile VfsException refusal;
  private volatile long killedAtBytes = Long.MAX_VALUE;

  KillableDisk(Vfs inner) {
    super(inner);
  }

  /** Returns a replacement for the default file system. */
  VfsProvider provider() {
    return new VfsProvider() {
      @Override
      public String name() {
        return "os";
      }

      @Override
      public Vfs open(Environment environment, Options options, PluginRegistry registry) {
        return KillableDisk.this;
      }
    };
  }

  long writtenBytes() {
    return written.get();
  }

  /** Kills the process when it has written this much more. */
  void killAfter(long bytes) {
    killedAtBytes = written.get() + bytes;
  }

  boolean isKilled() {
    return written.get() >= killedAtBytes;
  }

  /** Returns the last failure of an operation that has found the disk full, or null. */
  VfsException refusal() {
    return refusal;
  }

  private void counting(Runnable operation) {
    try {
      operation.run();
    } catch (VfsException e) {
      if (e.kind() == VfsException.Cause.NO_SPACE) refusal = e;
      throw e;
    }
  }

  private void requireAlive(String path) {
    if (isKilled()) throw new VfsException(VfsException.Cause.IO, path + ": the process was killed", null);
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    if (mode != Mode.READ) requireAlive(path);
    return new ForwardingVfs.File(inner.open(path, mode)) {
      @Override
      public void write(long position, MemorySegment source) {
        requireAlive(path);
        counting(() -> super.write(position, source));
        written.addAndGet(source.byteSize());
      }

      @Override
      public void allocate(long size) {
        counting(() -> super.allocate(size));
      }

      @Override
      public void truncate(long size) {
        requireAlive(path);
        super.truncate(size);
      }

      @Override
      public void sync() {
        requireAlive(path);
      }
    };
  }

  @Override
  public void delete(String path) {
    requireAlive(path);
    super.delete(path);
  }

  @Override
  public void rename(String from, String to) {
    requireAlive(from);
    super.rename(from, to);
  }

  @Override
  public void syncDirectory(String directory) {
    requireAlive(directory);
  }
}
