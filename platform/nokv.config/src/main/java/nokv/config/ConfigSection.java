package nokv.config;

import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import com.typesafe.config.ConfigValueType;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import nokv.spi.internal.Nearest;
import org.jspecify.annotations.Nullable;

/**
 * An object of the file. Its methods read one key each; they report a missing or invalid value to {@link ConfigErrors}
 * and return a valid default.
 */
final class ConfigSection {
  private final ConfigErrors errors;
  private final String path;
  private final ConfigObject object;

  /** @param keys all allowed keys; any other key is reported */
  ConfigSection(ConfigErrors problems, String path, ConfigObject object, Set<String> keys) {
    this.errors = problems;
    this.path = path;
    this.object = object;
    if (keys.containsAll(object.keySet())) return;
    for (String key : new TreeSet<>(object.keySet())) {
      if (keys.contains(key)) continue;
      boolean mayBePlugin = path.isEmpty() && Nearest.to(key, keys) == null;
      problems.add(object.get(key), path(key),
          "is not a key" + (mayBePlugin ? ", nor the block of an installed plugin" : "") + Nearest.hint(key, keys));
    }
  }

  String path(String key) {
    return path.isEmpty() ? key : path + "." + key;
  }

  @Nullable
  ConfigValue value(String key) {
    ConfigValue value = object.get(key);
    return value == null || value.valueType() == ConfigValueType.NULL ? null : value;
  }

  void addError(String key, String message) {
    errors.add(value(key), path(key), message);
  }

  String text(String key, String fallback) {
    ConfigValue value = value(key);
    if (value == null) return fallback;
    if (value.valueType() != ConfigValueType.OBJECT && value.valueType() != ConfigValueType.LIST) return text(value);
    addError(key, "is a " + typeName(value) + ", expected text");
    return fallback;
  }

  /** Returns a value as written: 007, not 7. */
  static String text(ConfigValue value) {
    return value.unwrapped() instanceof String text ? text : value.atKey("value").getString("value");
  }

  /**
   * Returns a whole number of at least {@code least}.
   *
   * @param fallback default; null = the key is required
   */
  long number(String key, long least, @Nullable Long fallback) {
    ConfigValue value = value(key);
    if (value != null) {
      if (value.unwrapped() instanceof Long number && number >= least) return number;
      try {
        long number = new BigDecimal(text(key, "")).longValueExact();
        if (number >= least) return number;
      } catch (NumberFormatException | ArithmeticException e) {
        // reported below
      }
      addError(key, "is \"" + value.unwrapped() + "\", expected a whole number of at least " + least);
    } else if (fallback == null) {
      addError(key, "is missing, expected a whole number of at least " + least);
    }
    return fallback == null ? least : fallback;
  }

  /**
   * Returns an address, {@code host:port}.
   *
   * @param fallback default; null = the key is required
   */
  String address(String key, @Nullable String fallback) {
    String text = text(key, fallback == null ? "" : fallback);
    if (value(key) == null && fallback != null) return fallback;
    if (!text.matches("(\\[[0-9a-fA-F:.]+(%[\\w.-]+)?]|[^:\\s]+):\\d{1,5}")
        || Integer.parseInt(text.substring(text.lastIndexOf(':') + 1)) > 65_535) {
      addError(key, (value(key) == null ? "is missing" : "is \"" + text + "\"")
          + ", expected an address such as 127.0.0.1:20160");
    }
    return text;
  }

  /** Returns the objects of a list, or an empty list if the key is missing. */
  List<ConfigSection> sections(String key, Set<String> keys) {
    var sections = new ArrayList<ConfigSection>();
    ConfigValue value = value(key);
    if (value instanceof ConfigList list) {
      for (int i = 0; i < list.size(); i++) {
        String element = path(key) + "[" + i + "]";
        if (list.get(i) instanceof ConfigObject child) {
          sections.add(new ConfigSection(errors, element, child, keys));
        } else {
          errors.add(list.get(i), element,
              "is a " + typeName(list.get(i)) + ", expected an object with " + String.join(", ", keys));
        }
      }
    } else if (value != null) {
      addError(key, "is a " + typeName(value) + ", expected a list");
    }
    return sections;
  }

  /** Returns the object at a key, or an empty one if the key is missing. */
  ConfigSection section(String key, Set<String> keys) {
    ConfigValue value = value(key);
    if (value instanceof ConfigObject child) return new ConfigSection(errors, path(key), child, keys);
    if (value != null)
      addError(key, "is a " + typeName(value) + ", expected an object with " + String.join(", ", keys));
    return new ConfigSection(errors, path(key), ConfigValueFactory.fromMap(Map.of()), keys);
  }

  static String typeName(ConfigValue value) {
    return switch (value.valueType()) {
      case LIST -> "list";
      case OBJECT -> "block";
      case NUMBER -> "number";
      case BOOLEAN -> "boolean";
      case STRING -> "text";
      case NULL -> "null";
    };
  }
}
