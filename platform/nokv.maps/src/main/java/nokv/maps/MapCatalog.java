package nokv.maps;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapInfo;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.api.Transaction;
import nokv.api.Tuple;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import org.jspecify.annotations.Nullable;

/*
 * How maps are created, changed and dropped
 *
 * The keys of a map begin with a prefix of its own, which the catalog stores under the map's name. The catalog consists
 * of ordinary entries, so transactions order its changes among all clients, and backups and standbys copy it. A map
 * that is created again gets another prefix: a handle of the dropped one cannot write into it.
 *
 * A prefix is a hash, not a serial number, so clients that create different maps do not conflict.
 *
 * A range delete cannot be part of a transaction. So a drop removes the name and, in the same transaction, schedules
 * two purges of the prefix: one at once, and one for the writes that were still under way. A purge stays in the catalog
 * until some client has done it, so an interrupted drop is finished later.
 *
 * A program with an older record must read a value before it overwrites it, to keep the fields that it does not know.
 * Other programs write without reading, so all must learn of an added field before any value has it. An addition is
 * therefore announced like a drop, and the map opens with the new record only when all have had time to notice.
 *
 * A wrapper of the store may join `get` and `compute` to a transaction of the calling thread. Its rollback must not
 * take back the map of a handle, so names are read with `getAt` and changed in transactions of `begin`.
 */

/** The names, codecs and prefixes of a store's maps; see {@code docs/reference/formats/maps.md}. */
public final class MapCatalog {
  private static final ColumnFamily CATALOG = ColumnFamily.MAP_CATALOG;
  private static final long FORMAT = 1;
  private static final int MAX_NAME_BYTES = 1024;
  private static final byte[] NAMES = {'n'};
  private static final byte[] USED_PREFIXES = {'u'};
  private static final byte[] PURGES = {'p'};
  private static final byte[] LAST_CHANGE = {'d'};
  private static final byte[] NO_VALUE = {};
  private static final long AT_ONCE = 0;
  /** Far longer than a client needs to notice a drop, and than a transaction usually stays open. */
  private static final long SECOND_PURGE_MILLIS = 10 * 60 * 1000;
  /** Limits the work of one call. A drop adds only two. */
  private static final int PURGES_PER_CALL = 32;
  /** The interval in which clients notice a change, plus time for the writes that they had begun. */
  private static final long NOTICE_MILLIS = 4 * MapDrops.INTERVAL_MILLIS;

  private MapCatalog() {}

  /** Returns the map of a name in a store, snapshot or transaction; null if there is none. */
  public static @Nullable MapInfo find(Reader reader, String name) {
    return decode(name, reader.get(CATALOG, nameKey(name)));
  }

  static @Nullable MapInfo findNewest(KvStore store, String name) {
    return findAt(store, name, Timestamp.MAX);
  }

  static @Nullable MapInfo findAt(KvStore store, String name, long version) {
    Entry entry = store.getAt(CATALOG, nameKey(name), version);
    return entry == null ? null : decodeStored(name, entry.value());
  }

  static CompletionStage<@Nullable MapInfo> findAsync(KvStore store, String name, long version) {
    return store.getAtAsync(CATALOG, nameKey(name), version)
        .<@Nullable MapInfo>thenApply(entry -> entry == null ? null : decodeStored(name, entry.value()));
  }

  /** Lists the maps whose names begin with a prefix, by name. Reads like {@link Reader#entries}. */
  public static Stream<MapInfo> stream(Reader reader, String prefix) {
    return reader.stream(CATALOG, KeyRange.prefix(concat(NAMES, Codec.TEXT.encode(prefix)))).map(entry -> decodeStored(
        Codec.TEXT.decode(Arrays.copyOfRange(entry.key(), NAMES.length, entry.key().length)), entry.value()));
  }

  /** Returns a number that changes with each drop, and with each addition of fields. */
  static long lastChange(KvStore store) {
    return versionOf(store, LAST_CHANGE);
  }

  private static long versionOf(KvStore store, byte[] key) {
    Entry entry = store.getAt(CATALOG, key, Timestamp.MAX);
    return entry == null ? 0 : entry.version();
  }

  /** Returns a map, and creates it if it is missing. Writes nothing if the catalog has it with these codecs. */
  static MapInfo open(KvStore store, String name, String keys, String values) {
    if (RecordCodec.hasUnorderedField(keys)) {
      throw new InvalidArgumentException("the keys of map \"" + name + "\" cannot be records with a set or a map, "
          + "because equal keys could have different bytes; use a list");
    }
    Entry entry = store.getAt(CATALOG, nameKey(name), Timestamp.MAX);
    MapInfo found = entry == null ? null : decodeStored(name, entry.value());
    if (entry != null && found != null && covers(found, keys, values)) {
      awaitNotice(store, found, Timestamp.physicalMillis(entry.version()));
      return found;
    }
    try {
      MapInfo registered = inOwnTransaction(store, transaction -> register(transaction, name, keys, values));
      awaitNotice(store, registered, store.now());
      return registered;
    } catch (ReadOnlyException e) {
      if (found != null) return found;
      throw new ReadOnlyException("there is no map \"" + name + "\", and it cannot be created: " + e.getMessage(), e);
    }
  }

  /** Waits until all clients know the fields of a map, if some were added at the given time. */
  private static void awaitNotice(KvStore store, MapInfo map, long changedMillis) {
    if (!RecordCodec.isRecord(map.values())) return;
    long left = Math.min(NOTICE_MILLIS, changedMillis + NOTICE_MILLIS - store.now());
    if (left <= 0) return;
    // Only the creation of a map writes its name together with its prefix.
    if (versionOf(store, nameKey(map.name())) == versionOf(store, concat(USED_PREFIXES, map.range().start()))) return;
    new CompletableFuture<Boolean>().completeOnTimeout(true, left, TimeUnit.MILLISECONDS).join();
  }

  /** A plain wrapper builds {@code compute} on {@code begin}, whatever the store does. */
  private static <T> T inOwnTransaction(KvStore store, Function<Transaction, T> work) {
    return new ForwardingKvStore(store) {}.compute(work);
  }

  private static MapInfo register(Transaction transaction, String name, String keys, String values) {
    MapInfo found = find(transaction, name);
    if (found != null && covers(found, keys, values)) return found;
    byte[] prefix = found == null ? reservePrefix(transaction, name) : found.range().start();
    if (found != null) transaction.put(CATALOG, LAST_CHANGE, NO_VALUE);
    transaction.put(CATALOG, nameKey(name), Codec.TUPLE.encode(Tuple.of(FORMAT, prefix, keys, values)));
    return new MapInfo(name, keys, values, KeyRange.prefix(prefix));
  }

  /** Returns false if the values are records with added fields, which the catalog lacks. Refuses other codecs. */
  private static boolean covers(MapInfo map, String keys, String values) {
    if (!map.keys().equals(keys)) throw otherCodec(map, "keys", map.keys(), keys, "");
    if (map.values().equals(values) || RecordCodec.hasAllFields(map.values(), values)) return true;
    if (RecordCodec.hasAllFields(values, map.values())) return false;
    throw otherCodec(map, "values", map.values(), values, RecordCodec.isRecord(values)
        && RecordCodec.isRecord(map.values()) ? ". A record can get new fields only if it keeps the stored ones" : "");
  }

  private static InvalidArgumentException otherCodec(MapInfo map, String part, String stored, String given,
      String rule) {
    return new InvalidArgumentException("the " + part + " of map \"" + map.name() + "\" are written with the codec \""
        + stored + "\", not \"" + given + "\"; open it with that codec, use another name, or drop the map" + rule);
  }

  private static byte[] reservePrefix(Transaction transaction, String name) {
    var hash = new CRC32C();
    hash.update(Codec.TUPLE.encode(Tuple.of(transaction.startTimestamp(), name)));
    for (int number = (int) hash.getValue();; number++) {
      byte[] prefix = ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
      byte[] key = concat(USED_PREFIXES, prefix);
      if (transaction.get(CATALOG, key) != null) continue;
      transaction.put(CATALOG, key, NO_VALUE);
      return prefix;
    }
  }

  /** Removes the name of a map and schedules the deletion of its entries. Returns false if there is no such map. */
  static boolean unregister(KvStore store, String name) {
    return inOwnTransaction(store, transaction -> {
      MapInfo map = find(transaction, name);
      if (map == null) return false;
      transaction.delete(CATALOG, nameKey(name));
      transaction.put(CATALOG, LAST_CHANGE, NO_VALUE);
      for (long due : new long[] {AT_ONCE, store.now() + SECOND_PURGE_MILLIS}) {
        transaction.put(CATALOG, concat(purgeKey(due), map.range().start()), NO_VALUE);
      }
      return true;
    });
  }

  /** Does the purges that are due, first those of drops that are running or were interrupted. */
  static void purge(KvStore store) {
    List<Entry> due = store.stream(CATALOG, new KeyRange(PURGES, purgeKey(store.now()))).limit(PURGES_PER_CALL)
        .toList();
    if (due.isEmpty()) return;
    var done = new WriteBatch();
    var ranges = new HashSet<KeyRange>();
    for (Entry purge : due) {
      ByteBuffer key = ByteBuffer.wrap(purge.key()).position(PURGES.length);
      boolean last = key.getLong() != AT_ONCE;
      byte[] prefix = Arrays.copyOfRange(purge.key(), key.position(), key.limit());
      deleteEntries(store, KeyRange.prefix(prefix));
      ranges.add(KeyRange.prefix(prefix));
      done.delete(CATALOG, purge.key());
      if (last) done.delete(CATALOG, concat(USED_PREFIXES, prefix));
    }
    // A feed would hold old versions of the whole store, and its name.
    for (FeedStatus feed : store.feeds()) {
      if (feed.family().id() == ColumnFamily.MAPS.id() && ranges.contains(feed.range())) store.dropFeed(feed.name());
    }
    store.write(done);
  }

  /** Spares an empty range the range delete, which invalidates the row cache of the whole store. */
  private static void deleteEntries(KvStore store, KeyRange range) {
    try (Cursor cursor = store.scan(ColumnFamily.MAPS, range, Direction.FORWARD)) {
      if (!cursor.next()) return;
    }
    store.deleteRange(ColumnFamily.MAPS, range);
  }

  private static byte[] purgeKey(long dueMillis) {
    return ByteBuffer.allocate(PURGES.length + Long.BYTES).put(PURGES).putLong(dueMillis).array();
  }

  static byte[] nameKey(String name) {
    byte[] text = Codec.TEXT.encode(Objects.requireNonNull(name, "the name of a map is null"));
    if (text.length == 0 || text.length > MAX_NAME_BYTES) {
      throw new InvalidArgumentException(
          "the name of a map has " + text.length + " bytes in UTF-8, expected 1 to " + MAX_NAME_BYTES);
    }
    return concat(NAMES, text);
  }

  /** Returns the map that the value of its {@link #nameKey} describes; null if there is no value. */
  static @Nullable MapInfo decode(String name, byte @Nullable [] value) {
    return value == null ? null : decodeStored(name, value);
  }

  private static MapInfo decodeStored(String name, byte[] value) {
    try {
      Tuple record = Codec.TUPLE.decode(value);
      if (record.integer(0) > FORMAT) {
        throw new TooNewException("map \"" + name + "\" has format " + record.integer(0) + ", and this release reads "
            + FORMAT + "; use a newer release");
      }
      return new MapInfo(name, record.text(2), record.text(3), KeyRange.prefix(record.bytes(1)));
    } catch (InvalidArgumentException | ClassCastException | IndexOutOfBoundsException e) {
      throw new CorruptException("the record of map \"" + name + "\" in column family " + CATALOG.id() + " is invalid; "
          + "this family is reserved, and a program must not write to it", e);
    }
  }

  static byte[] concat(byte[] first, byte[] second) {
    byte[] both = Arrays.copyOf(first, first.length + second.length);
    System.arraycopy(second, 0, both, first.length, second.length);
    return both;
  }
}
