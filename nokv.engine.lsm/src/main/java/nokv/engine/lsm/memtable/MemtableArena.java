package nokv.engine.lsm.memtable;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Cleaner;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * An arena of off-heap memory: a bump allocator that frees everything at once. It grows in chunks of
 * {@value #CHUNK_BYTES} bytes. An allocation never crosses a chunk and is identified by a 32-bit reference, which holds
 * the number of the chunk and the position in it in units of {@value #UNIT} bytes. An allocation larger than a chunk
 * gets a chunk of its own size.
 *
 * <p>One thread allocates. Other threads may use a reference after they read it with acquire from a location that the
 * allocating thread wrote with release.
 */
final class MemtableArena implements AutoCloseable {
  static final int UNIT = 8;
  static final int CHUNK_BYTES = 1 << 20;
  /** The first chunk is smaller, since a memtable that is never written to needs little more than its root. */
  private static final int FIRST_CHUNK_BYTES = 32 << 10;
  /** The null reference. The first unit of the first chunk is never allocated. */
  static final int NULL = 0;

  private static final int UNIT_SHIFT = 3;
  private static final int PLACE_BITS = 17;
  private static final int PLACE_MASK = (1 << PLACE_BITS) - 1;
  private static final int CACHE_LINE = 64;
  /** Memory of a chunk is zeroed one page at a time, so that no allocation waits for a whole chunk. */
  private static final int CLEARED_BYTES = 4 << 10;
  /** Limit of the reference format, whose highest bit is reserved for callers: 16 GiB. */
  private static final int MAX_CHUNKS = 1 << (Integer.SIZE - 1 - PLACE_BITS);

  private final Arena arena = Arena.ofShared();
  /** Both arrays are volatile, because a reader could otherwise see a larger copy before its content. */
  private volatile MemorySegment[] chunks = new MemorySegment[64];
  /** The used bytes of each full chunk; 0 = not full yet. */
  private volatile int[] fullBytes = new int[64];
  private int count;
  /** Number of chunks in memory: {@link #count} and those left from an earlier use. */
  private int allocatedChunks;
  private boolean reusable = true;
  /** The chunk being filled, the offset of its free part, and the offset up to which it is zeroed. */
  private int current;
  private long currentBytes;
  private long usedInChunk;
  private long zeroedBytes;
  private final AtomicLong allocatedBytes = new AtomicLong();
  private volatile long reservedBytes;
  private volatile Cleaner.@Nullable Cleanable cleanable;

  MemtableArena() {
    reset();
  }

  /** Allocates zeroed memory, aligned to {@value #UNIT} bytes, and returns its reference. */
  int allocate(long bytes) {
    long rounded = bytes + UNIT - 1 & -UNIT;
    allocatedBytes.setRelease(allocatedBytes.getPlain() + rounded);
    if (rounded > currentBytes - usedInChunk) {
      // A large allocation gets its own chunk, so that at most a quarter of the current one is wasted.
      if (rounded > CHUNK_BYTES / 4) {
        reusable = false;
        return addChunk(rounded) << PLACE_BITS;
      }
      nextChunk();
    }
    int reference = current << PLACE_BITS | (int) (usedInChunk >>> UNIT_SHIFT);
    usedInChunk += rounded;
    if (usedInChunk > zeroedBytes) zeroAhead();
    return reference;
  }

  private void zeroAhead() {
    long end = usedInChunk + CLEARED_BYTES - 1 & -CLEARED_BYTES;
    chunks[current].asSlice(zeroedBytes, end - zeroedBytes).fill((byte) 0);
    zeroedBytes = end;
  }

  /** Continues in a chunk from an earlier use, or in a new one, which is zeroed already. */
  private void nextChunk() {
    if (count > 0) fullBytes[current] = (int) usedInChunk;
    usedInChunk = 0;
    boolean recycled = count < allocatedChunks;
    current = recycled ? count++ : addChunk(count == 0 ? FIRST_CHUNK_BYTES : CHUNK_BYTES);
    currentBytes = chunks[current].byteSize();
    zeroedBytes = recycled ? 0 : currentBytes;
  }

  private int addChunk(long bytes) {
    if (count == MAX_CHUNKS)
      throw new IllegalStateException("a memtable cannot have more than " + MAX_CHUNKS + " chunks");
    if (allocatedChunks == chunks.length) {
      chunks = Arrays.copyOf(chunks, 2 * allocatedChunks);
      fullBytes = Arrays.copyOf(fullBytes, 2 * allocatedChunks);
    }
    MemorySegment chunk = arena.allocate(bytes, CACHE_LINE);
    reservedBytes += bytes;
    chunks[allocatedChunks++] = chunks[count];
    chunks[count] = chunk;
    return count++;
  }

  /** Returns true if no allocation has its own chunk: all chunks have the standard size and were filled in order. */
  boolean isReusable() {
    return reusable;
  }

  /** Discards all allocations but keeps the memory. */
  void reset() {
    count = 0;
    Arrays.fill(fullBytes, 0);
    nextChunk();
    usedInChunk = UNIT;
    allocatedBytes.setRelease(0);
  }

  MemorySegment segment(int reference) {
    return chunks[reference >>> PLACE_BITS];
  }

  static long offset(int reference) {
    return (long) (reference & PLACE_MASK) << UNIT_SHIFT;
  }

  static int chunk(int reference) {
    return reference >>> PLACE_BITS;
  }

  /** The first allocation in or after a chunk. The first chunk stays empty if the first allocation is larger. */
  int firstOf(int chunk) {
    if (chunk > 0) return chunk << PLACE_BITS;
    return fullBytes[0] == UNIT ? firstOf(1) : 1;
  }

  /**
   * Returns the allocation that followed another one, given the bytes of that. There must be one, and the arena must
   * be {@link #isReusable reusable}.
   */
  int following(int reference, long bytes) {
    int chunk = chunk(reference);
    long end = offset(reference) + (bytes + UNIT - 1 & -UNIT);
    return fullBytes[chunk] == end ? firstOf(chunk + 1) : chunk << PLACE_BITS | (int) (end >>> UNIT_SHIFT);
  }

  /** Allocated bytes. */
  long usedBytes() {
    return allocatedBytes.getAcquire();
  }

  /** Bytes obtained from the system. */
  long reservedBytes() {
    return reservedBytes;
  }

  void closeWhenUnreachable(Cleaner cleaner) {
    cleanable = cleaner.register(this, arena::close);
  }

  @Override
  public void close() {
    if (cleanable instanceof Cleaner.Cleanable once) once.clean();
    else arena.close();
  }
}
