package nokv.config;

import com.typesafe.config.ConfigException;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds in the text of a config file what HOCON takes silently, or reports in words that do not help. */
final class HoconText {
  private static final String MULTILINE_QUOTE = "\"\"\"";
  private static final Pattern OPTIONAL_VARIABLE = Pattern.compile("\\$\\{\\?\\s*+(\\w++)\\s*+}");
  /** A word, and a value without "=" between them. */
  private static final Pattern DIRECTIVE = Pattern.compile("\\s*+([\\w-]++)[ \\t]++[^=:{+#\\s]");
  /** The end of a line's text before a comment, if it is a value without quotes, or the place of one. */
  private static final Pattern OPEN_VALUE = Pattern.compile("[^\\s\"\\[\\]{},],?$|[=:]\\s++$");
  private static final Set<String> REDIS_DIRECTIVES = Set.of("aclfile", "appendfsync", "appendonly", "bind",
      "cluster-enabled", "daemonize", "databases", "dbfilename", "dir", "loadmodule", "logfile", "loglevel",
      "masterauth", "maxclients", "maxmemory", "maxmemory-policy", "notify-keyspace-events", "pidfile", "port",
      "protected-mode", "rename-command", "replicaof", "requirepass", "save", "slaveof", "supervised", "tcp-backlog",
      "tcp-keepalive", "timeout", "tls-port", "unixsocket", "user");

  private HoconText() {}

  /**
   * Returns the text to parse, in which {@code ${?NAME}} of an empty variable stands for nothing, as that of an unset
   * one does.
   */
  static String prepare(String file, String text, UnaryOperator<@Nullable String> variables, ConfigErrors problems) {
    var prepared = new StringBuilder(text.length());
    Matcher optional = OPTIONAL_VARIABLE.matcher(text);
    int line = 1;
    for (int at = 0, end; at < text.length(); at = end) {
      end = endOfToken(text, at);
      if (text.charAt(at) == '$' && optional.region(at, text.length()).lookingAt()
          && variables.apply(optional.group(1)) instanceof String value && value.isBlank()) {
        problems.warn(file + ": line " + line + ": " + optional.group(1) + " is empty and is ignored");
        prepared.append("${?nokv-unset}");
        end = optional.end();
      } else {
        prepared.append(text, at, end);
      }
      for (int i = at; i < end; i++) if (text.charAt(i) == '\n') line++;
    }
    return prepared.toString();
  }

  /** Counts {@code +=} outside quotes and comments. */
  static int countAppends(String text) {
    int count = 0;
    for (int at = 0; at < text.length(); at = endOfToken(text, at)) if (text.startsWith("+=", at)) count++;
    return count;
  }

  /** Returns the end of the quoted text or comment that begins at a position, or else of its character. */
  private static int endOfToken(String text, int at) {
    if (text.startsWith(MULTILINE_QUOTE, at)) {
      int end = after(text, MULTILINE_QUOTE, at + MULTILINE_QUOTE.length());
      while (text.startsWith("\"", end)) end++;
      return end;
    }
    if (isComment(text, at)) return after(text, "\n", at);
    if (text.charAt(at) != '"') return at + 1;
    int end = at + 1;
    while (end < text.length() && text.charAt(end) != '"') end += text.charAt(end) == '\\' ? 2 : 1;
    return Math.min(end + 1, text.length());
  }

  private static boolean isComment(String text, int at) {
    return text.startsWith("#", at) || text.startsWith("//", at);
  }

  private static int after(String text, String end, int from) {
    int found = text.indexOf(end, from);
    return found < 0 ? text.length() : found + end.length();
  }

  /**
   * Returns a message for the first comment that probably cuts a value without quotes, or null if there is none. Such a
   * comment begins within a word. A secret can also begin or end with the sign of a comment, or have a comma before it.
   *
   * @param secretNames parts of the names of secrets; the empty one stands for all lines
   */
  static @Nullable String describeCutValue(String text, Collection<String> secretNames) {
    for (int at = 0; at < text.length(); at = endOfToken(text, at)) {
      if (!isComment(text, at)) continue;
      String sign = text.charAt(at) == '#' ? "#" : "//";
      String before = text.substring(text.lastIndexOf('\n', at) + 1, at).toLowerCase(Locale.ROOT);
      int next = at + sign.length();
      boolean touchesEnd = !before.isEmpty() && !Character.isWhitespace(text.charAt(at - 1));
      boolean goesOn = next < text.length() && !Character.isWhitespace(text.charAt(next));
      boolean cuts = secretNames.stream().anyMatch(before::contains)
          ? touchesEnd || goesOn
          : touchesEnd && goesOn && !before.endsWith(",");
      if (cuts && OPEN_VALUE.matcher(before).find()) {
        return "line " + (text.substring(0, next).lines().count()) + ": \"" + sign + "\" begins a comment, which would "
            + "cut off the rest of the value; put the value in double quotes, or a blank before the comment";
      }
    }
    return null;
  }

  /** Returns a message for the first line that is written as in a redis.conf, or null if there is none. */
  static @Nullable String describeRedisConfig(String text) {
    List<String> lines = text.lines().toList();
    for (int i = 0; i < lines.size(); i++) {
      Matcher directive = DIRECTIVE.matcher(lines.get(i));
      if (directive.lookingAt() && REDIS_DIRECTIVES.contains(directive.group(1).toLowerCase(Locale.ROOT))) {
        return "line " + (i + 1) + ": \"" + directive.group(1) + "\" is written as in a redis.conf, which NoKV does "
            + "not read; its own file has lines such as resp.listen_addr = \"127.0.0.1:6379\", see "
            + "docs/guide/move-from-redis.md";
      }
    }
    return null;
  }

  /** Describes a syntax error in own words, because those of HOCON quote the text, which may be a secret. */
  static String describeWithoutQuoting(ConfigException e) {
    String message = String.valueOf(e.getMessage());
    if (message.contains("end of file") || message.contains("End of input")) {
      return "the text ends too early; close every quote, bracket and brace, and give every key a value";
    }
    return message.contains("Cannot concatenate")
        ? "a value joins text with a list or block; put a text with brackets or braces in double quotes"
        : "expected key = value; put a value with special characters in double quotes, "
            + "with \\\" for \" and \\\\ for \\";
  }

  /** Returns the message in one line. */
  static String oneLine(ConfigException e) {
    return String.join(" ", String.valueOf(e.getMessage()).lines().map(String::strip).toList());
  }
}
