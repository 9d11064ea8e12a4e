package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import nokv.api.ColumnFamily;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class RandomKeyTest {
  private static final int KEYS = 2000;

  private static String name(String shape, int i) {
    return switch (shape) {
      case "prefix" -> "user:session:%012d".formatted(i);
      case "number" -> Long.toString((long) i * i * i);
      case "uuid" -> new UUID(i * 0x9e3779b97f4a7c15L, i).toString();
      default -> i < 3 ? "!Az".substring(i, i + 1) : "k".repeat(1 + i % 40) + i;
    };
  }

  /** Method: a chi-squared test, whose limit is ten standard deviations. Most keys are deleted after the first call. */
  @ParameterizedTest
  @ValueSource(strings = {"prefix", "number", "uuid", "outliers"})
  void everyKeyIsEquallyLikely(String shape) throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      client.pipeline(3 * KEYS, i -> "SET " + name(shape, i) + " 1");
      client.call("RANDOMKEY");
      client.pipeline(2 * KEYS, i -> "DEL " + name(shape, KEYS + i));
      var replies = new ArrayList<String>();
      // A pipeline is answered as a whole, and a busy machine needs longer for all than a client waits.
      while (replies.size() < 3 * KEYS) replies.addAll(client.pipeline(200, _ -> "RANDOMKEY"));
      Map<String, Long> drawn = replies.stream()
          .collect(Collectors.groupingBy(reply -> reply.split("\r\n")[1], Collectors.counting()));
      long[] times = IntStream.range(0, KEYS).mapToLong(i -> drawn.getOrDefault(name(shape, i), 0L)).toArray();
      assertEquals(3 * KEYS, LongStream.of(times).sum(), "only existing keys");
      double chiSquared = LongStream.of(times).mapToDouble(each -> (each - 3) * (each - 3) / 3.0).sum();
      assertEquals(KEYS, chiSquared, 10 * Math.sqrt(2 * KEYS));
    }
  }

  @Test
  void aTransactionDrawsFromItsOwnKeys() throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      client.call("DEBUG POPULATE " + KEYS);
      client.call("RANDOMKEY");
      for (String command : List.of("MULTI", "FLUSHDB", "RANDOMKEY", "SET only 1", "RANDOMKEY")) client.call(command);
      assertEquals("*4\r\n+OK\r\n$-1\r\n+OK\r\n$4\r\nonly\r\n", client.call("EXEC"));
    }
  }

  /** In a cluster, a scan at a new timestamp would wait for the writes that have begun since the last one. */
  @Test
  void allItsScansUseOneSnapshot() throws IOException {
    var scansOfThePresent = new AtomicInteger();
    var store = new InterceptedStore(NoKV.options().vfs("mem").set("engine.sync", "none").open(),
        (target, method, family, key) -> {
          if (method.equals("scan") && ColumnFamily.REDIS.equals(family)) scansOfThePresent.incrementAndGet();
        });
    try (var server = TestServer.on(store); var client = server.client()) {
      client.pipeline(100, i -> "SET key" + i + " 1");
      int before = scansOfThePresent.get();
      assertTrue(client.call("RANDOMKEY").contains("key"));
      assertEquals(before, scansOfThePresent.get());
    }
  }
}
