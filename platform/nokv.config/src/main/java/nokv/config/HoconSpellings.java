package nokv.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueFactory;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.spi.Option;
import nokv.spi.Options;

/**
 * The spellings of HOCON that {@link Options} does not know, because it works without HOCON: {@code 2 minutes},
 * {@code 64 megabytes}, {@code on}.
 */
final class HoconSpellings {
  private HoconSpellings() {}

  /** Returns a valid value in a spelling that {@link Options} reads, and any other value as it is. */
  static Object translate(Option option, Object value) {
    if (!(value instanceof String text) || isValid(option, text)) return value;
    Config hocon = ConfigValueFactory.fromAnyRef(text).atKey("value");
    try {
      Object translated = switch (option.type()) {
        case BOOLEAN -> hocon.getBoolean("value");
        case SIZE -> hocon.getBytes("value");
        // HOCON takes a number without a unit for milliseconds, and Redis for seconds.
        case DURATION -> text.matches(".*[a-z]") ? hocon.getDuration("value").toNanos() + "ns" : text;
        default -> text;
      };
      return isValid(option, translated) ? translated : text;
    } catch (com.typesafe.config.ConfigException | IllegalArgumentException e) {
      return text;
    }
  }

  private static boolean isValid(Option option, Object value) {
    try {
      Options.parse("", List.of(option), Map.of(option.name(), value));
      return true;
    } catch (ConfigException e) {
      return false;
    }
  }
}
