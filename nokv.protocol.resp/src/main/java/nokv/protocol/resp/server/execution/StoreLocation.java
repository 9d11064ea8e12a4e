package nokv.protocol.resp.server.execution;

import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.storage.cache.ElementCache;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/** All that the stages of a command do differently on a node and in a cluster. Thread-safe. */
public sealed interface StoreLocation permits NodeLocation, ClusterLocation {
  /**
   * The sizes at which a batch takes no further requests.
   *
   * @param jobRequests of one pipeline
   * @param records written so far
   * @param nanos of its execution, if it has scripts or transactions, so that the first replies do not wait for all
   */
  record BatchLimits(long bytes, int jobRequests, int records, long nanos) {}

  /**
   * Chooses the implementation.
   *
   * @param unguarded the same store, without the guard of a standby
   */
  static StoreLocation of(KvStore store, KvStore unguarded, boolean isCluster) {
    WriteThrottle throttle = unguarded.unwrap(WriteThrottle.class).orElse(WriteThrottle.NONE);
    return isCluster ? new ClusterLocation(store, unguarded, throttle) : new NodeLocation(store, throttle);
  }

  KvStore store();

  WriteThrottle throttle();

  BatchLimits limits();

  // Reads

  /**
   * Returns true if snapshots and transactions read a replica in this process. A fetch then fills a cache, from which
   * any later transaction can read. What is fetched from a leader is valid for one transaction only.
   */
  boolean isHere();

  /** Returns true if the replica is known to have every acknowledged write, so that a read can begin at once. */
  boolean isCurrent();

  /** Returns false if the store might block an event loop on the network. */
  boolean allowsLoops();

  /** Returns true if an event loop may try to execute a pipeline. */
  boolean isPrompt(Pipeline pipeline);

  /** Executes a pipeline of reads on a task. */
  void read(ReadExecutor reads, Pipeline pipeline, Call call);

  /** Returns true if only the abandoned transaction gets the data that it has missed, from another process. */
  boolean needsLeader(RerunException miss);

  /** Runs calls of the store within the time limit of their requests, if the store has one. */
  <T> T inTime(RequestDeadline deadline, Supplier<T> work);

  // Writes

  /** Returns the cache for elements that were read from other processes; null = there are none. */
  @Nullable
  ElementCache elements();

  /** Returns the region of an encoded key. Jobs share a batch only if they have the same regions. */
  long regionOf(byte[] key);

  /**
   * Returns true if a job owns its declared keys, and runs beside others. Otherwise it owns all keys.
   *
   * @param isConfined see {@link Request#isConfined}
   */
  boolean ownsKeys(Plan plan, boolean isConfined);

  /** Returns true if one batch at a time commits, the writer. Only long requests execute beside it. */
  boolean hasWriter();

  /** Begins a transaction on an event loop. */
  CompletionStage<Transaction> begin(TransactionOptions options);
}
