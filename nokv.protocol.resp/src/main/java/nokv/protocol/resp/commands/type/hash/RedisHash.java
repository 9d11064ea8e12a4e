package nokv.protocol.resp.commands.type.hash;

import static nokv.protocol.resp.commands.storage.record.ElementKind.FIELD_EXPIRY;
import static nokv.protocol.resp.commands.storage.record.ElementKind.HASH_FIELD;
import static nokv.protocol.resp.commands.storage.record.ElementKind.KEPT_FIELD;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.collection.RankedCollection;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.InlineElements;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import org.jspecify.annotations.Nullable;

/**
 * A hash. A small one has its fields in the metadata record, see {@link InlineElements}; a large one keeps track of
 * those that expire, see {@link FieldExpiries}.
 */
public final class RedisHash extends RankedCollection {
  /** The elements of a small hash; null = they have records of their own. */
  private @Nullable InlineElements inline;
  /** Number of elements in the metadata record of a small hash that have expired. */
  private int expiredInline;
  /** The expiries of a large hash's fields; null = none expires. */
  private @Nullable FieldExpiries expiries;
  /** Elements of a small hash that the command names. They need no prefetch unless {@link #moveToRecords} runs. */
  private List<byte[]> named = List.of();

  private RedisHash(Keyspace keys, byte[] key) {
    super(keys, key, Type.HASH);
  }

  /** The size of a large hash includes fields that have expired, until {@link #subtractExpired}. */
  RedisHash(Keyspace keys, byte[] key, Entry entry) {
    super(keys, key, Type.HASH, entry);
    byte[] record = entry.value();
    boolean expiring = Metadata.hasExpiringFields(record);
    if (Metadata.isInline(record)) {
      var all = new InlineElements(record);
      inline = expiring ? InlineElements.of(record, keys.expiredUntilMillis()) : all;
      size = inline.size();
      expiredInline = all.size() - inline.size();
    } else if (expiring) {
      expiries = FieldExpiries.read(this, keys, ByteBuffer.wrap(record).position(Metadata.FIELD_EXPIRIES_OFFSET));
    }
  }

  /**
   * Returns the hash at the key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable RedisHash find(Keyspace keys, byte[] key) {
    Entry entry = entry(keys, key, Type.HASH);
    if (entry == null) return null;
    if (Metadata.hasExpiringFields(entry.value()) && !keys.view.hasSnapshot()) {
      keys.view.pinSnapshot(); // its timestamp decides which fields have expired
      return find(keys, key);
    }
    var found = new RedisHash(keys, key, entry);
    found.subtractExpired();
    return found.size == 0 ? null : found;
  }

  /** Returns the hash at the key, or a new, empty one, which is stored by {@link #save}. */
  public static RedisHash findOrCreate(Keyspace keys, byte[] key) {
    RedisHash found = find(keys, key);
    if (found != null) return found;
    var created = new RedisHash(keys, key);
    created.inline = InlineElements.create(Type.HASH);
    return created;
  }

  /** Returns the hash that a metadata record describes. */
  public static RedisHash of(Keyspace keys, byte[] key, Entry entry) {
    var found = new RedisHash(keys, key, entry);
    found.subtractExpired();
    return found;
  }

  @Override
  protected void subtractExpired() {
    if (expiries != null) size -= expiries.countExpired(Long.MAX_VALUE);
  }

  @Override
  public boolean isInline() {
    return inline != null;
  }

  @Override
  protected byte boundedKind() {
    return HASH_FIELD;
  }

  @Override
  protected byte[] recordKinds() {
    if (expiries == null) return super.recordKinds();
    byte[] kinds = append(super.recordKinds(), FIELD_EXPIRY);
    return keys.showsExpired() ? append(kinds, KEPT_FIELD) : kinds;
  }

  /** Returns the copies of the fields that expire; null = there are none, or this view does not use them. */
  @Nullable
  KeptFields kept() {
    return expiries != null && keys.showsExpired() ? new KeptFields(this, expiries) : null;
  }

  @Override
  protected RedisCollection copyFields(byte[] target) {
    var copy = new RedisHash(keys, target);
    copy.indexForm = indexForm;
    copy.expiries = expiries == null ? null : expiries.copyFor(copy);
    return copy;
  }

  @Override
  protected byte[] record() {
    if (inline != null) return inline.record(expiryMillis);
    if (expiries == null || expiries.isEmpty()) return super.record();
    ByteBuffer record = beginRecord(Metadata.EXPIRING_VERSION, size + expiries.expired(),
        Long.BYTES + Metadata.FIELD_EXPIRIES_BYTES + bounds.byteSize());
    expiries.writeTo(record.putLong(indexForm), expiryMillis);
    bounds.writeTo(record);
    return record.array();
  }

  @Override
  public void save() {
    boolean counted = expiries == null || expiries.removeExpired();
    keys.changes.addExpiredFields(expiredInline);
    expiredInline = 0;
    save(counted);
  }

  /** A hash ends with its last field. */
  @Override
  protected long entryExpiryMillis() {
    long lastField = inline != null && inline.expires()
        ? inline.lastExpiryMillis()
        : expiries == null ? Long.MAX_VALUE : expiries.lastMillis(size);
    if (expiryMillis != 0) return Math.min(expiryMillis, lastField);
    return lastField == Long.MAX_VALUE ? 0 : lastField;
  }

  @Override
  public void clear() {
    super.clear();
    expiries = null;
  }

  @Override
  protected boolean countsExpiredFields() {
    return expiries != null && (expiries.expired() > 0 || expiries.isDueInStore());
  }

  @Override
  protected boolean hasExpiringElements() {
    return expiries != null;
  }

  // ---- fields

  @Override
  public void prefetch(byte kind, List<byte[]> elements) {
    if (inline != null) named = elements;
    else super.prefetch(kind, elements);
    if (kept() instanceof KeptFields kept) kept.prefetch(elements);
  }

  @Override
  public byte @Nullable [] get(byte kind, byte[] element) {
    if (inline != null) return inline.get(element);
    byte[] value = super.get(kind, element);
    if (value != null || kind != HASH_FIELD) return value;
    return findKept(element) instanceof KeptFields.Field field ? field.value() : null;
  }

  private KeptFields.@Nullable Field findKept(byte[] field) {
    return kept() instanceof KeptFields kept ? kept.find(field) : null;
  }

  @Override
  public void put(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    if (kind == HASH_FIELD && keys.checksRenewals()) noteRenewal(element, elementExpiryMillis);
    if (inline != null) {
      if (inline.put(element, value, elementExpiryMillis)) return;
      moveToRecords(inline, element);
    }
    if (kind == HASH_FIELD) {
      replaceExpiry(element, elementExpiryMillis);
      if (elementExpiryMillis != 0 && kept() instanceof KeptFields kept) kept.put(element, value, elementExpiryMillis);
    }
    super.put(kind, element, value, elementExpiryMillis);
  }

  private void noteRenewal(byte[] field, long millis) {
    long old = inline != null && !inline.expires() ? 0 : fieldExpiryMillis(field);
    if (old == 0 && millis == 0) return;
    byte[] hash = keys.metadataKey(key);
    byte[] name = ByteBuffer.allocate(hash.length + 1 + field.length).put(hash).put(HASH_FIELD).put(field).array();
    keys.renewals.onRead(name, old);
    keys.renewals.onWrite(name, millis);
  }

  /**
   * Stores the fields of a small hash as records of their own.
   *
   * @param next the field for which the hash has no room
   */
  private void moveToRecords(InlineElements elements, byte[] next) {
    version = keys.view.elementVersion();
    // An error does not undo earlier writes, so find keys that are too long before the first one.
    elementKey(HASH_FIELD, next);
    for (byte[] element : named) elementKey(HASH_FIELD, element);
    try (ElementIterator iterator = elements.iterator()) {
      while (iterator.next()) elementKey(HASH_FIELD, iterator.element());
    }
    inline = null;
    setAbsent(HASH_FIELD, named);
    try (ElementIterator iterator = elements.iterator()) {
      while (iterator.next()) put(HASH_FIELD, iterator.element(), iterator.value(), iterator.expiryMillis());
    }
  }

  @Override
  public void delete(byte kind, byte[] element) {
    if (inline != null) {
      inline.remove(element);
      return;
    }
    if (kind == HASH_FIELD) replaceExpiry(element, 0);
    super.delete(kind, element);
  }

  @Override
  public ElementIterator iterator(byte kind) {
    return inline != null ? inline.iterator() : super.iterator(kind);
  }

  @Override
  public ElementIterator iterator(byte kind, KeyRange range, Direction direction) {
    ElementIterator stored = super.iterator(kind, range, direction);
    return kind == HASH_FIELD && kept() instanceof KeptFields kept ? kept.mergeWith(stored, range, direction) : stored;
  }

  /**
   * Returns the number of fields that {@link #iterator} has. In a primary's view, the size can include more: those that
   * a client has written, and that have expired.
   */
  long countFields() {
    return kept() != null && countsExpiredFields() ? count(KeyRange.ALL, Long.MAX_VALUE) : size;
  }

  // ---- expiry of fields

  /** Returns true if a metadata record is that of a large hash which still counts expired fields at this time. */
  public static boolean countsExpiredFields(byte[] record, long nowMillis) {
    return !Metadata.isInline(record) && Metadata.hasExpiringFields(record)
        && Metadata.nextFieldExpiryMillis(record) <= nowMillis;
  }

  /** Removes some expired fields of the hash at a key, if it has any, without counting the others. */
  public static void removeExpiredFields(Keyspace keys, byte[] key) {
    Entry entry = keys.entry(key);
    if (entry == null || !countsExpiredFields(entry.value(), keys.expiredUntilMillis())) return;
    var hash = new RedisHash(keys, key, entry);
    hash.size -= Objects.requireNonNull(hash.expiries).countExpired(FieldExpiries.MAX_REMOVED);
    hash.save();
  }

  private void replaceExpiry(byte[] field, long millis) {
    if (expiries == null && millis == 0) return;
    if (expiries == null) expiries = new FieldExpiries(this, keys);
    long old = fieldExpiryMillis(field);
    if (old == millis) return;
    if (old != 0) expiries.remove(field, old);
    if (millis == 0) {
      if (kept() instanceof KeptFields kept) kept.delete(field);
    } else if (keys.showsExpired() && millis <= keys.view.now() && expiries.contains(field, millis)) {
      // A file is imported again: the hash still counts the field that has ended after the earlier import.
      size--;
      countChange(field, -1);
    } else {
      expiries.add(field, millis);
    }
  }

  /** Deletes the fields of a hash that have expired at this time of the store, for a primary that does not. */
  public static void deleteExpiredFields(Keyspace keys, byte[] key, Entry entry, long millis) {
    long next = Metadata.nextFieldExpiryMillis(entry.value());
    if (next == 0 || next > millis) return;
    var hash = of(keys, key, entry);
    List<byte[]> fields = hash.expiries == null ? storedFields(entry.value()) : hash.expiries.fieldsBetween(0, millis);
    hash.prefetch(HASH_FIELD, fields);
    for (byte[] field : fields) {
      long expiry = hash.fieldExpiryMillis(field);
      if (expiry != 0 && expiry <= millis) hash.remove(HASH_FIELD, field);
    }
    hash.save();
  }

  /** Returns when a hash field expires, in milliseconds of the store's time; 0 = never, or there is no such field. */
  public long fieldExpiryMillis(byte[] field) {
    if (inline != null) return inline.expiryMillis(field);
    if (expiries == null) return 0;
    long millis = elementExpiryMillis(HASH_FIELD, field);
    if (millis != 0 || !keys.showsExpired() || super.get(HASH_FIELD, field) != null) return millis;
    return findKept(field) instanceof KeptFields.Field kept ? kept.expiryMillis() : 0;
  }

  /** Returns all fields of a small hash from its metadata record, with those that have expired. */
  public static List<byte[]> storedFields(byte[] record) {
    var fields = new ArrayList<byte[]>();
    try (ElementIterator iterator = new InlineElements(record).iterator()) {
      while (iterator.next()) fields.add(iterator.element());
    }
    return fields;
  }

  /** Returns the fields of the hash at this key that have expired from a time on and still have a record. */
  public static List<byte[]> expiredFields(Keyspace keys, byte[] key, long sinceMillis) {
    Entry entry = keys.entry(key);
    if (entry == null || !Metadata.hasExpiringFields(entry.value())) return List.of();
    if (Metadata.isInline(entry.value())) return of(keys, key, entry).missing(storedFields(entry.value()));
    var hash = new RedisHash(keys, key, entry);
    List<byte[]> fields = Objects.requireNonNull(hash.expiries).fieldsBetween(sinceMillis, keys.expiredUntilMillis());
    return hash.missing(fields);
  }

  /** Returns those of these hash fields that do not exist: one that has expired may have been set again. */
  public List<byte[]> missing(List<byte[]> fields) {
    prefetch(HASH_FIELD, fields);
    return fields.stream().filter(field -> get(HASH_FIELD, field) == null).toList();
  }

  /**
   * Returns when the next field of the hash at this key expires, in milliseconds of the store's time; 0 = none does.
   */
  public static long nextFieldExpiryMillis(Keyspace keys, byte[] key) {
    Entry entry = keys.entry(key);
    if (entry == null || !Metadata.hasExpiringFields(entry.value())) return 0;
    return new RedisHash(keys, key, entry).nextFieldExpiryMillis();
  }

  /** Returns when the next field of this hash expires, in milliseconds of the store's time; 0 = none does. */
  public long nextFieldExpiryMillis() {
    long next = inline != null
        ? inline.nextExpiryMillis()
        : expiries == null ? Long.MAX_VALUE : expiries.nextMillis(keys.expiredUntilMillis());
    return next == Long.MAX_VALUE ? 0 : next;
  }
}
