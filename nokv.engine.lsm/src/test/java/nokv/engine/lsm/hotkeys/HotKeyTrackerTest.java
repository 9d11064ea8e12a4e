package nokv.engine.lsm.hotkeys;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.Timestamp;
import nokv.engine.lsm.SingleThreadedNode;
import nokv.runtime.text.Keys;
import nokv.spi.EngineBatch;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

final class HotKeyTrackerTest {
  private static final long SEED = 7;
  private static final long SECOND = 1_000_000_000L;
  private static final int FAMILY = ColumnFamily.DEFAULT.id();

  private static byte[] key(long number) {
    return ("key" + number).getBytes(StandardCharsets.UTF_8);
  }

  /** Half of the accesses go to eight keys, the others to a million, most of them only once. */
  @Test
  void hotKeysAreFoundAmongAMillionOthers() {
    var keys = new HotKeySketch(10 * SECOND);
    var random = new SplittableRandom(SEED);
    int accesses = 200_000;
    long nanos = 0;
    for (int i = 0; i < accesses; i++, nanos += 10 * SECOND / accesses) {
      keys.recordAccess(FAMILY, key(random.nextBoolean() ? random.nextInt(8) : 8 + random.nextInt(1_000_000)), nanos);
    }
    List<HotKeySketch.HotKey> hottest = keys.hottest(8, nanos - 1);
    double each = accesses / 16.0;
    for (HotKeySketch.HotKey hot : hottest) {
      assertTrue(Integer.parseInt(Keys.format(hot.key().key()).substring(3)) < 8, "not one of the hot keys: "
          + hot.key() + ", seed " + SEED);
      assertEquals(each, hot.count(), 0.2 * each, hot.key() + ", seed " + SEED);
    }
    assertEquals(8, hottest.size());
  }

  @Test
  void unusedKeysCoolDown() {
    var keys = new HotKeySketch(10 * SECOND);
    for (int i = 0; i < 1000; i++) keys.recordAccess(FAMILY, key(1), i * SECOND / 100);
    assertEquals(1000, keys.estimate(FAMILY, key(1), 10 * SECOND), 1);
    assertEquals(500, keys.estimate(FAMILY, key(1), 15 * SECOND), 1);
    assertEquals(0, keys.estimate(FAMILY, key(1), 20 * SECOND));
    assertEquals(List.of(), keys.hottest(10, 20 * SECOND));
  }

  @Test
  void writesAboveTheKeyLimitFailAsBusyForThatKeyOnly() {
    try (var node = new SingleThreadedNode(MemVfs.strict(SEED), SEED, Map.of("key_write_limit", 100))) {
      long version = 0;
      for (int i = 0; i < 100; i++) node.write(put(++version, key(1)));
      var refused = put(++version, key(1));
      assertThrows(BusyException.class, () -> node.write(refused));
      assertThrows(BusyException.class, () -> node.engine.write(refused));
      node.write(put(++version, key(2)));
      assertEquals(2L, ((Map<?, ?>) node.engine.stats().get("hot_keys")).get("refused_writes"));
      node.advance(Duration.ofSeconds(2));
      node.write(put(++version, key(1)));
    }
  }

  @Test
  void statisticsListTheHottestKeys() {
    try (var node = new SingleThreadedNode(MemVfs.strict(SEED), SEED, Map.of())) {
      for (int i = 1; i <= 20_000; i++) {
        node.write(put(i, key(i % 2 == 0 ? 0 : i)));
        node.engine.get(FAMILY, key(i % 2 == 0 ? 1 : i), Timestamp.MAX);
      }
      var figures = (Map<?, ?>) node.engine.stats().get("hot_keys");
      assertEquals("key0", ((Map<?, ?>) ((List<?>) figures.get("writes")).getFirst()).get("key"));
      assertEquals("key1", ((Map<?, ?>) ((List<?>) figures.get("reads")).getFirst()).get("key"));
      assertTrue((long) node.environment.metrics().getGauges().get("hot_keys.hottest_write_per_second").getValue() > 0);
    }
  }

  private static EngineBatch put(long version, byte[] key) {
    return new EngineBatch().put(FAMILY, key, version, 0, 0, new byte[10]);
  }
}
