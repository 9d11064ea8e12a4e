package nokv.spi.txn;

import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;

/**
 * A store that several processes write, and that can tell what reads cannot: that an absent key has existed in between.
 * Thread-safe.
 *
 * <p>Preview.
 */
@FunctionalInterface
public interface KeyHistory {
  /**
   * Finds out whether a key was changed between two timestamps. Does not block.
   *
   * @param family the column family
   * @param key the key
   * @param after exclusive
   * @param until inclusive; a timestamp that the store has given out
   * @return completes with the answer, or fails with {@link nokv.api.SnapshotTooOldException} if it is no longer known
   */
  CompletionStage<Boolean> wasChanged(ColumnFamily family, byte[] key, long after, long until);
}
