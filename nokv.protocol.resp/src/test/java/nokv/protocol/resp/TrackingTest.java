package nokv.protocol.resp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Client-side caching: clients with cached keys are notified of changes. */
@Tag("extended")
final class TrackingTest {
  private static final String OK = "+OK\r\n";

  /** A client that caches the keys it has read. */
  private static final class Cache {
    private final RawClient client;
    private final Map<String, String> copies = new HashMap<>();

    Cache(RawClient client) throws IOException {
      this.client = client;
      client.call("HELLO 3");
      assertEquals(OK, client.call("CLIENT TRACKING ON"));
    }

    /** Processes invalidations until the reply arrives. */
    private String call(String line) throws IOException {
      for (String reply = client.call(line);; reply = client.reply()) {
        if (!reply.startsWith(">")) return reply;
        String[] parts = reply.split("\r\n");
        assertEquals("invalidate", parts[2]);
        copies.remove(parts[5]);
      }
    }

    void read(String key) throws IOException {
      if (!copies.containsKey(key)) copies.put(key, call("GET " + key));
    }
  }

  @Test
  void anOverlapIsFoundAmongVeryManyPrefixesWithinTheTimeLimitOfAReply() throws IOException {
    var words = new ArrayList<byte[]>();
    for (String word : List.of("CLIENT", "TRACKING", "ON", "BCAST")) words.add(word.getBytes(UTF_8));
    for (int i = 0; i <= 200_000; i++) {
      words.add("PREFIX".getBytes(UTF_8));
      words.add((i < 200_000 ? i + ":" : "199999:x").getBytes(UTF_8));
    }
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.command(words);
      String reply = client.reply();
      assertTrue(reply.startsWith("-ERR Prefix '199999:' overlaps with another provided prefix '199999:x'"), reply);
    }
  }

  @Test
  void invalidationsArriveBeforeRepliesToLaterRequests() throws IOException {
    try (var served = TestServer.inMemory(); var writer = served.client(); var reader = served.client()) {
      reader.call("HELLO 3");
      assertEquals(OK, reader.call("CLIENT TRACKING ON BCAST"));
      for (int i = 0; i < 300; i++) {
        assertEquals(OK, writer.call("SET k " + i));
        assertTrue(reader.call("PING").startsWith(">2\r\n$10\r\ninvalidate"), "change " + i);
        assertEquals("+PONG\r\n", reader.reply());
      }
    }
  }

  /** A client that learns of a write from the writer must not find the old value in its cache. */
  @ParameterizedTest
  @CsvSource({"1, ''", "4, ''", "1, BCAST", "4, BCAST"})
  void anInvalidationIsSentBeforeTheReplyToTheWrite(String ioThreads, String mode) throws IOException {
    try (var served = TestServer.inMemory("io_threads", ioThreads)) {
      for (int i = 0; i < 8; i++) { // on several event loops
        try (var reader = served.client(); var writer = served.client()) {
          reader.call("HELLO 3");
          assertEquals(OK, reader.call("CLIENT TRACKING ON " + mode));
          for (int round = 0; round < 50; round++) {
            reader.call("GET k");
            assertEquals(OK, writer.call("SET k " + round));
            assertTrue(reader.socket().getInputStream().available() > 0, "round " + round);
            assertTrue(reader.reply().startsWith(">2\r\n$10\r\ninvalidate"));
          }
        }
      }
    }
  }

  @Test
  void ownWritesAreInvalidatedDirectlyAfterTheirReply() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("HELLO 3");
      client.call("CLIENT TRACKING ON");
      client.send("GET a\r\nSET a 1\r\nGET a\r\nMULTI\r\nSET a 2\r\nGET a\r\nEXEC\r\nFLUSHALL\r\nPING\r\n");
      String invalidated = ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n";
      for (String expected : List.of("_\r\n", OK, invalidated, "$1\r\n1\r\n", OK, "+QUEUED\r\n", "+QUEUED\r\n",
          "*2\r\n+OK\r\n$1\r\n2\r\n", invalidated, OK, ">2\r\n$10\r\ninvalidate\r\n_\r\n", "+PONG\r\n")) {
        assertEquals(expected, client.reply());
      }
    }
  }

  /**
   * Goal: no cached value stays stale. Method: clients read through their caches while others write in every way; after
   * the writers have ended and all invalidations have arrived, the caches equal the store.
   */
  @Test
  void noCachedValueStaysStale() throws Exception {
    long seed = LongRun.seed();
    try (var served = TestServer.inMemory(); var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var writers = new java.util.ArrayList<Future<?>>();
      for (int w = 0; w < 2; w++) {
        var random = new SplittableRandom(seed + w);
        writers.add(threads.submit(() -> {
          try (var client = served.client()) {
            for (int i = 0; i < 600; i++) {
              String key = "k" + random.nextInt(8);
              switch (random.nextInt(5)) {
                case 0 -> client.call("SET " + key + " " + i);
                case 1 -> client.call("DEL " + key);
                case 2 -> client.call("INCRBY n" + key + " 1");
                case 3 -> client.call("EVAL \"return redis.call('set',KEYS[1],ARGV[1])\" 1 " + key + " s" + i);
                default -> {
                  client.send("MULTI\r\nSET " + key + " m" + i + "\r\nINCR n" + key + "\r\nEXEC\r\n");
                  for (int r = 0; r < 4; r++) client.reply();
                }
              }
            }
          }
          return null;
        }));
      }
      try (var connection = served.client(); var plain = served.client()) {
        var cache = new Cache(connection);
        var random = new SplittableRandom(seed);
        while (!writers.stream().allMatch(Future::isDone)) {
          cache.read((random.nextBoolean() ? "k" : "nk") + random.nextInt(8));
        }
        for (Future<?> writer : writers) writer.get();
        cache.call("PING");
        for (var copy : cache.copies.entrySet()) {
          assertEquals(plain.call("GET " + copy.getKey()), copy.getValue(), copy.getKey() + ", seed " + seed);
        }
      }
    }
  }

  @Test
  void expiredAndEvictedKeysAreInvalidated() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var other = served.client()) {
      client.call("HELLO 3");
      client.call("CLIENT TRACKING ON");
      other.call("SET short 1 PX 1000");
      assertEquals("$1\r\n1\r\n", client.call("GET short"));
      assertEquals(">2\r\n$10\r\ninvalidate\r\n*1\r\n$5\r\nshort\r\n", client.reply());
      client.call("MGET a b");
      assertEquals(OK, other.call("CONFIG SET tracking-table-max-keys 1"));
      assertEquals(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n", client.reply());
      other.call("FLUSHALL");
      assertEquals(">2\r\n$10\r\ninvalidate\r\n_\r\n", client.reply());
      other.send("MULTI\r\nFLUSHDB\r\nEXEC\r\n");
      assertEquals(">2\r\n$10\r\ninvalidate\r\n_\r\n", client.reply());
      assertEquals("+PONG\r\n", client.call("PING"), "notified once");
    }
  }

  @Test
  void aClientThatHasQuitIsNoLongerCounted() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var other = served.client()) {
      client.call("CLIENT TRACKING ON");
      assertTrue(other.call("INFO clients").contains("\ntracking_clients:1\r"));
      client.call("QUIT");
      assertTrue(other.call("INFO clients").contains("\ntracking_clients:0\r"), "though its socket is still open");
    }
  }

  @Test
  void broadcastModeBatchesInvalidationsAndHonorsNoLoop() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var other = served.client()) {
      client.call("HELLO 3");
      assertEquals(OK, client.call("CLIENT TRACKING ON BCAST PREFIX user: NOLOOP"));
      other.send("MULTI\r\nSET user:1 a\r\nSET other b\r\nSADD user:2 c\r\nEXEC\r\n");
      assertEquals(">2\r\n$10\r\ninvalidate\r\n*2\r\n$6\r\nuser:1\r\n$6\r\nuser:2\r\n", client.reply());
      assertEquals(OK, client.call("SET user:3 x"));
      assertEquals("+PONG\r\n", client.call("PING"));
      assertEquals(
          "-ERR Prefix 'user' overlaps with an existing prefix 'user:'. Prefixes for a single client must not "
              + "overlap.\r\n",
          client.call("CLIENT TRACKING ON BCAST PREFIX user"));
    }
  }
}
