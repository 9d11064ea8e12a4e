package nokv.protocol.resp.replication.primary;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import nokv.protocol.resp.commands.type.CommandWriter;
import org.jspecify.annotations.Nullable;

/**
 * The commands for replicas as one stream of bytes, addressed by offset: the number of bytes before. Its end is held in
 * memory, in pieces that all replicas share. Thread-safe.
 */
final class ReplicationStream {
  static final int PIECE_BYTES = 64 << 10;

  private final List<byte[]> pieces = new ArrayList<>();
  /** Offset at which the first piece begins. */
  private long firstOffset;
  private long end;
  /** The database that is selected at the end; -1 = unknown. */
  private int database = -1;

  /** @param offset number of bytes before the start of this stream */
  ReplicationStream(long offset) {
    firstOffset = offset;
    end = offset;
  }

  synchronized long end() {
    return end;
  }

  /** Returns the offset of the first byte that {@link #read} can return. */
  synchronized long start() {
    return firstOffset;
  }

  /** Makes the stream start with the selection of a database for a replica that attaches here. */
  synchronized void forgetDatabase() {
    database = -1;
  }

  /**
   * Appends commands.
   *
   * @return true if this has started a new piece
   */
  synchronized boolean append(CommandWriter commands) {
    int before = pieces.size();
    if (commands.firstDatabase() >= 0 && commands.firstDatabase() != database) {
      var select = new CommandWriter();
      select.command("SELECT", 1).add(commands.firstDatabase());
      append(select.bytes(), select.start(), select.length());
    }
    append(commands.bytes(), commands.start(), commands.length());
    if (commands.lastDatabase() >= 0) database = commands.lastDatabase();
    return pieces.size() > before;
  }

  private void append(byte[] bytes, int from, int count) {
    for (int done = 0; done < count;) {
      int at = (int) ((end - firstOffset) % PIECE_BYTES);
      if (at == 0) pieces.add(new byte[PIECE_BYTES]);
      int part = Math.min(count - done, PIECE_BYTES - at);
      System.arraycopy(bytes, from + done, pieces.getLast(), at, part);
      done += part;
      end += part;
    }
  }

  /** Returns bytes from an offset on, as many as are together, or null at the end. They are not copied. */
  synchronized @Nullable ByteBuf read(long offset) {
    if (offset == end) return null;
    if (offset < firstOffset) throw new IllegalStateException("offset " + offset + " is no longer held");
    int piece = (int) ((offset - firstOffset) / PIECE_BYTES);
    int at = (int) ((offset - firstOffset) % PIECE_BYTES);
    int count = (int) Math.min(PIECE_BYTES - at, end - offset);
    return Unpooled.wrappedBuffer(pieces.get(piece), at, count);
  }

  /** Drops the pieces before an offset. */
  synchronized void trim(long offset) {
    int dropped = (int) ((Math.clamp(offset, firstOffset, end) - firstOffset) / PIECE_BYTES);
    if (dropped == 0) return;
    pieces.subList(0, dropped).clear();
    firstOffset += (long) dropped * PIECE_BYTES;
  }
}
