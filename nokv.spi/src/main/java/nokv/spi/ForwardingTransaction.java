package nokv.spi;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Transaction;

/**
 * Base class for transactions that wrap another one. It forwards the basic operations to {@link #inner}; override those
 * to change or observe. Every write passes one of the three methods for writes that this class declares. So
 * {@link #add} reads and puts, and can conflict, unless a subclass forwards it.
 *
 * <p>Preview.
 */
public abstract class ForwardingTransaction extends ForwardingReader<Transaction> implements Transaction {
  /**
   * Wraps a transaction.
   *
   * @param inner the transaction to forward to
   */
  protected ForwardingTransaction(Transaction inner) {
    super(inner);
  }

  @Override
  public long startTimestamp() {
    return inner.startTimestamp();
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    inner.put(family, key, value, expiryMillis);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    inner.put(family, key, value, ttl);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    inner.delete(family, key);
  }

  @Override
  public long commit() {
    return inner.commit();
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return inner.commitAsync();
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    return inner.commitAt(commitVersion);
  }

  @Override
  public void rollback() {
    inner.rollback();
  }
}
