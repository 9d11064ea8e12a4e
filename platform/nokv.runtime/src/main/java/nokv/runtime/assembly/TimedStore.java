package nokv.runtime.assembly;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.Environment;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingReader;
import nokv.spi.ForwardingTransaction;
import org.jspecify.annotations.Nullable;

/**
 * Measures an application's reads by key and its commits, embedded and on a cluster. A store whose metrics cannot be
 * read does not have this layer, because reading the clock twice is a large part of a cached read.
 */
final class TimedStore extends ForwardingKvStore {
  private final CallTimer reads;
  private final CallTimer commits;

  TimedStore(KvStore store, Environment environment) {
    super(store);
    reads = new CallTimer(environment, "api.read_latency");
    commits = new CallTimer(environment, "api.commit_latency");
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return reads.time(() -> inner.get(family, key));
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return reads.time(() -> inner.getEntry(family, key));
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return reads.time(() -> inner.multiGet(family, keys));
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return reads.timeAsync(() -> inner.getAsync(family, key));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return reads.timeAsync(() -> inner.getEntryAsync(family, key));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return reads.timeAsync(() -> inner.multiGetAsync(family, keys));
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return reads.time(() -> inner.getAt(family, key, version));
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return reads.timeAsync(() -> inner.getAtAsync(family, key, version));
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    return commits.time(() -> inner.put(family, key, value, expiryMillis));
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return commits.time(() -> inner.put(family, key, value, ttl));
  }

  @Override
  public long write(WriteBatch batch) {
    return commits.time(() -> inner.write(batch));
  }

  @Override
  public long increment(ColumnFamily family, byte[] key, long delta) {
    return commits.time(() -> inner.increment(family, key, delta));
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    return commits.<byte @Nullable []>time(() -> inner.compareAndExchange(family, key, expected, value, expiryMillis));
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return commits.timeAsync(() -> inner.writeAsync(batch));
  }

  @Override
  public Snapshot snapshot() {
    return new TimedSnapshot(inner.snapshot());
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return wrap(inner.snapshotAsync(), TimedSnapshot::new, Snapshot::close);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new TimedTransaction(inner.begin(options));
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return wrap(inner.beginAsync(options), TimedTransaction::new, Transaction::close);
  }

  /** Unlike {@code thenApply}, keeps the exception as it is, and closes what a cancelled caller does not get. */
  private static <T> CompletionStage<T> wrap(CompletionStage<T> stage, UnaryOperator<T> wrapper, Consumer<T> close) {
    CompletableFuture<T> result = stage.toCompletableFuture().newIncompleteFuture();
    var _ = stage.whenComplete((opened, failure) -> {
      if (failure != null) result.completeExceptionally(failure);
      else if (!result.complete(wrapper.apply(opened))) close.accept(opened);
    });
    return result;
  }

  private class TimedReader<R extends Reader> extends ForwardingReader<R> {
    TimedReader(R reader) {
      super(reader);
    }

    @Override
    public byte @Nullable [] get(ColumnFamily family, byte[] key) {
      return reads.time(() -> inner.get(family, key));
    }

    @Override
    public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
      return reads.time(() -> inner.getEntry(family, key));
    }

    @Override
    public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
      return reads.time(() -> inner.multiGet(family, keys));
    }

    @Override
    public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
      return reads.timeAsync(() -> inner.getAsync(family, key));
    }

    @Override
    public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
      return reads.timeAsync(() -> inner.getEntryAsync(family, key));
    }

    @Override
    public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
      return reads.timeAsync(() -> inner.multiGetAsync(family, keys));
    }
  }

  private final class TimedSnapshot extends TimedReader<Snapshot> implements Snapshot {
    TimedSnapshot(Snapshot snapshot) {
      super(snapshot);
    }

    @Override
    public long timestamp() {
      return inner.timestamp();
    }

    @Override
    public Reader fromReplicas() {
      Reader replicas = inner.fromReplicas();
      return replicas instanceof Snapshot snapshot ? new TimedSnapshot(snapshot) : new TimedReader<>(replicas);
    }

    @Override
    public Iterable<WriteBatch.Write> changesSince(Snapshot earlier, ColumnFamily family, KeyRange range) {
      return inner.changesSince(earlier instanceof TimedSnapshot timed ? timed.inner : earlier, family, range);
    }

    @Override
    public CompletionStage<Void> awaitWriteAsync(ColumnFamily family, KeyRange range) {
      return inner.awaitWriteAsync(family, range);
    }

    @Override
    public void close() {
      inner.close();
    }
  }

  private final class TimedTransaction extends ForwardingTransaction {
    TimedTransaction(Transaction transaction) {
      super(transaction);
    }

    @Override
    public byte @Nullable [] get(ColumnFamily family, byte[] key) {
      return reads.time(() -> inner.get(family, key));
    }

    @Override
    public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
      return reads.time(() -> inner.getEntry(family, key));
    }

    @Override
    public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
      return reads.time(() -> inner.multiGet(family, keys));
    }

    @Override
    public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
      return reads.timeAsync(() -> inner.getAsync(family, key));
    }

    @Override
    public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
      return reads.timeAsync(() -> inner.getEntryAsync(family, key));
    }

    @Override
    public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
      return reads.timeAsync(() -> inner.multiGetAsync(family, keys));
    }

    @Override
    public void add(ColumnFamily family, byte[] key, long delta) {
      inner.add(family, key, delta);
    }

    @Override
    public long commit() {
      return commits.time(inner::commit);
    }

    @Override
    public CompletionStage<Long> commitAsync() {
      return commits.timeAsync(inner::commitAsync);
    }

    @Override
    public CompletionStage<Long> commitAt(long commitVersion) {
      return commits.timeAsync(() -> inner.commitAt(commitVersion));
    }
  }
}
