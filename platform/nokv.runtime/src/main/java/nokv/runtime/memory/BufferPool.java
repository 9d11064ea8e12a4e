package nokv.runtime.memory;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import nokv.spi.MemoryBudget;

/**
 * Off-heap buffers of one size that all stores with the same {@link MemoryBudget} use in turn. A store needs a buffer
 * only while it writes, so idle stores cost nothing, and a few buffers serve many stores.
 *
 * <p>The budget counts the buffers that exist: those in use, and up to {@value #MAX_IDLE} others. Thread-safe.
 */
public final class BufferPool implements AutoCloseable {
  private static final int MAX_IDLE = 4;

  private final MemoryBudget budget;
  private final String owner;
  private final int bytes;
  private final BlockingQueue<Buffer> idle = new ArrayBlockingQueue<>(MAX_IDLE);
  private int users;

  /**
   * A buffer. One thread at a time may use it.
   *
   * @param arena owns the memory
   * @param memory the memory, with undefined content
   * @param view the same memory
   */
  public record Buffer(Arena arena, MemorySegment memory, ByteBuffer view) {}

  /** The pools of a budget, by owner. */
  private static final class Pools {
    final Map<String, BufferPool> byOwner = new ConcurrentHashMap<>();
  }

  /**
   * Returns the pool that all stores with a budget share. Each caller closes it once.
   *
   * @param owner name of the part, for statistics
   * @param bytes size of a buffer, always the same for one owner
   */
  public static BufferPool of(MemoryBudget budget, String owner, int bytes) {
    // The pool outlives this store, and must not keep its read limiter.
    return budget.shared(Pools.class, Pools::new).byOwner
        .computeIfAbsent(owner, name -> new BufferPool(budget.forStore(), name, bytes)).join();
  }

  private BufferPool(MemoryBudget budget, String owner, int bytes) {
    this.budget = budget;
    this.owner = owner;
    this.bytes = bytes;
  }

  private synchronized BufferPool join() {
    users++;
    return this;
  }

  /**
   * Takes a buffer out of the pool, or creates one. Does not wait.
   *
   * @return the buffer; give it back with {@link #release}
   */
  public Buffer acquire() {
    Buffer pooled = idle.poll();
    if (pooled != null) return pooled;
    budget.use(owner, bytes);
    @SuppressWarnings("MustBeClosedChecker") // closed by free()
    Arena arena = Arena.ofShared();
    MemorySegment memory = arena.allocate(bytes);
    return new Buffer(arena, memory, memory.asByteBuffer());
  }

  /**
   * Gives a buffer back. The caller must not use it any more.
   *
   * @param buffer a buffer from {@link #acquire}
   */
  public void release(Buffer buffer) {
    if (!idle.offer(buffer)) free(buffer);
  }

  private void free(Buffer buffer) {
    buffer.arena.close();
    budget.use(owner, -bytes);
  }

  /** Ends the use by one store, which must have released its buffers. The last one frees the memory. */
  @Override
  public synchronized void close() {
    if (--users > 0) return;
    for (Buffer buffer; (buffer = idle.poll()) != null;) free(buffer);
  }
}
