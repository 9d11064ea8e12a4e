package nokv.maps;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import nokv.api.Change;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapChange;
import nokv.api.MapEntry;
import nokv.api.MapInfo;
import nokv.api.NamedMap;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.internal.KeyNames;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** A {@link NamedMap} in its store, a transaction or a snapshot. */
final class StoredMap<K, V> implements NamedMap<K, V> {
  /** A long load looks for a drop of its map after this many entries. */
  private static final int ENTRIES_PER_CHECK = 1024;
  /** For a load that keeps newer fields. The size of these is unknown, and that of a transaction is limited. */
  private static final int ENTRIES_PER_TRANSACTION = 256;
  /**
   * Calls of {@link KvStore#compute} for one write. On a hot key, a thread can lose all attempts of one call, and the
   * callers of a concurrent map expect no conflict.
   */
  private static final int MAX_ROUNDS = 20;

  private final OpenMap<K, V> map;
  private final Reader reader;
  /** Gets the writes; null = the store does, unless this map is in a snapshot. */
  private final @Nullable Transaction transaction;

  StoredMap(OpenMap<K, V> map, Reader reader, @Nullable Transaction transaction) {
    this.map = map;
    this.reader = reader;
    this.transaction = transaction;
  }

  @Override
  public String name() {
    return map.info.name();
  }

  @Override
  public StoredMap<K, V> in(Transaction transaction) {
    map.checkStoreOf(transaction);
    transaction.unwrap(KeyNames.class).ifPresent(names -> names.register(map));
    return new StoredMap<>(map, transaction, transaction);
  }

  @Override
  public StoredMap<K, V> in(Snapshot snapshot) {
    map.checkStoreOf(snapshot);
    return new StoredMap<>(map, snapshot, null);
  }

  @Override
  public Writes<K, V> in(WriteBatch batch) {
    return new MapWrites<>(map, Objects.requireNonNull(batch, "batch"));
  }

  @Override
  public @Nullable V get(K key) {
    byte[] storedKey = map.storedKey(key);
    byte[] value = reader.get(map.family, storedKey);
    map.checkRead(reader, value != null);
    return value == null ? null : map.value(storedKey, value);
  }

  @Override
  public List<@Nullable V> multiGet(List<? extends K> keys) {
    List<byte[]> storedKeys = keys.stream().map(map::storedKey).toList();
    List<byte @Nullable []> found = reader.multiGet(map.family, storedKeys);
    map.checkRead(reader, hasAll(found));
    return values(storedKeys, found);
  }

  private static boolean hasAll(List<byte @Nullable []> found) {
    return !found.isEmpty() && found.stream().allMatch(Objects::nonNull);
  }

  private List<@Nullable V> values(List<byte[]> storedKeys, List<byte @Nullable []> found) {
    var values = new ArrayList<@Nullable V>(found.size());
    for (int i = 0; i < found.size(); i++) {
      values.add(found.get(i) instanceof byte[] value ? map.value(storedKeys.get(i), value) : null);
    }
    return values;
  }

  @Override
  public @Nullable MapEntry<K, V> getEntry(K key) {
    Entry stored = reader.getEntry(map.family, map.storedKey(key));
    map.checkRead(reader, stored != null);
    return stored == null ? null : entry(stored);
  }

  private MapEntry<K, V> entry(Entry stored) {
    return new MapEntry<>(map.key(stored.key()), map.value(stored.key(), stored.value()), stored.version(),
        stored.expiryMillis());
  }

  @Override
  public CompletionStage<@Nullable V> getAsync(K key) {
    return this.<@Nullable V>readAsync(version -> {
      byte[] storedKey = map.storedKey(key);
      return reader.getAsync(map.family, storedKey).thenCompose(value -> map.checkReadAsync(version, value != null)
          .<@Nullable V>thenApply(_ -> value == null ? null : map.value(storedKey, value)));
    });
  }

  @Override
  public CompletionStage<@Nullable MapEntry<K, V>> getEntryAsync(K key) {
    return this.<@Nullable MapEntry<K, V>>readAsync(version -> reader.getEntryAsync(map.family, map.storedKey(key))
        .thenCompose(stored -> map.checkReadAsync(version, stored != null)
            .<@Nullable MapEntry<K, V>>thenApply(_ -> stored == null ? null : entry(stored))));
  }

  @Override
  public CompletionStage<List<@Nullable V>> multiGetAsync(List<? extends K> keys) {
    return readAsync(version -> {
      List<byte[]> storedKeys = keys.stream().map(map::storedKey).toList();
      return reader.multiGetAsync(map.family, storedKeys)
          .thenCompose(found -> map.checkReadAsync(version, hasAll(found)).thenApply(_ -> values(storedKeys, found)));
    });
  }

  @Override
  public CompletionStage<List<MapEntry<K, V>>> scanAsync(KeyRange range, Direction direction, int limit) {
    return readAsync(version -> reader.scanAsync(map.family, map.storedRange(range), direction, limit)
        .thenCompose(found -> map.checkReadAsync(version, !found.isEmpty())
            .thenApply(_ -> found.stream().map(this::entry).toList())));
  }

  /** Starts a read with the timestamp of the reader. As in a store, a refused key fails the stage. */
  private <T extends @Nullable Object> CompletionStage<T> readAsync(LongFunction<CompletionStage<T>> read) {
    try {
      if (transaction != null) return Stages.plain(read.apply(transaction.startTimestamp()));
      return Stages.plain(read.apply(reader instanceof Snapshot snapshot ? snapshot.timestamp() : Timestamp.MAX));
    } catch (NoKVException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public boolean contains(K key) {
    boolean found = reader.contains(map.family, map.storedKey(key));
    map.checkRead(reader, found);
    return found;
  }

  @Override
  public void put(K key, V value) {
    byte[] storedKey = map.storedKey(key);
    byte[] encoded = map.encodeValue(value);
    checkWrite();
    if (map.hasNewerFields()) write(writer -> replace(writer, storedKey, encoded, null));
    else if (transaction == null) map.store.put(map.family, storedKey, encoded);
    else transaction.put(map.family, storedKey, encoded);
  }

  @Override
  public void put(K key, V value, Duration ttl) {
    byte[] storedKey = map.storedKey(key);
    byte[] encoded = map.encodeValue(value);
    checkWrite();
    if (map.hasNewerFields()) write(writer -> replace(writer, storedKey, encoded, Objects.requireNonNull(ttl)));
    else if (transaction == null) map.store.put(map.family, storedKey, encoded, ttl);
    else transaction.put(map.family, storedKey, encoded, ttl);
  }

  /** Does the put of a program that lacks fields of the map. Returns what it has written. */
  private byte[] replace(Transaction writer, byte[] storedKey, byte[] value, @Nullable Duration ttl) {
    byte[] whole = map.keepNewerFields(storedKey, value, writer.get(map.family, storedKey));
    if (ttl == null) writer.put(map.family, storedKey, whole);
    else writer.put(map.family, storedKey, whole, ttl);
    return whole;
  }

  @Override
  public void delete(K key) {
    checkWrite();
    if (transaction == null) map.store.delete(map.family, map.storedKey(key));
    else transaction.delete(map.family, map.storedKey(key));
  }

  @Override
  public void deleteRange(KeyRange range) {
    clear(map.storedRange(range));
  }

  @Override
  public @Nullable V putIfAbsent(K key, V value) {
    return putIf(key, null, map.encodeValue(value), null);
  }

  @Override
  public @Nullable V putIfAbsent(K key, V value, Duration ttl) {
    return putIf(key, null, map.encodeValue(value), Objects.requireNonNull(ttl));
  }

  @Override
  public boolean compareAndSet(K key, @Nullable V expected, @Nullable V value) {
    byte[] encoded = value == null ? null : map.encodeValue(value);
    return matches(putIf(key, expected, encoded, null), expected);
  }

  @Override
  public boolean compareAndSet(K key, @Nullable V expected, V value, Duration ttl) {
    byte[] encoded = map.encodeValue(value);
    return matches(putIf(key, expected, encoded, Objects.requireNonNull(ttl)), expected);
  }

  private boolean matches(@Nullable V stored, @Nullable V expected) {
    if (stored == null) return expected == null;
    return expected != null && map.isSame(stored, expected);
  }

  /**
   * Writes a key if it has the expected value, and returns the value that it has found.
   *
   * @param expected null = the key must be absent
   * @param value null = delete the key
   * @param ttl null = the entry never expires
   */
  private @Nullable V putIf(K key, @Nullable V expected, byte @Nullable [] value, @Nullable Duration ttl) {
    byte[] storedKey = map.storedKey(key);
    checkWrite();
    long expiryMillis = ttl == null ? 0 : Limits.expiry(map.store.now(), ttl);
    if (transaction == null) {
      byte[] usual = expected == null ? null : map.encodeValue(expected);
      byte[] found = map.store.compareAndExchange(map.family, storedKey, usual, value, expiryMillis);
      if (Arrays.equals(found, usual)) return expected;
      // An equal value can have other bytes, as with newer fields. Only then is a transaction needed.
      V other = found == null ? null : map.value(storedKey, found);
      if (!matches(other, expected)) return other;
    }
    return this.<@Nullable V>write(writer -> {
      byte[] stored = writer.get(map.family, storedKey);
      V before = stored == null ? null : map.value(storedKey, stored);
      if (!matches(before, expected)) return before;
      byte[] whole = value == null ? null : map.keepNewerFields(storedKey, value, stored);
      if (whole == null) writer.delete(map.family, storedKey);
      else if (ttl == null) writer.put(map.family, storedKey, whole);
      else writer.put(map.family, storedKey, whole, ttl);
      return before;
    });
  }

  @Override
  public long increment(K key, long delta) {
    byte[] storedKey = counterKey(key);
    if (transaction != null) return transaction.increment(map.family, storedKey, delta);
    return map.store.increment(map.family, storedKey, delta);
  }

  @Override
  public void add(K key, long delta) {
    if (transaction == null) increment(key, delta);
    else transaction.add(map.family, counterKey(key), delta);
  }

  private byte[] counterKey(K key) {
    if (!Codec.LONG.equals(map.values)) {
      throw new InvalidArgumentException("a counter needs a map whose values have Codec.LONG; with another codec, get "
          + "and put the value in a transaction");
    }
    checkWrite();
    return map.storedKey(key);
  }

  @Override
  public long load(Iterable<? extends Map.Entry<K, V>> entries) {
    checkWrite();
    long[] count = {0};
    if (transaction == null) {
      Iterator<? extends Map.Entry<K, V>> source = entries.iterator();
      new Loader().load(map.family, () -> new Iterator<Map.Entry<byte[], byte[]>>() {
        @Override
        public boolean hasNext() {
          return source.hasNext();
        }

        @Override
        public Map.Entry<byte[], byte[]> next() {
          Map.Entry<K, V> entry = source.next();
          if (++count[0] % ENTRIES_PER_CHECK == 0) map.checkExists();
          return Map.entry(map.storedKey(entry.getKey()), map.encodeValue(entry.getValue()));
        }
      });
      map.checkExists();
    } else {
      for (var entry : entries) {
        put(entry.getKey(), entry.getValue());
        count[0]++;
      }
    }
    return count[0];
  }

  /** Takes the batches of a load. It decides for each, because a field can be added during a long load. */
  private final class Loader extends ForwardingKvStore {
    Loader() {
      super(map.store);
    }

    @Override
    public CompletionStage<Long> writeAsync(WriteBatch batch) {
      map.checkExists();
      if (!map.hasNewerFields()) return inner.writeAsync(batch);
      batch.writes().stream().map(WriteBatch.Put.class::cast).gather(Gatherers.windowFixed(ENTRIES_PER_TRANSACTION))
          .forEach(puts -> StoredMap.this.write(writer -> replaceAll(writer, puts)));
      return CompletableFuture.completedFuture(0L);
    }

    private int replaceAll(Transaction writer, List<WriteBatch.Put> puts) {
      List<byte @Nullable []> stored = writer.multiGet(map.family, puts.stream().map(WriteBatch.Put::key).toList());
      for (int i = 0; i < puts.size(); i++) {
        byte[] key = puts.get(i).key();
        writer.put(map.family, key, map.keepNewerFields(key, puts.get(i).value(), stored.get(i)));
      }
      return puts.size();
    }
  }

  @Override
  public KeyRange range(K start, K end) {
    return new KeyRange(map.encodeKey(start), map.encodeKey(end));
  }

  @Override
  public long count(KeyRange range) {
    return countStored(map.storedRange(range));
  }

  @Override
  public long approximateBytes(KeyRange range) {
    map.checkExists();
    return map.store.approximateBytes(map.family, map.storedRange(range));
  }

  @Override
  public Iterable<Map.Entry<K, V>> entries(KeyRange range) {
    return () -> iterate(map.storedRange(range), Direction.FORWARD, this::decode);
  }

  @Override
  public Stream<Map.Entry<K, V>> stream(KeyRange range, Direction direction) {
    KeyRange stored = map.storedRange(range);
    return StreamSupport.stream(
        () -> Spliterators.spliteratorUnknownSize(iterate(stored, direction, this::decode), Spliterator.ORDERED),
        Spliterator.ORDERED, false);
  }

  @Override
  public ChangeStream changes(KeyRange range, long after, ChangeOption... options) {
    map.checkExists();
    if (after > 0 && MapCatalog.findAt(map.store, name(), after) instanceof MapInfo then
        && !Arrays.equals(then.range().start(), map.info.range().start())) {
      throw new SnapshotTooOldException("map \"" + name() + "\" was dropped and created again after version " + after
          + "; discard what you have read of it, and begin at 0");
    }
    return new MapChanges(map, map.store.changes(ColumnFamily.MAPS, map.storedRange(range), after, options));
  }

  @Override
  public MapChange<K, V> decode(Change change) {
    K key = map.keys.decode(change.key());
    byte[] storedKey = MapCatalog.concat(map.info.range().start(), change.key());
    return new MapChange<>(key, change.value() instanceof byte[] value ? map.value(storedKey, value) : null,
        change.expiryMillis(), change.previous() instanceof byte[] previous ? map.value(storedKey, previous) : null,
        change.version(), change.transaction());
  }

  @Override
  public Feed feed(String name, ChangeOption... options) {
    map.checkExists();
    return new MapFeed(map, map.store.feed(name, ColumnFamily.MAPS, map.info.range(), options));
  }

  @Override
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

  /** Reads one entry, where a loop would read a page. */
  <T> @Nullable T first(KeyRange range, Direction direction, Function<Cursor, T> read) {
    try (Cursor cursor = reader.scan(map.family, range, direction)) {
      boolean found = cursor.next();
      map.checkRead(reader, found);
      return found ? read.apply(cursor) : null;
    }
  }

  void clear(KeyRange range) {
    checkWrite();
    if (transaction == null) map.store.deleteRange(map.family, range);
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
