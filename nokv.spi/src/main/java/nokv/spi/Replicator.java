package nokv.spi;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.spi.txn.Primary;

/**
 * Provides a {@link KvStore} over storage engines: {@code local} over the engine of this process, {@code raft} over the
 * engines of a cluster. Thread-safe.
 *
 * <h2>Optional capabilities</h2>
 * The store needs only the methods of {@link KvStore}. Frontends and services look for the following types with
 * {@link nokv.api.Reader#unwrap}, and work without each of them. Most are in {@code nokv.spi.txn}.
 *
 * <pre>
 *  offered by   type               what is lost without it
 *  transaction  CommitDeadline     a key whose TTL is extended in the moment of its expiry can return after another
 *                                  client has seen it as expired
 *               Footprint          a Redis command must fit one transaction; it is not staged in several. A full
 *                                  disk refuses removals that also write
 *               WriteSet           speed: batches of commands are not limited by their number of records
 *  snapshot     WrittenFamilies    speed: a standby asks for the changes of every column family
 *  store        KeyHistory         WATCH misses a key that another gateway has created and deleted again
 *               KeyGroups.Sampler  speed: DBSIZE and INFO count the keys of a large store, and do not estimate them
 *               BatchReader        speed: the reads of several clients share no request, and run off the event loops
 *               RegionLookup       speed: writes to different regions share a commit
 *               Primary            every gateway is an equal; there is no primary for Sentinel clients or FAILOVER
 *               StorageEngine      a single node reports appendfsync no
 * </pre>
 *
 * <p>The bundled replicators also offer types that are not exported. With those, the Redis frontend slows heavy writers
 * while compactions lag, reads from a follower's own replica, and reports the health of replicas.
 */
public interface Replicator extends AutoCloseable {
  /**
   * Returns a linearizable register. Available before {@link #store} and without an oracle, because an oracle may keep
   * its timestamp ceiling in a register. So that such an oracle also serves an embedded store that is opened read-only,
   * the registers of that store accept changes, and forget them when it closes.
   *
   * @param name the register's name
   * @return the register
   */
  Register register(String name);

  /**
   * Returns the store. Called once.
   *
   * @param oracle source of the store's timestamps
   * @return the store; closing it does not close the replicator
   */
  KvStore store(Oracle oracle);

  /**
   * Adds a listener for the regions of this process's store. A replicator without regions ignores it.
   *
   * @param hook the listener
   */
  default void watch(RegionHook hook) {}

  /**
   * Returns an upper bound of all versions that this replicator can see. An oracle starts above it.
   *
   * @return completes with a timestamp at or above every existing version
   */
  CompletionStage<Long> newestVersion();

  /**
   * Returns a stage that completes when this process cannot work until an operator intervenes, for instance because its
   * data directory belongs to another store. Usually it never completes.
   *
   * @return completes with the reason
   */
  default CompletionStage<? extends NoKVException> failure() {
    return new CompletableFuture<>();
  }

  /**
   * Returns the replicator's statistics.
   *
   * @return a JSON tree with the group {@code txn} and others, see {@link Command}
   */
  Map<String, Object> stats();

  /**
   * Returns the primary of the cluster as this process sees it. Preview.
   *
   * @return empty unless this process is a store of a cluster that can have one; see {@link Primary#isEnabled}
   */
  default Optional<Primary> primary() {
    return Optional.empty();
  }

  /**
   * Returns when this process's store first opened a copy of its directory, see {@link StorageEngine#COPY_OPENED}.
   * Preview.
   *
   * @return milliseconds since 1970; 0 = never
   */
  default long copyOpenedMillis() {
    return 0;
  }

  /** Stops replication. Does not close the engine. */
  @Override
  void close();
}
