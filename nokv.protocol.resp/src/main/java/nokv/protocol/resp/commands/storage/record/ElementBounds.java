package nokv.protocol.resp.commands.storage.record;

import java.nio.ByteBuffer;
import java.util.Arrays;
import nokv.api.Direction;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;

/**
 * Bounds of the elements of a collection, and the number of deletes. In a queue every element is deleted at one end;
 * without the bounds, an iterator that starts there would skip all tombstones until compaction has dropped them. Stored
 * at the end of the metadata record after the first delete:
 * <pre>
 *  0         4      5        5+n
 *  +---------+------+--------+--------+
 *  | deleted | n    | low    | high   |
 *  +---------+------+--------+--------+
 * </pre>
 * All elements are at or above {@code low} and below {@code high}; empty = no bound. Bounds may be wider than
 * necessary. Records of earlier releases may lack them.
 *
 * <p>A command that deletes the first or the last element mostly found it by an iterator, which reports it by
 * {@link #setFirst} or {@link #setLast}. Its deletion then moves the bound past it, so the next command of a queue
 * skips no tombstone.
 */
public final class ElementBounds {
  /** Number of deletes after which the bounds are recomputed. */
  private static final int UPDATE_INTERVAL = 64;
  private static final int MAX_BOUND_BYTES = 64;
  private static final byte[] NONE = {};
  /** A position above and one below every stream ID: the bounds of a stream without entries. */
  private static final byte[] ABOVE_IDS = new byte[StreamId.BYTES + 1];
  private static final byte[] BELOW_IDS = {0};

  static {
    Arrays.fill(ABOVE_IDS, (byte) 0xff);
  }

  private int deleted;
  private int deletedAtUpdate;
  private byte[] low = NONE;
  private byte[] high = NONE;
  /** The first and the last element, if known; not stored. */
  private byte @Nullable [] first;
  private byte @Nullable [] last;
  /** True if a deletion has narrowed the bounds, which then need not be recomputed. */
  private boolean narrowed;

  /**
   * Decodes the bounds in a metadata record.
   *
   * @param from offset of the bounds; the record may end there
   */
  public static ElementBounds of(byte[] record, int from) {
    var ends = new ElementBounds();
    if (record.length <= from + Integer.BYTES) return ends;
    ends.deleted = ByteBuffer.wrap(record).getInt(from);
    ends.deletedAtUpdate = ends.deleted;
    int start = from + Integer.BYTES + 1;
    int middle = start + record[start - 1];
    ends.low = Arrays.copyOfRange(record, start, middle);
    ends.high = Arrays.copyOfRange(record, middle, record.length);
    return ends;
  }

  public int byteSize() {
    return isEmpty() ? 0 : Integer.BYTES + 1 + low.length + high.length;
  }

  public void writeTo(ByteBuffer record) {
    if (!isEmpty()) record.putInt(deleted).put((byte) low.length).put(low).put(high);
  }

  private boolean isEmpty() {
    return deleted == 0 && low.length == 0 && high.length == 0;
  }

  /** Returns the number of deletes since the elements were last rewritten. */
  public int deleted() {
    return deleted;
  }

  /** Counts a deletion, and narrows the bounds if the first or the last element was deleted. */
  public void delete(byte[] element) {
    deleted = deleted == Integer.MAX_VALUE ? 0 : deleted + 1;
    if (first != null && Arrays.equals(first, element)) {
      low = element.length < MAX_BOUND_BYTES ? Arrays.copyOf(element, element.length + 1) : lowerBound(element);
      first = null;
      narrowed = true;
    }
    if (last != null && Arrays.equals(last, element)) {
      high = element.length <= MAX_BOUND_BYTES ? element : upperBound(element);
      last = null;
      narrowed = true;
    }
  }

  /** Counts the deletion of all elements up to one, inclusive, which must be shorter than a bound. */
  public void deleteThrough(byte[] element, long count) {
    countDeleted(count);
    low = Arrays.copyOf(element, element.length + 1);
    first = null;
    narrowed = true;
  }

  /** Counts elements that have ended anywhere between the bounds, which stay as they are. */
  public void countDeleted(long count) {
    deleted = (int) ((deleted + count) & Integer.MAX_VALUE);
    if (count > 0) deletedAtUpdate = deleted;
  }

  /** Returns the lower bound, inclusive. */
  public byte[] low() {
    return low;
  }

  public void setFirst(byte[] element) {
    first = element;
  }

  public void setLast(byte[] element) {
    last = element;
  }

  /** Returns true if an iterator over the range, in this direction, begins with the first or the last element. */
  public boolean beginsAtEnd(KeyRange range, Direction direction) {
    if (direction == Direction.FORWARD) return Arrays.compareUnsigned(range.start(), low) <= 0;
    byte[] end = range.end();
    return end == null || high.length > 0 && Arrays.compareUnsigned(end, high) >= 0;
  }

  public void resetDeleted() {
    deleted = 0;
    deletedAtUpdate = 0;
  }

  /** Widens the bounds so that they include the element. */
  public void include(byte[] element) {
    first = null;
    last = null;
    if (low.length > 0 && Arrays.compareUnsigned(element, low) < 0) low = lowerBound(element);
    if (high.length > 0 && Arrays.compareUnsigned(element, high) >= 0) high = upperBound(element);
  }

  public boolean isOutdated() {
    return !narrowed && deleted / UPDATE_INTERVAL != deletedAtUpdate / UPDATE_INTERVAL;
  }

  /** Sets the bounds to the first and last element; null = there is none, which only a stream allows. */
  public void set(byte @Nullable [] first, byte @Nullable [] last) {
    deletedAtUpdate = deleted;
    low = first == null ? ABOVE_IDS : lowerBound(first);
    high = last == null ? BELOW_IDS : upperBound(last);
  }

  private static byte[] lowerBound(byte[] element) {
    return element.length <= MAX_BOUND_BYTES ? element : Arrays.copyOf(element, MAX_BOUND_BYTES);
  }

  private static byte[] upperBound(byte[] element) {
    if (element.length < MAX_BOUND_BYTES) return Arrays.copyOf(element, element.length + 1);
    byte[] end = KeyRange.prefixEnd(lowerBound(element));
    return end == null ? NONE : end;
  }

  /** Returns the part of the range that can contain elements. */
  public KeyRange clip(KeyRange range) {
    byte[] start = Arrays.compareUnsigned(low, range.start()) > 0 ? low : range.start();
    byte[] end = range.end();
    if (high.length > 0 && (end == null || Arrays.compareUnsigned(high, end) < 0)) end = high;
    return end != null && Arrays.compareUnsigned(start, end) > 0
        ? new KeyRange(start, start)
        : new KeyRange(start, end);
  }
}
