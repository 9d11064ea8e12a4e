package nokv.spring.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * A part of Spring's transaction. Committing it keeps its writes for the commit of the whole; rolling it back undoes
 * them. Asynchronous calls finish before they return, because only one thread may use the transaction.
 */
final class JoinedTransaction extends ForwardingTransaction {
  /** The version of a write that is not committed, as in {@link Cursor#version}. */
  static final long UNCOMMITTED = 0;

  private final Participation whole;
  private final int start;
  private boolean ended;

  JoinedTransaction(Participation whole) {
    super(whole.transaction());
    this.whole = whole;
    start = whole.position();
  }

  static <T extends @Nullable Object> CompletionStage<T> now(Supplier<T> call) {
    return Stages.on(Runnable::run, call);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return now(() -> get(family, key));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return now(() -> getEntry(family, key));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return now(() -> multiGet(family, keys));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return now(() -> Stages.await(inner.scanAsync(family, range, direction, limit)));
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    Limits.checkPut(family.id(), key, value, expiryMillis);
    open().write(family, key, value, expiryMillis);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    long start = whole.begunMillis();
    put(family, key, value, ttl.isPositive() ? Limits.expiry(start, ttl) : start);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    open().write(family, key, null, 0);
  }

  @Override
  public void add(ColumnFamily family, byte[] key, long delta) {
    open().add(family, key, delta);
  }

  private Participation open() {
    if (ended) throw new ClosedException("this part of the transaction has been committed or rolled back");
    return whole;
  }

  @Override
  public long commit() {
    ended = true;
    return UNCOMMITTED;
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return CompletableFuture.completedFuture(commit());
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    return CompletableFuture.failedFuture(new InvalidArgumentException(
        "Spring's transaction chooses the commit version; begin a managed transaction with KvStore.begin"));
  }

  @Override
  public void rollback() {
    if (!ended) whole.rollbackTo(start);
    ended = true;
  }
}
