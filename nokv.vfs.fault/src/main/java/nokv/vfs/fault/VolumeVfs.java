package nokv.vfs.fault;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicLong;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.Vfs.Mode;
import nokv.spi.VfsFile;

/** Makes a file system as slow as a {@link Volume} behind a page cache. Thread-safe. */
final class VolumeVfs extends ForwardingVfs {
  /** Beyond this much in one file, its writer waits for the volume, as the kernel makes it. */
  private static final long MAX_DIRTY_BYTES = 64 << 20;
  private static final long PAGE_BYTES = 4096;

  private final Volume volume;

  VolumeVfs(Vfs inner, Volume volume) {
    super(inner);
    this.volume = volume;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    return new VolumeFile(inner.open(path, mode), volume);
  }

  @Override
  public void syncDirectory(String directory) {
    volume.transfer(PAGE_BYTES);
    inner.syncDirectory(directory);
  }

  private static final class VolumeFile extends ForwardingVfs.File {
    private final Volume volume;
    private final AtomicLong dirtyBytes = new AtomicLong();

    VolumeFile(VfsFile inner, Volume volume) {
      super(inner);
      this.volume = volume;
    }

    @Override
    public boolean isCached(long position, long length) {
      return volume.hasPageCache() && inner.isCached(position, length);
    }

    @Override
    public int read(long position, MemorySegment target) {
      boolean cached = isCached(position, target.byteSize());
      int read = inner.read(position, target);
      if (!cached) volume.transfer(read);
      return read;
    }

    @Override
    public MemorySegment map(long position, long length, Arena arena) {
      boolean cached = isCached(position, length);
      MemorySegment mapped = inner.map(position, length, arena);
      if (!cached) volume.transfer(length);
      return mapped;
    }

    @Override
    public void write(long position, MemorySegment source) {
      inner.write(position, source);
      addDirty(source.byteSize());
    }

    /** The file system {@code os} allocates by writing zeros. */
    @Override
    public void allocate(long size) {
      long added = size - inner.size();
      inner.allocate(size);
      if (added > 0) addDirty(added);
    }

    private void addDirty(long bytes) {
      if (dirtyBytes.addAndGet(bytes) > MAX_DIRTY_BYTES) writeBack();
    }

    private void writeBack() {
      volume.transfer(dirtyBytes.getAndSet(0));
    }

    @Override
    public void sync() {
      writeBack();
      inner.sync();
    }

    @Override
    public void close() {
      if (dirtyBytes.get() > 0) writeBack();
      inner.close();
    }
  }
}
