package nokv.maps;

import static java.util.Objects.requireNonNull;

import java.util.AbstractCollection;
import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableSet;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Transaction;
import org.jspecify.annotations.Nullable;

/**
 * A named map, or a part of it, as a map of the JDK. It behaves like {@code ConcurrentSkipListMap}. Bounds and ranges
 * have the stored keys, in ascending order also if the view descends.
 */
final class MapView<K, V> extends AbstractMap<K, V> implements ConcurrentNavigableMap<K, V> {
  private record Bound(byte[] key, boolean inclusive) {}

  private final StoredMap<K, V> source;
  private final OpenMap<K, V> map;
  private final @Nullable Bound low;
  private final @Nullable Bound high;
  private final Direction direction;
  private final KeyRange range;

  MapView(StoredMap<K, V> source, OpenMap<K, V> map) {
    this(source, map, null, null, Direction.FORWARD);
  }

  private MapView(StoredMap<K, V> source, OpenMap<K, V> map, @Nullable Bound low, @Nullable Bound high,
      Direction direction) {
    this.source = source;
    this.map = map;
    this.low = low;
    this.high = high;
    this.direction = direction;
    range = below(above(map.info.range(), low), high);
  }

  private static KeyRange above(KeyRange range, @Nullable Bound bound) {
    if (bound == null) return range;
    return bound.inclusive && range.contains(bound.key) ? new KeyRange(bound.key, range.end()) : range.after(bound.key);
  }

  private static KeyRange below(KeyRange range, @Nullable Bound bound) {
    if (bound == null) return range;
    return range.before(bound.inclusive ? Arrays.copyOf(bound.key, bound.key.length + 1) : bound.key);
  }

  private Bound bound(K key, boolean inclusive) {
    return new Bound(map.storedKey(requireNonNull(key)), inclusive);
  }

  private Direction opposite() {
    return direction == Direction.FORWARD ? Direction.REVERSE : Direction.FORWARD;
  }

  /** The codec throws {@link ClassCastException} for another type, as the contract of a map allows. */
  @SuppressWarnings("unchecked")
  private static <T> T cast(Object keyOrValue) {
    return (T) requireNonNull(keyOrValue);
  }

  private boolean isInRange(Object key) {
    return (low == null && high == null) || range.contains(map.storedKey(cast(key)));
  }

  private K requireInRange(K key) {
    if (!isInRange(key)) throw new IllegalArgumentException("the key is outside this part of " + source);
    return key;
  }

  // Reads

  @Override
  public @Nullable V get(Object key) {
    return isInRange(key) ? source.get(cast(key)) : null;
  }

  @Override
  public boolean containsKey(Object key) {
    return isInRange(key) && source.contains(cast(key));
  }

  @Override
  public boolean containsValue(Object value) {
    requireNonNull(value);
    return values().stream().anyMatch(each -> map.isSame(each, value));
  }

  @Override
  public int size() {
    return (int) Math.min(Integer.MAX_VALUE, source.countStored(range));
  }

  @Override
  public boolean isEmpty() {
    return source.first(range, Direction.FORWARD, Cursor::key) == null;
  }

  @Override
  public Comparator<? super K> comparator() {
    Comparator<K> ascending = Comparator.comparing(key -> map.keys.encode(requireNonNull(key)),
        Arrays::compareUnsigned);
    return direction == Direction.FORWARD ? ascending : ascending.reversed();
  }

  // Writes

  /** One key in a transaction. */
  private final class Slot {
    final @Nullable V before;
    private final Transaction transaction;
    private final byte[] key;
    private final byte @Nullable [] encoded;
    private long expiryMillis;

    Slot(Transaction transaction, byte[] key) {
      this.transaction = transaction;
      this.key = key;
      nokv.api.Entry stored = transaction.getEntry(map.family, key);
      encoded = stored == null ? null : stored.value();
      before = stored == null ? null : map.value(key, stored.value());
      expiryMillis = stored == null ? 0 : stored.expiryMillis();
    }

    boolean has(Object value) {
      return before != null && map.isSame(before, value);
    }

    /** Writes a value, or deletes the key if it is null. Returns the value. */
    @Nullable
    V set(@Nullable V value) {
      if (value != null) {
        transaction.put(map.family, key, map.keepNewerFields(key, map.values.encode(value), encoded), expiryMillis);
      } else if (before != null) {
        transaction.delete(map.family, key);
      }
      return value;
    }
  }

  private <T extends @Nullable Object> T update(Object key, Function<Slot, T> change) {
    byte[] stored = map.storedKey(cast(key));
    return source.write(transaction -> change.apply(new Slot(transaction, stored)));
  }

  /** Writes or deletes a key if a condition holds, and returns its earlier value. */
  private @Nullable V exchange(Object key, Predicate<Slot> condition, @Nullable V value) {
    return this.<@Nullable V>update(key, slot -> {
      if (condition.test(slot)) slot.set(value);
      return slot.before;
    });
  }

  private boolean compareAndSet(Object key, Object expected, @Nullable V value) {
    return update(key, slot -> {
      boolean matches = slot.has(expected);
      if (matches) slot.set(value);
      return matches;
    });
  }

  @Override
  public @Nullable V put(K key, V value) {
    requireNonNull(value);
    return this.<@Nullable V>update(requireInRange(key), slot -> {
      slot.expiryMillis = 0;
      slot.set(value);
      return slot.before;
    });
  }

  /** Writes in batches: a transaction for each entry would wait for a sync each. */
  @Override
  public void putAll(Map<? extends K, ? extends V> entries) {
    Iterable<Map.Entry<K, V>> checked = () -> entries.entrySet().stream()
        .map(entry -> Map.<K, V>entry(requireInRange(entry.getKey()), entry.getValue())).iterator();
    source.load(checked);
  }

  @Override
  public @Nullable V putIfAbsent(K key, V value) {
    return exchange(requireInRange(key), slot -> slot.before == null, requireNonNull(value));
  }

  @Override
  public @Nullable V replace(K key, V value) {
    return exchange(requireInRange(key), slot -> slot.before != null, requireNonNull(value));
  }

  @Override
  public boolean replace(K key, V oldValue, V newValue) {
    return compareAndSet(requireInRange(key), requireNonNull(oldValue), requireNonNull(newValue));
  }

  @Override
  public @Nullable V remove(Object key) {
    return isInRange(key) ? exchange(key, slot -> true, null) : null;
  }

  @Override
  public boolean remove(Object key, @Nullable Object value) {
    return isInRange(requireNonNull(key)) && value != null && compareAndSet(key, value, null);
  }

  // The inherited forms of these methods never end if the function changes the value that it gets.

  @Override
  public @Nullable V compute(K key, BiFunction<? super K, ? super @Nullable V, ? extends @Nullable V> function) {
    requireNonNull(function);
    return this.<@Nullable V>update(requireInRange(key), slot -> slot.set(function.apply(key, slot.before)));
  }

  @Override
  public @Nullable V computeIfPresent(K key, BiFunction<? super K, ? super V, ? extends @Nullable V> function) {
    requireNonNull(function);
    return isInRange(key) ? compute(key, (_, old) -> old == null ? null : function.apply(key, old)) : null;
  }

  @Override
  public @Nullable V merge(K key, V value, BiFunction<? super V, ? super V, ? extends @Nullable V> function) {
    requireNonNull(value);
    requireNonNull(function);
    return compute(key, (_, old) -> old == null ? value : function.apply(old, value));
  }

  @Override
  public void replaceAll(BiFunction<? super K, ? super V, ? extends V> function) {
    requireNonNull(function);
    for (K key : keySet()) computeIfPresent(key, (_, old) -> requireNonNull(function.apply(key, old)));
  }

  @Override
  public void clear() {
    source.clear(range);
  }

  // Navigation

  private Map.@Nullable Entry<K, V> firstEntry(KeyRange part, Direction towards) {
    return source.first(part, towards, cursor -> source.decode(cursor.entry()));
  }

  private @Nullable K firstKey(KeyRange part, Direction towards) {
    return source.first(part, towards, cursor -> map.key(cursor.key()));
  }

  /** Returns the part of this view that begins at a key and extends in a direction. */
  private KeyRange from(K key, boolean inclusive, Direction towards) {
    return towards == Direction.FORWARD ? above(range, bound(key, inclusive)) : below(range, bound(key, inclusive));
  }

  private K endKey(Direction towards) {
    K key = firstKey(range, towards);
    if (key == null) throw new NoSuchElementException();
    return key;
  }

  private Map.@Nullable Entry<K, V> poll(Direction towards) {
    return source.<Map.@Nullable Entry<K, V>>write(transaction -> {
      StoredMap<K, V> inTransaction = source.in(transaction);
      nokv.api.Entry first = inTransaction.first(range, towards, Cursor::entry);
      if (first == null) return null;
      Map.Entry<K, V> decoded = source.decode(first);
      transaction.delete(map.family, first.key());
      return decoded;
    });
  }

  @Override
  public Map.@Nullable Entry<K, V> firstEntry() {
    return firstEntry(range, direction);
  }

  @Override
  public Map.@Nullable Entry<K, V> lastEntry() {
    return firstEntry(range, opposite());
  }

  @Override
  public Map.@Nullable Entry<K, V> higherEntry(K key) {
    return firstEntry(from(key, false, direction), direction);
  }

  @Override
  public Map.@Nullable Entry<K, V> ceilingEntry(K key) {
    return firstEntry(from(key, true, direction), direction);
  }

  @Override
  public Map.@Nullable Entry<K, V> lowerEntry(K key) {
    return firstEntry(from(key, false, opposite()), opposite());
  }

  @Override
  public Map.@Nullable Entry<K, V> floorEntry(K key) {
    return firstEntry(from(key, true, opposite()), opposite());
  }

  @Override
  public K firstKey() {
    return endKey(direction);
  }

  @Override
  public K lastKey() {
    return endKey(opposite());
  }

  @Override
  public @Nullable K higherKey(K key) {
    return firstKey(from(key, false, direction), direction);
  }

  @Override
  public @Nullable K ceilingKey(K key) {
    return firstKey(from(key, true, direction), direction);
  }

  @Override
  public @Nullable K lowerKey(K key) {
    return firstKey(from(key, false, opposite()), opposite());
  }

  @Override
  public @Nullable K floorKey(K key) {
    return firstKey(from(key, true, opposite()), opposite());
  }

  @Override
  public Map.@Nullable Entry<K, V> pollFirstEntry() {
    return poll(direction);
  }

  @Override
  public Map.@Nullable Entry<K, V> pollLastEntry() {
    return poll(opposite());
  }

  // Parts

  /** Takes the bounds in the order of this view; null = that of this view. */
  private MapView<K, V> part(@Nullable Bound from, @Nullable Bound to) {
    Bound newLow = narrow(low, direction == Direction.FORWARD ? from : to, 1);
    Bound newHigh = narrow(high, direction == Direction.FORWARD ? to : from, -1);
    if (newLow != null && newHigh != null && Arrays.compareUnsigned(newLow.key, newHigh.key) > 0) {
      throw new IllegalArgumentException("a part of " + source + " must not end before it starts");
    }
    return new MapView<>(source, map, newLow, newHigh, direction);
  }

  /** Returns the new bound; {@code inwards} is the sign of a comparison that narrows the view. */
  private @Nullable Bound narrow(@Nullable Bound present, @Nullable Bound wanted, int inwards) {
    if (wanted == null || present == null) return wanted == null ? present : wanted;
    int order = inwards * Arrays.compareUnsigned(wanted.key, present.key);
    if (order < 0 || (order == 0 && wanted.inclusive && !present.inclusive)) {
      throw new IllegalArgumentException("the bound is outside this part of " + source);
    }
    return wanted;
  }

  @Override
  public MapView<K, V> subMap(K fromKey, boolean fromInclusive, K toKey, boolean toInclusive) {
    return part(bound(fromKey, fromInclusive), bound(toKey, toInclusive));
  }

  @Override
  public MapView<K, V> headMap(K toKey, boolean inclusive) {
    return part(null, bound(toKey, inclusive));
  }

  @Override
  public MapView<K, V> tailMap(K fromKey, boolean inclusive) {
    return part(bound(fromKey, inclusive), null);
  }

  @Override
  public MapView<K, V> subMap(K fromKey, K toKey) {
    return subMap(fromKey, true, toKey, false);
  }

  @Override
  public MapView<K, V> headMap(K toKey) {
    return headMap(toKey, false);
  }

  @Override
  public MapView<K, V> tailMap(K fromKey) {
    return tailMap(fromKey, true);
  }

  @Override
  public MapView<K, V> descendingMap() {
    return new MapView<>(source, map, low, high, opposite());
  }

  // Collections

  private <T> Iterator<T> iterator(Function<nokv.api.Entry, T> convert) {
    Iterator<nokv.api.Entry> entries = source.iterate(range, direction, entry -> entry);
    return new Iterator<>() {
      private byte @Nullable [] removable;

      @Override
      public boolean hasNext() {
        return entries.hasNext();
      }

      @Override
      public T next() {
        nokv.api.Entry entry = entries.next();
        removable = entry.key();
        return convert.apply(entry);
      }

      @Override
      public void remove() {
        if (removable == null) throw new IllegalStateException("next has not returned an entry since the last remove");
        source.delete(map.key(removable));
        removable = null;
      }
    };
  }

  Iterator<K> keyIterator() {
    return iterator(entry -> map.key(entry.key()));
  }

  /** The default would count the entries first, and fail if their number changes. */
  static <T> Spliterator<T> unsized(Iterator<T> iterator) {
    return Spliterators.spliteratorUnknownSize(iterator,
        Spliterator.CONCURRENT | Spliterator.ORDERED | Spliterator.NONNULL);
  }

  /** Removes only entries that still have the value that the filter has seen. */
  private boolean removeIf(Predicate<? super Map.Entry<K, V>> filter) {
    boolean removed = false;
    for (var entry : entrySet()) removed |= filter.test(entry) && remove(entry.getKey(), entry.getValue());
    return removed;
  }

  @Override
  public NavigableSet<K> keySet() {
    return new MapViewKeys<>(this);
  }

  @Override
  public NavigableSet<K> navigableKeySet() {
    return keySet();
  }

  @Override
  public NavigableSet<K> descendingKeySet() {
    return descendingMap().keySet();
  }

  @Override
  public Collection<V> values() {
    return new Values();
  }

  @Override
  public Set<Map.Entry<K, V>> entrySet() {
    return new Entries();
  }

  private final class Values extends AbstractCollection<V> {
    @Override
    public Iterator<V> iterator() {
      return MapView.this.iterator(entry -> map.values.decode(entry.value()));
    }

    @Override
    public Spliterator<V> spliterator() {
      return unsized(iterator());
    }

    @Override
    public int size() {
      return MapView.this.size();
    }

    @Override
    public boolean isEmpty() {
      return MapView.this.isEmpty();
    }

    @Override
    public boolean contains(Object value) {
      return containsValue(value);
    }

    @Override
    public boolean removeIf(Predicate<? super V> filter) {
      requireNonNull(filter);
      return MapView.this.removeIf(entry -> filter.test(entry.getValue()));
    }

    @Override
    public void clear() {
      MapView.this.clear();
    }
  }

  private final class Entries extends AbstractSet<Map.Entry<K, V>> {
    @Override
    public Iterator<Map.Entry<K, V>> iterator() {
      return MapView.this.iterator(entry -> new WritingEntry(source.decode(entry)));
    }

    @Override
    public Spliterator<Map.Entry<K, V>> spliterator() {
      return unsized(iterator());
    }

    @Override
    public int size() {
      return MapView.this.size();
    }

    @Override
    public boolean isEmpty() {
      return MapView.this.isEmpty();
    }

    @Override
    public boolean contains(Object other) {
      if (!(other instanceof Map.Entry<?, ?> entry) || entry.getValue() == null) return false;
      V stored = get(entry.getKey());
      return stored != null && map.isSame(stored, entry.getValue());
    }

    @Override
    public boolean remove(Object other) {
      return other instanceof Map.Entry<?, ?> entry && MapView.this.remove(entry.getKey(), entry.getValue());
    }

    @Override
    public boolean removeIf(Predicate<? super Map.Entry<K, V>> filter) {
      return MapView.this.removeIf(requireNonNull(filter));
    }

    @Override
    public void clear() {
      MapView.this.clear();
    }
  }

  @SuppressWarnings("serial")
  private final class WritingEntry extends SimpleEntry<K, V> {
    WritingEntry(Map.Entry<K, V> entry) {
      super(entry);
    }

    @Override
    public V setValue(V value) {
      replace(getKey(), value);
      return super.setValue(value);
    }
  }
}
