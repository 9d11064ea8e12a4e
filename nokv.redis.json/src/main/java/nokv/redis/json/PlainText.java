package nokv.redis.json;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes a short text that has the form of {@link Json} but for its whitespace, as most arguments do. That takes a
 * fraction of the time of parsing and writing it. Whatever may need a change, or is invalid, is left to the parser.
 *
 * <p>The methods take the offset at which something begins, and return the one after it, or {@link #NOT_PLAIN}.
 */
final class PlainText {
  private static final int MAX_BYTES = 16 << 10;
  /** Beyond every text, so that each further step fails too. */
  private static final int NOT_PLAIN = 2 * MAX_BYTES;
  private static final int MAX_PROBES = 16;

  private final byte[] text;
  /** An open hash table of the members so far, by their name and object. Only the hashes are kept; 0 = free. */
  private final int[] members;
  /** The text up to {@link #copied}, without whitespace; null = there was none. */
  private byte @Nullable [] compact;
  private int compactBytes;
  private int copied;
  private boolean ascii = true;

  private PlainText(byte[] text) {
    this.text = text;
    members = new int[Integer.highestOneBit(text.length / 4 + 4)];
  }

  /**
   * Returns the text without its whitespace, or null if it has to be parsed.
   *
   * @throws nokv.redis.CommandException if it is not UTF-8
   */
  static @Nullable Json read(byte[] text, int maxDepth, Budget budget) {
    if (text.length > MAX_BYTES) return null;
    budget.spend(text.length);
    var scan = new PlainText(text);
    if (scan.value(0, maxDepth) != text.length) return null;
    if (!scan.ascii) JsonReader.checkUtf8(text);
    return scan.compact == null ? Json.of(text) : scan.copyUpTo(text.length);
  }

  private int peek(int at) {
    return at < text.length ? text[at] : 0;
  }

  private int expect(int at, char expected) {
    return peek(at) == expected ? at + 1 : NOT_PLAIN;
  }

  private int whitespace(int from) {
    int at = from;
    for (int c; (c = peek(at)) <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r');) at++;
    if (at == from) return at;
    copyUpTo(from);
    copied = at;
    return at;
  }

  private Json copyUpTo(int end) {
    if (compact == null) compact = new byte[text.length];
    System.arraycopy(text, copied, compact, compactBytes, end - copied);
    compactBytes += end - copied;
    return new Json(compact, 0, compactBytes);
  }

  /** Includes the whitespace on both sides. */
  private int value(int from, int depthLeft) {
    int at = whitespace(from);
    return whitespace(switch (peek(at)) {
      case '"' -> string(at);
      case '{', '[' -> depthLeft == 0 ? NOT_PLAIN : container(at, depthLeft - 1);
      case 't' -> word(at, Json.TRUE.bytes);
      case 'f' -> word(at, Json.FALSE.bytes);
      case 'n' -> word(at, Json.NULL.bytes);
      default -> number(at);
    });
  }

  private int container(int start, int depthLeft) {
    boolean object = text[start] == '{';
    char close = object ? '}' : ']';
    int at = whitespace(start + 1);
    if (peek(at) == close) return at + 1;
    while (true) {
      at = value(object ? name(whitespace(at), start) : at, depthLeft);
      if (peek(at) != ',') return expect(at, close);
      at++;
    }
  }

  /** Includes the colon. */
  private int name(int start, int object) {
    int end = string(start);
    if (end == NOT_PLAIN) return end;
    int hash = object;
    for (int at = start; at < end; at++) hash = 31 * hash + text[at];
    hash = hash * 0x9e3779b1 | 1;
    for (int probe = 0; probe < MAX_PROBES; probe++) {
      int slot = (hash >>> 16) + probe & members.length - 1;
      if (members[slot] == hash) break;
      if (members[slot] != 0) continue;
      members[slot] = hash;
      return expect(whitespace(end), ':');
    }
    return NOT_PLAIN;
  }

  private int string(int start) {
    for (int at = expect(start, '"'); at < text.length; at++) {
      byte c = text[at];
      if (c > '"' && c != '\\') continue;
      if (c == '"') return at + 1;
      if (c < 0) ascii = false;
      else if (c < ' ' || c == '\\' && TextBuffer.ESCAPES.indexOf(peek(++at)) < 0) break;
    }
    return NOT_PLAIN;
  }

  private int word(int at, byte[] word) {
    int end = at + word.length;
    return end <= text.length && Arrays.equals(text, at, end, word, 0, word.length) ? end : NOT_PLAIN;
  }

  private int number(int start) {
    int first = peek(start) == '-' ? start + 1 : start;
    int at = peek(first) == '0' ? first + 1 : digits(first);
    if (peek(at) == '.') at = digits(at + 1);
    return at != NOT_PLAIN && Numbers.isPlain(text, start, at) ? at : NOT_PLAIN;
  }

  private int digits(int from) {
    int at = from;
    while (at < text.length && text[at] >= '0' && text[at] <= '9') at++;
    return at == from ? NOT_PLAIN : at;
  }
}
