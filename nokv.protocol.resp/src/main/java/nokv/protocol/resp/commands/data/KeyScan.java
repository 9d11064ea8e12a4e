package nokv.protocol.resp.commands.data;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.spi.txn.KeyGroups;

/**
 * A pass over all keys with their sizes, a bounded part at a time, and the deletion of some of them. Used by one thread
 * at a time.
 */
public final class KeyScan {
  private static final int STEP_RECORDS = 1024;
  /** Up to this many elements are deleted one by one, which makes later reads cheaper than range deletes. */
  private static final int MAX_SINGLE_DELETES = 64;
  private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);

  /**
   * A key with the size of all its records.
   *
   * @param version of its metadata record, which every change replaces
   * @param expiryMillis 0 = none
   * @param elements the first of its element records
   * @param elementRanges the ranges of all element records
   */
  public record ScannedKey(int database, byte[] key, long bytes, long version, long expiryMillis, byte[] encoded,
      List<byte[]> elements, List<KeyRange> elementRanges) {
    private ScannedKey larger(long more) {
      return new ScannedKey(database, key, bytes + more, version, expiryMillis, encoded, elements, elementRanges);
    }

    public long writtenMillis() {
      return Timestamp.physicalMillis(version);
    }

    private void add(byte[] element) {
      // a metadata record that refers to newer elements may follow, see `StringSplitter`
      if (ByteBuffer.wrap(element).getLong(encoded.length) >= version) return;
      if (elements.size() <= MAX_SINGLE_DELETES) elements.add(element);
      if (!elementRanges.isEmpty() && elementRanges.getLast().contains(element)) return;
      // all elements of one kind and version share this prefix
      elementRanges.add(KeyRange.prefix(Arrays.copyOf(element, encoded.length + Long.BYTES)));
    }
  }

  private final KvStore store;
  /** Key at which the next part starts; empty = at the beginning. */
  private byte[] position = {};

  public KeyScan(KvStore store) {
    this.store = store;
  }

  /** Returns true if the next part begins a new pass. */
  public boolean isAtStart() {
    return position.length == 0;
  }

  /** Makes the next part begin a new pass. */
  public void restart() {
    position = new byte[0];
  }

  /**
   * Returns the next keys.
   *
   * @param onlyExpiring true = keys without an expiry may be missing or incomplete
   */
  public List<ScannedKey> next(boolean onlyExpiring) {
    var found = new ArrayList<ScannedKey>();
    ScannedKey owner = null;
    long bytes = 0;
    long live = 0;
    try (Cursor cursor = store.scan(ColumnFamily.REDIS, KeyRange.from(position), Direction.FORWARD)) {
      if (onlyExpiring) KeyIterator.narrow(cursor, KeyGroups.EXPIRING);
      for (int records = 0; cursor.next(); records++) {
        byte[] encoded = cursor.key();
        int terminator = RedisKey.terminator(encoded);
        MemorySegment value = cursor.valueView();
        long size = encoded.length + value.byteSize();
        if (RedisKey.kind(encoded, terminator) != RedisKey.KIND_METADATA) {
          // elements without a key belong to nothing; `OrphanCollector` deletes them
          if (owner == null || !Arrays.equals(owner.encoded, RedisKey.metadataKey(encoded, terminator))) continue;
          long version = ByteBuffer.wrap(encoded).getLong(owner.encoded.length);
          if (version != live && Staging.isRandom(version)) continue; // may become the value of this key
          bytes += size;
          owner.add(encoded);
          continue;
        }
        if (owner != null) found.add(owner.larger(bytes));
        if (records >= STEP_RECORDS) {
          position = encoded;
          return found;
        }
        owner = new ScannedKey(RedisKey.db(encoded, terminator), RedisKey.userKey(encoded, terminator), size,
            cursor.version(), cursor.expiryMillis(), encoded, new ArrayList<>(), new ArrayList<>());
        bytes = 0;
        live = value.byteSize() < Metadata.COLLECTION_BYTES ? 0 : value.get(LONG, Metadata.ELEMENT_VERSION_OFFSET);
      }
    }
    if (owner != null) found.add(owner.larger(bytes));
    restart();
    return found;
  }

  /**
   * Deletes those of the keys that were not changed since they were scanned.
   *
   * @param elements receives the elements that no key refers to after the commit; write it then
   * @return the deleted keys
   */
  public static List<ScannedKey> deleteUnchanged(Transaction transaction, List<ScannedKey> keys, WriteBatch elements) {
    transaction.prefetch(ColumnFamily.REDIS, keys.stream().map(ScannedKey::encoded).toList());
    var deleted = new ArrayList<ScannedKey>();
    for (ScannedKey key : keys) {
      Entry entry = transaction.getEntry(ColumnFamily.REDIS, key.encoded);
      if (entry == null || entry.version() != key.version) continue;
      transaction.delete(ColumnFamily.REDIS, key.encoded);
      if (key.elements.size() <= MAX_SINGLE_DELETES) {
        for (byte[] element : key.elements) transaction.delete(ColumnFamily.REDIS, element);
      } else {
        for (KeyRange range : key.elementRanges) elements.deleteRange(ColumnFamily.REDIS, range);
      }
      deleted.add(key);
    }
    return deleted;
  }
}
