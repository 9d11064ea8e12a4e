package nokv.spi;

import java.util.List;

/**
 * Declaration of one plugin option. It drives validation, {@code docs/reference/configuration.md} and error messages.
 *
 * @param name {@code lower_snake_case}, with the unit at the end if there is one
 * @param type the type of the value
 * @param defaultText the default as written in the config file; empty = unset
 * @param doc meaning, limits, and when to change it, in one or two sentences
 * @param values allowed values of {@link Type#ENUM}; for numbers, sizes and durations the least and the greatest valid
 *     value, as written in the config file, see {@link #within}; otherwise empty
 * @param secret true if no output may show the value, see {@link #asSecret}
 */
public record Option(String name, Type type, String defaultText, String doc, List<String> values, boolean secret) {
  /** What outputs show in place of a secret. */
  public static final String HIDDEN = "(hidden)";
  private static final List<String> SECRET_ENDINGS = List.of("pass", "password", "secret", "token");

  /**
   * Declares an option that is no secret.
   *
   * @param name the option's name
   * @param type the type of the value
   * @param defaultText the default as written in the config file; empty = unset
   * @param doc meaning, limits, and when to change it
   * @param values allowed values, or limits
   */
  public Option(String name, Type type, String defaultText, String doc, List<String> values) {
    this(name, type, defaultText, doc, values, false);
  }

  /** Type of an option's value. */
  public enum Type {
    /** {@code true} or {@code false}. */
    BOOLEAN("true or false"),
    /** Integer. */
    INTEGER("a whole number"),
    /** Decimal fraction such as {@code 0.5}. */
    NUMBER("a number"),
    /** Size in bytes: {@code 512}, {@code 64KiB}, {@code 1GiB} (powers of 1024) or {@code 10MB} (powers of 1000). */
    SIZE("a size such as 64MiB"),
    /** Duration: {@code 100ms}, {@code 30s}, {@code 5m}, {@code 2h}. */
    DURATION("a duration such as 30s"),
    /** Any text. */
    TEXT("text"),
    /** Network address: {@code host:port}. */
    ADDRESS("an address such as 127.0.0.1:6380"),
    /** One of {@link Option#values}. */
    ENUM("one of the values listed"),
    /** List of blocks or texts, which the plugin parses. */
    LIST("a list");

    /** Description of valid values for error messages. */
    final String expected;

    Type(String expected) {
      this.expected = expected;
    }
  }

  /**
   * Declares an option of any type but {@link Type#ENUM}.
   *
   * @param name the option's name
   * @param type the type of the value
   * @param defaultText the default as written in the config file; empty = unset
   * @param doc meaning, limits, and when to change it
   * @return the declaration
   */
  public static Option of(String name, Type type, String defaultText, String doc) {
    return new Option(name, type, defaultText, doc, List.of());
  }

  /**
   * Declares an option of type {@link Type#ENUM}.
   *
   * @param name the option's name
   * @param defaultText the default; empty = unset
   * @param doc meaning, and when to change it
   * @param values the allowed values
   * @return the declaration
   */
  public static Option oneOf(String name, String defaultText, String doc, String... values) {
    return new Option(name, Type.ENUM, defaultText, doc, List.of(values));
  }

  /**
   * Returns a copy with limits, for a number, size or duration. A value outside them is rejected like any other invalid
   * value.
   *
   * @param least the least valid value, as written in the config file
   * @param greatest the greatest valid value; empty = no limit
   * @return the copy
   */
  public Option within(String least, String greatest) {
    return new Option(name, type, defaultText, doc, List.of(least, greatest), secret);
  }

  /**
   * Returns a copy whose value is a secret, such as a password or a key. No output or message shows it, and an empty
   * override does not remove it. It keeps its {@link Type}, so {@link Options#text} or {@link Options#list} reads it.
   * Preview.
   *
   * @return the copy
   */
  public Option asSecret() {
    return new Option(name, type, defaultText, doc, values, true);
  }

  /**
   * Returns a value as an output or a log may show it: without the login of a URL, and {@code (hidden)} for a secret.
   * A text whose name ends in pass, password, secret or token counts as one, also if it is not declared so. Preview.
   *
   * @param value a value of this option
   * @return the text to show; empty for an empty value
   */
  public String display(Object value) {
    String text = String.valueOf(value).trim();
    if (secret || type == Type.TEXT && SECRET_ENDINGS.stream().anyMatch(name::endsWith)) {
      return text.isEmpty() ? "" : HIDDEN;
    }
    // up to the last @, because a password may have one that is not escaped
    int scheme = text.indexOf("://");
    int login = scheme < 0 ? 0 : scheme + "://".length();
    int at = text.lastIndexOf('@');
    boolean hasLogin = at > login && (scheme >= 0 || text.lastIndexOf(':', at) >= 0);
    return hasLogin ? text.substring(0, login) + HIDDEN + text.substring(at) : text;
  }

  /** Returns true if the option has limits, and not a list of allowed values. */
  boolean limited() {
    return type != Type.ENUM && values.size() == 2;
  }

  String expected() {
    if (type == Type.ENUM) return "one of " + String.join(", ", values);
    if (!limited()) return type.expected;
    return type.expected + ", " + values.get(0) + (values.get(1).isEmpty() ? " or more" : " to " + values.get(1));
  }
}
