package nokv.spring.cache;

import com.codahale.metrics.MetricRegistry;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import nokv.api.KvStore;
import nokv.spi.OwnMetrics;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.util.ClassUtils;

/**
 * Caches whose entries are in a store and so survive a restart. They use the column family
 * {@link nokv.api.ColumnFamily#CACHE} and no other. Each cache is created when it is first requested. Thread-safe.
 *
 * <p>Keys are text, numbers, enums, times, and records, arrays and collections of these. Values are records, or are
 * {@link java.io.Serializable}, as is all that they refer to. Others cause an {@link IllegalArgumentException}. A value
 * whose class has other fields than when it was written counts as absent. A failure of the store causes a
 * {@link nokv.api.NoKVException}.
 */
public final class NoKVCacheManager implements CacheManager {
  private final KvStore store;
  private final CacheSettings settings;
  private final OwnMetrics metrics;
  private final Executor executor;
  private final CacheValues values;
  private final Map<String, Cache> caches = new ConcurrentHashMap<>();

  /**
   * Creates a manager, which loads the classes of values with this thread's context class loader.
   *
   * @param store the store; the caller closes it
   * @param settings the settings of all caches
   * @param metrics gets the counters {@code spring_cache.*}
   * @param executor runs the reads and loaders of {@link Cache#retrieve}; its tasks block
   */
  public NoKVCacheManager(KvStore store, CacheSettings settings, MetricRegistry metrics, Executor executor) {
    this.store = store;
    this.settings = settings;
    this.metrics = new OwnMetrics(metrics);
    this.executor = executor;
    values = new CacheValues(settings.version(), ClassUtils.getDefaultClassLoader());
  }

  @Override
  public Cache getCache(String name) {
    return caches.computeIfAbsent(name,
        absent -> new NoKVCache(name, new CacheEntries(name, store, settings, values, metrics), executor));
  }

  /** Returns the names of the caches that were requested since the start. */
  @Override
  public Collection<String> getCacheNames() {
    return List.copyOf(caches.keySet());
  }
}
