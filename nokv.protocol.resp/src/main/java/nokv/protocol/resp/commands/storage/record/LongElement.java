package nokv.protocol.resp.commands.storage.record;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A member or field that does not fit into the key of its record, with its value.
 * <pre>
 *            0                    4096
 *  element:  | the first bytes    | SHA-256 of all |
 *  value:    | n (4) | the other n bytes | value |
 * </pre>
 * The digest also tells such a record from that of an ordinary element of the same length.
 */
public record LongElement(byte[] element, byte[] value) {
  /** Long elements that agree in so many bytes are in the order of their digests. */
  public static final int PREFIX_BYTES = 4096;
  public static final int STORED_BYTES = PREFIX_BYTES + 32;

  /** Returns true if the records of a kind may have this form. */
  public static boolean appliesTo(byte kind) {
    return kind >= ElementKind.HASH_FIELD && kind <= ElementKind.ZSET_SCORE || kind == ElementKind.FIELD_EXPIRY
        || kind == ElementKind.KEPT_FIELD;
  }

  /** Returns what stands for a long element in the key of its record. */
  public static byte[] abbreviate(byte[] element) {
    try {
      return ByteBuffer.allocate(STORED_BYTES).put(element, 0, PREFIX_BYTES)
          .put(MessageDigest.getInstance("SHA-256").digest(element)).array();
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  public byte[] storedValue() {
    int rest = element.length - PREFIX_BYTES;
    return ByteBuffer.allocate(Integer.BYTES + rest + value.length).putInt(rest).put(element, PREFIX_BYTES, rest)
        .put(value).array();
  }

  /** Decodes a record; null = its element is an ordinary one. */
  public static @Nullable LongElement of(byte kind, byte[] storedElement, byte[] storedValue) {
    if (storedElement.length != STORED_BYTES || storedValue.length < Integer.BYTES || !appliesTo(kind)) return null;
    int rest = ByteBuffer.wrap(storedValue).getInt();
    if (rest <= 0 || rest > storedValue.length - Integer.BYTES) return null;
    byte[] element = ByteBuffer.allocate(PREFIX_BYTES + rest).put(storedElement, 0, PREFIX_BYTES)
        .put(storedValue, Integer.BYTES, rest).array();
    return Arrays.equals(abbreviate(element), storedElement)
        ? new LongElement(element, Arrays.copyOfRange(storedValue, Integer.BYTES + rest, storedValue.length))
        : null;
  }
}
