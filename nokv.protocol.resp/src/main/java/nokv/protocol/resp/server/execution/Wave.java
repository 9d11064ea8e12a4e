package nokv.protocol.resp.server.execution;

/*
 * Why batches start in waves
 *
 * Most of a commit's cost is the same for one key and for many: messages, syncs and changes of thread. Batches that
 * start together share them, even if each has its own region and outcome. So while a busy wave is on its way, further
 * jobs gather for the next one. A region without a leader stalls no other: once half of the batches have ended, the
 * rest get only as much time again.
 *
 * Clients that wait for their replies would settle into parts that alternate, and each part would pay for a whole
 * wave. So after a large wave its clients get half the time that it has taken to come back.
 */
/** The batches of a gateway that start together. Guarded by the {@link WriteQueue}. */
final class Wave {
  private static final long MAX_HOLD_NANOS = 5_000_000;
  /** Fewer clients gain too little by sharing a commit to wait for each other. */
  private static final int MIN_CLIENTS = 4;

  private boolean open = true;
  private long startNanos;
  private long holdsUntilNanos;
  private int batches;
  private int running;
  private int answered;
  /** The answered clients that have not sent another job. */
  private int missing;

  /** Returns true until the first batch begins to execute; then no further one joins. */
  boolean isOpen() {
    return open;
  }

  void addBatch() {
    batches++;
    running++;
  }

  /** @param allRunning the number of running batches, also of earlier waves */
  void onExecuting(int allRunning, long now, long maxNanos) {
    if (!open) return;
    open = false;
    startNanos = now;
    holdsUntilNanos = allRunning >= MIN_CLIENTS ? now + maxNanos : now;
  }

  void onBatchEnded(int clients, long now) {
    answered += clients;
    missing += clients;
    long nanos = now - startNanos;
    if (--running == 0) {
      holdsUntilNanos = answered >= MIN_CLIENTS && missing > 0 ? now + Math.min(MAX_HOLD_NANOS, nanos / 2) : now;
    } else if (running == batches / 2 && holdsUntilNanos - now > nanos) {
      holdsUntilNanos = now + nanos;
    }
  }

  /** Returns true if the wave has waited for this job only. */
  boolean onJob() {
    if (missing == 0 || --missing > 0 || running > 0) return false;
    holdsUntilNanos = startNanos;
    return true;
  }

  /** Returns for how long the next wave has to wait; 0 or less = it may start. */
  long holdNanos(long now) {
    return open ? 0 : holdsUntilNanos - now;
  }
}
