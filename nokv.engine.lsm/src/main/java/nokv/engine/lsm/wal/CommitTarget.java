package nokv.engine.lsm.wal;

import java.util.concurrent.CompletionStage;
import nokv.api.DiskFullException;
import nokv.spi.EngineBatch;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/**
 * The engine as {@link CommitQueue} sees it. The methods are called by one thread at a time and must not wait for a
 * commit of the queue.
 */
public interface CommitTarget {
  /**
   * Ensures that the memtable can take about {@code bytes} more and seals it if it is full. Called before each group,
   * when no batch is partly applied.
   *
   * @return null if there is room. Otherwise the queue waits for the stage without blocking a thread, then asks again.
   *     If the stage fails, the group fails with its cause; closing the engine must complete the stage that way
   */
  @Nullable
  CompletionStage<?> makeRoom(long bytes);

  /**
   * Releases the space reserved for a full disk to the log. Returns true if there was any, so that the write is worth a
   * retry.
   */
  default boolean releaseReservedSpace(DiskFullException cause) {
    return false;
  }

  /**
   * Called when a group failed because the disk is full. The engine should free garbage.
   *
   * @param bytes size of the group
   */
  default void onDiskFull(DiskFullException cause, long bytes) {}

  /** Throttling of writers, in proportion to compaction debt: nanoseconds per byte written; 0 = none. Thread-safe. */
  double delayNanosPerByte();

  /** The temperature of a key, which decides which values are stored together. */
  ValueStore.Temperature temperature(int family, byte[] key);

  /**
   * Applies a batch to the memtable. Readers must not see it before {@link #publish}.
   *
   * @param pointers a pointer for each entry whose value is in the value store, otherwise null; null if all values are
   *     inline
   */
  void apply(EngineBatch batch, @Nullable ValuePointer @Nullable [] pointers, long sequence);

  /** Makes everything up to {@code sequence} visible to readers. */
  void publish(long sequence);
}
