package nokv.api;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Range of keys from {@code start} (inclusive) to {@code end} (exclusive), compared as unsigned bytes. The arrays are
 * not copied, so do not change them afterwards.
 *
 * @param start the first key; empty = from the first key
 * @param end the first key after the range; null = to the last key
 */
public record KeyRange(byte[] start, byte @Nullable [] end) {
  /** All keys. */
  public static final KeyRange ALL = new KeyRange(new byte[0], null);

  // Not a compact constructor, because that would not store the annotation of `end` in the class file.
  /**
   * Creates a range.
   *
   * @param start the first key; empty = from the first key
   * @param end the first key after the range; null = to the last key
   * @throws IllegalArgumentException if {@code end} is below {@code start}
   */
  public KeyRange(byte[] start, byte @Nullable [] end) {
    if (end != null && Arrays.compareUnsigned(start, end) > 0)
      throw new IllegalArgumentException("a key range must not end before it starts");
    this.start = start;
    this.end = end;
  }

  /**
   * Returns the range of all keys at or above {@code start}.
   *
   * @param start the first key
   * @return the range
   */
  public static KeyRange from(byte[] start) {
    return new KeyRange(start, null);
  }

  /**
   * Returns the range of all keys that begin with {@code prefix}.
   *
   * <p>For many prefixes of which most have no keys, terminate each prefix with the bytes 00 01 and escape 00 within it
   * as 00 ff. Bloom filters then cover these prefixes, so a scan skips tables without matching keys.
   *
   * @param prefix the common prefix
   * @return the range
   */
  public static KeyRange prefix(byte[] prefix) {
    return new KeyRange(prefix, prefixEnd(prefix));
  }

  /**
   * Returns the smallest key above all keys that begin with {@code prefix}.
   *
   * @param prefix the common prefix
   * @return the key; null if there is none, because the prefix is empty or consists of 0xff bytes
   */
  public static byte @Nullable [] prefixEnd(byte[] prefix) {
    for (int i = prefix.length - 1; i >= 0; i--) {
      if (prefix[i] != (byte) 0xff) {
        byte[] end = Arrays.copyOf(prefix, i + 1);
        end[i]++;
        return end;
      }
    }
    return null;
  }

  /**
   * Returns the part of this range after a key: the rest of an ascending scan that has read it.
   *
   * @param key the key, which is not part of the result
   * @return the range, which may be empty
   */
  public KeyRange after(byte[] key) {
    byte[] next = key.length < KvStore.MAX_KEY_BYTES ? Arrays.copyOf(key, key.length + 1) : prefixEnd(key);
    if (next == null || (end != null && Arrays.compareUnsigned(next, end) >= 0)) return new KeyRange(start, start);
    return Arrays.compareUnsigned(next, start) <= 0 ? this : new KeyRange(next, end);
  }

  /**
   * Returns the part of this range before a key: the rest of a descending scan that has read it.
   *
   * @param key the key, which is not part of the result
   * @return the range, which may be empty
   */
  public KeyRange before(byte[] key) {
    if (Arrays.compareUnsigned(key, start) <= 0) return new KeyRange(start, start);
    return end != null && Arrays.compareUnsigned(key, end) >= 0 ? this : new KeyRange(start, key.clone());
  }

  /**
   * Returns true if the key is in this range.
   *
   * @param key the key
   * @return true if {@code key} is at or above the start and below the end
   */
  public boolean contains(byte[] key) {
    return Arrays.compareUnsigned(key, start) >= 0 && (end == null || Arrays.compareUnsigned(key, end) < 0);
  }

  /**
   * Returns true if no key is in this range.
   *
   * @return true if start and end are equal
   */
  public boolean isEmpty() {
    return end != null && Arrays.equals(start, end);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof KeyRange that && Arrays.equals(start, that.start) && Arrays.equals(end, that.end);
  }

  @Override
  public int hashCode() {
    return 31 * Arrays.hashCode(start) + Arrays.hashCode(end);
  }
}
