package nokv.spi;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/**
 * Base class for stores that wrap another one. It forwards the basic operations to {@link #inner}; override those to
 * change or observe. All others are built on these, so none bypasses a subclass: every write passes {@link #write},
 * {@link #writeAsync} or a transaction of {@link #begin(TransactionOptions)} or {@link #beginAsync}. Transactions and
 * snapshots are those of the inner store; wrap a transaction in a {@link ForwardingTransaction} if necessary.
 *
 * <p>So {@link #increment} and {@link #compareAndExchange} run as transactions, unless a subclass forwards them.
 *
 * <p>Preview.
 */
public abstract class ForwardingKvStore extends ForwardingReader<KvStore> implements KvStore {
  /**
   * Wraps a store.
   *
   * @param inner the store to forward to; {@link #close} closes it
   */
  protected ForwardingKvStore(KvStore inner) {
    super(inner);
  }

  @Override
  public long now() {
    return inner.now();
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    return inner.approximateBytes(family, range);
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return inner.getAt(family, key, version);
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return inner.getAtAsync(family, key, version);
  }

  @Override
  public Snapshot snapshot() {
    return inner.snapshot();
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return inner.snapshotAsync();
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return put(family, key, value, Limits.expiry(now(), ttl));
  }

  @Override
  public long write(WriteBatch batch) {
    return inner.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return inner.writeAsync(batch);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return inner.begin(options);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return inner.beginAsync(options);
  }

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    return inner.changes(family, range, after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    return inner.feed(name, family, range, options);
  }

  @Override
  public List<FeedStatus> feeds() {
    return inner.feeds();
  }

  @Override
  public boolean dropFeed(String name) {
    return inner.dropFeed(name);
  }

  @Override
  public void checkpoint(Path directory) {
    inner.checkpoint(directory);
  }

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    return inner.backup(directory, fromVersion, progress);
  }

  @Override
  public void close() {
    inner.close();
  }
}
