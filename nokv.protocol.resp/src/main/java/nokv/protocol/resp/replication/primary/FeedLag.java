package nokv.protocol.resp.replication.primary;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Measures how long the {@link ChangeFeed} has owed a step. Only a snapshot that is taken after a request satisfies it.
 * Thread-safe.
 */
final class FeedLag {
  private record Request(long nanos, CompletableFuture<Boolean> reached) {}

  /** The oldest request before the snapshot that the feed works towards, and the oldest after it; null = none. */
  private @Nullable Request current;
  private @Nullable Request next;
  private long snapshotNanos;
  /** True if the last snapshot had changes. Writes at other gateways have then probably followed it at once. */
  private boolean changing;

  /** Notes that there may be changes. Completes when the stream has all that were committed before this call. */
  synchronized CompletionStage<?> request(long nanos) {
    if (next == null)
      next = new Request(changing && current == null ? snapshotNanos : nanos, new CompletableFuture<>());
    return next.reached;
  }

  /** The feed is about to take a snapshot. */
  synchronized void onSnapshot(long nanos) {
    snapshotNanos = nanos;
    if (current != null) return; // its last one has failed, so the next request waits for a further step
    current = next;
    next = null;
  }

  /** The stream has reached the last snapshot. */
  synchronized void onReached(boolean hadChanges) {
    changing = hadChanges;
    if (current != null) current.reached.complete(true);
    current = null;
  }

  synchronized boolean isOwed() {
    return current != null || next != null;
  }

  /** Returns the age of the oldest open request; 0 = there is none. */
  synchronized long nanos(long now) {
    Request oldest = current != null ? current : next;
    return oldest == null ? 0 : now - oldest.nanos;
  }
}
