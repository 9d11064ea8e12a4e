package nokv.runtime.assembly;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.Transaction;
import nokv.runtime.commit.PendingWrites;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * A transaction whose commit waits for its turn in a {@link ClientWriteQueue}. For its caller it is over
 * from the call on, as if the commit had been sent.
 */
final class QueuedTransaction extends ForwardingTransaction {
  private final ClientWriteQueue queue;
  /** Keys and values that it has written, and one for each write. */
  private long bytes;
  /** The commit that is waiting or in progress; null = none. */
  private volatile @Nullable CompletionStage<Long> committing;

  QueuedTransaction(Transaction transaction, ClientWriteQueue queue) {
    super(transaction);
    this.queue = queue;
  }

  private static ClosedException over() {
    return new ClosedException("the transaction is over; begin another");
  }

  private Transaction open() {
    if (committing != null) throw over();
    return inner;
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    open().put(family, key, value, expiryMillis);
    bytes += 1L + key.length + value.length;
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    open().put(family, key, value, ttl);
    bytes += 1L + key.length + value.length;
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    open().delete(family, key);
    bytes += 1L + key.length;
  }

  @Override
  public long commit() {
    open();
    try {
      queue.awaitEarlier(this::writtenKeys);
    } catch (BusyException e) {
      inner.rollback();
      throw e;
    }
    return inner.commit();
  }

  private List<FamilyKey> writtenKeys() {
    var keys = new ArrayList<FamilyKey>();
    inner.unwrap(PendingWrites.class).map(PendingWrites::pendingWrites)
        .ifPresent(writes -> writes.forEach((key, _) -> keys.add(key)));
    return keys;
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return enqueue(inner::commitAsync);
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    return enqueue(() -> inner.commitAt(commitVersion));
  }

  private CompletionStage<Long> enqueue(Supplier<CompletionStage<Long>> commit) {
    if (committing != null) return CompletableFuture.failedFuture(over());
    if (bytes == 0) return commit.get();
    var ended = new CompletableFuture<Long>();
    committing = ended;
    var _ = queue.commit(commit, writtenKeys(), bytes).whenComplete((version, error) -> {
      // A refusal ends the transaction like any failed commit. A wrong argument leaves it open.
      if (error != null && !(Stages.cause(error) instanceof InvalidArgumentException)) inner.rollback();
      committing = null;
      if (error == null) ended.complete(version);
      else ended.completeExceptionally(Stages.cause(error));
    });
    return Stages.plain(ended);
  }

  @Override
  public void rollback() {
    if (committing instanceof CompletionStage<Long> commit) {
      var _ = commit.whenComplete((_, _) -> inner.rollback());
    } else {
      inner.rollback();
    }
  }
}
