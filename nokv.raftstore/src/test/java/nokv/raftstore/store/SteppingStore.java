package nokv.raftstore.store;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingReader;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.Stages;

/**
 * The blocking methods of a store in a simulation, which has only one thread: they run the simulation until their
 * asynchronous counterparts complete.
 */
final class SteppingStore extends ForwardingKvStore {
  /** Runs the simulation until a stage is complete. */
  private final Consumer<CompletableFuture<?>> run;

  private SteppingStore(KvStore store, Consumer<CompletableFuture<?>> run) {
    super(store);
    this.run = run;
  }

  static KvStore of(KvStore store, Consumer<CompletableFuture<?>> run) {
    return new SteppingStore(store, run);
  }

  private <T> T await(CompletionStage<T> stage) {
    CompletableFuture<T> future = stage.toCompletableFuture();
    run.accept(future);
    return Stages.await(future);
  }

  private Reader stepping(Reader target) {
    return new ForwardingReader<>(target) {
      @Override
      public byte[] get(ColumnFamily family, byte[] key) {
        return await(inner.getAsync(family, key));
      }

      @Override
      public Entry getEntry(ColumnFamily family, byte[] key) {
        return await(inner.getEntryAsync(family, key));
      }
    };
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    return stepping(inner);
  }

  @Override
  public Snapshot snapshot() {
    return await(inner.snapshotAsync());
  }

  @Override
  public long write(WriteBatch batch) {
    return await(inner.writeAsync(batch));
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new ForwardingTransaction(await(inner.beginAsync(options))) {
      @Override
      protected Reader reader(ColumnFamily family) {
        return stepping(inner);
      }

      @Override
      public long commit() {
        return await(inner.commitAsync());
      }
    };
  }
}
