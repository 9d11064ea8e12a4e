package nokv.spring.cache;

import com.codahale.metrics.Counter;
import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.spi.OwnMetrics;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache.ValueWrapper;

/**
 * Reads, writes and counts the stored entries of one cache. All methods block, unless their parameter {@code wait} is
 * false. Thread-safe.
 */
final class CacheEntries {
  private static final Logger LOG = LoggerFactory.getLogger(CacheEntries.class);

  final Counter hits;
  final Counter misses;
  final Counter puts;
  final Counter evictions;
  final EntryCount count;
  final Load.Running loads = new Load.Running();
  private final Counter unreadable;
  private final String name;
  private final KvStore store;
  private final CacheValues values;
  private final boolean nullValues;
  private final CacheRange range;
  private final SizeLimit limit;
  private final PendingWrites writes;
  private final UncleanStops stops;
  private final AtomicBoolean warned = new AtomicBoolean();

  CacheEntries(String name, KvStore store, CacheSettings settings, CacheValues values, UncleanStops stops,
      OwnMetrics metrics, Executor executor) {
    this.name = name;
    this.store = store;
    this.values = values;
    this.stops = stops;
    nullValues = settings.nullValues();
    hits = metrics.counter("spring_cache.hits", "cache", name);
    misses = metrics.counter("spring_cache.misses", "cache", name);
    puts = metrics.counter("spring_cache.puts", "cache", name);
    evictions = metrics.counter("spring_cache.evictions", "cache", name);
    unreadable = metrics.counter("spring_cache.unreadable", "cache", name);
    range = new CacheRange(name, store, settings.timesToLive().getOrDefault(name, settings.timeToLive()));
    count = new EntryCount(range, executor, System::nanoTime);
    limit = new SizeLimit(range, settings.maxSizes().getOrDefault(name, settings.maxSize()), evictions, executor);
    writes = new PendingWrites(range, limit, loads, evictions, executor);
  }

  String name() {
    return name;
  }

  CacheRange range() {
    return range;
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
    return decode(read(key));
  }

  boolean contains(byte[] key) {
    return read(key) != null;
  }

  private byte @Nullable [] read(byte[] key) {
    stops.beforeRead();
    return writes.read(key);
  }

  /** @param source the load that has computed the value, if any */
  void put(byte[] key, @Nullable Object value, boolean wait, @Nullable Load source) {
    if (value == null && !nullValues) {
      writes.write(key, null, wait, source);
      return;
    }
    byte[] encoded;
    try {
      encoded = encode(value);
    } catch (RuntimeException e) {
      // The application may only log this, and must not get the value that it has replaced.
      writes.write(key, null, false, source);
      throw e;
    }
    if (writes.write(key, encoded, wait, source)) puts.inc();
  }

  @Nullable
  ValueWrapper putIfAbsent(byte[] key, @Nullable Object value) {
    ValueWrapper present = peek(key);
    if (present != null || (value == null && !nullValues)) return present;
    byte[] encoded = encode(value);
    long bytes = (long) key.length + encoded.length;
    if (!limit.reserve(bytes)) {
      evictions.inc();
      return null;
    }
    try {
      ValueWrapper existing = this.<@Nullable ValueWrapper>change(key, transaction -> {
        ValueWrapper found = decode(transaction.get(ColumnFamily.CACHE, key));
        if (found == null) transaction.put(ColumnFamily.CACHE, key, encoded, range.expiry());
        return found;
      });
      if (existing == null) puts.inc();
      return existing;
    } finally {
      limit.written(bytes);
    }
  }

  void delete(byte[] key, boolean wait) {
    writes.write(key, null, wait, null);
  }

  /** Of several callers, one gets true. */
  boolean deleteIfPresent(byte[] key) {
    try {
      return change(key, transaction -> {
        boolean present = transaction.contains(ColumnFamily.CACHE, key);
        if (present) transaction.delete(ColumnFamily.CACHE, key);
        return present;
      });
    } catch (RuntimeException e) {
      delete(key, false);
      throw e;
    }
  }

  /** Changes a key past the queue. A load that begins meanwhile may read the earlier value. */
  private <T extends @Nullable Object> T change(byte[] key, Function<Transaction, T> work) {
    loads.outdate(key);
    try {
      writes.flush(key);
      return store.compute(work);
    } finally {
      loads.outdate(key);
    }
  }

  /** Returns true if the cache had entries. */
  boolean clearIfPresent() {
    boolean present;
    try {
      writes.flush();
      try (var cursor = store.scan(ColumnFamily.CACHE, range.keys(), Direction.FORWARD)) {
        present = cursor.next();
      }
    } catch (RuntimeException e) {
      clear(false);
      throw e;
    }
    clear(true);
    return present;
  }

  void clear(boolean wait) {
    writes.write(null, null, wait, null);
  }

  /** Returns false if the store lacks a write. */
  boolean close() {
    boolean written = writes.close();
    limit.close();
    count.close();
    return written;
  }

  private byte[] encode(@Nullable Object value) {
    try {
      return values.encode(value);
    } catch (IOException e) {
      throw new IllegalArgumentException("cache \"" + name + "\" cannot store a value: " + e + values.advice(), e);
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
