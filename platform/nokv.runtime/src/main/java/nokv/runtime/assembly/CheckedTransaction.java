package nokv.runtime.assembly;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.NoKVException;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** The transaction of an application: reads pass a {@link CheckedReader}, and writes the {@link WriteChecks}. */
final class CheckedTransaction extends ForwardingTransaction {
  private static final int NAMED_MAPS = 10;

  private final WriteChecks checks;
  private final Reader reads;
  /** The first maps that it writes to, for the message of a conflict: the store knows only their prefixes. */
  private final List<String> maps = new ArrayList<>();
  private boolean inWork;
  /** The outcome of the first commit by the work of {@code transact}; null = the work has not committed. */
  private @Nullable CompletionStage<Long> commitOfWork;

  CheckedTransaction(Transaction transaction, WriteChecks checks) {
    super(transaction);
    this.checks = checks;
    reads = new CheckedReader<>(transaction);
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    return reads;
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
    WriteChecks.checkValue(family, value);
    beforeWrite(family, key, expiryMillis);
    inner.put(family, key, value, expiryMillis);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    Limits.checkFamily(family.id());
    beforeWrite(family, key, 0);
    inner.put(family, key, value, ttl);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    beforeWrite(family, key, 0);
    inner.delete(family, key);
  }

  private void beforeWrite(ColumnFamily family, byte[] key, long expiryMillis) {
    checks.checkWrite(this, family, key, expiryMillis);
    if (family.id() == ColumnFamily.MAPS.id() && maps.size() < NAMED_MAPS && !maps.contains(family.name())) {
      maps.add(family.name());
    }
  }

  @Override
  public long commit() {
    if (inWork) return Stages.await(commitAsync());
    if (commitOfWork != null) return Stages.await(commitOfWork);
    checks.checkCommit(this);
    try {
      return inner.commit();
    } catch (ConflictException e) {
      if (maps.isEmpty()) throw e;
      throw new ConflictException(e.getMessage() + ". The transaction writes to " + String.join(", ", maps), e);
    }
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
