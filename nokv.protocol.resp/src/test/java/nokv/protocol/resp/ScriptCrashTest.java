package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: no script ends, fills or blocks the server. Method: a script for each defect that Redis has fixed in its Lua,
 * and for each way around a guard. Most failures end the process of the test.
 */
@Tag("extended")
final class ScriptCrashTest {
  private static TestServer served;

  @BeforeAll
  static void start() {
    served = TestServer.inMemory();
  }

  @AfterAll
  static void stop() {
    served.close();
  }

  private static void send(RawClient client, String... words) throws IOException {
    client.command(Stream.of(words).map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
  }

  private static String call(String... words) throws IOException {
    try (var client = served.client()) {
      send(client, words);
      return client.reply();
    }
  }

  private static void assertReturns(String expected, String script) throws IOException {
    assertEquals("$" + expected.length() + "\r\n" + expected + "\r\n", call("EVAL", script, "0"), script);
  }

  private static void assertFails(String expected, String script) throws IOException {
    String reply = call("EVAL", script, "0");
    assertTrue(reply.startsWith("-ERR") && reply.contains(expected), script + " → " + reply);
  }

  /** CVE-2014-5461. Each coroutine begins with a small stack. */
  @Test
  void aCallMayLeaveOutManyParametersOfAVarargFunction() throws IOException {
    for (int count : new int[] {1, 2, 7, 40, 150, 190}) {
      String parameters = IntStream.range(0, count).mapToObj(i -> "p" + i + ", ").collect(Collectors.joining());
      for (String rest : new String[] {"select('#', ...)", "arg.n"}) {
        String code = "local function f(" + parameters + "...) return " + rest + " end local sum = 0 "
            + "for i = 1, 20 do sum = sum + coroutine.wrap(function() return (f()) end)() end collectgarbage() "
            + "return tostring(sum)";
        assertReturns("0", code);
        assertReturns("0", "return loadstring([[" + code + "]])()");
        call("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('f', function() " + code + " end)");
        assertEquals("$1\r\n0\r\n", call("FCALL", "f", "0"));
      }
    }
  }

  /** Lua ends each of these numbers before the two points. */
  @Test
  void aNumberBeforeTwoPointsHidesNoVarargFunction() throws IOException {
    for (String number : new String[] {"1e0", "1E+1", "1.5e-1", ".5e1", "0x1", "0xe"}) {
      String code = "local _ = true or " + number + "..function() end local function f(a, ...) local _ = true or "
          + number + "..function(b, ...) return ... end return ... end return f('a', 'b')";
      assertReturns("b", code);
      assertReturns("b", "return loadstring([[" + code + "]])()");
    }
  }

  /** CVE-2024-31449. */
  @Test
  void tohexTakesAnyNumberOfDigits() throws IOException {
    assertReturns("0000FFFF", "return bit.tohex(65535, -2147483648)");
    assertReturns("0000ffff", "return bit.tohex(65535, 2147483647)");
  }

  /** CVE-2015-8080, CVE-2018-11219, CVE-2020-14147. */
  @Test
  void structChecksSizesAndOffsets() throws IOException {
    assertFails("integral size overflow", "return struct.pack('>I2147483648', 10)");
    assertFails("larger than limit", "return struct.pack('>I33', 10)");
    assertFails("too short", "return struct.unpack('c2147483647', 'abc')");
    assertFails("too short", "return struct.unpack('bc0d', '\\156' .. ('x'):rep(9))");
    assertFails("too short", "return struct.unpack('dc0', struct.pack('d', 0/0))");
    assertFails("too short", "return struct.unpack('b', 'abc', 2^63)");
    assertFails("offset must be", "return struct.unpack('d', 'abcdefgh', 0/0)");
    assertFails("too many results", "return struct.unpack(('b'):rep(9000), ('x'):rep(9000))");
  }

  /** CVE-2018-11218, CVE-2022-24834. */
  @Test
  void theLibrariesCheckLengthsAndCounts() throws IOException {
    assertReturns("7000", "return tostring(#cmsgpack.pack(('a'):rep(7000):byte(1, -1)))");
    assertFails("stack overflow", "return cmsgpack.unpack(('a'):rep(9000))");
    for (int head : new int[] {0xdb, 0xdd, 0xdf}) {
      assertFails("Missing bytes", "return cmsgpack.unpack('\\" + head + "\\255\\255\\255\\255')");
    }
    assertFails("offset", "return cmsgpack.unpack_limit('a', 1, 2^40)");
    assertReturns("inf", "return tostring(cjson.decode(('9'):rep(1e5)))");
    assertReturns("0", "return tostring(cjson.decode('0.' .. ('0'):rep(1e5) .. '1e-' .. ('9'):rep(1e5)))");
  }

  /** CVE-2025-46817. */
  @Test
  void indexesAtTheEndsOf32BitsAreHarmless() throws IOException {
    assertReturns("1", "return tostring(select('#', unpack({1}, 2^31 - 1, 2^31 - 1)))");
    assertReturns("2", "return tostring(select('#', unpack({1}, -2^31, -2^31 + 1)))");
    assertReturns("nil", "return tostring(({1, 2})[-2^31])");
    assertFails("position out of bounds", "table.insert({}, 2^31, 1)");
  }

  /** CVE-2025-46818. */
  @Test
  void aScriptCannotChangeTheEnvironmentOfLaterOnes() throws IOException {
    for (String level : new String[] {"0", "'0'", "-1", "-1.5", "2^32 - 1", "2^63", "0/0"}) {
      assertFails("", "setfenv(" + level + ", {})");
      assertReturns("table", "return type(redis) -- " + level);
    }
  }

  /** CVE-2021-32626, and the same for the thread's stack. */
  @Test
  void endlessRecursionIsAnError() throws IOException {
    for (String body : new String[] {"f()", "pcall(error) string.gsub('a', 'a', f)", "table.sort({1, 2, 3}, f)",
        "string.gsub('a', 'a', setmetatable({}, {__index = f}))", "coroutine.wrap(f)()",
        "string.gsub('a', 'a', function() redis.call('ping') coroutine.wrap(f)() end)",
        "tostring(setmetatable({}, {__tostring = f}))"}) {
      assertFails("stack overflow", "local function f() " + body + " end f()");
    }
    assertReturns("b", "for i = 1, 99 do pcall(string.gsub, 'a', 'a', error) end return (('a'):gsub('a', {a = 'b'}))");
    assertFails("too many syntax levels", "return " + "(".repeat(100_000));
    assertFails("too many syntax levels", "return " + "{".repeat(100_000));
    for (String cycle : new String[] {"t[1] = t", "t.map = {t}", "t.set = {[t] = true}"}) {
      assertTrue(call("EVAL", "local t = {} " + cycle + " return t", "0").contains("reached lua stack limit"), cycle);
    }
    for (String search : new String[] {"string.gfind('a', p)", "string.match('a', p, 1, true)",
        "string.gsub('a', p, '', true)"}) {
      assertFails("pattern too complex", "local p = ('a*'):rep(300000) return " + search);
    }
  }

  /** Lua collects garbage when Java code allocates. Method: make it do so at every depth up to the limit. */
  @Test
  void theLibrariesWorkOnAFullStack() throws IOException {
    assertReturns("1.2 1.25", """
        local text = '[' .. ('[1],'):rep(5000) .. '1]'
        local function dive(depth)
          if depth == 0 then return cjson.decode(text) end
          pcall(dive, depth - 1)
        end
        for depth = 190, 200 do
          for i = 1, 100 do cjson.new() end
          for i = 1, 3 do dive(depth) end
        end
        local one, other = cjson.new(), cjson.new().new()
        one.encode_number_precision(2)
        return one.encode(1.25) .. ' ' .. other.encode(1.25)
        """);
  }

  @Test
  void oneOperationCannotTakeAllMemory() throws IOException {
    String huge = "s" + " .. s".repeat(180);
    for (String body : new String[] {"return #(" + huge + ")", "pcall(function() return " + huge + " end) return 1",
        "coroutine.wrap(function() return " + huge + " end)()"}) {
      assertFails("the script uses more than 512 MiB", "local s = ('x'):rep(1024):rep(16 * 1024) " + body);
      assertReturns("a", "return 'a'");
    }
  }

  @Test
  void aScriptThatWasSmallSoFarIsLimitedOnceItsInputIsLarge() throws IOException {
    String large = "x".repeat(16 << 20);
    for (String source : new String[] {"ARGV[1]", "redis.call('get', 'k')", "('x'):rep(#ARGV[2] == 1 and 1 or 2^24)"}) {
      String script = "local s = " + source + " return #(s" + " .. s".repeat(180) + ")";
      call("SET", "k", "x");
      for (int i = 0; i < 20; i++) assertEquals(":181\r\n", call("EVAL", script, "0", "x", "x"));
      if (source.contains("get")) call("SET", "k", large);
      String reply = call("EVAL", script, "0", source.equals("ARGV[1]") ? large : "x", "xx");
      assertTrue(reply.startsWith("-ERR the script uses more than 512 MiB"), source + " → " + reply);
    }
  }

  @Test
  @Tag("long")
  void theArgumentsOfACommandCannotFillTheHeap() throws IOException {
    assertFails("to the server at once",
        "local s, t = ('x'):rep(2^20), {} for i = 1, 7000 do t[i] = s end redis.call('del', unpack(t))");
  }

  @Test
  void aScriptCanBeKilledWhereverItSpendsItsTime() throws Exception {
    String endless = "while true do pcall(function() while true do end end) end";
    String search = "local s, p = ('a'):rep(99), ('a*'):rep(30) .. 'b' ";
    try (var own = TestServer.inMemory(); var running = own.client(); var other = own.client()) {
      other.call("CONFIG SET busy-reply-threshold 10");
      for (String body : new String[] {search + "s:find(p)", search + "s:match(p, -90)", search + "s:gsub(p, '')",
          search + "for _ in ('b' .. s):gmatch(p) do end", search + "for _ in s:gfind(p) do end",
          search + "while true do pcall(string.find, s, p) end", "('a'):rep(99):find(('a?'):rep(99) .. 'b')",
          "('('):rep(1e6):find('%b()')", "('a'):rep(4e6):find(('a'):rep(2e6) .. 'b', 1, true)",
          "local s = ('x'):rep(1e6) while true do s:rep(9) end",
          "local t = {} for i = 1, 1e5 do t[i] = -i end while true do table.sort(t) end",
          "loadstring('" + endless + "')()", "loadstring('" + endless + "', '=sandbox.lua')()",
          "local function f() pcall(f) " + endless + " end f()"}) {
        send(running, "EVAL", "local _ = 0; " + body, "0");
        Await.until(body + " makes others busy", () -> other.call("PING").startsWith("-BUSY"));
        assertEquals("+OK\r\n", other.call("SCRIPT KILL"));
        String reply = running.reply();
        assertTrue(reply.startsWith("-ERR Script killed by user with SCRIPT KILL."), body + " → " + reply);
      }
    }
  }

  @Test
  void searchesInLongTextsFindEverything() throws IOException {
    assertReturns("9000 9000 89991 v", """
        local text, found = ('key = v ;\\n'):rep(9000), 0
        for key, value in text:gmatch('(%w+)%s*=%s*(.-)%s*;') do found = found + 1 end
        local _, replaced = text:gsub('(%w+)%s*=%s*(.-)%s*;', '%2')
        local at, _, value = text:find('%w+%s*=%s*(.-)%s*;', -10)
        return table.concat({found, replaced, at, value}, ' ')
        """);
  }
}
