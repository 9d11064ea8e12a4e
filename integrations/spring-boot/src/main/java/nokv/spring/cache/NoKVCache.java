package nokv.spring.cache;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;

/*
 * How a value is loaded once
 *
 * Callers that miss the same key share one Load. The first reads the store again, because the previous load may have
 * finished since its miss, then runs the loader and writes the result. The others wait for it. No lock is held
 * meanwhile, so other keys never wait.
 *
 * A loader may have read data that were changed before it ends. So each write, eviction or clearing first marks the
 * running loads as outdated. A load checks the mark before its write, and again after it, when it deletes what it
 * wrote.
 */

/** One of Spring's caches. Thread-safe. */
final class NoKVCache implements Cache {
  private final String name;
  private final CacheEntries entries;
  private final Executor executor;
  /** Has at most one entry for each call in progress. */
  private final Map<ByteBuffer, Load> loads = new ConcurrentHashMap<>();

  private static final class Load {
    final Thread thread = Thread.currentThread();
    final CompletableFuture<@Nullable Object> result = new CompletableFuture<>();
    volatile boolean outdated;
  }

  NoKVCache(String name, CacheEntries entries, Executor executor) {
    this.name = name;
    this.entries = entries;
    this.executor = executor;
  }

  @Override
  public String getName() {
    return name;
  }

  @Override
  public Object getNativeCache() {
    return entries.store();
  }

  @Override
  public @Nullable ValueWrapper get(Object key) {
    return entries.get(CacheKeys.encode(name, key));
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> @Nullable T get(Object key, @Nullable Class<T> type) {
    ValueWrapper found = get(key);
    Object value = found == null ? null : found.get();
    if (value != null && type != null && !type.isInstance(value)) {
      throw new IllegalStateException("cache \"" + name + "\" has a " + value.getClass().getName() + ", not a "
          + type.getName() + "; if the type has changed, set another nokv.cache.version");
    }
    return (T) value;
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> @Nullable T get(Object key, Callable<T> loader) {
    return (T) getOrLoad(CacheKeys.encode(name, key), () -> {
      try {
        return loader.call();
      } catch (Exception e) {
        throw new ValueRetrievalException(key, loader, e);
      }
    });
  }

  /** Not the store's own stage: Spring runs the cached method and a write in its dependent actions, which block. */
  @Override
  public CompletableFuture<?> retrieve(Object key) {
    byte[] stored = CacheKeys.encode(name, key);
    return CompletableFuture.supplyAsync(() -> entries.get(stored), executor);
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
    byte[] stored = CacheKeys.encode(name, key);
    return CompletableFuture.supplyAsync(() -> (T) getOrLoad(stored, () -> loader.get().join()), executor);
  }

  private @Nullable Object getOrLoad(byte[] key, Supplier<@Nullable Object> loader) {
    ValueWrapper found = entries.get(key);
    if (found != null) return found.get();
    var load = new Load();
    Load running = loads.putIfAbsent(ByteBuffer.wrap(key), load);
    if (running != null) return await(running);
    try {
      found = entries.peek(key);
      Object value = found != null ? found.get() : loader.get();
      if (found == null && !load.outdated) {
        entries.put(key, value);
        if (load.outdated) entries.delete(key);
      }
      load.result.complete(value);
      return value;
    } catch (Throwable e) {
      load.result.completeExceptionally(e);
      throw e;
    } finally {
      loads.remove(ByteBuffer.wrap(key), load);
    }
  }

  private @Nullable Object await(Load running) {
    if (running.thread.equals(Thread.currentThread())) {
      throw new IllegalStateException("a loader of cache \"" + name + "\" asks for its own key and would wait forever");
    }
    try {
      return running.result.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  @Override
  public void put(Object key, @Nullable Object value) {
    entries.put(beforeChange(key), value);
  }

  @Override
  public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
    return entries.putIfAbsent(beforeChange(key), value);
  }

  @Override
  public void evict(Object key) {
    entries.delete(beforeChange(key));
  }

  @Override
  public boolean evictIfPresent(Object key) {
    return entries.deleteIfPresent(beforeChange(key));
  }

  @Override
  public void clear() {
    loads.keySet().forEach(this::outdate);
    entries.clear();
  }

  @Override
  public boolean invalidate() {
    boolean hadEntries = !entries.isEmpty();
    clear();
    return hadEntries;
  }

  private byte[] beforeChange(Object key) {
    byte[] stored = CacheKeys.encode(name, key);
    outdate(ByteBuffer.wrap(stored));
    return stored;
  }

  /** Also removes the load, so that later callers do not share its result. */
  private void outdate(ByteBuffer key) {
    loads.computeIfPresent(key, (same, running) -> {
      running.outdated = true;
      return null;
    });
  }
}
