package nokv.vlog;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import nokv.api.TooNewException;
import nokv.api.TooOldException;

/**
 * The start of a value log segment.
 * <pre>
 *  0        4        8         12       16        20       24
 *  +--------+--------+---------+--------+---------+--------+
 *  | "NoKV" | "vlog" | version | bucket | segment | crc32c |
 *  +--------+--------+---------+--------+---------+--------+
 * </pre>
 * Little-endian; {@code crc32c} covers the bytes before it.
 */
final class SegmentHeader {
  static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  static final int VERSION = 2;
  /** The oldest version. Its checksums have no {@link #salt}. */
  static final int UNSALTED_VERSION = 1;
  static final int MAGIC = 0x564b6f4e; // "NoKV"
  static final int FORMAT = 0x676f6c76; // "vlog"

  static final int MAGIC_OFFSET = 0;
  static final int FORMAT_OFFSET = 4;
  static final int VERSION_OFFSET = 8;
  static final int BUCKET_OFFSET = 12;
  static final int SEGMENT_OFFSET = 16;
  static final int CRC_OFFSET = 20;
  static final int BYTES = 24;

  private SegmentHeader() {}

  static void write(MemorySegment target, int bucket, int segment) {
    target.set(INT, MAGIC_OFFSET, MAGIC);
    target.set(INT, FORMAT_OFFSET, FORMAT);
    target.set(INT, VERSION_OFFSET, VERSION);
    target.set(INT, BUCKET_OFFSET, bucket);
    target.set(INT, SEGMENT_OFFSET, segment);
    target.set(INT, CRC_OFFSET, checksum(target, CRC_OFFSET));
  }

  /**
   * Returns true if this is the header of the given segment. The version is evaluated only if the checksum is valid.
   *
   * @throws TooNewException a later release wrote the file
   */
  static boolean valid(MemorySegment header, int bucket, int segment, String path) {
    return isHeader(header, path) && header.get(INT, BUCKET_OFFSET) == bucket
        && header.get(INT, SEGMENT_OFFSET) == segment;
  }

  /**
   * Returns true if this is the header of any segment.
   *
   * @throws TooNewException a later release wrote the file
   */
  static boolean isHeader(MemorySegment header, String path) {
    if (header.get(INT, MAGIC_OFFSET) != MAGIC || header.get(INT, FORMAT_OFFSET) != FORMAT
        || header.get(INT, CRC_OFFSET) != checksum(header, CRC_OFFSET))
      return false;
    int version = header.get(INT, VERSION_OFFSET);
    if (version > VERSION)
      throw new TooNewException(path + " has value log format " + version + ", this release reads up to " + VERSION
          + ". Use a newer release.");
    if (version < UNSALTED_VERSION)
      throw new TooOldException(path + " has value log format " + version + ", this release reads " + UNSALTED_VERSION
          + " and later. Use an older release.");
    return true;
  }

  /** Returns what the checksums of a segment's records and footer are XORed with. Each segment has another, not 0. */
  static int salt(int segment) {
    return segment * 0x9e3779b1;
  }

  /**
   * Returns true if a stored checksum is valid in a segment. One without salt is valid in any version, because repair
   * cannot know the version of a destroyed header. A recycled file has none.
   */
  static boolean matches(int stored, int computed, int segment) {
    return stored == (computed ^ salt(segment)) || stored == computed;
  }

  /** Returns the checksum of the first {@code length} bytes. */
  static int checksum(MemorySegment bytes, long length) {
    var crc = new CRC32C();
    crc.update(bytes.asSlice(0, length).asByteBuffer());
    return (int) crc.getValue();
  }
}
