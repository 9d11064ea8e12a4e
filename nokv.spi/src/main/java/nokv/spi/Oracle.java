package nokv.spi;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;

/**
 * Source of hybrid timestamps (see {@link Timestamp}). Each timestamp is greater than all earlier ones from any oracle
 * of the same store, across threads, processes, restarts, leader changes and clock steps. Every process of a cluster
 * opens an oracle, so an oracle for clusters cannot keep timestamps in stock. Thread-safe.
 */
public interface Oracle extends AutoCloseable {
  /**
   * Returns a timestamp if one is available without waiting. This is the hot path of an embedded store, so
   * implementations must not allocate or hold a lock for long. An oracle may always return 0: an embedded store then
   * calls {@link #next} about once a second, and continues from the answer by its monotonic clock.
   *
   * @return the timestamp; 0 = none available, use {@link #next}
   */
  long tryNext();

  /**
   * Returns a timestamp without blocking. Concurrent requests share a round trip.
   *
   * @return completes with the timestamp
   */
  CompletionStage<Long> next();

  /**
   * Returns the store's time if it is known without a request. Lifetimes count from this time, and the physical part of
   * timestamps follows it. It has a steady rate even if wall clocks are set, so it can differ from them. Override
   * this method if {@link #tryNext} often returns 0: in a cluster, each command with a time to live otherwise waits for
   * a timestamp of its own.
   *
   * @return milliseconds since 1970; 0 = unknown, use {@link #now}
   */
  default long tryNow() {
    return Timestamp.physicalMillis(tryNext());
  }

  /**
   * Returns the store's time without blocking, see {@link #tryNow}.
   *
   * @return completes with milliseconds since 1970
   */
  default CompletionStage<Long> now() {
    long known = tryNow();
    return known != 0 ? CompletableFuture.completedFuture(known) : next().thenApply(Timestamp::physicalMillis);
  }

  /**
   * Asks the oracles of this store to move their time past a timestamp of another store, whose clock is ahead. That may
   * take some seconds, so the caller waits until {@link #next} returns a greater one. By default, nothing is moved.
   *
   * @param timestamp the timestamp
   * @return completes when the request is durable
   */
  default CompletionStage<?> advancePast(long timestamp) {
    return CompletableFuture.completedFuture(timestamp);
  }

  /**
   * Returns the oracle's statistics.
   *
   * @return a JSON tree, see {@link Command}
   */
  Map<String, Object> stats();

  /** Stops the oracle. Pending and later requests fail with {@link nokv.api.ClosedException}. */
  @Override
  void close();
}
