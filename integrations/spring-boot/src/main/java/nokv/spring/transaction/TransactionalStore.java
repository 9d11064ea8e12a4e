package nokv.spring.transaction;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import org.jspecify.annotations.Nullable;

/**
 * A store whose reads and writes, {@link #transact} included, take part in the Spring transaction of their thread. Such
 * writes return the version 0. Snapshots, feeds, the transactions of {@link #begin}, and creating or dropping a map
 * stay independent. Outside of a transaction, it is the store that it wraps. Needs {@code spring-tx}. Thread-safe.
 *
 * <p>Preview.
 */
public final class TransactionalStore extends ForwardingKvStore {
  /** Bound while a map is opened or dropped: its handle outlives a transaction that is rolled back. */
  private static final ScopedValue<Boolean> IN_CATALOG = ScopedValue.newInstance();

  /**
   * Wraps a store.
   *
   * @param target the store; {@link #close} closes it
   */
  public TransactionalStore(KvStore target) {
    super(target);
  }

  /**
   * Returns the wrapped store.
   *
   * @return a store whose writes take effect at once, also within a transaction
   */
  public KvStore target() {
    return inner;
  }

  private @Nullable Transaction join() {
    if (IN_CATALOG.isBound()) return null;
    return Participation.of(inner) instanceof Participation whole ? new JoinedTransaction(whole) : null;
  }

  /** The snapshot of a transaction lacks the maps that were created during it. */
  @Override
  protected Reader reader(ColumnFamily family) {
    if (family.id() == ColumnFamily.MAP_CATALOG.id()) return inner;
    return join() instanceof Transaction joined ? joined : inner;
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    if (!(join() instanceof Transaction joined)) return inner.put(family, key, value, expiryMillis);
    joined.put(family, key, value, expiryMillis);
    return joined.commit();
  }

  @Override
  public long write(WriteBatch batch) {
    return join() instanceof Transaction joined ? write(batch, joined) : inner.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return join() instanceof Transaction joined
        ? JoinedTransaction.now(() -> write(batch, joined))
        : inner.writeAsync(batch);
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
  public long increment(ColumnFamily family, byte[] key, long delta) {
    return join() == null ? inner.increment(family, key, delta) : super.increment(family, key, delta);
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    return join() == null
        ? inner.compareAndExchange(family, key, expected, value, expiryMillis)
        : super.compareAndExchange(family, key, expected, value, expiryMillis);
  }

  @Override
  public <T extends @Nullable Object> T compute(Function<? super Transaction, ? extends T> work) {
    if (!(join() instanceof Transaction joined)) return inner.compute(work);
    try (joined) {
      T result = work.apply(joined);
      joined.commit();
      return result;
    }
  }

  /** Within a transaction the work runs once, as a part of it, so the options and time limit of the whole apply. */
  @Override
  public <T extends @Nullable Object> T compute(TransactionOptions options, Duration timeLimit,
      Function<? super Transaction, ? extends T> work) {
    return joins(options) ? compute(work) : inner.compute(options, timeLimit, work);
  }

  @Override
  public long transact(TransactionOptions options, Consumer<? super Transaction> work) {
    if (!joins(options)) return inner.transact(options, work);
    transact(work);
    return JoinedTransaction.UNCOMMITTED;
  }

  /** Returns true if work with these options is a part of a transaction. Throws if it needs more isolation. */
  private boolean joins(TransactionOptions options) {
    if (IN_CATALOG.isBound() || !(Participation.of(inner) instanceof Participation whole)) return false;
    if (options.serializable() && !whole.isSerializable()) {
      throw new InvalidArgumentException("serializable work cannot join a transaction with snapshot isolation; "
          + "declare that transaction with Isolation.SERIALIZABLE");
    }
    return true;
  }

  @Override
  public <K, V> NamedMap<K, V> map(String name, Codec<K> keys, Codec<V> values) {
    return ScopedValue.where(IN_CATALOG, true).call(() -> super.map(name, keys, values));
  }

  @Override
  public boolean dropMap(String name) {
    return ScopedValue.where(IN_CATALOG, true).call(() -> super.dropMap(name));
  }
}
