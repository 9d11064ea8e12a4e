package nokv.testkit;

import java.util.List;
import java.util.Random;

/** Generates empty, long, quoted and non-ASCII text from a seed. */
public final class AwkwardText {
  private static final List<String> PIECES = List.of("", " ", "a", "007", "1e999", "-", "\"", "'", "\\", "[", "]", "{",
      "}", "${", "${?x}", "$", "#", "//", "/", ",", ".", ":", "=", "+=", "@", "%s", "*", "\t", "null", "[::1]:6380",
      "пароль", "東京", "😀", "\u00a0", "ä");

  private final Random random;

  public AwkwardText(long seed) {
    random = new Random(seed);
  }

  /** Returns a text without a line break. */
  public String next() {
    var text = new StringBuilder();
    for (int pieces = random.nextInt(6); pieces > 0; pieces--) {
      text.repeat(PIECES.get(random.nextInt(PIECES.size())), random.nextInt(20) == 0 ? 3000 : 1);
    }
    return text.toString();
  }
}
