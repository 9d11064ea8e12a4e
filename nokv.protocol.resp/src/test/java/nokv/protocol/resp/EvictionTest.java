package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the data stay at {@code maxmemory}, by deleting the keys that the policy names and no others. Method: write
 * several times the limit, and count what is left.
 */
@Tag("extended")
final class EvictionTest {
  private static final int LIMIT = 1_000_000;
  private static final String VALUE = "v".repeat(1000);

  private static int count(RawClient client, String prefix, int keys) throws IOException {
    return Collections.frequency(client.pipeline(keys, i -> "EXISTS " + prefix + i), ":1\r\n");
  }

  private static int frequency(RawClient client, String key) throws IOException {
    return Integer.parseInt(client.call("OBJECT FREQ " + key).trim().substring(1));
  }

  private static void awaitLimit(RawClient client) throws IOException {
    Await.until("the data are below the limit", () -> client.info("used_memory_dataset") <= LIMIT);
  }

  /** Writes 100 active keys, which are read all the time, and 3000 others. */
  private static void load(RawClient client, Runnable pause) throws IOException {
    client.pipeline(100, i -> "SET active" + i + " " + VALUE);
    for (int from = 0; from < 3000; from += 50) {
      int first = from;
      client.pipeline(50, i -> "SET cold" + (first + i) + " " + VALUE);
      client.pipeline(500, i -> "GET active" + i % 100);
      pause.run();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"allkeys-lru", "allkeys-lfu"})
  void keysInUseStayAndOthersGo(String policy) throws IOException {
    try (var time = new ManualTime();
        var served = time.serve("maxmemory", LIMIT + "B", "maxmemory_policy", policy);
        var client = served.client()) {
      client.call("XGROUP CREATE __keychanges@0__:cold* readers $");
      load(client, () -> time.pass(Duration.ofSeconds(1)));
      time.awaitTasks(); // the evictor is one
      assertTrue(client.call("XINFO GROUPS __keychanges@0__:cold*").contains("readers"), "a group of changes stays");
      int active = count(client, "active", 100);
      int cold = count(client, "cold", 3000);
      assertTrue(active >= 90, active + " of 100 active keys");
      assertTrue(active + cold <= 1000 && active + cold > 700, active + " active and " + cold + " cold keys");
      assertEquals(3100 - active - cold, client.info("evicted_keys"));
      if (!policy.endsWith("lfu")) return;
      client.call("SET new 1");
      assertTrue(frequency(client, "active50") > frequency(client, "new"));
    }
  }

  /**
   * Method: the first eviction takes a tenth of the keys. The first half of the names is the worse choice for every
   * policy that has one.
   */
  @ParameterizedTest
  @CsvSource({
      "allkeys-random, 0.15, 0.85", "volatile-random, 0.15, 0.85", "allkeys-lru, 0, 0.3", "volatile-ttl, 0, 0.3"})
  void theNameOfAKeyDoesNotDecideItsEviction(String policy, double least, double most) throws IOException {
    int half = 20_000;
    try (var time = new ManualTime(); var served = time.serve(); var client = served.client()) {
      client.pipeline(half, i -> "SET z" + i + " " + "v".repeat(100) + " EX 10000");
      time.pass(Duration.ofMinutes(10));
      client.pipeline(half, i -> "SET a" + i + " " + "v".repeat(100) + " EX 10000");
      client.call("CONFIG SET maxmemory-policy " + policy + " maxmemory " + 2 * half * 100);
      Await.until("keys are evicted", () -> client.info("evicted_keys") > 0);
      time.awaitTasks(); // the evictor is one
      double share = (half - count(client, "a", half)) / (double) client.info("evicted_keys");
      assertTrue(share >= least && share <= most, share + " of the evicted keys are in the first half");
    }
  }

  /** Then all keys are idle for longer than any was when keys were last evicted. */
  @Test
  void theKeysUsedLastStayAfterAnHourWithoutRequests() throws IOException {
    try (var time = new ManualTime();
        var served = time.serve("maxmemory", LIMIT + "B", "maxmemory_policy", "allkeys-lru");
        var client = served.client()) {
      load(client, () -> time.pass(Duration.ofSeconds(1)));
      time.pass(Duration.ofHours(1));
      client.pipeline(200, i -> "SET later" + i + " " + VALUE);
      time.awaitTasks(); // the evictor is one
      int active = count(client, "active", 100);
      assertTrue(active >= 90, active + " of 100 active keys");
    }
  }

  /** A batch of writes takes half of the limit here, so they have to wait for the eviction of others. */
  @Test
  void writersThatAreFasterThanTheEvictionWaitAndGetNoError() throws IOException {
    try (var served = TestServer.inMemory("maxmemory", LIMIT + "B", "maxmemory_policy", "allkeys-lru");
        var client = served.client()) {
      for (int batch = 0; batch < 20; batch++) {
        int first = batch * 500;
        var replies = client.pipeline(500, i -> "SET key" + (first + i) + " " + VALUE);
        assertEquals(500, Collections.frequency(replies, "+OK\r\n"));
      }
      awaitLimit(client);
      assertTrue(count(client, "key", 10_000) < 1000);
    }
  }

  @Test
  void volatilePoliciesEvictOnlyKeysWithAnExpiryThenRefuseData() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var listener = served.client()) {
      client.call("CONFIG SET maxmemory " + LIMIT + " maxmemory-policy volatile-ttl notify-keyspace-events Ee");
      listener.call("PSUBSCRIBE *");
      for (int i = 0; i < 800; i++) client.call("SET kept" + i + " " + VALUE);
      for (int i = 0; i < 400; i++) client.call("SET later" + i + " " + VALUE + " EX 5000");
      client.call("HSET soon0 f " + VALUE);
      client.call("EXPIRE soon0 1000");
      for (int i = 0; i < 400; i++) client.call("SET later" + i + " " + VALUE + " EX 5000");
      awaitLimit(client);
      assertEquals(800, count(client, "kept", 800));
      assertTrue(listener.reply().contains("__keyevent@0__:evicted"));
      String reply = "";
      int more = 0;
      for (; !reply.startsWith("-"); more++) reply = client.call("SET more" + more + " " + VALUE);
      assertEquals("-OOM command not allowed when used memory > 'maxmemory'.\r\n", reply);
      assertEquals(800, count(client, "kept", 800));
      for (int i = 0; i < 400; i++) client.call("DEL kept" + i);
      for (int i = 0; i < more; i++) client.call("DEL more" + i);
      assertEquals("+OK\r\n", client.call("SET more " + VALUE));
    }
  }

  @Test
  void overwritesJustBelowTheLimitAreNeverRefused() throws IOException {
    try (var served = TestServer.inMemory("maxmemory", LIMIT + "B"); var client = served.client()) {
      Await.until("the data are measured", () -> client.info("dataset_measured") == 1);
      for (int round = 0; round < 20; round++) {
        assertEquals(Collections.nCopies(900, "+OK\r\n"), client.pipeline(900, i -> "SET key" + i + " " + VALUE));
        assertEquals(900_000.0, (double) client.info("used_memory_dataset"), 0.03 * LIMIT);
      }
    }
  }

  /** What these replace is sampled, and the estimate may never reach the limit. */
  @ParameterizedTest
  @ValueSource(strings = {"DEL #", "SET # short"})
  void theErrorsOfSamplesDoNotAddUp(String removal) throws IOException {
    try (var served = TestServer.inMemory("maxmemory", 10 * LIMIT + "B"); var client = served.client()) {
      client.pipeline(500, i -> "SET kept" + i + " " + VALUE);
      for (int round = 0; round < 5; round++) {
        client.pipeline(200, i -> "SET key" + i + " " + VALUE.repeat(20));
        client.pipeline(200, i -> removal.replace("#", "key" + i));
        Await.result("the estimate", () -> client.info("used_memory_dataset"),
            bytes -> Math.abs(bytes - 500_000) < 0.4 * LIMIT);
      }
    }
  }

  /** Method: the live data never exceed a third of the limit, while three times the limit is written. */
  @ParameterizedTest
  @CsvSource({"allkeys-lru, SET # @ EX 1", "noeviction, SET # @ EX 1", "allkeys-lru, SET # @;SET # done",
      "noeviction, SET # @;SET # done", "noeviction, HSET # f @;SET # done", "noeviction, HSET # f @ g 1;HDEL # f",
      "volatile-lru, HSET # f @ g 1;HEXPIRE # 1 FIELDS 1 f", "noeviction, RPUSH # @ a;LPOP #"})
  void endedValuesCauseNoEvictionAndNoRefusal(String policy, String commands) throws IOException {
    try (var time = new ManualTime();
        var served = time.serve("maxmemory", 10 * LIMIT + "B", "maxmemory_policy", policy);
        var client = served.client()) {
      client.pipeline(1000, i -> "SET kept" + i + " " + VALUE + " EX 99999");
      for (int i = 0; i < 150; i++) {
        for (String command : commands.replace("#", "job" + i).replace("@", VALUE.repeat(200)).split(";", -1)) {
          String reply = client.call(command);
          assertFalse(reply.startsWith("-"), reply);
        }
        time.pass(Duration.ofMillis(200));
      }
      time.awaitTasks(); // the evictor is one
      assertEquals(0, client.info("evicted_keys"));
    }
  }

  @Test
  void keysThatKeepExpiringDoNotLiftTheLimit() throws IOException {
    try (var served = TestServer.inMemory("maxmemory", LIMIT + "B"); var client = served.client()) {
      int written = 0;
      for (; client.call("SET key" + written + " " + VALUE + " EX 99999").equals("+OK\r\n"); written++) {
        client.call("SET brief v PX 1");
      }
      assertTrue(written > 900 && written < 1100, "written: " + written);
    }
  }

  @Test
  void withoutAPolicyNothingIsEvictedAndDataAreRefused() throws IOException {
    try (var served = TestServer.inMemory("maxmemory", LIMIT + "B"); var client = served.client()) {
      int written = 0;
      while (client.call("SET key" + written + " " + VALUE).equals("+OK\r\n")) written++;
      assertTrue(written > 900 && written < 1000, "written: " + written);
      assertEquals(written, count(client, "key", written));
      assertEquals(0, client.info("evicted_keys"));
      assertEquals(":1\r\n", client.call("DEL key0"));
      assertEquals("+OK\r\n", client.call("CONFIG SET maxmemory 0"));
      assertEquals("+OK\r\n", client.call("SET key0 " + VALUE));
    }
  }

  @Test
  void theElementsOfLargeCollectionsGoWithThem() throws IOException {
    int elements = 100;
    try (var time = new ManualTime();
        var served = time.serve("maxmemory", LIMIT + "B", "maxmemory_policy", "allkeys-random");
        var client = served.client()) {
      for (int i = 0; i < 200; i++) client.call("SADD set" + i + members(elements));
      time.awaitTasks(); // the evictor is one
      int left = count(client, "set", 200);
      assertTrue(left > 30 && left < 110, left + " sets");
      assertEquals(left * (1L + elements), time.store().count(ColumnFamily.REDIS, KeyRange.ALL));
    }
  }

  private static String members(int count) {
    return IntStream.range(0, count).mapToObj(i -> " " + i + VALUE.substring(900)).collect(Collectors.joining());
  }
}
