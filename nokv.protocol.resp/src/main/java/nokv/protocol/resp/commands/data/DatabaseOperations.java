package nokv.protocol.resp.commands.data;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.WriteBatch;

/** Operations on whole Redis databases: FLUSHDB, FLUSHALL and SWAPDB. */
public final class DatabaseOperations {
  /**
   * Maximum size of one write of a flush that deletes record by record, with {@link #RECORD_BYTES} for each. A store of
   * a cluster refuses a write that exceeds {@code raft.mailbox_size}.
   */
  private static final long FLUSH_BATCH_BYTES = 2 << 20;
  /** Approximate bytes that the deletion of a record takes besides its key. */
  private static final int RECORD_BYTES = 50;

  private DatabaseOperations() {}

  /**
   * Deletes every key of one database, or of all databases.
   *
   * <p>In a write batch, this is a single range delete if all databases are flushed, or if no other database has keys
   * and no other writer can add some. Otherwise the records are deleted one by one; outside a transaction, in several
   * writes, so that a database of any size can be flushed.
   *
   * @param database -1 = all databases
   */
  public static void flush(Keyspace keys, int database) {
    keys.changes.addFlush(database);
    WriteBatch writes = keys.view.batch;
    if (writes != null && (database < 0 || !keys.view.sharedStore && !hasOtherDatabases(keys, database))) {
      writes.deleteRange(Keyspace.REDIS, KeyRange.ALL);
      keys.changes.addDeletedBytes(Long.MAX_VALUE);
      return;
    }
    try (Cursor cursor = keys.scan(KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next()) {
        byte[] encoded = cursor.key();
        if (database >= 0 && RedisKey.db(encoded, RedisKey.terminator(encoded)) != database) continue;
        keys.changes.addDeletedBytes(encoded.length + cursor.valueView().byteSize());
        if (writes == null) {
          keys.view.write(Keyspace.REDIS, encoded, null, 0);
          continue;
        }
        writes.delete(Keyspace.REDIS, encoded);
        long bytes = writes.byteSize() + (long) RECORD_BYTES * writes.size();
        if (bytes >= FLUSH_BATCH_BYTES) writePart(keys, writes, database);
      }
    }
    if (writes != null && keys.view.sharedStore) writePart(keys, writes, database);
    if (database >= 0 && (writes == null || keys.view.sharedStore)) FlushRecord.putComplete(keys, database);
  }

  /** Writes the record of the flush apart from the deletions, which may then need a single region of a cluster. */
  private static void writePart(Keyspace keys, WriteBatch deletions, int database) {
    if (keys.view.sharedStore) FlushRecord.writeRunning(keys, database);
    keys.view.store.write(deletions);
    deletions.clear();
  }

  /**
   * Divides a flush into transactions of the caller.
   *
   * @param database -1 = all databases
   * @param transactions receives deletions that fit into a transaction together
   */
  public static void flushInParts(Keyspace view, int database, Consumer<Consumer<Keyspace>> transactions) {
    var part = new ArrayList<byte[]>();
    long bytes = 0;
    try (Cursor cursor = view.scan(KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next()) {
        byte[] encoded = cursor.key();
        if (database >= 0 && RedisKey.db(encoded, RedisKey.terminator(encoded)) != database) continue;
        part.add(encoded);
        bytes += RECORD_BYTES + encoded.length;
        if (bytes < FLUSH_BATCH_BYTES) continue;
        transactions.accept(deletion(List.copyOf(part)));
        part.clear();
        bytes = 0;
      }
    }
    if (!part.isEmpty()) transactions.accept(deletion(part));
  }

  private static Consumer<Keyspace> deletion(List<byte[]> records) {
    return keys -> {
      for (byte[] encoded : records) keys.write(encoded, null, 0);
    };
  }

  private static boolean hasOtherDatabases(Keyspace keys, int database) {
    try (var iterator = new KeyIterator(keys.scan(KeyRange.ALL, Direction.FORWARD), -1)) {
      while (iterator.next()) {
        if (iterator.database() != database) return true;
      }
    }
    return false;
  }

  /** Swaps the contents of two databases, key by key, in the current transaction. */
  public static void swap(Keyspace keys, int first, int second) {
    int selected = keys.database();
    // The iterator does not see the writes. It returns a key of both databases twice in a row.
    try (var iterator = new KeyIterator(keys.scan(KeyRange.ALL, Direction.FORWARD), -1)) {
      byte[] swapped = null;
      while (iterator.next()) {
        if (iterator.database() != first && iterator.database() != second) continue;
        byte[] key = iterator.key();
        if (Arrays.equals(key, swapped)) continue;
        swapped = key;
        IntConsumer ofFirst = detach(keys, first, key);
        IntConsumer ofSecond = detach(keys, second, key);
        ofFirst.accept(second);
        ofSecond.accept(first);
      }
    }
    keys.database(selected);
  }

  /** Removes a key. Returns the action that writes its value, if it has one, to a database. */
  private static IntConsumer detach(Keyspace keys, int database, byte[] key) {
    keys.database(database);
    Entry entry = keys.entry(key);
    if (entry == null) return to -> {};
    IntConsumer write = Metadata.hasElements(entry.value()) ? RedisCollection.of(keys, key, entry).detach() : to -> {
      keys.database(to);
      keys.put(key, entry.value(), entry.expiryMillis());
    };
    keys.remove(key);
    return write;
  }
}
