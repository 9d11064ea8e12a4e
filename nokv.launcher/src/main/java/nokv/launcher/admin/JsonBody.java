package nokv.launcher.admin;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import nokv.api.InvalidArgumentException;

/** Reads the body of a request as a JSON object. */
public final class JsonBody {
  private static final ConfigParseOptions JSON = ConfigParseOptions.defaults().setSyntax(ConfigSyntax.JSON);

  private JsonBody() {}

  /**
   * Returns the object as maps, lists, texts, numbers and booleans; an empty body is an empty object.
   *
   * @throws InvalidArgumentException if the body is not a JSON object
   */
  public static Map<String, Object> read(AdminRequest request) {
    String text = new String(request.body(), StandardCharsets.UTF_8);
    if (text.isBlank()) return Map.of();
    try {
      return ConfigFactory.parseString(text, JSON).root().unwrapped();
    } catch (ConfigException e) {
      // The parser's message quotes the body, which may have a password.
      throw new InvalidArgumentException("the request is not a JSON object"
          + (e.origin() == null || e.origin().lineNumber() < 0 ? "" : "; see its line " + e.origin().lineNumber()));
    } catch (StackOverflowError e) {
      throw new InvalidArgumentException("the request has lists or objects that are nested too deeply");
    }
  }
}
