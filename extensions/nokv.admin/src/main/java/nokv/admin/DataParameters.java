package nokv.admin;

import java.util.Map;
import nokv.admin.text.KeySpace;
import nokv.admin.text.KeyValueText;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Reader;

/** The parameters of a request for data. A missing one has its default, and so has an empty text or number. */
record DataParameters(Map<String, String> given) {
  String text(String name) {
    return given.getOrDefault(name, "");
  }

  int number(String name, int fallback, int greatest) {
    String text = text(name);
    if (text.isEmpty()) return fallback;
    if (text.matches("\\d{1,10}")) return (int) Math.min(Long.parseLong(text), greatest);
    throw new InvalidArgumentException(name + " is \"" + text + "\", expected a number up to " + greatest);
  }

  byte[] key(KeySpace space, String name) {
    String text = given.get(name);
    if (text == null) throw new InvalidArgumentException(name + " is missing, expected " + name + "=KEY");
    return space.parseKey(text);
  }

  KeySpace space(Reader reader) {
    return KeySpace.of(reader, text("family"), text("map"));
  }

  boolean flag(String name) {
    return switch (given.getOrDefault(name, "0")) {
      case "1", "true" -> true;
      case "0", "false" -> false;
      default -> throw new InvalidArgumentException(name + " is \"" + text(name) + "\", expected 1 or 0");
    };
  }

  Direction direction() {
    return flag("reverse") ? Direction.REVERSE : Direction.FORWARD;
  }

  /** Returns the range that is left after the key {@code after}, in scan order. */
  KeyRange range(KeySpace space) {
    KeyRange range = space.parseRange(text("start"), text("end"), text("prefix"));
    return text("after").isEmpty()
        ? range
        : KeyValueText.after(range, space.parseKey(text("after")), direction());
  }
}
