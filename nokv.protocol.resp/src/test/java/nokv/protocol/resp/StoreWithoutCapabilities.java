package nokv.protocol.resp;

import java.util.Optional;
import java.util.concurrent.CompletionStage;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;

/** The store of a replicator that has none of the optional capabilities in {@link nokv.spi.Replicator}. */
final class StoreWithoutCapabilities extends ForwardingKvStore {
  StoreWithoutCapabilities(KvStore store) {
    super(store);
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    return Optional.empty();
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new PlainTransaction(inner.begin(options));
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return inner.beginAsync(options).thenApply(PlainTransaction::new);
  }

  private static final class PlainTransaction extends ForwardingTransaction {
    PlainTransaction(Transaction transaction) {
      super(transaction);
    }

    @Override
    public <T> Optional<T> unwrap(Class<T> type) {
      return Optional.empty();
    }
  }
}
