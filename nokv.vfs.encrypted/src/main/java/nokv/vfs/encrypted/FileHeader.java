package nokv.vfs.encrypted;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;
import nokv.api.TooNewException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/**
 * The first sector of a file, as it was read. That of an encrypted file has two copies of the key record, at 0 and 96,
 * and an {@link UndoRecord} at 256.
 * <pre>
 *  0            8         12       20                 92       96
 *  +------------+---------+--------+------------------+--------+
 *  | "nokv-enc" | version | key ID | wrapped data key | crc32c |
 *  +------------+---------+--------+------------------+--------+
 * </pre>
 * Little-endian, except the ID. {@code crc32c} covers the bytes before it. With two copies, neither a flipped bit nor a
 * torn change of the master key loses the file.
 */
final class FileHeader {
  static final int BYTES = 512;
  static final int UNDO_OFFSET = 256;
  private static final int VERSION = 1;
  /** Not {@code NoKV}: {@code repair} of earlier releases would take the file for a damaged one of theirs. */
  private static final byte[] MAGIC = "nokv-enc".getBytes(US_ASCII);
  private static final byte[] PLAIN_MAGIC = "NoKV".getBytes(US_ASCII);
  private static final int VERSION_OFFSET = 8;
  private static final int KEY_ID_OFFSET = 12;
  private static final int KEY_OFFSET = 20;
  private static final int CRC_OFFSET = 92;
  private static final int RECORD_BYTES = 96;

  private final String path;
  private final byte[] bytes = new byte[BYTES];
  private final ByteBuffer view = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  private final int length;
  /** Offset of the first valid key record; -1 = none. */
  private final int record;

  /**
   * Reads the header.
   *
   * @param stored the file beneath the encryption
   * @throws TooNewException if a later release wrote it
   */
  FileHeader(VfsFile stored) {
    path = stored.path();
    length = stored.read(0, MemorySegment.ofArray(bytes));
    record = isValid(0) ? 0 : isValid(RECORD_BYTES) ? RECORD_BYTES : -1;
    if (hasKey() && view.getInt(record + VERSION_OFFSET) != VERSION) {
      throw new TooNewException(path + " is encrypted in format version " + view.getInt(record + VERSION_OFFSET)
          + "; this build reads up to " + VERSION + ": use a newer build");
    }
  }

  private boolean isValid(int at) {
    return matches(at, MAGIC, MAGIC.length) && view.getInt(at + CRC_OFFSET) == crc(bytes, at, CRC_OFFSET);
  }

  private boolean matches(int at, byte[] expected, int count) {
    return Arrays.equals(bytes, at, at + count, expected, 0, count);
  }

  static int crc(byte[] bytes, int offset, int length) {
    var crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
  }

  /** Returns the header of a new file. */
  static MemorySegment encode(MasterKeys keys, byte[] dataKey) {
    var header = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
    header.put(0, MAGIC).putInt(VERSION_OFFSET, VERSION).putLong(KEY_ID_OFFSET, Long.reverseBytes(keys.currentId()));
    header.put(KEY_OFFSET, keys.wrap(dataKey)).putInt(CRC_OFFSET, crc(header.array(), 0, CRC_OFFSET));
    return MemorySegment.ofArray(header.put(RECORD_BYTES, header.array(), 0, RECORD_BYTES).array());
  }

  /** Returns both key records for the current master key, or null if the file has exactly those. */
  @Nullable
  MemorySegment rewrap(MasterKeys keys) {
    MemorySegment records = encode(keys, dataKey(keys)).asSlice(0, 2 * RECORD_BYTES);
    return records.mismatch(MemorySegment.ofArray(bytes).asSlice(0, records.byteSize())) < 0 ? null : records;
  }

  /** Returns true if the file is encrypted, and its header is readable. */
  boolean hasKey() {
    return record >= 0;
  }

  /** Returns true if the file has bytes, and neither a whole header nor the start of one. */
  boolean isPlain() {
    return !hasKey() && !matches(0, MAGIC, Math.min(length, MAGIC.length));
  }

  /** Returns true if the file begins as NoKV's plain formats do, and so is no encrypted one that was damaged. */
  boolean hasPlainMagic() {
    return matches(0, PLAIN_MAGIC, PLAIN_MAGIC.length);
  }

  /** Returns true if the sector has only zeros, as after a power loss before the first sync. */
  boolean isZero() {
    return matches(0, new byte[BYTES], BYTES);
  }

  long keyId() {
    return Long.reverseBytes(view.getLong(record + KEY_ID_OFFSET));
  }

  byte[] dataKey(MasterKeys keys) {
    return keys.unwrap(keyId(), Arrays.copyOfRange(bytes, record + KEY_OFFSET, record + CRC_OFFSET), path);
  }

  @Nullable
  UndoRecord undo() {
    return UndoRecord.decode(bytes, UNDO_OFFSET);
  }
}
