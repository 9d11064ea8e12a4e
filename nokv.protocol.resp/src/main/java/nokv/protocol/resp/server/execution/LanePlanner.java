package nokv.protocol.resp.server.execution;

/**
 * Decides by the cost of earlier batches whether {@link Lanes} would save time. Thread-safe; the batches of a cluster
 * may overwrite each other's estimates.
 */
final class LanePlanner {
  /** Twice what dividing and merging take: lanes must save that much, because they compete with flushes and clients. */
  private static final long COST_OF_REQUEST_NANOS = 1_000;
  private static final long COST_OF_RECORD_NANOS = 500;
  /** Several times what it takes to wake a thread. */
  private static final long MIN_LANE_NANOS = 200_000;
  private static final int MAX_PAUSE_BATCHES = 255;

  private final int maxLanes;
  private final StoreLocation.BatchLimits limits;
  private volatile double requestNanos;
  private volatile double requestRecords;
  /** The batches without lanes after an attempt. Doubles with each that fails, and halves with each other. */
  private volatile int pause;
  private volatile int pauseLeft;

  LanePlanner(int maxLanes, StoreLocation.BatchLimits limits) {
    this.maxLanes = maxLanes;
    this.limits = limits;
  }

  /** Notes the cost of requests that were executed, in the time of one thread and in written records. */
  void onExecuted(int requests, long nanos, int records) {
    if (requests == 0) return;
    requestNanos = (3 * requestNanos + (double) nanos / requests) / 4;
    requestRecords = (3 * requestRecords + (double) records / requests) / 4;
  }

  /** Returns the number of lanes to try for a batch with so many requests; 1 = the batch executes them itself. */
  int lanesFor(int requests) {
    double nanos = requestNanos;
    int lanes = Math.clamp(Math.min(requests, (long) (requests * nanos / MIN_LANE_NANOS)), 1, maxLanes);
    if (nanos - nanos / lanes < COST_OF_REQUEST_NANOS + COST_OF_RECORD_NANOS * requestRecords) return 1;
    int left = pauseLeft;
    if (left == 0) return lanes;
    pauseLeft = left - 1;
    return 1;
  }

  /** Returns how many requests are likely to stay within the limits of a batch. Lanes cannot stop halfway. */
  int requestsFor(int lanes) {
    return (int) Math.max(lanes, Math.min(lanes * limits.nanos() / requestNanos, limits.records() / requestRecords));
  }

  void onAttempt(boolean succeeded) {
    pause = succeeded ? pause / 2 : Math.min(2 * pause + 1, MAX_PAUSE_BATCHES);
    pauseLeft = succeeded ? 0 : pause;
  }
}
