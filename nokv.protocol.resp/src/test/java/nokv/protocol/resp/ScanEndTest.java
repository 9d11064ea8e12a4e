package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: every scan ends, and lists the elements that were there all the time. */
@Tag("extended")
final class ScanEndTest {
  private static final int MAX_CALLS = 5000;

  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private TestServer server = TestServer.on(store, false);
  private RawClient client = server.client();

  ScanEndTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    client.close();
    server.close();
    store.close();
  }

  private void restart() throws IOException {
    client.close();
    server.close();
    server = TestServer.on(store, false);
    client = server.client();
  }

  /** Returns ascending names, each in place of the # of a pattern. */
  private static String names(String pattern, int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> " " + pattern.replace("#", "job:" + (10_000_000 + i)))
        .collect(Collectors.joining());
  }

  private record Page(String cursor, List<String> names) {}

  private Page page(String scan, String cursor, long count) throws IOException {
    List<String> lines = client.call(scan + " " + cursor + " COUNT " + count).lines().toList();
    assertEquals("*2", lines.getFirst());
    return new Page(lines.get(2), lines.stream().filter(line -> line.contains(":")).toList());
  }

  /** Method: twice as many names arrive as a call reads, ahead of it and before one that stays. */
  @ParameterizedTest
  @CsvSource({"SCAN, MSET, # 1, DEL", "HSCAN h, HSET h, # 1, HDEL h", "SSCAN s, SADD s, #, SREM s",
      "ZSCAN z, ZADD z, 1 #, ZREM z", "SCAN, MSET, # 1, EXISTS", "SSCAN s, SADD s, #, SMISMEMBER s"})
  void aScanOvertakesAscendingNames(String scan, String add, String pattern, String remove) throws IOException {
    client.call(add + " " + pattern.replace("#", "last:") + names(pattern, 0, 1000));
    Page page = page(scan, "0", 100);
    for (int calls = 0; !page.cursor.equals("0"); calls++) {
      assertTrue(calls < MAX_CALLS, "no end");
      client.call(remove + names("#", 200 * calls, 200 * calls + 200));
      client.call(add + names(pattern, 200 * calls + 1000, 200 * calls + 1200));
      // A new scan may get the same cursor, and must not make this one begin its count again.
      page = page(scan, page.cursor, 100);
      page(scan, "0", 100);
    }
    assertEquals("last:", page.names.getLast());
  }

  /** Method: the scan is repeated after the data have grown, and deletes what it reads. */
  @ParameterizedTest
  @CsvSource({"SCAN, MSET, # 1, DEL", "SSCAN s, SADD s, #, SREM s"})
  void otherScansKeepTheirCount(String scan, String add, String pattern, String remove) throws IOException {
    for (int size : new int[] {2000, 8000}) {
      client.call(add + names(pattern, 0, size));
      Page page = new Page("0", List.of());
      for (int seen = 0; seen < size; seen += 100) {
        page = page(scan, page.cursor, 100);
        assertEquals(names("#", seen, seen + 100), " " + String.join(" ", page.names));
        if (size == 8000) client.call(remove + names("#", seen, seen + 100));
      }
      assertEquals("0", page.cursor);
    }
  }

  @Test
  void theGreatestCountListsEverything() throws IOException {
    client.call("MSET" + names("# 1", 0, 100));
    assertEquals(90, page("SCAN", page("SCAN", "0", 10).cursor, Long.MAX_VALUE).names.size());
  }

  @Test
  void manyForgottenCursorsAreAllFound() throws IOException {
    for (int i = 0; i < 21_000; i += 1000) client.call("MSET" + names("# 1", i, i + 1000));
    var cursors = new ArrayList<>(List.of(page("SCAN", "0", 20_100).cursor));
    while (cursors.size() < 70) cursors.add(page("SCAN", cursors.getLast(), 1).cursor);
    restart();
    for (String cursor : cursors) assertEquals(new Page(cursor, List.of()), page("SCAN", cursor, 1));
    for (int i = 0; i < cursors.size(); i++) {
      assertEquals(List.of("job:" + (10_020_100 + i)), page("SCAN", cursors.get(i), 1).names);
    }
  }

  /** Method: the element of the slow scan's cursor is deleted, so that no search would find it. */
  @Test
  void aFastScanDoesNotDisplaceTheCursorOfASlowOne() throws IOException {
    client.call("MSET a: 1 b: 1 c: 1");
    String slow = page("SCAN", "0", 1).cursor;
    client.call("DEL b:");
    client.call("SADD s" + names("#" + "x".repeat(30_000), 0, 400));
    String fast = "0";
    do fast = page("SSCAN s", fast, 1).cursor; while (!fast.equals("0"));
    assertEquals(List.of("c:"), page("SCAN", slow, 1).names);
  }

  @ParameterizedTest
  @ValueSource(strings = {"tostring(tonumber(r[1]))", "cjson.decode(cjson.encode({tonumber(r[1])}))[1]"})
  void aCursorSurvivesTheDigitsOfLua(String kept) throws IOException {
    client.call("MSET" + names("# 1", 0, 300));
    assertEquals(":300\r\n", client.call("EVAL \"local c, n = 0, 0 for i = 1, 300 do"
        + " local r = redis.call('SCAN', c, 'COUNT', 1) n = n + #r[2] if r[1] == '0' then return n end c = " + kept
        + " end\" 0"));
  }

  @Test
  void aCursorThatWasCutTo32BitsIsRefused() throws IOException {
    client.call("MSET" + names("# 1", 0, 100));
    for (String cursor = page("SCAN", "0", 1).cursor; !cursor.equals("0"); cursor = page("SCAN", cursor, 1).cursor) {
      int cut = (int) Long.parseLong(cursor);
      for (String sent : List.of("" + cut, Integer.toUnsignedString(cut), Long.toUnsignedString(cut),
          "" + Integer.MAX_VALUE)) {
        assertTrue(client.call("SCAN " + sent).startsWith("-ERR invalid cursor"), sent);
      }
    }
  }
}
