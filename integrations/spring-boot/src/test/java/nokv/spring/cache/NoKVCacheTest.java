package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.io.Serializable;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import javax.tools.ToolProvider;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.LabelledMetrics;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.cache.Cache;
import org.springframework.cache.Cache.ValueRetrievalException;
import org.springframework.cache.Cache.ValueWrapper;

/** Goal: a cache keeps the contract of Spring's interface, and never returns a wrong value. */
final class NoKVCacheTest {
  private final KvStore store = NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").open();
  private final MetricRegistry metrics = new MetricRegistry();
  private final NoKVCacheManager manager = manager(Duration.ZERO, true);
  private final Cache cache = manager.getCache("a");

  private record Line(String article, int amount, Optional<String> note) {}

  private record Order(Instant time, List<Line> lines, Set<Line> gifts, Address address) {}

  private record Address(String city) implements Serializable {}

  private NoKVCacheManager manager(Duration timeToLive, boolean nullValues) {
    var settings = new CacheSettings(timeToLive, Map.of(), nullValues, "", 0, Map.of(), List.of("*"));
    return new NoKVCacheManager(store, settings, metrics, Thread::startVirtualThread);
  }

  @AfterEach
  void close() {
    store.close();
  }

  private Object count(String name) {
    return ((LabelledMetrics) metrics.getMetrics().get("spring_cache." + name)).getValue().get("cache=\"a\"");
  }

  private static Object content(Object wrapper) {
    return wrapper == null ? "absent" : ((ValueWrapper) wrapper).get();
  }

  @Test
  void valuesExpireAfterTheirTimeToLive() {
    Cache lasting = manager(Duration.ofDays(1), true).getCache("a");
    long before = store.now();
    lasting.put(1, "put");
    lasting.putIfAbsent(2, "put if absent");
    lasting.get(3, () -> "loaded");
    long after = store.now();
    for (int key = 1; key <= 3; key++) {
      long written = store.getEntry(ColumnFamily.CACHE, CacheKeys.encode("a", key)).expiryMillis() - 86_400_000;
      assertTrue(before <= written && written <= after);
    }
    manager(Duration.ofMillis(1), true).getCache("a").put(1, "brief");
    Await.until("the value expires", () -> cache.get(1) == null);
  }

  @Test
  void nullRemovesTheOldValueIfItIsNotCached() {
    Cache withoutNull = manager(Duration.ZERO, false).getCache("a");
    withoutNull.put(1, "old");
    withoutNull.put(1, null);
    assertNull(withoutNull.get(1));
    assertNull(withoutNull.get(1, () -> null));
    assertNull(withoutNull.putIfAbsent(1, null));
    assertNull(cache.get(1));
    cache.put(1, null);
    assertNull(withoutNull.get(1));
  }

  @Test
  void recordsAreValuesWithoutBeingSerializable() {
    var line = new Line("tea", 2, Optional.of("green"));
    var order = new Order(Instant.EPOCH, List.of(line, new Line(null, 0, Optional.empty())), Set.of(line),
        new Address("Łódź"));
    var orders = new HashMap<>(Map.of(line, order));
    cache.put(1, orders);
    assertEquals(orders, cache.get(1, Map.class));
    assertThrows(IllegalStateException.class, () -> cache.get(1, String.class));
    var refusal = assertThrows(IllegalArgumentException.class, () -> cache.put(1, List.of(new Object())));
    assertNull(cache.get(1));
    assertTrue(refusal.getMessage().contains("java.lang.Object; use a record or a Serializable class"));
  }

  @Test
  void aValueHasTheDocumentedBytesAndOthersAreAbsent() {
    byte[] key = CacheKeys.encode("a", 1);
    cache.put(1, "tea");
    byte[] value = store.get(ColumnFamily.CACHE, key);
    assertEquals("010000" + "aced0005" + "740003746561", HexFormat.of().formatHex(value));
    for (int length = 0; length < value.length; length++) {
      store.put(ColumnFamily.CACHE, key, Arrays.copyOf(value, length));
      assertNull(cache.get(1));
    }
    value[0] = 3;
    store.put(ColumnFamily.CACHE, key, value);
    assertNull(cache.putIfAbsent(1, "new"));
    assertEquals("new", cache.get(1, String.class));
  }

  /** Compiles two releases of an application; the second reads what the first has cached. */
  @Test
  void valuesOfAChangedClassAreAbsentAndTheOthersStay(@TempDir Path work) throws Exception {
    String serializable = " implements java.io.Serializable { static final long serialVersionUID = 1; ";
    try (URLClassLoader first = compile(work.resolve("1"), """
        record Same(int a) { Same() { this(7); } }
        record Added(int a) { Added() { this(7); } }
        record Swapped(int a, int b) { Swapped() { this(7, 8); } }
        record Generic(java.util.List<String> a) { Generic() { this(java.util.List.of("a")); } }
        record Stricter(int a) { Stricter() { this(7); } }
        record Removed() {}
        class Plain { Inner a = new Inner(); }
        class Inner { int a; }
        class Bean""" + serializable + "int a; } class Child" + serializable + "} class Numbers" + serializable
        + "java.util.List<Integer> a; } class Moved" + serializable + "int a; int b; }");
        URLClassLoader second = compile(work.resolve("2"),
            """
                record Same(int a) { int twice() { return 2 * a; } }
                record Added(int a, String b) {}
                record Swapped(int b, int a) {}
                record Generic(java.util.List<Long> a) {}
                record Stricter(int a) { Stricter { if (a > 1) throw new IllegalArgumentException(); } }
                class Plain { Inner a; }
                class Inner { int a; int b; }
                class Bean""" + serializable + "int a; String b; } class Child extends Bean" + serializable
                + "} class Numbers"
                + serializable + "java.util.List<Long> a; } class Moved" + serializable + "int b; int a; }")) {
      List<String> changed = List.of("Added", "Swapped", "Generic", "Stricter", "Removed", "Plain", "Bean",
          "Child", "Numbers");
      Cache before = cacheWithClassesOf(first);
      for (String name : changed) {
        before.put(name, create(first, name));
        assertNotNull(before.get(name), name);
      }
      before.put("Same", create(first, "Same"));
      before.put("Moved", create(first, "Moved"));
      Cache after = cacheWithClassesOf(second);
      assertEquals("Same[a=7]", after.get("Same", second.loadClass("Same")).toString());
      assertNotNull(after.get("Moved"));
      for (String name : changed) assertNull(after.get(name), name);
      assertEquals((long) changed.size(), count("unreadable"));
      assertEquals("again", after.get("Added", () -> "again"));
    }
  }

  private static URLClassLoader compile(Path directory, String source) throws IOException {
    Path file = Files.writeString(Files.createDirectory(directory).resolve("Values.java"), source);
    assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", "-cp",
        directory.toString(), file.toString()));
    return new URLClassLoader(new URL[] {directory.toUri().toURL()}, NoKVCacheTest.class.getClassLoader());
  }

  private static Object create(ClassLoader classes, String name) throws ReflectiveOperationException {
    var constructor = classes.loadClass(name).getDeclaredConstructor();
    constructor.setAccessible(true);
    return constructor.newInstance();
  }

  private Cache cacheWithClassesOf(ClassLoader classes) {
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    Thread.currentThread().setContextClassLoader(classes);
    try {
      return manager(Duration.ZERO, true).getCache("a");
    } finally {
      Thread.currentThread().setContextClassLoader(before);
    }
  }

  @Test
  void callersThatMissTogetherShareOneLoadAndOtherKeysDoNotWait() throws Exception {
    var loads = new AtomicInteger();
    var value = new CompletableFuture<String>();
    var results = new ArrayList<Future<String>>();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int caller = 0; caller < 4; caller++) {
        results.add(cache.retrieve(1, () -> value.thenApply(text -> text + loads.incrementAndGet())));
        results.add(threads.submit(() -> cache.get(1, () -> value.get() + loads.incrementAndGet())));
      }
      Await.until("all have missed", () -> count("misses").equals(8L));
      assertEquals("other", cache.get(2, () -> "other"));
      value.complete("load ");
      for (Future<String> result : results) assertEquals("load 1", result.get());
    }
  }

  @Test
  void callersThatWaitForAnInterruptedLoadRunTheirOwnLoaderOnce() throws Exception {
    var loads = new AtomicInteger();
    var entered = new CompletableFuture<>();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      Future<Object> first = threads.submit(() -> cache.get(1, () -> {
        entered.complete(null);
        return new CompletableFuture<>().get();
      }));
      entered.join();
      var others = new ArrayList<Future<Integer>>();
      for (int caller = 0; caller < 3; caller++) others.add(threads.submit(() -> cache.get(1, loads::incrementAndGet)));
      Await.until("all have missed", () -> count("misses").equals(4L));
      first.cancel(true);
      for (Future<Integer> other : others) assertEquals(1, other.get());
    }
  }

  @Test
  void exactlyOneOfManyPutsIfAbsentWins() throws Exception {
    var results = new ArrayList<Future<ValueWrapper>>();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int caller = 0; caller < 8; caller++) {
        int value = caller;
        results.add(threads.submit(() -> cache.putIfAbsent(1, value)));
      }
    }
    Integer winner = cache.get(1, Integer.class);
    for (int caller = 0; caller < 8; caller++) {
      assertEquals(caller == winner ? "absent" : winner, content(results.get(caller).get()));
    }
  }

  @Test
  void aLoadDoesNotUndoAChangeThatHappensWhileItRuns() {
    List<Consumer<Cache>> changes = List.of(c -> c.evict(1), c -> c.evictIfPresent(1), Cache::clear,
        c -> c.put(1, "new"));
    for (Consumer<Cache> change : changes) {
      assertEquals("old", cache.get(1, () -> {
        change.accept(cache);
        return "old";
      }));
      assertFalse("old".equals(cache.get(1, String.class)));
    }
  }

  @Test
  void aFailedLoadIsReportedAndNotCached() {
    var failure = new IOException();
    assertSame(failure, assertThrows(ValueRetrievalException.class, () -> cache.get(1, () -> {
      throw failure;
    })).getCause());
    assertSame(failure, assertThrows(CompletionException.class,
        () -> cache.retrieve(1, () -> CompletableFuture.failedFuture(failure)).join()).getCause());
    assertEquals(IllegalStateException.class, assertThrows(ValueRetrievalException.class,
        () -> cache.get(1, () -> cache.get(1, () -> "itself"))).getCause().getClass());
    assertEquals("at last", cache.get(1, () -> "at last"));
  }
}
