package nokv.spi;

import java.lang.foreign.MemorySegment;

/**
 * Cursor over versions in the engine. A new cursor is positioned before the first entry. Accessors are valid after
 * {@link #next} returned true, until the next move. Not thread-safe. Close it to release the files and memory that it
 * pins.
 */
public interface EngineCursor extends AutoCloseable {
  /**
   * Advances to the next entry.
   *
   * @return true if there is an entry
   */
  boolean next();

  /**
   * Positions the cursor before the first entry at or beyond {@code key} in the cursor's direction, but never outside
   * its range.
   *
   * @param key the user key to seek
   */
  void seek(byte[] key);

  /**
   * Returns the current user key.
   *
   * @return a new array
   */
  byte[] key();

  /**
   * Returns the current value, reading it from the value store if it is stored there.
   *
   * @return a new array
   * @throws nokv.api.CorruptException if the value is damaged
   */
  byte[] value();

  /**
   * Returns a read-only view of the current value, without a copy where possible. See
   * {@link nokv.api.Cursor#valueView}.
   *
   * @return the value, valid until the cursor moves or is closed
   */
  default MemorySegment valueView() {
    return MemorySegment.ofArray(value()).asReadOnly();
  }

  /**
   * Returns the commit timestamp of the current entry.
   *
   * @return the version
   */
  long version();

  /**
   * Returns the kind of the current entry.
   *
   * @return the kind
   */
  Kind kind();

  /**
   * Returns the start timestamp of the transaction that wrote the current entry.
   *
   * @return the timestamp; 0 = unknown
   */
  long startTimestamp();

  /**
   * Returns the expiry time of the current entry.
   *
   * @return milliseconds of the store's time; 0 = never
   */
  long expiryMillis();

  /**
   * Returns a cursor that continues this one, and may leave out what is in none of some groups of keys. Closing
   * either closes both. Preview.
   *
   * @param groups see {@link nokv.spi.txn.KeyGroups}
   * @return the cursor to use from now on
   */
  default EngineCursor narrow(int groups) {
    return this;
  }

  /** Releases the files and memory that the cursor pins. */
  @Override
  void close();
}
