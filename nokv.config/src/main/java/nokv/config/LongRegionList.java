package nokv.config;

import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValueFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Takes a long list of regions out of the text of a config file, and reads it without the HOCON library. That needs
 * seconds for 10,000 regions, in every process of a cluster. Reads only what programs write: lists, objects, whole
 * numbers, and quoted ASCII without escapes. Everything else, mistakes included, is left to the library.
 */
final class LongRegionList {
  private static final String KEY = "regions";
  private static final Pattern START = Pattern.compile("\\b" + KEY + "\"?\\s*+[:=]\\s*+(?=\\[)");
  private static final String PLACEHOLDER = "nokv-long-list";
  private static final int MIN_CHARACTERS = 32 << 10;
  private static final int MAX_DEPTH = 4;
  private static final int MAX_DIGITS = 18;

  private final String text;
  private final int start;
  private int at;
  private @Nullable List<Object> regions;

  private LongRegionList(String text, int start) {
    this.text = text;
    this.start = start;
    at = start;
  }

  /** Returns null if the text has no such list. */
  static @Nullable LongRegionList find(String text) {
    Matcher key = START.matcher(text);
    if (text.length() < MIN_CHARACTERS || !key.find()) return null;
    var list = new LongRegionList(text, key.end());
    list.regions = list.list(MAX_DEPTH);
    return list.regions == null ? null : list;
  }

  /** Returns the text with a placeholder for the list. */
  String rest() {
    return text.substring(0, start) + '"' + PLACEHOLDER + '"' + text.substring(at);
  }

  /**
   * Puts the list back into the values of {@link #rest}.
   *
   * @return null if the placeholder is not the value of the key, as in a comment or before another assignment, or
   *     if a substitution might copy it
   */
  @Nullable
  ConfigObject restore(ConfigObject rest, Path file) {
    return rest.toConfig().isResolved() && ConfigValueFactory.fromAnyRef(PLACEHOLDER).equals(rest.get(KEY))
        ? rest.withValue(KEY, ConfigValueFactory.fromIterable(regions, file.toString()))
        : null;
  }

  // Each of these returns null for anything that it does not read.

  private @Nullable Object value(int depth) {
    char first = peek();
    if (first == '"') return quoted();
    if (first == '[' || first == '{') return depth == 0 ? null : first == '[' ? list(depth) : object(depth);
    int from = at;
    while (peek() >= '0' && peek() <= '9') at++;
    // With a zero in front, digits are also a text that would lose it.
    boolean plain = at > from && at - from <= MAX_DIGITS && (first != '0' || at == from + 1);
    return plain ? Long.parseLong(text, from, at, 10) : null;
  }

  private @Nullable List<Object> list(int depth) {
    var values = new ArrayList<Object>();
    at++;
    skipBlanks();
    while (!take(']')) {
      Object value = value(depth - 1);
      if (value == null || !skipSeparator()) return null;
      values.add(value);
    }
    return values;
  }

  private @Nullable Map<String, Object> object(int depth) {
    var members = new HashMap<String, Object>();
    at++;
    skipBlanks();
    while (!take('}')) {
      String name = peek() == '"' ? quoted() : word();
      skipBlanks();
      if (name == null || !take(':') && !take('=') && peek() != '{') return null;
      skipBlanks();
      Object value = value(depth - 1);
      if (value == null || !skipSeparator() || members.put(name, value) != null) return null;
    }
    return members;
  }

  private @Nullable String quoted() {
    int from = ++at;
    while (peek() >= ' ' && peek() <= '~' && peek() != '"' && peek() != '\\') at++;
    return take('"') ? text.substring(from, at - 1) : null;
  }

  /** Other words than these may be numbers or keywords to the library. */
  private @Nullable String word() {
    int from = at;
    while (peek() >= 'a' && peek() <= 'z' || peek() == '_') at++;
    String word = text.substring(from, at);
    return TopologyParser.isKeyOfRegion(word) ? word : null;
  }

  /** Returns false unless a comma, a new line or a closing bracket follows. */
  private boolean skipSeparator() {
    boolean separated = skipBlanks() | take(',');
    skipBlanks();
    return separated || peek() == ']' || peek() == '}';
  }

  /** Returns true if a line has ended. */
  private boolean skipBlanks() {
    boolean ended = false;
    for (char next = peek(); next == ' ' || next == '\t' || next == '\n'; next = peek()) {
      ended |= next == '\n';
      at++;
    }
    return ended;
  }

  private boolean take(char expected) {
    boolean found = peek() == expected;
    if (found) at++;
    return found;
  }

  private char peek() {
    return at < text.length() ? text.charAt(at) : 0;
  }
}
