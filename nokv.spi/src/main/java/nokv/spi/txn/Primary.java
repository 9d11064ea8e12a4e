package nokv.spi.txn;

import java.util.concurrent.CompletionStage;

/**
 * The process of a store whose cluster can keep all leaders, and the timestamps, on one store: its primary. The
 * replicator offers it to the oracle, and {@link nokv.api.KvStore#unwrap} to a frontend. The answers may be out of
 * date, so nothing but speed and advice to clients may depend on them. Thread-safe.
 *
 * <p>Preview.
 */
public interface Primary {
  /**
   * Returns whether the cluster keeps its leaders together, so that it has a primary or is electing one. An operator
   * can change that while the store runs; the listeners then run.
   *
   * @return false while the leaders are spread. No store is the primary then, and {@link #handOver} fails
   */
  default boolean isEnabled() {
    return true;
  }

  /**
   * Returns whether this store is the primary, as far as it knows.
   *
   * @return false also during an election
   */
  boolean isHere();

  /**
   * Adds a listener that runs after the primary has changed, also between two other stores.
   *
   * @param listener must not block
   */
  void listen(Runnable listener);

  /**
   * Returns a register as this store's replica has it, without a message. May read a file.
   *
   * @param register the register's name
   * @return a value that the register has had; 0 = none, or there is no replica here
   */
  long replicaOf(String register);

  /**
   * Makes another store the primary, whichever store it is now.
   *
   * @return completes when the other store leads; fails with {@link nokv.api.UnavailableException} if none could take
   *     over within a few seconds
   */
  CompletionStage<Void> handOver();
}
