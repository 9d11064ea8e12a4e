package nokv.api;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * Transaction under snapshot isolation. It reads the store's state at {@link #startTimestamp} plus its own writes, and
 * its commit is atomic.
 *
 * <p>Commit throws {@link ConflictException} if another transaction committed, after this one's start, a key that this
 * one writes (or has read, if serializable). Run the transaction again from the beginning. Writes stay in memory until
 * commit; beyond the store's size limit they throw {@link TransactionTooLargeException}.
 *
 * <p>Not thread-safe: only one thread at a time may use it. Closing it without a commit rolls it back. Wait for the
 * stage of {@link #scanAsync} before the commit.
 */
public interface Transaction extends Reader, AutoCloseable {
  /**
   * Returns the timestamp at which this transaction reads.
   *
   * @return the timestamp, see {@link Timestamp}
   */
  long startTimestamp();

  /**
   * Writes an entry that expires at a fixed time.
   *
   * @param family the column family
   * @param key the key; copied
   * @param value the value; copied
   * @param expiryMillis expiry time in milliseconds of the store's time, see {@link KvStore#now}; 0 = never. With a
   *     time in the past the key is absent at once
   * @throws InvalidArgumentException if the key or value exceeds its limit, the expiry time is negative, or the
   *     transaction is read-only
   * @throws TransactionTooLargeException if the transaction exceeds the store's limit
   */
  void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis);

  /**
   * Writes an entry that never expires. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   */
  default void put(ColumnFamily family, byte[] key, byte[] value) {
    put(family, key, value, 0);
  }

  /**
   * Writes an entry of the default family that never expires. Throws like
   * {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param key the key
   * @param value the value
   */
  default void put(byte[] key, byte[] value) {
    put(ColumnFamily.DEFAULT, key, value, 0);
  }

  /**
   * Writes an entry with a limited lifetime. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @param ttl the lifetime, above 0, from the start of this transaction
   */
  default void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    put(family, key, value, NoKV.Internals.expiry(Timestamp.physicalMillis(startTimestamp()), ttl));
  }

  /**
   * Adds to a counter, whose value has the form of {@link Codec#LONG}. An absent key counts as 0; an existing one keeps
   * its expiry time. This reads and writes the key; if the result is not needed, {@link #add} avoids conflicts.
   *
   * @param family the column family
   * @param key the key
   * @param delta the number to add
   * @return the new value
   * @throws InvalidArgumentException if the value is not a number, or would exceed the range of {@code long}
   */
  default long increment(ColumnFamily family, byte[] key, long delta) {
    Entry stored = getEntry(family, key);
    byte[] sum = NoKV.Internals.sum(stored == null ? null : stored.value(), delta);
    put(family, key, sum, stored == null ? 0 : stored.expiryMillis());
    return Codec.LONG.decode(sum);
  }

  /**
   * Adds to a counter like {@link #increment}, but without reading it: the commit adds to the value that the key has
   * then. So transactions that only add to a key never conflict on it. One that writes the key, or reads it
   * serializably, conflicts with an addition that commits during it. Reads of this transaction see the sum.
   *
   * <p>The commit throws {@link InvalidArgumentException} if the value is not a number, or would exceed the range of
   * {@code long}; nothing is written then. A managed transaction, and that of a plugin which does not implement this
   * method, calls {@link #increment} instead. Preview.
   *
   * @param family the column family
   * @param key the key
   * @param delta the number to add
   */
  default void add(ColumnFamily family, byte[] key, long delta) {
    increment(family, key, delta);
  }

  /**
   * Deletes a key. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param family the column family
   * @param key the key
   */
  void delete(ColumnFamily family, byte[] key);

  /**
   * Deletes a key of the default family. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param key the key
   */
  default void delete(byte[] key) {
    delete(ColumnFamily.DEFAULT, key);
  }

  /**
   * Commits the writes and makes them visible. Their durability follows the store's {@code sync} option.
   *
   * @return the commit version; for a read-only or empty transaction, the start timestamp
   * @throws ConflictException if another transaction committed first; nothing was written, run the transaction again
   * @throws OutcomeUnknownException if a connection or the log failed during commit, which may still succeed
   */
  long commit();

  /**
   * Commits without blocking.
   *
   * @return completes with the commit version, or fails like {@link #commit}
   */
  CompletionStage<Long> commitAsync();

  /**
   * Commits a managed transaction at the caller's version, without blocking. See
   * {@link TransactionOptions#managed(long)}.
   *
   * @param commitVersion the commit version, above the start version. A cluster waits until this version is the
   *     present, and refuses one that is more than 10 s ahead
   * @return completes with the commit version, or fails like {@link #commit}
   */
  CompletionStage<Long> commitAt(long commitVersion);

  /** Discards the writes. Has no effect after a commit. */
  void rollback();

  /** Rolls the transaction back if it was not committed. */
  @Override
  default void close() {
    rollback();
  }
}
