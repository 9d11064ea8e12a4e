package nokv.maps;

import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapInfo;
import nokv.api.NamedMap;
import nokv.api.Reader;
import nokv.api.Timestamp;
import nokv.spi.internal.KeyNames;
import nokv.spi.txn.FamilyKey;
import org.jspecify.annotations.Nullable;

/** What a {@link NamedMap} shares with its views: the place and form of its entries, and whether it still exists. */
final class OpenMap<K, V> implements KeyNames.Source {
  private static final CompletionStage<Object> EXISTS = CompletableFuture.completedFuture(true);

  final KvStore store;
  final MapInfo info;
  /** {@link ColumnFamily#MAPS} under the name of this map, for messages. */
  final ColumnFamily family;
  final Codec<K> keys;
  final Codec<V> values;
  private final byte[] prefix;
  private final boolean textKeys;
  private final boolean hasRecords;
  private final String valuesName;
  private final MapDrops drops;
  /** The name of the map's codec for values, which only gains fields. Guarded by this. */
  private String storedValuesName;
  /** Null = the program knows all fields of the map. */
  private volatile @Nullable NewerFields newerFields;
  /** The count of drops after which the map still existed. */
  private volatile long existedAfter;

  OpenMap(KvStore store, String name, Codec<K> keys, String keysName, Codec<V> values, String valuesName) {
    this.store = store;
    this.keys = keys;
    this.values = values;
    this.valuesName = valuesName;
    storedValuesName = valuesName;
    textKeys = Codec.TEXT.equals(keys);
    hasRecords = RecordCodec.isRecord(valuesName);
    drops = MapDrops.of(store);
    existedAfter = drops.known();
    info = MapCatalog.open(store, name, keysName, valuesName);
    family = new ColumnFamily(ColumnFamily.MAPS.id(), "map \"" + name + "\"");
    prefix = info.range().start();
    noteFields(info);
    drops.resume(store);
  }

  byte[] storedKey(K key) {
    byte[] stored = textKeys && key instanceof String text ? storedAscii(text) : null;
    if (stored == null) stored = MapCatalog.concat(prefix, encodeKey(key));
    if (stored.length > KvStore.MAX_KEY_BYTES) {
      throw new InvalidArgumentException(
          "a key of " + (stored.length - prefix.length) + " bytes for map \"" + info.name()
              + "\"; the limit is " + (KvStore.MAX_KEY_BYTES - prefix.length));
    }
    return stored;
  }

  byte[] encodeKey(@Nullable K key) {
    if (key == null) throw new NullPointerException("a key for " + family.name() + " is null");
    return keys.encode(key);
  }

  byte[] encodeValue(@Nullable V value) {
    if (value == null) throw new NullPointerException("a value for " + family.name() + " is null; delete the key");
    return values.encode(value);
  }

  /**
   * Returns true if {@link #checkExists()} has found fields that the program lacks. A write must then pass
   * {@link #keepNewerFields}.
   */
  boolean hasNewerFields() {
    return newerFields != null;
  }

  /**
   * Returns an encoded value with those fields of the stored value that the program lacks. Call it in the transaction
   * that has read the stored value, whose commit fails if a field is added and written later.
   */
  byte[] keepNewerFields(byte[] storedKey, byte[] value, byte @Nullable [] stored) {
    if (stored == null || !hasRecords) return value;
    checkExists();
    try {
      return newerFields instanceof NewerFields fields ? fields.addTo(value, stored) : value;
    } catch (InvalidArgumentException e) {
      throw new InvalidArgumentException(String.format(Locale.ROOT, "%s cannot replace the value of key %.100s: %s",
          family.name(), key(storedKey), e.getMessage()), e);
    }
  }

  /** Lookups can end in another order than they have read the catalog. */
  private synchronized void noteFields(MapInfo stored) {
    if (!hasRecords || RecordCodec.hasAllFields(storedValuesName, stored.values())) return;
    storedValuesName = stored.values();
    newerFields = new NewerFields(RecordSchema.of(storedValuesName), RecordSchema.of(valuesName).paths());
  }

  /** Encodes the most common keys in place, which pays for the prefix. Returns null if the text is not ASCII. */
  private byte @Nullable [] storedAscii(String text) {
    byte[] stored = Arrays.copyOf(prefix, prefix.length + text.length());
    for (int i = 0; i < text.length(); i++) {
      char each = text.charAt(i);
      if (each >= 0x80) return null;
      stored[prefix.length + i] = (byte) each;
    }
    return stored;
  }

  KeyRange storedRange(KeyRange range) {
    byte[] end = range.end();
    return new KeyRange(MapCatalog.concat(prefix, range.start()),
        end == null ? info.range().end() : MapCatalog.concat(prefix, end));
  }

  byte[] withoutPrefix(byte[] storedKey) {
    return Arrays.copyOfRange(storedKey, prefix.length, storedKey.length);
  }

  K key(byte[] storedKey) {
    return keys.decode(withoutPrefix(storedKey));
  }

  @Override
  public @Nullable String describe(FamilyKey stored) {
    if (stored.family() != family.id() || !info.range().contains(stored.key())) return null;
    try {
      Object key = key(stored.key());
      String text = key instanceof byte[] bytes ? "0x" + HexFormat.of().formatHex(bytes) : key.toString();
      return String.format(Locale.ROOT, "key %.100s of %s", text, family.name());
    } catch (RuntimeException e) {
      // The conflict of a scan may name the bound of its range.
      return "a key of " + family.name();
    }
  }

  V value(byte[] storedKey, byte[] value) {
    try {
      return values.decode(value);
    } catch (InvalidArgumentException e) {
      throw new InvalidArgumentException(
          String.format(Locale.ROOT, "%s cannot read the value of key %.100s, which only "
              + "NamedMap.put and delete can replace: %s", family.name(), key(storedKey), e.getMessage()),
          e);
    }
  }

  /** Arrays, and records with arrays, are not equal to their decoded copies. */
  @SuppressWarnings("unchecked") // the classes are the same
  boolean isSame(V stored, Object other) {
    return Objects.deepEquals(stored, other)
        || (stored.getClass() == other.getClass() && Arrays.equals(values.encode(stored), values.encode((V) other)));
  }

  /** Refuses a transaction or snapshot of another store, where the prefix belongs to no map or to another one. */
  @SuppressWarnings("ReferenceEquality")
  void checkStoreOf(Reader reader) {
    KvStore owner = reader.unwrap(KvStore.class).orElse(null);
    if (owner == null || store.unwrap(owner.getClass()).orElse(null) == owner) return;
    // It may be another client of the same cluster, or lie below a wrapper that does not show it.
    if (isThis(MapCatalog.findNewest(owner, info.name()))) return;
    checkExists();
    throw new InvalidArgumentException(family.name() + " was opened in another store than this transaction or "
        + "snapshot; open the map in that store");
  }

  /** Throws if the map was dropped. */
  void checkExists() {
    if (!exists(drops.recent(store))) checkExists(null);
  }

  /**
   * Throws if the map was dropped in the state that was read. Call it after the read.
   *
   * @param found true if the read found an entry. A drop only removes entries, so this fast path skips the clock
   */
  void checkRead(Reader reader, boolean found) {
    if (!exists(found ? drops.known() : drops.recent(store))) checkExists(MapCatalog.find(reader, info.name()));
  }

  /**
   * Does {@link #checkRead} without blocking. The store's clock may block, so each read that found nothing looks the
   * map up. It does so through the store, because a transaction is not thread-safe.
   *
   * @param version the timestamp of the read; {@link Timestamp#MAX} = the newest state
   */
  CompletionStage<?> checkReadAsync(long version, boolean found) {
    long dropCount = drops.known();
    if (found && dropCount == existedAfter) return EXISTS;
    return MapCatalog.findAsync(store, info.name(), Timestamp.MAX).thenCompose(newest -> {
      if (confirm(newest, dropCount)) return EXISTS;
      return MapCatalog.findAsync(store, info.name(), version).thenCompose(stored -> {
        checkExists(stored);
        return EXISTS;
      });
    });
  }

  private boolean exists(long dropCount) {
    return dropCount == existedAfter || confirm(MapCatalog.findNewest(store, info.name()), dropCount);
  }

  /** Takes the result of a lookup that began after a count of drops. Returns false if this map is gone. */
  private boolean confirm(@Nullable MapInfo newest, long dropCount) {
    if (newest == null || !isThis(newest)) return false;
    if (dropCount != existedAfter) noteFields(newest);
    existedAfter = dropCount;
    return true;
  }

  /** Throws unless this map is the one that the catalog has under its name. */
  void checkExists(@Nullable MapInfo stored) {
    if (isThis(stored)) return;
    throw new ClosedException(
        "map \"" + info.name() + "\" was dropped; open it again with KvStore.map, which creates a "
            + "new one");
  }

  private boolean isThis(@Nullable MapInfo stored) {
    return stored != null && stored.range().equals(info.range());
  }
}
