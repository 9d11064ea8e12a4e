package nokv.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigOriginFactory;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import nokv.spi.Option;
import org.jspecify.annotations.Nullable;

/**
 * Values that take precedence over the file: the option {@code -Dengine.sync=none}, then the system property
 * {@code nokv.engine.sync}, then the environment variable {@code NOKV_ENGINE_SYNC}. Each value keeps its origin for
 * error messages.
 *
 * <p>An empty property or variable counts as unset, because Compose and shells pass an unset variable as an empty one.
 * So does an empty option for a secret.
 */
final class Overrides {
  private final Map<String, Option> declared;
  private final ConfigErrors problems;

  /** @param declared all known keys, such as {@code engine.sync}, with their types */
  Overrides(Map<String, Option> declared, ConfigErrors problems) {
    this.declared = declared;
    this.problems = problems;
  }

  /** Returns the values given as options. Unknown keys are included, so that errors are found. */
  Config fromOptions(Map<String, String> overrides) {
    Config config = ConfigFactory.empty();
    for (var override : overrides.entrySet()) {
      String key = override.getKey();
      String origin = "-D" + key;
      boolean secret = declared.get(key) instanceof Option option && isSecret(option);
      if (secret && !isSet(origin, override.getValue())) continue;
      config = with(config, key, origin, override.getValue());
    }
    return config;
  }

  /**
   * Returns the values in system properties and environment variables. Looks up known keys only, because other
   * variables of the process may be unrelated to NoKV.
   */
  Config fromEnvironment(UnaryOperator<@Nullable String> properties, UnaryOperator<@Nullable String> variables) {
    Config config = ConfigFactory.empty();
    // The options of txn are also looked up under raft, to be refused there as in a file: ignored, they drop history.
    for (String key : declared.keySet().stream()
        .flatMap(known -> Stream.of(known, known.replaceFirst("^txn\\.", "raft."))).distinct().toList()) {
      String property = "nokv." + key;
      String variable = "NOKV_" + key.toUpperCase(Locale.ROOT).replace('.', '_').replace('-', '_');
      if (properties.apply(property) instanceof String value && isSet("-D" + property, value)) {
        config = with(config, key, "-D" + property, value);
      } else if (variables.apply(variable) instanceof String value && isSet(variable, value)) {
        config = with(config, key, variable, value);
      }
    }
    return config;
  }

  /** Returns true if outputs hide the option's value: by its declaration, or by its name. */
  static boolean isSecret(Option option) {
    return !option.display("value").equals("value");
  }

  private boolean isSet(String origin, String value) {
    if (value.isBlank()) problems.warn(origin + " is empty and is ignored");
    return !value.isBlank();
  }

  private Config with(Config config, String key, String origin, String text) {
    try {
      ConfigUtil.splitPath(key);
    } catch (ConfigException e) {
      problems.add(ConfigErrors.withoutValue(origin)
          + " cannot be read, expected a key such as engine.sync, \"=\" and a value");
      return config;
    }
    Option option = declared.get(key);
    String hocon = asHocon(option, text.trim());
    if (hocon != null && HoconText.describeCutValue(hocon, List.of("")) instanceof String cut) {
      problems.add(origin + ": " + cut);
      return config;
    }
    try {
      ConfigValue value = hocon == null
          ? literal(option, text)
          : ConfigFactory.parseString("value = " + hocon).resolve().getValue("value");
      return config.withValue(key, value.withOrigin(ConfigOriginFactory.newSimple(origin)));
    } catch (ConfigException e) {
      problems.add(origin + " is not a list or block as in the file: " + HoconText.describeWithoutQuoting(e));
      return config;
    }
  }

  /**
   * Returns the HOCON of a list or a block. Returns null for a single value, whatever it begins with.
   *
   * @param option null = the key is a block, or not known
   */
  private static @Nullable String asHocon(@Nullable Option option, String text) {
    boolean isList = option != null && option.type() == Option.Type.LIST;
    if (option != null && !isList) return null;
    boolean beginsWithIpv6 = isList && text.matches("(?s)\\[[0-9a-fA-F.]*:[0-9a-fA-F:.]*]\\s*[:,].*");
    if ((text.startsWith("[") && !beginsWithIpv6) || text.startsWith("{")) return text;
    return isList && text.startsWith("\"") ? "[" + text + "]" : null;
  }

  private static ConfigValue literal(@Nullable Option option, String text) {
    if (option == null || option.type() != Option.Type.LIST) {
      boolean isPassword = option != null && option.secret() && option.type() == Option.Type.TEXT;
      return ConfigValueFactory.fromAnyRef(isPassword ? text : text.trim());
    }
    // A secret may contain commas.
    var elements = Arrays.stream(text.split(option.secret() ? "\n" : "[,\n]"));
    return ConfigValueFactory.fromIterable(elements.map(String::trim).filter(each -> !each.isEmpty()).toList());
  }

  /**
   * Returns the name of the override that a value came from, or null if it is from the file. For a block, returns the
   * origin of its first value.
   */
  static @Nullable String origin(ConfigValue value) {
    if (value instanceof ConfigObject block && !block.isEmpty()) return origin(block.values().iterator().next());
    String description = value.origin().description();
    return description.startsWith("-D") || description.startsWith("NOKV_") ? description : null;
  }
}
