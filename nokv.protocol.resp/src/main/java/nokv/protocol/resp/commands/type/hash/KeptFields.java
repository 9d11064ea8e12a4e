package nokv.protocol.resp.commands.type.hash;

import static nokv.protocol.resp.commands.storage.record.ElementKind.HASH_FIELD;
import static nokv.protocol.resp.commands.storage.record.ElementKind.KEPT_FIELD;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.data.WrittenRecords;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.type.ChangedKey;
import nokv.protocol.resp.commands.type.ChangedKey.ElementChange;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/*
 * How a replica keeps the fields of a large hash
 *
 * The store hides the record of a field when its expiry has passed, but a late command of the primary may still use the
 * field. So the primary's commands write each field with an expiry a second time, in a record that does not expire, and
 * read that record when the first is gone. They never remove a field because of the time: its record of `FieldExpiries`
 * stays, and the size counts it, until the primary deletes it.
 *
 * Clients read the first record only. So the end of a replication converts nothing: the garbage collector deletes the
 * copies.
 *
 * Only the primary's commands maintain the copies. So one counts only while `FieldExpiries` has its field and expiry.
 */

/**
 * The copies of one hash's fields, for a keyspace that shows expired keys. An instance lives for one command call.
 * <pre>
 *  0        8
 *  +--------+-------+
 *  | expiry | value |
 *  +--------+-------+
 * </pre>
 */
record KeptFields(RedisHash hash, FieldExpiries expiries) {
  /** A field's value, and its expiry in milliseconds of the store's time. */
  record Field(byte[] value, long expiryMillis) {}

  void put(byte[] field, byte[] value, long expiryMillis) {
    hash.putRecord(KEPT_FIELD, field,
        ByteBuffer.allocate(Long.BYTES + value.length).putLong(expiryMillis).put(value).array(), 0);
  }

  void delete(byte[] field) {
    hash.deleteRecord(KEPT_FIELD, field);
  }

  /** Reads the copies of several fields with one request. */
  void prefetch(List<byte[]> fields) {
    if (fields.size() > 1) hash.keys.prefetch(fields.stream().map(each -> hash.elementKey(KEPT_FIELD, each)).toList());
  }

  /** Returns a field, or null if the primary has deleted it or has given it no expiry. */
  @Nullable
  Field find(byte[] field) {
    return hash.get(KEPT_FIELD, field) instanceof byte[] record ? decode(field, record) : null;
  }

  private @Nullable Field decode(byte[] field, byte[] record) {
    long expiryMillis = ByteBuffer.wrap(record).getLong();
    return expiries.contains(field, expiryMillis)
        ? new Field(Arrays.copyOfRange(record, Long.BYTES, record.length), expiryMillis)
        : null;
  }

  /**
   * Completes the written fields of a change from their copies. What was read from the store lacks the values of hidden
   * fields, and has only the abbreviation of a long one that was deleted.
   *
   * @param after the hash after the change
   */
  static void complete(ChangedKey change, RedisHash after) {
    List<ElementChange> copies = change.elements(KEPT_FIELD);
    if (copies.isEmpty()) return;
    var fields = new LinkedHashMap<ByteString, ElementChange>();
    for (ElementChange each : change.elements(HASH_FIELD)) {
      fields.put(new ByteString(after.stored(HASH_FIELD, each.element())), each);
    }
    for (ElementChange copy : copies) {
      var name = new ByteString(after.stored(HASH_FIELD, copy.element()));
      ElementChange known = fields.get(name);
      if (known != null && known.write().value != null) continue;
      if (copy.write().value instanceof byte[] record && after.kept() instanceof KeptFields kept
          && kept.decode(copy.element(), record) instanceof Field field) {
        WrittenRecords.Write write = copy.write().withValue(field.value);
        write.expiryMillis = field.expiryMillis;
        fields.put(name, new ElementChange(HASH_FIELD, copy.version(), copy.element(), write));
      } else if (known != null && known.element().length < copy.element().length) {
        fields.put(name, new ElementChange(HASH_FIELD, copy.version(), copy.element(), known.write()));
      }
    }
    change.elements().removeIf(each -> each.kind() == HASH_FIELD);
    change.elements().addAll(fields.values());
  }

  /** Adds the fields that the store hides to an iterator over those of a range, and takes ownership of it. */
  ElementIterator mergeWith(ElementIterator shown, KeyRange range, Direction direction) {
    try {
      return new MergingIterator(shown, hash.iterator(KEPT_FIELD, range, direction), direction);
    } catch (RuntimeException e) {
      shown.close();
      throw e;
    }
  }

  private final class MergingIterator implements ElementIterator {
    private final ElementIterator shown;
    private final ElementIterator copies;
    private final int sign;
    private boolean hasShown = true;
    private boolean hasCopy = true;
    /** Which iterator is at the current field: negative = {@link #shown}, positive = {@link #copies}, 0 = both. */
    private int order;
    /** The current field, if the store hides it. */
    private @Nullable Field hidden;

    MergingIterator(ElementIterator shown, ElementIterator copies, Direction direction) {
      this.shown = shown;
      this.copies = copies;
      this.sign = direction == Direction.FORWARD ? 1 : -1;
    }

    @Override
    public boolean next() {
      do {
        if (order <= 0) hasShown = hasShown && shown.next();
        if (order >= 0) hasCopy = hasCopy && copies.next();
        if (!hasShown && !hasCopy) return false;
        order = !hasCopy ? -1 : !hasShown ? 1 : sign * Arrays.compareUnsigned(position(shown), position(copies));
        hidden = order > 0 ? decode(copies.element(), copies.value()) : null;
      } while (order > 0 && hidden == null);
      return true;
    }

    private byte[] position(ElementIterator iterator) {
      return hash.stored(HASH_FIELD, iterator.element());
    }

    @Override
    public byte[] element() {
      return (order > 0 ? copies : shown).element();
    }

    @Override
    public byte[] value() {
      return hidden == null ? shown.value() : hidden.value;
    }

    @Override
    public long valueLength() {
      return hidden == null ? shown.valueLength() : hidden.value.length;
    }

    @Override
    public long expiryMillis() {
      return hidden == null ? shown.expiryMillis() : hidden.expiryMillis;
    }

    @Override
    public void close() {
      try (shown) {
        copies.close();
      }
    }
  }
}
