package nokv.admin.text;

import java.util.List;
import java.util.Map;
import nokv.api.InvalidArgumentException;
import nokv.service.JsonTrees;

/**
 * The fields of a JSON object in a request or a response. A number or a boolean also counts as a text, and a text as a
 * number. Each getter throws {@link InvalidArgumentException} if its field is missing or of another type.
 */
public record JsonFields(Map<?, ?> fields) {
  /** Reads an object; {@code what} names it in messages. */
  public static JsonFields parse(String what, String json) {
    return new JsonFields(JsonTrees.readObjectExactly(what, json));
  }

  /** Returns false if the field is missing or null. */
  public boolean has(String name) {
    return fields.get(name) != null;
  }

  public String text(String name) {
    Object value = fields.get(name);
    if (value instanceof String || value instanceof Boolean) return value.toString();
    throw invalid(name, "a text");
  }

  /** Returns a text, or an empty one if the field is missing. */
  public String optionalText(String name) {
    return has(name) ? text(name) : "";
  }

  /** Returns a number without its fraction. */
  public long number(String name) {
    String text = text(name);
    try {
      return text.matches("-?\\d+") ? Long.parseLong(text) : (long) Double.parseDouble(text);
    } catch (NumberFormatException _) {
      throw invalid(name, "a whole number");
    }
  }

  /** Returns a number, or 0 if the field is missing. */
  public long optionalNumber(String name) {
    return has(name) ? number(name) : 0;
  }

  public List<JsonFields> objects(String name) {
    if (!(fields.get(name) instanceof List<?> list && list.stream().allMatch(Map.class::isInstance))) {
      throw invalid(name, "a list of objects");
    }
    return list.stream().map(each -> new JsonFields((Map<?, ?>) each)).toList();
  }

  private InvalidArgumentException invalid(String name, String expected) {
    return new InvalidArgumentException("\"" + name + "\" is " + (has(name) ? "invalid" : "missing") + ", expected "
        + expected);
  }
}
