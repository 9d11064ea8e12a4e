package nokv.engine.lsm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Map;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.spi.MemoryBudget;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Goal: several stores with one memory budget stay within it, and the busy ones get what the idle ones do not need.
 * Method: opens stores until the budget is spent, loads one beside idle ones, and closes them.
 */
@Timeout(60)
@Tag("extended")
class SharedMemoryTest {
  private static final long BUDGET = 32 << 20;
  private static final int VALUE_BYTES = 1000;

  private final MemoryBudget memory = new MemoryBudget(BUDGET);

  private KvStore open(int number, MetricRegistry metrics) {
    return NoKV.options().vfs("mem").valueStore("inline").directory(Path.of("shared" + number)).memory(memory)
        .metrics(metrics).open();
  }

  private static byte[] key(int number) {
    return ("key" + number).getBytes(UTF_8);
  }

  private static void write(KvStore store, int bytes) {
    for (int i = 0; i < bytes / VALUE_BYTES; i += 100) {
      var batch = new WriteBatch();
      for (int j = i; j < i + 100; j++) batch.put(key(j), new byte[VALUE_BYTES]);
      store.write(batch);
    }
  }

  private static long gauge(MetricRegistry metrics, String name) {
    return ((Number) metrics.getGauges().get(name).getValue()).longValue();
  }

  @Test
  void manyIdleStoresFitInASmallBudgetAndClosingThemReturnsAllOfIt() {
    var stores = new ArrayDeque<KvStore>();
    try {
      while (stores.size() < 200) stores.push(open(stores.size(), new MetricRegistry()));
      assertTrue(memory.claimedBytes() <= BUDGET, memory.claims().toString());
      for (KvStore store : stores) {
        store.put(key(1), key(2));
        assertArrayEquals(key(2), store.get(key(1)));
      }
      assertTrue(memory.claimedBytes() <= BUDGET, memory.claims().toString());
      stores.pop().close();
      stores.push(open(1000, new MetricRegistry()));
      assertNull(stores.getFirst().get(key(1)));
    } finally {
      stores.forEach(KvStore::close);
    }
    assertEquals(Map.of(), memory.claims());
  }

  /** Each store gets less than the memtable that it may have alone, but all together get more than the budget. */
  @Test
  void storesThatFillEvenlyFlushBeforeTheyExceedTheBudget() {
    var stores = new ArrayDeque<KvStore>();
    var metrics = new MetricRegistry();
    try {
      while (stores.size() < 24) stores.push(open(stores.size(), stores.isEmpty() ? metrics : new MetricRegistry()));
      for (int round = 0; round < 15; round++) for (KvStore store : stores) write(store, 100 * VALUE_BYTES);
      Await.until("a store has flushed", () -> metrics.counter("flush.count").getCount() > 0);
    } finally {
      stores.forEach(KvStore::close);
    }
  }

  @Test
  void aBusyStoreGetsTheMemtablesAndTheCacheThatIdleOnesDoNotUse() throws Exception {
    var idleMetrics = new MetricRegistry();
    var busyMetrics = new MetricRegistry();
    try (KvStore idle = open(0, idleMetrics);
        KvStore second = open(1, new MetricRegistry());
        KvStore busy = open(2, busyMetrics)) {
      second.put(key(1), key(1));
      // More than an equal share of a memtable, less than it may have while it is the only one that writes.
      write(idle, 3 << 20);
      assertEquals(0, idleMetrics.counter("flush.count").getCount());
      write(busy, 40 << 20);
      Await.until("the idle store has flushed", () -> idleMetrics.counter("flush.count").getCount() > 0);
      long flushed = busyMetrics.counter("flush.bytes").getCount();
      long flushes = busyMetrics.counter("flush.count").getCount();
      assertTrue(flushed / flushes > BUDGET / 8 / 3, flushes + " flushes of " + flushed + " bytes");

      // A compaction that ends after the reads evicts the blocks of its inputs.
      Await.until("the busy store has more than an equal share of the cache", () -> {
        for (int i = 0; i < 20_000; i++) busy.get(key(i));
        return gauge(busyMetrics, "cache.bytes") > BUDGET / 4 / 3;
      });
      assertArrayEquals(new byte[VALUE_BYTES], idle.get(key(1)));
      assertArrayEquals(key(1), second.get(key(1)));
    }
  }
}
