package nokv.protocol.resp.server.execution;

import nokv.protocol.resp.server.execution.StoreLocation;

/** Hides the product's class of this name. Simulated work takes no time, so it would never choose lanes. */
final class LanePlanner {
  private static final int LANES = 8;

  private int batches;

  LanePlanner(int maxLanes, StoreLocation.BatchLimits limits) {}

  void onExecuted(int requests, long nanos, int records) {}

  int lanesFor(int requests) {
    return ++batches % 4 == 0 ? 1 : Math.min(requests, LANES);
  }

  /** Some batches leave requests for the next one. */
  int requestsFor(int lanes) {
    return batches % 3 == 0 ? 3 : Integer.MAX_VALUE;
  }

  void onMerged(int requests, long nanos) {}

  void onLost() {}
}
