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
 * The start of a file, as it was read. That of an encrypted file has two copies of the key record, at 0 and 4096, and an
 * {@link UndoRecord} at 256. The content begins at 4608. In version 1 the second copy is at 96, and the content at 512.
 * <pre>
 *  0            8         12       20                 92       96
 *  +------------+---------+--------+------------------+--------+
 *  | "nokv-enc" | version | key ID | wrapped data key | crc32c |
 *  +------------+---------+--------+------------------+--------+
 * </pre>
 * Little-endian, except the ID. {@code crc32c} covers the bytes before it. With two copies, neither a lost page nor a
 * torn change of the master key loses the file.
 */
final class FileHeader {
  /** Where the content of a new file begins. */
  static final int BYTES = 4608;
  static final int UNDO_OFFSET = 256;
  private static final int VERSION = 2;
  private static final int SECTOR_BYTES = 512;
  private static final int COPY_OFFSET = 4096;
  private static final int VERSION_1_COPY_OFFSET = 96;
  /** Not {@code NoKV}, with which the plain files of a store begin. */
  private static final byte[] MAGIC = "nokv-enc".getBytes(US_ASCII);
  private static final byte[] PLAIN_MAGIC = "NoKV".getBytes(US_ASCII);
  private static final int VERSION_OFFSET = 8;
  private static final int KEY_ID_OFFSET = 12;
  private static final int KEY_OFFSET = 20;
  private static final int CRC_OFFSET = 92;
  private static final int RECORD_BYTES = 96;

  private final String path;
  private final byte[] bytes = new byte[COPY_OFFSET + RECORD_BYTES];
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
    record = findRecord();
    if (hasKey() && version() != 1 && version() != VERSION) {
      throw new TooNewException(path + " is encrypted in format version " + version() + "; this build reads up to "
          + VERSION + ": use a newer build");
    }
  }

  private int findRecord() {
    // A plain file has the values of users where the copies would be.
    if (hasPlainMagic()) return -1;
    for (int at : new int[] {0, VERSION_1_COPY_OFFSET, COPY_OFFSET}) if (isValid(at)) return at;
    return -1;
  }

  private int version() {
    return view.getInt(record + VERSION_OFFSET);
  }

  /** Returns the offset of the key record that was not used. */
  private int otherRecord() {
    return record != 0 ? 0 : version() == 1 ? VERSION_1_COPY_OFFSET : COPY_OFFSET;
  }

  /** Returns where the content of this encrypted file begins. */
  int contentOffset() {
    return version() == 1 ? SECTOR_BYTES : BYTES;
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
    byte[] record = encodeRecord(VERSION, keys, dataKey);
    return MemorySegment.ofArray(ByteBuffer.allocate(BYTES).put(0, record).put(COPY_OFFSET, record).array());
  }

  private static byte[] encodeRecord(int version, MasterKeys keys, byte[] dataKey) {
    var record = ByteBuffer.allocate(RECORD_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    record.put(0, MAGIC).putInt(VERSION_OFFSET, version).putLong(KEY_ID_OFFSET, Long.reverseBytes(keys.currentId()));
    return record.put(KEY_OFFSET, keys.wrap(dataKey)).putInt(CRC_OFFSET, crc(record.array(), 0, CRC_OFFSET)).array();
  }

  /** Gives both key records the current master key, durably. Returns false if they had it. */
  boolean rewrap(VfsFile stored, MasterKeys keys) {
    byte[] wanted = encodeRecord(version(), keys, dataKey(keys));
    boolean changed = false;
    // The record in use is last: the other one may be damaged, and must not keep a key that the file no longer names.
    for (int at : new int[] {otherRecord(), record}) {
      if (!matches(at, wanted, RECORD_BYTES)) {
        stored.write(at, MemorySegment.ofArray(wanted));
        changed = true;
      }
      // Also without a change: a killed run may have left it unsynced, and the earlier key is about to be destroyed.
      stored.sync();
    }
    return changed;
  }

  /** Replaces a damaged key record by the valid one. A power loss before the first sync can leave just one, too. */
  void restoreCopy(VfsFile stored) {
    if (hasKey() && !isValid(otherRecord())) {
      stored.write(otherRecord(), MemorySegment.ofArray(bytes).asSlice(record, RECORD_BYTES));
    }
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

  /** Returns true if the first sector has only zeros, as after a power loss before the first sync. */
  boolean isZero() {
    return matches(0, new byte[SECTOR_BYTES], SECTOR_BYTES);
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
