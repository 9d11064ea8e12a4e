package nokv.spi.internal;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Abandons work that would hold up other clients. The caller undoes the work, and runs it again later or on another
 * thread. A store throws this only for a miss in {@link MemoryOnly}. Its reader then stays usable, but a cursor that
 * has thrown can only be closed.
 */
public final class RerunException extends RuntimeException {
  private static final long serialVersionUID = 1L;
  private static final CompletionStage<?> NO_FETCH = CompletableFuture.completedStage(true);

  /** Why the work was abandoned. */
  public enum Reason {
    /** A read needs the disk. Its fetch fills a cache, from which any reader gets the data. */
    CACHE_MISS,
    /** A read needs another process. Only the abandoned reader gets the data: a new one would miss again. */
    REMOTE_MISS,
    /**
     * A read needs the outcome of a commit in progress. Its fetch is a short wait, after which the abandoned reader can
     * go on. A new reader may meet the next commit.
     */
    PENDING_COMMIT,
    /** Another process is slow to answer a read for which several clients wait. */
    LATE_READ,
    /** The work takes too long for a thread that it shares. */
    TOO_LONG,
    /** A script that has written was killed. Its next run only replies the error. */
    KILLED
  }

  private final Reason reason;
  private final transient CompletionStage<?> fetch;

  /** Abandons work that waits for no data. */
  public RerunException(Reason reason) {
    this(reason, NO_FETCH);
  }

  /** @param fetch has begun, and completes when the data have arrived or could not be read */
  public RerunException(Reason reason, CompletionStage<?> fetch) {
    super(null, null, false, false);
    this.reason = reason;
    this.fetch = fetch;
    if (isMiss()) MemoryOnly.onMiss(this);
  }

  /** Returns a {@link Reason#CACHE_MISS}. */
  public static RerunException miss(CompletionStage<?> fetch) {
    return new RerunException(Reason.CACHE_MISS, fetch);
  }

  public Reason reason() {
    return reason;
  }

  /** Returns true if a read in {@link MemoryOnly} has not found its data in the memory of this process. */
  public boolean isMiss() {
    return reason == Reason.CACHE_MISS || reason == Reason.REMOTE_MISS || reason == Reason.PENDING_COMMIT;
  }

  /** Returns true if a new reader can find the data after the fetch. */
  public boolean fillsCache() {
    return reason == Reason.CACHE_MISS;
  }

  /**
   * Returns the fetch. After it, the same read may miss again: it may need further data, or a cache may be too small.
   * So a caller limits its attempts, and then reads outside of {@link MemoryOnly}, which also reports a failure.
   */
  public CompletionStage<?> fetch() {
    return fetch;
  }

  @Override
  public String getMessage() {
    return switch (reason) {
      case CACHE_MISS, REMOTE_MISS -> "the data are not in memory";
      case PENDING_COMMIT -> "a commit of the same keys is in progress";
      case LATE_READ -> "the cluster has not answered a read in time";
      case TOO_LONG -> "the command takes too long for its thread";
      case KILLED -> "the script was killed";
    };
  }
}
