package nokv.protocol.resp.commands.limit;

import nokv.spi.internal.RerunException;

/**
 * Limits the elements that a request works on while other clients wait for its thread: an event loop, or the task of a
 * shared batch. A request that exceeds the limit has no effect and throws {@link RerunException}.
 */
public final class ElementLimit {
  /** For each command on an event loop. */
  private static final int LOOP_ELEMENTS = 128;
  /** For each request of a shared batch on a task; some milliseconds. */
  private static final int SHARED_ELEMENTS = 4096;
  private static final int BATCH_ELEMENTS = 4 * SHARED_ELEMENTS;
  private static final int UNLIMITED = Integer.MAX_VALUE;

  private final TimeSlice slice = new TimeSlice();
  private Plan plan = Plan.ALONE;
  /** The elements that the command or request may still work on; negative = it has exceeded the limit. */
  private int left = UNLIMITED;
  private long batchElements;
  private long startNanos;

  /** Applies the limits of a plan to the following commands. */
  public void begin(Plan plan) {
    this.plan = plan;
    left = plan == Plan.LOOP ? LOOP_ELEMENTS : UNLIMITED;
    batchElements = 0;
  }

  public void remove() {
    begin(Plan.ALONE);
  }

  /**
   * Begins a request of a shared batch on a task.
   *
   * @param limits false for a request that would gain nothing by running alone
   */
  public void beginRequest(boolean limits, long nowNanos) {
    left = limits ? SHARED_ELEMENTS : UNLIMITED;
    startNanos = nowNanos;
  }

  /** Returns the time since {@link #beginRequest}; 0 = the request is in no shared batch on a task. */
  public long sharedNanos(long nowNanos) {
    return plan == Plan.BATCH ? nowNanos - startNanos : 0;
  }

  /** Returns true if an event loop executes the current command. */
  public boolean isOnLoop() {
    return plan == Plan.LOOP;
  }

  /** Returns true if the requests of a batch together have done enough for one commit. */
  public boolean isBatchFull() {
    return batchElements > BATCH_ELEMENTS;
  }

  public void beginCommand() {
    if (plan == Plan.LOOP) left = LOOP_ELEMENTS;
    else if (plan == Plan.BATCH) count(1);
  }

  /** Ends a command that takes too long for its thread. */
  public void exceed() {
    left = -1;
    throw new RerunException(RerunException.Reason.TOO_LONG);
  }

  /** Returns true if the last command has exceeded the limit. */
  public boolean isExceeded() {
    return left < 0;
  }

  /** Call before working on elements whose number is known, so that none is read in vain. */
  public void expect(long elements) {
    if (left != UNLIMITED && elements > left) exceed();
  }

  /** Counts elements that the current command works on. */
  public void count(long elements) {
    if (left != UNLIMITED) {
      expect(elements);
      left -= (int) elements;
      batchElements += elements;
    } else {
      slice.count(elements);
    }
  }
}
