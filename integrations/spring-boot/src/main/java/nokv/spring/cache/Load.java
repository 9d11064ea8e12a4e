package nokv.spring.cache;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** One run of a loader, which the callers that miss its key share. */
final class Load {
  final Thread caller = Thread.currentThread();
  final CompletableFuture<@Nullable Object> result = new CompletableFuture<>();
  /** False when the loader has returned its future. Only the caller uses it. */
  boolean inLoader = true;
  private volatile boolean outdated;

  /** Returns true if its key has changed since it began. */
  boolean isOutdated() {
    return outdated;
  }

  /** The running loads of one cache, so at most one for each call in progress. Thread-safe. */
  static final class Running {
    private final Map<ByteBuffer, Load> loads = new ConcurrentHashMap<>();

    /** Returns the load that runs already; null if the given one was added. */
    @Nullable
    Load add(byte[] key, Load load) {
      return loads.putIfAbsent(ByteBuffer.wrap(key), load);
    }

    void remove(byte[] key, Load load) {
      loads.remove(ByteBuffer.wrap(key), load);
    }

    /**
     * Keeps a load from writing its result, and later callers from sharing it.
     *
     * @param key null = all keys
     */
    void outdate(byte @Nullable [] key) {
      if (key == null) loads.keySet().forEach(this::outdate);
      else outdate(ByteBuffer.wrap(key));
    }

    private void outdate(ByteBuffer key) {
      loads.computeIfPresent(key, (same, running) -> {
        running.outdated = true;
        return null;
      });
    }
  }
}
