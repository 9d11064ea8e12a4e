package nokv.runtime.health;

/**
 * One store, judged by the log entries that it has acknowledged to the leaders of its regions.
 *
 * @param id the store's id
 * @param address the last known address of the frontend in its process; empty = none
 * @param state the worst state of its replicas
 * @param answers true if it answers this process
 * @param quietMillis time since its last answer to this process
 * @param lagEntries committed entries that it has not acknowledged, over all regions
 * @param lagMillis time since it last had all committed entries
 */
public record StoreHealth(long id, String address, State state, boolean answers, long quietMillis, long lagEntries,
    long lagMillis) {
  /** What a store contributes to the majorities of its regions. */
  public enum State {
    /** It acknowledges new entries within five election timeouts. */
    IN_SYNC,
    /** It takes part, but a commit that needed it would have to wait. */
    LAGGING,
    /** It is stopped, unreachable in either direction, cannot write, or has lost its data. */
    DOWN,
    /** It runs, but votes in no region that has a leader. */
    NOT_VOTING
  }

  /**
   * Returns whether the store votes and receives new entries.
   *
   * @return true also if it lags
   */
  public boolean replicates() {
    return state == State.IN_SYNC || state == State.LAGGING;
  }
}
