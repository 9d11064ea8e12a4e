package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/**
 * The value part of an entry in memtables and tables: the kind of the version, and its value or a pointer to it.
 * <pre>
 *  0     1
 *  +-----+----------------+-------------------+-------------------+
 *  | tag | [age (varint)] | [expiry (varint)] | value, or pointer |
 *  +-----+----------------+-------------------+-------------------+
 *  pointer: bucket, segment, offset, length (four varints)
 * </pre>
 * {@code tag}: bits 0–2 the {@link Kind}, 8 = has a start timestamp (otherwise 0), 16 = has an expiry (otherwise 0), 32
 * = a pointer instead of the value. {@code age} is the version minus the start timestamp, which is a small number
 * although timestamps are large. {@code expiry} is in milliseconds. The value extends to the end of the entry.
 *
 * <p>An instance is a reusable view: {@link #read} positions it, and only {@link #value} and {@link #pointer} allocate.
 * Not thread-safe.
 */
public final class ValueHeader {
  static final int KIND_MASK = 7;
  static final int HAS_START = 8;
  static final int HAS_EXPIRY = 16;
  static final int IS_POINTER = 32;
  /** Maximum size of a header without the inline value. */
  public static final int MAX_BYTES = 1 + 2 * Varint.MAX_BYTES + 3 * Varint.MAX_INT_BYTES + Varint.MAX_BYTES;

  private static final MemorySegment NOTHING = MemorySegment.ofArray(new byte[0]);

  private MemorySegment segment = NOTHING;
  /**
   * The array that holds the header, if it is in a block of a table; the segment is then unused. Reading blocks through
   * segments would make a scan a fifth slower.
   */
  private byte @Nullable [] array;
  /** The array of the last {@link #view}, and a read-only view of all of it: adjacent entries share a block. */
  private byte @Nullable [] viewedArray;
  private MemorySegment arrayView = NOTHING;
  private int tag = Kind.DELETE.code();
  private long start;
  private long expiry;
  private long valueAt;
  private int valueLength;

  /** Writes the header of an inline value to {@code target}. Returns the position after it, where the value belongs. */
  public static long write(MemorySegment target, long at, long version, Kind kind, long start, long expiryMillis) {
    return write(target, at, kind.code(), version, start, expiryMillis);
  }

  /** Writes the header of a value in the value store, including the pointer. Returns the position after it. */
  public static long writePointer(MemorySegment target, long at, long version, Kind kind, long start,
      long expiryMillis, ValuePointer pointer) {
    at = write(target, at, kind.code() | IS_POINTER, version, start, expiryMillis);
    at = Varint.put(target, at, pointer.bucket());
    at = Varint.put(target, at, pointer.segment());
    at = Varint.put(target, at, pointer.offset());
    return Varint.put(target, at, pointer.length());
  }

  private static long write(MemorySegment target, long at, int kind, long version, long start, long expiryMillis) {
    target.set(ValueLayout.JAVA_BYTE, at++,
        (byte) (kind | (start != 0 ? HAS_START : 0) | (expiryMillis != 0 ? HAS_EXPIRY : 0)));
    if (start != 0) at = Varint.put(target, at, version - start);
    if (expiryMillis != 0) at = Varint.put(target, at, expiryMillis);
    return at;
  }

  /** Returns the number of bytes that {@link #write} writes. */
  public static int bytes(long version, long start, long expiryMillis) {
    return 1 + (start != 0 ? Varint.bytes(version - start) : 0) + (expiryMillis != 0 ? Varint.bytes(expiryMillis) : 0);
  }

  /** Returns the number of bytes that {@link #writePointer} writes. */
  public static int bytes(long version, long start, long expiryMillis, ValuePointer pointer) {
    return bytes(version, start, expiryMillis) + Varint.bytes(pointer.bucket()) + Varint.bytes(pointer.segment())
        + Varint.bytes(pointer.offset())
        + Varint.bytes(pointer.length());
  }

  /**
   * Positions this view at the header at {@code at}; {@code length} includes the value, and {@code version} is that of
   * the key. Valid as long as the memory is.
   */
  public ValueHeader read(MemorySegment source, long at, int length, long version) {
    segment = source;
    array = null;
    long end = at + length;
    tag = source.get(ValueLayout.JAVA_BYTE, at++);
    start = 0;
    expiry = 0;
    if ((tag & HAS_START) != 0) {
      long age = Varint.get(source, at);
      at += Varint.bytes(age);
      start = version - age;
    }
    if ((tag & HAS_EXPIRY) != 0) {
      expiry = Varint.get(source, at);
      at += Varint.bytes(expiry);
    }
    valueAt = at;
    valueLength = (int) (end - at);
    return this;
  }

  /** Like the other {@link #read}, for a header in an array. */
  ValueHeader read(byte[] source, int at, int length, long version) {
    array = source;
    int end = at + length;
    tag = source[at++];
    start = 0;
    expiry = 0;
    if ((tag & HAS_START) != 0) {
      long age = Varint.get(source, at);
      at += Varint.bytes(age);
      start = version - age;
    }
    if ((tag & HAS_EXPIRY) != 0) {
      expiry = Varint.get(source, at);
      at += Varint.bytes(expiry);
    }
    valueAt = at;
    valueLength = end - at;
    return this;
  }

  /** Returns true for locks and rollbacks, which readers skip to find an older version. */
  boolean isLockOrRollback() {
    int kindCode = tag & KIND_MASK;
    return kindCode == Kind.LOCK_ONLY.code() || kindCode == Kind.ROLLBACK.code();
  }

  public Kind kind() {
    return Kind.of(tag & KIND_MASK);
  }

  /** The start timestamp; 0 = unknown. */
  public long startTimestamp() {
    return start;
  }

  /** The expiry in milliseconds; 0 = never. */
  public long expiryMillis() {
    return expiry;
  }

  public boolean isPointer() {
    return (tag & IS_POINTER) != 0;
  }

  /** The pointer to the value; only if {@link #isPointer}. */
  public ValuePointer pointer() {
    MemorySegment segment = array == null ? this.segment : MemorySegment.ofArray(array);
    long at = valueAt;
    long bucket = Varint.get(segment, at);
    at += Varint.bytes(bucket);
    long number = Varint.get(segment, at);
    at += Varint.bytes(number);
    long offset = Varint.get(segment, at);
    at += Varint.bytes(offset);
    return new ValuePointer((int) bucket, (int) number, offset, (int) Varint.get(segment, at));
  }

  /** A copy of the inline value. */
  public byte[] value() {
    if (array != null) return Arrays.copyOfRange(array, (int) valueAt, (int) valueAt + valueLength);
    byte[] copy = new byte[valueLength];
    MemorySegment.copy(segment, ValueLayout.JAVA_BYTE, valueAt, copy, 0, valueLength);
    return copy;
  }

  /** A read-only view of the inline value; valid as long as the memory is. */
  @SuppressWarnings("ReferenceEquality") // the view is of one array, not of its content
  public MemorySegment view() {
    if (array == null) return segment.asSlice(valueAt, valueLength).asReadOnly();
    if (array != viewedArray) {
      viewedArray = array;
      arrayView = MemorySegment.ofArray(array).asReadOnly();
    }
    return arrayView.asSlice(valueAt, valueLength);
  }

  public int valueLength() {
    return valueLength;
  }
}
