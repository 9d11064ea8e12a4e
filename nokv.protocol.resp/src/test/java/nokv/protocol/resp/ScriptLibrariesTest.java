package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Properties of the cjson and cmsgpack libraries. Fixed cases are in scripts.txt. */
@Tag("extended")
final class ScriptLibrariesTest {
  private static final long SEED = 42;
  /** As cjson writes them. */
  private static final String[] SCALARS = {"0", "-1", "127", "128", "255", "256", "-32", "-33", "-128", "-129", "65535",
      "65536", "-32768", "-32769", "4294967295", "4294967296", "-2147483648", "-2147483649", "99999999999999", "1e+14",
      "0.5", "-2.25", "0.1", "1e-05", "1.7976931348623e+308", "true", "false", "{}"};
  private static final String[] CHARACTERS = {"a", " ", "\\\"", "\\\\", "\\/", "\\b", "\\f", "\\n", "\\r", "\\t",
      "\\u0000", "\\u001f", "\\u007f", "é", "€", "😀"};

  /** Returns a value as cjson writes it. Objects have one key, because Lua does not keep the order. */
  private static String randomJson(Random random, int depth) {
    int kind = random.nextInt(depth < 6 ? 5 : 2);
    return switch (kind) {
      case 0 -> SCALARS[random.nextInt(SCALARS.length)];
      case 1 -> randomString(random);
      case 2 -> "{" + randomString(random) + ":" + randomJson(random, depth + 1) + "}";
      default -> {
        var items = new ArrayList<String>();
        for (int left = 1 + random.nextInt(depth < 2 ? 40 : 4); left > 0; left--)
          items.add(randomJson(random, depth + 1));
        yield "[" + String.join(",", items) + "]";
      }
    };
  }

  private static String randomString(Random random) {
    var text = new StringBuilder("\"");
    for (int left = random.nextInt(random.nextInt(10) == 0 ? 300 : 8); left > 0; left--)
      text.append(CHARACTERS[random.nextInt(CHARACTERS.length)]);
    return text.append('"').toString();
  }

  /** Runs a script and returns its reply, a bulk string. */
  private static String eval(RawClient client, String script, String argument) throws IOException {
    client.command(List.of("EVAL".getBytes(StandardCharsets.UTF_8), script.getBytes(StandardCharsets.UTF_8),
        "0".getBytes(StandardCharsets.UTF_8), argument.getBytes(StandardCharsets.UTF_8)));
    String reply = new String(client.reply().getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    return reply.substring(reply.indexOf('\n') + 1, reply.length() - 2);
  }

  @Test
  void decodedValuesAreEncodedAsTheyWere() throws IOException {
    var random = new Random(SEED);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (int i = 0; i < 100; i++) {
        String json = randomJson(random, 0);
        assertEquals(json, eval(client, "return cjson.encode(cjson.decode(ARGV[1]))", json));
        assertEquals(json,
            eval(client, "return cjson.encode(cmsgpack.unpack(cmsgpack.pack(cjson.decode(ARGV[1]))))", json));
      }
    }
  }

  /** Method: compare with C's own formatting, at every precision. */
  @Test
  void numbersAreWrittenAsByPrintf() throws IOException {
    var random = new Random(SEED);
    String script = """
        local n = tonumber(ARGV[1])
        for digits = 1, 14 do
          cjson.encode_number_precision(digits)
          local expected, given = string.format('%.' .. digits .. 'g', n), cjson.encode(n)
          if given ~= expected then return ARGV[1] .. ': ' .. given .. ' instead of ' .. expected end
        end
        return 'same'
        """;
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (String edge : new String[] {"0", "-0", "0.5", "1.5", "2.5", "9.5", "0.95", "99999999999999.5", "1e14",
          "1e15", "5e-324", "2.2250738585072014e-308", "1.7976931348623157e308", "0.0001", "0.00001",
          "123456789012345678"}) {
        assertEquals("same", eval(client, script, edge));
      }
      for (int i = 0; i < 100; i++) {
        double scale = Math.pow(10, random.nextInt(60) - 30);
        double value = i % 2 == 0 ? random.nextGaussian() * scale : random.nextInt(100_000) / 1000.0;
        assertEquals("same", eval(client, script, Double.toString(value)));
      }
    }
  }

  /** Nesting must end with an error before a stack overflows, whatever depth a script allows. */
  @Test
  void deepNestingIsAnError() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      String script = """
          cjson.decode_max_depth(1000000)
          cjson.encode_max_depth(1000000)
          local nested = {}
          for i = 1, 20000 do nested = {nested} end
          return tostring(pcall(cjson.decode, string.rep('[', 20000))) .. tostring(pcall(cjson.encode, nested))
            .. tostring(pcall(cmsgpack.unpack, string.rep('\\145', 20000))) .. #cmsgpack.pack(nested)
          """;
      assertEquals("falsefalsefalse17", eval(client, script, ""));
      String allowed = "[".repeat(999) + "{}" + "]".repeat(999);
      assertEquals(allowed, eval(client, "return cjson.encode(cjson.decode(ARGV[1]))", allowed));
    }
  }
}
