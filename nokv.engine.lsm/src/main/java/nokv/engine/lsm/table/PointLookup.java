package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * The state of one point lookup, which is passed from source to source: the search target and, once a source has found
 * it, the result. May be reused with {@link #reset}. The search allocates nothing. Not thread-safe.
 */
public final class PointLookup {
  private byte[] target = new byte[64];
  private int length;
  private long version;
  private long sequence;
  private boolean skipLocks;
  private long hash;

  private final ValueHeader header = new ValueHeader();
  private long foundVersion;
  private long foundSequence;

  /**
   * Starts a search for the newest entry of the user key whose version is at most {@code version} and whose sequence is
   * at most {@code sequence}.
   *
   * @param passOver true to skip locks and rollbacks, as required to read values
   */
  public PointLookup reset(int family, byte[] userKey, long version, long sequence, boolean passOver) {
    int bytes = InternalKey.OVERHEAD_BYTES + userKey.length;
    if (target.length < bytes) target = new byte[Math.max(bytes, 2 * target.length)];
    length = InternalKey.encode(target, family, userKey, version, sequence);
    this.version = version;
    this.sequence = sequence;
    this.skipLocks = passOver;
    hash = BloomFilter.hash(target, length - InternalKey.TRAILER_BYTES);
    return this;
  }

  /** The internal key at which the search starts, at the start of an array. */
  public byte[] target() {
    return target;
  }

  /** Length of the internal key in {@link #target}. */
  public int length() {
    return length;
  }

  int userLength() {
    return length - InternalKey.TRAILER_BYTES;
  }

  long hash() {
    return hash;
  }

  /** Tests an entry of the key at or after the target. If it matches, records it as the result and returns true. */
  public boolean accept(long entryVersion, long entrySequence, MemorySegment value, long valueAt, int valueLength) {
    if (entrySequence > sequence || entryVersion > version) return false;
    header.read(value, valueAt, valueLength, entryVersion);
    return recordMatch(entryVersion, entrySequence);
  }

  /** Like the other {@link #accept}, for an entry in an array. */
  boolean accept(long entryVersion, long entrySequence, byte[] value, int valueAt, int valueLength) {
    if (entrySequence > sequence || entryVersion > version) return false;
    header.read(value, valueAt, valueLength, entryVersion);
    return recordMatch(entryVersion, entrySequence);
  }

  private boolean recordMatch(long entryVersion, long entrySequence) {
    if (skipLocks && header.isLockOrRollback()) return false;
    foundVersion = entryVersion;
    foundSequence = entrySequence;
    return true;
  }

  /** The value header of the result; valid as long as the source that holds it. */
  public ValueHeader header() {
    return header;
  }

  public long foundVersion() {
    return foundVersion;
  }

  /** Compares the result with another entry of the key: positive if the result is newer, and therefore hides it. */
  public int compareFoundTo(long otherVersion, long otherSequence) {
    return foundVersion == otherVersion
        ? Long.compare(foundSequence, otherSequence)
        : Long.compare(foundVersion, otherVersion);
  }

  public long foundSequence() {
    return foundSequence;
  }

  @Override
  public String toString() {
    return InternalKey.toString(Arrays.copyOf(target, length));
  }
}
