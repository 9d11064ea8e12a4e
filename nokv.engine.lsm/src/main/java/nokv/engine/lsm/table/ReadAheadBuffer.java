package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import nokv.engine.lsm.table.TableFormat.Handle;
import nokv.spi.VfsFile;

/**
 * Reads a file sequentially in pieces and returns blocks from them. The first piece has {@value #MIN_BYTES} bytes,
 * and each further one twice as many as the previous, up to a limit. Not thread-safe.
 */
final class ReadAheadBuffer {
  private static final int MIN_BYTES = 16 << 10;

  private final VfsFile file;
  private final Fetcher fetcher;
  private final long end;
  private final int maxBytes;
  private int next = MIN_BYTES;
  private MemorySegment buffer = MemorySegment.NULL;
  private MemorySegment piece = MemorySegment.NULL;
  private long pieceAt;

  /**
   * @param end offset at which to stop reading
   * @param mostBytes limit of a piece, unless a block is larger
   */
  ReadAheadBuffer(VfsFile file, Fetcher fetcher, long end, int mostBytes) {
    this.file = file;
    this.fetcher = fetcher;
    this.end = end;
    this.maxBytes = mostBytes;
  }

  /** Returns the bytes of a block with its trailer, or fewer at the end of the file. Valid until the next call. */
  MemorySegment block(Handle handle) {
    long length = handle.end() - handle.offset();
    if (!contains(handle)) {
      boolean slow = Thread.currentThread().isVirtual() && needsDisk(handle);
      long bytes = nextPieceBytes(handle);
      next = Math.min(2 * next, maxBytes);
      if (buffer.byteSize() < bytes) buffer = MemorySegment.ofArray(new byte[Math.toIntExact(bytes)]);
      pieceAt = handle.offset();
      piece = MemorySegment.NULL;
      piece = slow ? fetcher.await(() -> readPiece(bytes)) : readPiece(bytes);
    }
    return piece.asSlice(handle.offset() - pieceAt, Math.min(length, piece.byteSize()));
  }

  /** Returns true if {@link #block} would wait for the disk. */
  boolean needsDisk(Handle handle) {
    return !contains(handle) && !file.isCached(handle.offset(), nextPieceBytes(handle));
  }

  private boolean contains(Handle handle) {
    return handle.offset() >= pieceAt && handle.end() <= pieceAt + piece.byteSize();
  }

  private long nextPieceBytes(Handle handle) {
    return Math.max(handle.end() - handle.offset(), Math.min(next, end - handle.offset()));
  }

  private MemorySegment readPiece(long bytes) {
    return buffer.asSlice(0, file.read(pieceAt, buffer.asSlice(0, bytes)));
  }
}
