package nokv.spring.transaction;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.LongConsumer;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/**
 * A store whose reads and writes, {@link #transact} included, take part in the Spring transaction of their thread. Such
 * writes return the version 0. Snapshots, feeds, the transactions of {@link #begin}, and creating or dropping a map
 * stay independent. Outside of a transaction, it is the store that it wraps. Needs {@code spring-tx}. Thread-safe.
 *
 * <p>Preview: this class may change in a later release.
 */
public final class TransactionalStore implements KvStore {
  /** Bound while a map is opened or dropped: its handle outlives a transaction that is rolled back. */
  private static final ScopedValue<Boolean> IN_CATALOG = ScopedValue.newInstance();

  private final KvStore target;

  /**
   * Wraps a store.
   *
   * @param target the store; {@link #close} closes it
   */
  public TransactionalStore(KvStore target) {
    this.target = target;
  }

  /**
   * Returns the wrapped store.
   *
   * @return a store whose writes take effect at once, also within a transaction
   */
  public KvStore target() {
    return target;
  }

  private @Nullable Transaction join() {
    if (IN_CATALOG.isBound()) return null;
    return Participation.of(target) instanceof Participation whole ? new JoinedTransaction(whole) : null;
  }

  /** The snapshot of a transaction lacks the maps that were created during it. */
  private Reader reader(ColumnFamily family) {
    if (family.id() == ColumnFamily.MAP_CATALOG.id()) return target;
    return join() instanceof Transaction joined ? joined : target;
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return reader(family).get(family, key);
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return reader(family).getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    reader(family).prefetch(family, keys);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return reader(family).multiGet(family, keys);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return reader(family).scan(family, range, direction);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return reader(family).getAsync(family, key);
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return reader(family).getEntryAsync(family, key);
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return reader(family).multiGetAsync(family, keys);
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return reader(family).scanAsync(family, range, direction, limit);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    if (!(join() instanceof Transaction joined)) return target.put(family, key, value, expiryMillis);
    joined.put(family, key, value, expiryMillis);
    return joined.commit();
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return put(family, key, value, Limits.expiry(now(), ttl));
  }

  @Override
  public long write(WriteBatch batch) {
    return join() instanceof Transaction joined ? write(batch, joined) : target.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return join() instanceof Transaction joined
        ? JoinedTransaction.now(() -> write(batch, joined))
        : target.writeAsync(batch);
  }

  /** A transaction has no range deletes, so it deletes key by key. */
  private static long write(WriteBatch batch, Transaction joined) {
    try (joined) {
      for (WriteBatch.Write write : batch.writes()) {
        switch (write) {
          case WriteBatch.Put put -> joined.put(put.family(), put.key(), put.value(), put.expiryMillis());
          case WriteBatch.Delete delete -> joined.delete(delete.family(), delete.key());
          case WriteBatch.DeleteRange delete ->
            joined.entries(delete.family(), delete.range())
                .forEach(entry -> joined.delete(delete.family(), entry.key()));
        }
      }
      return joined.commit();
    }
  }

  @Override
  public <T extends @Nullable Object> T compute(Function<? super Transaction, ? extends T> work) {
    if (!(join() instanceof Transaction joined)) return target.compute(work);
    try (joined) {
      T result = work.apply(joined);
      joined.commit();
      return result;
    }
  }

  @Override
  public <K, V> NamedMap<K, V> map(String name, Codec<K> keys, Codec<V> values) {
    return ScopedValue.where(IN_CATALOG, true).call(() -> KvStore.super.map(name, keys, values));
  }

  @Override
  public boolean dropMap(String name) {
    return ScopedValue.where(IN_CATALOG, true).call(() -> KvStore.super.dropMap(name));
  }

  @Override
  public long now() {
    return target.now();
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    return target.approximateBytes(family, range);
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return target.getAt(family, key, version);
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return target.getAtAsync(family, key, version);
  }

  @Override
  public Snapshot snapshot() {
    return target.snapshot();
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return target.snapshotAsync();
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return target.begin(options);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return target.beginAsync(options);
  }

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    return target.changes(family, range, after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    return target.feed(name, family, range, options);
  }

  @Override
  public List<FeedStatus> feeds() {
    return target.feeds();
  }

  @Override
  public boolean dropFeed(String name) {
    return target.dropFeed(name);
  }

  @Override
  public void checkpoint(Path directory) {
    target.checkpoint(directory);
  }

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    return target.backup(directory, fromVersion, progress);
  }

  @Override
  public void close() {
    target.close();
  }
}
