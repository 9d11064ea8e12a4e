package example.files;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;
import nokv.api.CorruptException;

/**
 * The content of one file.
 *
 * <pre>
 *  crc32c (4) | version (1) | family (1) | key length (4) | key | value
 * </pre>
 *
 * Big-endian. The checksum covers everything after itself.
 */
record ValueFile(int family, byte[] key, byte[] value) {
  static final int HEADER_BYTES = 10;
  private static final byte VERSION = 1;

  byte[] encode() {
    ByteBuffer file = ByteBuffer.allocate(HEADER_BYTES + key.length + value.length);
    file.putInt(0).put(VERSION).put((byte) family).putInt(key.length).put(key).put(value);
    return file.putInt(0, checksum(file.array())).array();
  }

  /** @throws CorruptException the file is incomplete or damaged */
  static ValueFile decode(String path, byte[] bytes) {
    ByteBuffer file = ByteBuffer.wrap(bytes);
    if (bytes.length < HEADER_BYTES || file.getInt() != checksum(bytes) || file.get() != VERSION) {
      throw new CorruptException(path + " is damaged, or has an unknown format; restore it from a backup");
    }
    int family = file.get() & 0xff;
    var key = new byte[file.getInt()];
    file.get(key);
    return new ValueFile(family, key, Arrays.copyOfRange(bytes, file.position(), bytes.length));
  }

  private static int checksum(byte[] bytes) {
    var crc = new CRC32C();
    crc.update(bytes, Integer.BYTES, bytes.length - Integer.BYTES);
    return (int) crc.getValue();
  }
}
