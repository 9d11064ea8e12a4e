package nokv.api;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * The committed changes of a range, without gaps.
 *
 * <p>Changes arrive within milliseconds and in the order of their versions. A reader that has fallen behind what is in
 * memory gets the backlog from disk, ordered by key, and writers do not wait for it. The stored entries at the beginning
 * are also ordered by key, each with its last value only. In both cases {@link ChangeBatch#resolved} tells when the
 * changes are complete.
 *
 * <p>One call at a time. {@link #close} may come from any thread.
 *
 * <p>A caller may give up a call: with {@code cancel}, {@code orTimeout} or {@code completeOnTimeout}, or with a
 * {@code get} that ends without the batch, on the returned future or on a stage derived from it. The next call then
 * returns the changes of that call, so an action that had already run for them sees them twice. The stream cannot see a
 * time limit on another future, such as that of {@code anyOf}: cancel the returned future too, or keep it.
 */
public interface ChangeStream extends AutoCloseable {
  /**
   * Waits for the next changes, for about a second.
   *
   * @return up to about 1 MiB of changes, or one; none if nothing was written
   * @throws UnavailableException if a part of the cluster does not answer; the next call continues
   * @throws SnapshotTooOldException if changes since the last batch may have been dropped
   * @throws ClosedException if the stream or the store is closed, also while this method waits
   */
  ChangeBatch next();

  /**
   * Returns the next changes without blocking.
   *
   * @return completes like {@link #next}
   */
  CompletionStage<ChangeBatch> nextAsync();

  /**
   * Returns the next changes without blocking, and waits for another time than {@link #nextAsync()}.
   *
   * @param wait how long to wait if nothing was written, however long; zero or less = return at once. A new stream then
   *     returns everything that was committed before its first call: its batches are complete with the first one that
   *     is resolved
   * @return completes like {@link #next}
   */
  CompletionStage<ChangeBatch> nextAsync(Duration wait);

  /** Ends the stream, which releases old versions. */
  @Override
  void close();
}
