package nokv.spring.cache;

import com.codahale.metrics.Counter;
import java.time.Duration;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a cache stays within its size
 *
 * Entries expire, and other processes write them, so no count could be exact. A trim measures the cache with a scan.
 * Until the next trim, the size is at most that plus the bytes written since. If the cache is more than 7/8 full, a
 * second scan deletes the entries with the oldest versions, down to 3/4. The first scan finds the version at which to
 * stop from a sample, so a trim needs little memory, and the store holds nothing but the entries.
 *
 * A trim runs in the background: after the first write, and then after writes of 1/16 to 1/4 of the limit, depending
 * on the room. Its cost for each written byte is therefore constant. A write that finds no room waits for the trim, but
 * only during the trim's first second; after that, it is refused.
 */

/** Limits the bytes of the keys and values of one cache. Thread-safe. */
final class SizeLimit {
  private static final Logger LOG = LoggerFactory.getLogger(SizeLimit.class);
  private static final int SAMPLES = 1024;
  private static final int DELETES_PER_BATCH = 512;
  private static final Duration MAX_WAIT = Duration.ofSeconds(1);

  private final CacheRange range;
  private final long maxBytes;
  private final Counter evictions;
  private final Executor executor;
  /** Held by a trim, so that closing can wait for it. */
  private final ReentrantLock trimming = new ReentrantLock();
  private volatile boolean closed;

  // Guarded by this. All but the first count bytes since the start.
  private long measured;
  private long reserved;
  private long written;
  private long writtenBeforeTrim;
  private long nextTrim;
  /** Completes when the running trim ends or has had its time. */
  private @Nullable CompletableFuture<Boolean> running;
  private boolean warned;

  /** @param maxBytes 0 = no limit */
  SizeLimit(CacheRange range, long maxBytes, Counter evictions, Executor executor) {
    this.range = range;
    this.maxBytes = maxBytes;
    this.evictions = evictions;
    this.executor = executor;
  }

  /** The entries of a batch have one version, so a trim deletes all of them or none. */
  long maxBatchBytes() {
    return maxBytes == 0 ? Long.MAX_VALUE : maxBytes / 16;
  }

  /** Returns true if there is room; call {@link #written} then, also after a failure. Blocks. */
  boolean reserve(long bytes) {
    // The first trim may have been running already, and have left too little for this write.
    for (int trims = 0; !tryReserve(bytes); trims++) {
      if (bytes > maxBytes || trims == 2) return refuse(bytes);
      startTrim(bytes).join();
    }
    return true;
  }

  private synchronized boolean tryReserve(long bytes) {
    if (maxBytes != 0 && measured + reserved - writtenBeforeTrim + bytes > maxBytes) return false;
    reserved += bytes;
    return true;
  }

  private synchronized boolean refuse(long bytes) {
    if (!warned) {
      LOG.warn("cache \"{}\" has no room for {} bytes within its limit of {}, so they are not cached; raise "
          + "nokv.cache.max-size. Further such writes only count as evictions", range.name(), bytes, maxBytes);
    }
    warned = true;
    return false;
  }

  @SuppressWarnings("FutureReturnValueIgnored")
  void written(long bytes) {
    synchronized (this) {
      written += bytes;
      if (maxBytes == 0 || written < nextTrim) return;
    }
    startTrim(0);
  }

  /** @param needed the bytes of a write that waits for room */
  private CompletableFuture<Boolean> startTrim(long needed) {
    CompletableFuture<Boolean> started;
    synchronized (this) {
      if (closed) return CompletableFuture.completedFuture(false);
      if (running != null) return running;
      started = new CompletableFuture<Boolean>().completeOnTimeout(false, MAX_WAIT.toMillis(), TimeUnit.MILLISECONDS);
      running = started;
    }
    try {
      executor.execute(() -> trim(needed));
    } catch (RuntimeException e) {
      failed(e);
      endTrim();
    }
    return started;
  }

  private void trim(long needed) {
    trimming.lock();
    try {
      long before = written();
      if (!closed) measured(scanAndEvict(needed), before);
    } catch (RuntimeException e) {
      failed(e);
    } finally {
      endTrim();
      trimming.unlock();
    }
  }

  private synchronized long written() {
    return written;
  }

  private synchronized void measured(long bytes, long writtenBefore) {
    measured = bytes;
    writtenBeforeTrim = writtenBefore;
    nextTrim = writtenBefore + Math.clamp(maxBytes - maxBytes / 16 - bytes, maxBytes / 16, maxBytes / 4);
  }

  private synchronized void failed(RuntimeException failure) {
    nextTrim = written + maxBytes / 16;
    LOG.warn("cache \"{}\" cannot evict its oldest entries: {}", range.name(), failure.toString());
  }

  private synchronized void endTrim() {
    if (running != null) running.complete(true);
    running = null;
  }

  /** Returns the bytes that remain. */
  private long scanAndEvict(long needed) {
    long step = Math.max(1, maxBytes / SAMPLES);
    long keptSamples = Math.min(maxBytes - maxBytes / 4, maxBytes - maxBytes / 8 - needed) / step;
    // The version at every step-th byte; the newest of them stand for the entries that stay.
    var newest = new PriorityQueue<Long>();
    long lastEvicted = 0;
    long lastWritten = 0;
    long bytes = 0;
    for (Entry entry : range.store().entries(ColumnFamily.CACHE, range.keys())) {
      if (closed) return bytes;
      long samples = Math.min(2 * SAMPLES, (bytes + size(entry)) / step - bytes / step);
      for (; samples > 0; samples--) {
        newest.add(entry.version());
        if (newest.size() > keptSamples) lastEvicted = Math.max(lastEvicted, newest.remove());
      }
      bytes += size(entry);
      lastWritten = Math.max(lastWritten, entry.version());
    }
    if (bytes + needed <= maxBytes - maxBytes / 8) return bytes;
    // A value that fills the cache alone stays until another needs its room.
    if (needed == 0) lastEvicted = Math.min(lastEvicted, lastWritten - 1);
    return Math.max(0, bytes - evictUpTo(keptSamples > 0 ? lastEvicted : lastWritten));
  }

  /** A key that is written again meanwhile may lose its new value, which costs a miss. */
  private long evictUpTo(long version) {
    long bytes = 0;
    var batch = new WriteBatch();
    for (Entry entry : range.store().entries(ColumnFamily.CACHE, range.keys())) {
      if (closed) break;
      if (entry.version() > version) continue;
      bytes += size(entry);
      if (batch.delete(ColumnFamily.CACHE, entry.key()).size() == DELETES_PER_BATCH) evict(batch);
    }
    if (!batch.isEmpty()) evict(batch);
    return bytes;
  }

  private void evict(WriteBatch batch) {
    range.store().write(batch);
    evictions.inc(batch.size());
    batch.clear();
  }

  private static long size(Entry entry) {
    return (long) entry.key().length + entry.value().length;
  }

  /** Ends a running trim and waits for it. */
  void close() {
    closed = true;
    trimming.lock();
    trimming.unlock();
  }
}
