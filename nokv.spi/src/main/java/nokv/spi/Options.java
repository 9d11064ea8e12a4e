package nokv.spi;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import nokv.api.ConfigException;
import nokv.spi.internal.Nearest;
import org.jspecify.annotations.Nullable;

/**
 * Validated option values of one plugin. Immutable.
 *
 * <p>All getters throw {@link IllegalArgumentException} if the plugin did not declare the option with that type, which
 * is a bug in the plugin, and {@link ConfigException} if the option has neither a value nor a default.
 */
public final class Options {
  private static final Map<String, Long> SIZE_UNITS = Map.ofEntries(Map.entry("", 1L), Map.entry("b", 1L),
      Map.entry("k", 1L << 10), Map.entry("kib", 1L << 10), Map.entry("kb", 1000L), Map.entry("m", 1L << 20),
      Map.entry("mib", 1L << 20),
      Map.entry("mb", 1000_000L), Map.entry("g", 1L << 30), Map.entry("gib", 1L << 30), Map.entry("gb", 1000_000_000L),
      Map.entry("t", 1L << 40), Map.entry("tib", 1L << 40));
  private static final Map<String, Long> DURATION_UNITS = Map.of("ns", 1L, "us", 1_000L, "ms", 1_000_000L, "s",
      1_000_000_000L, "m", 60_000_000_000L,
      "min", 60_000_000_000L, "h", 3_600_000_000_000L, "d", 86_400_000_000_000L);

  /**
   * Greater values mean "for ever" and "no limit", and are read as these. A plugin can add them to a time or a size,
   * and convert them to any unit, without an overflow.
   */
  private static final Duration LONGEST = Duration.ofDays(36_500);
  private static final long LARGEST = 1L << 50;

  private final Map<String, Option> declared;
  private final Map<String, Object> values;

  private Options(Map<String, Option> declared, Map<String, Object> values) {
    this.declared = declared;
    this.values = values;
  }

  /**
   * Validates raw values against the declared options and adds the defaults.
   *
   * @param where prefix for error messages, such as {@code raft_config.json: engine}
   * @param declared all options of the plugin
   * @param raw values: texts as in the config file, numbers, booleans, lists and maps, and durations
   * @return the options
   * @throws ConfigException for the first unknown key or invalid value; the message names it and the expected value
   */
  public static Options parse(String where, List<Option> declared, Map<String, ?> raw) {
    var byName = new LinkedHashMap<String, Option>();
    for (Option option : declared) byName.put(option.name(), option);
    for (String key : raw.keySet()) {
      if (!byName.containsKey(key))
        throw new ConfigException(where + "." + key + " is not an option" + Nearest.hint(key, byName.keySet()));
    }
    var values = new HashMap<String, Object>();
    for (Option option : byName.values()) {
      Object value = raw.get(option.name());
      if (value == null && !option.defaultText().isEmpty()) value = option.defaultText();
      if (value == null) continue;
      values.put(option.name(), convert(where + "." + option.name(), option, value));
    }
    return new Options(byName, values);
  }

  private static Object convert(String where, Option option, Object value) {
    Object converted = convert(option, value);
    if (converted != null && option.limited() && !withinLimits(option, converted)) converted = null;
    if (converted != null) return bounded(option, converted);
    String text = option.display(value);
    if (text.equals(Option.HIDDEN)) throw new ConfigException(where + " is invalid, expected " + option.expected());
    String near = option.type() == Option.Type.ENUM ? Nearest.hint(text, option.values()) : amountHint(option, text);
    throw new ConfigException(where + " is \"" + text + "\", expected " + option.expected() + near);
  }

  private static Object bounded(Option option, Object value) {
    if (value instanceof Duration time && time.compareTo(LONGEST) > 0) return LONGEST;
    return option.type() == Option.Type.SIZE && value instanceof Long bytes && bytes > LARGEST ? LARGEST : value;
  }

  /** Explains why an amount is invalid although it has a number and a unit. */
  private static String amountHint(Option option, String text) {
    if (option.type() == Option.Type.SIZE && hasRedisUnit(text)) {
      String amount = text.substring(0, text.length() - 1).toUpperCase(Locale.ROOT);
      return "; the unit is ambiguous: write " + amount + "iB for powers of 1024, as Redis reads it, or " + amount
          + "B for powers of 1000";
    }
    boolean isDuration = option.type() == Option.Type.DURATION;
    if (!isDuration && option.type() != Option.Type.SIZE || option.limited() && !option.values().get(1).isEmpty()) {
      return "";
    }
    int digits = endOfDigits(text, 0);
    boolean overflows = digits > 0 && convert(option, text) == null
        && convert(option, "1" + text.substring(digits)) != null;
    return !overflows ? "" : isDuration ? "; for ever is 36500d" : "; no limit is 1024TiB";
  }

  /** Returns true for a size such as {@code 2gb}: a power of 1024 in Redis, while {@code 2GB} is one of 1000 here. */
  private static boolean hasRedisUnit(String size) {
    return size.endsWith("b") && size.matches("[\\d.]+\\s*[kmgKMG]b");
  }

  /** Returns the value in the type of its option, or null if it is not valid. */
  private static @Nullable Object convert(Option option, Object value) {
    try {
      String text = text(value);
      return switch (option.type()) {
        case BOOLEAN -> text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false") ? Boolean.valueOf(text) : null;
        case INTEGER -> text.contains(".") ? new BigDecimal(text).longValueExact() : Long.parseLong(text);
        case NUMBER -> Double.valueOf(text);
        case SIZE -> hasRedisUnit(text) ? null : parseAmount(text, SIZE_UNITS);
        case DURATION -> value instanceof Duration duration
            ? duration.isNegative() ? null : duration
            : parseAmount(text, DURATION_UNITS) instanceof Long nanos ? Duration.ofNanos(nanos) : null;
        case TEXT -> value instanceof Map || value instanceof Collection
            ? null
            : option.secret() && value instanceof String secret && !text.isEmpty() ? withoutLineEnds(secret) : text;
        case ADDRESS ->
          text.matches("(\\[[0-9a-fA-F:.]+(%[\\w.-]+)?\\]|[^:\\s]+):\\d{1,5}") && port(text) <= 65535 ? text : null;
        case ENUM -> option.values().contains(text)
            ? text
            : option.values().stream().filter(text::equalsIgnoreCase).findFirst().orElse(null);
        case LIST -> value instanceof Collection<?> elements
            ? List.copyOf(elements)
            : text.isEmpty() || text.equals("[]") ? List.of() : null;
      };
    } catch (NumberFormatException | ArithmeticException e) {
      // the caller describes the problem in the user's terms
      return null;
    }
  }

  /** Returns a value as it would be written in the config file: the double 1.0E9 is 1000000000. */
  private static String text(Object value) {
    return value instanceof Double || value instanceof Float || value instanceof BigDecimal
        ? new BigDecimal(value.toString()).stripTrailingZeros().toPlainString()
        : String.valueOf(value).trim();
  }

  /** Blanks belong to a password, but a line end comes from the file that held it. */
  private static String withoutLineEnds(String secret) {
    int start = 0;
    int end = secret.length();
    while (isControl(secret.charAt(start))) start++;
    while (isControl(secret.charAt(end - 1))) end--;
    return secret.substring(start, end);
  }

  private static boolean isControl(char letter) {
    return letter < ' ' && letter != '\t';
  }

  private static boolean withinLimits(Option option, Object value) {
    String greatest = option.values().get(1);
    return compare(option, value, option.values().get(0)) >= 0
        && (greatest.isEmpty() || compare(option, value, greatest) <= 0);
  }

  private static int compare(Option option, Object value, String limit) {
    Object converted = Objects.requireNonNull(convert(option, limit), option.name());
    if (value instanceof Long number) return number.compareTo((Long) converted);
    if (value instanceof Double number) return number.compareTo((Double) converted);
    if (value instanceof Duration duration) return duration.compareTo((Duration) converted);
    throw new IllegalArgumentException("option " + option.name() + " is " + option.type() + ", which has no limits");
  }

  private static int port(String address) {
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  /** Parses a number with a unit, such as {@code 1.5 GiB}. */
  private static @Nullable Long parseAmount(String text, Map<String, Long> units) {
    int end = endOfDigits(text, 0);
    if (end == 0) return null;
    int endOfFraction = text.startsWith(".", end) ? endOfDigits(text, end + 1) : end;
    boolean whole = endOfFraction == end;
    if (!whole && endOfFraction == end + 1) return null;
    String number = text.substring(0, endOfFraction);
    Long unit = units.get(text.substring(endOfFraction).trim().toLowerCase(Locale.ROOT));
    if (unit == null) return null;
    if (whole) return Math.multiplyExact(Long.parseLong(number), unit);
    double amount = Double.parseDouble(number) * unit;
    return amount > Long.MAX_VALUE ? null : (long) amount;
  }

  private static int endOfDigits(String text, int from) {
    int end = from;
    while (end < text.length() && text.charAt(end) >= '0' && text.charAt(end) <= '9') end++;
    return end;
  }

  /**
   * Returns true if the option has a value or a default.
   *
   * @param name the option's name
   * @return true if a getter returns a value
   */
  public boolean has(String name) {
    return values.containsKey(requireDeclared(name).name());
  }

  boolean hasIfDeclared(String name) {
    return values.containsKey(name);
  }

  /**
   * Returns the value of a {@link Option.Type#BOOLEAN} option.
   *
   * @param name the option's name
   * @return the value
   */
  public boolean bool(String name) {
    return (Boolean) get(name, Option.Type.BOOLEAN);
  }

  /**
   * Returns the value of an {@link Option.Type#INTEGER} option.
   *
   * @param name the option's name
   * @return the value
   */
  public long integer(String name) {
    return (Long) get(name, Option.Type.INTEGER);
  }

  /**
   * Returns the value of a {@link Option.Type#NUMBER} option.
   *
   * @param name the option's name
   * @return the value
   */
  public double number(String name) {
    return (Double) get(name, Option.Type.NUMBER);
  }

  /**
   * Returns the value of a {@link Option.Type#SIZE} option.
   *
   * @param name the option's name
   * @return bytes; at most 1024 TiB, which stands for all greater sizes
   */
  public long size(String name) {
    return (Long) get(name, Option.Type.SIZE);
  }

  /**
   * Returns the value of a {@link Option.Type#DURATION} option.
   *
   * @param name the option's name
   * @return the duration; at most 36,500 days, which stands for all longer ones
   */
  public Duration duration(String name) {
    return (Duration) get(name, Option.Type.DURATION);
  }

  /**
   * Returns the value of a {@link Option.Type#TEXT}, {@link Option.Type#ENUM} or {@link Option.Type#ADDRESS} option.
   *
   * @param name the option's name
   * @return the value
   */
  public String text(String name) {
    return (String) get(name, null);
  }

  /**
   * Returns the value of a {@link Option.Type#LIST} option.
   *
   * @param name the option's name
   * @return the raw elements
   */
  public List<?> list(String name) {
    return (List<?>) get(name, Option.Type.LIST);
  }

  /**
   * Returns all values as text, for display. Secrets are hidden.
   *
   * @return texts by option name, in the order of declaration; a copy
   */
  public Map<String, Object> asMap() {
    var map = new LinkedHashMap<String, Object>();
    for (Option option : declared.values()) {
      Object value = values.get(option.name());
      if (value != null) map.put(option.name(), option.secret() ? option.display(value) : String.valueOf(value));
    }
    return map;
  }

  private Option requireDeclared(String name) {
    Option option = declared.get(name);
    if (option == null)
      throw new IllegalArgumentException(
          "option " + name + " is not declared; declared options: " + new ArrayList<>(declared.keySet()));
    return option;
  }

  private Object get(String name, Option.@Nullable Type type) {
    Option option = requireDeclared(name);
    if (type != null && option.type() != type)
      throw new IllegalArgumentException("option " + name + " is " + option.type() + ", not " + type);
    Object value = values.get(name);
    if (value == null) throw new ConfigException("option " + name + " has no value; set it to " + option.expected());
    return value;
  }
}
