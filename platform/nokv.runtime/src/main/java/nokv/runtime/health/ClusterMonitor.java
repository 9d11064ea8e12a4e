package nokv.runtime.health;

import java.time.Duration;
import java.util.OptionalInt;
import java.util.concurrent.CompletionStage;

/**
 * Measures the replication of a cluster. A frontend gets it from {@link nokv.api.KvStore#unwrap}. No method needs a
 * majority or blocks. Thread-safe.
 *
 * <p>Preview.
 */
public interface ClusterMonitor {
  /**
   * Begins the measurements, which a process without a store does not make otherwise.
   *
   * @param address of the frontend, which becomes the {@link StoreHealth#address} of this process's store
   * @param listener runs after each measurement; must not block
   */
  void attach(String address, Runnable listener);

  /**
   * Returns the last measurement.
   *
   * @return usually less than a second old
   */
  ClusterHealth health();

  /**
   * Returns whether the cluster has no primary and elects none. That can change with a failover, while the stores are
   * restarted with other options.
   *
   * @return false also if it is not known
   */
  default boolean areLeadersSpread() {
    return false;
  }

  /**
   * Counts the followers that have synced every write that was committed before this call, in the worst region.
   *
   * @param wanted the stage completes as soon as there are so many
   * @param limit it completes about then at the latest, and earlier if a leader changes
   * @return completes with the number, or with none before the first measurement; never fails
   */
  CompletionStage<OptionalInt> awaitFollowers(int wanted, Duration limit);
}
