package nokv.spi.assembly;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Transaction;
import org.jspecify.annotations.Nullable;

/** The transaction of an application: its writes pass the {@link WriteChecks}. */
final class CheckedTransaction implements Transaction {
  private final Transaction transaction;
  private final WriteChecks checks;
  private boolean inTransact;

  CheckedTransaction(Transaction transaction, WriteChecks checks) {
    this.transaction = transaction;
    this.checks = checks;
  }

  /** Runs one attempt of {@code transact}, which commits afterwards. */
  <T extends @Nullable Object> T attempt(WriteChecks.Work attempts, Function<? super Transaction, ? extends T> work) {
    attempts.beginAttempt(this);
    inTransact = true;
    try {
      return work.apply(this);
    } finally {
      inTransact = false;
      attempts.endAttempt();
    }
  }

  private void checkCommit() {
    if (inTransact) {
      throw new InvalidArgumentException("transact and compute commit the transaction when their work returns, so the "
          + "work must not; nothing was written. Remove the commit, or use begin");
    }
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    checks.checkWrite(this, family, key, expiryMillis);
    transaction.put(family, key, value, expiryMillis);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    checks.checkWrite(this, family, key, 0);
    transaction.put(family, key, value, ttl);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    checks.checkWrite(this, family, key, 0);
    transaction.delete(family, key);
  }

  @Override
  public long commit() {
    checkCommit();
    return transaction.commit();
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    checkCommit();
    return transaction.commitAsync();
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    checkCommit();
    return transaction.commitAt(commitVersion);
  }

  @Override
  public void rollback() {
    transaction.rollback();
  }

  @Override
  public long startTimestamp() {
    return transaction.startTimestamp();
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return transaction.get(family, key);
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return transaction.getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    transaction.prefetch(family, keys);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return transaction.multiGet(family, keys);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return transaction.scan(family, range, direction);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return transaction.getAsync(family, key);
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return transaction.getEntryAsync(family, key);
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return transaction.multiGetAsync(family, keys);
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return transaction.scanAsync(family, range, direction, limit);
  }
}
