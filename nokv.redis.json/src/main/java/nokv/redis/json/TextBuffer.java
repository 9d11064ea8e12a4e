package nokv.redis.json;

import java.util.Arrays;
import nokv.redis.CommandException;

/** Builds {@link Json} text, and charges its memory to a {@link Budget}. Not thread-safe. */
final class TextBuffer {
  /** The characters with a short escape, and the letters of these escapes. */
  static final String ESCAPED = "\"\\\b\f\n\r\t";
  static final String ESCAPES = "\"\\bfnrt";
  private static final int MAX_BYTES = 1 << 30;

  private final Budget budget;
  private byte[] bytes = {};
  private int size;

  TextBuffer(Budget budget, long expectedBytes) {
    this.budget = budget;
    makeRoom(expectedBytes);
  }

  private void makeRoom(long more) {
    if (size + more <= bytes.length) return;
    if (size + more > MAX_BYTES) throw new CommandException("ERR the JSON text would exceed 1 GiB; request less");
    int capacity = Math.clamp(bytes.length * 3L / 2, (int) (size + more), MAX_BYTES);
    budget.spend(capacity);
    bytes = Arrays.copyOf(bytes, capacity);
  }

  int size() {
    return size;
  }

  void truncate(int shorter) {
    size = shorter;
  }

  TextBuffer add(int ascii) {
    if (size == bytes.length) makeRoom(1);
    bytes[size++] = (byte) ascii;
    return this;
  }

  TextBuffer add(Json text) {
    makeRoom(text.length());
    System.arraycopy(text.bytes, text.from, bytes, size, text.length());
    size += text.length();
    return this;
  }

  TextBuffer addAscii(char[] chars, int offset, int length) {
    makeRoom(length);
    for (int i = 0; i < length; i++) bytes[size + i] = (byte) chars[offset + i];
    size += length;
    return this;
  }

  /** Adds a comma unless the next item is the first of a container, or the value of a member. */
  TextBuffer separate() {
    return size == 0 || bytes[size - 1] == '[' || bytes[size - 1] == '{' || bytes[size - 1] == ':' ? this : add(',');
  }

  /** Adds a string from its UTF-8, which is not checked. */
  TextBuffer addQuoted(byte[] utf8, int from, int to) {
    add('"');
    for (int i = from; i < to; i++) {
      if (utf8[i] >= 0 && needsEscape(utf8[i])) addEscape(utf8[i]);
      else add(utf8[i]);
    }
    return add('"');
  }

  /**
   * Adds a string.
   *
   * @throws IllegalArgumentException if it has half of a surrogate pair
   */
  TextBuffer addQuoted(char[] chars, int offset, int length) {
    add('"');
    for (int i = offset, end = offset + length; i < end;) {
      makeRoom(end - i);
      byte[] target = bytes;
      int at = size;
      for (char c; i < end && (c = chars[i]) < 0x80 && !needsEscape(c); i++) target[at++] = (byte) c;
      size = at;
      if (i == end) break;
      int point = Character.codePointAt(chars, i, end);
      i += Character.charCount(point);
      if (point < 0x80) addEscape(point);
      else addUtf8(point);
    }
    return add('"');
  }

  private static boolean needsEscape(int c) {
    return c < ' ' || c == '"' || c == '\\';
  }

  private void addEscape(int c) {
    int known = ESCAPED.indexOf(c);
    add('\\');
    if (known >= 0) add(ESCAPES.charAt(known));
    else add('u').add('0').add('0').add(Character.forDigit(c >> 4, 16)).add(Character.forDigit(c & 15, 16));
  }

  private void addUtf8(int point) {
    if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
      throw new IllegalArgumentException("half of a surrogate pair");
    }
    int following = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    add(0xff80 >> following | point >> 6 * following);
    while (--following >= 0) add(0x80 | point >> 6 * following & 0x3f);
  }

  /** Returns the text so far. It shares the array, so it is valid until {@link #truncate}. */
  Json text() {
    return new Json(bytes, 0, size);
  }
}
