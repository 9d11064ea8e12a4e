package nokv.api;

import java.time.Duration;
import java.util.Iterator;
import java.util.Map;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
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
 * <p>Preview: this class may change in any release.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 */
public final class NamedMap<K, V> {
  /** A long load looks for a drop of its map after this many entries. */
  private static final int ENTRIES_PER_CHECK = 1024;
  /**
   * Calls of {@link KvStore#compute} for one write. On a hot key, a thread can lose all attempts of one call, and the
   * callers of a concurrent map expect no conflict.
   */
  private static final int MAX_ROUNDS = 20;

  private final OpenMap<K, V> map;
  private final Reader reader;
  /** Gets the writes; null = the store does, unless this map is in a snapshot. */
  private final @Nullable Transaction transaction;

  NamedMap(OpenMap<K, V> map, Reader reader, @Nullable Transaction transaction) {
    this.map = map;
    this.reader = reader;
    this.transaction = transaction;
  }

  /**
   * Returns the name.
   *
   * @return the name under which the map was opened
   */
  public String name() {
    return map.info.name();
  }

  /**
   * Returns this map as a transaction reads and writes it. Costs no request.
   *
   * @param transaction a transaction of the store that has opened this map
   * @return a map that ends with the transaction, and is not thread-safe
   * @throws InvalidArgumentException if the transaction is of another store
   */
  public NamedMap<K, V> in(Transaction transaction) {
    map.checkStoreOf(transaction);
    return new NamedMap<>(map, transaction, transaction);
  }

  /**
   * Returns this map as a snapshot sees it, even if it was dropped since. Costs no request.
   *
   * @param snapshot a snapshot of the store that has opened this map
   * @return a map that ends with the snapshot; its writes throw {@link ReadOnlyException}
   * @throws InvalidArgumentException if the snapshot is of another store
   */
  public NamedMap<K, V> in(Snapshot snapshot) {
    map.checkStoreOf(snapshot);
    return new NamedMap<>(map, snapshot, null);
  }

  /**
   * Returns the value of a key.
   *
   * @param key the key
   * @return the value; null if the key is absent, deleted or expired
   */
  public @Nullable V get(K key) {
    byte[] storedKey = map.storedKey(key);
    byte[] value = reader.get(map.family, storedKey);
    map.checkRead(reader, value != null);
    return value == null ? null : map.value(storedKey, value);
  }

  /**
   * Returns true if a key exists. Does not read its value.
   *
   * @param key the key
   * @return false if the key is absent, deleted or expired
   */
  public boolean contains(K key) {
    boolean found = reader.contains(map.family, map.storedKey(key));
    map.checkRead(reader, found);
    return found;
  }

  /**
   * Writes an entry that never expires.
   *
   * @param key the key
   * @param value the value
   */
  public void put(K key, V value) {
    checkWrite();
    if (transaction == null) map.store.put(map.family, map.storedKey(key), map.encodeValue(value));
    else transaction.put(map.family, map.storedKey(key), map.encodeValue(value));
  }

  /**
   * Writes an entry with a limited lifetime.
   *
   * @param key the key
   * @param value the value
   * @param ttl the lifetime, above 0; in a transaction, from its start
   */
  public void put(K key, V value, Duration ttl) {
    checkWrite();
    if (transaction == null) map.store.put(map.family, map.storedKey(key), map.encodeValue(value), ttl);
    else transaction.put(map.family, map.storedKey(key), map.encodeValue(value), ttl);
  }

  /**
   * Deletes a key.
   *
   * @param key the key
   */
  public void delete(K key) {
    checkWrite();
    if (transaction == null) map.store.delete(map.family, map.storedKey(key));
    else transaction.delete(map.family, map.storedKey(key));
  }

  /**
   * Adds to a counter, see {@link KvStore#increment}.
   *
   * @param key the key
   * @param delta the number to add
   * @return the new value
   * @throws InvalidArgumentException if the codec of the values is not {@link Codec#LONG}
   */
  public long increment(K key, long delta) {
    TypedMap.requireCounters(map.values);
    return write(writer -> writer.increment(map.family, map.storedKey(key), delta));
  }

  /**
   * Writes any number of entries, see {@link KvStore#load}. In a transaction, they count towards its size.
   *
   * @param entries the entries, fastest in ascending order of their keys
   * @return the number of entries
   */
  public long load(Iterable<? extends Map.Entry<K, V>> entries) {
    checkWrite();
    long[] count = {0};
    if (transaction == null) {
      BulkLoad.run(map.store, map.family, entries, Codec.<K>of(key -> {
        if (++count[0] % ENTRIES_PER_CHECK == 0) map.checkExists();
        return map.storedKey(key);
      }, map::key), Codec.<V>of(map::encodeValue, map.values::decode));
      map.checkExists();
    } else {
      for (var entry : entries) {
        put(entry.getKey(), entry.getValue());
        count[0]++;
      }
    }
    return count[0];
  }

  /**
   * Returns the range between two keys.
   *
   * @param start the first key
   * @param end the first key after the range
   * @return the range
   */
  public KeyRange range(K start, K end) {
    return new KeyRange(map.encodeKey(start), map.encodeKey(end));
  }

  /**
   * Counts the keys of a range one by one, without reading their values.
   *
   * @param range the keys
   * @return the number of keys
   */
  public long count(KeyRange range) {
    return countStored(map.storedRange(range));
  }

  /**
   * Returns the entries of a range, for a {@code for} loop; see {@link Reader#entries}.
   *
   * @param range the keys: {@link KeyRange#ALL}, {@link #range}, or {@link Tuple#range} for keys that are tuples
   * @return the entries in ascending order of their keys
   */
  public Iterable<Map.Entry<K, V>> entries(KeyRange range) {
    return () -> iterate(map.storedRange(range), Direction.FORWARD, this::decode);
  }

  /**
   * Returns the entries of a range as a stream; see {@link Reader#entries}.
   *
   * @param range the keys
   * @param direction ascending or descending
   * @return a sequential stream, which need not be closed
   */
  public Stream<Map.Entry<K, V>> stream(KeyRange range, Direction direction) {
    Iterator<Map.Entry<K, V>> entries = iterate(map.storedRange(range), direction, this::decode);
    return StreamSupport.stream(Spliterators.spliteratorUnknownSize(entries, Spliterator.ORDERED), false);
  }

  /**
   * Opens or creates a feed of this map, see {@link KvStore#feed}. Its changes have the keys and values as the codecs
   * wrote them. It is dropped with the map, and then throws {@link ClosedException}.
   *
   * @param name the feed's name, which is unique in the store
   * @param options what the feed returns
   * @return the feed; close it
   */
  public Feed feed(String name, ChangeOption... options) {
    map.checkExists();
    return new MapFeed(map, map.store.feed(name, ColumnFamily.MAPS, map.info.range(), options));
  }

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
  public ConcurrentNavigableMap<K, V> asMap() {
    return new MapView<>(this, map);
  }

  @Override
  public String toString() {
    return map.family.name();
  }

  // For the view. Its ranges and entries have the stored keys.

  Map.Entry<K, V> decode(Entry entry) {
    return Map.entry(map.key(entry.key()), map.value(entry.key(), entry.value()));
  }

  long countStored(KeyRange range) {
    long count = reader.count(map.family, range);
    map.checkRead(reader, false);
    return count;
  }

  <T> Iterator<T> iterate(KeyRange range, Direction direction, Function<Entry, T> convert) {
    Iterator<Entry> entries = reader.entries(map.family, range, direction).iterator();
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        boolean found = entries.hasNext();
        map.checkRead(reader, found);
        return found;
      }

      @Override
      public T next() {
        return convert.apply(entries.next());
      }
    };
  }

  /** Reads no page, because a serializable transaction conflicts with writes of all that it has read. */
  <T> @Nullable T first(KeyRange range, Direction direction, Function<Cursor, T> read) {
    try (Cursor cursor = reader.scan(map.family, range, direction)) {
      boolean found = cursor.next();
      map.checkRead(reader, found);
      return found ? read.apply(cursor) : null;
    }
  }

  void clear(KeyRange range) {
    checkWrite();
    if (transaction == null) MapCatalog.deleteEntries(map.store, range);
    else for (Entry entry : transaction.entries(map.family, range)) transaction.delete(map.family, entry.key());
  }

  /** Runs work in the transaction of this map, or in one of its own. */
  <T extends @Nullable Object> T write(Function<Transaction, T> work) {
    checkWrite();
    if (transaction != null) return work.apply(transaction);
    for (int round = 1;; round++) {
      try {
        return map.store.compute(work);
      } catch (ConflictException e) {
        if (round == MAX_ROUNDS || Thread.currentThread().isInterrupted()) throw e;
      }
    }
  }

  @SuppressWarnings("ReferenceEquality")
  private void checkWrite() {
    if (transaction == null && reader != map.store) {
      throw new ReadOnlyException(
          this + " cannot be written in a snapshot; write to the map itself, or in a transaction");
    }
    map.checkExists();
  }
}
