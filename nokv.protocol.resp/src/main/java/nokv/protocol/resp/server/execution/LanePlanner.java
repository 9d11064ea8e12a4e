package nokv.protocol.resp.server.execution;

/**
 * Decides whether a batch executes in {@link Lanes}, by comparing their elapsed time with that of one thread. No fixed
 * threshold would do: what lanes save depends on the commands, and on the processors that clients and flushes leave
 * idle. Thread-safe; the batches of a cluster may overwrite each other's estimates.
 */
final class LanePlanner {
  /** Lanes must be clearly faster, because they take processor time from event loops and flushes. */
  private static final double MAX_SHARE_OF_TIME = 0.8;
  /** Several times what it takes to wake a thread. */
  private static final long MIN_LANE_NANOS = 200_000;
  private static final int MAX_PAUSE_BATCHES = 255;
  /** After so many batches in lanes, one thread executes the next, because the commands may have become cheaper. */
  private static final int MAX_STREAK_BATCHES = 127;

  private final int maxLanes;
  private final StoreLocation.BatchLimits limits;
  private volatile double requestNanos;
  private volatile double requestRecords;
  /** The batches without lanes after an attempt. Doubles with each that is lost, and halves with each other. */
  private volatile int pause;
  private volatile int pauseLeft;
  private volatile int streak;
  /** The time of a request when lanes last lost. That says nothing about requests that take twice as long. */
  private volatile double lostAtNanos;

  LanePlanner(int maxLanes, StoreLocation.BatchLimits limits) {
    this.maxLanes = maxLanes;
    this.limits = limits;
  }

  /** Notes the time and the written records of requests that one thread has executed. */
  void onExecuted(int requests, long nanos, int records) {
    if (requests == 0) return;
    requestNanos = (requestNanos + (double) nanos / requests) / 2;
    requestRecords = (requestRecords + (double) records / requests) / 2;
    streak = 0;
    if (requestNanos > 2 * lostAtNanos) {
      pause = 0;
      pauseLeft = 0;
    }
  }

  /** Returns the number of lanes to try for a batch with so many requests; 1 = the batch executes them itself. */
  int lanesFor(int requests) {
    int lanes = Math.clamp(Math.min(requests, (long) (requests * requestNanos / MIN_LANE_NANOS)), 1, maxLanes);
    if (lanes == 1 || streak >= MAX_STREAK_BATCHES) return 1;
    int left = pauseLeft;
    if (left == 0) return lanes;
    pauseLeft = left - 1;
    return 1;
  }

  /** Returns how many requests are likely to stay within the limits of a batch. Lanes cannot stop halfway. */
  int requestsFor(int lanes) {
    return (int) Math.max(lanes, Math.min(lanes * limits.nanos() / requestNanos, limits.records() / requestRecords));
  }

  /** Notes the elapsed time of requests that lanes have executed, including their division and merge. */
  void onMerged(int requests, long nanos) {
    if (nanos > MAX_SHARE_OF_TIME * requests * requestNanos) {
      onLost();
      return;
    }
    pause = pause / 2;
    streak = streak + 1;
  }

  /** Notes that lanes have given up, or have saved no time. */
  void onLost() {
    pause = Math.min(2 * pause + 1, MAX_PAUSE_BATCHES);
    pauseLeft = pause;
    lostAtNanos = requestNanos;
  }
}
