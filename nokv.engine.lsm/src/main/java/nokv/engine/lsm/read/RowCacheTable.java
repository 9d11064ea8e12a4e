package nokv.engine.lsm.read;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.Entry;
import nokv.api.Timestamp;
import nokv.engine.lsm.table.InternalKey;
import org.jspecify.annotations.Nullable;

/**
 * The memory of a {@link RowCache}: rows in ring buffers, which overwrite their oldest rows, and a hash index of
 * buckets.
 * <pre>
 *  bucket, one cache line:
 *  +---------------+-------------+-------+-----+-------+
 *  | written (u64) | least (u64) | row 1 | ... | row 6 |    row: 16 bits of the key's hash, 48 of its position
 *  +---------------+-------------+-------+-----+-------+
 *  row, at a multiple of 8 bytes:
 *  +------------+---------------+--------------+-----------+-------------+--------------------+-----+-------+
 *  | from (u64) | version (u64) | expiry (u64) | key (u32) | units (u16) | value length (u16) | key | value |
 *  +------------+---------------+--------------+-----------+-------------+--------------------+-----+-------+
 *  key: family (8 bits), length (24 bits); value length: ffff = the key has no value
 * </pre>
 * {@code written} is the last sequence that wrote a key of the bucket. {@code from} is the sequence from which a row is
 * valid; rows with a {@code from} below {@code least} are invalid. A position counts units of 8 bytes since the ring
 * was created and is never reused, so a reader can detect that a row was overwritten while it read. If the row was
 * updated in place instead, {@code from} has changed.
 *
 * <p>Any number of threads read and put rows; one thread at a time writes. A ring, with the buckets that point into it,
 * is changed by one thread at a time. No thread waits for that: a put gives up, and a write invalidates the bucket by
 * raising {@code least}.
 */
public final class RowCacheTable {
  static final RowCacheTable NONE = new RowCacheTable(0, 0, 0);
  /** The value of a key that has none. */
  public static final byte[] ABSENT = {};

  private static final int RINGS = 16;
  private static final int MAX_ROW_BYTES = 4 << 10;

  private static final int BUCKET_LONGS = 8;
  private static final int LEAST = 1;
  private static final int FIRST_ROW = 2;
  /** The content of an array begins 16 bytes after the start of a cache line. */
  private static final int FIRST_BUCKET = 6;
  /** The bucket itself and four rows with values of 100 bytes: with six slots a bucket, few buckets then overflow. */
  private static final int BYTES_PER_BUCKET = BUCKET_LONGS * Long.BYTES + 4 * 160;
  private static final int POSITION_BITS = 48;
  private static final long POSITION_MASK = (1L << POSITION_BITS) - 1;

  private static final int LINE_BYTES = 64;
  private static final int UNIT = Long.BYTES;
  private static final int VERSION = 8;
  private static final int EXPIRY = 16;
  private static final int KEY = 24;
  private static final int LENGTHS = 28;
  private static final int HEADER_BYTES = 32;
  /** Stored instead of a value length. */
  private static final int NO_VALUE = 0xffff;

  private static final VarHandle INDEX = MethodHandles.arrayElementVarHandle(long[].class);
  private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private final long bytes;
  private final int buckets;
  private final long[] index;
  private final Ring[] rings;
  private volatile boolean full;

  private RowCacheTable(long bytes, int buckets, int ringBytes) {
    this.bytes = bytes;
    this.buckets = buckets;
    index = new long[buckets * BUCKET_LONGS + FIRST_BUCKET];
    rings = new Ring[ringBytes == 0 ? 0 : RINGS];
    for (int i = 0; i < rings.length; i++) rings[i] = new Ring(ringBytes);
    full = rings.length == 0;
  }

  /** Creates an empty table of about this size. */
  static RowCacheTable of(long bytes) {
    int buckets = (int) Math.min(Integer.MAX_VALUE / BUCKET_LONGS - 1, Math.max(RINGS, bytes / BYTES_PER_BUCKET));
    long ring = (bytes - (long) buckets * BUCKET_LONGS * Long.BYTES) / RINGS & -UNIT;
    return new RowCacheTable(bytes, buckets, (int) Math.min(Integer.MAX_VALUE & -UNIT, Math.max(HEADER_BYTES, ring)));
  }

  long bytes() {
    return bytes;
  }

  private int bucket(long hash) {
    return (int) ((hash >>> Integer.SIZE) * buckets >>> Integer.SIZE);
  }

  /** Returns true for {@link #ABSENT} itself, which an empty value equals. */
  @SuppressWarnings("ReferenceEquality")
  public static boolean isAbsent(byte @Nullable [] value) {
    return value == ABSENT;
  }

  private static int at(int bucket) {
    return FIRST_BUCKET + bucket * BUCKET_LONGS;
  }

  /** Index of the slot that may have the row of a key with this hash, or -1. */
  private int find(int at, long hash) {
    for (int i = at + FIRST_ROW; i < at + BUCKET_LONGS; i++) {
      long row = (long) INDEX.getAcquire(index, i);
      if ((row ^ hash << POSITION_BITS) >>> POSITION_BITS == 0 && row != 0) return i;
    }
    return -1;
  }

  /**
   * The row for a reader at this version, if it is valid from a sequence between {@code since} and {@code visible};
   * otherwise null. Its value may be {@link #ABSENT}.
   */
  @Nullable
  Entry get(int family, byte[] key, long readTimestamp, long since, long visible) {
    if (buckets == 0) return null;
    long hash = InternalKey.hash(family, key);
    int bucket = bucket(hash);
    int at = at(bucket);
    int found = find(at, hash);
    if (found < 0) return null;
    long place = (long) INDEX.getAcquire(index, found) & POSITION_MASK;
    long least = Math.max(since, index[at + LEAST]);
    return rings[bucket % RINGS].read(place, family, key, readTimestamp, least, visible);
  }

  /** Returns true once new rows overwrite old ones. */
  boolean isFull() {
    return full;
  }

  /** Returns the memory that a row takes with its part of the index, or 0 if it is too large to be cached. */
  static int rowBytes(byte[] key, byte[] value) {
    long bytes = (long) HEADER_BYTES + key.length + value.length;
    return bytes > MAX_ROW_BYTES ? 0 : (int) bytes + 2 * Long.BYTES;
  }

  /** Adds the result of a read that saw all writes up to a sequence. May skip it under contention. */
  void put(long hash, int family, byte[] key, long version, long expiryMillis, byte[] value, long visible) {
    if (buckets == 0) return;
    int bucket = bucket(hash);
    int at = at(bucket);
    Ring ring = rings[bucket % RINGS];
    if (index[at] > visible || !ring.fits(key, value) || !ring.locked.compareAndSet(false, true)) return;
    try {
      if (index[at] <= visible) add(ring, at, hash, ring.append(family, key, version, expiryMillis, value, visible));
    } finally {
      ring.locked.set(false);
    }
  }

  /**
   * Replaces the row that may have the same key, so that no key has two rows; otherwise the oldest row of the bucket.
   */
  private void add(Ring ring, int at, long hash, long place) {
    int to = find(at, hash);
    if (to < 0) {
      to = at + FIRST_ROW;
      for (int i = to + 1; i < at + BUCKET_LONGS; i++)
        if ((index[i] & POSITION_MASK) < (index[to] & POSITION_MASK)) to = i;
    }
    INDEX.setRelease(index, to, hash << POSITION_BITS | place);
    if (!full && place * UNIT >= ring.bytes.length) full = true;
  }

  /**
   * Loads the buckets and rows of keys into the processor's cache before they are read or written. None of these loads
   * depends on another, so the processor overlaps them; {@link #get} and {@link #update} would wait for each.
   *
   * @param hashes of the keys
   */
  void prefetch(long[] hashes) {
    if (buckets == 0 || hashes.length == 0) return;
    long sum = 0;
    for (long hash : hashes) sum += index[at(bucket(hash)) + FIRST_ROW];
    for (long hash : hashes) {
      int bucket = bucket(hash);
      int found = find(at(bucket), hash);
      if (found >= 0) sum += rings[bucket % RINGS].loadCacheLines(index[found] & POSITION_MASK);
    }
    // Uses the sum, so that the compiler cannot remove the loads.
    hashes[0] = sum;
  }

  /** Updates the row of a key that is written, if there is one. Removes the row if the new version is not cached. */
  void update(int family, byte[] key, long version, long expiryMillis, byte @Nullable [] value, long sequence) {
    long hash = InternalKey.hash(family, key);
    int bucket = bucket(hash);
    int at = at(bucket);
    Ring ring = rings[bucket % RINGS];
    if (!ring.locked.compareAndSet(false, true)) {
      // A put holds the ring. Instead of waiting, invalidate all rows of the bucket.
      index[at] = sequence;
      index[at + LEAST] = sequence;
      return;
    }
    try {
      index[at] = sequence;
      int found = find(at, hash);
      if (found < 0) return;
      long place = index[found] & POSITION_MASK;
      if (value == null || !ring.fits(key, value) || !ring.contains(place, family, key)) {
        INDEX.setRelease(index, found, 0L);
      } else if (!ring.overwrite(place, key, version, expiryMillis, value, sequence)) {
        add(ring, at, hash, ring.append(family, key, version, expiryMillis, value, sequence));
      }
    } finally {
      ring.locked.setRelease(false);
    }
  }

  private static final class Ring {
    final byte[] bytes;
    final AtomicBoolean locked = new AtomicBoolean();
    /** End of the last row, in units. No row begins at 0. */
    private volatile long end = 1;

    Ring(int length) {
      bytes = new byte[length];
    }

    boolean fits(byte[] key, byte[] value) {
      return HEADER_BYTES + key.length + value.length <= Math.min(MAX_ROW_BYTES, bytes.length);
    }

    private int at(long place) {
      return (int) (place * UNIT % bytes.length);
    }

    /** Reads a byte of each cache line of a row of usual length. */
    int loadCacheLines(long place) {
      int at = at(place);
      int last = bytes.length - 1;
      return bytes[at] + bytes[Math.min(at + LINE_BYTES, last)] + bytes[Math.min(at + 2 * LINE_BYTES, last)];
    }

    private boolean isOverwritten(long place) {
      return (end - place) * UNIT > bytes.length;
    }

    private boolean hasKey(int at, int family, byte[] key) {
      int from = at + HEADER_BYTES;
      return from + key.length <= bytes.length && (int) INT.get(bytes, at + KEY) == key(family, key)
          && Arrays.equals(bytes, from, from + key.length, key, 0, key.length);
    }

    private static int key(int family, byte[] key) {
      return family << 24 | key.length;
    }

    @Nullable
    Entry read(long place, int family, byte[] key, long readTimestamp, long least, long most) {
      int at = at(place);
      if (at + HEADER_BYTES > bytes.length) return null;
      // A seqlock: read `from`, then the row, then check that neither `from` nor the ring's end has passed the row.
      long from = (long) LONG.get(bytes, at);
      VarHandle.loadLoadFence();
      long version = (long) LONG.get(bytes, at + VERSION);
      long expiryMillis = (long) LONG.get(bytes, at + EXPIRY);
      if (from < least || from > most || version > readTimestamp || Timestamp.expired(expiryMillis, readTimestamp)) {
        return null;
      }
      if (!hasKey(at, family, key)) return null;
      int valueAt = at + HEADER_BYTES + key.length;
      int length = (int) INT.get(bytes, at + LENGTHS) >>> Short.SIZE;
      // A torn length must not read past the array; the check below would reject the row anyway.
      if (length != NO_VALUE && length > bytes.length - valueAt) return null;
      byte[] value = length == NO_VALUE ? ABSENT : Arrays.copyOfRange(bytes, valueAt, valueAt + length);
      VarHandle.loadLoadFence();
      return (long) LONG.get(bytes, at) == from && !isOverwritten(place)
          ? new Entry(key, value, version, expiryMillis)
          : null;
    }

    /** Returns true if the row at a position belongs to the key. The caller must have locked the ring. */
    boolean contains(long place, int family, byte[] key) {
      return !isOverwritten(place) && hasKey(at(place), family, key);
    }

    /** Appends a row and returns its position. */
    long append(int family, byte[] key, long version, long expiryMillis, byte[] value, long from) {
      int units = (HEADER_BYTES + key.length + value.length + UNIT - 1) / UNIT;
      long place = end;
      int at = at(place);
      // A row never wraps: if it does not fit before the array's end, it starts at the beginning.
      if (at + units * UNIT > bytes.length) {
        place += (bytes.length - at) / UNIT;
        at = 0;
      }
      // Before the first byte is written: readers of the old row check this afterwards.
      end = place + units;
      VarHandle.storeStoreFence();
      INT.set(bytes, at + KEY, key(family, key));
      System.arraycopy(key, 0, bytes, at + HEADER_BYTES, key.length);
      fill(at, units, key, version, expiryMillis, value, from);
      return place;
    }

    /** Overwrites a row with another version, if it fits. */
    boolean overwrite(long place, byte[] key, long version, long expiryMillis, byte[] value, long from) {
      int at = at(place);
      int units = (int) INT.get(bytes, at + LENGTHS) & 0xffff;
      if (HEADER_BYTES + key.length + value.length > units * UNIT) return false;
      // Invalidates the row for new readers; current readers notice the change at their second check.
      LONG.set(bytes, at, Long.MAX_VALUE);
      VarHandle.storeStoreFence();
      fill(at, units, key, version, expiryMillis, value, from);
      return true;
    }

    private void fill(int at, int units, byte[] key, long version, long expiryMillis, byte[] value, long from) {
      LONG.set(bytes, at + VERSION, version);
      LONG.set(bytes, at + EXPIRY, expiryMillis);
      INT.set(bytes, at + LENGTHS, (isAbsent(value) ? NO_VALUE : value.length) << Short.SIZE | units);
      System.arraycopy(value, 0, bytes, at + HEADER_BYTES + key.length, value.length);
      VarHandle.storeStoreFence();
      LONG.set(bytes, at, from);
    }
  }
}
