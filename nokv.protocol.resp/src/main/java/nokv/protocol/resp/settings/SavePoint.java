package nokv.protocol.resp.settings;

import java.util.ArrayList;
import java.util.List;

/** The RDB file is saved when its last save is so many seconds and so many writes of keys ago. */
public record SavePoint(long seconds, long writes) {
  /**
   * Parses the parameter {@code save}: pairs of the two numbers.
   *
   * @throws IllegalArgumentException if it is invalid, with Redis's wording
   */
  public static List<SavePoint> parseAll(String text) {
    var points = new ArrayList<SavePoint>();
    String[] words = text.isBlank() ? new String[0] : text.trim().split(" +");
    for (int i = 0; i < words.length; i += 2) {
      if (i + 1 == words.length || !words[i].matches("[1-9]\\d{0,17}") || !words[i + 1].matches("\\d{1,18}")) {
        throw new IllegalArgumentException("Invalid save parameters");
      }
      points.add(new SavePoint(Long.parseLong(words[i]), Long.parseLong(words[i + 1])));
    }
    return points;
  }
}
