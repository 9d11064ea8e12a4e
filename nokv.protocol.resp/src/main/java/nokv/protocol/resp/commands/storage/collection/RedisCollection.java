package nokv.protocol.resp.commands.storage.collection;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.StoredType;
import nokv.protocol.resp.commands.storage.data.WrittenRecords;
import nokv.protocol.resp.commands.storage.record.CollectionVersion;
import nokv.protocol.resp.commands.storage.record.ElementBounds;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.LiveRecords;
import nokv.protocol.resp.commands.storage.record.LongElement;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.PackedItems;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.staging.StagingTransaction;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.runtime.text.Keys;
import org.jspecify.annotations.Nullable;

/**
 * A Redis key that is stored as metadata and element records: a collection, or a string in pieces. This class reads,
 * writes, copies and deletes the elements; a subclass has the rest of the metadata record of its type. See
 * {@code docs/reference/formats/redis.md} for the layout.
 *
 * <p>Changes of the size and the bounds are buffered until {@link #save}. Every command that changes a collection calls
 * {@code save} once, so the metadata record is written with each change. An instance lives for one command call.
 */
public abstract class RedisCollection {
  /** Up to this many elements are deleted one by one, which makes later reads cheaper than a range delete. */
  private static final int MAX_SINGLE_DELETES = 256;
  /** Fewer elements at the end of a list or stream are deleted by the command that trims them. */
  protected static final int MIN_ABANDONED = 1024;
  /** A transaction copies part of its writes for each iterator that is open during one, so fewer are read first. */
  private static final int MAX_DETACHED_ELEMENTS = 16 << 10;
  /** Beyond these, a copy is written ahead. */
  private static final int MAX_COPIED_ELEMENTS = 4096;
  private static final int MAX_COPIED_BYTES = 1 << 20;
  /** As in Redis: a few elements stand for all, unless there are only so many. */
  public static final int DEFAULT_SAMPLES = 5;
  private static final int MEASURED_ELEMENTS = 128;

  /** So many packed items cost about as much as one record. */
  protected static final int PACKED_PER_ELEMENT = 4;

  public final byte[] key;
  public final Keyspace keys;
  public final Type type;
  /** The element version; 0 = the collection has no element records yet. */
  protected long version;
  /** Of the key, in milliseconds of the store's time; 0 = none. */
  public long expiryMillis;
  public long size;
  public ElementBounds bounds = new ElementBounds();
  private @Nullable PrefetchedElements prefetched;
  /** The encoded key, which ends with room for database and kind; null = not needed yet. */
  private byte @Nullable [] start;

  /** Creates an empty collection with the element version of the current transaction, if there is one. */
  protected RedisCollection(Keyspace keys, byte[] key, Type type) {
    this.keys = keys;
    this.key = key;
    this.type = type;
    this.version = keys.view.isTransaction() ? keys.view.elementVersion() : 0;
  }

  /** Decodes the part of a metadata record that all types have. */
  protected RedisCollection(Keyspace keys, byte[] key, Type type, Entry entry) {
    this.keys = keys;
    this.key = key;
    this.type = type;
    this.expiryMillis = Metadata.expiryMillis(entry);
    if (Metadata.isInline(entry.value())) return;
    var record = ByteBuffer.wrap(entry.value());
    version = record.getLong(Metadata.ELEMENT_VERSION_OFFSET);
    size = record.getLong(Metadata.SIZE_OFFSET);
  }

  /**
   * Returns the metadata record of a key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable Entry entry(Keyspace keys, byte[] key, Type type) {
    Entry entry = keys.entry(key);
    if (entry != null) Metadata.check(entry.value(), type);
    return entry;
  }

  /** Returns the collection that a metadata record describes. */
  public static RedisCollection of(Keyspace keys, byte[] key, Entry entry) {
    RedisCollection found = read(keys, key, entry);
    found.subtractExpired();
    return found;
  }

  /** Like {@link #of}, but the size of a hash may include fields that have expired. */
  public static RedisCollection read(Keyspace keys, byte[] key, Entry entry) {
    return ((CollectionType) StoredType.of(entry.value())).read(keys, key, entry);
  }

  // ---- what a type defines

  /** Encodes the metadata record. */
  protected abstract byte[] record();

  /** Returns the kinds of the element records that may exist, first one that the size counts. */
  protected abstract byte[] recordKinds();

  /** Returns a new collection at another key, with the fields of the subclass copied. */
  protected abstract RedisCollection copyFields(byte[] target);

  /** Returns the kind of records that have {@link ElementBounds}; 0 = none. */
  protected byte boundedKind() {
    return 0;
  }

  /** Returns true if the key does not exist in this state. */
  public boolean isEmpty() {
    return size == 0;
  }

  /** Returns true if the elements are stored in the metadata record. */
  public boolean isInline() {
    return false;
  }

  /** Returns true if the records that commands name may have an expiry. */
  protected boolean hasExpiringElements() {
    return false;
  }

  /** Removes the elements that have expired from the size. */
  protected void subtractExpired() {}

  /** Returns the number of records of a kind, or for a string at most; 0 = the metadata record does not tell. */
  protected long recordCount(byte kind) {
    return kind == boundedKind() || kind == recordKinds()[0] ? size : 0;
  }

  /** Returns the number of element records, as far as the metadata record tells. */
  public final long recordCount() {
    long records = 0;
    for (byte kind : recordKinds()) records += recordCount(kind);
    return records;
  }

  /** Returns the elements of a kind that belong to the collection. Records beyond them were trimmed. */
  protected KeyRange untrimmed(byte kind) {
    return KeyRange.ALL;
  }

  /** Returns the records that belong to the collection, given the key of its metadata record. */
  final LiveRecords liveRecords(byte[] metadataKey) {
    var collection = new CollectionVersion(new ByteString(metadataKey), version);
    var ranges = new ArrayList<KeyRange>();
    for (byte kind : recordKinds()) ranges.add(collection.range(kind, untrimmed(kind)));
    return new LiveRecords(collection, ranges, recordCount());
  }

  /** Throws WRONGTYPE if a metadata record has another type than this collection. */
  void checkType(byte[] record) {
    Metadata.check(record, type);
  }

  // ---- the metadata record

  /** Begins a metadata record, with room for so many bytes after the part that all types have. */
  protected final ByteBuffer beginRecord(byte formatVersion, long storedSize, int moreBytes) {
    return ByteBuffer.allocate(Metadata.COLLECTION_BYTES + moreBytes).put(formatVersion).put(type.code).putLong(version)
        .putLong(storedSize);
  }

  /** Writes the metadata record. An empty collection is deleted instead. */
  public void save() {
    if (isEmpty()) {
      keys.deleteEmptied(key);
      expiryMillis = 0; // the next element would create a new key
      return;
    }
    if (bounds.isOutdated()) bounds.set(endElement(Direction.FORWARD), endElement(Direction.REVERSE));
    keys.put(key, record(), entryExpiryMillis());
  }

  /** Returns when the metadata record expires; 0 = never. */
  protected long entryExpiryMillis() {
    return expiryMillis;
  }

  /** Empties the collection if its expiry was set to a time that has passed, so that {@link #save} deletes it. */
  public final void clearIfExpired() {
    if (expiryMillis == 0 || !keys.hasPassed(expiryMillis)) return;
    clear();
    version = keys.view.elementVersion(); // the old one may be deleted after the commit
  }

  /** Changes the expiry of the key and saves. */
  final void expire(long millis) {
    expiryMillis = millis;
    save();
  }

  /** Adds a keyspace event. */
  public final void eventName(String name) {
    keys.changes.events.add(keys.database(), key, name);
  }

  private byte @Nullable [] endElement(Direction direction) {
    try (ElementIterator iterator = iterator(boundedKind(), KeyRange.ALL, direction)) {
      return iterator.next() ? iterator.element() : null;
    }
  }

  // ---- elements

  /** Counts items that a command reads from one record towards its limits. */
  public final void countPacked(PackedItems items) {
    keys.limit.count(1 + items.size() / PACKED_PER_ELEMENT);
    keys.heap.count(items.byteSize() + (long) items.size() * HeapGuard.RECORD_BYTES / PACKED_PER_ELEMENT);
  }

  /** See {@code ElementLimit.expect}. */
  public void expectElements(long elements) {
    if (!isInline()) keys.limit.expect(elements);
  }

  /**
   * Reads all elements that a command names with one request, for the following calls of {@link #get}. In a cluster
   * this saves a network round trip for each element.
   *
   * @param from index of the first argument that is an element of this kind; every {@code step}-th argument after it is
   *     one too
   */
  public final void prefetch(byte kind, byte[][] args, int from, int step) {
    if (from + step >= args.length) return;
    var elements = new ArrayList<byte[]>((args.length - from) / step + 1);
    for (int i = from; i < args.length; i += step) elements.add(args[i]);
    prefetch(kind, elements);
  }

  /** Like the other method, for a list of elements. */
  public void prefetch(byte kind, List<byte[]> elements) {
    if (elements.size() < 2) return;
    for (byte[] element : elements) checkLength(kind, element);
    var ordinary = new ArrayList<>(elements);
    ordinary.removeIf(element -> element.length == LongElement.STORED_BYTES || isLong(kind, element));
    var found = new PrefetchedElements(this, kind, ordinary);
    if (size > 0) found.read();
    prefetched = found;
  }

  /** Like {@link #prefetch}, for elements that are known not to exist. */
  protected final void setAbsent(byte kind, List<byte[]> elements) {
    prefetched = new PrefetchedElements(this, kind, elements);
  }

  /** Returns the position of an element in {@link #prefetched}; negative = it is not there. */
  private int findPrefetched(byte kind, byte[] element) {
    return prefetched != null && kind == prefetched.kind ? prefetched.find(element) : -1;
  }

  private void updatePrefetched(byte kind, byte[] element, byte @Nullable [] value, long elementExpiryMillis) {
    int position = findPrefetched(kind, element);
    if (prefetched != null && position >= 0) prefetched.set(position, value, elementExpiryMillis);
  }

  public byte @Nullable [] get(byte kind, byte[] element) {
    int position = findPrefetched(kind, element);
    if (prefetched != null && position >= 0) return prefetched.value(position);
    byte[] value = isEmpty() ? null : keys.view.reader.get(Keyspace.REDIS, elementKey(kind, element));
    if (value == null || element.length < LongElement.STORED_BYTES) return value;
    LongElement found = LongElement.of(kind, stored(kind, element), value);
    if (isLong(kind, element) != (found != null)) {
      // Not an error reply, which would commit the writes so far.
      throw new InvalidArgumentException("a member or field equals the stored abbreviation of a longer one");
    }
    return found == null ? value : found.value();
  }

  /** Reads a record that another one refers to. */
  public final byte[] require(byte kind, byte[] element) {
    byte[] value = keys.view.reader.get(Keyspace.REDIS, elementKey(kind, element));
    if (value == null) throw missing(kind);
    keys.heap.count(value.length);
    return value;
  }

  /** Returns the failure for a record that has to exist. */
  public final CorruptException missing(byte kind) {
    return new CorruptException(
        "the Redis key \"" + Keys.format(key) + "\" lacks a record of kind " + kind + "; run check");
  }

  /** Returns when an element record expires, in milliseconds of the store's time; 0 = never, or it is absent. */
  protected final long elementExpiryMillis(byte kind, byte[] element) {
    int position = findPrefetched(kind, element);
    if (prefetched != null && position >= 0) return prefetched.expiryMillis(position);
    Entry entry = isEmpty() ? null : keys.view.reader.getEntry(Keyspace.REDIS, elementKey(kind, element));
    return entry == null ? 0 : entry.expiryMillis();
  }

  /**
   * Like {@link #get}, for a collection that may have been read without a snapshot. A concurrent writer may then have
   * replaced it, which deletes the old elements. A missing element is therefore confirmed by reading the metadata
   * again.
   *
   * @throws RedisError if the key has another type by now
   */
  public final byte @Nullable [] getWithoutSnapshot(byte kind, byte[] element) {
    for (RedisCollection found = this;;) {
      byte[] value = found.get(kind, element);
      if (value != null || found.isInline() || keys.view.hasSnapshot()) return value;
      Entry entry = keys.entry(key);
      if (entry == null) return null;
      checkType(entry.value());
      RedisCollection now = read(keys, key, entry);
      if (now.version == found.version) return null;
      found = now;
    }
  }

  public final void put(byte kind, byte[] element, byte[] value) {
    put(kind, element, value, 0);
  }

  /**
   * Writes an element.
   *
   * @param elementExpiryMillis when it expires, in milliseconds of the store's time; 0 = never. Only hash fields and
   *     records of {@code StreamProducers} can
   */
  public void put(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    putRecord(kind, element, value, elementExpiryMillis);
    updatePrefetched(kind, element, value, elementExpiryMillis);
    if (kind == boundedKind()) bounds.include(element);
  }

  /** Adds an element that does not exist yet. */
  public final void add(byte kind, byte[] element, byte[] value) {
    add(kind, element, value, 0);
  }

  /** Adds an element that does not exist yet, with an expiry like {@link #put(byte, byte[], byte[], long)}. */
  public void add(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    put(kind, element, value, elementExpiryMillis);
    size++;
  }

  /** Adds an element or replaces its value. */
  public final void addOrReplace(byte kind, byte[] element, byte[] value) {
    if (get(kind, element) == null) add(kind, element, value);
    else put(kind, element, value);
  }

  /** Deletes an element that exists. */
  public void remove(byte kind, byte[] element) {
    delete(kind, element);
    size--;
  }

  public void delete(byte kind, byte[] element) {
    updatePrefetched(kind, element, null, 0);
    if (kind == boundedKind()) bounds.delete(element);
    deleteRecord(kind, element);
  }

  public void putRecord(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    keys.write(elementKey(kind, element), isLong(kind, element) ? longRecord(element, value) : value,
        elementExpiryMillis);
  }

  /** An argument reserves memory for one record, but a long element can have two, and a transaction copies each. */
  private byte[] longRecord(byte[] element, byte[] value) {
    keys.heap.expect(2L * (element.length + value.length));
    return new LongElement(element, value).storedValue();
  }

  public void deleteRecord(byte kind, byte[] element) {
    keys.write(elementKey(kind, element), null, 0);
  }

  /** Returns an iterator over all elements of one kind: in insertion order if inline, otherwise in byte order. */
  public ElementIterator iterator(byte kind) {
    if (!isInline()) keys.limit.expect(recordCount(kind));
    return iterator(kind, untrimmed(kind), Direction.FORWARD);
  }

  /** Returns an iterator over the element records of one kind within a range. */
  public ElementIterator iterator(byte kind, KeyRange range, Direction direction) {
    KeyRange elements = kind == boundedKind() ? bounds.clip(range) : range;
    byte[] prefix = elementKey(kind, new byte[0]);
    boolean fromEnd = kind == boundedKind() && bounds.beginsAtEnd(range, direction);
    return new StoredElementIterator(keys, encode(kind, elements), direction, prefix, fromEnd ? bounds : null);
  }

  /** Returns the keys of the records of some elements. */
  protected final KeyRange encode(byte kind, KeyRange elements) {
    byte[] from = elementKey(kind, elements.start());
    if (!(elements.end() instanceof byte[] end))
      return new KeyRange(from, KeyRange.prefixEnd(elementKey(kind, new byte[0])));
    byte[] to = elementKey(kind, end);
    // Two long elements may be stored in the other order.
    return new KeyRange(from, Arrays.compareUnsigned(from, to) < 0 ? to : from);
  }

  /** Returns all elements of a kind. */
  public List<byte[]> elementsOf(byte kind) {
    var found = new ArrayList<byte[]>();
    forEach(kind, each -> found.add(each.element()));
    return found;
  }

  /** Returns an iterator in rank order. */
  public final RankIterator rankIterator() {
    return new RankIterator(this, boundedKind(), exactRanks());
  }

  /** Returns the rank index if it counts just the present elements, otherwise null. */
  @Nullable
  RankTree exactRanks() {
    return null;
  }

  /** Deletes the rank index, if there is one. {@link #save} builds a new one. */
  void deleteRankIndex() {}

  /** Passes an iterator to an action at each element of a kind. */
  public final void forEach(byte kind, Consumer<ElementIterator> action) {
    try (var iterator = iterator(kind)) {
      while (iterator.next()) action.accept(iterator);
    }
  }

  /** Returns true if all elements of a kind meet a condition. */
  public final boolean allMatch(byte kind, Predicate<ElementIterator> condition) {
    try (var iterator = iterator(kind)) {
      while (iterator.next()) if (!condition.test(iterator)) return false;
    }
    return true;
  }

  /** Returns true if an element is stored as a {@link LongElement}. */
  private boolean isLong(byte kind, byte[] element) {
    return element.length > LongElement.STORED_BYTES && LongElement.appliesTo(kind)
        && (long) RedisKey.metadata(key, 0).length + Long.BYTES + element.length > KvStore.MAX_KEY_BYTES;
  }

  /** Returns an element as the key of its record has it. Ranks follow the order of this form. */
  public final byte[] stored(byte kind, byte[] element) {
    return isLong(kind, element) ? LongElement.abbreviate(element) : element;
  }

  public byte[] elementKey(byte kind, byte[] name) {
    byte[] element = stored(kind, name);
    if (start == null) start = RedisKey.metadata(key, 0);
    byte[] encoded = Arrays.copyOf(start, start.length + Long.BYTES + element.length);
    encoded[start.length - 2] = (byte) keys.database();
    encoded[start.length - 1] = kind;
    ByteBuffer.wrap(encoded).putLong(start.length, version);
    System.arraycopy(element, 0, encoded, start.length + Long.BYTES, element.length);
    return keys.checkLength(encoded);
  }

  /** Throws a {@code RedisError} if the key with this element exceeds the store's limit. */
  public final void checkLength(byte kind, byte[] element) {
    if (mayBeTooLong(element.length)) elementKey(kind, element);
  }

  /** Returns false if every element of so many bytes passes {@link #checkLength}. */
  public final boolean mayBeTooLong(int elementBytes) {
    return 2L * key.length + elementBytes > KvStore.MAX_KEY_BYTES / 2; // escaping at most doubles the key
  }

  /** Call it before a removal that mostly writes records. It then costs no copy, and has no size limit. */
  protected final void expectRemoval() {
    if (keys.view.transaction instanceof StagingTransaction staging) {
      staging.expectRemoval(new CollectionVersion(new ByteString(keys.metadataKey(key)), version));
    }
  }

  /** Returns true if so many elements at the ends should be left to the garbage collector, not deleted. */
  protected final boolean mayAbandon(long count) {
    if (count < MIN_ABANDONED) return false;
    keys.limit.expect(count);
    // The next collection that this transaction creates at the key would get the records.
    return version != keys.view.elementVersion() && !keys.view.writesAhead();
  }

  /** Leaves elements to the garbage collector. The caller then lowers the size and narrows {@link #untrimmed}. */
  public final void abandon(byte kind, KeyRange elements, long count) {
    if (count == 0) return;
    KeyRange records = encode(kind, elements);
    keys.changes.addGarbage(records, 0);
    if (keys.changes.countsBytes()) {
      keys.changes
          .addDeletedBytes(count * (RedisKey.elementOffset(records.start()) + byteSize(DEFAULT_SAMPLES) / size));
    }
  }

  // ---- the whole collection

  /**
   * Deletes all element records; the caller deletes or replaces the key itself.
   *
   * <p>The elements of a large collection are not deleted here. No metadata record will refer to their version any
   * more, so a range delete removes them after the commit. A collection that this transaction created is deleted record
   * by record in any case, because the next collection at this key gets the same element version.
   */
  public void clear() {
    deleteRecords();
    size = 0;
    bounds = new ElementBounds();
    prefetched = null;
  }

  private boolean hasManyRecords() {
    return Math.min(size, recordCount()) > MAX_SINGLE_DELETES;
  }

  protected final void deleteRecords() {
    boolean createdHere = version == keys.view.elementVersion();
    List<byte[]> records = hasManyRecords() && !createdHere
        ? null
        : elementKeys(createdHere ? Integer.MAX_VALUE : 2 * MAX_SINGLE_DELETES);
    if (records == null) {
      orphanRecords();
    } else {
      for (byte[] encoded : records) keys.write(encoded, null, 0);
    }
  }

  /** Has all element records deleted after the commit. No metadata record may refer to them then. */
  public final void orphanRecords() {
    keys.changes.addOrphans(ranges(recordKinds()));
    if (keys.changes.countsBytes()) keys.changes.addDeletedBytes(storedBytes());
  }

  /** Estimates the keys and values of all element records. */
  private long storedBytes() {
    return recordCount() * (keys.metadataKey(key).length + Long.BYTES) + byteSize(DEFAULT_SAMPLES);
  }

  /** Returns the range of the records of each kind. */
  private List<KeyRange> ranges(byte[] kinds) {
    var ranges = new ArrayList<KeyRange>();
    for (byte kind : kinds) ranges.add(KeyRange.prefix(elementKey(kind, new byte[0])));
    return ranges;
  }

  /** Returns the keys of all element records, or null if there are more than {@code limit}. */
  private @Nullable List<byte[]> elementKeys(int limit) {
    var records = new ArrayList<byte[]>();
    for (byte kind : recordKinds()) {
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next()) {
          if (records.size() == limit) return null;
          records.add(elementKey(kind, iterator.element()));
        }
      }
    }
    return records;
  }

  /**
   * Like {@link #copyTo}, for a command that may write ahead: a large collection is not held in memory, and replicas
   * make the copy themselves.
   *
   * @param moves true if the caller deletes this key
   */
  public void copyAhead(int database, byte[] target, boolean moves) {
    if (!isLarge()) {
      copyTo(database, target);
      return;
    }
    var copy = new WrittenRecords.Copy(keys.metadataKey(key), RedisKey.metadata(target, database), moves);
    // The deletion of the source subtracts the same estimate.
    long movedBytes = moves && keys.changes.countsBytes() ? storedBytes() : 0;
    keys.writeAhead(
        () -> keys.changes.addCopy(copy, moves || canReplicasCopy(), movedBytes, () -> copyTo(database, target)));
  }

  /** Returns false if a Redis would refuse COPY of this value. */
  protected boolean canReplicasCopy() {
    return true;
  }

  /** Copies the collection with its expiry to another key, whose value it replaces. */
  public void copyTo(int database, byte[] target) {
    if (type != Type.STRING) keys.expectWrites(target, recordCount());
    int selected = keys.database();
    RedisCollection copy = emptyCopy(target);
    boolean reordered = false;
    for (byte kind : recordKinds()) {
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next()) {
          keys.database(database);
          byte[] element = iterator.element();
          reordered |= isLong(kind, element) != copy.isLong(kind, element);
          copy.putRecord(kind, element, iterator.value(), iterator.expiryMillis());
          keys.database(selected);
        }
      }
    }
    keys.database(database);
    if (reordered) copy.deleteRankIndex();
    copy.save();
    keys.database(selected);
  }

  /**
   * Returns the action that writes the collection to the same key of a database, after the key was removed. Reads the
   * records now, unless they are so many that {@link #clear} leaves them until after the commit.
   */
  public IntConsumer detach() {
    int from = keys.database();
    if (hasManyRecords() && version != keys.view.elementVersion()
        && (keys.view.writesAhead() || size > MAX_DETACHED_ELEMENTS)) {
      return to -> {
        keys.database(from);
        copyTo(to, key);
      };
    }
    List<ElementRecord> records = records();
    return to -> {
      keys.database(to);
      RedisCollection copy = emptyCopy(key);
      for (ElementRecord record : records) record.writeTo(copy);
      copy.save();
    };
  }

  /** One element record, for a copy. */
  public record ElementRecord(byte kind, byte[] element, byte[] value, long expiryMillis) {
    public static ElementRecord of(byte kind, ElementIterator iterator) {
      return new ElementRecord(kind, iterator.element(), iterator.value(), iterator.expiryMillis());
    }

    public void writeTo(RedisCollection collection) {
      collection.putRecord(kind, element, value, expiryMillis);
    }
  }

  private List<ElementRecord> records() {
    var all = new ArrayList<ElementRecord>();
    for (byte kind : recordKinds()) forEach(kind, each -> all.add(ElementRecord.of(kind, each)));
    return all;
  }

  /** Returns a copy without element records and with a new element version, not saved yet. */
  private RedisCollection emptyCopy(byte[] target) {
    RedisCollection copy = copyFields(target);
    copy.size = size;
    copy.expiryMillis = expiryMillis;
    return copy;
  }

  /** Returns true if a copy of the elements would hold up other commands. */
  private boolean isLarge() {
    return type != Type.STRING && size > MAX_COPIED_ELEMENTS || byteSize(DEFAULT_SAMPLES) > MAX_COPIED_BYTES;
  }

  /**
   * Returns the size of all elements and values in bytes, without the store's overhead.
   *
   * @param samples the first so many records of each kind stand for all, unless the collection is small; 0 = all
   */
  public long byteSize(long samples) {
    long limit = samples == 0
        ? Long.MAX_VALUE
        : size <= MEASURED_ELEMENTS ? Math.max(samples, MEASURED_ELEMENTS) : samples;
    long total = 0;
    for (byte kind : recordKinds()) {
      long bytes = 0;
      long read = 0;
      try (ElementIterator iterator = iterator(kind, untrimmed(kind), Direction.FORWARD)) {
        for (; read < limit && iterator.next(); read++) bytes += iterator.element().length + iterator.valueLength();
      }
      total += read < limit ? bytes : Math.round((double) bytes / read * Math.max(read, recordCount(kind)));
    }
    return total;
  }
}
