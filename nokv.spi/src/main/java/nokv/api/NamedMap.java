package nokv.api;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map in a store, with a name and keys of its own:
 * <pre>{@code
 * NamedMap<String, Long> stock = store.map("stock", Codec.TEXT, Codec.LONG);
 *
 * stock.put("apples", 10L);
 * store.transact(t -> stock.in(t).put("apples", stock.in(t).get("apples") - 1));
 * }</pre>
 * It is thread-safe and needs no closing. Keys and values are never null. Each method throws like the one of the store
 * that it uses. After {@link KvStore#dropMap}, it throws {@link ClosedException}.
 *
 * <p>Preview.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 */
public interface NamedMap<K, V> {
  /**
   * Returns the name.
   *
   * @return the name under which the map was opened
   */
  String name();

  /**
   * Returns this map as a transaction reads and writes it. Costs no request.
   *
   * @param transaction a transaction of the store that has opened this map
   * @return a map that ends with the transaction, and is not thread-safe
   * @throws InvalidArgumentException if the transaction is of another store
   */
  NamedMap<K, V> in(Transaction transaction);

  /**
   * Returns this map as a snapshot sees it, even if it was dropped since. Costs no request.
   *
   * @param snapshot a snapshot of the store that has opened this map
   * @return a map that ends with the snapshot; its writes throw {@link ReadOnlyException}
   * @throws InvalidArgumentException if the snapshot is of another store
   */
  NamedMap<K, V> in(Snapshot snapshot);

  /**
   * Returns writes of this map that go into a batch, for {@link KvStore#write} or {@link KvStore#writeAsync} of the
   * store that has opened the map. Costs no request.
   *
   * @param batch receives the writes
   * @return an object that is not thread-safe
   */
  Writes<K, V> in(WriteBatch batch);

  /**
   * The writes of a map in a {@link WriteBatch}. A batch reads nothing, so {@code put} throws
   * {@link InvalidArgumentException} if the map has fields that the program's record lacks; use a transaction then.
   *
   * @param <K> the type of the keys
   * @param <V> the type of the values
   */
  interface Writes<K, V> {
    /**
     * Adds an entry that never expires.
     *
     * @param key the key
     * @param value the value
     * @return this
     */
    Writes<K, V> put(K key, V value);

    /**
     * Adds an entry with a limited lifetime.
     *
     * @param key the key
     * @param value the value
     * @param ttl the lifetime, above 0, from this call
     * @return this
     */
    Writes<K, V> put(K key, V value, Duration ttl);

    /**
     * Adds the deletion of a key.
     *
     * @param key the key
     * @return this
     */
    Writes<K, V> delete(K key);

    /**
     * Adds the deletion of all keys of a range.
     *
     * @param range the keys
     * @return this
     */
    Writes<K, V> deleteRange(KeyRange range);
  }

  /**
   * Returns the value of a key.
   *
   * @param key the key
   * @return the value; null if the key is absent, deleted or expired
   */
  @Nullable
  V get(K key);

  /**
   * Returns the values of several keys. Those that are not in memory are loaded in parallel. Preview.
   *
   * @param keys the keys, which may repeat
   * @return the values in the order of {@code keys}; null for each key that is absent, deleted or expired
   */
  default List<@Nullable V> multiGet(List<? extends K> keys) {
    var values = new ArrayList<@Nullable V>(keys.size());
    for (K key : keys) values.add(get(key));
    return values;
  }

  /**
   * Returns the value of a key with its version and expiry time.
   *
   * @param key the key
   * @return the entry; null if the key is absent, deleted or expired
   */
  @Nullable
  MapEntry<K, V> getEntry(K key);

  /**
   * Returns the value of a key without blocking. The codecs may run on a thread of the store, so they must not block.
   * If the key is missing, a second read makes sure that the map was not dropped. Both hold for all non-blocking reads.
   *
   * @param key the key
   * @return completes with the value or null, or fails like {@link #get}
   */
  CompletionStage<@Nullable V> getAsync(K key);

  /**
   * Returns the value of a key with its version and expiry time, without blocking; see {@link #getAsync}.
   *
   * @param key the key
   * @return completes with the entry or null, or fails like {@link #getEntry}
   */
  CompletionStage<@Nullable MapEntry<K, V>> getEntryAsync(K key);

  /**
   * Returns the values of several keys without blocking; see {@link #getAsync}.
   *
   * @param keys the keys, which may repeat
   * @return completes with the values in the order of {@code keys}, null for each missing key
   */
  CompletionStage<List<@Nullable V>> multiGetAsync(List<? extends K> keys);

  /**
   * Returns the first entries of a range without blocking; see {@link #getAsync}. For the following entries, call it
   * again with {@link KeyRange#after} or {@link KeyRange#before} the last key, as the codec of the keys encodes it.
   *
   * @param range the keys
   * @param direction ascending or descending
   * @param limit maximum number of entries
   * @return completes with the entries in scan order
   */
  CompletionStage<List<MapEntry<K, V>>> scanAsync(KeyRange range, Direction direction, int limit);

  /**
   * Returns true if a key exists. Does not read its value.
   *
   * @param key the key
   * @return false if the key is absent, deleted or expired
   */
  boolean contains(K key);

  /**
   * Writes an entry that never expires.
   *
   * @param key the key
   * @param value the value
   */
  void put(K key, V value);

  /**
   * Writes an entry with a limited lifetime.
   *
   * @param key the key
   * @param value the value
   * @param ttl the lifetime, above 0; in a transaction, from its start
   */
  void put(K key, V value, Duration ttl);

  /**
   * Deletes a key.
   *
   * @param key the key
   */
  void delete(K key);

  /**
   * Deletes every key of a range, see {@link KvStore#deleteRange}. A transaction deletes the keys that it sees one by
   * one, and they count towards its size.
   *
   * @param range the keys: {@link KeyRange#ALL}, {@link #range}, or {@link Tuple#range} for keys that are tuples
   */
  void deleteRange(KeyRange range);

  /**
   * Writes an entry that never expires, unless the key exists.
   *
   * @param key the key
   * @param value the value
   * @return the existing value; null if the entry was written
   */
  @Nullable
  V putIfAbsent(K key, V value);

  /**
   * Writes an entry with a limited lifetime, unless the key exists.
   *
   * @param key the key
   * @param value the value
   * @param ttl the lifetime, above 0; in a transaction, from its start
   * @return the existing value, which keeps its expiry time; null if the entry was written
   * @throws InvalidArgumentException if the lifetime is not above 0 or too long, even if the key exists
   */
  @Nullable
  V putIfAbsent(K key, V value, Duration ttl);

  /**
   * Replaces the value of a key if it has the expected one. The new entry never expires. Two values match if they are
   * equal, or if the codec gives them the same bytes.
   *
   * @param key the key
   * @param expected the expected value; null = the key must not exist
   * @param value the new value; null = delete the key
   * @return true if the value was as expected and was replaced
   */
  boolean compareAndSet(K key, @Nullable V expected, @Nullable V value);

  /**
   * Replaces the value of a key if it has the expected one, by an entry with a limited lifetime. With the same value,
   * this renews a lease.
   *
   * @param key the key
   * @param expected the expected value; null = the key must not exist
   * @param value the new value
   * @param ttl the lifetime, above 0; in a transaction, from its start
   * @return true if the value was as expected and was replaced
   * @throws InvalidArgumentException if the lifetime is not above 0 or too long, whatever the key's value is
   */
  boolean compareAndSet(K key, @Nullable V expected, V value, Duration ttl);

  /**
   * Adds to a counter, see {@link KvStore#increment}.
   *
   * @param key the key
   * @param delta the number to add
   * @return the new value
   * @throws InvalidArgumentException if the codec of the values is not {@link Codec#LONG}
   */
  long increment(K key, long delta);

  /**
   * Adds to a counter without reading it. In a transaction, this does not conflict with other additions, see
   * {@link Transaction#add}.
   *
   * @param key the key
   * @param delta the number to add
   * @throws InvalidArgumentException if the codec of the values is not {@link Codec#LONG}
   */
  void add(K key, long delta);

  /**
   * Writes any number of entries, see {@link KvStore#load}. In a transaction, they count towards its size.
   *
   * @param entries the entries, fastest in ascending order of their keys
   * @return the number of entries
   */
  long load(Iterable<? extends Map.Entry<K, V>> entries);

  /**
   * Returns the range between two keys.
   *
   * @param start the first key
   * @param end the first key after the range
   * @return the range
   */
  KeyRange range(K start, K end);

  /**
   * Counts the keys of a range one by one, without reading their values.
   *
   * @param range the keys
   * @return the number of keys
   */
  long count(KeyRange range);

  /**
   * Estimates the space that a range takes in the store now, see {@link KvStore#approximateBytes}.
   *
   * @param range the keys
   * @return bytes
   */
  long approximateBytes(KeyRange range);

  /**
   * Returns the entries of a range, for a {@code for} loop; see {@link Reader#entries}.
   *
   * @param range the keys: {@link KeyRange#ALL}, {@link #range}, or {@link Tuple#range} for keys that are tuples
   * @return the entries in ascending order of their keys
   */
  Iterable<Map.Entry<K, V>> entries(KeyRange range);

  /**
   * Returns the entries of a range as a stream; see {@link Reader#entries}.
   *
   * @param range the keys
   * @param direction ascending or descending
   * @return a sequential stream, which need not be closed
   */
  Stream<Map.Entry<K, V>> stream(KeyRange range, Direction direction);

  /**
   * Returns the changes of a range after a version, see {@link KvStore#changes}; {@link #decode} gives their keys and
   * values. The stream follows the store, also if this map is in a transaction or snapshot. After the map was dropped,
   * it throws {@link ClosedException}.
   *
   * @param range the keys
   * @param after {@link ChangeBatch#resolved} of an earlier stream, or the timestamp of a snapshot; 0 = begin with the
   *     stored entries
   * @param options what the stream returns
   * @return the changes; close the stream
   * @throws SnapshotTooOldException if the map was dropped and created again since {@code after}
   */
  ChangeStream changes(KeyRange range, long after, ChangeOption... options);

  /**
   * Decodes a change. Costs no request.
   *
   * @param change a change from {@link #changes} or {@link #feed} of this map
   * @return the change with its key and values decoded
   * @throws InvalidArgumentException if the codecs cannot read it
   */
  MapChange<K, V> decode(Change change);

  /**
   * Opens or creates a feed of this map, see {@link KvStore#feed}. Its changes have the keys and values as the codecs
   * wrote them, see {@link #decode}. It is dropped with the map, and then throws {@link ClosedException}.
   *
   * @param name the feed's name, which is unique in the store
   * @param options what the feed returns
   * @return the feed; close it
   */
  Feed feed(String name, ChangeOption... options);

  /**
   * Returns this map as a map of the JDK, without null keys or values. It is sorted by the encoded keys.
   *
   * <ul>
   * <li>Each write of a key is one transaction, unless the map is {@linkplain #in(Transaction) in one}. So it is atomic
   * among all clients of a cluster, and the function of {@code compute} or {@code merge} may run several times.
   * <li>{@code put} writes an entry that never expires. The other methods keep the expiry time of an entry.
   * <li>{@code size} counts the keys one by one. Iterators read like {@link #entries}, and need no closing.
   * </ul>
   *
   * @return the view
   */
  ConcurrentNavigableMap<K, V> asMap();
}
