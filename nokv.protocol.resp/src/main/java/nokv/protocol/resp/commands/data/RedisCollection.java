package nokv.protocol.resp.commands.data;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.data.Metadata.Type;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * A Redis key that is stored as metadata and element records: a collection, or a string in pieces. See
 * {@code docs/reference/formats/redis.md} for the layout.
 *
 * <p>Changes of the size and the bounds are buffered until {@link #save}. Every command that changes a collection calls
 * {@code save} once, so the metadata record is written with each change. An instance lives for one command call.
 */
public final class RedisCollection {
  /** Kinds of element records; the numbers are stored. */
  public static final byte HASH_FIELD = 1;
  public static final byte SET_MEMBER = 2;
  public static final byte ZSET_MEMBER = 3;
  static final byte ZSET_SCORE = 4;
  public static final byte LIST_ITEM = 5;
  public static final byte STREAM_ENTRY = 6;
  public static final byte STREAM_GROUP = 7;
  public static final byte STREAM_CONSUMER = 8;
  public static final byte STREAM_PENDING = 9;
  static final byte STREAM_CONSUMER_PENDING = 10;
  /** A partition of the rank index, see {@link RankIndex}. */
  static final byte RANK_PARTITION = 11;
  /** A piece of a string, see {@link StringValue}. */
  public static final byte STRING_PIECE = 12;
  /** The expiry of a hash field, see {@link FieldExpiries}. */
  public static final byte FIELD_EXPIRY = 13;
  /** An entry's ID by its producer, see {@link StreamProducers}. */
  static final byte STREAM_PRODUCED = 14;
  /** A producer of a stream. */
  static final byte STREAM_PRODUCER = 15;

  /** Placeholder for an element that was read and does not exist. */
  private static final byte[] ABSENT = {};
  /** Maximum number of elements, and of bytes, that {@link #rewrite} rewrites. */
  private static final int MAX_REWRITTEN_ELEMENTS = RankIndex.MIN_ELEMENTS - 1;
  private static final int MAX_REWRITTEN_BYTES = 1 << 20;
  /** Deleted elements that an iterator may have to skip before a rewrite pays off. */
  private static final int MIN_SKIPPED = 128;
  private static final int SKIPPED_PER_ELEMENT = 4;
  /** Up to this many elements are deleted one by one, which makes later reads cheaper than a range delete. */
  private static final int MAX_SINGLE_DELETES = 256;
  /** A transaction copies its write set for each iterator that is open during a write, so fewer are read beforehand. */
  private static final int MAX_DETACHED_ELEMENTS = 16 << 10;

  final byte[] key;
  final Keyspace keys;
  private final Type type;
  private long version;
  private long expiryMillis;
  public long size;
  /** List: position of the first element. */
  public long head;
  /** Stream: content of the metadata record after the size. */
  byte[] streamFields = {};
  /**
   * Hash, set or sorted set: start timestamp of the last transaction that changed the partitions, see
   * {@link RankIndex}, or 0 if there is no rank index.
   */
  long partitionsTimestamp;
  private @Nullable RankIndex rankIndex;
  private ElementBounds bounds = new ElementBounds();
  /** The elements of a small hash; null = they have records of their own. */
  private @Nullable InlineElements inline;
  /** Number of elements in the metadata record of a small hash that have expired. */
  private int expiredInline;
  /** The expiries of a large hash's fields; null = none expires. */
  private @Nullable FieldExpiries expiries;
  /** Prefetched elements of kind {@link #prefetchedKind}, or {@link #ABSENT}; null = nothing was prefetched. */
  private @Nullable Map<ByteString, byte[]> prefetched;
  private byte prefetchedKind;
  /** Elements of an inline hash that the command names. They need no prefetch unless {@link #moveToRecords} runs. */
  private List<byte[]> named = List.of();

  private RedisCollection(Keyspace keys, byte[] key, Type type, long version, long expiryMillis) {
    this.keys = keys;
    this.key = key;
    this.type = type;
    this.version = version;
    this.expiryMillis = expiryMillis;
  }

  /**
   * Returns the collection at the key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable RedisCollection find(Keyspace keys, byte[] key, Type type) {
    RedisCollection found = findUncounted(keys, key, type);
    if (found == null || !found.hasExpiringFields()) return found;
    if (found.expiries != null && found.expiries.isDue() && !keys.view.hasSnapshot()) {
      keys.view.pinSnapshot();
      found = findUncounted(keys, key, type);
      if (found == null) return null;
    }
    found.subtractExpired();
    return found.size == 0 ? null : found;
  }

  /** Like {@link #find}, but the size may include fields that have expired. */
  private static @Nullable RedisCollection findUncounted(Keyspace keys, byte[] key, Type type) {
    Entry entry = keys.entry(key);
    if (entry == null) return null;
    Metadata.check(entry.value(), type);
    return read(keys, key, entry);
  }

  private boolean hasExpiringFields() {
    return expiries != null || inline != null && inline.expires();
  }

  private void subtractExpired() {
    if (expiries != null) size -= expiries.countExpired();
  }

  /**
   * Returns one element of the collection at the key, or null; for commands that need nothing else.
   *
   * <p>Metadata and element are read one after the other. A concurrent writer may replace the collection in between,
   * which deletes the old elements. A missing element is therefore confirmed by reading the metadata again.
   *
   * @throws RedisError if the key has another type
   */
  public static byte @Nullable [] element(Keyspace keys, byte[] key, Type type, byte kind, byte[] element) {
    RedisCollection found = findUncounted(keys, key, type);
    while (found != null) {
      byte[] value = found.get(kind, element);
      if (value != null || found.inline != null || keys.view.hasSnapshot()) return value;
      RedisCollection now = findUncounted(keys, key, type);
      if (now == null || now.version == found.version) return null;
      found = now;
    }
    return null;
  }

  /** Returns the collection that a metadata record describes. */
  public static RedisCollection of(Keyspace keys, byte[] key, Entry entry) {
    RedisCollection found = read(keys, key, entry);
    found.subtractExpired();
    return found;
  }

  private static RedisCollection read(Keyspace keys, byte[] key, Entry entry) {
    long expiryMillis = Metadata.expiryMillis(entry);
    if (Metadata.isInline(entry.value())) {
      var small = new RedisCollection(keys, key, Metadata.type(entry.value()), 0, expiryMillis);
      small.inline = Metadata.hasExpiringFields(entry.value())
          ? InlineElements.of(entry.value(), keys.view.readMillis())
          : new InlineElements(entry.value());
      small.size = small.inline.size();
      small.expiredInline = new InlineElements(entry.value()).size() - small.inline.size();
      return small;
    }
    var record = ByteBuffer.wrap(entry.value());
    var found = new RedisCollection(keys, key, Metadata.type(entry.value()),
        record.getLong(Metadata.ELEMENT_VERSION_OFFSET), expiryMillis);
    found.size = record.getLong(Metadata.SIZE_OFFSET);
    if (found.type == Type.LIST) found.head = record.getLong(Metadata.COLLECTION_BYTES);
    if (found.type == Type.STREAM) {
      found.streamFields = Arrays.copyOfRange(entry.value(), Metadata.COLLECTION_BYTES,
          Metadata.COLLECTION_BYTES + RedisStream.FIELDS_BYTES);
    }
    if (found.rankedKind() != 0 && entry.value().length > Metadata.COLLECTION_BYTES) {
      found.partitionsTimestamp = record.getLong(Metadata.COLLECTION_BYTES);
    }
    boolean expiring = Metadata.hasExpiringFields(entry.value());
    if (expiring) {
      found.expiries = FieldExpiries.read(found, keys, record.position(Metadata.FIELD_EXPIRIES_OFFSET));
    }
    if (found.boundedKind() != 0) {
      found.bounds = ElementBounds.of(entry.value(), Metadata.COLLECTION_BYTES
          + (found.type == Type.STREAM ? RedisStream.FIELDS_BYTES : Long.BYTES) + (expiring ? FieldExpiries.BYTES : 0));
    }
    return found;
  }

  /** Returns the collection at the key, or a new, empty one, which is stored by {@link #save}. */
  public static RedisCollection findOrCreate(Keyspace keys, byte[] key, Type type) {
    RedisCollection found = find(keys, key, type);
    return found != null ? found : createEmpty(keys, key, type);
  }

  /** Returns an empty collection of pieces for a string that was stored whole. */
  static RedisCollection createPieces(Keyspace keys, byte[] key, long length) {
    var pieces = new RedisCollection(keys, key, Type.STRING, keys.view.elementVersion(), 0);
    pieces.size = length;
    return pieces;
  }

  /** Returns a new, empty collection that replaces the current value of the key. */
  public static RedisCollection create(Keyspace keys, byte[] key, Type type) {
    keys.remove(key);
    return createEmpty(keys, key, type);
  }

  private static RedisCollection createEmpty(Keyspace keys, byte[] key, Type type) {
    var created = new RedisCollection(keys, key, type, keys.view.elementVersion(), 0);
    if (type == Type.HASH) created.inline = InlineElements.create(type);
    return created;
  }

  /** Encodes the position of a list's item, so that positions sort as bytes. */
  public static byte[] listElement(long position) {
    return ByteBuffer.allocate(Long.BYTES).putLong(position ^ Long.MIN_VALUE).array();
  }

  /** Decodes {@link #listElement}. */
  public static long listPosition(byte[] element) {
    return ByteBuffer.wrap(element).getLong() ^ Long.MIN_VALUE;
  }

  /** Returns true if the elements are stored in the metadata record, see {@link InlineElements}. */
  public boolean isInline() {
    return inline != null;
  }

  /**
   * Stores the elements of an inline hash as records of their own.
   *
   * @param next the element for which the hash has no room
   */
  private void moveToRecords(InlineElements elements, byte kind, byte[] next) {
    version = keys.view.elementVersion();
    // An error does not undo earlier writes, so find keys that are too long before the first one.
    elementKey(kind, next);
    for (byte[] element : named) elementKey(kind, element);
    try (ElementIterator iterator = elements.iterator()) {
      while (iterator.next()) elementKey(kind, iterator.element());
    }
    inline = null;
    prefetched = new HashMap<>();
    prefetchedKind = kind;
    for (byte[] element : named) prefetched.put(new ByteString(element), ABSENT);
    try (ElementIterator iterator = elements.iterator()) {
      while (iterator.next()) put(kind, iterator.element(), iterator.value(), iterator.expiryMillis());
    }
  }

  /** Sets the name of the keyspace event, if it differs from the command's name. */
  void eventName(String name) {
    keys.changes.events.add(keys.database(), key, name);
  }

  /** Writes the metadata record. An empty collection is deleted instead, unless it is a stream. */
  public void save() {
    boolean counted = expiries == null || expiries.removeExpired();
    keys.changes.addExpiredFields(expiredInline);
    expiredInline = 0;
    if (!counted && hasRankIndex()) {
      rankIndex().drop();
      partitionsTimestamp = 0;
    }
    if (size == 0 && type != Type.STREAM) {
      if (hasRankIndex()) rankIndex().drop();
      keys.deleteEmptied(key);
      return;
    }
    if (inline != null) {
      keys.put(key, inline.record(expiryMillis),
          inline.expires() ? earliest(expiryMillis, inline.lastExpiryMillis()) : expiryMillis);
      return;
    }
    // many deleted records between few elements: rewriting is cheaper than skipping them with every iteration
    boolean scattered = rankedKind() != 0 && size <= MAX_REWRITTEN_ELEMENTS
        && bounds.deleted() >= MIN_SKIPPED + SKIPPED_PER_ELEMENT * size;
    if (!scattered || !rewrite()) {
      if (hasRankIndex()) rankIndex().update();
      else if (size >= RankIndex.MIN_ELEMENTS && rankedKind() != 0 && counted) rankIndex().build();
      if (bounds.isOutdated()) updateBounds();
    }
    keys.put(key, record(), expiries == null ? expiryMillis : earliest(expiryMillis, expiries.lastMillis(size)));
  }

  /** @param keyMillis 0 = the key does not expire */
  private static long earliest(long keyMillis, long fieldsMillis) {
    if (keyMillis != 0) return Math.min(keyMillis, fieldsMillis);
    return fieldsMillis == Long.MAX_VALUE ? 0 : fieldsMillis;
  }

  /** Changes the expiry of the key and saves. */
  void expire(long millis) {
    expiryMillis = millis;
    save();
  }

  /** Returns true if the rank index still counts fields that have expired. */
  boolean countsExpiredFields() {
    return expiries != null && expiries.expired() > 0;
  }

  /** Subtracts a field that has expired from the counts of the rank index. */
  void countExpired(byte[] field) {
    if (hasRankIndex()) rankIndex().addChange(field, -1);
  }

  /** Encodes the metadata record. */
  byte[] record() {
    FieldExpiries expiring = expiries == null || expiries.isEmpty() ? null : expiries;
    boolean divides = rankedKind() != 0 && (hasRankIndex() || bounds.byteSize() > 0 || expiring != null);
    var record = ByteBuffer.allocate(Metadata.COLLECTION_BYTES
        + (type == Type.LIST || divides ? Long.BYTES : streamFields.length)
        + (expiring == null ? 0 : FieldExpiries.BYTES) + bounds.byteSize());
    record.put(type == Type.STRING
        ? Metadata.PIECES_VERSION
        : expiring == null ? Metadata.FORMAT_VERSION : Metadata.EXPIRING_VERSION);
    record.put(type.code).putLong(version).putLong(expiring == null ? size : size + expiring.expired());
    if (type == Type.LIST) record.putLong(head);
    else if (divides) record.putLong(partitionsTimestamp);
    else record.put(streamFields);
    if (expiring != null) expiring.writeTo(record, expiryMillis);
    bounds.writeTo(record);
    return record.array();
  }

  /**
   * Returns the kind of records that have {@link ElementBounds}; 0 = none, because the position gives a list's ends and
   * the length a string's.
   */
  private byte boundedKind() {
    return type == Type.STREAM ? STREAM_ENTRY : rankedKind();
  }

  ElementBounds bounds() {
    return bounds;
  }

  private void updateBounds() {
    bounds.set(endElement(Direction.FORWARD), endElement(Direction.REVERSE));
  }

  private byte @Nullable [] endElement(Direction direction) {
    try (ElementIterator iterator = iterator(boundedKind(), KeyRange.ALL, direction)) {
      return iterator.next() ? iterator.element() : null;
    }
  }

  /**
   * Rewrites the elements under a new element version, so that iterators no longer have to skip the deleted records
   * between them. The cost is small compared to that of the deletes before it.
   *
   * @return false if nothing was rewritten, because the collection is too large or was created in this transaction
   */
  private boolean rewrite() {
    var records = new java.util.ArrayList<ElementRecord>();
    long bytes = 0;
    if (version == keys.view.elementVersion()) return false;
    for (byte kind : recordKinds()) {
      if (kind == RANK_PARTITION) continue;
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next() && bytes <= MAX_REWRITTEN_BYTES) {
          records.add(ElementRecord.of(kind, iterator));
          bytes += iterator.element().length + iterator.valueLength();
        }
      }
    }
    // also if the collection is too large, so that the next save does not read it all again
    bounds.resetDeleted();
    if (bytes > MAX_REWRITTEN_BYTES) return false;
    long elements = size;
    FieldExpiries kept = expiries;
    clear();
    size = elements;
    expiries = kept;
    version = keys.view.elementVersion();
    bounds = new ElementBounds();
    rankIndex = null;
    for (ElementRecord record : records) record.writeTo(this);
    return true;
  }

  /** Returns the kind of records whose order determines ranks; 0 = the type has no rank index. */
  private byte rankedKind() {
    return switch (type) {
      case HASH -> HASH_FIELD;
      case SET -> SET_MEMBER;
      case ZSET -> ZSET_SCORE;
      case STRING, LIST, STREAM -> 0;
    };
  }

  boolean hasRankIndex() {
    return partitionsTimestamp != 0;
  }

  private RankIndex rankIndex() {
    if (rankIndex == null) rankIndex = new RankIndex(this, rankedKind(), keys);
    return rankIndex;
  }

  /** See {@link ElementLimit#expect}. */
  public void expectElements(long elements) {
    keys.limit.expect(elements);
  }

  /** Returns an iterator over a hash, set or sorted set in rank order. */
  public RankIterator rankIterator() {
    expectElements(size);
    return new RankIterator(this, rankedKind());
  }

  /** Returns the number of elements that sort before this one, which need not exist. */
  long rank(byte[] element) {
    return RankIndex.rank(this, rankedKind(), element);
  }

  /**
   * Reads all elements that a command names with one request, for the following calls of {@link #get}. In a cluster
   * this saves a network round trip for each element.
   *
   * @param from index of the first argument that is an element of this kind; every {@code step}-th argument after it is
   *     one too
   */
  public void prefetch(byte kind, byte[][] args, int from, int step) {
    if (from + step >= args.length) return;
    if (inline != null) {
      named = new java.util.ArrayList<>();
      for (int i = from; i < args.length; i += step) named.add(args[i]);
      return;
    }
    var found = new HashMap<ByteString, byte[]>();
    var encoded = new java.util.ArrayList<byte[]>();
    for (int i = from; i < args.length; i += step) encoded.add(elementKey(kind, args[i]));
    List<byte @Nullable []> values = size == 0 ? List.of() : keys.view.reader.multiGet(Keyspace.REDIS, encoded);
    for (int i = from, n = 0; i < args.length; i += step, n++) {
      found.put(new ByteString(args[i]), n < values.size() && values.get(n) instanceof byte[] value ? value : ABSENT);
    }
    prefetched = found;
    prefetchedKind = kind;
  }

  @SuppressWarnings("ReferenceEquality") // a present value may be empty, too
  public byte @Nullable [] get(byte kind, byte[] element) {
    if (inline != null) return inline.get(element);
    if (prefetched != null && kind == prefetchedKind) {
      byte[] known = prefetched.get(new ByteString(element));
      if (known != null) return known == ABSENT ? null : known;
    }
    return size == 0 && type != Type.STREAM ? null : keys.view.reader.get(Keyspace.REDIS, elementKey(kind, element));
  }

  public void put(byte kind, byte[] element, byte[] value) {
    put(kind, element, value, 0);
  }

  /**
   * Writes an element.
   *
   * @param elementExpiryMillis when it expires, in milliseconds of the store's time; 0 = never. Only hash fields and
   *     records of {@link StreamProducers} can
   */
  public void put(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    if (inline != null) {
      if (inline.put(element, value, elementExpiryMillis)) return;
      moveToRecords(inline, kind, element);
    }
    if (kind == HASH_FIELD) replaceExpiry(element, elementExpiryMillis);
    if (prefetched != null && kind == prefetchedKind) prefetched.put(new ByteString(element), value);
    if (kind == boundedKind()) bounds.include(element);
    putRecord(kind, element, value, elementExpiryMillis);
  }

  /** Returns all elements of a kind. */
  List<byte[]> elementsOf(byte kind) {
    var found = new java.util.ArrayList<byte[]>();
    try (var iterator = iterator(kind)) {
      while (iterator.next()) found.add(iterator.element());
    }
    return found;
  }

  void putRecord(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    beforeWrite();
    keys.write(elementKey(kind, element), value, elementExpiryMillis);
  }

  void deleteRecord(byte kind, byte[] element) {
    beforeWrite();
    keys.write(elementKey(kind, element), null, 0);
  }

  /**
   * In a {@link SteppedTransaction}, copies all records to its element version, where clients do not see the steps.
   * Open iterators go on with the old records.
   */
  private void beforeWrite() {
    if (!keys.view.isStepped() || version == keys.view.elementVersion()) return;
    var old = new RedisCollection(keys, key, type, version, expiryMillis);
    version = keys.view.elementVersion();
    byte[] kinds = recordKinds();
    for (byte kind : kinds) {
      try (ElementIterator iterator = old.iterator(kind)) {
        while (iterator.next()) putRecord(kind, iterator.element(), iterator.value(), iterator.expiryMillis());
      }
    }
    old.addOrphans(kinds);
    Entry entry = keys.view.reader.getEntry(Keyspace.REDIS, keys.metadataKey(key));
    if (entry == null) return; // the last field has expired meanwhile
    byte[] record = ByteBuffer.wrap(entry.value().clone()).putLong(Metadata.ELEMENT_VERSION_OFFSET, version).array();
    keys.write(entry.key(), record, entry.expiryMillis());
  }

  private void replaceExpiry(byte[] field, long millis) {
    if (expiries == null && millis == 0) return;
    if (expiries == null) expiries = new FieldExpiries(this, keys);
    long old = fieldExpiryMillis(field);
    if (old == millis) return;
    if (old != 0) expiries.remove(field, old);
    if (millis != 0) expiries.add(field, millis);
  }

  /** Returns when a hash field expires, in milliseconds of the store's time; 0 = never, or there is no such field. */
  public long fieldExpiryMillis(byte[] field) {
    if (inline != null) return inline.expiryMillis(field);
    if (expiries == null || get(HASH_FIELD, field) == null) return 0;
    Entry entry = keys.view.reader.getEntry(Keyspace.REDIS, elementKey(HASH_FIELD, field));
    return entry == null ? 0 : entry.expiryMillis();
  }

  /** Returns all fields of a small hash from its metadata record, with those that have expired. */
  public static List<byte[]> storedFields(byte[] record) {
    var fields = new ArrayList<byte[]>();
    try (ElementIterator iterator = new InlineElements(record).iterator()) {
      while (iterator.next()) fields.add(iterator.element());
    }
    return fields;
  }

  /** Returns the field of a {@link #FIELD_EXPIRY} record. */
  public static byte[] expiringField(byte[] element) {
    return Arrays.copyOfRange(element, Long.BYTES, element.length);
  }

  /** Returns the fields of the hash at this key that have expired from a time on and still have a record. */
  public static List<byte[]> expiredFields(Keyspace keys, byte[] key, long sinceMillis) {
    Entry entry = keys.entry(key);
    if (entry == null || !Metadata.hasExpiringFields(entry.value())) return List.of();
    if (Metadata.isInline(entry.value())) return of(keys, key, entry).missing(storedFields(entry.value()));
    var range = new KeyRange(ByteBuffer.allocate(Long.BYTES).putLong(sinceMillis).array(),
        ByteBuffer.allocate(Long.BYTES).putLong(keys.view.readMillis() + 1).array());
    RedisCollection hash = read(keys, key, entry);
    var fields = new ArrayList<byte[]>();
    try (ElementIterator iterator = hash.iterator(FIELD_EXPIRY, range, Direction.FORWARD)) {
      while (iterator.next()) fields.add(expiringField(iterator.element()));
    }
    return hash.missing(fields);
  }

  /** Returns those of these hash fields that do not exist: one that has expired may have been set again. */
  public List<byte[]> missing(List<byte[]> fields) {
    prefetch(HASH_FIELD, fields.toArray(byte[][]::new), 0, 1);
    return fields.stream().filter(field -> get(HASH_FIELD, field) == null).toList();
  }

  /**
   * Returns when the next field of the hash at this key expires, in milliseconds of the store's time; 0 = none does.
   */
  public static long nextFieldExpiryMillis(Keyspace keys, byte[] key) {
    Entry entry = keys.entry(key);
    if (entry == null || !Metadata.hasExpiringFields(entry.value())) return 0;
    return read(keys, key, entry).nextFieldExpiryMillis();
  }

  /** Returns when the next field of this hash expires, in milliseconds of the store's time; 0 = none does. */
  public long nextFieldExpiryMillis() {
    long next = inline != null
        ? inline.nextExpiryMillis()
        : expiries == null ? Long.MAX_VALUE : expiries.nextMillis(keys.view.readMillis());
    return next == Long.MAX_VALUE ? 0 : next;
  }

  /** Adds an element that does not exist yet. */
  public void add(byte kind, byte[] element, byte[] value) {
    add(kind, element, value, 0);
  }

  /** Adds an element that does not exist yet, with an expiry like {@link #put(byte, byte[], byte[], long)}. */
  public void add(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    put(kind, element, value, elementExpiryMillis);
    size++;
    if (hasRankIndex()) rankIndex().addChange(element, 1);
  }

  /** Deletes an element that exists. */
  public void remove(byte kind, byte[] element) {
    delete(kind, element);
    size--;
    if (hasRankIndex()) rankIndex().addChange(element, -1);
  }

  public void delete(byte kind, byte[] element) {
    if (inline != null) {
      inline.remove(element);
      return;
    }
    if (kind == HASH_FIELD) replaceExpiry(element, 0);
    if (prefetched != null && kind == prefetchedKind) prefetched.put(new ByteString(element), ABSENT);
    if (kind == boundedKind()) bounds.delete(element);
    deleteRecord(kind, element);
  }

  /** Returns an iterator over all elements of one kind: in insertion order if inline, otherwise in byte order. */
  public ElementIterator iterator(byte kind) {
    if (inline != null) return inline.iterator();
    keys.limit.expect(size);
    return iterator(kind, KeyRange.ALL, Direction.FORWARD);
  }

  /** Returns an iterator over the element records of one kind within a range. */
  public ElementIterator iterator(byte kind, KeyRange range, Direction direction) {
    KeyRange elements = kind == boundedKind() ? bounds.clip(range) : range;
    byte[] prefix = elementKey(kind, new byte[0]);
    byte[] end = elements.end();
    byte[] stop = end == null ? KeyRange.prefixEnd(prefix) : elementKey(kind, end);
    byte[] start = elementKey(kind, elements.start());
    boolean fromEnd = kind == boundedKind() && bounds.beginsAtEnd(range, direction);
    return new StoredElementIterator(keys, stop == null ? KeyRange.from(start) : new KeyRange(start, stop), direction,
        prefix, fromEnd ? bounds : null);
  }

  byte[] elementKey(byte kind, byte[] element) {
    byte[] start = RedisKey.encode(key, keys.database(), kind);
    byte[] encoded = Arrays.copyOf(start, start.length + Long.BYTES + element.length);
    ByteBuffer.wrap(encoded).putLong(start.length, version);
    System.arraycopy(element, 0, encoded, start.length + Long.BYTES, element.length);
    return keys.checkLength(encoded);
  }

  /**
   * Deletes all element records; the caller deletes or replaces the key itself.
   *
   * <p>The elements of a large collection are not deleted here. No metadata record will refer to their version any
   * more, so a range delete removes them after the commit. A collection that this transaction created is deleted record
   * by record in any case, because the next collection at this key gets the same element version.
   */
  public void clear() {
    boolean createdHere = version == keys.view.elementVersion();
    List<byte[]> records = size > MAX_SINGLE_DELETES && !createdHere
        ? null
        : elementKeys(createdHere ? Integer.MAX_VALUE : 2 * MAX_SINGLE_DELETES);
    if (records == null) {
      addOrphans(recordKinds());
    } else {
      for (byte[] encoded : records) keys.write(encoded, null, 0);
    }
    size = 0;
    partitionsTimestamp = 0;
    expiries = null;
    bounds = new ElementBounds();
  }

  private void addOrphans(byte[] kinds) {
    var ranges = new ArrayList<KeyRange>();
    for (byte kind : kinds) ranges.add(KeyRange.prefix(elementKey(kind, new byte[0])));
    keys.changes.addOrphans(ranges);
  }

  /** Returns the keys of all element records, or null if there are more than {@code limit}. */
  private @Nullable List<byte[]> elementKeys(int limit) {
    var records = new java.util.ArrayList<byte[]>();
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

  /** Copies the collection with its expiry to another key, whose value it replaces. */
  public void copyTo(int database, byte[] target) {
    int selected = keys.database();
    RedisCollection copy = emptyCopy(target);
    for (byte kind : recordKinds()) {
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next()) {
          keys.database(database);
          copy.putRecord(kind, iterator.element(), iterator.value(), iterator.expiryMillis());
          keys.database(selected);
        }
      }
    }
    keys.database(database);
    copy.save();
    keys.database(selected);
  }

  /**
   * Returns the action that writes the collection to the same key of a database, after the key was removed. Reads the
   * records now, unless they are so many that {@link #clear} leaves them until after the commit.
   */
  IntConsumer detach() {
    int from = keys.database();
    if (size > MAX_SINGLE_DELETES && version != keys.view.elementVersion()
        && (keys.view.isStepped() || size > MAX_DETACHED_ELEMENTS)) {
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
  private record ElementRecord(byte kind, byte[] element, byte[] value, long expiryMillis) {
    private static ElementRecord of(byte kind, ElementIterator iterator) {
      return new ElementRecord(kind, iterator.element(), iterator.value(), iterator.expiryMillis());
    }

    private void writeTo(RedisCollection collection) {
      collection.putRecord(kind, element, value, expiryMillis);
    }
  }

  private List<ElementRecord> records() {
    var all = new java.util.ArrayList<ElementRecord>();
    for (byte kind : recordKinds()) {
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next()) all.add(ElementRecord.of(kind, iterator));
      }
    }
    return all;
  }

  /** Returns an empty copy with a new element version, not saved yet. */
  private RedisCollection emptyCopy(byte[] target) {
    var renewed = new RedisCollection(keys, target, type, keys.view.elementVersion(), expiryMillis);
    renewed.size = size;
    renewed.head = head;
    renewed.streamFields = streamFields;
    renewed.partitionsTimestamp = partitionsTimestamp;
    renewed.expiries = expiries == null ? null : expiries.copyFor(renewed);
    return renewed;
  }

  /** Returns the size of all elements and values in bytes, without the store's overhead. */
  public long byteSize() {
    long bytes = 0;
    for (byte kind : recordKinds()) {
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next()) bytes += iterator.element().length + iterator.valueLength();
      }
    }
    return bytes;
  }

  private byte[] recordKinds() {
    byte[] kinds = switch (type) {
      case HASH -> new byte[] {HASH_FIELD};
      case SET -> new byte[] {SET_MEMBER};
      case ZSET -> new byte[] {ZSET_MEMBER, ZSET_SCORE};
      case LIST -> new byte[] {LIST_ITEM};
      case STREAM -> new byte[] {STREAM_ENTRY, STREAM_GROUP, STREAM_CONSUMER, STREAM_PENDING, STREAM_CONSUMER_PENDING,
          STREAM_PRODUCED, STREAM_PRODUCER};
      case STRING -> new byte[] {STRING_PIECE};
    };
    if (hasRankIndex()) kinds = append(kinds, RANK_PARTITION);
    return expiries == null ? kinds : append(kinds, FIELD_EXPIRY);
  }

  private static byte[] append(byte[] kinds, byte kind) {
    byte[] more = Arrays.copyOf(kinds, kinds.length + 1);
    more[kinds.length] = kind;
    return more;
  }
}
