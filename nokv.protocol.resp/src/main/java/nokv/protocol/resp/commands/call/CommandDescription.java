package nokv.protocol.resp.commands.call;

import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What {@code commands.txt} says about a command. The text is parsed on demand, because only COMMAND and the command
 * reference show most of it.
 *
 * @param lines name, arguments and summary; execution; then one fact a line
 */
public record CommandDescription(List<String> lines) {
  static final int FIRST_FACT = 2;
  private static final String DIFFERS = "differs";

  /** Returns the part of a text before or after the first separator; without one, all of it or nothing. */
  private static String part(String text, String separator, boolean after) {
    int at = text.indexOf(separator);
    if (after) return at < 0 ? "" : text.substring(at + separator.length());
    return at < 0 ? text : text.substring(0, at);
  }

  private String usage() {
    return part(lines.getFirst(), ": ", false);
  }

  /** Returns the full name in lower case: {@code container|name} for a subcommand. */
  String name() {
    return part(usage(), " ", false);
  }

  /** Returns the arguments in the notation of the file; empty = none. */
  public String syntax() {
    return part(usage(), " ", true);
  }

  public String summary() {
    return part(lines.getFirst(), ": ", true);
  }

  /** Returns the first Redis version that has the command. */
  public String since() {
    return part(lines.get(1), " ", false);
  }

  /** Returns arity, access, flags and keys in the notation of the file; empty for a container. */
  String execution() {
    return part(lines.get(1), " ", true);
  }

  /** Returns the text of the first fact of this kind, such as {@code time}, or null. */
  public @Nullable String fact(String kind) {
    for (int i = FIRST_FACT; i < lines.size(); i++) {
      if (isFact(lines.get(i), kind)) return lines.get(i).substring(kind.length() + 1);
    }
    return null;
  }

  private static boolean isFact(String line, String kind) {
    return line.startsWith(kind) && line.charAt(kind.length()) == ' ';
  }

  /** See {@link RedisCommand#event}. */
  @Nullable
  String event() {
    String event = fact("event");
    if (event == null) return name().replace('|', '-');
    return event.equals("none") ? null : event.equals("own") ? "" : event;
  }

  /** Returns the running time. */
  public String complexity() {
    return Objects.requireNonNullElse(fact("time"), "O(1)");
  }

  /** Returns how the command differs from Redis; empty = not at all. */
  public String differences() {
    String refusal = fact("refused");
    if (refusal != null) return "refused: `" + refusal + "`";
    return lines.stream().skip(FIRST_FACT).filter(line -> isFact(line, DIFFERS))
        .map(line -> line.substring(DIFFERS.length() + 1)).collect(Collectors.joining("; "));
  }

  /** Returns hints for clients and proxies, in Redis's words. */
  public List<String> tips() {
    String tips = fact("tips");
    return tips == null ? List.of() : List.of(tips.split(" "));
  }
}
