package nokv.spring.transaction;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.core.Ordered;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.dao.TransientDataAccessResourceException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/*
 * How a store takes part in Spring's transactions
 *
 * The first call of the store within a transaction of any manager begins a transaction of the store and registers it as
 * a synchronization. Spring then reports suspensions, savepoints and the outcome. CommitOrder commits it just before
 * the manager's own commit, so a conflict rolls both back. Without that listener it commits just after.
 *
 * A store has no savepoints. So all writes are logged, and a savepoint is a position in the log. Rolling back to it
 * restores each key's state at that position.
 */

/** The transaction of one store within one of Spring's transactions. Only the thread of that transaction uses it. */
final class Participation implements TransactionSynchronization {
  private final KvStore store;
  private final Transaction transaction;
  private final long begunMillis;
  private final boolean serializable;
  private final List<Write> log = new ArrayList<>();
  private final Map<FamilyKey, Write> latest = new HashMap<>();
  private final Map<Object, Integer> savepoints = new IdentityHashMap<>();
  private @Nullable RuntimeException failedRollback;
  private boolean finished;
  private boolean committed;

  /**
   * @param value null = a deletion
   * @param expiryMillis may be {@link WriteSet.Write#ADDITION}
   * @param previous the write of this key that it replaces
   */
  private record Write(ColumnFamily family, byte[] key, byte @Nullable [] value, long expiryMillis,
      @Nullable Write previous) {
    boolean isAddition() {
      return expiryMillis == WriteSet.Write.ADDITION;
    }

    FamilyKey target() {
      return new FamilyKey(family.id(), key);
    }
  }

  private Participation(KvStore store) {
    this.store = store;
    begunMillis = store.now();
    Integer isolation = TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();
    serializable = isolation != null && isolation == TransactionDefinition.ISOLATION_SERIALIZABLE;
    // For other managers, read-only is a hint about their own resource.
    transaction = store.begin(new TransactionOptions(StoreTransactionManager.isReadOnly(), serializable, 0));
  }

  /** Returns or begins the store's part in this thread's transaction; null outside of one or after its commit. */
  static @Nullable Participation of(KvStore store) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()) {
      return null;
    }
    if (TransactionSynchronizationManager.getResource(store) instanceof Participation begun) {
      return begun.finished ? null : begun;
    }
    var begun = new Participation(store);
    TransactionSynchronizationManager.registerSynchronization(begun);
    begun.resume();
    return begun;
  }

  boolean isSerializable() {
    return serializable;
  }

  Transaction transaction() {
    return transaction;
  }

  /** Returns the time from which lifetimes count. The start timestamp may lag, and entries would expire early. */
  long begunMillis() {
    return Math.max(begunMillis, Timestamp.physicalMillis(transaction.startTimestamp()));
  }

  /** @param value null = delete the key */
  void write(ColumnFamily family, byte[] key, byte @Nullable [] value, long expiryMillis) {
    var write = new Write(family, key.clone(), value == null ? null : value.clone(), expiryMillis,
        latest.get(new FamilyKey(family.id(), key)));
    apply(write);
    log.add(write);
  }

  void add(ColumnFamily family, byte[] key, long delta) {
    write(family, key, Codec.LONG.encode(delta), WriteSet.Write.ADDITION);
  }

  private void apply(Write write) {
    if (write.value() == null) transaction.delete(write.family(), write.key());
    else if (write.isAddition()) transaction.add(write.family(), write.key(), Codec.LONG.decode(write.value()));
    else transaction.put(write.family(), write.key(), write.value(), write.expiryMillis());
    latest.put(write.target(), write);
  }

  /** Returns the number of writes so far. */
  int position() {
    return log.size();
  }

  /** Undoes the writes after a position. If that fails, the commit fails. */
  void rollbackTo(int position) {
    if (position >= log.size()) return;
    var firstUndone = new HashMap<FamilyKey, Write>();
    for (Write write : log.subList(position, log.size())) firstUndone.putIfAbsent(write.target(), write);
    log.subList(position, log.size()).clear();
    try {
      firstUndone.values().forEach(this::undo);
    } catch (RuntimeException e) {
      failedRollback = e;
    }
  }

  private void undo(Write write) {
    var additions = new ArrayDeque<Write>();
    Write base = write.previous();
    for (; base != null && base.isAddition(); base = base.previous()) additions.addFirst(base);
    if (base == null) forget(write);
    else apply(base);
    additions.forEach(this::apply);
  }

  private void forget(Write write) {
    // Writing the old state is right for every store and wrapper, but it would conflict and appear in feeds.
    Entry stored = store.getAt(write.family(), write.key(), transaction.startTimestamp());
    if (stored == null) transaction.delete(write.family(), write.key());
    else transaction.put(write.family(), write.key(), stored.value(), stored.expiryMillis());
    transaction.unwrap(WriteSet.class).ifPresent(writes -> writes.remove(write.target()));
    latest.remove(write.target());
  }

  /** Throws only exceptions of data access. After one about transactions, a manager does not roll its database back. */
  void commit() {
    if (finished) return;
    finished = true;
    if (failedRollback != null) {
      throw new DataAccessResourceFailureException("NoKV has committed nothing, because it could not undo a part of "
          + "the transaction: " + failedRollback.getMessage(), failedRollback);
    }
    try {
      if (log.isEmpty()) return;
      transaction.commit();
      committed = true;
    } catch (ConflictException e) {
      throw new OptimisticLockingFailureException(e.getMessage(), e);
    } catch (OutcomeUnknownException e) {
      throw new DataAccessResourceFailureException("NoKV may have committed the transaction, or may still; repeat it "
          + "only if that is harmless: " + e.getMessage(), e);
    } catch (NoKVException e) {
      String message = "NoKV has not committed the transaction: " + e.getMessage();
      throw e.retryable()
          ? new TransientDataAccessResourceException(message, e)
          : new DataAccessResourceFailureException(message, e);
    }
  }

  /** First, so that the callbacks of other synchronizations find this one finished. */
  @Override
  public int getOrder() {
    return Ordered.HIGHEST_PRECEDENCE;
  }

  @Override
  public void suspend() {
    TransactionSynchronizationManager.unbindResource(store);
  }

  @Override
  public void resume() {
    TransactionSynchronizationManager.bindResource(store, this);
  }

  @Override
  public void savepoint(Object savepoint) {
    savepoints.put(savepoint, position());
  }

  /** An unknown savepoint is older than this participation. */
  @Override
  public void savepointRollback(Object savepoint) {
    rollbackTo(savepoints.getOrDefault(savepoint, 0));
  }

  @Override
  public void afterCommit() {
    commit();
  }

  /** A participation that a callback has begun after the commit gets only this call. */
  @Override
  public void afterCompletion(int status) {
    suspend();
    if (committed && status != STATUS_COMMITTED) {
      LoggerFactory.getLogger(Participation.class)
          .error("NoKV has committed {} writes of the transaction {}, whose own "
              + "commit then failed; they stay, and a retry would repeat them", log.size(),
              TransactionSynchronizationManager.getCurrentTransactionName());
    }
    try (transaction) {
      if (status == STATUS_COMMITTED) commit();
    }
  }
}
