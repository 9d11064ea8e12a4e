package nokv.api;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * Read operations common to a {@link KvStore} (newest committed state), a {@link Snapshot} (one state), and a
 * {@link Transaction} (its snapshot and its own writes).
 *
 * <p>Keys have 0 to {@value KvStore#MAX_KEY_BYTES} bytes, values 0 to {@value KvStore#MAX_VALUE_BYTES}. Array arguments
 * are not changed and can be reused as soon as the call returns; the caller owns returned arrays. Every method throws
 * {@link NoKVException}; the stages of non-blocking methods fail with it. A non-blocking method never parks the calling
 * thread. Its stage may complete on any thread, so do not block in dependent actions.
 *
 * <p>Every scan sees the state at its beginning, and none of the writes that follow, not even those of its own
 * transaction. A serializable transaction has read a range up to the last entry that its scan has found.
 */
public interface Reader {
  /**
   * Returns the value of a key. Blocks at most for file or network I/O. An embedded store allocates no future.
   *
   * @param family the column family
   * @param key the key
   * @return the value; null if the key is absent, deleted or expired
   */
  byte @Nullable [] get(ColumnFamily family, byte[] key);

  /**
   * Returns the value of a key in the default family.
   *
   * @param key the key
   * @return the value; null if the key is absent, deleted or expired
   */
  default byte @Nullable [] get(byte[] key) {
    return get(ColumnFamily.DEFAULT, key);
  }

  /**
   * Returns the value of a key with its version and expiry time.
   *
   * @param family the column family
   * @param key the key
   * @return the entry; null if the key is absent, deleted or expired
   */
  @Nullable
  Entry getEntry(ColumnFamily family, byte[] key);

  /**
   * Announces keys that the caller will read one by one soon. An embedded store starts the disk reads of up to 1024
   * keys in parallel; a snapshot or transaction of a cluster fetches all keys in one request. Only a hint: it changes
   * no result, does not block, and does nothing after this reader was closed.
   *
   * @param family the column family
   * @param keys the keys
   */
  default void prefetch(ColumnFamily family, List<byte[]> keys) {}

  /**
   * Returns the values of several keys.
   *
   * @param family the column family
   * @param keys the keys
   * @return the values in the order of {@code keys}; null for each key that is absent, deleted or expired
   */
  default List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    var values = new ArrayList<byte @Nullable []>(keys.size());
    for (byte[] key : keys) values.add(get(family, key));
    return values;
  }

  /**
   * Opens a cursor over a range.
   *
   * @param family the column family
   * @param range the keys
   * @param direction ascending or descending
   * @return a cursor before the first entry; close it
   */
  Cursor scan(ColumnFamily family, KeyRange range, Direction direction);

  /**
   * Returns true if a key exists. Does not read its value.
   *
   * @param family the column family
   * @param key the key
   * @return false if the key is absent, deleted or expired
   */
  default boolean contains(ColumnFamily family, byte[] key) {
    // Only this key: a serializable transaction conflicts with writes of the range that it has scanned.
    var range = new KeyRange(key, Arrays.copyOf(key, key.length + 1));
    try (Cursor cursor = scan(family, range, Direction.FORWARD)) {
      return cursor.next();
    }
  }

  /**
   * Counts the keys of a range one by one, without reading their values.
   *
   * @param family the column family
   * @param range the keys
   * @return the number of keys
   */
  default long count(ColumnFamily family, KeyRange range) {
    try (Cursor cursor = scan(family, range, Direction.FORWARD)) {
      long count = 0;
      while (cursor.next()) count++;
      return count;
    }
  }

  /**
   * Returns the entries of a range in ascending order, for a {@code for} loop. The loop can be left at any time:
   * unlike a {@link Cursor}, it has nothing to close. So the store itself takes a loop that rests for more than 30 s
   * for abandoned; if it goes on, it may throw {@link SnapshotTooOldException}. Entries are read in pages of up to 1 MiB
   * or one entry.
   *
   * @param family the column family
   * @param range the keys
   * @return the entries; each iterator begins anew
   */
  default Iterable<Entry> entries(ColumnFamily family, KeyRange range) {
    return entries(family, range, Direction.FORWARD);
  }

  /**
   * Returns the entries of a range in either order. Reads like {@link #entries(ColumnFamily, KeyRange)}.
   *
   * @param family the column family
   * @param range the keys; {@link KeyRange#after} and {@link KeyRange#before} continue an earlier loop
   * @param direction ascending or descending
   * @return the entries; each iterator begins anew
   */
  default Iterable<Entry> entries(ColumnFamily family, KeyRange range, Direction direction) {
    return () -> NoKV.Internals.iterate(this, family, range, direction);
  }

  /**
   * Returns the entries of a range as a stream, which need not be closed. Reads like {@link #entries}.
   *
   * @param family the column family
   * @param range the keys
   * @return a sequential stream in ascending order of the keys
   */
  default Stream<Entry> stream(ColumnFamily family, KeyRange range) {
    return stream(family, range, Direction.FORWARD);
  }

  /**
   * Returns the entries of a range in either order, as a stream. Reads like {@link #entries}. The 20 entries before a
   * key are {@code stream(family, range.before(key), Direction.REVERSE).limit(20)}.
   *
   * @param family the column family
   * @param range the keys
   * @param direction ascending or descending
   * @return a sequential stream, which need not be closed
   */
  default Stream<Entry> stream(ColumnFamily family, KeyRange range, Direction direction) {
    Iterable<Entry> entries = entries(family, range, direction);
    return StreamSupport.stream(() -> Spliterators.spliteratorUnknownSize(entries.iterator(), Spliterator.ORDERED),
        Spliterator.ORDERED, false);
  }

  /**
   * Returns the value of a key without blocking.
   *
   * @param family the column family
   * @param key the key
   * @return completes with the value; null if the key is absent, deleted or expired
   */
  CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key);

  /**
   * Returns the value of a key with its version and expiry time, without blocking.
   *
   * @param family the column family
   * @param key the key
   * @return completes with the entry; null if the key is absent, deleted or expired
   */
  CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key);

  /**
   * Returns the values of several keys without blocking.
   *
   * @param family the column family
   * @param keys the keys
   * @return completes with the values in the order of {@code keys}, null for each missing key
   */
  CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys);

  /**
   * Returns the first entries of a range without blocking. For the following entries, call it again with
   * {@link KeyRange#after} or {@link KeyRange#before} the last key.
   *
   * @param family the column family
   * @param range the keys
   * @param direction ascending or descending
   * @param limit maximum number of entries
   * @return completes with the entries in scan order
   */
  CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit);

  /**
   * Finds an object of a type among this one and those that it wraps, from the outside in. Calls of the result bypass
   * the wrappers around it. A transaction or snapshot wraps its store. Preview.
   *
   * @param <T> the type
   * @param type a class or interface
   * @return the outermost such object
   */
  default <T> Optional<T> unwrap(Class<T> type) {
    return type.isInstance(this) ? Optional.of(type.cast(this)) : Optional.empty();
  }
}
