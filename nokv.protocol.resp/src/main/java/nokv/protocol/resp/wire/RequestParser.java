package nokv.protocol.resp.wire;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Parses requests from a stream of bytes that arrives in arbitrary pieces: arrays of bulk strings, or inline commands
 * as typed into telnet. One per connection, confined to its event loop.
 *
 * <p>Announced lengths do not cause allocations: the array of an argument starts small and grows as the bytes arrive,
 * and so does the array of arguments. Between requests the parser holds no memory, so idle connections are cheap. A
 * complete header is parsed in the input buffer; a partial one is collected in {@link #line}.
 *
 * <p>The parser stops before a large argument, see {@link #largeArgumentBytes}: the caller decides whether there is
 * memory for it.
 */
public final class RequestParser {
  /** Maximum length of an inline command or a header. Redis's PROTO_INLINE_MAX_SIZE. */
  static final int MAX_LINE_BYTES = 64 * 1024;
  /** Approximate memory usage of an argument besides its bytes. */
  public static final int ARGUMENT_BYTES = 24;
  private static final int MAX_UNAUTHENTICATED_ARGUMENTS = 10;
  private static final int MAX_UNAUTHENTICATED_BYTES = 16 * 1024;
  private static final int FIRST_BULK_BYTES = 64;
  private static final int FIRST_ARGUMENTS = 16;
  /**
   * An argument gets an array of its full length once one part in so many has arrived. Later, both the old and the new
   * array would be large while the bytes are copied.
   */
  private static final int FULL_ALLOCATION_SHARE = 8;
  /** Maximum digits of a header that is parsed in the input buffer; the number then fits an int. */
  private static final int MAX_SHORT_DIGITS = 9;
  private static final byte[] EMPTY = {};
  private static final byte[][] NO_ARGUMENTS = {};

  private final long maxArguments;
  private final long largeBytes;
  private long maxBulkBytes;
  private long maxRequestBytes;

  /** Number of missing arguments of the current request; 0 = between requests. */
  private long missingArguments;
  private byte[][] arguments = NO_ARGUMENTS;
  private int complete;
  private byte[] argument = EMPTY;
  private long bulkLength = -1;
  private int bulkFilled;
  /** Next byte of the CRLF after a bulk string. */
  private int trailerByte;
  private byte[] line = EMPTY;
  private int lineLength;
  private long requestBytes;
  private long askedLength;
  /** The rest of the request is skipped; only its first argument is kept. */
  private boolean refused;
  /** Clients that have not logged in may send only small requests. */
  private boolean authenticated = true;

  public RequestParser(long maxBulkBytes, long maxArguments, long maxRequestBytes) {
    this(maxBulkBytes, maxArguments, maxRequestBytes, Long.MAX_VALUE);
  }

  /**
   * Creates a parser that stops before large arguments.
   *
   * @param largeBytes length from which on the memory for an argument has to be admitted
   */
  public RequestParser(long maxBulkBytes, long maxArguments, long maxRequestBytes, long largeBytes) {
    this.largeBytes = largeBytes;
    this.maxBulkBytes = maxBulkBytes;
    this.maxArguments = maxArguments;
    this.maxRequestBytes = maxRequestBytes;
  }

  /** Returns the length of a request with these arguments as clients send it. */
  public static long length(byte[][] args) {
    long length = 3L + digits(args.length);
    for (byte[] argument : args) length += 5L + digits(argument.length) + argument.length;
    return length;
  }

  private static int digits(int number) {
    int digits = 1;
    for (int rest = number; rest >= 10; rest /= 10) digits++;
    return digits;
  }

  /** Changes the maximum lengths of an argument and of a request. */
  public void setLimits(long bulkBytes, long wholeBytes) {
    maxBulkBytes = bulkBytes;
    maxRequestBytes = wholeBytes;
  }

  /** Sets whether the client has logged in or needs no login; otherwise only small requests are accepted. */
  public void setAuthenticated(boolean is) {
    authenticated = is;
  }

  /** Length of the last request as received. */
  public long requestBytes() {
    return requestBytes;
  }

  /** Memory usage of the current partial request. */
  public long heldBytes() {
    if (missingArguments == 0 || refused) return lineLength;
    return requestBytes + (long) complete * ARGUMENT_BYTES - missingBytes();
  }

  /** Memory that the current argument will need in addition to {@link #heldBytes}. */
  public long missingBytes() {
    return missingArguments == 0 || refused || bulkLength < 0 ? 0 : bulkLength - argument.length;
  }

  /** Length of a large argument that comes next; parsing stops until {@link #admit} or {@link #refuse}. 0 = none. */
  public long largeArgumentBytes() {
    return askedLength;
  }

  /** Continues with a large argument. */
  public void admit() {
    askedLength = 0;
  }

  /** Refuses a large argument: the whole request is skipped, and returned with its first argument only. */
  public void refuse() {
    askedLength = 0;
    refused = true;
    for (int i = 1; i < complete; i++) arguments[i] = EMPTY;
    argument = EMPTY;
  }

  /** Returns true if the last request was refused. */
  public boolean wasRefused() {
    return refused && missingArguments == 0;
  }

  /** Frees the memory of a partial request. The parser cannot continue afterwards. */
  public void abandon() {
    missingArguments = 0;
    askedLength = 0;
    arguments = NO_ARGUMENTS;
    argument = EMPTY;
    line = EMPTY;
    lineLength = 0;
  }

  /**
   * Returns the next complete request, or null if {@code in} is used up or {@link #largeArgumentBytes} needs a
   * decision. Skips empty requests, as Redis does.
   *
   * @throws ProtocolException if the stream is invalid; the parser cannot continue
   */
  public byte @Nullable [][] next(ByteBuf in) {
    while (in.isReadable() && askedLength == 0) {
      if (missingArguments == 0) {
        byte[][] inline = readFirstLine(in);
        if (inline != null) return inline;
      } else if (bulkLength < 0) {
        readBulkHeader(in);
      } else if (readBulkBody(in) && --missingArguments == 0) {
        byte[][] all = arguments;
        arguments = NO_ARGUMENTS;
        return refused ? new byte[][] {all[0]} : all;
      }
    }
    return null;
  }

  /**
   * Reads a header if it is complete and in its usual form, and returns its number. Otherwise returns -1 and reads
   * nothing.
   */
  private int readShortHeader(ByteBuf in) {
    if (lineLength > 0) return -1;
    int from = in.readerIndex() + 1;
    int end = Math.min(in.writerIndex() - 1, from + MAX_SHORT_DIGITS + 1);
    int value = 0;
    for (int at = from; at < end; at++) {
      int digit = in.getByte(at) - '0';
      if (digit >= 0 && digit <= 9) {
        value = value * 10 + digit;
        continue;
      }
      boolean usual = at > from && digit == '\r' - '0' && in.getByte(at + 1) == '\n'
          && (in.getByte(from) != '0' || at == from + 1);
      if (!usual) return -1;
      requestBytes += at + 2 - in.readerIndex();
      in.readerIndex(at + 2);
      return value;
    }
    return -1;
  }

  /** Parses the first line of a request: the header of an array, or an inline command. */
  private byte @Nullable [][] readFirstLine(ByteBuf in) {
    boolean array = (lineLength > 0 ? line[0] : in.getByte(in.readerIndex())) == '*';
    if (lineLength == 0) {
      requestBytes = 0;
      refused = false;
    }
    if (array) {
      long count = readShortHeader(in);
      if (count < 0) {
        if (!readLine(in, "too big mbulk count string")) return null;
        count = parseLength(1);
        clearLine();
      }
      begin(count);
      return null;
    }
    if (!readLine(in, "too big inline request")) return null;
    List<byte[]> words = InlineCommandParser.split(line, lineLength);
    clearLine();
    if (words == null) throw new ProtocolException("unbalanced quotes in request");
    return words.isEmpty() ? null : words.toArray(new byte[0][]);
  }

  private void begin(long count) {
    if (count == Long.MIN_VALUE || count > maxArguments) throw new ProtocolException("invalid multibulk length");
    if (count > MAX_UNAUTHENTICATED_ARGUMENTS && !authenticated) {
      throw new ProtocolException("unauthenticated multibulk length");
    }
    if (count <= 0) return;
    missingArguments = count;
    complete = 0;
    arguments = new byte[(int) Math.min(count, FIRST_ARGUMENTS)][];
  }

  private void readBulkHeader(ByteBuf in) {
    if (lineLength == 0 && in.getByte(in.readerIndex()) != '$') {
      throw new ProtocolException("expected '$', got '" + (char) (in.getByte(in.readerIndex()) & 0xff) + "'");
    }
    long length = readShortHeader(in);
    if (length < 0) {
      if (!readLine(in, "too big bulk count string")) return;
      length = parseLength(1);
      clearLine();
    }
    if (length < 0 || length > maxBulkBytes) throw new ProtocolException("invalid bulk length");
    if (length > MAX_UNAUTHENTICATED_BYTES && !authenticated) {
      throw new ProtocolException("unauthenticated bulk length");
    }
    requestBytes += length + 2;
    if (requestBytes > maxRequestBytes) {
      throw new ProtocolException("request is larger than " + maxRequestBytes + " bytes");
    }
    bulkLength = length;
    bulkFilled = 0;
    trailerByte = 0;
    if (length >= largeBytes && !refused) askedLength = length;
    argument = length == 0 || refused
        ? EMPTY
        : new byte[(int) Math.min(
            length, Math.max(in.readableBytes(), FIRST_BULK_BYTES))];
  }

  /** Reads the available bytes of a bulk string. Returns true if the string and its CRLF are complete. */
  private boolean readBulkBody(ByteBuf in) {
    byte[] into = argument;
    while (refused && bulkFilled < bulkLength && in.isReadable()) {
      int n = (int) Math.min(in.readableBytes(), bulkLength - bulkFilled);
      in.skipBytes(n);
      bulkFilled += n;
    }
    while (bulkFilled < bulkLength && in.isReadable()) {
      if (bulkFilled == into.length) {
        into = Arrays.copyOf(into, (int) (into.length * (long) FULL_ALLOCATION_SHARE >= bulkLength
            ? bulkLength
            : into.length * 2L));
        argument = into;
      }
      int n = Math.min(in.readableBytes(), into.length - bulkFilled);
      in.readBytes(into, bulkFilled, n);
      bulkFilled += n;
    }
    if (bulkFilled < bulkLength) return false;
    while (trailerByte < 2 && in.isReadable()) {
      in.skipBytes(1);
      trailerByte++;
    }
    if (trailerByte < 2) return false;
    if (complete == arguments.length) {
      arguments = Arrays.copyOf(arguments, (int) Math.min(complete + missingArguments, complete * 2L));
    }
    arguments[complete++] = into;
    argument = EMPTY;
    bulkLength = -1;
    return true;
  }

  /** Collects a line in {@link #line}, without its line break. Returns false if it is not complete yet. */
  private boolean readLine(ByteBuf in, String tooBig) {
    int newline = in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n');
    int n = (newline < 0 ? in.writerIndex() : newline) - in.readerIndex();
    if ((long) lineLength + n > MAX_LINE_BYTES) throw new ProtocolException(tooBig);
    if (line.length < lineLength + n) {
      line = Arrays.copyOf(line, Math.max(lineLength + n, Math.min(MAX_LINE_BYTES, Math.max(32, line.length * 2))));
    }
    in.readBytes(line, lineLength, n);
    lineLength += n;
    if (newline < 0) return false;
    in.skipBytes(1);
    requestBytes += lineLength + 1L;
    if (lineLength > 0 && line[lineLength - 1] == '\r') lineLength--;
    return true;
  }

  private void clearLine() {
    lineLength = 0;
    if (line.length > 32) line = EMPTY;
  }

  /** Parses the number in {@link #line} from {@code from} on. Returns {@link Long#MIN_VALUE} if it is invalid. */
  private long parseLength(int from) {
    return RedisNumbers.isLong(line, from, lineLength)
        ? RedisNumbers.parseLong(line, from, lineLength)
        : Long.MIN_VALUE;
  }
}
