package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: no command ends a server in the smallest container. Method: commands that need several times its heap. */
final class SmallHeapIT {
  private static final int TIMEOUT_MILLIS = 180_000;

  @TempDir
  Path directory;

  private static void assertRefused(RawClient client, String expected, Stream<String> words) throws Exception {
    client.command(words.map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
    String reply = client.reply();
    assertTrue(reply.startsWith(expected), reply);
    assertEquals(":0\r\n", client.call("EXISTS key"), reply);
  }

  private static String call(RawClient client, String... words) throws Exception {
    client.command(Stream.of(words).map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList());
    return client.reply();
  }

  private static void refusesLargeResultsOfSmallRequests(RawClient client) throws Exception {
    call(client, "MSET", "a", "x".repeat(6000), "b", "y".repeat(3000));
    assertEquals(":6000\r\n", client.call("LCS a a LEN"));
    assertRefused(client, "-OOM ", Stream.concat(Stream.of("MGET"), Stream.generate(() -> "b").limit(40_000)));
    call(client, "HSET", "h", "f", "y".repeat(3000));
    assertRefused(client, "-OOM ", Stream.concat(Stream.of("HMGET", "h"), Stream.generate(() -> "f").limit(40_000)));
    client.call("RPUSH list" + " b".repeat(2000));
    assertRefused(client, "-OOM ", Stream.of(("SORT list BY nosort" + " GET *".repeat(20)).split(" ")));
    assertRefused(client, "-OOM ", Stream.of(("SORT list BY nosort" + " GET #".repeat(20_000)).split(" ")));
    assertRefused(client, "-OOM ", Stream.of("DEBUG", "POPULATE", "1", "key", "500000000"));
    client.call("SETBIT bits 4294967295 1");
    assertRefused(client, "-OOM ", Stream.of("DUMP", "bits"));
    int runs = 300_000; // of 264 bytes each, in LZF; the payload has no checksum
    var payload = ByteBuffer.allocate(24 + 3 * runs).putShort((short) 0xc3).put((byte) 0x80).putInt(2 + 3 * runs)
        .put((byte) 0x80).putInt(1 + 264 * runs).putShort((short) 'x');
    for (int i = 0; i < runs; i++) payload.putShort((short) 0xe0ff).put((byte) 0);
    String dump = new String(payload.put((byte) 6).array(), StandardCharsets.ISO_8859_1);
    assertTrue(call(client, "RESTORE", "key", "0", dump).startsWith("-OOM "));
  }

  /** A script may have written, so a reply that does not fit closes its connection. */
  private static void dropsResultsWithSharedTables(InetSocketAddress server) throws Exception {
    for (String item : List.of("t", "1", "{ok = string.rep('x', 2e5)}", "{err = string.rep('x', 99)}")) {
      try (var client = new RawClient(server)) {
        client.socket().setSoTimeout(TIMEOUT_MILLIS);
        String shared = "local t = {} t[1] = " + item + " for i = 1, 40 do t = {t, t} end return t";
        client.command(Stream.of("EVAL", shared, "0").map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
        assertEquals(-1, client.socket().getInputStream().read(), item);
      }
    }
  }

  private static void keepsLittleForClients(RawClient client) throws Exception {
    String text = "x".repeat(60_000);
    client.call("HOTKEYS START METRICS 1 NET");
    client.call("CONFIG SET acllog-max-len 1000000 notify-keyspace-events Ex");
    for (int i = 0; i < 1100; i++) {
      call(client, "SET", i + text, "1", "EX", "9999");
      call(client, "AUTH", i + text, "wrong");
    }
    String library = "#!lua name=l%1$d\nredis.register_function('f%1$d', function() end) --" + text.repeat(8);
    int libraries = 0;
    while (!call(client, "FUNCTION", "LOAD", library.formatted(libraries)).startsWith("-OOM ")) {
      assertTrue(libraries++ < 100);
    }
    assertEquals("+OK\r\n", client.call("FUNCTION FLUSH"));
    assertEquals("$2\r\nl0\r\n", call(client, "FUNCTION", "LOAD", library.formatted(0)));
    assertRefused(client, "-OOM ",
        Stream.concat(Stream.of("ACL", "SETUSER", "u"), IntStream.range(0, 70).mapToObj(i -> "~" + i + text)));
  }

  @Tag("slow")
  @Test
  void commandsThatWouldFillTheMemoryFailWithoutAnEffect() throws Exception {
    try (
        var server = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_OPTS", "-XX:MaxRAM=256m"), directory);
        var client = new RawClient(new InetSocketAddress(server.port("resp")))) {
      client.socket().setSoTimeout(TIMEOUT_MILLIS);
      for (String script : List.of("for i = 1, 1e6 do redis.call('rpush', 'key', string.rep('x', 100)) end",
          "local s = string.rep('x', 1e5) for i = 1, 5000 do redis.call('publish', 'c', s) end",
          "local s = string.rep('x', 100) for i = 1, 1e6 do redis.call('get', s .. i) end",
          "redis.call('setrange', 'key', 60e6, 'x') return #redis.call('get', 'key')",
          "redis.call('sadd', 'key', 'a') return #redis.call('srandmember', 'key', -2e7)")) {
        assertRefused(client, "-OOM ", Stream.of("EVAL", script, "0"));
      }
      String name = "k".repeat(300); // part of each member's record, so a request that fits exceeds the heap
      assertRefused(client, "-OOM ",
          Stream.concat(Stream.of("SADD", name), IntStream.range(0, 300_000).mapToObj(String::valueOf)));
      assertEquals(":0\r\n", call(client, "EXISTS", name));
      for (String script : List.of("error(string.rep('x', 3e6))", "local t = {} for i = 1, 1e8 do t[i] = i end")) {
        assertRefused(client, "-ERR the script ", Stream.of("EVAL", script, "0"));
      }
      refusesLargeResultsOfSmallRequests(client);
      dropsResultsWithSharedTables(new InetSocketAddress(server.port("resp")));
      keepsLittleForClients(client);
      assertEquals(":1\r\n", client.call("EVAL \"return redis.call('incr', 'key')\" 0"));
    }
  }

  /** A gateway learns the size of a value only when it arrives. Up to 128 KiB, a string is in the record of its key. */
  @Tag("slow")
  @Test
  void commandsOnManyLargeStringsLeaveAGatewayRunning() throws Exception {
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false)) {
      machines.heaps.put("gateway", "192m");
      machines.startAll();
      try (var client = new RawClient(new InetSocketAddress(machines.gatewayPort()))) {
        client.socket().setSoTimeout(TIMEOUT_MILLIS);
        Await.until("writes succeed", () -> call(client, "SET", "large", "x".repeat(1 << 20)).startsWith("+"));
        assertRefused(client, "-OOM ", Stream.of(("BITOP OR key" + " large".repeat(1000)).split(" ")));
        client.call("SETBIT bits 700000000 1");
        assertRefused(client, "-OOM ", Stream.of("EVAL", "return #redis.call('get', 'bits')", "0"));
        var keys = new StringBuilder();
        for (int i = 0; i < 4000; i++) {
          assertEquals("+OK\r\n", call(client, "SET", "k" + i, "x".repeat(50_000)));
          keys.append(" k").append(i);
        }
        assertRefused(client, "-OOM ", Stream.of(("BITOP OR key" + keys).split(" ")));
        assertEquals(":4000\r\n", client.call("EXISTS" + keys));
        assertEquals(":0\r\n", client.call("MSETNX" + keys.toString().replace(" ", " v ").substring(2) + " v"));
        assertEquals(":0\r\n", client.call("MSETEX 4000" + " k0 v".repeat(4000) + " NX"));
        assertEquals(":4000\r\n", client.call("EXISTS" + " k0".repeat(4000)));
        assertEquals(":4000\r\n", client.call("EVAL \"return #KEYS\" 4000" + keys));
        assertEquals("+OK\r\n", client.call("WATCH" + keys));
        assertEquals(":4000\r\n", client.call("DEL" + keys));
      }
    }
  }

  /** Sends a command from many clients at once. Returns how many got a reply that is no error. */
  private static int succeedTogether(int port, int clients, IntFunction<List<String>> command) throws Exception {
    var replies = new ArrayList<Future<Boolean>>();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < clients; i++) {
        String[] words = command.apply(i).toArray(String[]::new);
        replies.add(threads.submit(() -> {
          try (var client = new RawClient(new InetSocketAddress(port))) {
            client.socket().setSoTimeout(TIMEOUT_MILLIS);
            String reply = call(client, words);
            return reply.endsWith("\r\n") && !reply.startsWith("-");
          } catch (IOException closedForItsUnreadReply) {
            return false;
          }
        }));
      }
    }
    int succeeded = 0;
    for (Future<Boolean> reply : replies) if (reply.get()) succeeded++;
    return succeeded;
  }

  @Tag("slow")
  @Test
  void longMembersOfSortedSetsLeaveANodeRunning() throws Exception {
    try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_OPTS", "-Xmx256m"), directory)) {
      int port = server.port("resp");
      String largest = "x".repeat(31 << 20);
      succeedTogether(port, 1, _ -> List.of("ZADD", "largest", "1", largest));
      String member = "x".repeat(8 << 20);
      assertTrue(succeedTogether(port, 8, i -> List.of("ZADD", "z" + i, "1", member)) > 0);
      assertEquals(1, succeedTogether(port, 1, _ -> List.of("ZADD", "last", "1", member)));
    }
  }

  @Tag("slow")
  @Test
  void manyReadersOfALargeValueLeaveStoresAndGatewayRunning() throws Exception {
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false)) {
      for (String name : List.of("store-1", "store-2", "store-3", "gateway")) machines.heaps.put(name, "256m");
      machines.startAll();
      int port = machines.gatewayPort();
      for (int mebibytes : List.of(8, 1)) {
        String value = "x".repeat(mebibytes << 20);
        Await.until("writes succeed", () -> succeedTogether(port, 1, _ -> List.of("SET", "large", value)) == 1);
        assertTrue(succeedTogether(port, 400 / mebibytes, _ -> List.of("GET", "large")) > 0);
        assertEquals(1, succeedTogether(port, 1, _ -> List.of("GET", "large")));
      }
      for (String name : machines.heaps.keySet()) assertTrue(machines.server(name).running(), name);
    }
  }
}
