package nokv.protocol.resp.commands.storage.record;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import nokv.api.KeyRange;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the element records of one key that have one element version.
 *
 * @param metadataKey encoded
 */
public record CollectionVersion(ByteString metadataKey, long version) {
  /** The versions of a {@code StagingTransaction} begin here, above all timestamps. */
  public static final long FIRST_STAGED = 1L << 62;

  /** Returns the elements that a metadata record refers to; null = there is no record, or it has no elements. */
  public static @Nullable CollectionVersion describedBy(byte[] metadataKey, byte @Nullable [] record) {
    return record == null || !Metadata.hasElements(record)
        ? null
        : new CollectionVersion(new ByteString(metadataKey), Metadata.elementVersion(record));
  }

  /** Returns the collection of an element record. */
  public static CollectionVersion of(byte[] elementKey) {
    byte[] metadataKey = RedisKey.metadataKey(elementKey, RedisKey.terminator(elementKey));
    return new CollectionVersion(new ByteString(metadataKey), ByteBuffer.wrap(elementKey).getLong(metadataKey.length));
  }

  /** Returns true if an element record of any kind is one of these. */
  public boolean contains(byte[] elementKey) {
    byte[] key = metadataKey.bytes();
    return Arrays.mismatch(key, elementKey) == key.length - 1
        && ByteBuffer.wrap(elementKey).getLong(key.length) == version;
  }

  /** Returns true if a {@code StagingTransaction} has written elements ahead of the metadata record. */
  public boolean isStaged() {
    return version >= FIRST_STAGED;
  }

  /** Returns the encoded keys of some elements of one kind. */
  public KeyRange range(int kind, KeyRange elements) {
    KeyRange all = range(kind);
    return new KeyRange(ByteString.concat(all.start(), elements.start()),
        elements.end() instanceof byte[] end ? ByteString.concat(all.start(), end) : all.end());
  }

  /** Returns the encoded keys of the records of one kind. */
  public KeyRange range(int kind) {
    byte[] key = metadataKey.bytes();
    return KeyRange.prefix(
        ByteBuffer.allocate(key.length + Long.BYTES).put(key).putLong(version).put(key.length - 1, (byte) kind)
            .array());
  }

  /** Returns the range of each kind that any type has, in order. */
  public List<KeyRange> ranges() {
    return IntStream.rangeClosed(1, ElementKind.LAST_KIND).mapToObj(this::range).toList();
  }
}
