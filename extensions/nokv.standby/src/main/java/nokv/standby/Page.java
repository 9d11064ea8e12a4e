package nokv.standby;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.api.WriteBatch;
import nokv.runtime.standby.StandbyRecord.Position;
import nokv.runtime.version.FormatLevel;

/**
 * One answer of a source, as it is sent and as a standby stores it; see {@code docs/reference/formats/standby.md}.
 *
 * @param position of the standby once it has applied this page and, in a round of changes, all others of the round
 * @param kind what follows
 * @param sourceMillis the source's time when it answered
 * @param writes puts and deletions, each key's in their order
 */
record Page(Position position, Kind kind, long sourceMillis, List<WriteBatch.Write> writes) {
  private static final int FIXED_BYTES = 3 + 4 * Long.BYTES + 2 * Integer.BYTES;
  private static final int WRITE_BYTES = 1 + 2 * Integer.BYTES;
  private static final int DELETED = -1;

  /** The order is part of the format. */
  enum Kind {
    /** More pages of the first copy or the round follow. */
    PART,
    /** The last page; the source has later changes. */
    LAST,
    /** The last page of a round with everything that was committed before it began. */
    CURRENT
  }

  byte[] encode() {
    long bytes = FIXED_BYTES + (long) position.key().length;
    for (WriteBatch.Write write : writes) {
      bytes += WRITE_BYTES + (write instanceof WriteBatch.Put put
          ? put.key().length + (long) put.value().length + Long.BYTES
          : ((WriteBatch.Delete) write).key().length);
    }
    var buffer = ByteBuffer.allocate(Math.toIntExact(bytes)).order(ByteOrder.LITTLE_ENDIAN);
    buffer.put((byte) FormatLevel.CURRENT).put((byte) List.of(Kind.values()).indexOf(kind)).putLong(sourceMillis)
        .putLong(position.sourceId()).putLong(position.version()).putLong(position.confirmed())
        .put((byte) position.family()).putInt(position.key().length).put(position.key());
    for (WriteBatch.Write write : writes) {
      buffer.put((byte) write.family().id());
      if (write instanceof WriteBatch.Put put) {
        buffer.putInt(put.key().length).put(put.key()).putInt(put.value().length).put(put.value())
            .putLong(put.expiryMillis());
      } else {
        byte[] key = ((WriteBatch.Delete) write).key();
        buffer.putInt(key.length).put(key).putInt(DELETED);
      }
    }
    return buffer.putInt(checksum(buffer.array())).array();
  }

  private static int checksum(byte[] page) {
    var crc = new CRC32C();
    crc.update(page, 0, page.length - Integer.BYTES);
    return (int) crc.getValue();
  }

  /** @throws CorruptException if this is not what {@link #encode} returned */
  static Page decode(byte[] page) {
    var buffer = ByteBuffer.wrap(page).order(ByteOrder.LITTLE_ENDIAN);
    if (page.length < FIXED_BYTES || buffer.getInt(page.length - Integer.BYTES) != checksum(page)) throw damaged();
    buffer.limit(page.length - Integer.BYTES);
    int level = buffer.get() & 0xff;
    if (level > FormatLevel.CURRENT) {
      throw new TooNewException("the source has format level " + level + ", and this release reads up to "
          + FormatLevel.CURRENT + "; upgrade the standby");
    }
    try {
      Kind kind = Kind.values()[buffer.get()];
      long sourceMillis = buffer.getLong();
      var position = new Position(buffer.getLong(), buffer.getLong(), buffer.getLong(), buffer.get() & 0xff,
          bytes(buffer, buffer.getInt()));
      var writes = new ArrayList<WriteBatch.Write>();
      while (buffer.hasRemaining()) {
        var family = CopiedData.family(buffer.get() & 0xff);
        byte[] key = bytes(buffer, buffer.getInt());
        int length = buffer.getInt();
        writes.add(length == DELETED
            ? new WriteBatch.Delete(family, key)
            : new WriteBatch.Put(family, key, bytes(buffer, length), buffer.getLong()));
      }
      return new Page(position, kind, sourceMillis, writes);
    } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
      throw damaged();
    }
  }

  private static byte[] bytes(ByteBuffer buffer, int length) {
    if (length < 0 || length > buffer.remaining()) throw damaged();
    byte[] bytes = new byte[length];
    buffer.get(bytes);
    return bytes;
  }

  private static CorruptException damaged() {
    return new CorruptException("a page of the source's data is damaged, or another program has sent it");
  }
}
