package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.protocol.resp.commands.call.KeyFrequencies;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.runtime.text.Keys;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

/** Goal: OBJECT FREQ ranks hot keys as Redis does. Method: statistics with known rates. */
final class KeyFrequenciesTest {
  private final ManualClock clock = new ManualClock();
  private final AtomicInteger calls = new AtomicInteger();
  private Map<String, Object> hot = Map.of();

  private final KeyFrequencies frequencies = new KeyFrequencies(() -> {
    calls.incrementAndGet();
    return hot;
  }, clock);

  private static byte[] key(String name) {
    return RedisKey.metadata(name.getBytes(StandardCharsets.UTF_8), 3);
  }

  private static Map<String, Object> row(int family, String name, long perSecond) {
    return Map.of("family", family, "key", Keys.format(key(name)), "per_second", perSecond);
  }

  /** The hits of Redis's own table for lfu-log-factor 10, in redis.conf: 100 give 10, 1000 give 18, 100K give 142. */
  @Test
  void theCounterIsThatOfRedisAfterAsManyHits() {
    int redis = ColumnFamily.REDIS.id();
    hot = Map.of("hot_keys",
        Map.of("reads", List.of(row(redis, "a", 1000 / 60), row(redis, "b", 900), row(0, "c", 900)),
            "writes", List.of(row(redis, "b", 100_000 / 60 - 900), row(redis, "d", 1_000_000))));
    assertEquals(18, frequencies.counter(key("a"), 10), 1);
    assertEquals(142, frequencies.counter(key("b"), 10), 4);
    assertEquals(0, frequencies.counter(key("c"), 10));
    assertEquals(255, frequencies.counter(key("d"), 10));
    assertEquals(255, frequencies.counter(key("a"), 0));
  }

  @Test
  void theStatisticsAreReadOnceASecondAtMost() {
    for (int i = 0; i < 100; i++) assertEquals(0, frequencies.counter(key("a"), 10));
    assertEquals(1, calls.get());
    clock.advance(Duration.ofSeconds(1));
    hot = Map.of("hot_keys", Map.of("reads", List.of(row(ColumnFamily.REDIS.id(), "a", 16))));
    assertEquals(18, frequencies.counter(key("a"), 10), 1);
    assertEquals(2, calls.get());
  }
}
