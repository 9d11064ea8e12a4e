package nokv.protocol.resp.commands.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class PatternTrialTest {
  private static final long SEED = 51;
  private static final String[] ITEMS = {"a", "b", ".", "*", "+", "-", "?", "(", ")", "()", "(a*)", "%1", "%a", "%A",
      "%c", "%d", "%l", "%p", "%s", "%S", "%u", "%w", "%x", "%z", "%.", "[ab]", "[^a]", "[a-c%d]", "[]]", "[a-]", "[",
      "%b()", "%f[%w]", "%f[%z]", "$", "^", "%"};
  private static final String LETTERS = "aaaabbZ1 \t().-]";

  /** Method: random patterns, valid or not, must end at the same position in both matchers. */
  @Test
  void aTrialFindsWhatLuaFinds() {
    var random = new Random(SEED);
    try (var lua = LuaNativeLoader.createState()) {
      lua.openLibraries();
      for (int round = 0; round < 5000; round++) {
        var pattern = new StringBuilder(random.nextInt(5) == 0 ? "^" : "");
        for (int i = random.nextInt(5); i >= 0; i--) pattern.append(ITEMS[random.nextInt(ITEMS.length)]);
        var text = new StringBuilder();
        for (int i = random.nextInt(12); i > 0; i--) text.append(LETTERS.charAt(random.nextInt(LETTERS.length())));
        int next = new PatternTrial(pattern.toString().getBytes(ISO_8859_1),
            ByteBuffer.wrap(text.toString().getBytes(ISO_8859_1)), () -> {}).search(0, 1);
        lua.set("text", text.toString());
        lua.set("pattern", pattern.toString());
        // Without special characters, Lua searches for the text itself. It rejects open captures after the search.
        long expected = lua.eval("""
            local fine, first, last = pcall(string.find, text, pattern)
            if not pattern:find('[%^$*+?.([%%-]') or first == 'unfinished capture' then return -1 end
            if fine and first then return math.max(first, last) end
            return fine and pattern:sub(1, 1) == '^' and 1 or #text + 1
            """)[0].toInteger();
        lua.setTop(0);
        if (expected >= 0) assertEquals(expected, next, pattern + " in " + text);
      }
    }
  }

  @Test
  void onlyPatternsThatCanBacktrackNeedATrial() {
    for (String linear : new String[] {"[^,]+", "(%S+)", "%s", "^(.*):", "\r?\n"}) {
      assertTrue(PatternTrial.safeLength(linear.getBytes(ISO_8859_1)) > 1e7, linear);
    }
    for (String slow : new String[] {"a*b", "%s+$", "%b()", "(a*)%1", "^.-a.-b", "a?".repeat(40), "a*a*a*["}) {
      assertTrue(PatternTrial.safeLength(slow.getBytes(ISO_8859_1)) < 1e4, slow);
    }
  }
}
