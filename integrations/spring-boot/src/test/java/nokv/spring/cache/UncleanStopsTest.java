package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.cache.Cache;

/**
 * Goal: no entry outlives an eviction that a process has lost. Method: managers whose background tasks never run share
 * a store; one that is not destroyed has crashed.
 */
final class UncleanStopsTest {
  private static final CacheSettings SETTINGS = new CacheSettings(Duration.ZERO, Map.of(), true, "");
  private static final byte[] OWN_KEY = {1};

  private final KvStore store = NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").open();
  private volatile boolean down;
  private final KvStore faulty = new ForwardingKvStore(store) {
    @Override
    public long write(WriteBatch batch) {
      if (down) throw new UnavailableException("down");
      return inner.write(batch);
    }
  };
  private final Cache stored = new NoKVCacheManager(store, SETTINGS, new MetricRegistry(), Runnable::run).getCache("a");
  private final Queue<Runnable> rounds = new ArrayDeque<>();

  @AfterEach
  void close() {
    store.close();
  }

  private NoKVCacheManager start() {
    var manager = new NoKVCacheManager(faulty, SETTINGS, new MetricRegistry(), _ -> {}, null, true);
    manager.afterPropertiesSet();
    return manager;
  }

  private static void queueEviction(NoKVCacheManager manager) {
    Cache cache = manager.getCache("a");
    CompletableFuture.completedFuture(1).thenAccept(cache::evict).join();
  }

  private long markers() {
    return store.count(ColumnFamily.CACHE, UncleanStops.MARKERS);
  }

  @Test
  void aCrashClearsTheCachesOnceAndNothingElse() {
    store.put(OWN_KEY, OWN_KEY);
    NoKVCacheManager crashed = start();
    stored.put(1, "old");
    queueEviction(crashed);
    assertEquals("old", stored.get(1, String.class));

    NoKVCacheManager next = start();
    assertNull(next.getCache("a").get(1));
    assertEquals(1, store.get(OWN_KEY).length);
    next.getCache("a").put(1, "new");
    next.destroy();
    assertEquals("new", start().getCache("a").get(1, String.class));
  }

  @Test
  void aStopThatCannotWriteAnEvictionIsUnclean() {
    NoKVCacheManager first = start();
    stored.put(1, "old");
    queueEviction(first);
    down = true;
    first.destroy();
    down = false;
    assertNull(start().getCache("a").get(1));
  }

  @Test
  void aStoreThatCannotBeClearedAtTheStartServesNoEntryUntilItIs() {
    start();
    stored.put(1, "old");
    down = true;
    Cache cache = start().getCache("a");
    assertThrows(UnavailableException.class, () -> cache.get(1));
    assertThrows(UnavailableException.class, () -> cache.putIfAbsent(1, "new"));
    down = false;
    assertNull(cache.get(1));
  }

  private UncleanStops startInCluster(LongSupplier clock) {
    var process = new UncleanStops(faulty, false, clock, Runnable::run, rounds::add);
    process.start();
    return process;
  }

  /** Returns a clock at which the markers written so far are just too old, and those written later are not. */
  private LongSupplier afterTheLease() {
    long later = Timestamp.physicalMillis(store.put(OWN_KEY, OWN_KEY)) + 1;
    Await.until("the time has advanced", () -> Timestamp.physicalMillis(store.put(OWN_KEY, OWN_KEY)) >= later);
    return () -> later + UncleanStops.LEASE.toMillis();
  }

  @Test
  void inAClusterTheSurvivorsClearWhenALeaseEnds() {
    startInCluster(() -> 0);
    rounds.clear();
    stored.put(1, "old");
    var now = new LongSupplier[] {() -> 0};
    UncleanStops survivor = startInCluster(() -> now[0].getAsLong());
    assertEquals("old", stored.get(1, String.class));

    now[0] = afterTheLease();
    down = true;
    rounds.remove().run();
    down = false;
    rounds.remove().run();
    assertNull(stored.get(1));
    assertEquals(1, markers());
    survivor.close(true);
    rounds.remove().run();
    assertEquals(0, markers());
    assertEquals(0, rounds.size());
  }

  @Test
  void inAClusterNeitherARunningNorAStoppedProcessCausesAClearing() {
    startInCluster(() -> 0);
    Runnable renewal = rounds.remove();
    startInCluster(() -> 0).close(true);
    stored.put(1, "kept");
    LongSupplier later = afterTheLease();
    renewal.run();
    startInCluster(later);
    assertEquals("kept", stored.get(1, String.class));
  }

  /** The lease of the crashed process ends only when the read has looked at the markers twice. */
  @Test
  void inAClusterARestartWithinTheLeaseReadsNothingUntilTheCachesAreCleared() {
    startInCluster(() -> 0);
    stored.put(1, "old");
    LongSupplier later = afterTheLease();
    var looks = new AtomicInteger();
    var restarted = new UncleanStops(store, false, () -> looks.incrementAndGet() <= 2 ? 0 : later.getAsLong(), _ -> {},
        _ -> {});
    restarted.start();
    restarted.beforeRead();
    assertNull(stored.get(1));
  }

  @Test
  void inAClusterAStartReadsOnceEachOtherProcessHasRenewedOrStopped() {
    startInCluster(() -> 0);
    Runnable renewal = rounds.remove();
    UncleanStops stopping = startInCluster(() -> 0);
    stored.put(1, "kept");
    Queue<Runnable> beforeEachLook = new ArrayDeque<>(List.of(() -> {}, renewal, () -> stopping.close(true)));
    UncleanStops starting = startInCluster(() -> {
      beforeEachLook.remove().run();
      return 0;
    });
    starting.beforeRead();
    assertEquals(0, beforeEachLook.size());
    starting.beforeRead();
    assertEquals("kept", stored.get(1, String.class));
  }
}
