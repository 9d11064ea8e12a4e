package nokv.spi.assembly;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Transaction;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** The transaction of an application: its writes pass the {@link WriteChecks}. */
final class CheckedTransaction implements Transaction {
  private final Transaction transaction;
  private final WriteChecks checks;
  private boolean inWork;
  /** The outcome of the first commit by the work of {@code transact}; null = the work has not committed. */
  private @Nullable CompletionStage<Long> commitOfWork;

  CheckedTransaction(Transaction transaction, WriteChecks checks) {
    this.transaction = transaction;
    this.checks = checks;
  }

  /** Runs one attempt of {@code transact}, which calls {@link #commit} afterwards. */
  <T extends @Nullable Object> T attempt(WriteChecks.Work attempts, Function<? super Transaction, ? extends T> work) {
    attempts.beginAttempt(this);
    inWork = true;
    try {
      return work.apply(this);
    } catch (NoKVException e) {
      if (commitOfWork == null || !e.retryable()) throw e;
      // Throws if that commit has failed. Otherwise another attempt would apply the writes twice.
      Stages.await(commitOfWork);
      throw new NoKVException("the work of transact has committed its transaction and failed afterwards, so it is not "
          + "repeated: " + e.getMessage(), e);
    } finally {
      inWork = false;
      attempts.endAttempt();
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
    if (inWork) return Stages.await(commitAsync());
    if (commitOfWork != null) return Stages.await(commitOfWork);
    checks.checkCommit(this);
    return transaction.commit();
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    checks.checkCommit(this);
    CompletionStage<Long> outcome = transaction.commitAsync();
    if (inWork && commitOfWork == null) commitOfWork = outcome;
    return outcome;
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    checks.checkCommit(this);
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
