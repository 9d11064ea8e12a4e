package nokv.protocol.resp.commands.rdb;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * The small lists that Redis packs into one string: listpack, and the older ziplist, intset and zipmap. Reads all of
 * them and writes listpacks. Totals, counts, back-lengths and terminators must agree with the items, or the decoder
 * throws {@link RdbFormatException}: a length that it misreads would otherwise change the items after it.
 */
public final class PackedListCodec {
  private static final int END = 0xff;
  private static final int LISTPACK_HEADER_BYTES = 6;
  private static final int ZIPLIST_HEADER_BYTES = 10;
  /** The count in the header of a listpack or ziplist that has, or once had, too many items for 16 bits. */
  private static final int UNKNOWN_COUNT = 0xffff;
  /** In a ziplist or zipmap, four bytes of length follow. As the count of a zipmap, it means unknown. */
  private static final int LARGE = 0xfe;
  /** Bytes before a string of at least 4 KiB in a listpack. */
  private static final int LONG_STRING_HEAD_BYTES = 5;

  private PackedListCodec() {}

  private static ByteBuffer littleEndian(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  private static byte[] text(long value) {
    return Long.toString(value).getBytes(StandardCharsets.ISO_8859_1);
  }

  private static byte[] readBytes(ByteBuffer in, long count) {
    if (count < 0 || count > in.remaining()) throw new RdbFormatException();
    var bytes = new byte[(int) count];
    in.get(bytes);
    return bytes;
  }

  private static int readByte(ByteBuffer in) {
    if (!in.hasRemaining()) throw new RdbFormatException();
    return in.get() & 0xff;
  }

  /** A compressed list of short items takes a thousand times its length once it is decoded. */
  private static void add(List<byte[]> items, byte[] item) {
    items.add(item);
    if (items.size() % (1 << 14) == 0) HeapGuard.requireRoom(32L * items.size());
  }

  /** Reads a signed little-endian integer of up to eight bytes. */
  private static long readInteger(ByteBuffer in, int bytes) {
    long value = 0;
    for (int i = 0; i < bytes; i++) value |= (long) readByte(in) << 8 * i;
    int unused = 64 - 8 * bytes;
    return value << unused >> unused;
  }

  private static long readUnsigned(ByteBuffer in, int bytes) {
    return readInteger(in, bytes) & (1L << 8 * bytes) - 1;
  }

  private static void require(boolean condition, String problem) {
    if (!condition) throw new RdbFormatException(problem);
  }

  /** Decodes a listpack; integers are returned as text. */
  public static List<byte[]> listpack(byte[] packed) {
    ByteBuffer in = littleEndian(packed);
    require(readUnsigned(in, 4) == packed.length, "a listpack has a wrong size");
    long count = readUnsigned(in, 2);
    var items = new ArrayList<byte[]>();
    for (int head; (head = readByte(in)) != END;) {
      int from = in.position() - 1;
      add(items, listpackItem(in, head));
      readBackLength(in, in.position() - from);
    }
    require(!in.hasRemaining(), "a listpack has data after its end");
    require(count == items.size() || count == UNKNOWN_COUNT, "a listpack has a wrong count");
    return items;
  }

  /** Reads both forms, see {@link RdbDialect}. One file can have both, but only the padded one begins with 0. */
  private static void readBackLength(ByteBuffer in, int length) {
    int bytes = backLengthBytes(length, in.hasRemaining() && in.get(in.position()) == 0);
    for (int i = bytes - 1; i >= 0; i--) {
      require(readByte(in) == backLengthByte(length, i, bytes), "an item of a listpack has a wrong back-length");
    }
  }

  private static byte[] listpackItem(ByteBuffer in, int head) {
    if (head < 0x80) return text(head);
    if (head < 0xc0) return readBytes(in, head & 0x3f);
    if (head < 0xe0) return text(((head & 0x1f) << 8 | readByte(in)) << 19 >> 19);
    if (head < 0xf0) return readBytes(in, (head & 0xf) << 8 | readByte(in));
    return switch (head) {
      case 0xf0 -> readBytes(in, readUnsigned(in, 4));
      case 0xf1 -> text(readInteger(in, 2));
      case 0xf2 -> text(readInteger(in, 3));
      case 0xf3 -> text(readInteger(in, 4));
      case 0xf4 -> text(readInteger(in, 8));
      default -> throw new RdbFormatException();
    };
  }

  /** Returns the size of the back-length, which follows an item and has its length in groups of seven bits. */
  private static int backLengthBytes(int length, boolean padded) {
    int limit = padded && length > 127 ? length + 1 : length;
    return Math.ceilDiv(Integer.SIZE - Integer.numberOfLeadingZeros(limit), 7);
  }

  /** @param group 0 = the lowest, which is the last byte */
  private static int backLengthByte(int length, int group, int bytes) {
    return length >>> 7 * group & 0x7f | (group == bytes - 1 ? 0 : 0x80);
  }

  /** Returns true if the encoding of an item depends on {@link RdbDialect#padsBackLengths}. */
  public static boolean hasTwoForms(byte[] item) {
    int length = LONG_STRING_HEAD_BYTES + item.length;
    return backLengthBytes(length, true) != backLengthBytes(length, false);
  }

  /** Returns the size of an item in a listpack. */
  public static long itemBytes(byte[] item) {
    if (RedisNumbers.isLong(item)) return itemBytes(RedisNumbers.parseLong(item, 0, item.length));
    int length = item.length + (item.length < 64 ? 1 : item.length < 4096 ? 2 : LONG_STRING_HEAD_BYTES);
    return (long) length + backLengthBytes(length, true);
  }

  /** Returns the size of an integer in a listpack. */
  public static long itemBytes(long value) {
    if (value >= 0 && value < 128) return 2;
    return 1L + (value >= -4096 && value < 4096 ? 2 : 1 + integerBytes(value));
  }

  private static int integerBytes(long value) {
    return value == (short) value ? 2 : value << 40 >> 40 == value ? 3 : value == (int) value ? 4 : 8;
  }

  /** Encodes items as a listpack. Text that is an integer is stored as one, as readers of streams expect. */
  public static byte[] listpack(List<byte[]> items, RdbDialect dialect) {
    var out = new ByteArrayOutputStream();
    for (byte[] item : items) {
      var entry = new ByteArrayOutputStream();
      if (RedisNumbers.isLong(item)) {
        packInteger(entry, RedisNumbers.parseLong(item, 0, item.length));
      } else {
        if (item.length < 64) {
          entry.write(0x80 | item.length);
        } else if (item.length < 4096) {
          entry.write(0xe0 | item.length >>> 8);
          entry.write(item.length);
        } else {
          entry.write(0xf0);
          for (int i = 0; i < 4; i++) entry.write(item.length >>> 8 * i);
        }
        entry.writeBytes(item);
      }
      out.writeBytes(entry.toByteArray());
      int bytes = backLengthBytes(entry.size(), dialect.padsBackLengths());
      for (int i = bytes - 1; i >= 0; i--) out.write(backLengthByte(entry.size(), i, bytes));
    }
    out.write(END);
    var packed = new byte[LISTPACK_HEADER_BYTES + out.size()];
    littleEndian(packed).putInt(packed.length).putShort((short) Math.min(items.size(), UNKNOWN_COUNT))
        .put(out.toByteArray());
    return packed;
  }

  private static void packInteger(ByteArrayOutputStream entry, long value) {
    if (value >= 0 && value < 128) {
      entry.write((int) value);
      return;
    }
    if (value >= -4096 && value < 4096) {
      entry.write(0xc0 | (int) (value >>> 8 & 0x1f));
      entry.write((int) value);
      return;
    }
    int bytes = integerBytes(value);
    entry.write(bytes == 8 ? 0xf4 : 0xef + bytes);
    for (int i = 0; i < bytes; i++) entry.write((int) (value >>> 8 * i));
  }

  public static List<byte[]> ziplist(byte[] packed) {
    ByteBuffer in = littleEndian(packed);
    require(readUnsigned(in, 4) == packed.length, "a ziplist has a wrong size");
    long tail = readUnsigned(in, 4);
    long count = readUnsigned(in, 2);
    var items = new ArrayList<byte[]>();
    int last = ZIPLIST_HEADER_BYTES;
    for (int head; (head = readByte(in)) != END;) {
      int from = in.position() - 1;
      require(readLength(in, head) == from - last, "an item of a ziplist has a wrong length of its predecessor");
      add(items, ziplistItem(in, readByte(in)));
      last = from;
    }
    require(!in.hasRemaining(), "a ziplist has data after its end");
    require(tail == last, "a ziplist has a wrong offset of its last item");
    require(count == items.size() || count == UNKNOWN_COUNT, "a ziplist has a wrong count");
    return items;
  }

  /** Reads the rest of a length in a ziplist or zipmap. */
  private static long readLength(ByteBuffer in, int head) {
    require(head != END, "a packed list ends too early");
    return head == LARGE ? readUnsigned(in, 4) : head;
  }

  private static byte[] ziplistItem(ByteBuffer in, int head) {
    if (head < 0x40) return readBytes(in, head);
    if (head < 0x80) return readBytes(in, (head & 0x3f) << 8 | readByte(in));
    if (head >= 0xf1 && head <= 0xfd) return text(head - 0xf1);
    return switch (head) {
      case 0x80 -> readBytes(in, Integer.toUnsignedLong(Integer.reverseBytes((int) readInteger(in, 4))));
      case 0xc0 -> text(readInteger(in, 2));
      case 0xd0 -> text(readInteger(in, 4));
      case 0xe0 -> text(readInteger(in, 8));
      case 0xf0 -> text(readInteger(in, 3));
      case 0xfe -> text(readInteger(in, 1));
      default -> throw new RdbFormatException();
    };
  }

  public static List<byte[]> intset(byte[] packed) {
    ByteBuffer in = littleEndian(packed);
    int bytes = (int) readInteger(in, 4);
    long count = readInteger(in, 4);
    if (bytes != 2 && bytes != 4 && bytes != 8 || count * bytes != in.remaining()) throw new RdbFormatException();
    var items = new ArrayList<byte[]>();
    for (long previous = 0; in.hasRemaining();) {
      long member = readInteger(in, bytes);
      require(items.isEmpty() || member > previous, "an intset is out of order");
      add(items, text(member));
      previous = member;
    }
    return items;
  }

  public static List<byte[]> zipmap(byte[] packed) {
    ByteBuffer in = littleEndian(packed);
    int count = readByte(in);
    var items = new ArrayList<byte[]>();
    for (int head; (head = readByte(in)) != END;) {
      add(items, readBytes(in, readLength(in, head)));
      long length = readLength(in, readByte(in));
      int unused = readByte(in);
      add(items, readBytes(in, length));
      readBytes(in, unused); // what is left of a longer value
    }
    require(!in.hasRemaining(), "a zipmap has data after its end");
    require(2 * count == items.size() || count == LARGE, "a zipmap has a wrong count");
    return items;
  }
}
