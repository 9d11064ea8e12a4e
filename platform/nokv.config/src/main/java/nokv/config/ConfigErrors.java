package nokv.config;

import com.typesafe.config.ConfigValue;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The errors found while reading a configuration. Each is one line with its position: file and key, or the option or
 * variable that overrides the key.
 */
final class ConfigErrors {
  private static final Pattern FILE_AND_LINE = Pattern.compile("(?!merge of )(.*): \\d+(-\\d+)?");

  private final String source;
  private final List<String> errors = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();

  ConfigErrors(String source) {
    this.source = source;
  }

  /** @param value the invalid value, or null if it is missing; its origin determines the position */
  void add(@Nullable ConfigValue value, String path, String message) {
    add(position(value, path) + " " + message);
  }

  void add(String line) {
    errors.add(String.join(" ", line.lines().toList()));
  }

  /** Cuts a key where a value would begin if the "=" was forgotten: {@code -Dresp.requirepass:secret}. */
  static String withoutValue(String key) {
    return key.split("[:\\s]", 2)[0];
  }

  /** Adds a line about something valid that is probably not meant. */
  void warn(String line) {
    warnings.add(line);
  }

  List<String> warnings() {
    return warnings;
  }

  String source() {
    return source;
  }

  /**
   * Returns the position of a value: {@code raft_config.json: regions[1].id}, also for an included file,
   * {@code -Dengine.sync} or {@code NOKV_ENGINE_SYNC}.
   */
  String position(@Nullable ConfigValue value, String path) {
    String override = value == null ? null : Overrides.origin(value);
    return override != null ? withoutValue(override) : (value == null ? source : file(value)) + ": " + path;
  }

  private String file(ConfigValue value) {
    // the origin is "secrets.conf: 3" or, for a block from several files, a list of them
    Matcher file = FILE_AND_LINE.matcher(value.origin().description());
    return file.matches() ? file.group(1) : source;
  }

  List<String> errors() {
    return errors;
  }
}
