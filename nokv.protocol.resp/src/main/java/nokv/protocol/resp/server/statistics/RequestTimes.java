package nokv.protocol.resp.server.statistics;

/** The time that one pipeline has spent in each stage. Used by the thread that owns the pipeline. */
public final class RequestTimes {
  /** What a pipeline does or waits for. */
  public enum Stage {
    /** Waits for other requests, or for a thread. */
    QUEUE,
    /** Waits for a read from the disk or from the leader. */
    FETCH,
    /** Runs, with the other requests of its batch. */
    EXECUTE,
    /** Waits for the log and for other stores. */
    COMMIT,
    /** Waits by the client's choice, which is no latency: in a blocking command, or until replies are read. */
    CLIENT
  }

  long queueNanos;
  long fetchNanos;
  long executeNanos;
  long commitNanos;
  int commits;
  long firstCommitStartNanos;
  long lastCommitEndNanos;
  private boolean waitedForClient;
  private Stage stage = Stage.QUEUE;
  private long sinceNanos;

  public RequestTimes(long startNanos) {
    sinceNanos = startNanos;
  }

  /** Ends the current stage and begins another. */
  public void enter(Stage next, long nowNanos) {
    long nanos = nowNanos - sinceNanos;
    switch (stage) {
      case QUEUE -> queueNanos += nanos;
      case FETCH -> fetchNanos += nanos;
      case EXECUTE -> executeNanos += nanos;
      case COMMIT -> {
        if (commits++ == 0) firstCommitStartNanos = sinceNanos;
        lastCommitEndNanos = nowNanos;
        commitNanos += nanos;
      }
      case CLIENT -> waitedForClient = true;
    }
    stage = next;
    sinceNanos = nowNanos;
  }

  /** Forgets the wait behind an earlier pipeline of the same connection, if the client has caused it. */
  public void follow(RequestTimes earlier) {
    if (earlier.waitedForClient) sinceNanos = earlier.sinceNanos;
  }
}
