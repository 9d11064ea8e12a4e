package nokv.runtime.feed;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.TooNewException;
import org.jspecify.annotations.Nullable;

/**
 * The stored state of a feed, in the column family {@link ColumnFamily#FEED} under the feed's name.
 * <pre>
 *  0        1        2          10       18           18+n
 *  +--------+--------+----------+--------+------------+----------+
 *  | format | family | openings | oldest | start, end | position |
 *  +--------+--------+----------+--------+------------+----------+
 * </pre>
 * Little-endian. Each key has its length in front (4 bytes; -1 = unlimited).
 *
 * @param family ID of the column family
 * @param range the keys
 * @param openings number of times that the feed was opened; only the last reader may change the record. Bit 62 is
 *     set if the last changes were acknowledged in a transaction
 * @param oldest not 0 = the feed has ended, and changes up to this version may have been dropped
 * @param position the acknowledged position
 */
public record FeedRecord(int family, KeyRange range, long openings, long oldest, Position position) {
  private static final int FORMAT = 1;
  private static final int FIXED_BYTES = 2 + 2 * Long.BYTES;
  private static final int MAX_NAME_BYTES = 256;
  /** The bit of {@code openings} that is no part of its count. */
  private static final long IN_TRANSACTION = 1L << 62;

  static byte[] key(String name) {
    byte[] key = name.getBytes(StandardCharsets.UTF_8);
    if (key.length == 0 || key.length > MAX_NAME_BYTES) {
      throw new InvalidArgumentException("a feed's name has 1 to " + MAX_NAME_BYTES + " bytes in UTF-8, not "
          + key.length);
    }
    return key;
  }

  static String name(byte[] key) {
    return new String(key, StandardCharsets.UTF_8);
  }

  /**
   * Returns a record that keeps old versions for a reader with a position of its own. It must not be opened as a feed.
   *
   * @param family the column family that it reads
   * @param range the keys that it reads
   * @param version keeps every version above this one
   * @return the record; write it in a transaction
   */
  public static FeedRecord keeping(ColumnFamily family, KeyRange range, long version) {
    return new FeedRecord(family.id(), range, 0, 0, Position.at(range, version));
  }

  FeedRecord opened() {
    return new FeedRecord(family, range, openings + 1, oldest, position);
  }

  /** Identifies the last reader. */
  long reader() {
    return openings & ~IN_TRANSACTION;
  }

  boolean isAcknowledgedInTransaction() {
    return (openings & IN_TRANSACTION) != 0;
  }

  FeedRecord at(Position next, boolean inTransaction) {
    return new FeedRecord(family, range, reader() | (inTransaction ? IN_TRANSACTION : 0), oldest, next);
  }

  /**
   * Returns the record of a feed that has ended.
   *
   * @param oldestLeft changes up to this version may be missing
   * @return the record
   */
  public FeedRecord ended(long oldestLeft) {
    return new FeedRecord(family, range, openings, oldestLeft, position);
  }

  /**
   * Returns the version above which all versions must be kept for this feed.
   *
   * @return the version; 0 = none
   */
  public long held() {
    return oldest == 0 ? position.held() : 0;
  }

  FeedStatus status(String name) {
    return new FeedStatus(name, new ColumnFamily(family, "family " + family), range, position.resolved(), held(),
        oldest != 0);
  }

  /**
   * Returns the stored form.
   *
   * @return the value of the feed's entry
   */
  public byte[] encode() {
    byte[] end = range.end();
    byte[] encodedPosition = position.encode();
    int keys = 2 * Integer.BYTES + range.start().length + (end == null ? 0 : end.length);
    var buffer = ByteBuffer.allocate(FIXED_BYTES + keys + encodedPosition.length).order(ByteOrder.LITTLE_ENDIAN);
    buffer.put((byte) FORMAT).put((byte) family).putLong(openings).putLong(oldest);
    putKey(buffer, range.start());
    putKey(buffer, end);
    return buffer.put(encodedPosition).array();
  }

  /**
   * Reads a stored record.
   *
   * @param value the value of an entry of {@link ColumnFamily#FEED}
   * @return the record
   * @throws CorruptException if it is something else
   */
  public static FeedRecord decode(byte[] value) {
    var buffer = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
    try {
      int format = buffer.get();
      if (format > FORMAT) {
        throw new TooNewException("a feed's position has format " + format + ", and this release reads up to " + FORMAT
            + "; use the newer release");
      }
      int family = buffer.get() & 0xff;
      long openings = buffer.getLong();
      long oldest = buffer.getLong();
      byte[] start = getKey(buffer);
      var range = new KeyRange(start == null ? new byte[0] : start, getKey(buffer));
      byte[] position = new byte[buffer.remaining()];
      buffer.get(position);
      return new FeedRecord(family, range, openings, oldest, Position.decode(position, range));
    } catch (BufferUnderflowException | IllegalArgumentException | InvalidArgumentException e) {
      throw new CorruptException("a record in column family " + ColumnFamily.FEED.id() + " is no position of a feed; "
          + "another program wrote it", e);
    }
  }

  static void putKey(ByteBuffer buffer, byte @Nullable [] key) {
    if (key == null) buffer.putInt(-1);
    else buffer.putInt(key.length).put(key);
  }

  static byte @Nullable [] getKey(ByteBuffer buffer) {
    int length = buffer.getInt();
    if (length < 0) return null;
    if (length > buffer.remaining()) throw new BufferUnderflowException();
    byte[] key = new byte[length];
    buffer.get(key);
    return key;
  }
}
