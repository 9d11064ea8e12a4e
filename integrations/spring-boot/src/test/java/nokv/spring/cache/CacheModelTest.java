package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.api.NoKV;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.Cache.ValueWrapper;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.AnnotationCacheOperationSource;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.cache.interceptor.SimpleKey;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Goal: caches behave like Spring's own. Method: the same random calls of caches and of annotated methods on both, from
 * an ordinary thread and from an event loop. The store is restarted; Spring's caches live on.
 */
final class CacheModelTest {
  private static final ThreadLocal<String> TENANT = new ThreadLocal<>();
  private static final List<String> NAMES = List.of("a", "ab", "", "ж\\😀:1");
  private static final List<Object> KEYS = List.of("b", "", 1, 1L, new SimpleKey("b", 1), Set.of(1, 2), new Id(1),
      new Id(2));

  /** Only {@code equals} identifies it, so its entries do not outlive the process. */
  private static final class Id {
    private final int number;

    Id(int number) {
      this.number = number;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Id id && id.number == number;
    }

    @Override
    public int hashCode() {
      return number;
    }
  }

  static class Methods {
    private static String result(Integer value) {
      if (value != null && value % 11 == 0) throw new IllegalStateException("fails " + value);
      return value == null ? null : TENANT.get() + value;
    }

    @Cacheable(cacheNames = {"a", "ab"}, key = "#p0")
    public Optional<Object> find(Object key, Integer value) {
      return Optional.ofNullable(result(value));
    }

    @Cacheable(cacheNames = "a", key = "#p0", sync = true)
    public Object findOnce(Object key, Integer value) {
      return result(value);
    }

    @Cacheable(cacheNames = {"ab", "a"}, key = "#p0")
    public CompletableFuture<Object> findLater(Object key, Integer value) {
      return CompletableFuture.completedFuture(result(value));
    }

    @Cacheable(cacheNames = "a", key = "#p0")
    public Mono<Object> findMono(Object key, Integer value) {
      return Mono.justOrEmpty(result(value));
    }

    @Cacheable(cacheNames = "flux", key = "#p0")
    public Flux<Object> findFlux(Object key, Integer value) {
      return Flux.just(String.valueOf(result(value)), "last");
    }

    @CachePut(cacheNames = "a", key = "#p0")
    public CompletableFuture<Object> saveLater(Object key, Integer value) {
      return CompletableFuture.completedFuture(result(value));
    }

    @CacheEvict(cacheNames = {"a", "flux"}, key = "#p0")
    public Mono<Object> removeMono(Object key, Integer value) {
      return Mono.justOrEmpty(result(value));
    }

    @CacheEvict(cacheNames = "ab", key = "#p0", beforeInvocation = true)
    public Object removeFirst(Object key, Integer value) {
      return result(value);
    }

    @CacheEvict(cacheNames = "ab", allEntries = true, beforeInvocation = true)
    public Object removeAllFirst(Integer value) {
      return result(value);
    }
  }

  private record Application(CacheManager manager, Methods methods) {
    static Application of(CacheManager manager) {
      var interceptor = new CacheInterceptor();
      interceptor.setCacheOperationSource(new AnnotationCacheOperationSource());
      interceptor.setCacheManager(manager);
      interceptor.afterSingletonsInstantiated();
      var factory = new ProxyFactory(new Methods());
      factory.addAdvice(interceptor);
      return new Application(manager, (Methods) factory.getProxy());
    }

    Object call(int operation, String name, Object key, Integer value, boolean onLoop) {
      Cache cache = manager.getCache(name);
      switch (operation) {
        case 0, 1 -> cache.put(key, value);
        case 2 -> cache.evict(key);
        case 3 -> {
          if (value == null) cache.clear();
        }
        default -> { /* has a result */ }
      }
      return switch (operation) {
        case 4 -> content(cache.putIfAbsent(key, value));
        case 5 -> cache.evictIfPresent(key);
        case 6 -> cache.get(key, () -> value);
        case 7 -> cache.retrieve(key, () -> CompletableFuture.completedFuture(value));
        case 8 ->
          cache.retrieve(key) instanceof CompletableFuture<?> hit ? hit.thenApply(Application::content) : "miss";
        case 9 -> value == null && !onLoop && cache.invalidate();
        case 10 -> methods.find(key, value);
        case 11 -> methods.findOnce(key, value);
        case 12 -> methods.findLater(key, value);
        case 13 -> methods.findMono(key, value).toFuture();
        case 14 -> methods.findFlux(key, value).collectList().toFuture();
        case 15 -> methods.saveLater(key, value);
        case 16 -> methods.removeMono(key, value).toFuture();
        case 17 -> methods.removeFirst(key, value);
        case 18 -> value == null ? methods.removeAllFirst(null) : null;
        default -> content(cache.get(key));
      };
    }

    private static Object content(Object wrapper) {
      return wrapper == null ? "absent" : ((ValueWrapper) wrapper).get();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void cachesBehaveLikeSpringsOwnOverRestarts(long seed, @TempDir Path directory) {
    var random = new Random(seed);
    var maps = new ConcurrentMapCacheManager();
    Application model = Application.of(maps);
    Scheduler loop = Schedulers.newSingle("loop");
    for (int run = 0; run < 3; run++) {
      try (KvStore store = NoKV.options().directory(directory).set("engine.sync", "none").open()) {
        var manager = new NoKVCacheManager(store,
            new CacheSettings(Duration.ofDays(1), Map.of(), true, "", 1 << 20, Map.of()), new MetricRegistry(),
            Thread::startVirtualThread, null, true);
        Application actual = Application.of(manager);
        assertEquals(namesWithEntries(maps), new TreeSet<>(manager.getCacheNames()), "seed " + seed);
        for (int step = 0; step < 300; step++) {
          int operation = random.nextInt(21);
          String name = NAMES.get(random.nextInt(NAMES.size()));
          Object key = KEYS.get(random.nextInt(KEYS.size()));
          Integer value = random.nextInt(5) == 0 ? null : step;
          Scheduler thread = random.nextBoolean() ? loop : Schedulers.immediate();
          boolean onLoop = thread.equals(loop);
          assertEquals(outcome(thread, () -> model.call(operation, name, key, value, onLoop)),
              outcome(thread, () -> actual.call(operation, name, key, value, onLoop)),
              "seed " + seed + ", run " + run + ", step " + step + ", operation " + operation);
        }
        for (CacheManager both : List.of(maps, manager)) {
          for (String name : both.getCacheNames()) List.of(1, 2).forEach(id -> both.getCache(name).evict(new Id(id)));
        }
        manager.destroy();
      }
    }
    loop.dispose();
  }

  private static Set<String> namesWithEntries(ConcurrentMapCacheManager maps) {
    var names = new TreeSet<>(maps.getCacheNames());
    names.removeIf(name -> ((Map<?, ?>) maps.getCache(name).getNativeCache()).isEmpty());
    return names;
  }

  private static String outcome(Scheduler thread, Supplier<Object> call) {
    return Mono.defer(() -> {
      TENANT.set(Thread.currentThread().getName());
      Object result = call.get();
      return result instanceof CompletableFuture<?> later ? Mono.<Object>fromFuture(later) : Mono.justOrEmpty(result);
    }).subscribeOn(thread).map(String::valueOf).onErrorResume(failure -> Mono.just(failure.toString())).block();
  }
}
