package nokv.kafka;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.spi.EngineCursor;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a window or session store, and their retention.
 * <pre>
 *  0         8         8+n    16+n
 *  +---------+---------+------+-----------------------------------------------------+
 *  | segment | key (n) | time | window: number of the duplicate (4); session: start (8)
 *  +---------+---------+------+-----------------------------------------------------+
 * </pre>
 * Big-endian. {@code time} is the start of a window or the end of a session, and {@code segment} is that time divided
 * by the interval. The rest after the segment is the key in the changelog. Kafka's cache has this order too, and merges
 * its entries with those of the store. A segment expires as a whole, by one range tombstone.
 *
 * <p>One thread writes; any thread may read.
 */
final class Segments {
  static final int SEGMENT_BYTES = Long.BYTES;
  private static final long MIN_INTERVAL_MILLIS = 60_000;
  private static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  /** Milliseconds for which an entry is visible. */
  final long retention;
  /** Length of what follows the application's key. */
  final int suffixBytes;
  private final long interval;
  /** The greatest time that this object has seen. As with RocksDB, a restart forgets it. */
  private volatile long streamTime = -1;
  /** No entry is in a segment above this one. */
  private volatile long newestSegment;
  /** The segments below this one have expired, and are deleted or about to be. */
  private long firstKeptSegment;
  /** No entry is in a segment below this one. */
  private long oldestSegment;

  Segments(long retention, long interval, int suffixBytes) {
    this.retention = retention;
    this.interval = interval;
    this.suffixBytes = suffixBytes;
  }

  /** Returns the interval for a retention. A read visits about three segments, and a third of the data has expired. */
  static long interval(long retention) {
    return Math.max(retention / 2, MIN_INTERVAL_MILLIS);
  }

  /** Finds the segments of a store that has opened. */
  void open(StoreEngine storage) {
    oldestSegment = Long.MAX_VALUE;
    newestSegment = 0;
    firstKeptSegment = firstLiveSegment();
    try (EngineCursor first = storage.scan(KeyRange.ALL, Direction.FORWARD, false);
        EngineCursor last = storage.scan(KeyRange.ALL, Direction.REVERSE, false)) {
      if (first.next()) oldestSegment = segment(first.key());
      if (last.next()) newestSegment = segment(last.key());
    }
  }

  // Keys

  static long getLong(byte[] bytes, int offset) {
    return (long) LONGS.get(bytes, offset);
  }

  static void putLong(byte[] bytes, int offset, long value) {
    LONGS.set(bytes, offset, value);
  }

  static long segment(byte[] stored) {
    return getLong(stored, 0);
  }

  /** Returns a stored key whose bytes after the time are zero. */
  byte[] storedKey(byte[] key, long time) {
    var stored = new byte[SEGMENT_BYTES + key.length + suffixBytes];
    putLong(stored, 0, time / interval);
    System.arraycopy(key, 0, stored, SEGMENT_BYTES, key.length);
    putLong(stored, SEGMENT_BYTES + key.length, time);
    return stored;
  }

  byte[] fromChangelog(byte[] key) {
    if (key.length < suffixBytes) {
      throw new ProcessorStateException("the changelog has a key of " + key.length + " bytes, too short for a window "
          + "or session; if another kind of store had this name, reset the application or rename the store");
    }
    var stored = new byte[SEGMENT_BYTES + key.length];
    System.arraycopy(key, 0, stored, SEGMENT_BYTES, key.length);
    putLong(stored, 0, time(stored) / interval);
    return stored;
  }

  byte[] key(byte[] stored) {
    return Arrays.copyOfRange(stored, SEGMENT_BYTES, stored.length - suffixBytes);
  }

  long time(byte[] stored) {
    return getLong(stored, stored.length - suffixBytes);
  }

  // Retention

  /** Returns the lowest time that has not expired. */
  long firstLiveTime() {
    long now = streamTime;
    return now < retention ? 0 : now - retention + 1;
  }

  private long firstLiveSegment() {
    return streamTime < retention ? 0 : (streamTime - retention) / interval;
  }

  /** Advances the stream time, which hides entries. No segment is deleted before the next {@link #admit}. */
  void observe(byte[] stored) {
    long time = time(stored);
    if (time > streamTime) streamTime = time;
  }

  /** Advances the stream time for a write. Returns false if its segment has expired. */
  boolean admit(byte[] stored) {
    observe(stored);
    firstKeptSegment = firstLiveSegment();
    long segment = segment(stored);
    if (time(stored) < 0 || segment < firstKeptSegment) return false;
    oldestSegment = Math.min(oldestSegment, segment);
    if (segment > newestSegment) newestSegment = segment;
    return true;
  }

  /** Returns the keys that have expired since the last call, which the caller deletes; null = none. */
  @Nullable
  KeyRange takeExpired() {
    long live = firstKeptSegment;
    if (oldestSegment >= live) return null;
    var expired = new KeyRange(SegmentScan.key(oldestSegment, new byte[0]), SegmentScan.key(live, new byte[0]));
    oldestSegment = live;
    return expired;
  }

  /**
   * Returns the scan for keys and times within bounds, which are all inclusive.
   *
   * @param keyFrom null = from the first key
   * @param keyTo null = to the last key; not below {@code keyFrom}
   * @param latestStart of a session; {@link Long#MAX_VALUE} = any, and for windows
   */
  Scan scan(byte @Nullable [] keyFrom, byte @Nullable [] keyTo, long timeFrom, long timeTo, long latestStart,
      Direction direction) {
    long from = Math.max(timeFrom, firstLiveSegment() * interval);
    long newest = newestSegment * interval;
    long to = Math.min(timeTo, newest + Math.min(interval - 1, Long.MAX_VALUE - newest));
    if (from > to) return Scan.EMPTY;
    var bounds = new SegmentScan.Bounds(keyFrom, keyTo, from, to, latestStart, suffixBytes);
    return SegmentScan.of(bounds, from / interval, to / interval, direction);
  }
}
