package nokv.runtime.assembly;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.KeyRange;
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
import org.jspecify.annotations.Nullable;

/**
 * Passes every stage of a store, and of its snapshots, transactions and streams, through {@link Callbacks}. Only
 * applications get this layer: a frontend never blocks in a callback, and saves the change of thread.
 */
final class CallbackStore extends ForwardingKvStore {
  private final Callbacks callbacks;

  CallbackStore(KvStore store, Executor executor) {
    super(store);
    callbacks = new Callbacks(executor);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return callbacks.isolate(inner.getAsync(family, key));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return callbacks.isolate(inner.getEntryAsync(family, key));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return callbacks.isolate(inner.multiGetAsync(family, keys));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return callbacks.isolate(inner.scanAsync(family, range, direction, limit));
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return callbacks.isolate(inner.getAtAsync(family, key, version));
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    return inner.put(family, key, value, expiryMillis);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return inner.put(family, key, value, ttl);
  }

  @Override
  public long increment(ColumnFamily family, byte[] key, long delta) {
    return inner.increment(family, key, delta);
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    return inner.compareAndExchange(family, key, expected, value, expiryMillis);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return callbacks.isolate(inner.writeAsync(copy(batch)));
  }

  /** Copies the batch: after a timeout the application may reuse it, while the write is still in progress. */
  private static WriteBatch copy(WriteBatch batch) {
    var copy = new WriteBatch();
    for (WriteBatch.Write write : batch.writes()) {
      switch (write) {
        case WriteBatch.Put put -> copy.put(put.family(), put.key().clone(), put.value().clone(), put.expiryMillis());
        case WriteBatch.Delete delete -> copy.delete(delete.family(), delete.key().clone());
        case WriteBatch.DeleteRange delete -> {
          byte[] end = delete.range().end();
          copy.deleteRange(delete.family(),
              new KeyRange(delete.range().start().clone(), end == null ? null : end.clone()));
        }
      }
    }
    return copy;
  }

  @Override
  public Snapshot snapshot() {
    return new IsolatedSnapshot(inner.snapshot(), callbacks);
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return callbacks.isolate(
        Stages.plain(inner.snapshotAsync().<Snapshot>thenApply(opened -> new IsolatedSnapshot(opened, callbacks))));
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new IsolatedTransaction(inner.begin(options), callbacks);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return callbacks.isolate(Stages.plain(
        inner.beginAsync(options).<Transaction>thenApply(begun -> new IsolatedTransaction(begun, callbacks))));
  }

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    return new IsolatedStream<>(inner.changes(family, range, after, options), callbacks);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    return new IsolatedFeed(inner.feed(name, family, range, options), callbacks);
  }

  private static class IsolatedReader<R extends Reader> extends ForwardingReader<R> {
    final Callbacks callbacks;

    IsolatedReader(R reader, Callbacks callbacks) {
      super(reader);
      this.callbacks = callbacks;
    }

    @Override
    public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
      return callbacks.isolate(inner.getAsync(family, key));
    }

    @Override
    public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
      return callbacks.isolate(inner.getEntryAsync(family, key));
    }

    @Override
    public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
      return callbacks.isolate(inner.multiGetAsync(family, keys));
    }

    @Override
    public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
      return callbacks.isolate(inner.scanAsync(family, range, direction, limit));
    }
  }

  private static final class IsolatedSnapshot extends IsolatedReader<Snapshot> implements Snapshot {
    IsolatedSnapshot(Snapshot snapshot, Callbacks callbacks) {
      super(snapshot, callbacks);
    }

    @Override
    public long timestamp() {
      return inner.timestamp();
    }

    @Override
    public Reader fromReplicas() {
      Reader replicas = inner.fromReplicas();
      if (replicas.equals(inner)) return this;
      return replicas instanceof Snapshot snapshot
          ? new IsolatedSnapshot(snapshot, callbacks)
          : new IsolatedReader<>(replicas, callbacks);
    }

    @Override
    public Iterable<WriteBatch.Write> changesSince(Snapshot earlier, ColumnFamily family, KeyRange range) {
      return inner.changesSince(earlier instanceof IsolatedSnapshot own ? own.inner : earlier, family, range);
    }

    @Override
    public CompletionStage<Void> awaitWriteAsync(ColumnFamily family, KeyRange range) {
      return callbacks.isolate(inner.awaitWriteAsync(family, range));
    }

    @Override
    public void close() {
      inner.close();
    }
  }

  private static final class IsolatedTransaction extends ForwardingTransaction {
    private final Callbacks callbacks;

    IsolatedTransaction(Transaction transaction, Callbacks callbacks) {
      super(transaction);
      this.callbacks = callbacks;
    }

    @Override
    public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
      return callbacks.isolate(inner.getAsync(family, key));
    }

    @Override
    public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
      return callbacks.isolate(inner.getEntryAsync(family, key));
    }

    @Override
    public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
      return callbacks.isolate(inner.multiGetAsync(family, keys));
    }

    @Override
    public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
      return callbacks.isolate(inner.scanAsync(family, range, direction, limit));
    }

    @Override
    public void add(ColumnFamily family, byte[] key, long delta) {
      inner.add(family, key, delta);
    }

    @Override
    public CompletionStage<Long> commitAsync() {
      return callbacks.isolate(inner.commitAsync());
    }

    @Override
    public CompletionStage<Long> commitAt(long commitVersion) {
      return callbacks.isolate(inner.commitAt(commitVersion));
    }
  }

  private static class IsolatedStream<S extends ChangeStream> implements ChangeStream {
    final S inner;
    private final Callbacks callbacks;

    IsolatedStream(S stream, Callbacks callbacks) {
      inner = stream;
      this.callbacks = callbacks;
    }

    @Override
    public ChangeBatch next() {
      return inner.next();
    }

    @Override
    public CompletionStage<ChangeBatch> nextAsync() {
      return callbacks.isolate(inner.nextAsync());
    }

    @Override
    public CompletionStage<ChangeBatch> nextAsync(Duration wait) {
      return callbacks.isolate(inner.nextAsync(wait));
    }

    @Override
    public void close() {
      inner.close();
    }
  }

  private static final class IsolatedFeed extends IsolatedStream<Feed> implements Feed {
    IsolatedFeed(Feed feed, Callbacks callbacks) {
      super(feed, callbacks);
    }

    @Override
    public void acknowledge(ChangeBatch batch) {
      inner.acknowledge(batch);
    }

    @Override
    public void acknowledge(ChangeBatch batch, Transaction transaction) {
      inner.acknowledge(batch, transaction);
    }

    @Override
    public void seek(byte[] position) {
      inner.seek(position);
    }
  }
}
