package nokv.protocol.resp.commands.type.hash;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.RedisKey;

/*
 * How the fields of a large hash expire
 *
 * The record of a field has the field's expiry, so the store hides it in time, like a key. But the store does not
 * count: the size in the metadata record includes fields that have expired since. So each field with an expiry has a
 * second record, whose element is the expiry (8 bytes, big-endian) and the field. These records are ordered by expiry,
 * and do not expire themselves: those at the start, up to now, are the fields to subtract.
 *
 * Every change of the hash removes such records, up to MAX_REMOVED at a time, and subtracts them from the size.
 * `GarbageCollector` does so for hashes that are not written. So a reader rarely has to count any, and never before
 * `nextMillis`.
 *
 * A hash disappears with its last field, because its metadata record expires when all fields have.
 *
 * On a replica, only the primary ends a field, see `KeptFields`.
 */

/**
 * The expiries of the fields of one hash with records of their own. In the metadata record:
 * <pre>
 *  0            8         16             24
 *  +------------+---------+--------------+
 *  | key expiry | records | next expiry  |
 *  +------------+---------+--------------+
 * </pre>
 * {@code key expiry} is that of the key itself, 0 = none. {@code records} is the number of fields that have an expiry,
 * with those that have expired and are still counted. An instance lives for one command call.
 */
final class FieldExpiries {
  /** Few enough to be changed in place, see {@code StagingTransaction}. */
  static final int MAX_REMOVED = 2048;
  private static final byte[] NOTHING = {};

  private final RedisHash hash;
  private final Keyspace keys;
  private long records;
  private long nextMillis = Long.MAX_VALUE;
  /** Fields that have expired and are still counted in the stored size. */
  private long expired;

  FieldExpiries(RedisHash hash, Keyspace keys) {
    this.hash = hash;
    this.keys = keys;
  }

  /** @param record the metadata record, positioned at the key expiry */
  static FieldExpiries read(RedisHash hash, Keyspace keys, ByteBuffer record) {
    var found = new FieldExpiries(hash, keys);
    found.records = record.getLong(record.position() + Long.BYTES);
    found.nextMillis = record.getLong(record.position() + 2 * Long.BYTES);
    return found;
  }

  void writeTo(ByteBuffer record, long keyExpiryMillis) {
    record.putLong(keyExpiryMillis).putLong(records).putLong(nextMillis);
  }

  FieldExpiries copyFor(RedisHash copy) {
    var copied = new FieldExpiries(copy, keys);
    copied.records = records;
    copied.nextMillis = nextMillis;
    copied.expired = expired;
    return copied;
  }

  /** Returns true if no field has an expiry any more. */
  boolean isEmpty() {
    return records == 0;
  }

  /** Returns true if fields may have expired that the stored size includes. */
  boolean isDue() {
    return nextMillis <= keys.expiredUntilMillis();
  }

  /** Like {@link #isDue}, but by the store's time in any view. */
  boolean isDueInStore() {
    return nextMillis <= keys.view.readMillis();
  }

  /** Returns the number of fields that have expired and are still counted in the stored size. */
  long expired() {
    return expired;
  }

  /** Counts the fields that have expired since the last change, up to a limit. */
  long countExpired(long limit) {
    if (!isDue()) return 0;
    try (ElementIterator iterator = hash.iterator(ElementKind.FIELD_EXPIRY,
        new KeyRange(element(nextMillis, NOTHING), element(keys.expiredUntilMillis() + 1, NOTHING)),
        Direction.FORWARD)) {
      while (expired < limit && iterator.next()) expired++;
    }
    return expired;
  }

  /** Returns when the next field expires after this time; {@link Long#MAX_VALUE} = none does. */
  long nextMillis(long now) {
    if (nextMillis > now) return nextMillis;
    try (ElementIterator iterator = hash.iterator(ElementKind.FIELD_EXPIRY,
        KeyRange.from(element(now + 1, NOTHING)), Direction.FORWARD)) {
      return iterator.next() ? expiryMillis(iterator.element()) : Long.MAX_VALUE;
    }
  }

  boolean contains(byte[] field, long expiryMillis) {
    return hash.get(ElementKind.FIELD_EXPIRY, element(expiryMillis, field)) != null;
  }

  /** Returns the fields that are counted with an expiry between two times, inclusive. */
  List<byte[]> fieldsBetween(long fromMillis, long toMillis) {
    var fields = new ArrayList<byte[]>();
    long from = Math.max(fromMillis, nextMillis);
    if (from > toMillis) return fields;
    try (ElementIterator iterator = hash.iterator(ElementKind.FIELD_EXPIRY,
        new KeyRange(element(from, NOTHING), element(toMillis + 1, NOTHING)), Direction.FORWARD)) {
      while (iterator.next()) fields.add(RedisKey.expiringField(iterator.element()));
    }
    return fields;
  }

  void add(byte[] field, long expiryMillis) {
    hash.putRecord(ElementKind.FIELD_EXPIRY, element(expiryMillis, field), NOTHING, 0);
    records++;
    nextMillis = Math.min(nextMillis, expiryMillis);
  }

  void remove(byte[] field, long expiryMillis) {
    hash.deleteRecord(ElementKind.FIELD_EXPIRY, element(expiryMillis, field));
    records--;
  }

  private static byte[] element(long expiryMillis, byte[] field) {
    return ByteBuffer.allocate(Long.BYTES + field.length).putLong(expiryMillis).put(field).array();
  }

  private static long expiryMillis(byte[] element) {
    return ByteBuffer.wrap(element).getLong();
  }

  /**
   * Removes records of expired fields, and finds out when the next field expires.
   *
   * @return false if some are left
   */
  boolean removeExpired() {
    var removed = new ArrayList<byte[]>();
    long now = keys.expiredUntilMillis();
    // Earlier records are deleted, and a scan would pass their tombstones.
    KeyRange left = KeyRange.from(element(nextMillis, NOTHING));
    nextMillis = Long.MAX_VALUE;
    try (ElementIterator iterator = hash.iterator(ElementKind.FIELD_EXPIRY, left, Direction.FORWARD)) {
      while (nextMillis == Long.MAX_VALUE && iterator.next()) {
        byte[] element = iterator.element();
        if (expiryMillis(element) > now || removed.size() == MAX_REMOVED) nextMillis = expiryMillis(element);
        else removed.add(element);
      }
    }
    for (byte[] element : removed) {
      hash.deleteRecord(ElementKind.FIELD_EXPIRY, element);
      hash.countChange(RedisKey.expiringField(element), -1);
    }
    keys.changes.addExpiredFields(removed.size());
    hash.bounds.countDeleted(removed.size());
    records -= removed.size();
    expired -= removed.size();
    return nextMillis > now;
  }

  /**
   * Returns when the hash has lost its last field.
   *
   * @param size number of fields
   * @return {@link Long#MAX_VALUE} if a field has no expiry
   */
  long lastMillis(long size) {
    if (records - expired < size) return Long.MAX_VALUE;
    try (ElementIterator iterator = hash.iterator(ElementKind.FIELD_EXPIRY, KeyRange.ALL, Direction.REVERSE)) {
      return iterator.next() ? expiryMillis(iterator.element()) : Long.MAX_VALUE;
    }
  }
}
