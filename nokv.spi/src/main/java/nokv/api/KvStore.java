package nokv.api;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Ordered, transactional map from byte strings to byte strings. An embedded store and a client of a cluster behave
 * alike. Thread-safe.
 *
 * <p>Reads of the store itself see the newest committed state and are linearizable for a single key. For several reads
 * of one state, use a {@link #snapshot} or a {@link Transaction}.
 *
 * <p>The {@code sync} option defines the durability of a write that has returned, or whose stage has completed: with
 * {@code always}, it survives power loss.
 *
 * <p>In a store that {@link NoKV} has opened, actions that depend on a stage may block and call the store. They run on
 * a virtual thread, or on the caller's thread if the stage is complete, and in no order with those of other stages. The
 * store that a plugin gets runs them on threads that it needs; call only non-blocking methods there.
 *
 * <p>Cancelling a returned future, or a timeout that completes it, only ends the wait. A write or commit goes on and
 * may take effect. A snapshot or transaction that arrives later is closed. For changes, see {@link ChangeStream}.
 *
 * <p>After {@link #close}, all methods that use the store throw {@link ClosedException}, or their stages fail with it.
 */
public interface KvStore extends Reader, AutoCloseable {
  /** Maximum length of a key in bytes. */
  int MAX_KEY_BYTES = 64 * 1024;
  /** Maximum length of a value in bytes. */
  int MAX_VALUE_BYTES = 512 * 1024 * 1024;

  /**
   * Opens a map by its name, or creates it. Each map has keys of its own, and a store can have any number of maps. The
   * call reads the store, so keep its result. Preview.
   *
   * <p>The map remembers the names of its codecs: see {@link Codec#of(String, Codec.Conversion, Codec.Conversion)}. A
   * class that implements {@link Codec} is known by its own name. The {@linkplain Codec#record record} of the values
   * may have more fields than before, or fewer, but not both.
   *
   * @param <K> the type of the keys
   * @param <V> the type of the values
   * @param name any text of 1 to 1,024 bytes in UTF-8
   * @param keys converts the keys, each to at most 65,532 bytes; their bytes define the order
   * @param values converts the values
   * @return the map, which needs no closing
   * @throws InvalidArgumentException if the map was created with other codecs, or a codec has no name
   * @throws ReadOnlyException if the map is missing, and the store is read-only or a standby
   */
  default <K, V> NamedMap<K, V> map(String name, Codec<K> keys, Codec<V> values) {
    return InstalledMaps.provider().open(this, name, keys, NamedCodec.nameOf(keys), values, NamedCodec.nameOf(values));
  }

  /**
   * Lists the maps by name. Preview.
   *
   * @return the maps
   */
  default List<MapInfo> maps() {
    return InstalledMaps.provider().list(this);
  }

  /**
   * Deletes a map with its entries and feeds, and frees its name. If the call fails or the process ends, the map is
   * either whole or gone; the next drop, or the next process that opens a map, deletes what is left.
   *
   * <p>A {@link NamedMap} of the dropped map throws {@link ClosedException}: at once if this object has opened it,
   * otherwise after at most a quarter of a second, unless it reads an entry that is not deleted yet. Its writes until
   * then are deleted later, and never reach a new map of that name. Preview.
   *
   * @param name the map's name
   * @return false if there is none
   */
  default boolean dropMap(String name) {
    return InstalledMaps.provider().drop(this, name);
  }

  /**
   * Writes one entry that expires at a fixed time.
   *
   * @param family the column family
   * @param key the key, at most {@value #MAX_KEY_BYTES} bytes
   * @param value the value, at most {@value #MAX_VALUE_BYTES} bytes
   * @param expiryMillis expiry time in milliseconds of the store's time, see {@link #now}; 0 = never. With a time in
   *     the past the key is absent at once; the store logs a warning the first time that it is more than a minute ago
   * @return the version of the entry
   * @throws InvalidArgumentException if the key or value exceeds its limit, or the expiry time is negative
   * @throws DiskFullException if the disk is full; nothing was written, and writes resume when space is available
   * @throws ReadOnlyException if the log failed; the store takes no writes until it is reopened
   * @throws OutcomeUnknownException if the acknowledgement was lost; the write may have taken effect
   */
  default long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    return write(new WriteBatch().put(family, key, value, expiryMillis));
  }

  /**
   * Writes one entry that never expires. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @return the version of the entry
   */
  default long put(ColumnFamily family, byte[] key, byte[] value) {
    return put(family, key, value, 0);
  }

  /**
   * Writes one entry of the default family that never expires. Throws like
   * {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param key the key
   * @param value the value
   * @return the version of the entry
   */
  default long put(byte[] key, byte[] value) {
    return put(ColumnFamily.DEFAULT, key, value, 0);
  }

  /**
   * Returns the store's time, in which all clients give expiry times. It follows the wall clock. If the wall clock is
   * set, the store's time keeps a steady rate and approaches the new time gradually. An entry expires, for all clients
   * at once, when the store's timestamps reach its expiry time. They lag behind this time while they wait for a disk.
   *
   * <p>Add a lifetime to it for an expiry time: {@code now() + ttl}. Convert a wall-clock time by adding
   * {@code now() - System.currentTimeMillis()}. In a client of a cluster, the call may ask the oracle and blocks like a
   * read.
   *
   * @return milliseconds since 1970
   */
  default long now() {
    return System.currentTimeMillis();
  }

  /**
   * Writes one entry with a limited lifetime. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @param ttl the lifetime, above 0, from the store's current time
   * @return the version of the entry
   */
  long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl);

  /**
   * Deletes a key. Has no effect on reads if the key does not exist. Throws like {@link #write}.
   *
   * @param family the column family
   * @param key the key
   * @return the version of the deletion
   */
  default long delete(ColumnFamily family, byte[] key) {
    return write(new WriteBatch().delete(family, key));
  }

  /**
   * Deletes a key of the default family. Throws like {@link #write}.
   *
   * @param key the key
   * @return the version of the deletion
   */
  default long delete(byte[] key) {
    return delete(ColumnFamily.DEFAULT, key);
  }

  /**
   * Deletes every key of a range. The cost does not depend on the number of keys. Throws like {@link #write}.
   *
   * @param family the column family
   * @param range the keys
   * @return the version of the deletion
   */
  default long deleteRange(ColumnFamily family, KeyRange range) {
    return write(new WriteBatch().deleteRange(family, range));
  }

  /**
   * Writes an entry that never expires, unless the key exists. Throws like {@link #write}.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @return the existing value; null if the entry was written
   */
  default byte @Nullable [] putIfAbsent(ColumnFamily family, byte[] key, byte[] value) {
    return compareAndExchange(family, key, null, Objects.requireNonNull(value, "value"), 0);
  }

  /**
   * Writes an entry with a limited lifetime, unless the key exists. Throws like {@link #write}. Preview.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @param ttl the lifetime, above 0, from the store's current time
   * @return the existing value, which keeps its expiry time; null if the entry was written
   * @throws InvalidArgumentException if the lifetime is not above 0 or too long, even if the key exists
   */
  default byte @Nullable [] putIfAbsent(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    long expiryMillis = NoKV.Internals.expiry(now(), ttl);
    return compareAndExchange(family, key, null, Objects.requireNonNull(value, "value"), expiryMillis);
  }

  /**
   * Replaces the value of a key if it has the expected one. The new entry never expires. Throws like {@link #write}.
   *
   * @param family the column family
   * @param key the key
   * @param expected the expected value; null = the key must not exist
   * @param value the new value; null = delete the key
   * @return true if the value was as expected and was replaced
   */
  default boolean compareAndSet(ColumnFamily family, byte[] key, byte @Nullable [] expected, byte @Nullable [] value) {
    return Arrays.equals(expected, compareAndExchange(family, key, expected, value, 0));
  }

  /**
   * Replaces the value of a key if it has the expected one, by an entry with a limited lifetime. With the same value,
   * this renews a lease. Throws like {@link #write}. Preview.
   *
   * @param family the column family
   * @param key the key
   * @param expected the expected value; null = the key must not exist
   * @param value the new value
   * @param ttl the lifetime, above 0, from the store's current time
   * @return true if the value was as expected and was replaced
   * @throws InvalidArgumentException if the lifetime is not above 0 or too long, whatever the key's value is
   */
  default boolean compareAndSet(ColumnFamily family, byte[] key, byte @Nullable [] expected, byte[] value,
      Duration ttl) {
    long expiryMillis = NoKV.Internals.expiry(now(), ttl);
    return Arrays.equals(expected,
        compareAndExchange(family, key, expected, Objects.requireNonNull(value, "value"), expiryMillis));
  }

  /**
   * Replaces the value of a key if it has the expected one, and returns the value that it has found. Like
   * {@link #increment}, this is evaluated where the commits of the key are ordered, so it takes one round trip and
   * never conflicts. Throws like {@link #write}. Preview.
   *
   * @param family the column family
   * @param key the key
   * @param expected the expected value; null = the key must not exist
   * @param value the new value; null = delete the key
   * @param expiryMillis expiry time of the new entry, see {@link #put(ColumnFamily, byte[], byte[], long)}
   * @return the value before the call, which equals {@code expected} if it was replaced; null if the key was absent
   */
  default byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    return this.<byte @Nullable []>compute(transaction -> {
      byte[] found = transaction.get(family, key);
      if (!Arrays.equals(found, expected)) return found;
      if (value == null) transaction.delete(family, key);
      else transaction.put(family, key, value, expiryMillis);
      return found;
    });
  }

  /**
   * Adds to a counter, whose value has the form of {@link Codec#LONG}. An absent key counts as 0; an existing one keeps
   * its expiry time. Throws like {@link #write}.
   *
   * @param family the column family
   * @param key the key
   * @param delta the number to add
   * @return the new value
   * @throws InvalidArgumentException if the value is not a number, or would exceed the range of {@code long}
   */
  default long increment(ColumnFamily family, byte[] key, long delta) {
    return compute(transaction -> transaction.increment(family, key, delta));
  }

  /**
   * Runs a transaction and commits it. After a conflict, or a refusal because of overload or a full disk, runs it again
   * from the beginning, up to 100 times. The threads of this store that conflict on a key take turns, in the order in
   * which they first lost. An interrupt ends the wait for a turn with the last failure, and stays set.
   *
   * @param work reads and writes through the transaction it receives. It may run several times, so it should have no
   *     other effects. An exception that it throws rolls the transaction back. It need not commit; if it does and the
   *     commit succeeds, its writes stay and it is not run again
   * @throws InvalidArgumentException if {@code work} conflicts with itself in two attempts in a row, by writing a key
   *     both through the transaction and through the store. The write through the store has then taken effect once or
   *     twice
   * @throws ConflictException if the last attempt failed with it; nothing was written
   * @throws UnavailableException if a cluster did not answer within {@code raft.request_deadline}; nothing was written
   * @throws DiskFullException if the disk is full; nothing was written
   * @throws OutcomeUnknownException if a connection or the log failed during commit; never repeated
   */
  default void transact(Consumer<? super Transaction> work) {
    this.<@Nullable Object>compute(transaction -> {
      work.accept(transaction);
      return null;
    });
  }

  /**
   * Runs a transaction like {@link #transact} and returns its result.
   *
   * @param <T> the type of the result
   * @param work computes the result of the transaction it receives
   * @return the result of the run that was committed
   */
  default <T extends @Nullable Object> T compute(Function<? super Transaction, ? extends T> work) {
    return NoKV.Internals.compute(this, TransactionOptions.READ_WRITE, null, work);
  }

  /**
   * Runs a transaction like {@link #transact(Consumer)} with a chosen isolation level, and returns the version of its
   * commit. Preview.
   *
   * @param options {@link TransactionOptions#READ_WRITE}, {@link TransactionOptions#SERIALIZABLE} or
   *     {@link TransactionOptions#READ_ONLY}
   * @param work reads and writes through the transaction it receives; it may run several times
   * @return what {@link Transaction#commit} has returned
   * @throws InvalidArgumentException if the options are those of a managed transaction
   */
  default long transact(TransactionOptions options, Consumer<? super Transaction> work) {
    return NoKV.Internals.commit(this, options, work);
  }

  /**
   * Runs a transaction like {@link #transact(TransactionOptions, Consumer)} and returns its result. Preview.
   *
   * @param <T> the type of the result
   * @param options the isolation level, or read-only
   * @param work computes the result of the transaction it receives
   * @return the result of the run that was committed
   */
  default <T extends @Nullable Object> T compute(TransactionOptions options,
      Function<? super Transaction, ? extends T> work) {
    var results = new ArrayList<T>(1);
    transact(options, transaction -> results.add(work.apply(transaction)));
    return results.getLast();
  }

  /**
   * Runs a transaction like {@link #transact(Consumer)}, with a chosen isolation level and a time limit for all
   * attempts. The limit replaces that of 100 attempts, and until then an {@link UnavailableException} is repeated too.
   * When the time is over, the call throws the failure of its last attempt. Preview.
   *
   * <p>No attempt begins after the limit, and no wait for a turn lasts beyond it. A running attempt is not aborted. In
   * a cluster, its requests wait for an answer only as long as the attempt had left when it began. They get at least
   * one second, or the whole limit if that is shorter, because a commit that is cut short has an unknown outcome.
   *
   * @param options {@link TransactionOptions#READ_WRITE}, {@link TransactionOptions#SERIALIZABLE} or
   *     {@link TransactionOptions#READ_ONLY}
   * @param timeLimit the time for all attempts and the waits between them, at least 1 ms
   * @param work reads and writes through the transaction it receives; it may run several times
   * @throws InvalidArgumentException if the options are those of a managed transaction, or the limit is below 1 ms
   */
  default void transact(TransactionOptions options, Duration timeLimit, Consumer<? super Transaction> work) {
    this.<@Nullable Object>compute(options, timeLimit, transaction -> {
      work.accept(transaction);
      return null;
    });
  }

  /**
   * Runs a transaction like {@link #transact(TransactionOptions, Duration, Consumer)} and returns its result. Preview.
   *
   * @param <T> the type of the result
   * @param options the isolation level, or read-only
   * @param timeLimit the time for all attempts and the waits between them, at least 1 ms
   * @param work computes the result of the transaction it receives
   * @return the result of the run that was committed
   */
  default <T extends @Nullable Object> T compute(TransactionOptions options, Duration timeLimit,
      Function<? super Transaction, ? extends T> work) {
    return NoKV.Internals.compute(this, options, Objects.requireNonNull(timeLimit, "timeLimit"), work);
  }

  /**
   * Writes a batch atomically. Throws like {@link #put(ColumnFamily, byte[], byte[], long)}.
   *
   * <p>In a cluster, a batch with a range delete is atomic only if all its keys and ranges lie in one region, and it
   * has at most 16,384 writes and 16 MiB beside its largest write. Otherwise its ranges are deleted first, region by
   * region, and then its other writes commit together. Readers can see the states in between. After a failure of any
   * kind, any part of the ranges may be deleted; the other writes are missing, or after {@link OutcomeUnknownException}
   * may all be there. Write the batch again to complete it.
   *
   * @param batch the writes; do not change it until the method returns
   * @return the version of all entries in the batch; for an empty batch, which writes nothing, a version that is not
   *     below that of any acknowledged write
   * @throws TransactionTooLargeException if the batch exceeds the store's limit; nothing was written
   */
  long write(WriteBatch batch);

  /**
   * Writes a batch like {@link #write}, without blocking. The calling thread does at most short work; every sync runs
   * on another thread.
   *
   * <p>A thread's writes and commits of a key take effect in the order of its calls, except one that fails with
   * {@link OutcomeUnknownException}. The queue is bounded: if it is full, the stage fails with {@link BusyException},
   * and nothing is written.
   *
   * @param batch the writes; do not change it until the stage completes
   * @return completes with the version, or fails like {@link #write}
   */
  CompletionStage<Long> writeAsync(WriteBatch batch);

  /**
   * Writes any number of entries that never expire, in batches of about 1 MiB. Each batch is written while the next is
   * collected. Keys in ascending order are fastest, because their tables need no merging. The load is not atomic: readers
   * and feeds see it batch by batch, and after a failure or a crash the store has the entries up to some point; load them
   * again. Of entries with equal keys the last one counts. Blocks, also for up to a minute while the store has no room
   * for a batch. Throws like {@link #write}, for the batch that failed.
   *
   * @param family the column family
   * @param entries keys and values, iterated once; the arrays are copied
   * @return the number of entries
   */
  default long load(ColumnFamily family, Iterable<? extends Map.Entry<byte[], byte[]>> entries) {
    return BulkLoad.run(this, family, entries);
  }

  /**
   * Estimates the space that a range takes in one replica, from the indexes of its tables and from the memtables. It
   * counts compressed sizes, and overwritten and deleted versions until compaction has dropped them. The error is one or
   * two blocks for each table. Blocks, in a cluster for one request to each region.
   *
   * @param family the column family
   * @param range the keys
   * @return bytes
   */
  default long approximateBytes(ColumnFamily family, KeyRange range) {
    return stream(family, range).mapToLong(entry -> (long) entry.key().length + entry.value().length).sum();
  }

  /**
   * Returns the newest version of a key at or below {@code version}.
   *
   * @param family the column family
   * @param key the key
   * @param version the read timestamp; one in the future reads the present
   * @return the entry; null if the key was absent, deleted or expired at that version
   * @throws SnapshotTooOldException if versions that old may have been dropped
   */
  @Nullable
  Entry getAt(ColumnFamily family, byte[] key, long version);

  /**
   * Returns the newest version of a key at or below {@code version}, without blocking.
   *
   * @param family the column family
   * @param key the key
   * @param version the read timestamp
   * @return completes with the entry or null, or fails like {@link #getAt}
   */
  CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version);

  /**
   * Pins the current state for reads.
   *
   * <p>The timestamp of a snapshot stays valid after a crash, so the store writes a small record for it every few
   * seconds. If that write fails, no snapshot or transaction begins. The plain reads of an embedded store continue.
   *
   * @return the snapshot; close it, because it keeps old versions from being dropped
   * @throws DiskFullException if the disk of an embedded store has no space even for that record
   * @throws ReadOnlyException if an embedded store cannot write that record after an I/O error
   */
  Snapshot snapshot();

  /**
   * Pins the current state for reads, without blocking.
   *
   * @return completes with the snapshot; close it
   */
  CompletionStage<Snapshot> snapshotAsync();

  /**
   * Begins a transaction. Fails like {@link #snapshot}.
   *
   * @param options its isolation level and mode
   * @return the transaction; close it, which rolls it back if it was not committed
   */
  Transaction begin(TransactionOptions options);

  /**
   * Begins a transaction without blocking.
   *
   * @param options its isolation level and mode
   * @return completes with the transaction; close it
   */
  CompletionStage<Transaction> beginAsync(TransactionOptions options);

  /**
   * Begins a read-write transaction under snapshot isolation.
   *
   * @return the transaction; close it, which rolls it back if it was not committed
   */
  default Transaction begin() {
    return begin(TransactionOptions.READ_WRITE);
  }

  /**
   * Returns the changes of a range after a version. While the stream is open, it keeps what it has not returned yet, for
   * at most the maximum age of a snapshot. For a reader that must not miss anything while it is not running, use a
   * {@link #feed}.
   *
   * @param family the column family
   * @param range the keys
   * @param after {@link ChangeBatch#resolved} of an earlier stream, or the timestamp of a snapshot; 0 = begin with the
   *     stored entries. A closed stream keeps nothing, so option {@code keep_versions} must cover the time since then
   * @param options what the stream returns
   * @return the changes; close the stream
   * @throws SnapshotTooOldException if later changes may have been dropped; a cluster finds out with
   *     {@link ChangeStream#next}
   */
  default ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    throw new InvalidArgumentException("this store does not offer changes");
  }

  /**
   * Opens a named feed, or creates it. A new feed begins with the stored entries. Another reader that has it open is
   * ended.
   *
   * @param name the feed's name, at most 256 bytes in UTF-8
   * @param family the column family
   * @param range the keys
   * @param options what the feed returns
   * @return the feed; close it
   * @throws InvalidArgumentException if a feed of this name has another family or range
   * @throws FeedEndedException if the feed has exceeded its limits
   */
  default Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    throw new InvalidArgumentException("this store does not offer feeds");
  }

  /**
   * Lists the feeds by name.
   *
   * @return the feeds
   */
  default List<FeedStatus> feeds() {
    return List.of();
  }

  /**
   * Deletes a feed and releases the versions it holds.
   *
   * @param name the feed's name
   * @return false if there is none
   */
  default boolean dropFeed(String name) {
    return false;
  }

  /**
   * Copies the store to {@code directory} with every write acknowledged before the call. The copy is an independent
   * store. Reads and writes are not blocked. Most files are hard links, so a checkpoint takes little time and space,
   * but the directory must be on the same file system; use {@link #backup} for another one. Blocks.
   *
   * @param directory a directory that does not exist
   * @throws InvalidArgumentException if the directory exists, or this store is a client of a cluster
   * @throws DiskFullException if the disk of the directory is full
   */
  default void checkpoint(Path directory) {
    throw new InvalidArgumentException(
        "a client of a cluster makes no checkpoints; make one of each store's directory");
  }

  /**
   * Writes a backup to {@code directory}. Reads and writes are not blocked. {@link NoKV#restore} creates a store from
   * it. A client of a cluster writes the state of all regions at one timestamp; this must be finished within
   * {@code txn.max_snapshot_age}. Blocks.
   *
   * @param directory a directory of this machine that does not exist or is empty
   * @param fromVersion 0 = full backup; for an incremental backup, the value that the previous backup returned. Option
   *     {@code txn.keep_versions} must cover the time since then
   * @param progress called now and then with the number of bytes written so far, by one thread at a time. The backup
   *     waits for it, so it can limit the rate
   * @return the first version of the next incremental backup: this one holds versions from {@code fromVersion}
   *     (inclusive) to the returned one (exclusive)
   * @throws SnapshotTooOldException if versions since {@code fromVersion} may have been dropped; take a full backup
   * @throws DiskFullException if the disk of the directory is full
   * @throws InvalidArgumentException if the directory is not empty, or {@code fromVersion} is negative or later than
   *     the present
   */
  default long backup(Path directory, long fromVersion, LongConsumer progress) {
    throw new InvalidArgumentException("this store does not support backups");
  }

  /**
   * Aborts running operations and releases the store. Open snapshots, cursors and transactions throw
   * {@link ClosedException} from then on.
   */
  @Override
  void close();
}
