package nokv.spi.assembly;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.NoKVException;
import nokv.api.Transaction;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** The transaction of an application: its writes pass the {@link WriteChecks}. */
final class CheckedTransaction extends ForwardingTransaction {
  private final WriteChecks checks;
  private boolean inWork;
  /** The outcome of the first commit by the work of {@code transact}; null = the work has not committed. */
  private @Nullable CompletionStage<Long> commitOfWork;

  CheckedTransaction(Transaction transaction, WriteChecks checks) {
    super(transaction);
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
    inner.put(family, key, value, expiryMillis);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    checks.checkWrite(this, family, key, 0);
    inner.put(family, key, value, ttl);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    checks.checkWrite(this, family, key, 0);
    inner.delete(family, key);
  }

  @Override
  public long commit() {
    if (inWork) return Stages.await(commitAsync());
    if (commitOfWork != null) return Stages.await(commitOfWork);
    checks.checkCommit(this);
    return inner.commit();
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    checks.checkCommit(this);
    CompletionStage<Long> outcome = inner.commitAsync();
    if (inWork && commitOfWork == null) commitOfWork = outcome;
    return outcome;
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    checks.checkCommit(this);
    return inner.commitAt(commitVersion);
  }
}
