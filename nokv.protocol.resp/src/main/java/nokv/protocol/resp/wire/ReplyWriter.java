package nokv.protocol.resp.wire;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import nokv.redis.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Writes replies in RESP2 or RESP3. Types that RESP2 lacks are written in their closest form, as in Redis: a map as an
 * array of keys and values, a double as a bulk string, a boolean as an integer. Used by one thread at a time.
 *
 * <p>A client's writer starts in the given buffer and continues in pieces on the heap, for which it reserves memory
 * first. Long values are not copied: their array becomes a piece and must not be changed afterwards.
 */
public final class ReplyWriter implements Reply {
  /** Approximate size of a piece. */
  public static final int PIECE_BYTES = 64 << 10;
  /** Values from this length on become a piece of their own. */
  private static final int LONG_BYTES = 32 << 10;
  /** Initial size of the piece after a long value. */
  private static final int FIRST_BYTES = 64;
  /** From so many elements on, shorter strings of an array are assembled in {@link #scratch}. */
  private static final int MANY_ELEMENTS = 8;
  private static final int SHORT_BYTES = 100;
  private static final int SHORT_END = SHORT_BYTES + 4;

  /** Accounts for the memory of replies beyond their first buffer. */
  @FunctionalInterface
  public interface Memory {
    /**
     * Takes memory, or returns it if negative.
     *
     * @throws OutputLimitException if there is not enough memory
     */
    void take(long bytes);
  }

  /** There is no memory for the rest of the reply, or the reply exceeds its limit. */
  public static final class OutputLimitException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final long missingBytes;

    /**
     * Creates the exception, without a stack trace.
     *
     * @param missingBytes number of bytes that were requested
     */
    public OutputLimitException(long missingBytes) {
      super("output limit", null, false, false);
      this.missingBytes = missingBytes;
    }

    public long missingBytes() {
      return missingBytes;
    }
  }

  /** The current piece. */
  private ByteBuf currentPiece;
  /** Capacity of the current piece. */
  private long limit;
  /** Null = the reply is limited to one piece. */
  private final @Nullable Memory memory;
  private @Nullable List<ByteBuf> previousPieces;
  private long previousBytes;
  private long reservedBytes;
  private boolean resp3;
  private byte @Nullable [] scratch;
  /** Number of elements that are still to come, see {@link #expect}; negative = they are not counted. */
  private long missing = -1;

  /**
   * Creates a writer for a reply in one piece.
   *
   * @param limit maximum length of the reply
   */
  public ReplyWriter(ByteBuf out, long limit) {
    this.currentPiece = out;
    this.limit = limit;
    this.memory = null;
  }

  /** Creates a writer for a client. */
  public ReplyWriter(ByteBuf out, Memory memory) {
    this.currentPiece = out;
    this.limit = PIECE_BYTES;
    this.memory = memory;
  }

  /** Returns what an action writes, which may have up to {@code limit} bytes. */
  public static byte[] encode(long limit, Consumer<ReplyWriter> action) {
    ByteBuf encoded = Unpooled.buffer(FIRST_BYTES);
    action.accept(new ReplyWriter(encoded, limit));
    return ByteBufUtil.getBytes(encoded);
  }

  /** Passes on the pieces in order, with the memory they have taken. The writer must not be used afterwards. */
  public void handOver(Consumer<ByteBuf> pieces) {
    if (previousPieces != null) previousPieces.forEach(pieces);
    pieces.accept(currentPiece);
    if (reservedBytes != 0) java.util.Objects.requireNonNull(memory).take(-reservedBytes);
    reservedBytes = 0;
  }

  public boolean isOnePiece() {
    return previousPieces == null;
  }

  /** Drops the replies. The writer must not be used afterwards. */
  public void release() {
    handOver(ByteBuf::release);
  }

  /** Begins the next reply, whose elements are not counted. */
  public void setResp3(boolean resp3) {
    this.resp3 = resp3;
    missing = -1;
  }

  /**
   * Counts the elements of a module's reply: after one too many or too few, the client would misread all replies.
   *
   * @param replies 1; or 0, to refuse further elements until the next reply begins or this one is rewound
   */
  public void expect(int replies) {
    missing = replies;
  }

  /** Checks the reply that began at a {@link #mark}. */
  public void checkComplete(long start) {
    if (missing <= 0) return;
    throw new IllegalStateException(mark() == start ? "it writes no reply" : "its reply is incomplete");
  }

  /** Counts an element that is followed by so many of its own. */
  private void count(long elements) {
    if (missing < 0) return;
    if (missing == 0) throw new IllegalStateException("it writes more than one reply");
    if (elements < 0) throw new IllegalArgumentException("the size of a reply is negative");
    missing += elements - 1;
  }

  @Override
  public boolean resp3() {
    return resp3;
  }

  /** Number of bytes written so far. */
  public long mark() {
    return previousBytes + currentPiece.writerIndex();
  }

  /** Drops everything written since {@link #mark}. */
  public void rewind(long mark) {
    missing = -1;
    // not to the start of a piece, which may be an array owned by others
    while (previousPieces != null && !previousPieces.isEmpty() && mark <= previousBytes) {
      currentPiece.release();
      currentPiece = previousPieces.removeLast();
      previousBytes -= currentPiece.writerIndex();
      limit = PIECE_BYTES;
    }
    currentPiece.writerIndex((int) (mark - previousBytes));
  }

  @Override
  public void ok() {
    simple("OK");
  }

  @Override
  public void simple(String text) {
    line('+', text);
  }

  /**
   * Writes an error.
   *
   * @param text starts with the error code, without the dash; line breaks become spaces
   */
  @Override
  public void error(String text) {
    line('-', text);
  }

  private void line(char type, String text) {
    count(0);
    int length = ByteBufUtil.utf8Bytes(text);
    ensureWritable(length + 3L);
    currentPiece.writeByte(type);
    ByteBufUtil.reserveAndWriteUtf8(currentPiece, text.replace('\r', ' ').replace('\n', ' '), length);
    crlf();
  }

  @Override
  public void integer(long value) {
    header(':', value);
  }

  @Override
  public void bulk(byte[] bytes) {
    bulk(bytes, 0, bytes.length);
  }

  public void bulk(byte[] bytes, int from, int length) {
    if (scratch != null && length < SHORT_BYTES) {
      System.arraycopy(bytes, from, scratch, SHORT_END - length, length);
      shortBulk(scratch, length);
      return;
    }
    header('$', length);
    bytes(bytes, from, length);
    crlf();
  }

  /** Writes the bytes before {@link #SHORT_END} with one call of the buffer, each of which costs more than a copy. */
  private void shortBulk(byte[] assembled, int length) {
    int at = SHORT_END - length;
    assembled[SHORT_END] = '\r';
    assembled[SHORT_END + 1] = '\n';
    assembled[--at] = '\n';
    assembled[--at] = '\r';
    at = putDigits(length, assembled, at);
    assembled[--at] = '$';
    count(0);
    ensureWritable((long) assembled.length - at);
    currentPiece.writeBytes(assembled, at, assembled.length - at);
  }

  /** Writes a number that is not negative before an offset, and returns where it begins. */
  private static int putDigits(int number, byte[] target, int end) {
    int at = end;
    for (int rest = number; rest > 0 || at == end; rest /= 10) target[--at] = (byte) ('0' + rest % 10);
    return at;
  }

  @Override
  public void bulk(String text) {
    bulk(text.getBytes(StandardCharsets.UTF_8));
  }

  public void bulkOrNil(byte @Nullable [] bytes) {
    if (bytes == null) nil();
    else bulk(bytes);
  }

  /** Writes an array of bulk strings. */
  public void bulks(List<byte[]> all) {
    array(all.size());
    for (byte[] each : all) bulk(each);
  }

  /** Like {@link #bulks}, in UTF-8. */
  public void texts(Collection<String> all) {
    array(all.size());
    for (String each : all) bulk(each);
  }

  @Override
  public void nil() {
    text(resp3 ? "_\r\n" : "$-1\r\n");
  }

  @Override
  public void nilArray() {
    text(resp3 ? "_\r\n" : "*-1\r\n");
  }

  @Override
  public void array(int size) {
    header('*', size);
  }

  @Override
  public void map(int size) {
    header(resp3 ? '%' : '*', resp3 ? size : 2L * size);
  }

  /** Writes the name of a field of a map; its value follows. */
  public ReplyWriter field(String name) {
    bulk(name);
    return this;
  }

  @Override
  public void set(int size) {
    header(resp3 ? '~' : '*', size);
  }

  /** Writes the header of attributes for the next reply. RESP3 only. */
  public void attributes(int size) {
    header('|', size);
  }

  public void push(int size) {
    header(resp3 ? '>' : '*', size);
  }

  @Override
  public void doubleNumber(double value) {
    if (Double.isNaN(value)) throw new IllegalArgumentException("a reply is NaN");
    if (resp3) {
      text("," + RedisNumbers.formatDouble(value) + "\r\n");
    } else if (scratch != null && value > 0 && value == (int) value) {
      shortBulk(scratch, SHORT_END - putDigits((int) value, scratch, SHORT_END));
    } else {
      bulk(RedisNumbers.formatDouble(value));
    }
  }

  /** Writes up to 17 decimal places. */
  @Override
  public void decimal(java.math.BigDecimal value) {
    byte[] text = RedisNumbers.format(value);
    if (resp3) text("," + new String(text, StandardCharsets.ISO_8859_1) + "\r\n");
    else bulk(text);
  }

  @Override
  public void bool(boolean value) {
    text(resp3 ? value ? "#t\r\n" : "#f\r\n" : value ? ":1\r\n" : ":0\r\n");
  }

  /** Writes text for human readers. */
  public void verbatim(String text) {
    verbatim("txt", text.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Writes a verbatim string.
   *
   * @param format three letters; a longer one is truncated
   */
  public void verbatim(String format, byte[] bytes) {
    if (!resp3) {
      bulk(bytes);
      return;
    }
    header('=', bytes.length + 4L);
    text((format + "   ").substring(0, 3) + ":");
    bytes(bytes, 0, bytes.length);
    crlf();
  }

  public void bigNumber(String digits) {
    if (resp3) text("(" + digits + "\r\n");
    else bulk(digits);
  }

  /** Writes a reply that is already encoded. */
  public void encoded(byte[] reply) {
    bytes(reply, 0, reply.length);
  }

  private void bytes(byte[] bytes, int from, int length) {
    if (length >= LONG_BYTES && memory != null) {
      reserve(length);
      startPiece(Unpooled.wrappedBuffer(bytes, from, length));
      startPiece(Unpooled.buffer(FIRST_BYTES));
      limit = PIECE_BYTES;
    } else {
      ensureWritable(length + 2L);
      currentPiece.writeBytes(bytes, from, length);
    }
  }

  private void header(char type, long value) {
    long elements = type == '%' ? 2 * value : type == '*' || type == '~' ? value : 0;
    count(elements);
    if (elements >= MANY_ELEMENTS && scratch == null) scratch = new byte[SHORT_END + 2];
    ensureWritable(24);
    currentPiece.writeByte(type);
    if (value >= 0 && value < 10) {
      currentPiece.writeByte((int) ('0' + value));
    } else if (value < 0 || value >= 1_000_000_000) {
      ByteBufUtil.writeAscii(currentPiece, Long.toString(value));
    } else {
      int digits = 1;
      for (int power = 10; digits < 9 && value >= power; power *= 10) digits++;
      int end = currentPiece.writerIndex() + digits;
      currentPiece.ensureWritable(digits);
      int rest = (int) value;
      for (int i = end - 1; i >= end - digits; i--, rest /= 10) currentPiece.setByte(i, '0' + rest % 10);
      currentPiece.writerIndex(end);
    }
    crlf();
  }

  private void text(String ascii) {
    count(0);
    ensureWritable(ascii.length());
    ByteBufUtil.writeAscii(currentPiece, ascii);
  }

  private void crlf() {
    currentPiece.writeShort('\r' << 8 | '\n');
  }

  private void ensureWritable(long bytes) {
    if (currentPiece.writerIndex() + bytes <= limit) return;
    if (memory == null) throw new OutputLimitException(bytes);
    int size = Math.toIntExact(Math.max(PIECE_BYTES, bytes));
    reserve(size);
    startPiece(Unpooled.buffer(size));
    limit = PIECE_BYTES;
  }

  private void reserve(int bytes) {
    java.util.Objects.requireNonNull(memory).take(bytes);
    reservedBytes += bytes;
  }

  /** Continues in this piece. */
  private void startPiece(ByteBuf piece) {
    if (previousPieces == null) previousPieces = new ArrayList<>();
    previousPieces.add(currentPiece);
    previousBytes += currentPiece.writerIndex();
    currentPiece = piece;
  }
}
