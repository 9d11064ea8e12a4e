package nokv.kafka;

import static nokv.kafka.Segments.SEGMENT_BYTES;

import java.util.Arrays;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.spi.EngineCursor;
import org.jspecify.annotations.Nullable;

/**
 * Scans the same keys in consecutive {@link Segments} with one cursor, which seeks from one segment to the next.
 *
 * <p>Nothing separates a key from its time, so entries of other keys can lie between those that are asked for. Each
 * entry is therefore checked.
 */
final class SegmentScan extends Scan {
  /** What is asked for; all bounds are inclusive, and a null key is no bound. */
  record Bounds(byte @Nullable [] keyFrom, byte @Nullable [] keyTo, long timeFrom, long timeTo, long latestStart,
      int suffixBytes) {
    boolean contain(byte[] stored) {
      int keyEnd = stored.length - suffixBytes;
      long time = Segments.getLong(stored, keyEnd);
      return time >= timeFrom && time <= timeTo
          && (keyFrom == null || compare(stored, keyEnd, keyFrom) >= 0)
          && (keyTo == null || compare(stored, keyEnd, keyTo) <= 0)
          && (latestStart == Long.MAX_VALUE || Segments.getLong(stored, keyEnd + Long.BYTES) <= latestStart);
    }

    /** Returns bytes that no entry within a segment is below. */
    byte[] lowest() {
      if (keyFrom == null) return new byte[0];
      return Arrays.equals(keyFrom, keyTo) ? withTime(keyFrom, keyFrom.length, timeFrom, 0) : keyFrom;
    }

    /** Returns bytes that no entry within a segment is above; null = none. */
    byte @Nullable [] highest() {
      if (keyTo == null) return null;
      byte[] highest = withTime(keyTo, keyTo.length, timeTo, 0xff);
      // A prefix of the last key is in the range too, and its time can be above the rest of the last key.
      for (int length = keyTo.length - 1; length >= 0; length--) {
        if (keyFrom != null && Arrays.compareUnsigned(keyTo, 0, length, keyFrom, 0, keyFrom.length) < 0) break;
        if (Byte.toUnsignedInt(keyTo[length]) > timeTo >>> 56) continue;
        byte[] prefix = withTime(keyTo, length, timeTo, 0xff);
        if (Arrays.compareUnsigned(prefix, highest) > 0) highest = prefix;
      }
      return highest;
    }

    private byte[] withTime(byte[] key, int length, long time, int fill) {
      byte[] bytes = Arrays.copyOf(key, length + suffixBytes);
      Segments.putLong(bytes, length, time);
      Arrays.fill(bytes, length + Long.BYTES, bytes.length, (byte) fill);
      return bytes;
    }
  }

  private final Bounds bounds;
  private final byte[] lowest;
  private final byte @Nullable [] highest;

  private SegmentScan(KeyRange range, Direction direction, Bounds bounds, byte[] lowest, byte @Nullable [] highest) {
    super(range, direction);
    this.bounds = bounds;
    this.lowest = lowest;
    this.highest = highest;
  }

  static SegmentScan of(Bounds bounds, long firstSegment, long lastSegment, Direction direction) {
    byte[] lowest = bounds.lowest();
    byte[] highest = bounds.highest();
    byte[] last = lastKey(lastSegment, highest);
    var range = new KeyRange(key(firstSegment, lowest), Arrays.copyOf(last, last.length + 1));
    return new SegmentScan(range, direction, bounds, lowest, highest);
  }

  static byte[] key(long segment, byte[] rest) {
    var key = new byte[SEGMENT_BYTES + rest.length];
    Segments.putLong(key, 0, segment);
    System.arraycopy(rest, 0, key, SEGMENT_BYTES, rest.length);
    return key;
  }

  private static byte[] lastKey(long segment, byte @Nullable [] highest) {
    return highest == null ? key(segment + 1, new byte[0]) : key(segment, highest);
  }

  /** Compares what follows the segment, up to {@code end}. */
  private static int compare(byte[] stored, int end, byte[] other) {
    return Arrays.compareUnsigned(stored, SEGMENT_BYTES, end, other, 0, other.length);
  }

  @Override
  byte @Nullable [] nextKey(EngineCursor cursor) {
    while (cursor.next()) {
      byte[] stored = cursor.key();
      if (bounds.contain(stored)) return stored;
      long segment = Segments.segment(stored);
      boolean forward = direction == Direction.FORWARD;
      if (compare(stored, stored.length, lowest) < 0) {
        cursor.seek(forward ? key(segment, lowest) : lastKey(segment - 1, highest));
      } else if (highest != null && compare(stored, stored.length, highest) > 0) {
        cursor.seek(forward ? key(segment + 1, lowest) : lastKey(segment, highest));
      }
    }
    return null;
  }
}
