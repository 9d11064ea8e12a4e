package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.cache.Cache;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Goal: no event loop waits for the store, and no replaced value returns. Method: a store that hangs or fails. */
final class PendingWritesTest {
  private static final CacheSettings SETTINGS = new CacheSettings(Duration.ZERO, Map.of(), true, "");

  private final KvStore store = NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").open();
  private final Scheduler loop = Schedulers.newSingle("loop");
  private volatile Consumer<String> beforeCall = method -> {};
  private final KvStore faulty = new ForwardingKvStore(store) {
    private KvStore call(String method) {
      beforeCall.accept(method);
      return inner;
    }

    @Override
    public byte[] get(ColumnFamily family, byte[] key) {
      return call("get").get(family, key);
    }

    @Override
    protected Reader reader(ColumnFamily family) {
      return call("read");
    }

    @Override
    public long now() {
      return call("now").now();
    }

    @Override
    public long write(WriteBatch batch) {
      return call("write").write(batch);
    }

    @Override
    public CompletionStage<Long> writeAsync(WriteBatch batch) {
      return call("writeAsync").writeAsync(batch);
    }

    @Override
    public Transaction begin(TransactionOptions options) {
      return call("begin").begin(options);
    }
  };
  /** What another process sees, or this one after a crash. */
  private final Cache stored = new NoKVCacheManager(store, SETTINGS, new MetricRegistry(), Runnable::run).getCache("a");

  private NoKVCacheManager manager(Executor executor, boolean embedded) {
    return new NoKVCacheManager(faulty, SETTINGS, new MetricRegistry(), executor, null, embedded);
  }

  private void onLoop(Runnable work) {
    Mono.fromRunnable(work).subscribeOn(loop).block();
  }

  @AfterEach
  void close() {
    loop.dispose();
    store.close();
  }

  @Test
  void eventLoopsAndCallbacksDoNotWaitForWritesButSeeThem() {
    var disk = new CompletableFuture<>();
    beforeCall = method -> {
      if (!method.equals("get")) disk.join();
    };
    NoKVCacheManager manager = manager(Thread::startVirtualThread, true);
    Cache cache = manager.getCache("a");
    stored.put(0, "old");
    onLoop(() -> {
      cache.put(1, "one");
      assertEquals("one", cache.get(1, String.class));
      assertTrue(cache.evictIfPresent(1));
      assertNull(cache.get(1));
      cache.invalidate();
      assertNull(cache.get(0));
      assertEquals("two", cache.get(2, () -> "two"));
    });
    CompletableFuture.completedFuture("three").thenAccept(value -> cache.put(3, value)).join();
    Mono.just("four").doOnSuccess(value -> cache.put(4, value)).block();
    assertEquals("five", cache.retrieve(5, () -> CompletableFuture.completedFuture("five")).join());
    assertEquals("old", stored.get(0, String.class));
    disk.complete(null);
    manager.destroy();
    for (int key = 0; key <= 5; key++) assertEquals(key >= 2, stored.get(key) != null, "key " + key);
  }

  @Test
  void otherThreadsWaitForTheStoreEvenIfTheExecutorIsBusy() {
    Cache cache = manager(task -> {}, true).getCache("a");
    onLoop(() -> cache.put(1, "queued"));
    cache.put(2, "two");
    assertEquals(List.of("queued", "two"), List.of(stored.get(1, String.class), stored.get(2, String.class)));
    onLoop(() -> cache.put(1, "overtaken"));
    cache.evict(1);
    assertNull(stored.get(1));
  }

  @Test
  void anEventLoopDoesNotReadAClusterButOtherThreadsKeepTheirMethods() {
    beforeCall = method -> assertFalse(Schedulers.isInNonBlockingThread(), method);
    Cache cache = manager(Thread::startVirtualThread, false).getCache("a");
    assertNull(cache.retrieve(1));
    assertEquals(Thread.currentThread().threadId(),
        cache.retrieve(1, () -> CompletableFuture.completedFuture(Thread.currentThread().threadId())).join());
    assertNotNull(Mono.fromFuture(() -> cache.retrieve(1)).subscribeOn(loop).block());
    assertEquals("two", Mono.fromFuture(() -> cache.retrieve(2, () -> CompletableFuture.completedFuture("two")))
        .subscribeOn(loop).block());
    onLoop(() -> cache.evictIfPresent(1));
    assertNull(cache.get(1));
  }

  @Test
  void aFailedWriteHidesTheOldValueUntilTheStoreHasDeletedIt() {
    List<Consumer<Cache>> changes = List.of(c -> c.put(1, "new"), c -> c.evict(1), c -> c.evictIfPresent(1),
        Cache::clear, Cache::invalidate);
    for (Consumer<Cache> change : changes) {
      for (boolean waits : List.of(true, false)) {
        stored.put(1, "old");
        var tasks = new CopyOnWriteArrayList<Runnable>();
        NoKVCacheManager manager = manager(tasks::add, true);
        Cache cache = manager.getCache("a");
        beforeCall = method -> {
          if (!method.equals("get")) throw new UnavailableException("down");
        };
        if (waits) {
          assertThrows(UnavailableException.class, () -> change.accept(cache));
        } else {
          onLoop(() -> change.accept(cache));
          tasks.getFirst().run();
        }
        assertNull(cache.get(1));
        beforeCall = method -> {};
        manager.destroy();
        assertNull(stored.get(1));
      }
    }
  }

  @Test
  void aFailedEvictionIsRepeatedWithoutAnotherCall() {
    stored.put(1, "old");
    beforeCall = method -> {
      beforeCall = next -> {};
      throw new UnavailableException("down");
    };
    assertThrows(UnavailableException.class, () -> manager(Thread::startVirtualThread, true).getCache("a").evict(1));
    Await.until("the entry is deleted", () -> stored.get(1) == null);
  }

  @Test
  void aFullQueueTurnsPutsIntoDeletionsAndThenIntoAClearing() {
    stored.put("replaced", "old");
    stored.put("other", "old");
    NoKVCacheManager manager = manager(task -> {}, true);
    Cache cache = manager.getCache("a");
    onLoop(() -> {
      cache.put("large", new byte[(int) PendingWrites.MAX_BYTES]);
      cache.put("replaced", "new");
    });
    assertNull(cache.get("replaced"));
    assertNotNull(cache.get("other"));
    onLoop(() -> {
      for (int key = 0; key < PendingWrites.MAX_BYTES / 1000; key++) cache.evict("k".repeat(1000));
    });
    assertNull(cache.get("other"));
    manager.destroy();
    assertFalse(stored.invalidate());
  }

  /** Runs an action while it is serialized, which is the last step before its write is queued. */
  private static final class Hook implements Serializable {
    private final transient Runnable action;

    Hook(Runnable action) {
      this.action = action;
    }

    private void writeObject(ObjectOutputStream out) {
      action.run();
    }
  }

  @Test
  void aLoadThatIsOutdatedJustBeforeItsWriteNeverShowsItsValue() {
    Cache cache = manager(task -> {}, true).getCache("a");
    beforeCall = method -> {
      if (method.equals("write")) assertNull(cache.get(1));
    };
    cache.get(1, () -> new Hook(() -> cache.evict(1)));
    beforeCall = method -> {};
    cache.get(2, () -> new Hook(() -> cache.put(2, "new")));
    assertEquals("new", cache.get(2, String.class));
  }

  @Test
  void aLoadThatBeginsDuringAnEvictionIsNotSharedAfterIt() {
    Cache cache = manager(task -> {}, true).getCache("a");
    beforeCall = method -> {
      if (method.equals("begin")) assertFalse(cache.retrieve(1, CompletableFuture::new).isDone());
    };
    cache.evictIfPresent(1);
    assertEquals("new", cache.retrieve(1, () -> CompletableFuture.completedFuture("new")).getNow(null));
  }

  @Test
  void aClearingReplacesTheWritesThatAreQueued() {
    stored.put("old", "old");
    Cache cache = manager(task -> {}, true).getCache("a");
    onLoop(() -> {
      for (int key = 0; key < 100; key++) {
        if (key % 10 == 0) cache.clear();
        cache.put(key, "queued");
      }
    });
    var writes = new AtomicInteger();
    beforeCall = method -> {
      if (method.equals("write")) writes.incrementAndGet();
    };
    cache.put("last", "awaited");
    assertEquals(2, writes.get());
    assertEquals(11, store.count(ColumnFamily.CACHE, KeyRange.ALL));
  }

  @Test
  void failedWritesDoNotPileUpWhileTheStoreIsDown() {
    stored.put("other", "old");
    NoKVCacheManager manager = manager(task -> {}, true);
    Cache cache = manager.getCache("a");
    beforeCall = method -> {
      if (!method.equals("get")) throw new UnavailableException("down");
    };
    onLoop(() -> {
      for (int key = 1; key < PendingWrites.MAX_FAILED_KEYS; key++) cache.evict(key);
    });
    assertThrows(UnavailableException.class, () -> cache.evict("last"));
    assertNotNull(cache.get("other"));
    assertThrows(UnavailableException.class, () -> cache.evict("one more"));
    assertNull(cache.get("other"));
    beforeCall = method -> {};
    manager.destroy();
    assertFalse(stored.invalidate());
  }

  @Test
  void namesFailWithTheStoreExceptWhileTheApplicationStarts() {
    beforeCall = method -> {
      throw new UnavailableException("down");
    };
    NoKVCacheManager manager = manager(Runnable::run, false);
    manager.afterPropertiesSet();
    assertEquals(List.of(), manager.getCacheNames());
    manager.afterSingletonsInstantiated();
    assertThrows(UnavailableException.class, manager::getCacheNames);
  }
}
