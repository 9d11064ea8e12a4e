package nokv.maps;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The syntax of encoded records, which is JSON. A library for it would be a dependency of every application. */
final class RecordJson {
  /** Equal for writing and reading, so that all that was written can be read. It also ends a cycle. */
  private static final int MAX_DEPTH = 256;

  private RecordJson() {}

  private static int deeper(int depth) {
    if (depth == MAX_DEPTH) throw new IllegalArgumentException("it is nested more than " + MAX_DEPTH + " levels deep");
    return depth + 1;
  }

  /** Writes one value, without spaces. */
  static final class Writer {
    private final StringBuilder out = new StringBuilder(128);
    private int depth;
    private boolean needsComma;

    private void separate() {
      if (needsComma) out.append(',');
      needsComma = true;
    }

    void open(char bracket) {
      separate();
      out.append(bracket);
      depth = deeper(depth);
      needsComma = false;
    }

    void close(char bracket) {
      out.append(bracket);
      depth--;
      needsComma = true;
    }

    void name(String name) {
      string(name);
      out.append(':');
      needsComma = false;
    }

    /** Writes a number, a boolean or null. */
    void literal(String text) {
      separate();
      out.append(text);
    }

    void string(String text) {
      separate();
      out.append('"');
      for (int at = 0; at < text.length();) {
        int each = text.codePointAt(at);
        at += Character.charCount(each);
        if (each == '"' || each == '\\') {
          out.append('\\').append((char) each);
        } else if (each < ' ' || (each >= Character.MIN_SURROGATE && each <= Character.MAX_SURROGATE)) {
          // UTF-8 cannot represent half a surrogate pair.
          out.append("\\u").append(HexFormat.of().toHexDigits((char) each));
        } else {
          out.appendCodePoint(each);
        }
      }
      out.append('"');
    }

    /** Writes what {@link #parseVerbatim} returns. */
    void verbatim(@Nullable Object json) {
      if (json instanceof Map<?, ?> members) {
        open('{');
        members.forEach((name, each) -> {
          name((String) name);
          verbatim(each);
        });
        close('}');
      } else if (json instanceof List<?> elements) {
        open('[');
        elements.forEach(this::verbatim);
        close(']');
      } else {
        literal(String.valueOf(json));
      }
    }

    byte[] toBytes() {
      return out.toString().getBytes(StandardCharsets.UTF_8);
    }
  }

  /**
   * Parses a value into maps, lists, null, and strings for all else: the type of the field decides what they mean.
   *
   * @throws IllegalArgumentException if the text is not JSON
   */
  static @Nullable Object parse(String text) {
    return new Parser(text, false).whole();
  }

  /** Like {@link #parse}, but strings keep their quotes and escapes, so they can be written without their type. */
  static @Nullable Object parseVerbatim(String text) {
    return new Parser(text, true).whole();
  }

  private static final class Parser {
    private final String text;
    private final boolean verbatim;
    private int at;

    Parser(String text, boolean verbatim) {
      this.text = text;
      this.verbatim = verbatim;
    }

    @Nullable
    Object whole() {
      Object value = value(0);
      skipSpace();
      if (at < text.length()) throw invalid();
      return value;
    }

    @Nullable
    Object value(int depth) {
      if (take('{')) return object(deeper(depth));
      if (take('[')) return array(deeper(depth));
      int start = at;
      if (take('"')) {
        String string = string();
        return verbatim ? text.substring(start, at) : string;
      }
      while (at < text.length() && text.charAt(at) > ' ' && ",]}".indexOf(text.charAt(at)) < 0) at++;
      if (at == start) throw invalid();
      String literal = text.substring(start, at);
      return literal.equals("null") ? null : literal;
    }

    private Map<String, @Nullable Object> object(int depth) {
      var members = new LinkedHashMap<String, @Nullable Object>();
      if (take('}')) return members;
      do {
        expect('"');
        String name = string();
        expect(':');
        members.put(name, value(depth));
      } while (take(','));
      expect('}');
      return members;
    }

    private List<@Nullable Object> array(int depth) {
      var elements = new ArrayList<@Nullable Object>();
      if (take(']')) return elements;
      do {
        elements.add(value(depth));
      } while (take(','));
      expect(']');
      return elements;
    }

    /** Reads the rest of a string, after its first quote. */
    private String string() {
      StringBuilder escaped = null;
      for (int start = at;;) {
        char each = next();
        if (each == '"') {
          return escaped == null ? text.substring(start, at - 1) : escaped.append(text, start, at - 1).toString();
        }
        if (each != '\\') continue;
        if (escaped == null) escaped = new StringBuilder();
        escaped.append(text, start, at - 1).append(escape());
        start = at;
      }
    }

    private char escape() {
      char kind = next();
      int index = "\"\\/bfnrt".indexOf(kind);
      if (index >= 0) return "\"\\/\b\f\n\r\t".charAt(index);
      if (kind != 'u' || at + 4 > text.length()) throw invalid();
      at += 4;
      return (char) HexFormat.fromHexDigits(text, at - 4, at);
    }

    private char next() {
      if (at == text.length()) throw invalid();
      return text.charAt(at++);
    }

    private boolean take(char expected) {
      skipSpace();
      boolean found = at < text.length() && text.charAt(at) == expected;
      if (found) at++;
      return found;
    }

    private void expect(char expected) {
      if (!take(expected)) throw invalid();
    }

    void skipSpace() {
      while (at < text.length() && text.charAt(at) <= ' ') at++;
    }

    IllegalArgumentException invalid() {
      return new IllegalArgumentException("it is not JSON at character " + at);
    }
  }
}
