package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: what cannot fit is refused, and what fits works. {@code SmallHeapIT} has the limits that are too large to reach
 * in the heap of the tests.
 */
@Tag("extended")
final class HeapLimitsTest {
  /** The memory for clients in {@link TestServer#withLittleMemory}. */
  private static final long LITTLE = Runtime.getRuntime().maxMemory() / 16;

  private static String call(RawClient client, String... words) throws IOException {
    client.command(Stream.of(words).map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList());
    return client.reply();
  }

  private static void assertOutOfMemory(String reply) {
    assertTrue(reply.startsWith("-OOM "), () -> reply.substring(0, Math.min(100, reply.length())));
  }

  @Test
  void aReplyThatNeverFitsIsRefusedWithoutAWait() throws IOException {
    try (var served = TestServer.withLittleMemory(); var client = served.client()) {
      call(client, "SET", "a", "x".repeat(1 << 20));
      assertOutOfMemory(client.call("MGET" + " a".repeat((int) (LITTLE >> 20) + 2)));
      assertEquals(0, served.figure("client_memory_waits"));
      assertEquals(":1048576\r\n", client.call("STRLEN a"));
    }
  }

  @Test
  void readsOfManyKeysOrFieldsReplyEveryValueInItsPlace() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("SET a 1");
      client.call("SETRANGE pieces 5000 x");
      String three = "$1\r\n1\r\n$-1\r\n" + client.call("GET pieces");
      String expected = "*2100\r\n" + three.repeat(700);
      assertEquals(expected, client.call("MGET" + " a none pieces".repeat(700)));
      client.call("HSET h a 1 long " + "x".repeat(3000));
      String fields = "$1\r\n1\r\n$-1\r\n".repeat(1100);
      assertEquals("*2200\r\n" + fields, client.call("HMGET h" + " a none".repeat(1100)));
    }
  }

  @Test
  void subscriptionsAndPrefixesShareALimitAndReturnTheirMemory() throws IOException {
    String name = "x".repeat((int) (LITTLE / 7)); // each counts three times, and three quarters may be kept
    try (var served = TestServer.withLittleMemory(); var first = served.client(); var second = served.client()) {
      first.call("CONFIG SET client-output-buffer-limit 'pubsub 0 0 0'");
      assertTrue(call(first, "SUBSCRIBE", name).endsWith(":1\r\n"));
      assertOutOfMemory(call(second, "PSUBSCRIBE", "small", name));
      assertEquals(":0\r\n", second.call("PUBSUB NUMPAT"));
      assertOutOfMemory(call(second, "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", name));
      assertEquals("+RESET\r\n", first.call("RESET"));
      assertEquals("+OK\r\n", call(second, "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", name));
    }
  }

  @Test
  void aClientWhoseNameExceedsTheLimitIsClosed() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var other = served.client()) {
      other.call("CONFIG SET maxmemory-clients 2mb");
      assertEquals("+OK\r\n", call(client, "CLIENT", "SETNAME", "x".repeat(900_000)));
      assertOutOfMemory(client.reply());
      assertEquals("+PONG\r\n", other.call("PING"));
    }
  }

  @Test
  void logsAndStatisticsTruncateLongTexts() throws IOException {
    String text = "x".repeat(500_000);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("CONFIG SET slowlog-log-slower-than 0");
      call(client, "CLIENT", "SETNAME", text);
      call(client, "AUTH", text, "wrong");
      call(client, "DEBUG", "ERROR", text);
      for (String log : List.of("SLOWLOG GET", "ACL LOG", "INFO errorstats")) {
        assertTrue(client.call(log).length() < 200_000, log);
      }
    }
  }

  @Test
  void lcsFindsTheSameSubsequenceAsAFullTable() throws IOException {
    var random = new Random(1);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (int round = 0; round < 100; round++) {
        String a = random.ints(random.nextInt(30), 0, 3).mapToObj(String::valueOf).collect(Collectors.joining());
        String b = random.ints(random.nextInt(30), 0, 3).mapToObj(String::valueOf).collect(Collectors.joining());
        call(client, "MSET", "a", a, "b", b);
        String expected = lcs(a, b);
        assertEquals("$" + expected.length() + "\r\n" + expected + "\r\n", client.call("LCS a b"), a + " " + b);
      }
    }
  }

  private static String lcs(String a, String b) {
    var best = new String[a.length() + 1][b.length() + 1];
    for (int i = 0; i <= a.length(); i++) {
      for (int j = 0; j <= b.length(); j++) {
        if (i == 0 || j == 0) best[i][j] = "";
        else if (a.charAt(i - 1) == b.charAt(j - 1)) best[i][j] = best[i - 1][j - 1] + a.charAt(i - 1);
        else best[i][j] = best[i - 1][j].length() > best[i][j - 1].length() ? best[i - 1][j] : best[i][j - 1];
      }
    }
    return best[a.length()][b.length()];
  }
}
