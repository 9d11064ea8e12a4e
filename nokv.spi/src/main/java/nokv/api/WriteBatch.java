package nokv.api;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * A list of writes that take effect atomically and in order. Arrays are not copied, so do not change them until the
 * write has completed. Not thread-safe. A batch can be written again after its write has completed. For range deletes
 * in a cluster, see {@link KvStore#write}.
 */
public final class WriteBatch {
  /** One write of a batch. */
  public sealed interface Write {
    /**
     * Returns the column family of the write.
     *
     * @return the family
     */
    ColumnFamily family();
  }

  /**
   * Writes an entry.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @param expiryMillis expiry time in milliseconds of the store's time, see {@link KvStore#now}; 0 = never
   */
  public record Put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) implements Write {}

  /**
   * Deletes a key.
   *
   * @param family the column family
   * @param key the key
   */
  public record Delete(ColumnFamily family, byte[] key) implements Write {}

  /**
   * Deletes every key of a range that exists when the batch commits. The cost does not depend on the number of keys.
   *
   * @param family the column family
   * @param range the keys
   */
  public record DeleteRange(ColumnFamily family, KeyRange range) implements Write {}

  private final List<Write> writes = new ArrayList<>();
  private long byteSize;

  /** Creates an empty batch. */
  public WriteBatch() {}

  /**
   * Adds an entry that expires at a fixed time.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @param expiryMillis expiry time in milliseconds of the store's time, see {@link KvStore#now}; 0 = never
   * @return this
   */
  public WriteBatch put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    writes.add(new Put(family, key, value, expiryMillis));
    byteSize += key.length + (long) value.length;
    return this;
  }

  /**
   * Adds an entry that never expires.
   *
   * @param family the column family
   * @param key the key
   * @param value the value
   * @return this
   */
  public WriteBatch put(ColumnFamily family, byte[] key, byte[] value) {
    return put(family, key, value, 0);
  }

  /**
   * Adds an entry of the default family that never expires.
   *
   * @param key the key
   * @param value the value
   * @return this
   */
  public WriteBatch put(byte[] key, byte[] value) {
    return put(ColumnFamily.DEFAULT, key, value, 0);
  }

  /**
   * Adds the deletion of a key.
   *
   * @param family the column family
   * @param key the key
   * @return this
   */
  public WriteBatch delete(ColumnFamily family, byte[] key) {
    writes.add(new Delete(family, key));
    byteSize += key.length;
    return this;
  }

  /**
   * Adds the deletion of a key of the default family.
   *
   * @param key the key
   * @return this
   */
  public WriteBatch delete(byte[] key) {
    return delete(ColumnFamily.DEFAULT, key);
  }

  /**
   * Adds the deletion of all keys of a range.
   *
   * @param family the column family
   * @param range the keys
   * @return this
   */
  public WriteBatch deleteRange(ColumnFamily family, KeyRange range) {
    writes.add(new DeleteRange(family, range));
    byteSize += range.start().length + 64;
    return this;
  }

  /**
   * Returns the writes in order.
   *
   * @return an unmodifiable view
   */
  public List<Write> writes() {
    return Collections.unmodifiableList(writes);
  }

  /**
   * Returns the number of writes.
   *
   * @return the number of writes
   */
  public int size() {
    return writes.size();
  }

  /**
   * Returns true if the batch has no writes.
   *
   * @return true if the batch is empty
   */
  public boolean isEmpty() {
    return writes.isEmpty();
  }

  /**
   * Returns the approximate size of the batch.
   *
   * @return bytes of all keys and values, and a fixed overhead for each range deletion
   */
  public long byteSize() {
    return byteSize;
  }

  /** Removes all writes, so that the batch can be filled again. */
  public void clear() {
    writes.clear();
    byteSize = 0;
  }
}
