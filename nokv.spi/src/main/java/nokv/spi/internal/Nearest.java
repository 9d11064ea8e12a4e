package nokv.spi.internal;

import java.util.Collection;
import org.jspecify.annotations.Nullable;

/** Spelling suggestions for mistyped names, by edit distance. */
public final class Nearest {
  private Nearest() {}

  /**
   * Returns a suggestion to append to an error message.
   *
   * @param given the unknown name
   * @param names the valid names
   * @return {@code ; did you mean "X"?} with the most similar name, or the list of valid names if none is similar
   */
  public static String hint(String given, Collection<String> names) {
    String nearest = to(given, names);
    return nearest != null
        ? "; did you mean \"" + nearest + "\"?"
        : names.isEmpty()
            ? ""
            : "; available: " + String.join(", ", names);
  }

  /**
   * Returns the valid name with the smallest edit distance.
   *
   * @param given the unknown name
   * @param names the valid names
   * @return the most similar name; null if none is similar enough
   */
  public static @Nullable String to(String given, Collection<String> names) {
    String best = null;
    // Two changes turn any word of three letters into many others.
    int bestDistance = given.length() < 4 ? 2 : Math.max(2, given.length() / 3) + 1;
    for (String name : names) {
      int distance = distance(given, name);
      if (distance < bestDistance) {
        bestDistance = distance;
        best = name;
      }
    }
    return best;
  }

  /** Levenshtein distance with a single row of the table. */
  private static int distance(String a, String b) {
    int[] row = new int[b.length() + 1];
    for (int j = 0; j <= b.length(); j++) row[j] = j;
    for (int i = 1; i <= a.length(); i++) {
      int diagonal = row[0];
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        int substitute = diagonal + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        diagonal = row[j];
        row[j] = Math.min(substitute, Math.min(row[j], row[j - 1]) + 1);
      }
    }
    return row[b.length()];
  }
}
