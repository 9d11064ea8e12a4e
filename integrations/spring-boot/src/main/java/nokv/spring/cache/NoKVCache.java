package nokv.spring.cache;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;

/*
 * How a value is loaded once
 *
 * Callers that miss the same key share one Load. The first reads the store again, because the previous load may have
 * finished since its miss, then runs the loader and writes the result. The others wait for it. No lock is held
 * meanwhile, so other keys never wait.
 *
 * A loader may have read data that were changed before it ends. So each write, eviction or clearing marks the running
 * loads of its keys as outdated, and an outdated load writes nothing. Both happen under the lock of the write queue:
 * a load either comes before the change, or is outdated by it, or begins when the change is visible.
 */

/** One of Spring's caches. Thread-safe. */
final class NoKVCache implements Cache {
  private final String name;
  private final CacheEntries entries;
  private final KeyEncoder keys;
  private final boolean embedded;
  private final Executor executor;
  private final AtomicBoolean warned = new AtomicBoolean();

  NoKVCache(CacheEntries entries, boolean embedded, Executor executor) {
    this.entries = entries;
    this.embedded = embedded;
    this.executor = executor;
    name = entries.name();
    keys = new KeyEncoder(name, entries.range().timeToLive(), embedded, System::nanoTime);
  }

  CacheEntries entries() {
    return entries;
  }

  @Override
  public String getName() {
    return name;
  }

  @Override
  public Object getNativeCache() {
    return entries.range().store();
  }

  @Override
  public @Nullable ValueWrapper get(Object key) {
    return entries.get(keys.forRead(key));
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
    byte[] stored = keys.forLoad(key);
    while (true) {
      Load load = getOrLoad(stored, () -> {
        try {
          return CompletableFuture.completedFuture(loader.call());
        } catch (Exception e) {
          throw new ValueRetrievalException(key, loader, e);
        }
      }, !CallingThread.isEventLoop());
      try {
        return (T) load.result.join();
      } catch (CompletionException e) {
        // As in Spring's own cache, a failure stays with its caller, which may have been interrupted.
        if (!Thread.currentThread().equals(load.caller)) continue;
        if (e.getCause() instanceof Error error) throw error;
        throw e.getCause() instanceof RuntimeException cause ? cause : e;
      }
    }
  }

  /**
   * Reads on the caller's thread, so that after a miss Spring runs the method there, with its thread-local state. Only
   * an event loop does not wait for a cluster. It gets a future that no thread of the store completes, because Spring
   * runs the method in its dependent actions.
   */
  @Override
  public @Nullable CompletableFuture<?> retrieve(Object key) {
    byte[] stored = keys.forRead(key);
    if (!mayRead()) return CompletableFuture.supplyAsync(() -> entries.get(stored), executor);
    return entries.get(stored) instanceof ValueWrapper found ? CompletableFuture.completedFuture(found) : null;
  }

  @Override
  @SuppressWarnings({"unchecked", "FutureReturnValueIgnored"})
  public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
    byte[] stored = keys.forLoad(key);
    Supplier<CompletableFuture<@Nullable Object>> load = () -> getOrLoad(stored, loader, false).result.copy();
    return (CompletableFuture<T>) (mayRead()
        ? load.get()
        : CompletableFuture.supplyAsync(load, executor).thenCompose(result -> result));
  }

  private boolean mayRead() {
    if (embedded || !CallingThread.isEventLoop()) return true;
    if (!warned.get() && !warned.getAndSet(true)) {
      LoggerFactory.getLogger(NoKVCache.class).warn("an event loop does not wait for the cluster, so after a miss in "
          + "cache \"{}\" the method runs on another thread. If it needs thread-locals, such as a tenant, add "
          + "io.micrometer:context-propagation and register them there", name);
    }
    return false;
  }

  /** @param wait true = the loader completes its future itself, and waits until the store has the value */
  @SuppressWarnings("FutureReturnValueIgnored")
  private Load getOrLoad(byte[] key, Supplier<? extends CompletableFuture<?>> loader, boolean wait) {
    var load = new Load();
    if (entries.get(key) instanceof ValueWrapper found) {
      load.result.complete(found.get());
      return load;
    }
    Load running = entries.loads.add(key, load);
    if (running != null) {
      if (!Thread.currentThread().equals(running.caller) || !running.inLoader) return running;
      throw new IllegalStateException("a loader of cache \"" + name + "\" asks for its own key and would wait forever");
    }
    CompletableFuture<?> loaded;
    try {
      loaded = entries.peek(key) instanceof ValueWrapper found
          ? CompletableFuture.completedFuture(found.get())
          : loader.get().thenApply(value -> {
            if (!load.isOutdated()) entries.put(key, value, wait, load);
            return value;
          });
    } catch (Throwable e) {
      loaded = CompletableFuture.failedFuture(e);
    }
    load.inLoader = false;
    loaded.whenComplete((value, failure) -> {
      entries.loads.remove(key, load);
      if (failure == null) load.result.complete(value);
      else load.result.completeExceptionally(failure);
    });
    return load;
  }

  @Override
  public void put(Object key, @Nullable Object value) {
    if (keys.forPut(key) instanceof byte[] stored) entries.put(stored, value, CallingThread.mayWait(), null);
  }

  /** Blocks on any thread, because only the store can decide between several processes. */
  @Override
  public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
    return entries.putIfAbsent(keys.forLoad(key), value);
  }

  @Override
  public void evict(Object key) {
    if (keys.forEvict(key) instanceof byte[] stored) entries.delete(stored, CallingThread.mayWait());
  }

  @Override
  public boolean evictIfPresent(Object key) {
    if (!(keys.forEvict(key) instanceof byte[] stored)) return false;
    if (!CallingThread.isEventLoop()) return entries.deleteIfPresent(stored);
    // False also means that the presence is unknown.
    boolean present = embedded && entries.contains(stored);
    entries.delete(stored, false);
    return present;
  }

  @Override
  public void clear() {
    keys.clear();
    entries.clear(CallingThread.mayWait());
  }

  @Override
  public boolean invalidate() {
    keys.clear();
    if (!CallingThread.isEventLoop()) return entries.clearIfPresent();
    entries.clear(false);
    return false;
  }
}
