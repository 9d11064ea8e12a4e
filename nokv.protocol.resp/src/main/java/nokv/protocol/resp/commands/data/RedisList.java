package nokv.protocol.resp.commands.data;

import java.nio.ByteBuffer;
import nokv.api.Entry;
import nokv.protocol.resp.commands.data.Metadata.Type;
import org.jspecify.annotations.Nullable;

/**
 * A list: one record per item, by position. The metadata record continues after the size with the position of the first
 * item (8 bytes).
 */
public final class RedisList extends RedisCollection {
  /** Position of the first item. */
  public long head;

  private RedisList(Keyspace keys, byte[] key) {
    super(keys, key, Type.LIST);
  }

  /** Decodes the metadata record of a list. */
  public RedisList(Keyspace keys, byte[] key, Entry entry) {
    super(keys, key, Type.LIST, entry);
    head = ByteBuffer.wrap(entry.value()).getLong(Metadata.COLLECTION_BYTES);
  }

  /**
   * Returns the list at the key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable RedisList find(Keyspace keys, byte[] key) {
    Entry entry = entry(keys, key, Type.LIST);
    return entry == null ? null : new RedisList(keys, key, entry);
  }

  /** Returns the list at the key, or a new, empty one, which is stored by {@link #save}. */
  public static RedisList findOrCreate(Keyspace keys, byte[] key) {
    RedisList found = find(keys, key);
    return found != null ? found : new RedisList(keys, key);
  }

  /** Returns a new, empty list that replaces the current value of the key. */
  public static RedisList create(Keyspace keys, byte[] key) {
    keys.remove(key);
    return new RedisList(keys, key);
  }

  /** Encodes the position of a list's item, so that positions sort as bytes. */
  public static byte[] listElement(long position) {
    return ByteBuffer.allocate(Long.BYTES).putLong(position ^ Long.MIN_VALUE).array();
  }

  /** Decodes {@link #listElement}. */
  public static long listPosition(byte[] element) {
    return ByteBuffer.wrap(element).getLong() ^ Long.MIN_VALUE;
  }

  @Override
  byte[] record() {
    return beginRecord(Metadata.FORMAT_VERSION, size, Long.BYTES).putLong(head).array();
  }

  @Override
  byte[] recordKinds() {
    return new byte[] {LIST_ITEM};
  }

  @Override
  RedisCollection copyFields(byte[] target) {
    var copy = new RedisList(keys, target);
    copy.head = head;
    return copy;
  }
}
