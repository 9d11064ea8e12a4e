package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.cache.Cache;

/** Goal: a cache stays within its size, and loses only its oldest entries. */
final class SizeLimitTest {
  private static final int MAX = 64 << 10;

  private final KvStore store = NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").open();

  private NoKVCacheManager manager(Executor executor) {
    return new NoKVCacheManager(store, new CacheSettings(Duration.ZERO, Map.of(), true, "", MAX, Map.of("free", 0L)),
        new MetricRegistry(), executor);
  }

  private long bytes(String cache) {
    try (Snapshot snapshot = store.snapshot()) {
      return snapshot.stream(ColumnFamily.CACHE, KeyRange.prefix(CacheKeys.prefix(cache)))
          .mapToLong(entry -> (long) entry.key().length + entry.value().length).sum();
    }
  }

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void theNewestEntriesStayWithinTheLimitOverRestarts() {
    var random = new Random(1);
    NoKVCacheManager manager = manager(Runnable::run);
    manager.getCache("free").put(0, new byte[2 * MAX]);
    for (int key = 0; key < 600; key++) {
      if (key > 300 && random.nextInt(20) == 0) manager = manager(Runnable::run);
      Cache cache = manager.getCache("a");
      if (random.nextBoolean()) cache.put(key, new byte[random.nextInt(2000)]);
      else cache.putIfAbsent(key, new byte[random.nextInt(2000)]);
      long bytes = bytes("a");
      assertTrue(bytes <= MAX && (key < 100 || bytes > MAX * 2 / 3), bytes + " bytes after key " + key);
      assertNotNull(cache.get(Math.max(0, key - 20)), "key " + key);
    }
    assertNull(manager.getCache("a").get(0));
    assertNotNull(manager.getCache("free").get(0));
  }

  @Test
  void overwritingEvictsNothing() {
    Cache cache = manager(Runnable::run).getCache("a");
    for (int key = 0; key < 50; key++) cache.put(key, new byte[1000]);
    for (int round = 0; round < 200; round++) cache.put(49, new byte[1000]);
    assertEquals(50, store.count(ColumnFamily.CACHE, KeyRange.ALL));
  }

  @Test
  void aLargeValueMakesRoomAndOneAboveTheLimitRemovesTheOldValue() {
    Cache cache = manager(Runnable::run).getCache("a");
    for (int key = 0; key < 50; key++) cache.put(key, new byte[1000]);
    for (int size : new int[] {MAX / 2, MAX - 100}) {
      cache.put(size, new byte[size]);
      assertNotNull(cache.get(size));
      assertTrue(bytes("a") <= MAX);
    }
    cache.put(MAX - 100, new byte[MAX]);
    assertNull(cache.get(MAX - 100));
  }

  @Test
  void concurrentWritersDoNotExceedTheLimit() throws Exception {
    NoKVCacheManager manager = manager(Thread::startVirtualThread);
    try (var threads = Executors.newFixedThreadPool(4)) {
      var writers = IntStream.range(0, 4).mapToObj(writer -> threads.submit(() -> {
        for (int key = 0; key < 200; key++) {
          manager.getCache("a").put(writer + " " + key, new byte[1000]);
          long bytes = bytes("a");
          assertTrue(bytes <= MAX, bytes + " bytes");
        }
      })).toList();
      for (var writer : writers) writer.get();
    }
    manager.destroy();
  }
}
