package nokv.standby;

import java.util.List;
import nokv.api.WriteBatch;
import nokv.runtime.standby.StandbyRecord;

/** The store of a standby as its {@link RoundApplier} writes it. All methods block. Not thread-safe. */
sealed interface Destination permits NodeDestination, ClusterDestination {
  /** Returns how many pages one commit may have. */
  int maxPagesOfCommit();

  /**
   * Prepares the next write, at the start and after a failure.
   *
   * @return false if another process applies the changes
   */
  boolean claim();

  /** Like {@link #claim}, but displaces another process. */
  void seize();

  /** Makes writes fail until the next claim, if another process may write meanwhile. */
  void release();

  /** Throws if this write would be refused for its size, also alone. */
  void checkSize(WriteBatch.Put put);

  /**
   * Commits writes, and returns their version.
   *
   * @throws nokv.api.TransactionTooLargeException if nothing was written for this reason
   * @throws nokv.api.ConflictException if another process has taken over
   */
  long write(List<WriteBatch.Write> writes);

  /**
   * Commits the record of the promotion durably, and reports it to the standby. Its version is above that of its
   * position: values can contain versions of the source, which must not be given again. Those of Redis collections do.
   */
  void promote(StandbyRecord promoted);
}
