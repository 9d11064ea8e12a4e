package nokv.admin.text;

import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import nokv.api.Tuple;
import nokv.service.JsonTrees;

/**
 * Text forms of the keys and values of a named map, by their codec. Each also takes {@code hex:…} and
 * {@code base64:…}, and prints the first for bytes that it could not read back otherwise.
 */
enum CodecText {
  /** Also for the codecs of applications. */
  BYTES("bytes"), TEXT("text in UTF-8"), LONG("a whole number"), DOUBLE("a number"), TUPLE(
      "a tuple such as (\"order\", 17, 2.5, hex:00ff)"),
  RECORD("a record as a JSON object");

  /** A part of a tuple with the comma after it. */
  private static final Pattern PART = Pattern
      .compile("\\G\\s*+(?:\"((?:[^\"\\\\]++|\\\\[\"\\\\])*+)\"|([^\\s,\"]++))\\s*+(?:,|\\z)");

  private final String expected;

  CodecText(String expected) {
    this.expected = expected;
  }

  /** Returns the form for the name of a codec. */
  static CodecText of(String codec) {
    return switch (codec) {
      case "text" -> TEXT;
      case "long" -> LONG;
      case "double" -> DOUBLE;
      case "tuple" -> TUPLE;
      default -> codec.startsWith("record(") ? RECORD : BYTES;
    };
  }

  byte[] parse(String text) {
    if (text.startsWith("hex:") || text.startsWith("base64:")) return KeyValueText.parseValue(text);
    try {
      return switch (this) {
        case BYTES, TEXT, RECORD -> KeyValueText.parseValue(text);
        case LONG -> Codec.LONG.encode(Long.parseLong(text));
        case DOUBLE -> Codec.DOUBLE.encode(Double.parseDouble(text));
        case TUPLE -> Codec.TUPLE.encode(parseTuple(text));
      };
    } catch (IllegalArgumentException | DateTimeException e) {
      throw invalid(text, e);
    }
  }

  String format(byte[] bytes) {
    if (this == BYTES || this == TEXT || this == RECORD) return KeyValueText.formatValue(bytes);
    try {
      String text = switch (this) {
        case LONG -> Codec.LONG.decode(bytes).toString();
        case DOUBLE -> Codec.DOUBLE.decode(bytes).toString();
        default -> formatTuple(Codec.TUPLE.decode(bytes));
      };
      // The same as the text, unless that has characters which cannot be seen.
      String shown = KeyValueText.formatValue(text.getBytes(StandardCharsets.UTF_8));
      if (Arrays.equals(parse(shown), bytes)) return shown;
    } catch (InvalidArgumentException _) {
      // Such as the beginning of a long value.
    }
    return KeyValueText.hex(bytes);
  }

  /** Refuses bytes that would make the application's reads fail. */
  void check(byte[] bytes) {
    try {
      switch (this) {
        case BYTES -> {}
        case TEXT -> Codec.TEXT.decode(bytes);
        case LONG, DOUBLE -> Codec.LONG.decode(bytes);
        case TUPLE -> Codec.TUPLE.decode(bytes);
        case RECORD -> JsonTrees.readObject("the record", Codec.TEXT.decode(bytes));
      }
    } catch (InvalidArgumentException e) {
      throw invalid(KeyValueText.formatValue(Arrays.copyOf(bytes, Math.min(bytes.length, 100))), e);
    }
  }

  private InvalidArgumentException invalid(String text, RuntimeException cause) {
    return new InvalidArgumentException(
        "\"" + KeyValueText.shorten(text) + "\" does not fit the codec of the map, expected " + expected, cause);
  }

  private static Tuple parseTuple(String text) {
    if (!text.startsWith("(") || !text.endsWith(")")) throw new IllegalArgumentException("no parentheses");
    String inside = text.substring(1, text.length() - 1).strip();
    var parts = new ArrayList<Object>();
    for (Matcher part = PART.matcher(inside); !inside.isEmpty() && (parts.isEmpty() || part.end() < inside.length());) {
      if (!part.find()) throw new IllegalArgumentException("an invalid part");
      parts.add(part.group(1) != null ? part.group(1).replaceAll("\\\\(.)", "$1") : parseUnquoted(part.group(2)));
    }
    return Tuple.of(parts.toArray());
  }

  private static Object parseUnquoted(String part) {
    if (part.startsWith("hex:")) return HexFormat.of().parseHex(part, 4, part.length());
    if (part.equals("true") || part.equals("false")) return Boolean.valueOf(part);
    if (part.matches("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}")) return UUID.fromString(part);
    if (part.contains(":")) return Instant.parse(part);
    if (part.matches("-?\\d+")) return Long.valueOf(part);
    return Double.valueOf(part);
  }

  private static String formatTuple(Tuple tuple) {
    var text = new StringJoiner(", ", "(", ")");
    for (int i = 0; i < tuple.size(); i++) {
      text.add(switch (tuple.part(i)) {
        case String part -> '"' + part.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
        case byte[] part -> KeyValueText.hex(part);
        case Object other -> other.toString();
      });
    }
    return text.toString();
  }
}
