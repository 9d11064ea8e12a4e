package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import nokv.api.CorruptException;
import nokv.api.NoKVException;
import nokv.api.TooNewException;
import nokv.api.TooOldException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/**
 * The structure of a table file.
 * <pre>
 *  header              0        4        8         12       16
 *                      +--------+--------+---------+--------+
 *                      | "NoKV" | "sst " | version | crc32c |
 *                      +--------+--------+---------+--------+
 *  then blocks         0           n             n+1      n+5
 *                      +-----------+-------------+--------+
 *                      | content n | compression | crc32c |
 *                      +-----------+-------------+--------+
 *  data blocks, then the blocks of partitions, range tombstones, index and properties, in this order, and last the
 *  footer              0            8             12         48       52        56       60       64
 *                      +------------+-------------+--- x 4 --+--------+---------+--------+--------+
 *                      | offset u64 | length u32  |   ...    | crc32c | version | "sst " | "NoKV" |
 *                      +------------+-------------+----------+--------+---------+--------+--------+
 *                      four handles: partitions, range tombstones, index, properties
 * </pre>
 * Little-endian. The header's checksum covers the 12 bytes before it. A block's checksum covers its content, its
 * compression byte and its offset in the file (u64, not stored), which detects a block that was read from a wrong
 * position. The footer's checksum covers the 48 bytes before it and the 12 after it. Blocks are adjacent, without gaps.
 * Offsets and lengths refer to the content of a block. The exception is the handle of the partitions, which are many
 * blocks: its length includes all of them with their trailers.
 */
final class TableFormat {
  static final int VERSION = 3;
  static final int MAGIC = 0x564b6f4e; // "NoKV"
  static final int FORMAT = 0x20747373; // "sst "

  static final int HEADER_BYTES = 16;
  static final int HEADER_VERSION_OFFSET = 8;
  static final int HEADER_CRC_OFFSET = 12;

  static final int BLOCK_TRAILER_BYTES = 5;
  static final int HANDLE_BYTES = 12;
  static final int HANDLES = 4;
  static final int PARTITIONS = 0;
  static final int RANGES = 1;
  static final int INDEX = 2;
  static final int PROPERTIES = 3;

  static final int FOOTER_CRC_OFFSET = 48;
  static final int FOOTER_VERSION_OFFSET = 52;
  static final int FOOTER_FORMAT_OFFSET = 56;
  static final int FOOTER_MAGIC_OFFSET = 60;
  static final int FOOTER_BYTES = 64;

  /** Size of the uncompressed length at the start of a compressed block. */
  static final int PLAIN_LENGTH_BYTES = 4;
  /** Blocks are never compressed beyond this ratio, so a reader can reject implausible lengths. */
  static final int MAX_COMPRESSION_RATIO = 1024;

  static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /** Position of a block's content. */
  record Handle(long offset, int length) {
    long end() {
      return offset + length + BLOCK_TRAILER_BYTES;
    }
  }

  /** The decoded footer of a table. */
  record Footer(Handle[] handles) {
    /** The end of the data blocks. */
    long dataEnd() {
      return handles[PARTITIONS].offset;
    }
  }

  private TableFormat() {}

  static void writeHeader(MemorySegment target) {
    target.set(INT, 0, MAGIC);
    target.set(INT, 4, FORMAT);
    target.set(INT, HEADER_VERSION_OFFSET, VERSION);
    target.set(INT, HEADER_CRC_OFFSET, crc(target, 0, HEADER_CRC_OFFSET));
  }

  static void checkHeader(MemorySegment header, String path) {
    if (header.get(INT, 0) != MAGIC || header.get(INT, 4) != FORMAT
        || header.get(INT, HEADER_CRC_OFFSET) != crc(header, 0, HEADER_CRC_OFFSET)) {
      VfsFiles.requireDecrypted(path, header);
      throw corrupt(path, 0, "it does not begin with the header of a table");
    }
    checkVersion(header.get(INT, HEADER_VERSION_OFFSET), path);
  }

  private static void checkVersion(int version, String path) {
    if (version > VERSION)
      throw new TooNewException(path + " has table format " + version + ", this release reads up to " + VERSION
          + ". Use a newer release.");
    if (version < VERSION)
      throw new TooOldException(path + " has table format " + version + ", this release reads only " + VERSION
          + ". Export the data with NoKV 0.6.0, which still reads it.");
  }

  static void writeFooter(MemorySegment target, Handle[] handles) {
    for (int i = 0; i < HANDLES; i++) {
      target.set(LONG, (long) i * HANDLE_BYTES, handles[i].offset);
      target.set(INT, (long) i * HANDLE_BYTES + Long.BYTES, handles[i].length);
    }
    target.set(INT, FOOTER_VERSION_OFFSET, VERSION);
    target.set(INT, FOOTER_FORMAT_OFFSET, FORMAT);
    target.set(INT, FOOTER_MAGIC_OFFSET, MAGIC);
    target.set(INT, FOOTER_CRC_OFFSET, footerCrc(target));
  }

  /** @param at offset of the footer in the file */
  static Footer readFooter(MemorySegment footer, String path, long at) {
    if (footer.get(INT, FOOTER_MAGIC_OFFSET) != MAGIC || footer.get(INT, FOOTER_FORMAT_OFFSET) != FORMAT
        || footer.get(INT, FOOTER_CRC_OFFSET) != footerCrc(footer)) {
      throw corrupt(path, at, "it does not end with the footer of a table");
    }
    checkVersion(footer.get(INT, FOOTER_VERSION_OFFSET), path);
    var read = new Footer(handles(footer));
    if (!fits(read, at)) throw corrupt(path, at, "its footer is inconsistent");
    return read;
  }

  private static Handle[] handles(MemorySegment footer) {
    var handles = new Handle[HANDLES];
    for (int i = 0; i < HANDLES; i++) {
      handles[i] = new Handle(footer.get(LONG, (long) i * HANDLE_BYTES),
          footer.get(INT, (long) i * HANDLE_BYTES + Long.BYTES));
    }
    return handles;
  }

  /** Returns true if each section starts where the previous one ends. */
  private static boolean fits(Footer footer, long at) {
    for (int i = 0; i < HANDLES; i++) {
      Handle handle = footer.handles[i];
      long next = i + 1 < HANDLES ? footer.handles[i + 1].offset : at;
      if (handle.offset < HEADER_BYTES || handle.length < 0 || handle.offset + handle.length
          + trailer(i) != next)
        return false;
    }
    return true;
  }

  private static int trailer(int part) {
    return part == PARTITIONS ? 0 : BLOCK_TRAILER_BYTES;
  }

  /**
   * Returns the footer of a damaged table, as far as it can be reconstructed. Each number in it follows from its
   * neighbours, so one of them may be wrong. If more are, the result has no handles.
   *
   * @throws TooNewException a valid header or footer declares a later format
   * @throws TooOldException it declares an earlier one
   */
  static Footer salvageFooter(VfsFile file) {
    long at = file.size() - FOOTER_BYTES;
    var header = MemorySegment.ofArray(new byte[HEADER_BYTES]);
    if (file.read(0, header) == HEADER_BYTES) {
      try {
        checkHeader(header, file.path());
      } catch (CorruptException e) {
        // The footer has the version too.
      }
    }
    var footer = MemorySegment.ofArray(new byte[FOOTER_BYTES]);
    if (at < HEADER_BYTES || file.read(at, footer) < FOOTER_BYTES) return new Footer(new Handle[0]);
    try {
      return readFooter(footer, file.path(), at);
    } catch (CorruptException e) {
      return correctFooter(handles(footer), at);
    }
  }

  private static Footer correctFooter(Handle[] handles, long at) {
    var footer = new Footer(handles);
    if (fits(footer, at)) return footer;
    for (int i = 0; i < HANDLES; i++) {
      Handle before = handles[i];
      long next = i + 1 < HANDLES ? handles[i + 1].offset : at;
      handles[i] = new Handle(next - trailer(i) - before.length, before.length);
      if (fits(footer, at)) return footer;
      handles[i] = new Handle(before.offset,
          Math.clamp(next - trailer(i) - before.offset, -1, Integer.MAX_VALUE));
      if (fits(footer, at)) return footer;
      handles[i] = before;
    }
    return new Footer(new Handle[0]);
  }

  private static int footerCrc(MemorySegment footer) {
    var crc = new CRC32C();
    crc.update(footer.asSlice(0, FOOTER_CRC_OFFSET).asByteBuffer());
    crc.update(footer.asSlice(FOOTER_VERSION_OFFSET, FOOTER_BYTES - FOOTER_VERSION_OFFSET).asByteBuffer());
    return (int) crc.getValue();
  }

  static int blockCrc(MemorySegment content, byte compression, long offset) {
    var crc = new CRC32C();
    crc.update(content.asByteBuffer());
    crc.update(compression);
    for (int shift = 0; shift < Long.SIZE; shift += Byte.SIZE) crc.update((int) (offset >>> shift));
    return (int) crc.getValue();
  }

  static int crc(MemorySegment bytes, long at, long length) {
    var crc = new CRC32C();
    crc.update(bytes.asSlice(at, length).asByteBuffer());
    return (int) crc.getValue();
  }

  static NoKVException corrupt(String path, long offset, String what) {
    return new CorruptException(path + " is damaged at offset " + offset + ": " + what
        + ". Nothing was changed. " + TableReader.REMEDY);
  }
}
