package nokv.engine.lsm.pacing;

import java.lang.foreign.MemorySegment;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/** A view of a file system that writes and deletes in the steps of a {@link DiskPacer}. Thread-safe. */
final class PacedVfs extends ForwardingVfs {
  private final DiskPacer.Lane lane;

  PacedVfs(Vfs inner, DiskPacer.Lane lane) {
    super(inner);
    this.lane = lane;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    VfsFile file = inner.open(path, mode);
    return mode == Mode.READ ? file : new PacedFile(file);
  }

  /** Discarding blocks occupies the disk. The file is not truncated in steps, because a checkpoint may link to it. */
  @Override
  public void delete(String path) {
    lane.step(() -> inner.delete(path));
  }

  /** The view does not own the file system. */
  @Override
  public void close() {}

  private final class PacedFile extends File {
    private long unsyncedBytes;
    /** The caller may take the failed sync of a step for a failed write, and must not get a second one. */
    private @Nullable VfsException syncFailure;

    PacedFile(VfsFile inner) {
      super(inner);
    }

    @Override
    public void write(long position, MemorySegment source) {
      for (long at = 0; at < source.byteSize();) {
        long step = lane.stepBytes();
        long piece = Math.min(source.byteSize() - at, step);
        if (unsyncedBytes + piece > step) lane.sync(unsyncedBytes, this::sync);
        inner.write(position + at, source.asSlice(at, piece));
        unsyncedBytes += piece;
        at += piece;
      }
    }

    @Override
    public void sync() {
      if (syncFailure != null) throw syncFailure;
      try {
        inner.sync();
        unsyncedBytes = 0;
      } catch (VfsException e) {
        syncFailure = e;
        throw e;
      }
    }
  }
}
