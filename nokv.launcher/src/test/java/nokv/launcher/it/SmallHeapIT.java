package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: no command ends a server in the smallest container. Method: commands that need several times its heap. */
final class SmallHeapIT {
  private static final int PATIENCE_MILLIS = 180_000;

  @TempDir
  Path directory;

  private static void assertRefused(RawClient client, String expected, Stream<String> words) throws Exception {
    client.command(words.map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
    String reply = client.reply();
    assertTrue(reply.startsWith(expected), reply);
    assertEquals(":0\r\n", client.call("EXISTS key"), reply);
  }

  @Test
  void commandsThatWouldFillTheMemoryFailWithoutAnEffect() throws Exception {
    try (
        var server = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_OPTS", "-XX:MaxRAM=256m"), directory);
        var client = new RawClient(new InetSocketAddress(server.port("resp")))) {
      client.socket().setSoTimeout(PATIENCE_MILLIS);
      for (String script : List.of("for i = 1, 1e6 do redis.call('rpush', 'key', string.rep('x', 100)) end",
          "local s = string.rep('x', 1e5) for i = 1, 5000 do redis.call('publish', 'c', s) end",
          "local s = string.rep('x', 100) for i = 1, 1e6 do redis.call('get', s .. i) end",
          "redis.call('setrange', 'key', 60e6, 'x') return #redis.call('get', 'key')",
          "redis.call('sadd', 'key', 'a') return #redis.call('srandmember', 'key', -2e7)")) {
        assertRefused(client, "-OOM ", Stream.of("EVAL", script, "0"));
      }
      assertRefused(client, "-OOM ",
          Stream.concat(Stream.of("SADD", "key"), IntStream.range(0, 300_000).mapToObj(String::valueOf)));
      for (String script : List.of("error(string.rep('x', 3e6))", "local t = {} for i = 1, 1e8 do t[i] = i end")) {
        assertRefused(client, "-ERR the script ", Stream.of("EVAL", script, "0"));
      }
      assertEquals(":1\r\n", client.call("EVAL \"return redis.call('incr', 'key')\" 0"));
    }
  }
}
