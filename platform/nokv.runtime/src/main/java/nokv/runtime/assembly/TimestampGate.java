package nokv.runtime.assembly;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.Oracle;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Holds the asynchronous writes of an embedded store, in their order, while its oracle has no timestamps. That is so
 * after each idle period, until the oracle has stored a new ceiling. In the store, each such write would leave the
 * engine's queue to wait, and later ones would overtake it. Thread-safe.
 */
final class TimestampGate extends ForwardingKvStore {
  /** Memory of a waiting write, besides its key and value. */
  private static final long WRITE_BYTES = 128;

  private record Write(WriteBatch batch, long bytes, CompletableFuture<Long> outcome) {}

  private final Oracle oracle;
  private final Callbacks callbacks;
  private final ArrayDeque<Write> held = new ArrayDeque<>();
  private long heldBytes;
  /** True until the last held write has entered the store. */
  private volatile boolean holding;

  /** @param executor passes the held writes on */
  TimestampGate(KvStore store, Oracle oracle, Executor executor) {
    super(store);
    this.oracle = oracle;
    callbacks = new Callbacks(executor);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    return holding ? super.put(family, key, value, expiryMillis) : inner.put(family, key, value, expiryMillis);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return holding ? super.put(family, key, value, ttl) : inner.put(family, key, value, ttl);
  }

  @Override
  public long write(WriteBatch batch) {
    return holding ? Stages.await(hold(batch, true)) : inner.write(batch);
  }

  /** @param batch must not be changed until the write has ended */
  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return !holding && (batch.isEmpty() || hasTimestamps()) ? inner.writeAsync(batch) : hold(batch, false);
  }

  /** An empty write follows the held ones, which the commit of the transaction would otherwise overtake. */
  @Override
  public Transaction begin(TransactionOptions options) {
    if (holding) Stages.await(hold(new WriteBatch(), true).handle((_, _) -> true));
    return inner.begin(options);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    if (!holding) return inner.beginAsync(options);
    return Stages.plain(hold(new WriteBatch(), true).handle((_, _) -> options).thenCompose(inner::beginAsync));
  }

  private boolean hasTimestamps() {
    try {
      return oracle.tryNext() != 0;
    } catch (RuntimeException e) {
      // The store reports why it takes no writes.
      return true;
    }
  }

  private CompletionStage<Long> hold(WriteBatch batch, boolean blocking) {
    var write = new Write(batch, batch.byteSize() + WRITE_BYTES * (1L + batch.size()), new CompletableFuture<>());
    synchronized (this) {
      if (!blocking && heldBytes >= ClientWriteQueue.MAX_HELD_BYTES) {
        return CompletableFuture.failedFuture(new BusyException("writes of " + heldBytes + " bytes are waiting for a "
            + "timestamp; nothing was written. Wait for earlier writes, then try again"));
      }
      held.add(write);
      heldBytes += write.bytes;
      if (holding) return write.outcome;
      holding = true;
    }
    // After a failure of the oracle, the store reports the reason.
    var _ = CompletableFuture.completedFuture(oracle).thenCompose(Oracle::next)
        .whenComplete((_, _) -> callbacks.execute(this::passOn));
    return write.outcome;
  }

  /**
   * The held writes may exceed the store's queue, although their callers would never have filled it. So a write that
   * finds it full waits for the one before it.
   */
  private void passOn() {
    CompletableFuture<Long> previous = null;
    while (first() instanceof Write write) {
      var result = CompletableFuture.completedFuture(write.batch).thenCompose(inner::writeAsync);
      if (previous != null && isRefusedAsBusy(result)) {
        var _ = previous.whenComplete((_, _) -> callbacks.execute(this::passOn));
        return;
      }
      removeFirst();
      if (!result.isCompletedExceptionally()) previous = result;
      var _ = result.whenComplete((version, error) -> {
        if (error == null) write.outcome.complete(version);
        else write.outcome.completeExceptionally(Stages.cause(error));
      });
    }
  }

  private static boolean isRefusedAsBusy(CompletableFuture<Long> result) {
    return result.state() == Future.State.FAILED && result.exceptionNow() instanceof BusyException;
  }

  /** Returns the oldest held write. Ends the holding if there is none. */
  private synchronized @Nullable Write first() {
    Write next = held.peek();
    if (next == null) holding = false;
    assert next != null || heldBytes == 0;
    return next;
  }

  private synchronized void removeFirst() {
    heldBytes -= held.remove().bytes;
  }
}
