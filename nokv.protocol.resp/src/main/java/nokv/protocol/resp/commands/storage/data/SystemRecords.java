package nokv.protocol.resp.commands.storage.data;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.function.BiConsumer;
import java.util.function.LongFunction;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Records of the server itself, such as function libraries and ACL users. They are stored outside the Redis keyspace,
 * so FLUSHALL does not delete them.
 */
public final class SystemRecords {
  /** First byte of the keys of function libraries. */
  public static final byte FUNCTION_LIBRARY = 1;
  private static final ColumnFamily SYSTEM = ColumnFamily.REDIS_SYSTEM;

  private SystemRecords() {}

  /** Returns the record at the key, or null. */
  public static byte @Nullable [] get(Keyspace keys, byte[] key) {
    return keys.view.reader.get(SYSTEM, key);
  }

  /** Passes every record whose key begins with {@code type}: the rest of its key, and the record. */
  public static void forEach(Keyspace keys, byte type, BiConsumer<byte[], byte[]> consumer) {
    try (Cursor cursor = keys.view.reader.scan(SYSTEM, KeyRange.prefix(new byte[] {type}), Direction.FORWARD)) {
      while (cursor.next()) {
        consumer.accept(Arrays.copyOfRange(cursor.key(), 1, cursor.key().length), cursor.value());
      }
    }
  }

  /** Deletes every record whose key begins with {@code type}, without reading them. Returns true if there was one. */
  public static boolean deleteAll(Keyspace keys, byte type) {
    var found = new ArrayList<byte[]>();
    try (Cursor cursor = keys.view.reader.scan(SYSTEM, KeyRange.prefix(new byte[] {type}), Direction.FORWARD)) {
      while (cursor.next()) found.add(cursor.key());
    }
    for (byte[] key : found) put(keys, key, null);
    return !found.isEmpty();
  }

  /** Returns a record if nothing was written to the store after it, otherwise null. */
  public static @Nullable Entry findNewest(Keyspace keys, byte[] key) {
    Entry entry = keys.view.store.getEntry(SYSTEM, key);
    // An empty batch writes nothing and returns the newest version.
    return entry != null && entry.version() == keys.view.store.write(new WriteBatch()) ? entry : null;
  }

  /** Like {@link #write}, but the record is made from the time of its own version, in milliseconds. */
  public static void writeAtPresent(Keyspace keys, byte[] key, LongFunction<byte[]> record) {
    KvStore store = keys.view.store;
    try (Snapshot present = store.snapshot();
        Transaction write = store.begin(TransactionOptions.managed(present.timestamp()))) {
      long version = present.timestamp() + 1;
      write.put(SYSTEM, key, record.apply(Timestamp.physicalMillis(version)));
      Stages.await(write.commitAt(version));
    }
  }

  /** Writes a record by itself, not as part of a command. */
  public static void write(Keyspace keys, byte[] key, byte[] record) {
    keys.view.store.write(new WriteBatch().put(SYSTEM, key, record));
  }

  /** Writes a record in the current transaction or write batch; null deletes it. */
  public static void put(Keyspace keys, byte[] key, byte @Nullable [] record) {
    keys.changes.addSystemRecord(keys.view, key, record);
    keys.view.write(SYSTEM, key, record, 0);
  }
}
