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
import nokv.runtime.commit.BatchWriter;
import nokv.runtime.commit.WriteThrottle;
import nokv.runtime.fetch.FollowerReplica;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.Primary;
import nokv.spi.txn.RegionLookup;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * A store of regions to which other gateways write too. This process may have a replica of it. Batches on different
 * keys run at the same time, each for its own regions, so that a region without a leader stalls no other.
 */
final class ClusterLocation implements StoreLocation {
  /**
   * Larger parts of a pipeline cost more in conflicts than they save in commits. The records leave room for the last
   * request, because a commit in two phases would write each three times. The time includes round trips for reads.
   */
  static final BatchLimits LIMITS = new BatchLimits(BatchWriter.SMALL_COMMIT_BYTES, 256, BatchWriter.ONE_PHASE_KEYS / 2,
      50_000_000);

  private final KvStore store;
  private final WriteThrottle throttle;
  /** False behind the wrapper of a service. */
  private final boolean allowsLoops;
  private final RegionLookup regions;
  private final @Nullable Primary primary;
  private final @Nullable FollowerReplica follower;
  private final ElementCache elements = new ElementCache();

  ClusterLocation(KvStore store, KvStore unguarded, WriteThrottle throttle) {
    this.store = store;
    this.throttle = throttle;
    this.allowsLoops = store instanceof BatchReader;
    this.regions = unguarded.unwrap(RegionLookup.class).orElse(key -> 0);
    this.primary = allowsLoops ? unguarded.unwrap(Primary.class).orElse(null) : null;
    this.follower = allowsLoops ? unguarded.unwrap(FollowerReplica.class).orElse(null) : null;
  }

  @Override
  public KvStore store() {
    return store;
  }

  @Override
  public WriteThrottle throttle() {
    return throttle;
  }

  @Override
  public BatchLimits limits() {
    return LIMITS;
  }

  @Override
  public boolean isHere() {
    return isCurrent() || follower != null && follower.isReadable();
  }

  @Override
  public boolean isCurrent() {
    return primary != null && primary.isHere();
  }

  @Override
  public boolean allowsLoops() {
    return allowsLoops;
  }

  @Override
  public boolean isPrompt(Pipeline pipeline) {
    return allowsLoops && pipeline.isPromptOnCluster();
  }

  @Override
  public void read(ReadExecutor reads, Pipeline pipeline, Call call) {
    RequestDeadline.run(call.context.clock(), () -> reads.executeRemotely(pipeline, call));
  }

  @Override
  public boolean needsLeader(RerunException miss) {
    return !miss.fillsCache();
  }

  @Override
  public <T> T inTime(RequestDeadline deadline, Supplier<T> work) {
    return deadline.call(work);
  }

  @Override
  public ElementCache elements() {
    return elements;
  }

  @Override
  public long regionOf(byte[] key) {
    return regions.regionOf(key);
  }

  @Override
  public boolean ownsKeys(Plan plan, boolean isConfined) {
    return plan != Plan.EXCLUSIVE;
  }

  @Override
  public boolean hasWriter() {
    return false;
  }

  @Override
  public CompletionStage<Transaction> begin(TransactionOptions options) {
    return store.beginAsync(options);
  }
}
