package nokv.spi.fetch;

import java.util.concurrent.CompletionStage;

/**
 * A read in {@link MemoryOnly} needs data from a disk or from another process. The fetch of these data has begun. The
 * reader stays usable, but a cursor that has thrown this can only be closed.
 */
public final class MissException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final transient CompletionStage<?> fetch;
  private final boolean fillsCache;

  /** Creates the miss of a cache. The fetch completes when the data have arrived, or could not be read. */
  public MissException(CompletionStage<?> fetch) {
    this(fetch, true);
  }

  /** @param fillsCache see {@link #fillsCache} */
  public MissException(CompletionStage<?> fetch, boolean fillsCache) {
    super("the data are not in memory", null, false, false);
    this.fetch = fetch;
    this.fillsCache = fillsCache;
    MemoryOnly.onMiss(this);
  }

  /**
   * Returns the fetch. After it, the same read may miss again: it may need further data, or a cache may be too small.
   * So a caller limits its attempts, and then reads outside of {@link MemoryOnly}, which also reports a failure.
   */
  public CompletionStage<?> fetch() {
    return fetch;
  }

  /** Returns false if only the abandoned reader gets the data, as from another process: a new one would miss again. */
  public boolean fillsCache() {
    return fillsCache;
  }
}
