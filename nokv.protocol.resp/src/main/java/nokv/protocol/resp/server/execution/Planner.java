package nokv.protocol.resp.server.execution;

import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.Plan;
import org.jspecify.annotations.Nullable;

/** Chooses the {@link Plan} of a request in a pipeline that writes. Its functions are pure. */
final class Planner {
  /** A request with more arguments takes milliseconds. */
  private static final int MAX_SHARED_ARGUMENTS = 8192;
  /** Enough for index, block and value of both a key and one of its elements. */
  private static final int MAX_MISSES = 8;
  /** Higher, because a script that waits holds other clients. */
  private static final int MAX_SCRIPT_MISSES = 64;

  private Planner() {}

  /**
   * Returns the plan for the next attempt at a request.
   *
   * @param deferral why its last attempt has ended; null = this is the first
   * @param isPrompt true if its whole pipeline is short enough for an event loop
   * @param batchBytes the size of a batch
   */
  static Plan plan(Request request, @Nullable Deferral deferral, boolean isPrompt, long batchBytes) {
    if (!request.sharesCommit() && request.sweeps()) return Plan.EXCLUSIVE;
    if (looksLong(request, batchBytes) || deferral != null && provedLong(request, deferral)) return Plan.ALONE;
    return isPrompt && request.sharesCommit() ? Plan.LOOP : Plan.BATCH;
  }

  private static boolean looksLong(Request request, long batchBytes) {
    return request.args().length > MAX_SHARED_ARGUMENTS || request.bytes() > batchBytes || request.readsAnyKeys();
  }

  /** A request that keeps missing must wait for its reads, so that it ends with a cache of any size. */
  private static boolean provedLong(Request request, Deferral deferral) {
    return deferral.cause() != Deferral.Cause.MISS
        || deferral.misses() > (request.runsScript() ? MAX_SCRIPT_MISSES : MAX_MISSES);
  }

  /** Returns true if a request keeps many changes on the heap, and so takes one of {@link WriteQueue#LARGE_SLOTS}. */
  static boolean needsSlot(Request request, @Nullable Deferral deferral) {
    return (request.args().length > MAX_SHARED_ARGUMENTS
        || deferral != null && deferral.cause() == Deferral.Cause.MANY_ELEMENTS) && request.isConfined();
  }
}
