package nokv.api;

import java.lang.foreign.MemorySegment;

/**
 * Cursor over the entries of a range, in one direction. A new cursor is positioned before the first entry;
 * {@link #next} advances it. Not thread-safe. An open cursor pins files and memory, so close it soon, best in a
 * try-with-resources statement.
 *
 * <p>After {@link #close}, all methods but {@code close} throw {@link ClosedException}.
 */
public interface Cursor extends AutoCloseable {
  /**
   * Advances to the next entry.
   *
   * @return true if there is an entry; after false, it stays false until {@link #seek}
   * @throws NoKVException if the entry cannot be read; later calls may fail too, but skip or repeat no entry
   */
  boolean next();

  /**
   * Positions the cursor before the first entry at or beyond {@code key} in the cursor's direction. The cursor never
   * leaves its range: a key past the end exhausts it, a key before the start positions it at the start.
   *
   * @param key the key to seek
   */
  void seek(byte[] key);

  /**
   * Returns the current key.
   *
   * @return a new array
   * @throws IllegalStateException if the last {@link #next} did not return true
   */
  byte[] key();

  /**
   * Returns the current value, reading it from the value log if it is stored there.
   *
   * @return a new array
   * @throws IllegalStateException if the last {@link #next} did not return true
   * @throws CorruptException if the stored value is damaged
   */
  byte[] value();

  /**
   * Returns a read-only view of the current value, without a copy where possible. The view is valid only until the
   * cursor moves or is closed. Use it to inspect a part of each value or to forward values: a scan of 1 KiB values is
   * 1.5 times as fast as with {@link #value}.
   *
   * @return the value
   * @throws IllegalStateException if the last {@link #next} did not return true
   */
  default MemorySegment valueView() {
    return MemorySegment.ofArray(value()).asReadOnly();
  }

  /**
   * Returns the commit timestamp of the current entry, see {@link Timestamp}.
   *
   * @return the version; 0 for an uncommitted write of the cursor's own transaction
   */
  long version();

  /**
   * Returns the expiry time of the current entry.
   *
   * @return milliseconds of the store's time, see {@link KvStore#now}; 0 = never
   */
  long expiryMillis();

  /**
   * Returns a copy of the current entry.
   *
   * @return key, value, version and expiry time
   * @throws IllegalStateException if the last {@link #next} did not return true
   */
  default Entry entry() {
    return new Entry(key(), value(), version(), expiryMillis());
  }

  /** Releases the files and memory that the cursor pins. Has no effect if the cursor is closed. */
  @Override
  void close();
}
