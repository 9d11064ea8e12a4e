package nokv.protocol.resp.commands.rdb;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.commands.storage.record.Metadata;

/**
 * Decodes Roaring bitmaps, as Redis stores sparse bitmaps from 8.12 on, to the strings that all others have. The format
 * is the portable one of <a href="https://github.com/RoaringBitmap/RoaringFormatSpec">RoaringFormatSpec</a>: the upper
 * bits of a position choose a container, which has the lower 16 as a list, as runs or as a bitmap.
 */
final class RoaringDecoder {
  private static final int WITHOUT_RUNS = 12346;
  private static final int WITH_RUNS = 12347;
  /** With fewer containers and with runs, there are no offsets. */
  private static final int FIRST_WITH_OFFSETS = 4;
  private static final int LONGEST_LIST = 4096;
  private static final int CONTAINER_BYTES = 8192;

  private final ByteBuffer in;
  private final byte[] bits;
  /** Number of positions read so far. */
  private long ones;

  private RoaringDecoder(byte[] encoded, int length) {
    this.in = ByteBuffer.wrap(encoded).order(ByteOrder.LITTLE_ENDIAN);
    HeapGuard.requireRoom(3L * length); // with its record, and that in the log
    this.bits = new byte[length];
  }

  /**
   * Returns the string with these bits.
   *
   * @param length of the string in bytes
   * @throws RdbFormatException if the data are damaged or the string is longer than a string may be
   */
  static byte[] decode(byte[] encoded, long length) {
    if (length < 0 || length > Metadata.MAX_STRING_BYTES) {
      throw new RdbFormatException("a bitmap of " + length + " bytes");
    }
    var decoder = new RoaringDecoder(encoded, (int) length);
    try {
      for (long parts = decoder.in.getLong(); parts > 0; parts--) decoder.part((long) decoder.in.getInt() << 32);
    } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
      throw new RdbFormatException("a bitmap is damaged");
    }
    if (decoder.in.hasRemaining()) throw new RdbFormatException("a bitmap has a wrong length");
    return decoder.bits;
  }

  private int unsignedShort() {
    return in.getShort() & 0xffff;
  }

  private void part(long base) {
    int first = in.position();
    int cookie = in.getInt();
    boolean runs = (cookie & 0xffff) == WITH_RUNS;
    if (!runs && cookie != WITHOUT_RUNS) throw new RdbFormatException("a bitmap has an unknown format");
    int count = runs ? (cookie >>> 16) + 1 : in.getInt();
    if (count < 0 || count > 1 << 16) throw new RdbFormatException("a bitmap has " + count + " parts");
    var isRun = new byte[runs ? (count + 7) / 8 : 0];
    in.get(isRun);
    var keys = new int[count];
    var sizes = new int[count];
    for (int i = 0; i < count; i++) {
      keys[i] = unsignedShort();
      sizes[i] = unsignedShort() + 1;
    }
    var offsets = new int[!runs || count >= FIRST_WITH_OFFSETS ? count : 0];
    for (int i = 0; i < offsets.length; i++) offsets[i] = in.getInt();
    for (int i = 0; i < count; i++) {
      if (offsets.length > 0 && offsets[i] != in.position() - first) {
        throw new RdbFormatException("a part of a bitmap has a wrong offset");
      }
      long start = base + ((long) keys[i] << 16);
      long before = ones;
      if (runs && (isRun[i / 8] >> i % 8 & 1) != 0) runs(start);
      else if (sizes[i] <= LONGEST_LIST) list(start, sizes[i]);
      else bitmap(start);
      if (ones - before != sizes[i]) throw new RdbFormatException("a part of a bitmap has a wrong count");
    }
  }

  private void runs(long start) {
    for (int count = unsignedShort(); count > 0; count--) {
      long first = start + unsignedShort();
      for (int left = unsignedShort(); left >= 0; left--) set(first + left);
    }
  }

  private void list(long start, int count) {
    for (int i = 0; i < count; i++) set(start + unsignedShort());
  }

  private void bitmap(long start) {
    for (int i = 0; i < CONTAINER_BYTES; i++) {
      int reversed = Integer.reverse(in.get()) >>> 24;
      ones += Integer.bitCount(reversed);
      if (reversed != 0) bits[Math.toIntExact((start >>> 3) + i)] = (byte) reversed;
    }
  }

  private void set(long position) {
    ones++;
    bits[Math.toIntExact(position >>> 3)] |= (byte) (0x80 >> (position & 7));
  }
}
