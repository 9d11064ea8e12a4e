package nokv.spring.cache;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.spi.OwnMetrics;
import nokv.spring.transaction.TransactionalStore;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.util.ClassUtils;

/**
 * Caches whose entries are in a store and so survive a restart. They use the column family
 * {@link nokv.api.ColumnFamily#CACHE} and no other. Each cache is created when it is first requested. Like Spring's own
 * caches, they take no part in transactions. Thread-safe.
 *
 * <p>If a process ends between {@link #afterPropertiesSet} and {@link #destroy}, it may have lost evictions, so the
 * next or another manager clears all caches of the store. Call both methods unless the manager is a bean.
 *
 * <p>{@code docs/guide/spring-boot.md} lists the classes of keys and values; others cause an
 * {@link IllegalArgumentException}. A value whose class has other fields than when it was written counts as absent. A
 * failure of the store causes a {@link nokv.api.NoKVException}.
 */
public final class NoKVCacheManager
    implements
      CacheManager,
      InitializingBean,
      SmartInitializingSingleton,
      DisposableBean {
  private final KvStore store;
  private final CacheSettings settings;
  private final OwnMetrics metrics;
  private final Executor executor;
  private final CacheValues values;
  private final UncleanStops stops;
  private final boolean embedded;
  private final Map<String, NoKVCache> caches = new ConcurrentHashMap<>();
  private volatile boolean starting;

  // Guarded by this.
  private final List<Consumer<CacheEntries>> listeners = new ArrayList<>();

  /**
   * Creates a manager with Java's serialization, for a store that may be a cluster.
   *
   * @param store the store; the caller closes it
   * @param settings the settings of all caches
   * @param metrics gets the counters {@code spring_cache.*}
   * @param executor runs the reads and writes for which a caller does not wait, and evictions; its tasks block
   */
  public NoKVCacheManager(KvStore store, CacheSettings settings, MetricRegistry metrics, Executor executor) {
    this(store, settings, metrics, executor, null, false);
  }

  /**
   * Creates a manager, which loads the classes of values with this thread's context class loader. Preview.
   *
   * @param store the store; the caller closes it
   * @param settings the settings of all caches
   * @param metrics gets the counters {@code spring_cache.*}
   * @param executor runs the reads and writes for which a caller does not wait, and evictions; its tasks block
   * @param serializer null = Java's serialization
   * @param embedded true = the store is in this process: event loops read it, and keys of every class are taken
   */
  public NoKVCacheManager(KvStore store, CacheSettings settings, MetricRegistry metrics, Executor executor,
      @Nullable CacheSerializer serializer, boolean embedded) {
    this.store = store instanceof TransactionalStore joining ? joining.target() : store;
    this.settings = settings;
    this.metrics = new OwnMetrics(metrics);
    this.executor = executor;
    this.embedded = embedded;
    values = new CacheValues(settings.version(), ClassUtils.getDefaultClassLoader(),
        new AllowedClasses(settings.allowedClasses()), serializer);
    stops = new UncleanStops(this.store, embedded, this.store::now, executor,
        CompletableFuture.delayedExecutor(UncleanStops.ROUND.toMillis(), TimeUnit.MILLISECONDS, executor));
  }

  @Override
  public Cache getCache(String name) {
    return caches.get(name) instanceof Cache known ? known : create(name);
  }

  private synchronized Cache create(String name) {
    if (caches.get(name) instanceof Cache known) return known;
    var entries = new CacheEntries(name, store, settings, values, stops, metrics, executor);
    var cache = new NoKVCache(entries, embedded, executor);
    caches.put(name, cache);
    listeners.forEach(listener -> listener.accept(entries));
    return cache;
  }

  /** Calls the listener for each cache that exists or is created later. */
  synchronized void forEachCache(Consumer<CacheEntries> listener) {
    listeners.add(listener);
    caches.values().forEach(cache -> listener.accept(cache.entries()));
  }

  /**
   * Returns the names of the caches that have entries in the store or were requested since the start. Blocks for one
   * seek in each of them.
   */
  @Override
  public Collection<String> getCacheNames() {
    var names = new TreeSet<>(caches.keySet());
    try (Cursor cursor = store.scan(ColumnFamily.CACHE, CacheKeys.ALL, Direction.FORWARD)) {
      while (cursor.next()) {
        if (!(CacheKeys.cacheOf(cursor.key()) instanceof String name)) continue;
        names.add(name);
        if (KeyRange.prefixEnd(CacheKeys.prefix(name)) instanceof byte[] next) cursor.seek(next);
      }
    } catch (NoKVException e) {
      // Spring Boot asks for the names to bind meters, and an application can start before its cluster.
      if (!starting) throw e;
      LoggerFactory.getLogger(NoKVCacheManager.class).warn("cannot list the stored caches: {}", e.getMessage());
    }
    return List.copyOf(names);
  }

  @Override
  public void afterPropertiesSet() {
    starting = true;
    stops.start();
  }

  @Override
  public void afterSingletonsInstantiated() {
    starting = false;
  }

  /** Finishes the queued writes and ends the work in the background. Beans that are destroyed later can still write. */
  @Override
  public void destroy() {
    var written = new AtomicBoolean(true);
    forEachCache(entries -> {
      if (!entries.close()) written.set(false);
    });
    stops.close(written.get());
  }
}
