package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.Random;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.LabelledMetrics;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

final class EngineStatsTest {
  private static void fill(SingleThreadedNode node) {
    for (int i = 1; i <= 2000; i++) {
      var batch = new EngineBatch();
      batch.put(0, ("key" + i).getBytes(), i, 0, 0, new byte[i % 2 == 0 ? 100 : 300]);
      node.write(batch);
    }
    node.await(node.engine.flush());
    node.engine.get(0, "key1".getBytes(), Timestamp.MAX);
  }

  @Test
  void registryAndStatisticsAgree() {
    try (var node = new SingleThreadedNode(MemVfs.strict(1), 1, Map.of())) {
      fill(node);
      Map<String, Object> stats = node.engine.stats();
      var gauges = node.environment.metrics().getGauges();
      gauges.forEach((name, gauge) -> {
        if (gauge instanceof LabelledMetrics) return; // the statistics have the sum over the levels
        int dot = name.indexOf('.');
        assertEquals(gauge.getValue(), ((Map<?, ?>) stats.get(name.substring(0, dot))).get(name.substring(dot + 1)),
            name);
      });
      for (String name : new String[] {"cache.misses", "lsm.tables", "lsm.table_bytes", "wal.bytes_held",
          "value_log.bytes"}) {
        assertTrue(gauges.containsKey(name), name);
        assertTrue(((Number) gauges.get(name).getValue()).longValue() > 0, name);
      }
    }
  }

  /** The application may own the registry, and a reporter may read it while the store is closed. */
  @Test
  void closeUnregistersGaugesWhichStillAnswer() {
    var node = new SingleThreadedNode(MemVfs.strict(1), 1, Map.of());
    fill(node);
    var held = Map.copyOf(node.environment.metrics().getGauges());
    assertTrue(held.size() > 20, held.keySet().toString());
    node.close();
    assertEquals(Map.of(), node.environment.metrics().getGauges());
    held.forEach((name, gauge) -> assertNotNull(gauge.getValue(), name));
  }

  @Test
  void sizesOfRangesAddUpOverLevelsAndFamilies() {
    try (var node = new SingleThreadedNode(MemVfs.strict(1), 1, Map.of("table_size", "32KiB"))) {
      var random = new Random(1);
      for (int i = 0; i < 1000; i++) {
        var batch = new EngineBatch();
        for (int family : new int[] {0, 1, 8}) {
          byte[] value = new byte[100];
          random.nextBytes(value);
          batch.put(family, "%03d".formatted(i).getBytes(), i + 1, 0, 0, value);
        }
        node.write(batch);
      }
      node.await(node.engine.flush());
      node.await(node.engine.compact(KeyRange.ALL));
      long all = node.engine.approximateBytes(KeyRange.ALL);
      long sum = 0;
      for (int digit = 0; digit < 10; digit++) {
        long part = node.engine.approximateBytes(KeyRange.prefix(("" + digit).getBytes()));
        assertTrue(part > all / 15 && part < all / 7, part + " of " + all);
        sum += part;
      }
      assertTrue(all > 300_000 && Math.abs(all - sum) < all / 10, sum + " and " + all);
    }
  }

  @Test
  void aRangeWithAHundredthOfTheLargeValuesOfATableHasTheirSize() {
    var oneTable = Map.of("memtable_size", "16MiB", "table_size", "16MiB", "level_size", "64MiB");
    try (var node = new SingleThreadedNode(MemVfs.strict(1), 1, oneTable)) {
      for (int part = 0; part < 100; part++) {
        var batch = new EngineBatch();
        for (int i = 0; i < 100; i++) {
          batch.put(0, ("%02d/%02d".formatted(part, i) + "x".repeat(50)).getBytes(), part + 1, 0, 0, new byte[500]);
        }
        node.write(batch);
        node.runTasks();
      }
      node.await(node.engine.flush());
      for (int part = 0; part < 100; part++) {
        long bytes = node.engine.approximateBytes(KeyRange.prefix("%02d/".formatted(part).getBytes()));
        assertTrue(bytes > 20_000 && bytes < 100_000, "part " + part + ": " + bytes);
      }
    }
  }

  /** The index of a table shows the large values as small as their pointers. */
  @Test
  void sizeOfARangeHasTheLargeValuesThatAreInIt() {
    try (var node = new SingleThreadedNode(MemVfs.strict(1), 1, Map.of())) {
      for (int i = 1; i <= 5000; i++) {
        var batch = new EngineBatch();
        batch.put(0, "log/%05d".formatted(i).getBytes(), i, 0, 0, new byte[50]);
        if (i % 500 == 0) batch.put(0, "image/%05d".formatted(i).getBytes(), i, 0, 0, new byte[1 << 20]);
        node.write(batch);
      }
      node.await(node.engine.flush());
      long logs = node.engine.approximateBytes(KeyRange.prefix("log/".getBytes()));
      long images = node.engine.approximateBytes(KeyRange.prefix("image/".getBytes()));
      assertTrue(logs > 100_000 && logs < 1_000_000, "logs: " + logs);
      assertTrue(images > 10 << 20 && images < 11 << 20, "images: " + images);
      long first = node.engine.approximateBytes(new KeyRange("image/".getBytes(), "image/02501".getBytes()));
      assertTrue(first > 5 << 20 && first < 6 << 20, "first half of the images: " + first);
    }
  }
}
