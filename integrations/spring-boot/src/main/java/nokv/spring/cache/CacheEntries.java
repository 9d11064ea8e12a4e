package nokv.spring.cache;

import com.codahale.metrics.Counter;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.spi.OwnMetrics;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache.ValueWrapper;

/** Reads, writes and counts the stored entries of one cache. All methods block. Thread-safe. */
final class CacheEntries {
  private static final Logger LOG = LoggerFactory.getLogger(CacheEntries.class);

  private final String name;
  private final KvStore store;
  private final CacheValues values;
  private final Duration timeToLive;
  private final boolean nullValues;
  private final KeyRange range;
  private final Counter hits;
  private final Counter misses;
  private final Counter puts;
  private final Counter unreadable;
  private final AtomicBoolean warned = new AtomicBoolean();

  CacheEntries(String name, KvStore store, CacheSettings settings, CacheValues values, OwnMetrics metrics) {
    this.name = name;
    this.store = store;
    this.values = values;
    timeToLive = settings.timesToLive().getOrDefault(name, settings.timeToLive());
    nullValues = settings.nullValues();
    range = KeyRange.prefix(CacheKeys.prefix(name));
    hits = metrics.counter("spring_cache.hits", "cache", name);
    misses = metrics.counter("spring_cache.misses", "cache", name);
    puts = metrics.counter("spring_cache.puts", "cache", name);
    unreadable = metrics.counter("spring_cache.unreadable", "cache", name);
  }

  KvStore store() {
    return store;
  }

  @Nullable
  ValueWrapper get(byte[] key) {
    ValueWrapper found = peek(key);
    (found == null ? misses : hits).inc();
    return found;
  }

  /** Like {@link #get}, but counts neither a hit nor a miss. */
  @Nullable
  ValueWrapper peek(byte[] key) {
    return decode(store.get(ColumnFamily.CACHE, key));
  }

  void put(byte[] key, @Nullable Object value) {
    if (value == null && !nullValues) {
      delete(key);
      return;
    }
    store.put(ColumnFamily.CACHE, key, encode(value), expiry());
    puts.inc();
  }

  @Nullable
  ValueWrapper putIfAbsent(byte[] key, @Nullable Object value) {
    if (value == null && !nullValues) return peek(key);
    byte[] encoded = encode(value);
    ValueWrapper existing = store.<@Nullable ValueWrapper>compute(transaction -> {
      ValueWrapper found = decode(transaction.get(ColumnFamily.CACHE, key));
      if (found == null) transaction.put(ColumnFamily.CACHE, key, encoded, expiry());
      return found;
    });
    if (existing == null) puts.inc();
    return existing;
  }

  void delete(byte[] key) {
    store.delete(ColumnFamily.CACHE, key);
  }

  boolean deleteIfPresent(byte[] key) {
    return store.compute(transaction -> {
      boolean present = transaction.contains(ColumnFamily.CACHE, key);
      if (present) transaction.delete(ColumnFamily.CACHE, key);
      return present;
    });
  }

  boolean isEmpty() {
    try (var cursor = store.scan(ColumnFamily.CACHE, range, Direction.FORWARD)) {
      return !cursor.next();
    }
  }

  void clear() {
    store.deleteRange(ColumnFamily.CACHE, range);
  }

  private long expiry() {
    return timeToLive.isZero() ? 0 : Limits.expiry(store.now(), timeToLive);
  }

  private byte[] encode(@Nullable Object value) {
    try {
      return values.encode(value);
    } catch (IOException e) {
      throw new IllegalArgumentException("cache \"" + name + "\" cannot store a value: " + e
          + "; make that class a record or Serializable", e);
    }
  }

  private @Nullable ValueWrapper decode(byte @Nullable [] stored) {
    if (stored == null) return null;
    try {
      ValueWrapper found = values.decode(stored);
      return found == null || (found.get() == null && !nullValues) ? null : found;
    } catch (IOException | ClassNotFoundException | RuntimeException | LinkageError e) {
      unreadable.inc();
      if (!warned.getAndSet(true)) {
        LOG.warn("cache \"{}\" has values that cannot be read, which count as absent: {}", name, e.toString());
      }
      return null;
    }
  }
}
