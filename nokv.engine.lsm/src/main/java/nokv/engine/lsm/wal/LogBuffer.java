package nokv.engine.lsm.wal;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import nokv.runtime.memory.BufferPool;
import org.jspecify.annotations.Nullable;

/**
 * An off-heap buffer of adjacent records, so that a group is written to the log at once. A large group borrows memory
 * until it is written. Not thread-safe.
 */
final class LogBuffer implements AutoCloseable {
  /** Size of the pool's buffers. */
  static final int POOLED_BYTES = 1 << 20;
  /** Enough for the usual group, so that it needs nothing of the pool. */
  private static final int OWN_BYTES = 16 << 10;

  private final CRC32C crc = new CRC32C();
  private final Arena arena = Arena.ofShared();
  private final MemorySegment own = arena.allocate(OWN_BYTES);
  private final ByteBuffer ownView = own.asByteBuffer();
  private final BufferPool pool;
  private BufferPool.@Nullable Buffer pooled;
  private @Nullable Arena larger;
  private MemorySegment buffer = own;
  private ByteBuffer view = ownView;
  private int bytes;

  /** @param pool closed with this buffer */
  LogBuffer(BufferPool pool) {
    this.pool = pool;
  }

  int bytes() {
    return bytes;
  }

  /**
   * Adds a record. Returns the memory for its payload, which must be filled before the next call. The parameters are
   * those of {@link WalRecord#header}.
   */
  MemorySegment add(int type, int length, int segment, long durable) {
    int whole = WalRecord.HEADER_BYTES + length;
    reserve((long) bytes + whole);
    WalRecord.header(buffer, bytes, type, length, segment, durable);
    MemorySegment payload = buffer.asSlice(bytes + WalRecord.HEADER_BYTES, length);
    bytes += whole;
    return payload;
  }

  private void reserve(long needed) {
    if (needed <= buffer.byteSize()) return;
    if (needed > Integer.MAX_VALUE)
      throw new IllegalStateException("a group of " + needed + " bytes; write the records staged so far first");
    if (needed <= POOLED_BYTES) {
      BufferPool.Buffer borrowed = pool.acquire();
      MemorySegment.copy(buffer, 0, borrowed.memory(), 0, bytes);
      pooled = borrowed;
      buffer = borrowed.memory();
      view = borrowed.view();
    } else {
      enlarge(Math.min(Integer.MAX_VALUE, Math.max(needed, 2 * buffer.byteSize())));
    }
  }

  private void enlarge(long size) {
    @SuppressWarnings("MustBeClosedChecker") // closed by returnMemory()
    Arena other = Arena.ofShared();
    MemorySegment copy = other.allocate(size);
    MemorySegment.copy(buffer, 0, copy, 0, bytes);
    returnMemory();
    larger = other;
    buffer = copy;
    view = buffer.asByteBuffer();
  }

  private void returnMemory() {
    buffer = own;
    view = ownView;
    if (pooled != null) pool.release(pooled);
    pooled = null;
    if (larger != null) larger.close();
    larger = null;
  }

  /** Computes the checksums and returns all records as they are written to the file. */
  MemorySegment seal() {
    for (int at = 0; at < bytes; at += WalRecord.HEADER_BYTES + WalRecord.length(buffer, at))
      WalRecord.seal(buffer, view, crc, at);
    return buffer.asSlice(0, bytes);
  }

  void clear() {
    bytes = 0;
    returnMemory();
  }

  @Override
  public void close() {
    returnMemory();
    pool.close();
    arena.close();
  }
}
