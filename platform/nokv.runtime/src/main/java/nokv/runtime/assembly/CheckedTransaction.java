package nokv.runtime.assembly;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.NoKVException;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.runtime.commit.ConflictingKey;
import nokv.spi.ForwardingTransaction;
import nokv.spi.internal.KeyNames;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** The transaction of an application: reads pass a {@link CheckedReader}, and writes the {@link WriteChecks}. */
final class CheckedTransaction extends ForwardingTransaction implements KeyNames {
  private static final int NAMED_MAPS = 64;

  private final WriteChecks checks;
  private final Reader reads;
  /** The first maps that it uses, for the message of a conflict. */
  private final List<Source> maps = new ArrayList<>();
  /** The names of the first maps that it writes. A wrapper may pass on the writes of a map that was not registered. */
  private final List<String> written = new ArrayList<>();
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

  @Override
  public void add(ColumnFamily family, byte[] key, long delta) {
    // Not as a write of this transaction, because an addition conflicts with no write of its thread.
    checks.checkFamily(family);
    inner.add(family, key, delta);
  }

  private void beforeWrite(ColumnFamily family, byte[] key, long expiryMillis) {
    checks.checkWrite(this, family, key, expiryMillis);
    if (family.id() == ColumnFamily.MAPS.id() && written.size() < NAMED_MAPS && !written.contains(family.name())) {
      written.add(family.name());
    }
  }

  @Override
  public void register(Source map) {
    if (maps.size() < NAMED_MAPS && !maps.contains(map)) maps.add(map);
  }

  private ConflictException withName(ConflictException conflict) {
    if (!(ConflictingKey.of(conflict) instanceof FamilyKey key)) return conflict;
    for (Source map : maps) {
      if (map.describe(key) instanceof String name) return ConflictingKey.renamed(conflict, key, name);
    }
    if (key.family() != ColumnFamily.MAPS.id() || written.isEmpty()) return conflict;
    return new ConflictException(conflict.getMessage() + ". The transaction writes to " + String.join(", ", written),
        conflict);
  }

  private CompletionStage<Long> withName(CompletionStage<Long> commit) {
    if (maps.isEmpty() && written.isEmpty()) return commit;
    return Stages.plain(commit.exceptionallyCompose(failure -> CompletableFuture
        .failedFuture(Stages.cause(failure) instanceof ConflictException conflict ? withName(conflict) : failure)));
  }

  @Override
  public long commit() {
    if (inWork) return Stages.await(commitAsync());
    if (commitOfWork != null) return Stages.await(commitOfWork);
    checks.checkCommit(this);
    try {
      return inner.commit();
    } catch (ConflictException e) {
      throw withName(e);
    }
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    checks.checkCommit(this);
    CompletionStage<Long> outcome = withName(inner.commitAsync());
    if (inWork && commitOfWork == null) commitOfWork = outcome;
    return outcome;
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    checks.checkCommit(this);
    return withName(inner.commitAt(commitVersion));
  }
}
