package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Reader;
import nokv.api.UnavailableException;
import nokv.spi.ForwardingKvStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Goal: a scrape never costs in proportion to a cache. Method: a store whose scans move the clock. */
final class EntryCountTest {
  private final KvStore store = NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").open();
  private final AtomicLong nanos = new AtomicLong();
  private Runnable duringScan = () -> {};
  private final CacheRange range = new CacheRange("a", new ForwardingKvStore(store) {
    @Override
    protected Reader reader(ColumnFamily family) {
      duringScan.run();
      return inner;
    }
  }, Duration.ZERO);

  private void put(String cache, int key) {
    store.put(ColumnFamily.CACHE, CacheKeys.encode(cache, key), new byte[0]);
  }

  private void pass(int seconds) {
    nanos.addAndGet(Duration.ofSeconds(seconds).toNanos());
  }

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void aQuickCountIsExactAndASlowOneTakesAHundredthOfTheTime() {
    var count = new EntryCount(range, Runnable::run, nanos::get);
    put("b", 1);
    assertEquals(0, count.get());
    put("a", 1);
    duringScan = () -> pass(1);
    assertEquals(1, count.get());
    put("a", 2);
    pass(98);
    assertEquals(1, count.get());
    pass(2);
    assertEquals(2, count.get());
    duringScan = () -> {
      throw new UnavailableException("down");
    };
    pass(100);
    assertEquals(Double.NaN, count.get());
  }

  @Test
  void aScrapeDoesNotWaitForAScanThatHangsAndNoneRunsAfterClosing() {
    List<Runnable> tasks = new ArrayList<>();
    var count = new EntryCount(range, tasks::add, nanos::get);
    assertEquals(List.of(Double.NaN, Double.NaN), List.of(count.get(), count.get()));
    count.close();
    duringScan = () -> pass(1);
    tasks.getFirst().run();
    count.get();
    assertEquals(List.of(1, 0L), List.of(tasks.size(), nanos.get()));
  }
}
