package nokv.runtime.output;

import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/*
 * How a backup leaves space to a store
 *
 * The process that writes a backup cannot know which stores use the same disk, so it assumes one on every disk. A store
 * refuses new data when the free space falls to two reserves and its memtables, see `DiskWriter`. With the default
 * options, that is less than 3/16 of a small disk, and at most 320 MiB. Output leaves more, so that it fails first.
 */
/** A view of a file system whose writes fail before they take the space that a store needs. Thread-safe. */
public final class OutputVfs extends ForwardingVfs {
  private static final long MAX_LEFT_BYTES = 512 << 20;
  private static final int DISK_PER_LEFT_BYTES = 4;
  /** The disk is measured once for so many bytes. Smaller output passes, so a series can still stage small changes. */
  private static final long STEP_BYTES = 1 << 20;

  private final AtomicLong unmeasuredBytes = new AtomicLong();

  /** Use one view for all files of a backup. It does not own the file system. */
  public OutputVfs(Vfs inner) {
    super(inner);
  }

  /**
   * Refuses a write that would leave too little space.
   *
   * @throws VfsException with {@link VfsException.Cause#NO_SPACE}
   */
  public static void requireRoom(Vfs vfs, String directory, long bytes) {
    long left = Math.min(MAX_LEFT_BYTES, Path.of(directory).toFile().getTotalSpace() / DISK_PER_LEFT_BYTES);
    long free = vfs.freeBytes(directory);
    if (free - bytes >= left) return;
    throw new VfsException(VfsException.Cause.NO_SPACE, "the disk of " + directory + " has " + (free >> 20)
        + " MiB free, and its last " + (left >> 20) + " MiB are left for stores; free some space or use another disk",
        null);
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    VfsFile file = inner.open(path, mode);
    return mode == Mode.READ ? file : new File(file) {
      @Override
      public void write(long position, MemorySegment source) {
        if (unmeasuredBytes.addAndGet(source.byteSize()) >= STEP_BYTES) {
          requireRoom(OutputVfs.this, VfsFiles.parent(path), source.byteSize());
          unmeasuredBytes.set(0);
        }
        super.write(position, source);
      }
    };
  }

  @Override
  public void close() {}
}
