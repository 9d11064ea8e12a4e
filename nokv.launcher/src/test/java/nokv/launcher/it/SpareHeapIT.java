package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.SplittableRandom;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Goal: the caches of a server use its heap, and cost no request its memory. Method: more data than the heap holds. */
@Tag("slow")
final class SpareHeapIT {
  private static final long MIB = 1 << 20;
  private static final Map<String, String> HEAP = Map.of("NOKV_OPTS", "-Xmx512m");
  private static final int KEYS = 900_000;
  private static final int KEYS_PER_COMMAND = 1000;
  private static final long FULL_CACHE_BYTES = 180 * MIB;
  /** Half of the heap beside 128 MiB of cache is for clients, and an argument counts twice, as in 0.5.0. */
  private static final int LARGEST_VALUE_BYTES = (96 << 20) - (128 << 10);

  @TempDir
  Path directory;

  private static long figure(ServerProcess server, String name) throws IOException {
    return ConfigFactory.parseString(server.get("/stats")).getLong(name);
  }

  private static long cachedBytes(ServerProcess server) throws IOException {
    return figure(server, "cache.bytes") + figure(server, "cache.row_bytes");
  }

  private static byte[] key(int number) {
    return ("key:" + (KEYS + number)).getBytes(StandardCharsets.US_ASCII);
  }

  /** Returns the bytes that are cached in the end. The loan may dip while the collector has not freed its garbage. */
  private static long fillCaches(ServerProcess server, Jedis client) throws IOException {
    for (int first = 0; first < KEYS; first += KEYS_PER_COMMAND) {
      var pairs = new byte[2 * KEYS_PER_COMMAND][];
      for (int i = 0; i < KEYS_PER_COMMAND; i++) {
        pairs[2 * i] = key(first + i);
        pairs[2 * i + 1] = new byte[400];
      }
      client.mset(pairs);
    }
    var random = new SplittableRandom(1);
    long cached = 0;
    for (int round = 0; round < 200 || (round < 2000 && cached <= FULL_CACHE_BYTES); round++) {
      client.mget(random.ints(KEYS_PER_COMMAND, 0, KEYS).mapToObj(SpareHeapIT::key).toArray(byte[][]::new));
      if (round % 50 == 49) cached = cachedBytes(server);
    }
    return cached;
  }

  @Test
  void theLargestValueFitsBesideFullCaches() throws Exception {
    try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, HEAP, directory, "-Dengine.sync=none");
        var client = new Jedis("127.0.0.1", server.port("resp"), 60_000)) {
      long cached = fillCaches(server, client);
      assertTrue(cached > FULL_CACHE_BYTES, cached + " bytes are cached");
      byte[] value = new byte[LARGEST_VALUE_BYTES];
      new SplittableRandom(1).nextBytes(value);
      assertEquals("OK", client.set(key(0), value));
      assertTrue(cachedBytes(server) <= 128 * MIB, cachedBytes(server) + " bytes are cached");
      assertArrayEquals(value, client.get(key(0)));
    }
  }

  @Test
  void aSetBudgetOrCacheSizeStaysTheLimit() throws Exception {
    for (String option : new String[] {"-Dengine.memory_budget=512MiB", "-Dengine.block_cache_size=128MiB"}) {
      try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, HEAP, directory, option)) {
        // The lending would begin after a second.
        Thread.sleep(2000);
        assertTrue(figure(server, "cache.limit_bytes") <= 128 * MIB, option);
      }
    }
  }
}
