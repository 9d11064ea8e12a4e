package nokv.spring.transaction;

import java.util.ArrayList;
import java.util.List;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Commits the store just before each transaction manager commits its own resource. A commit of the store fails after
 * any conflict, while a database has checked its statements already. JPA holds its statements back, so they are flushed
 * first. A synchronization could not do this: it cannot flush, and others may still write after its turn.
 */
final class CommitOrder implements BeanPostProcessor, TransactionExecutionListener {
  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean instanceof AbstractPlatformTransactionManager manager) {
      var listeners = new ArrayList<>(manager.getTransactionExecutionListeners());
      listeners.add(this);
      manager.setTransactionExecutionListeners(listeners);
    }
    return bean;
  }

  @Override
  public void beforeCommit(TransactionExecution execution) {
    if (!(execution instanceof DefaultTransactionStatus status) || !status.isNewTransaction()
        || !status.isNewSynchronization() || status.isRollbackOnly()) {
      return;
    }
    if (!status.isReadOnly() && participations().stream().anyMatch(store -> store.position() > 0)) status.flush();
    // One that has not written stays open, because JPA's commit may still call listeners that write.
    for (Participation store : participations()) if (store.position() > 0) store.commit();
  }

  private static List<Participation> participations() {
    return TransactionSynchronizationManager.getSynchronizations().stream().filter(Participation.class::isInstance)
        .map(Participation.class::cast).toList();
  }
}
