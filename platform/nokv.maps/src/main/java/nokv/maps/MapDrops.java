package nokv.maps;

import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.KvStore;
import nokv.api.NoKVException;

/**
 * Drops maps, and counts the drops that one {@link KvStore} object has done or noticed. A handle looks its map up again
 * only when this count has changed. A lookup for each write would make a map slower than a column family; so the drops
 * of other clients are noticed by one read in each interval, however many maps are open. An addition of
 * fields to a map counts as a drop, so handles notice it in the same way. Thread-safe.
 */
final class MapDrops {
  static final long INTERVAL_MILLIS = 250;
  /** Stands for a field of each store, which its interface cannot add. The values must not refer to their stores. */
  private static final Map<KvStore, MapDrops> OF_STORES = Collections.synchronizedMap(new WeakHashMap<>());

  private final AtomicLong count = new AtomicLong();
  private final AtomicBoolean resumed = new AtomicBoolean();
  /** Without it, each of several threads would also do the purges of all others. */
  private final Object purging = new Object();
  private volatile long lastDrop;
  private volatile long readMillis;

  private MapDrops() {}

  static MapDrops of(KvStore store) {
    return OF_STORES.computeIfAbsent(store, _ -> new MapDrops());
  }

  boolean drop(KvStore store, String name) {
    boolean dropped;
    // All drops write one key. Without the lock, threads would use up their attempts on a slow disk.
    synchronized (this) {
      try {
        dropped = MapCatalog.unregister(store, name);
      } finally {
        // A commit that fails may have taken effect.
        count.incrementAndGet();
      }
    }
    synchronized (purging) {
      MapCatalog.purge(store);
    }
    return dropped;
  }

  /** Finishes the drops that earlier processes have left, once. */
  void resume(KvStore store) {
    if (resumed.getAndSet(true)) return;
    try {
      MapCatalog.purge(store);
    } catch (NoKVException _) {
      // A store that takes no writes must still open its maps. The purges stay in the catalog.
    }
  }

  /** Returns the count without reading the store. */
  long known() {
    return count.get();
  }

  /** Returns a count that includes all drops up to one interval ago. */
  long recent(KvStore store) {
    long now = store.now();
    if (Math.abs(now - readMillis) >= INTERVAL_MILLIS) {
      long stored = MapCatalog.lastChange(store);
      // In this order, so that a thread that skips the read sees the new count.
      if (stored != lastDrop) count.incrementAndGet();
      lastDrop = stored;
      readMillis = now;
    }
    return count.get();
  }
}
