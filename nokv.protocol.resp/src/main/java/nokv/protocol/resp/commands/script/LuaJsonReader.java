package nokv.protocol.resp.commands.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * Reads JSON and pushes it as a Lua value. The open arrays and objects are on the Lua stack, so that nesting does not
 * use up Java's. Positions in errors count from 1.
 */
final class LuaJsonReader {
  /** Item count of an object, in contrast to an array. */
  private static final int OBJECT = -1;
  /** Integers of so many digits fit into a long. */
  private static final int LONG_DIGITS = 18;
  private static final Pattern NUMBER = Pattern
      .compile("(?i)[+-]?(?:0x(?:[0-9a-f]+\\.?[0-9a-f]*|\\.[0-9a-f]+)(?:p[+-]?\\d+)?"
          + "|(?:\\d+\\.?\\d*|\\.\\d+)(?:e[+-]?\\d+)?|inf(?:inity)?|(?<nan>nan))");
  private static final int INFINITE = 'i' << 16 | 'n' << 8 | 'f';
  private static final int NOT_A_NUMBER = 'n' << 16 | 'a' << 8 | 'n';
  /** Lua writes the sign. */
  private static final double NEGATIVE_NAN = Double.longBitsToDouble(0xfff8L << 48);

  private final byte[] text;
  private final LuaStack stack;
  private final ByteBuilder builder;
  private final Runnable progress;
  private final int maxDepth;
  private final boolean invalidNumbers;
  private int at;
  private int depth;
  /** What the next token should be, for messages. */
  private String expected = "value";
  /** Number of items read of each open array. */
  private int[] counts = new int[8];

  /**
   * @param builder for strings with escapes
   * @param invalidNumbers true if infinite, hexadecimal and similar numbers are read
   */
  LuaJsonReader(byte[] text, LuaStack stack, ByteBuilder builder, Runnable progress, int maxDepth,
      boolean invalidNumbers) {
    this.text = text;
    this.stack = stack;
    this.builder = builder;
    this.progress = progress;
    this.maxDepth = maxDepth;
    this.invalidNumbers = invalidNumbers;
  }

  /** Pushes the value of the whole text. */
  void read() {
    if (text.length >= 2 && (text[0] == 0 || text[1] == 0))
      throw new LuaError("JSON parser does not support UTF-16 or UTF-32");
    skipSpace();
    boolean opened;
    do {
      progress.run();
      byte c = peek(0);
      opened = c == '{' || c == '[';
      if (opened) open(c == '{');
      else if (!scalar(c)) throw expected("value");
    } while (hasNext(opened));
  }

  /** Returns a byte ahead, or 0 at the end. */
  private byte peek(int ahead) {
    return at + ahead < text.length ? text[at + ahead] : 0;
  }

  private void skipSpace() {
    while (at < text.length && (text[at] == ' ' || text[at] == '\n' || text[at] == '\t' || text[at] == '\r')) at++;
  }

  private void open(boolean object) {
    depth++;
    if (depth > maxDepth || !stack.hasRoom())
      throw new LuaError("Found too many nested data structures (" + depth + ") at character " + (at + 1));
    if (depth > counts.length) counts = Arrays.copyOf(counts, 2 * counts.length);
    counts[depth - 1] = object ? OBJECT : 0;
    stack.pushTable(0, 0);
    at++;
  }

  /**
   * Moves to the next value and stores the one on the top of the stack, with all arrays and objects that end here.
   * Returns false at the end of the text.
   *
   * @param opened true if the top of the stack is an array or object that was just opened
   */
  private boolean hasNext(boolean opened) {
    for (boolean first = opened;; first = false) {
      skipSpace();
      if (depth == 0) {
        if (peek(0) != 0) throw expected("the end");
        return false;
      }
      boolean object = counts[depth - 1] == OBJECT;
      if (!first) store(object);
      byte c = peek(0);
      if (c != (object ? '}' : ']')) {
        if (!first) separator(c, object);
        if (object) key();
        return true;
      }
      at++;
      depth--;
    }
  }

  private void store(boolean object) {
    if (object) stack.setEntry(-3);
    else stack.setItem(-2, ++counts[depth - 1]);
  }

  private void separator(byte c, boolean object) {
    if (c != ',') throw expected(object ? "comma or object end" : "comma or array end");
    at++;
    skipSpace();
  }

  private void key() {
    expected = "object key string";
    if (peek(0) != '"') throw expected(expected);
    string();
    expected = "value";
    skipSpace();
    if (peek(0) != ':') throw expected("colon");
    at++;
    skipSpace();
  }

  /** Pushes a value that is neither an array nor an object. Returns false if there is none. */
  private boolean scalar(byte c) {
    if (c == '"') {
      string();
    } else if (c == '-' || isDigit(c)) {
      if (!invalidNumbers && isInvalidNumber()) throw found("invalid number");
      number();
    } else if (startsWith("true")) {
      stack.pushBoolean(true);
      at += 4;
    } else if (startsWith("false")) {
      stack.pushBoolean(false);
      at += 5;
    } else if (startsWith("null")) {
      stack.pushNull();
      at += 4;
    } else if (invalidNumbers && isInvalidNumber()) {
      number();
    } else {
      return false;
    }
    return true;
  }

  // ---- strings

  private void string() {
    at++;
    int from = at;
    for (byte c = peek(0); c != '"'; c = peek(0)) {
      if (c == 0) throw found("unexpected end of string");
      if (c != '\\') {
        at++;
        continue;
      }
      builder.add(text, from, at - from);
      escape();
      from = at;
    }
    if (builder.size() == 0) stack.pushString(text, from, at - from);
    else builder.add(text, from, at - from).moveTo(stack);
    at++;
  }

  private void escape() {
    byte c = peek(1);
    switch (c) {
      case '"', '\\', '/' -> builder.add(c);
      case 'b' -> builder.add('\b');
      case 'f' -> builder.add('\f');
      case 'n' -> builder.add('\n');
      case 'r' -> builder.add('\r');
      case 't' -> builder.add('\t');
      case 'u' -> {
        unicode();
        return;
      }
      default -> throw found("invalid escape code");
    }
    at += 2;
  }

  private void unicode() {
    int code = codeUnit(0);
    if (code < 0) throw found("invalid unicode escape code");
    int length = 6;
    if (Character.isSurrogate((char) code)) {
      int low = codeUnit(6);
      if (code >= Character.MIN_LOW_SURROGATE || low < Character.MIN_LOW_SURROGATE || low > Character.MAX_LOW_SURROGATE)
        throw found("invalid unicode escape code");
      code = Character.toCodePoint((char) code, (char) low);
      length = 12;
    }
    builder.add(Character.toString(code).getBytes(UTF_8));
    at += length;
  }

  /** Returns the value of an escape like {@code \\u00e9}, or -1 if there is none. */
  private int codeUnit(int ahead) {
    if (peek(ahead) != '\\' || peek(ahead + 1) != 'u') return -1;
    int code = 0;
    for (int i = 2; i < 6; i++) {
      int digit = Character.digit(peek(ahead + i), 16);
      if (digit < 0) return -1;
      code = code << 4 | digit;
    }
    return code;
  }

  // ---- numbers

  /** Returns true if the next number is one that C reads but JSON does not have. */
  private boolean isInvalidNumber() {
    if (peek(0) == '+') return true;
    int first = peek(0) == '-' ? 1 : 0;
    if (peek(first) == '0') return (peek(first + 1) | 0x20) == 'x' || isDigit(peek(first + 1));
    int letters = peek(first) << 16 | peek(first + 1) << 8 | peek(first + 2) | 0x202020;
    return letters == INFINITE || letters == NOT_A_NUMBER;
  }

  /** Reads as much as C's strtod would. */
  private void number() {
    int length = peek(0) == '-' ? 1 : 0;
    int digits = length;
    long value = 0;
    for (; isDigit(peek(length)); length++) value = 10 * value + peek(length) - '0';
    digits = length - digits;
    int next = peek(length) | 0x20;
    if (digits > 0 && digits <= LONG_DIGITS && next != '.' && next != 'e' && next != 'x') {
      stack.pushNumber(peek(0) == '-' ? -(double) value : value);
      at += length;
      return;
    }
    while (isDigit(peek(length)) || isLetter(peek(length)) || "+-.".indexOf(peek(length)) >= 0) length++;
    Matcher number = NUMBER.matcher(new String(text, at, length, ISO_8859_1));
    if (!number.lookingAt()) throw found("invalid number");
    String read = number.group();
    stack.pushNumber(number.group("nan") == null
        ? RedisNumbers.parseRoundedDouble(read.getBytes(ISO_8859_1), RedisError.SYNTAX)
        : read.charAt(0) == '-' ? NEGATIVE_NAN : Double.NaN);
    at += read.length();
  }

  // ---- errors

  /** Returns the error that there is something else than expected. */
  private LuaError expected(String what) {
    expected = what;
    int start = at;
    String token = token();
    at = start;
    return found(token);
  }

  private LuaError found(String what) {
    return new LuaError("Expected " + expected + " but found " + what + " at character " + (at + 1));
  }

  /**
   * Reads the next token and returns its name in messages.
   *
   * @throws LuaError if it is damaged itself
   */
  private String token() {
    byte c = peek(0);
    return switch (c) {
      case 0 -> "T_END";
      case '{' -> "T_OBJ_BEGIN";
      case '}' -> "T_OBJ_END";
      case '[' -> "T_ARR_BEGIN";
      case ']' -> "T_ARR_END";
      case ',' -> "T_COMMA";
      case ':' -> "T_COLON";
      default -> !scalar(c) ? "invalid token" : switch (stack.type(-1)) {
        case LuaStack.STRING -> "T_STRING";
        case LuaStack.NUMBER -> "T_NUMBER";
        case LuaStack.BOOLEAN -> "T_BOOLEAN";
        default -> "T_NULL";
      };
    };
  }

  private boolean startsWith(String word) {
    for (int i = 0; i < word.length(); i++) if (peek(i) != word.charAt(i)) return false;
    return true;
  }

  private static boolean isDigit(byte c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isLetter(byte c) {
    return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z';
  }
}
