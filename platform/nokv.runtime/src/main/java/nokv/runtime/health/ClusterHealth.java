package nokv.runtime.health;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The replication of a cluster as one process has last measured it. Each number is that of the worst region.
 *
 * @param state what the process can expect of its requests
 * @param storesMayFail how many more stores, whichever they are, may fail without stopping a region; -1 = not known
 * @param voters the number of voting replicas, whether they run or not; 0 = not known
 * @param primary the store that has all leaders; 0 = none at present, or the leaders are spread
 * @param term the raft term of the region of placement, which grows with each change of the primary
 * @param committedEntries the sum of the commit indexes of all regions
 * @param stores in the order of their ids
 * @param warning a sentence for the operator; null = every region has all its replicas in sync, or nothing is known
 */
public record ClusterHealth(State state, int storesMayFail, int voters, long primary, long term, long committedEntries,
    List<StoreHealth> stores, @Nullable String warning) {
  /** The health before the first measurement, and that of a store without a cluster. */
  public static final ClusterHealth UNKNOWN = new ClusterHealth(State.AVAILABLE, -1, 0, 0, 1, 0, List.of(), null);

  /** What a process can expect of its requests. */
  public enum State {
    /** Every region has a leader, or enough stores to elect one. */
    AVAILABLE,
    /** Some regions, or all, have no majority. */
    UNAVAILABLE,
    /** For some seconds, the process has reached the majority of no region. */
    CUT_OFF
  }

  /**
   * Returns the followers that every commit has waited for.
   *
   * @return a majority of the voters, less one
   */
  public int followersOfEveryCommit() {
    return voters / 2;
  }

  /**
   * Counts the followers that every region has at least.
   *
   * @param maxLagMillis stores that lag more are not counted
   * @return the number, without the leader
   */
  public int followersWithin(long maxLagMillis) {
    int running = voters - 1;
    int lagging = 0;
    for (StoreHealth store : stores) {
      if (store.state() == StoreHealth.State.DOWN) running--;
      else if (store.lagMillis() > maxLagMillis) lagging++;
    }
    // With more stores than replicas, those that are down may share no region, or have none.
    if (state == State.AVAILABLE) running = Math.max(running, followersOfEveryCommit() + Math.max(0, storesMayFail));
    return Math.max(0, running - lagging);
  }
}
