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

  /** Returns true if {@link #admit} would accept so many bytes without waiting for the disk. */
  default boolean admitsAtOnce(long bytes) {
    return true;
  }

  /**
   * Charges a commit to the space of the disk, until {@link #onWritten}. Only the leader calls this.
   *
   * @param batch null = records of a replicator
   * @throws DiskFullException the commit must fail
   */
  default void admit(@Nullable EngineBatch batch, long bytes) {}

  /** Called by the leader when the admitted commits are written or have failed. */
  default void onWritten() {}

  /**
   * Called by the leader when the file system has had no space for a group. Returns true if there is space now.
   *
   * @param hasRecords true if the group has records of a replicator
   */
  default boolean onNoSpace(DiskFullException cause, long bytes, boolean hasRecords) {
    return false;
  }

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
