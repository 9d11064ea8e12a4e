package nokv.redis.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import nokv.redis.CommandException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Goal: the shortcut never differs from the parser. Method: texts with up to three random changes go through both. */
final class PlainTextTest {
  private static final int DEPTH = 3;
  private static final List<String> TEXTS = List.of("{\"a\":1,\"b\":{\"a\":[true,false,null],\"\":{}},\"c\":-0.5}",
      " [ \"\\n\\\\\\\"é名\" , 10.25 ,\n[ ],{ \"a\" :\t0 } ]\r\n", "123456789012345", "[0.0011,1.0,[[]]]", "\"a b!\"");
  private static final byte[] BYTES = "\"\\/{}[],: \n\t\0\177-+.eE001abcnué".getBytes(UTF_8);

  private static Budget budget() {
    return new Budget(spent -> {});
  }

  private static @Nullable String outcome(Supplier<@Nullable Json> read) {
    try {
      return read.get() instanceof Json text ? text.toString() : null;
    } catch (CommandException e) {
      return "error: " + e.text();
    }
  }

  private static byte[] change(byte[] text, SplittableRandom random) {
    int at = random.nextInt(text.length + 1);
    int removed = at < text.length ? random.nextInt(2) : 0;
    int added = random.nextInt(4) == 0 ? 0 : 1;
    var changed = new byte[text.length - removed + added];
    System.arraycopy(text, 0, changed, 0, at);
    if (added > 0) changed[at] = BYTES[random.nextInt(BYTES.length)];
    System.arraycopy(text, at + removed, changed, at + added, text.length - at - removed);
    return changed;
  }

  @Test
  void aPlainTextIsWhatTheParserReturns() {
    for (String text : TEXTS) assertNotNull(PlainText.read(text.getBytes(UTF_8), DEPTH, budget()), text);
    var random = new SplittableRandom(1);
    int plain = 0;
    for (int i = 0; i < 100_000; i++) {
      byte[] changed = TEXTS.get(i % TEXTS.size()).getBytes(UTF_8);
      for (int n = random.nextInt(3); n >= 0; n--) changed = change(changed, random);
      byte[] text = changed;
      if (!(outcome(() -> PlainText.read(text, DEPTH, budget())) instanceof String shortcut)) continue;
      plain++;
      assertEquals(outcome(() -> JsonReader.parse(text, DEPTH, "", budget())), shortcut, new String(text, UTF_8));
    }
    assertTrue(plain > 10_000, plain + " texts");
  }
}
