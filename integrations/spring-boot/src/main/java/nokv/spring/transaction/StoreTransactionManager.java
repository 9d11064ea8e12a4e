package nokv.spring.transaction;

import java.io.Serial;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.SavepointManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.ResourceHolderSupport;
import org.springframework.transaction.support.SmartTransactionObject;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The manager of an application that has no other. It only marks where transactions begin and end: the store takes part
 * in them as in those of any manager, see {@link Participation}. Thread-safe.
 */
final class StoreTransactionManager extends AbstractPlatformTransactionManager {
  @Serial
  private static final long serialVersionUID = 1;
  private static final Object KEY = StoreTransactionManager.class;

  /** Deadline and rollback mark of a running transaction. */
  private static final class State extends ResourceHolderSupport {}

  private static final class Handle implements SmartTransactionObject, SavepointManager {
    @Nullable
    State state = (State) TransactionSynchronizationManager.getResource(KEY);

    @Override
    public boolean isRollbackOnly() {
      return state != null && state.isRollbackOnly();
    }

    @Override
    public Object createSavepoint() {
      if (isRollbackOnly()) {
        throw new CannotCreateTransactionException("cannot create a savepoint in a transaction that is rollback-only");
      }
      return new Object();
    }

    @Override
    public void rollbackToSavepoint(Object savepoint) {
      if (state != null) state.resetRollbackOnly();
    }

    @Override
    public void releaseSavepoint(Object savepoint) {
      // A savepoint holds nothing.
    }
  }

  StoreTransactionManager() {
    setNestedTransactionAllowed(true);
  }

  /** Returns true within a read-only transaction of this manager. */
  static boolean isReadOnly() {
    return TransactionSynchronizationManager.hasResource(KEY)
        && TransactionSynchronizationManager.isCurrentTransactionReadOnly();
  }

  @Override
  protected Object doGetTransaction() {
    return new Handle();
  }

  @Override
  protected boolean isExistingTransaction(Object transaction) {
    return ((Handle) transaction).state != null;
  }

  @Override
  protected void doBegin(Object transaction, TransactionDefinition definition) {
    var state = new State();
    int seconds = determineTimeout(definition);
    if (seconds != TransactionDefinition.TIMEOUT_DEFAULT) state.setTimeoutInSeconds(seconds);
    ((Handle) transaction).state = state;
    TransactionSynchronizationManager.bindResource(KEY, state);
  }

  @Override
  protected Object doSuspend(Object transaction) {
    ((Handle) transaction).state = null;
    return TransactionSynchronizationManager.unbindResource(KEY);
  }

  @Override
  protected void doResume(@Nullable Object transaction, Object suspended) {
    TransactionSynchronizationManager.bindResource(KEY, suspended);
  }

  @Override
  protected void doSetRollbackOnly(DefaultTransactionStatus status) {
    if (((Handle) status.getTransaction()).state instanceof State state) state.setRollbackOnly();
  }

  /** Asking for the remaining time throws after the deadline. */
  @Override
  protected void prepareForCommit(DefaultTransactionStatus status) {
    if (status.isNewTransaction() && ((Handle) status.getTransaction()).state instanceof State state
        && state.hasTimeout()) {
      state.getTimeToLiveInMillis();
    }
  }

  @Override
  protected void doCommit(DefaultTransactionStatus status) {
    // CommitOrder has committed the store.
  }

  @Override
  protected void doRollback(DefaultTransactionStatus status) {
    // The participation rolls back when it gets the outcome.
  }

  @Override
  protected void doCleanupAfterCompletion(Object transaction) {
    TransactionSynchronizationManager.unbindResource(KEY);
  }
}
