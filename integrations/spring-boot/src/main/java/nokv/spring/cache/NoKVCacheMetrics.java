package nokv.spring.cache;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.binder.cache.CacheMeterBinder;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.spi.LabelledMetrics;
import org.jspecify.annotations.Nullable;

/**
 * Binds the meters {@code cache.size}, {@code cache.gets}, {@code cache.puts} and {@code cache.evictions} with the
 * tags of Spring Boot, also for caches that are created later.
 *
 * <p>Preview.
 */
public final class NoKVCacheMetrics implements MeterBinder {
  private static final String SUFFIX = "(?i)(?<=.)cacheManager$";

  private final Map<String, NoKVCacheManager> managers;

  /**
   * Creates a binder.
   *
   * @param managers the managers by name of their bean
   */
  public NoKVCacheMetrics(Map<String, NoKVCacheManager> managers) {
    this.managers = Map.copyOf(managers);
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    managers.forEach((bean, manager) -> {
      var bound = new AtomicInteger();
      manager.forEachCache(cache -> {
        // Further caches share their counters.
        if (bound.incrementAndGet() > LabelledMetrics.MAX_METRICS) return;
        new Meters(cache, Tags.of("name", cache.name(), "cache.manager", bean.replaceFirst(SUFFIX, "")))
            .bindTo(registry);
      });
    });
  }

  private static final class Meters extends CacheMeterBinder<CacheEntries> {
    private final CacheEntries cache;

    Meters(CacheEntries cache, Tags tags) {
      super(cache, cache.name(), tags);
      this.cache = cache;
    }

    /** The superclass would count while it binds, and report an unknown size as 0. */
    @Override
    protected @Nullable Long size() {
      return null;
    }

    @Override
    protected long hitCount() {
      return cache.hits.getCount();
    }

    @Override
    protected Long missCount() {
      return cache.misses.getCount();
    }

    @Override
    protected Long evictionCount() {
      return cache.evictions.getCount();
    }

    @Override
    protected long putCount() {
      return cache.puts.getCount();
    }

    @Override
    protected void bindImplementationSpecificMetrics(MeterRegistry registry) {
      Gauge.builder("cache.size", cache.count, EntryCount::get).tags(getTagsWithCacheName())
          .description("The number of entries in this cache. This may be an approximation, depending on the type of "
              + "cache.")
          .register(registry);
    }
  }
}
