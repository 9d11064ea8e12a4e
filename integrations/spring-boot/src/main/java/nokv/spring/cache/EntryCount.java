package nokv.spring.cache;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.NoKVException;
import org.slf4j.LoggerFactory;

/**
 * The number of entries of one cache, for a meter. Entries expire, and other processes write them, so only a scan can
 * count them. A small cache is counted on each request. A larger one is counted in the background, and then not again
 * for about a hundred times as long as that took. Thread-safe.
 */
final class EntryCount {
  private static final long QUICK_NANOS = Duration.ofMillis(10).toNanos();
  private static final long MAX_WAIT_MILLIS = 100;
  private static final int PAUSE_FACTOR = 100;
  private static final long PAUSE_AFTER_FAILURE_NANOS = Duration.ofSeconds(10).toNanos();

  private final CacheRange range;
  private final Executor executor;
  private final LongSupplier nanos;
  /** Held by a scan, so that closing can wait for it. */
  private final ReentrantLock scanning = new ReentrantLock();
  private volatile boolean closed;
  private volatile double entries = Double.NaN;
  private volatile long endedNanos;
  private volatile long pauseNanos;
  /** Guarded by this. */
  private CompletableFuture<Boolean> scan = CompletableFuture.completedFuture(true);

  EntryCount(CacheRange range, Executor executor, LongSupplier nanos) {
    this.range = range;
    this.executor = executor;
    this.nanos = nanos;
    endedNanos = nanos.getAsLong();
  }

  /** Returns the last count; NaN if there is none or it has failed. */
  double get() {
    CompletableFuture<Boolean> started;
    boolean quick;
    synchronized (this) {
      if (closed || !scan.isDone() || nanos.getAsLong() - endedNanos < pauseNanos) return entries;
      quick = pauseNanos == 0;
      started = CompletableFuture.supplyAsync(this::scan, executor);
      scan = started;
    }
    if (quick && !CallingThread.isEventLoop()) {
      started.copy().completeOnTimeout(false, MAX_WAIT_MILLIS, TimeUnit.MILLISECONDS).join();
    }
    return entries;
  }

  private boolean scan() {
    scanning.lock();
    try {
      if (closed) return false;
      long began = nanos.getAsLong();
      long count = 0;
      try (Cursor cursor = range.store().scan(ColumnFamily.CACHE, range.keys(), Direction.FORWARD)) {
        while (!closed && cursor.next()) count++;
      }
      if (!closed) entries = (double) count;
      pauseNanos = PAUSE_FACTOR * Math.max(0, nanos.getAsLong() - began - QUICK_NANOS);
      return true;
    } catch (NoKVException e) {
      LoggerFactory.getLogger(EntryCount.class).debug("cannot count the entries of cache \"{}\"", range.name(), e);
      entries = Double.NaN;
      pauseNanos = PAUSE_AFTER_FAILURE_NANOS;
      return false;
    } finally {
      endedNanos = nanos.getAsLong();
      scanning.unlock();
    }
  }

  /** Ends a running scan and waits for it. */
  void close() {
    closed = true;
    scanning.lock();
    scanning.unlock();
  }
}
