package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.spi.txn.Stages;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: a small collection costs the disk as little as a string. Method: count what a node does with its files. */
@Tag("extended")
final class SmallCollectionsTest {
  private static final int KEYS = 2000;

  private static String members(int key, int count, boolean scores) {
    return IntStream.range(0, count).mapToObj(i -> (scores ? " " + (key * 31 + i * 97) % 5000 : "") + " member" + i)
        .collect(Collectors.joining());
  }

  private static void load(NodeOnMemory server, int keys, IntFunction<String> command) throws IOException {
    try (RawClient client = server.client()) {
      for (int done = 0; done < keys; done += 500) {
        int first = done;
        for (String reply : client.pipeline(500, i -> command.apply(first + i))) assertTrue(reply.startsWith(":"));
      }
    }
    Stages.await(server.node.engine().flush());
  }

  @ParameterizedTest
  @CsvSource({"ZADD, ZRANGE @ 0 -1", "SADD, SMEMBERS @", "RPUSH, LRANGE @ 0 -1"})
  void beyondTheCachesItIsOneRead(String add, String read) throws IOException {
    try (var server = new NodeOnMemory(config -> config.with("engine", "sync", "none"))) {
      load(server, KEYS, key -> add + " " + (KEYS + key) + members(key, 50, add.equals("ZADD")));
      server.restartOn(server.disk.afterProcessCrash());
      var reads = new ArrayList<Long>();
      try (RawClient client = server.client()) {
        for (int key = KEYS - 1; key >= 0; key -= 50) {
          long before = server.reads.get();
          assertTrue(client.call(read.replace("@", "" + (KEYS + key))).startsWith("*50"));
          reads.add(server.reads.get() - before);
        }
      }
      // The first commands also load the index, and the garbage collector reads too.
      assertTrue(reads.stream().filter(count -> count > 1).count() < reads.size() / 2, reads.toString());
      assertTrue(server.reads.get() > 0);
    }
  }

  /** The digest is that of Redis 8.8. */
  @Test
  void theDigestOfRoundScoresIsThatOfRedis() throws IOException {
    try (var served = TestServer.inMemory(); var user = served.client()) {
      user.call("ZADD q 1e16 a 1700000000000 b 100 c 0 d -inf e 1.5 f 1234567890123456789 g");
      assertEquals("*1\r\n+ca0e94e856b399bd78a1cf8ec5ffb32df31b7e4a\r\n", user.call("DEBUG DIGEST-VALUE q"));
    }
  }
}
