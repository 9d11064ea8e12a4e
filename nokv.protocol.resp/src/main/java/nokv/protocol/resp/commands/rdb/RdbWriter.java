package nokv.protocol.resp.commands.rdb;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.Consumer;
import nokv.api.CorruptException;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import org.jspecify.annotations.Nullable;

/**
 * Writes Redis's RDB encoding, either to memory, for the payload of DUMP, or piece by piece to a {@link Sink}, for
 * files of any size. Not thread-safe.
 */
public final class RdbWriter {
  /** RDB version of Redis 7.0, the first with functions and the current encoding of streams. */
  public static final int VERSION = 10;
  /** RDB version of Redis 4.0, the first with binary scores and the values of modules. */
  public static final int BINARY_SCORES_VERSION = 8;
  /** First version with hashes whose fields expire: that of Redis 7.4. */
  public static final int EXPIRING_FIELDS_VERSION = 12;
  /** Valkey's first version with hashes whose fields expire: that of 9.0. */
  public static final int VALKEY_EXPIRING_FIELDS_VERSION = RdbVersion.FIRST_VALKEY;
  /** RDB version of Redis 8.8, which marks back-lengths without padding, see {@link RdbDialect}. */
  public static final int SHORT_BACK_LENGTHS_VERSION = 14;
  /** RDB version of Redis 2.6, the first with DUMP. */
  public static final int FIRST_VERSION = 6;
  /** Length of the footer of a payload: version and checksum. */
  static final int FOOTER_BYTES = 10;
  private static final int PAYLOAD_BYTES = 256;
  private static final int PIECE_BYTES = 64 << 10;

  /** Receives the output piece by piece. */
  @FunctionalInterface
  public interface Sink {
    /**
     * Processes the next bytes.
     *
     * @param bytes contains them from its start; reused after the call
     */
    void write(byte[] bytes, int count);
  }

  private final @Nullable Sink sink;
  private final RdbDialect dialect;
  private byte[] buffer;
  private int size;
  /** Number and checksum of the bytes that have left the buffer. */
  private long flushed;
  private long checksum;

  /** Creates a writer to memory, see {@link #finish(int)}. */
  public RdbWriter() {
    this.sink = null;
    this.dialect = RdbDialect.REDIS;
    this.buffer = new byte[PAYLOAD_BYTES];
  }

  /** Creates a writer that passes its output on and holds at most 64 KiB of it. */
  public RdbWriter(Sink sink) {
    this(sink, RdbDialect.REDIS);
  }

  /** Like {@link #RdbWriter(Sink)}, for a known reader. */
  public RdbWriter(Sink sink, RdbDialect dialect) {
    this.sink = sink;
    this.dialect = dialect;
    this.buffer = new byte[PIECE_BYTES];
  }

  public RdbDialect dialect() {
    return dialect;
  }

  /** Returns the first bytes of a file. They have the same length in all versions. */
  public static byte[] header(int version) {
    return String.format(Locale.ROOT, RdbVersion.isOfValkey(version) ? "VALKEY%03d" : "REDIS%04d", version)
        .getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Makes room for at least one byte, and if possible for {@code count}. Returns the room. */
  private int reserve(int count) {
    if (buffer.length - size >= count) return buffer.length - size;
    long doubled = Math.min(2L * size, HeapGuard.MAX_ARRAY_BYTES);
    if (sink != null) flush(sink);
    else buffer = HeapGuard.copyOf(buffer, Math.max((long) size + count, doubled));
    return buffer.length - size;
  }

  private void flush(Sink target) {
    checksum = Crc64.update(checksum, buffer, 0, size);
    target.write(buffer, size);
    flushed += size;
    size = 0;
  }

  public void writeType(int code) {
    reserve(1);
    buffer[size++] = (byte) code;
  }

  /** Writes an unsigned length in 6, 14, 32 or 64 bits, depending on its value. */
  public void writeLength(long length) {
    if (length >= 0 && length < 0x40) {
      writeType((int) length);
    } else if (length >= 0 && length < 0x4000) {
      writeBigEndian(0x4000 | length, 2);
    } else if (length >= 0 && length <= 0xffff_ffffL) {
      writeType(0x80);
      writeBigEndian(length, 4);
    } else {
      writeType(0x81);
      writeBigEndian(length, 8);
    }
  }

  public void writeBigEndian(long value, int bytes) {
    reserve(bytes);
    for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) buffer[size++] = (byte) (value >>> shift);
  }

  public void writeLittleEndian(long value, int bytes) {
    reserve(bytes);
    for (int i = 0; i < bytes; i++) buffer[size++] = (byte) (value >>> 8 * i);
  }

  public void writeString(byte[] bytes) {
    writeString(bytes, 0, bytes.length);
  }

  public void writeString(byte[] bytes, int from, int count) {
    writeLength(count);
    writeBytes(bytes, from, count);
  }

  /** Writes bytes as they are, such as a part of a string whose length is written already. */
  public void writeBytes(byte[] bytes, int from, int count) {
    for (int done = 0; done < count;) {
      int part = Math.min(reserve(count - done), count - done);
      System.arraycopy(bytes, from + done, buffer, size, part);
      size += part;
      done += part;
    }
  }

  /** Writes zero bytes. */
  public void writeZeros(long count) {
    for (long left = count; left > 0;) {
      int part = (int) Math.min(reserve((int) Math.min(left, PIECE_BYTES)), left);
      Arrays.fill(buffer, size, size + part, (byte) 0);
      size += part;
      left -= part;
    }
  }

  /**
   * Returns what was written to memory, with the footer of a payload.
   *
   * @param version lowest RDB version that has the encoding of everything written, so that older releases of Redis
   *     accept it
   */
  public byte[] finish(int version) {
    writeLittleEndian(version, 2);
    writeLittleEndian(Crc64.of(buffer, size), Long.BYTES);
    return HeapGuard.copyOf(buffer, size);
  }

  /**
   * Writes the checksum of a file and passes the last bytes on.
   *
   * @param written the first bytes as they were written
   * @param replaced the same number of bytes that the file begins with now
   */
  public void finishFile(byte[] written, byte[] replaced) {
    Sink target = java.util.Objects.requireNonNull(sink);
    flush(target);
    long difference = Crc64.of(written, written.length) ^ Crc64.of(replaced, replaced.length);
    writeLittleEndian(checksum ^ Crc64.appendZeros(difference, flushed - written.length), Long.BYTES);
    flush(target);
  }

  /** Writes the size of a collection, then each element of an iterator while it is read. Closes the iterator. */
  public void writeElements(long size, ElementIterator iterator, Consumer<ElementIterator> write) {
    long written = 0;
    try (iterator) {
      writeLength(size);
      for (; iterator.next(); written++) write.accept(iterator);
    }
    checkCount(size, written);
  }

  /** Stops at a wrong size: readers of the output would take what follows for elements. */
  public static void checkCount(long expected, long found) {
    if (expected == found) return;
    throw new CorruptException("a Redis value has " + found + " elements or bytes, but its size is " + expected
        + "; run check");
  }
}
