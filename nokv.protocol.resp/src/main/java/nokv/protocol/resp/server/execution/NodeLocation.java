package nokv.protocol.resp.server.execution;

import java.util.concurrent.CompletableFuture;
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
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * A store that belongs to this frontend alone. It has one writer, so that replicas and subscribers get all changes in
 * one order, as from Redis.
 */
record NodeLocation(KvStore store, WriteThrottle throttle) implements StoreLocation {
  static final BatchLimits LIMITS = new BatchLimits(WriteJob.MAX_BYTES, Integer.MAX_VALUE, Integer.MAX_VALUE,
      10_000_000);

  @Override
  public BatchLimits limits() {
    return LIMITS;
  }

  @Override
  public boolean isHere() {
    return true;
  }

  @Override
  public boolean isCurrent() {
    return true;
  }

  @Override
  public boolean allowsLoops() {
    return true;
  }

  @Override
  public boolean isPrompt(Pipeline pipeline) {
    return pipeline.isPrompt();
  }

  @Override
  public void read(ReadExecutor reads, Pipeline pipeline, Call call) {
    reads.executeWaiting(pipeline, call, true);
  }

  @Override
  public boolean needsLeader(RerunException miss) {
    return false;
  }

  @Override
  public <T> T inTime(RequestDeadline deadline, Supplier<T> work) {
    return work.get();
  }

  @Override
  public @Nullable ElementCache elements() {
    return null;
  }

  @Override
  public long regionOf(byte[] key) {
    return 0;
  }

  @Override
  public boolean ownsKeys(Plan plan, boolean isConfined) {
    return plan == Plan.ALONE && isConfined;
  }

  @Override
  public boolean hasWriter() {
    return true;
  }

  @Override
  public CompletionStage<Transaction> begin(TransactionOptions options) {
    // If the oracle has to store a new ceiling first, the batch moves to a task.
    return CompletableFuture.completedFuture(MemoryOnly.call(() -> store.begin(options)));
  }
}
