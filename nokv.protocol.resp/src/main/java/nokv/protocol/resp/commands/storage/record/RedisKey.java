package nokv.protocol.resp.commands.storage.record;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;

/**
 * Encoding of Redis keys in the store, see {@code docs/reference/formats/redis.md}.
 * <pre>
 *  0             n     n+2  n+3    n+4
 *  +-------------+-----+----+------+--------------------------+
 *  | escaped key | end | db | kind | element version, element |
 *  +-------------+-----+----+------+--------------------------+
 * </pre>
 * The escaped key has 00 ff for each byte 00, and {@code end} is 00 01. So encoded keys sort like the keys themselves,
 * and no encoded key is a prefix of another. {@code db} is one byte. {@code kind} is 00 for the metadata record; the
 * kinds of elements are greater and sort after it.
 */
public final class RedisKey {
  public static final byte KIND_METADATA = 0;
  /** Greater than every kind: the position before the next key. */
  static final byte KIND_END = (byte) 0xff;
  /** Length of terminator and database, after which the kind follows. */
  public static final int DATABASE_END = 3;
  private static final byte ESCAPED_ZERO = (byte) 0xff;
  private static final byte TERMINATOR = 1;
  /** Length of terminator, database and kind. */
  private static final int TAIL_BYTES = 4;

  private RedisKey() {}

  public static byte[] metadata(byte[] key, int db) {
    return encode(key, db, KIND_METADATA);
  }

  public static byte[] encode(byte[] key, int db, byte kind) {
    int zeros = 0;
    for (byte b : key) if (b == 0) zeros++;
    byte[] encoded = Arrays.copyOf(key, key.length + zeros + TAIL_BYTES);
    int at = key.length;
    if (zeros > 0) {
      at = 0;
      for (byte b : key) {
        encoded[at++] = b;
        if (b == 0) encoded[at++] = ESCAPED_ZERO;
      }
    }
    encoded[at] = 0;
    encoded[at + 1] = TERMINATOR;
    encoded[at + 2] = (byte) db;
    encoded[at + 3] = kind;
    return encoded;
  }

  /** Returns the common prefix of the encodings of all keys that start with these bytes. */
  public static byte[] prefix(byte[] start) {
    byte[] encoded = encode(start, 0, KIND_METADATA);
    return Arrays.copyOf(encoded, encoded.length - TAIL_BYTES);
  }

  /** Returns the offset of the terminator in an encoded key. */
  public static int terminator(byte[] encoded) {
    int terminator = findTerminator(encoded);
    if (terminator >= 0) return terminator;
    throw new IllegalArgumentException("not an encoded Redis key: " + java.util.HexFormat.of().formatHex(encoded));
  }

  /** Returns the offset of the terminator; -1 = the bytes are only the start of an encoded key. */
  public static int findTerminator(byte[] encoded) {
    for (int i = 0; i + 1 < encoded.length; i++) {
      if (encoded[i] == 0) {
        if (encoded[i + 1] == TERMINATOR) return i;
        i++;
      }
    }
    return -1;
  }

  public static byte[] userKey(byte[] encoded, int terminator) {
    var key = new ByteArrayOutputStream(terminator);
    for (int i = 0; i < terminator; i++) {
      key.write(encoded[i]);
      if (encoded[i] == 0) i++;
    }
    return key.toByteArray();
  }

  /** Returns the key as clients name it. */
  public static byte[] userKey(byte[] encoded) {
    return userKey(encoded, terminator(encoded));
  }

  public static int db(byte[] encoded, int terminator) {
    return encoded[terminator + 2] & 0xff;
  }

  public static int db(byte[] encoded) {
    return db(encoded, terminator(encoded));
  }

  public static byte kind(byte[] encoded, int terminator) {
    return encoded[terminator + 3];
  }

  /** Returns true if the bytes are the key of a metadata record in a database. */
  public static boolean isMetadata(byte[] encoded, int db) {
    int terminator = findTerminator(encoded);
    return terminator >= 0 && encoded.length == terminator + TAIL_BYTES && db(encoded, terminator) == db
        && kind(encoded, terminator) == KIND_METADATA;
  }

  /** Returns the offset of the element in the key of its record; 0 = these bytes are no such key. */
  public static int elementOffset(byte[] encoded) {
    int terminator = findTerminator(encoded);
    int offset = terminator + TAIL_BYTES + Long.BYTES;
    return terminator < 0 || encoded.length < offset ? 0 : offset;
  }

  /** Returns true if a range has only element records of one key, kind and element version. */
  public static boolean isWithinElements(byte[] start, byte @Nullable [] end) {
    int offset = elementOffset(start);
    if (offset == 0 || end == null) return false;
    return end.length >= offset && Arrays.equals(start, 0, offset, end, 0, offset)
        || Arrays.equals(end, KeyRange.prefixEnd(Arrays.copyOf(start, offset)));
  }

  /** Returns the key of the metadata record that an element belongs to. */
  public static byte[] metadataKey(byte[] encoded, int terminator) {
    byte[] key = Arrays.copyOf(encoded, terminator + TAIL_BYTES);
    key[terminator + 3] = KIND_METADATA;
    return key;
  }

  /** Returns the key of an element of the collection that a metadata record describes. */
  public static byte[] element(byte[] metadataKey, byte[] record, byte kind, byte[] element) {
    return ByteBuffer.allocate(metadataKey.length + Long.BYTES + element.length).put(metadataKey)
        .put(record, Metadata.ELEMENT_VERSION_OFFSET, Long.BYTES).put(element).put(metadataKey.length - 1, kind)
        .array();
  }

  /** Returns the position after all records of this key in this database. */
  public static byte[] positionAfter(byte[] encoded, int terminator) {
    byte[] position = Arrays.copyOf(encoded, terminator + TAIL_BYTES);
    position[terminator + 3] = KIND_END;
    return position;
  }

  /** Returns the field of a {@link ElementKind#FIELD_EXPIRY} record. */
  public static byte[] expiringField(byte[] element) {
    return Arrays.copyOfRange(element, Long.BYTES, element.length);
  }

  /** Returns the range of all records with the key, kind and element version of an element. */
  public static KeyRange siblings(byte[] encoded) {
    return KeyRange.prefix(Arrays.copyOf(encoded, elementOffset(encoded)));
  }

  /** Returns the range of all records of a key in its database. */
  public static KeyRange records(byte[] metadataKey) {
    return new KeyRange(metadataKey, positionAfter(metadataKey, terminator(metadataKey)));
  }

  /** Returns the key of the same element with another element version. */
  public static byte[] withVersion(byte[] encoded, long elementVersion) {
    return ByteBuffer.wrap(encoded.clone()).putLong(elementOffset(encoded) - Long.BYTES, elementVersion).array();
  }
}
