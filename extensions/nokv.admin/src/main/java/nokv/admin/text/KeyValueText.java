package nokv.admin.text;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.runtime.text.Keys;
import nokv.spi.Option;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/**
 * Text forms of keys, values, column families and ranges, on the command line and in the routes under {@code /data}.
 * Keys are written as {@link Keys} says. Every parser throws {@link InvalidArgumentException}.
 */
public final class KeyValueText {
  private static final List<ColumnFamily> RESERVED = List.of(ColumnFamily.REDIS, ColumnFamily.LOCK, ColumnFamily.LOCAL,
      ColumnFamily.REGISTER, ColumnFamily.REDIS_SYSTEM, ColumnFamily.CACHE, ColumnFamily.MAPS,
      ColumnFamily.MAP_CATALOG);
  /** The longest UTF-8 character, which a cut must not divide. */
  private static final int MAX_CHARACTER_BYTES = 4;
  private static final Option TTL = Option.of("ttl", Option.Type.DURATION, "", "").within("1ms", "");

  private KeyValueText() {}

  /** Parses a key. */
  public static byte[] parseKey(String text) {
    try {
      return Keys.parse(text);
    } catch (IllegalArgumentException e) {
      throw invalid(text, e);
    }
  }

  /** Parses a value, which is written like a key. */
  public static byte[] parseValue(String text) {
    return parseKey(text);
  }

  private static InvalidArgumentException invalid(String text, IllegalArgumentException e) {
    return new InvalidArgumentException(
        "\"" + shorten(text) + "\" is neither text, hex:… nor base64:…: " + e.getMessage(), e);
  }

  /** Cuts a text for a message. */
  static String shorten(String text) {
    return text.length() > 60 ? text.substring(0, 60) + "…" : text;
  }

  /** Formats a key so that {@link #parseKey} returns the same bytes. */
  public static String formatKey(byte[] key) {
    String text = printable(key);
    // A command line cannot have the replacement character, which stands for any invalid byte there.
    return text == null || text.isEmpty() || text.indexOf('\uFFFD') >= 0 ? hex(key) : text;
  }

  /** Like {@link #formatKey}, for a request or response: a peer of 0.6.0 decodes a key that looks like base64. */
  public static String formatKeyForHttp(byte[] key) {
    String text = formatKey(key);
    return text.endsWith("=") && text.length() % 4 == 0 && text.matches("[A-Za-z0-9+/]+={1,2}") ? hex(key) : text;
  }

  /** Formats a value so that {@link #parseValue} returns the same bytes. */
  public static String formatValue(byte[] value) {
    String text = printable(value);
    return text == null ? hex(value) : text;
  }

  /** Returns a part of a value. It ends before a character that it would divide, so that text stays text. */
  public static byte[] part(MemorySegment value, long offset, int limit) {
    long from = Math.min(offset, value.byteSize());
    long to = Math.min(from + limit, value.byteSize());
    if (to < value.byteSize() && to - from >= MAX_CHARACTER_BYTES) {
      long start = to;
      while (to - start < MAX_CHARACTER_BYTES && (value.get(ValueLayout.JAVA_BYTE, start) & 0xc0) == 0x80) start--;
      if (to - start < MAX_CHARACTER_BYTES) to = start;
    }
    return value.asSlice(from, to - from).toArray(ValueLayout.JAVA_BYTE);
  }

  static String hex(byte[] bytes) {
    return "hex:" + HexFormat.of().formatHex(bytes);
  }

  /** Returns the bytes as text, or null if a reader could not tell from it which bytes they are. */
  private static @Nullable String printable(byte[] bytes) {
    String text;
    try {
      text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      return null;
    }
    boolean ambiguous = text.startsWith("hex:") || text.startsWith("base64:") || text.startsWith(" ")
        || text.endsWith(" ");
    return ambiguous || !text.codePoints().allMatch(KeyValueText::isPrintable) ? null : text;
  }

  private static boolean isPrintable(int character) {
    return switch (Character.getType(character)) {
      case Character.CONTROL, Character.FORMAT, Character.SURROGATE, Character.PRIVATE_USE, Character.UNASSIGNED,
          Character.LINE_SEPARATOR, Character.PARAGRAPH_SEPARATOR ->
        false;
      case Character.SPACE_SEPARATOR -> character == ' ';
      default -> true;
    };
  }

  /** Parses a column family: its number, or the name of one of NoKV's own. */
  public static ColumnFamily parseFamily(String text) {
    if (text.isEmpty() || text.equals(ColumnFamily.DEFAULT.name())) return ColumnFamily.DEFAULT;
    for (ColumnFamily family : RESERVED) {
      if (text.equals(family.name()) || text.equals(String.valueOf(family.id()))) return family;
    }
    if (text.matches("\\d{1,3}") && Integer.parseInt(text) <= 255) {
      return new ColumnFamily(Integer.parseInt(text), "family-" + Integer.parseInt(text));
    }
    throw new InvalidArgumentException("family \"" + text + "\" does not exist; use 0 (the default), "
        + ColumnFamily.FIRST_APPLICATION_ID + " to 255, or redis");
  }

  /** Fails if an operator must not write to a family, with the reason. */
  public static void requireWritable(ColumnFamily family) {
    if (family.id() == 0 || family.id() >= ColumnFamily.FIRST_APPLICATION_ID) return;
    throw new InvalidArgumentException("family " + family.id() + " (" + family.name() + ") can only be read here: "
        + (family.equals(ColumnFamily.REDIS)
            ? "one Redis key is several records that must fit together; write with a Redis client"
            : family.equals(ColumnFamily.MAPS) ? "name a map with --map" : "its records belong to NoKV itself"));
  }

  /** Like {@link #requireWritable}, for a request. A command sends the entries of a map with their stored keys. */
  public static void requireWritableByRequest(ColumnFamily family) {
    if (!family.equals(ColumnFamily.MAPS)) requireWritable(family);
  }

  /** Parses a lifetime such as {@code 10s}. */
  public static Duration parseTtl(String text) {
    try {
      return Options.parse("time to live", List.of(TTL), Map.of("ttl", text)).duration("ttl");
    } catch (ConfigException _) {
      throw new InvalidArgumentException("\"" + text + "\" is no time to live, expected one such as 10s or 24h");
    }
  }

  /** Parses a version; 0 = the newest. */
  public static long parseVersion(String text) {
    if (text.isEmpty()) return 0;
    try {
      long version = Long.parseLong(text);
      if (version >= 0) return version;
    } catch (NumberFormatException e) {
      // reported below
    }
    throw new InvalidArgumentException("\"" + text + "\" is no version, expected a number as shown with --json");
  }

  /**
   * Returns the keys that meet all given conditions. An empty text is no condition.
   *
   * @param start the first key
   * @param end the key before which the range ends
   * @param prefix what every key begins with
   */
  public static KeyRange parseRange(String start, String end, String prefix) {
    return parseRange(KeyRange.ALL, KeyValueText::parseKey, start, end, prefix);
  }

  /** @param keys parses a text into a key within {@code all} */
  static KeyRange parseRange(KeyRange all, Function<String, byte[]> keys, String start, String end, String prefix) {
    KeyRange range = prefix.isEmpty() ? all : KeyRange.prefix(keys.apply(prefix));
    return intersect(range, start.isEmpty() ? new byte[0] : keys.apply(start), end.isEmpty() ? null : keys.apply(end));
  }

  /** Returns the part of a range that follows a key in scan order. */
  public static KeyRange after(KeyRange range, byte[] key, Direction direction) {
    if (direction == Direction.REVERSE) return intersect(range, new byte[0], key);
    // the longest keys have no successor that is longer
    byte[] next = key.length < KvStore.MAX_KEY_BYTES ? Arrays.copyOf(key, key.length + 1) : KeyRange.prefixEnd(key);
    return next == null ? new KeyRange(key, key) : intersect(range, next, null);
  }

  /** Returns the part of a range that begins at a key in scan order. */
  public static KeyRange from(KeyRange range, byte[] key, Direction direction) {
    return direction == Direction.FORWARD
        ? intersect(range, key, null)
        : intersect(range, new byte[0], Arrays.copyOf(key, key.length + 1));
  }

  private static KeyRange intersect(KeyRange range, byte[] start, byte @Nullable [] end) {
    byte[] from = Arrays.compareUnsigned(start, range.start()) > 0 ? start : range.start();
    byte[] last = range.end();
    byte[] to = last == null || end != null && Arrays.compareUnsigned(end, last) < 0 ? end : last;
    return to != null && Arrays.compareUnsigned(from, to) > 0 ? new KeyRange(to, to) : new KeyRange(from, to);
  }
}
