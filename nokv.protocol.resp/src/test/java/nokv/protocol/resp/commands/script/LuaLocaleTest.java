package nokv.protocol.resp.commands.script;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: scripts give the same answers under any locale, and the process keeps its own. Method: a process with a German
 * locale, which has a decimal comma, an order of its own, and letters beyond ASCII.
 */
@EnabledOnOs(OS.LINUX)
@Tag("extended")
final class LuaLocaleTest {
  private static final String LOCALE = "de_DE.ISO-8859-1";
  /** Expressions, and their values in Redis. */
  private static final String ANSWERS = """
      tonumber('1.5') -> 1.5
      tonumber('1,5') -> nil
      3 / 2 .. '' -> 1.5
      '1.5' + 1 -> 2.5
      0.25 * 2 -> 0.5
      loadstring('return 0.25')() -> 0.25
      string.format('%.2f %g %s', 1.5, 2.5, 3.5) -> 1.50 2.5 3.5
      table.concat({1.5, 2.5}, ' ') -> 1.5 2.5
      coroutine.wrap(function() redis.call('ping') return 3 / 2 .. '' end)() -> 1.5
      redis.call('incrbyfloat', 'n', 1.5) + 1 -> 2.5
      cjson.encode({cjson.decode('1.5')}) -> [1.5]
      struct.unpack('d', struct.pack('d', '1.5')) -> 1.5
      'a' < 'B' -> false
      string.upper('\\228'):byte() -> 228
      string.lower('\\196'):byte() -> 196
      string.find('\\228', '[%a%w%l]') -> nil
      loadstring('local \\228') -> nil
      """;

  @TempDir
  Path directory;

  /** Runs in the other process. */
  public static void main(String[] arguments) throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      for (String line : ANSWERS.lines().toList()) {
        String expression = line.substring(0, line.indexOf(" -> "));
        client.command(List.of(ascii("EVAL"), ascii("return tostring((" + expression + "))"), ascii("0")));
        System.out.println(expression + " -> " + client.reply().lines().toList().getLast());
      }
      client.call("FUNCTION LOAD \"#!lua name=l\\nlocal half = 1 / 2 .. ''\\n"
          + "redis.register_function('f', function() return half .. ' ' .. 3 / 2 end)\"");
      System.out.println(client.call("FCALL f 0").lines().toList().getLast());
    }
    try (var lua = LuaNativeLoader.createState(); Arena arena = Arena.ofConfined()) {
      var stack = new LuaStack(lua.getLuaNatives(), lua.getPointer(), arena.allocate(64));
      for (String code : List.of("x = 1.5", "x = = 1.5", "x = nil + 1.5")) {
        if (stack.load(ascii(code), 0, "=code")) stack.protectedCall(0, 0);
        // The binding calls Lua as an application calls its own native code.
        lua.run("own = 3 / 2 .. ''");
        System.out.println(lua.get("own").toJavaObject());
      }
    }
    System.exit(0);
  }

  private static byte[] ascii(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  @Test
  void scriptsIgnoreTheLocaleAndTheThreadKeepsIt() throws Exception {
    assumeTrue(Files.exists(Path.of("/usr/share/i18n/locales/de_DE")), "needs the Debian package locales");
    Program.run("localedef", "-i", "de_DE", "-f", "ISO-8859-1", directory.resolve(LOCALE).toString())
        .successfulOutput();
    ProcessBuilder program = Program.java(LuaLocaleTest.class);
    program.environment().putAll(Map.of("LOCPATH", directory.toString(), "LC_ALL", LOCALE));
    assertEquals(ANSWERS + "0.5 1.5\n" + "1,5\n".repeat(3), Program.run(program).successfulOutput());
  }
}
