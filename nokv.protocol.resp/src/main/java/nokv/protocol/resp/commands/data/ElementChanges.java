package nokv.protocol.resp.commands.data;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Transaction;
import org.jspecify.annotations.Nullable;

/** The writes of a {@link StagingTransaction} to the elements of one collection. Not thread-safe. */
final class ElementChanges {
  /** Fewer writes stay in the commit: their bytes are in large values, which staging cannot divide. */
  private static final int MIN_STAGED_WRITES = 256;
  /** Staging copies the whole collection, so it has to be small enough in relation to the change. */
  private static final int MAX_RECORDS_PER_WRITE = 8;

  final PackedWrites writes = new PackedWrites();
  final CollectionVersion collection;
  private final Transaction transaction;
  /** The metadata record that refers to the staged elements; null = there are none. */
  private @Nullable Entry switched;

  /** @param transaction has the metadata record, and no write of these elements */
  ElementChanges(CollectionVersion collection, Transaction transaction) {
    this.collection = collection;
    this.transaction = transaction;
  }

  /** Returns true if the transaction has created the collection, so that the store has none of its elements. */
  boolean isCreated() {
    return collection.version() == transaction.startTimestamp();
  }

  Cursor scan(KeyRange range, Direction direction) {
    return new OverlayCursor(transaction.scan(Keyspace.REDIS, range, direction), writes, range, direction,
        transaction.startTimestamp());
  }

  /** Returns the metadata record; null = the key does not refer to these elements any more. */
  private @Nullable Entry metadata() {
    byte[] key = collection.metadataKey().bytes();
    Entry entry = transaction.getEntry(Keyspace.REDIS, key);
    return entry != null && collection.equals(CollectionVersion.describedBy(key, entry.value())) ? entry : null;
  }

  /** Returns true if the writes are many, and {@link #stage} writes at most a few times as much. */
  boolean isWorthStaging(Keyspace keys) {
    if (writes.size() < MIN_STAGED_WRITES) return false;
    if (isCreated() || !(metadata() instanceof Entry entry)) return true;
    return RedisCollection.read(keys, RedisKey.userKey(entry.key()), entry)
        .recordCount() <= (long) MAX_RECORDS_PER_WRITE * writes.size();
  }

  /** Makes the writes part of the commit. */
  void writeInPlace() {
    writes.forEach((key, write) -> {
      if (write.value() instanceof byte[] value) transaction.put(Keyspace.REDIS, key, value, write.expiryMillis());
      else transaction.delete(Keyspace.REDIS, key);
    });
  }

  /**
   * Stages the elements as they are after the writes. Blocks.
   *
   * @param staged receives each range before it is written
   * @return the stored elements to which no key refers after the commit
   */
  List<KeyRange> stage(Staging staging, List<KeyRange> staged) {
    Entry entry = metadata();
    var target = new CollectionVersion(collection.metadataKey(), staging.versions[0]);
    var replaced = new ArrayList<KeyRange>();
    for (int kind = 1; kind <= RedisCollection.LAST_KIND; kind++) {
      KeyRange range = collection.range(kind);
      boolean stored = !isCreated() && isStored(range);
      if (stored) replaced.add(range);
      if (entry == null || !stored && !isWritten(range)) continue;
      staged.add(target.range(kind));
      try (Cursor cursor = scan(range, Direction.FORWARD)) {
        while (cursor.next()) {
          byte[] key = ByteBuffer.wrap(cursor.key().clone()).putLong(entry.key().length, target.version()).array();
          staging.write(key, cursor.value(), cursor.expiryMillis());
        }
      }
    }
    if (entry != null) {
      switched = new Entry(entry.key(),
          ByteBuffer.wrap(entry.value().clone()).putLong(Metadata.ELEMENT_VERSION_OFFSET, target.version()).array(),
          0, entry.expiryMillis());
    }
    return replaced;
  }

  /** Lets the metadata record refer to the staged elements. */
  void publish() {
    if (switched != null) transaction.put(Keyspace.REDIS, switched.key(), switched.value(), switched.expiryMillis());
  }

  private boolean isStored(KeyRange range) {
    try (Cursor cursor = transaction.scan(Keyspace.REDIS, range, Direction.FORWARD)) {
      return cursor.next();
    }
  }

  private boolean isWritten(KeyRange range) {
    try (PackedWrites.View view = writes.view(Direction.FORWARD)) {
      view.seek(range.start());
      return view.next() instanceof byte[] next && range.contains(next);
    }
  }
}
