package nokv.service;

import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import nokv.api.InvalidArgumentException;
import org.jspecify.annotations.Nullable;

/**
 * A request to the admin endpoint.
 *
 * <p>Preview.
 *
 * @param method {@code GET}, also for HEAD, or {@code POST}
 * @param path such as {@code /stats}
 * @param query the text after the question mark, not decoded; null if there is none
 * @param body empty for GET
 */
public record AdminRequest(String method, String path, @Nullable String query, byte[] body) {
  /**
   * Refuses what the route would ignore, such as a misspelled condition. A handler calls it first.
   *
   * @param parameters the names that the query may have
   * @param fields the names that the JSON object of the body may have
   * @throws InvalidArgumentException if the request has any other
   */
  public void requireKnown(List<String> parameters, List<String> fields) {
    requireKnown("URL parameter", parameters().keySet(), parameters);
    requireKnown("JSON field", json().keySet(), fields);
  }

  private void requireKnown(String kind, Set<String> given, List<String> known) {
    for (String name : given) {
      if (known.contains(name)) continue;
      throw new InvalidArgumentException(method + " " + path + " has no " + kind + " \"" + name + "\"; it takes "
          + (known.isEmpty() ? "none" : String.join(", ", known)));
    }
  }

  /**
   * Returns the decoded parameters of the query, in their order; one without a value has the value "".
   *
   * @throws InvalidArgumentException if a parameter is repeated, or is not UTF-8
   */
  public Map<String, String> parameters() {
    var parameters = new LinkedHashMap<String, String>();
    if (query == null) return parameters;
    for (String pair : query.split("&")) {
      if (pair.isEmpty()) continue;
      int equals = pair.indexOf('=');
      String name = decode(equals < 0 ? pair : pair.substring(0, equals));
      if (parameters.put(name, equals < 0 ? "" : decode(pair.substring(equals + 1))) != null) {
        throw new InvalidArgumentException("the parameter \"" + name + "\" is repeated; give it once");
      }
    }
    return parameters;
  }

  /**
   * Returns the body as a JSON tree; an empty body is an empty object.
   *
   * @throws InvalidArgumentException if the body is not a JSON object in UTF-8
   */
  public Map<String, Object> json() {
    String text = utf8(body);
    return text.isBlank() ? Map.of() : JsonTrees.readObject("the request", text);
  }

  private static String decode(String text) {
    // One character for each byte, because URLDecoder would replace invalid UTF-8.
    String bytes = new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    return utf8(URLDecoder.decode(bytes, StandardCharsets.ISO_8859_1).getBytes(StandardCharsets.ISO_8859_1));
  }

  /** Replacing invalid bytes would turn different keys into the same. */
  private static String utf8(byte[] bytes) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw new InvalidArgumentException(
          "the request has bytes that are not UTF-8; write such a key or value as hex:…", e);
    }
  }
}
