package nokv.spring.cache;

import com.codahale.metrics.Counter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.NoKVException;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a cache writes without blocking
 *
 * All writes of a cache pass one queue and reach the store in its order, a batch at a time. A caller that may wait
 * writes the batches up to its own write itself; for the others a task does. Reads look at the queued writes first, so
 * a write is visible in this process as soon as it is queued. A clearing replaces all writes that are queued.
 *
 * A cache may lose a value, but must never show one that was replaced. So no write is dropped, only weakened: a put
 * that fails or finds no room becomes a deletion, and too many deletions become one clearing of the cache. A deletion
 * or clearing that fails is queued again, until the cache is closed.
 */

/** The writes of one cache that the store has not acknowledged yet. Thread-safe. */
final class PendingWrites {
  private static final Logger LOG = LoggerFactory.getLogger(PendingWrites.class);
  /** Beyond this, puts that do not wait become deletions; beyond twice as much, a clearing. */
  static final long MAX_BYTES = 32 << 20;
  /** While the store fails, each further write queues all of these again. */
  static final int MAX_FAILED_KEYS = 10_000;
  private static final long MAX_BATCH_BYTES = 1 << 20;
  /** The heap that a queued write takes besides its key and value. */
  private static final int OVERHEAD_BYTES = 160;
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(1);

  private final CacheRange range;
  private final SizeLimit limit;
  private final Load.Running loads;
  private final Counter evictions;
  private final Executor executor;
  private final Executor afterPause;
  /** Held while a batch is written. Fair, so that the callers of a finished batch leave before the next begins. */
  private final ReentrantLock writing = new ReentrantLock(true);
  /** The last write of each key after the last clearing. */
  private final Map<ByteBuffer, Write> latest = new ConcurrentHashMap<>();
  private volatile @Nullable Write clearing;
  private volatile boolean closed;

  // Guarded by this.
  private final Deque<Write> queue = new ArrayDeque<>();
  private long queuedBytes;
  private boolean draining;
  private boolean failing;

  /** A put; without a value, a deletion; without a key, a clearing. */
  private static final class Write {
    final byte @Nullable [] key;
    final byte @Nullable [] value;
    final boolean awaited;
    @Nullable
    RuntimeException failure;
    volatile boolean done;
    /** The clearing that has taken it out of the queue. */
    volatile @Nullable Write replacedBy;

    Write(byte @Nullable [] key, byte @Nullable [] value, boolean awaited) {
      this.key = key;
      this.value = value;
      this.awaited = awaited;
    }

    long bytes() {
      return (key == null ? 0L : key.length) + (value == null ? 0 : value.length);
    }
  }

  PendingWrites(CacheRange range, SizeLimit limit, Load.Running loads, Counter evictions, Executor executor) {
    this.range = range;
    this.limit = limit;
    this.loads = loads;
    this.evictions = evictions;
    this.executor = executor;
    afterPause = CompletableFuture.delayedExecutor(RETRY_PAUSE.toMillis(), TimeUnit.MILLISECONDS, executor);
  }

  /** Returns the value as of all queued writes. Blocks for the store unless one of them decides. */
  byte @Nullable [] read(byte[] key) {
    Write write = latest.get(ByteBuffer.wrap(key));
    if (write != null) return write.value;
    return clearing != null ? null : range.store().get(ColumnFamily.CACHE, key);
  }

  /**
   * Queues a write.
   *
   * @param key null = clear the cache
   * @param value null = delete the key
   * @param wait true = returns when the store has acknowledged the write, and throws its failure
   * @param source the load whose result this is; null = a change, which outdates the loads of its keys
   * @return false if that load is outdated, and nothing was queued
   */
  boolean write(byte @Nullable [] key, byte @Nullable [] value, boolean wait, @Nullable Load source) {
    Write write;
    synchronized (this) {
      if (source != null && source.isOutdated()) return false;
      write = enqueue(key, value, wait);
      if (source == null) loads.outdate(key);
    }
    if (write.awaited) await(write);
    else startDraining(executor);
    return true;
  }

  private synchronized Write enqueue(byte @Nullable [] key, byte @Nullable [] value, boolean wait) {
    if (wait || closed || queuedBytes <= MAX_BYTES) return add(new Write(key, value, wait || closed));
    if (value != null) evictions.inc();
    if (queuedBytes <= 2 * MAX_BYTES) return add(new Write(key, null, false));
    LOG.warn("cache \"{}\" is cleared, because the store does not keep up with its writes", range.name());
    return add(new Write(null, null, false));
  }

  private synchronized Write add(Write write) {
    if (write.key != null) {
      latest.put(ByteBuffer.wrap(write.key), write);
    } else {
      clearing = write;
      latest.clear();
      while (!queue.isEmpty()) remove().replacedBy = write;
    }
    queue.add(write);
    queuedBytes += write.bytes() + OVERHEAD_BYTES;
    return write;
  }

  private synchronized Write remove() {
    Write write = queue.remove();
    queuedBytes -= write.bytes() + OVERHEAD_BYTES;
    return write;
  }

  /** Waits until the store has the queued writes that bear on this key. */
  void flush(byte[] key) {
    if (clearing instanceof Write write) await(write);
    if (latest.get(ByteBuffer.wrap(key)) instanceof Write write) await(write);
  }

  /** Waits until the store has the writes that are queued now. */
  void flush() {
    writing.lock();
    try {
      if (last() instanceof Write write) await(write);
    } finally {
      writing.unlock();
    }
  }

  private synchronized @Nullable Write last() {
    return queue.peekLast();
  }

  private void await(Write queued) {
    Write write = queued;
    writing.lock();
    try {
      while (!write.done) {
        if (write.replacedBy instanceof Write later) write = later;
        else if (!writeBatch()) startDraining(afterPause);
      }
    } finally {
      writing.unlock();
    }
    if (write.failure != null) throw write.failure;
  }

  private void startDraining(Executor on) {
    synchronized (this) {
      if (draining || closed) return;
      draining = true;
    }
    try {
      on.execute(this::drain);
    } catch (RuntimeException e) {
      synchronized (this) {
        draining = false;
      }
      throw e;
    }
  }

  private void drain() {
    while (continuesDraining()) {
      writing.lock();
      try {
        if (closed || writeBatch()) continue;
      } finally {
        writing.unlock();
      }
      afterPause.execute(this::drain);
      return;
    }
  }

  private synchronized boolean continuesDraining() {
    draining = !closed && !queue.isEmpty();
    return draining;
  }

  /** Returns false if the batch has failed. */
  private boolean writeBatch() {
    List<Write> batch = takeBatch();
    if (batch.isEmpty()) return true;
    try {
      if (batch.getFirst().key == null) range.store().deleteRange(ColumnFamily.CACHE, range.keys());
      else store(batch);
    } catch (RuntimeException | Error e) {
      fail(batch, e instanceof RuntimeException failure ? failure : new NoKVException(e.toString(), e));
      return false;
    }
    synchronized (this) {
      failing = false;
      batch.forEach(this::finish);
    }
    return true;
  }

  /** A clearing, which is always the first, and a put that is larger than a batch, go alone. */
  private synchronized List<Write> takeBatch() {
    var batch = new ArrayList<Write>();
    long room = Math.min(MAX_BATCH_BYTES, limit.maxBatchBytes());
    for (Write next; (next = queue.peek()) != null;) {
      room -= next.bytes();
      if (!batch.isEmpty() && room < 0) break;
      batch.add(remove());
      if (next.key == null) break;
    }
    return batch;
  }

  private void store(List<Write> writes) {
    long bytes = writes.stream().filter(write -> write.value != null).mapToLong(Write::bytes).sum();
    boolean fits = bytes == 0 || limit.reserve(bytes);
    try {
      long expiry = range.expiry();
      var batch = new WriteBatch();
      for (Write write : writes) {
        if (write.key == null) continue;
        if (write.value != null && fits) batch.put(ColumnFamily.CACHE, write.key, write.value, expiry);
        else batch.delete(ColumnFamily.CACHE, write.key);
        if (write.value != null && !fits) evictions.inc();
      }
      range.store().write(batch);
    } finally {
      if (bytes > 0 && fits) limit.written(bytes);
    }
  }

  private synchronized void fail(List<Write> batch, RuntimeException failure) {
    // A single value may be too large. Otherwise the store has failed, and no caller waits for one more attempt.
    boolean onlyThisPut = batch.size() == 1 && batch.getFirst().value != null;
    while (!onlyThisPut && !queue.isEmpty()) batch.add(remove());
    if (!failing && batch.stream().anyMatch(write -> !write.awaited)) {
      failing = true;
      LOG.warn("cache \"{}\" cannot write; the keys count as absent until they are deleted: {}", range.name(),
          failure.toString());
    }
    List<Write> repeated = failure instanceof ClosedException
        ? List.of()
        : batch.stream().filter(this::isLatest).toList();
    if (repeated.size() > MAX_FAILED_KEYS) {
      LOG.warn("cache \"{}\" is cleared, because {} of its writes have failed", range.name(), repeated.size());
    }
    if (repeated.size() > MAX_FAILED_KEYS || repeated.stream().anyMatch(write -> write.key == null)) {
      add(new Write(null, null, false));
    } else {
      for (Write write : repeated) add(new Write(write.key, null, false));
    }
    for (Write write : batch) {
      write.failure = failure;
      finish(write);
    }
  }

  private boolean isLatest(Write write) {
    return write.equals(write.key == null ? clearing : latest.get(ByteBuffer.wrap(write.key)));
  }

  private synchronized void finish(Write write) {
    if (write.key != null) latest.remove(ByteBuffer.wrap(write.key), write);
    else if (write.equals(clearing)) clearing = null;
    write.done = true;
  }

  /** Writes what is queued; false = that has failed. Later writes wait for the store, whatever their thread. */
  boolean close() {
    synchronized (this) {
      closed = true;
    }
    try {
      flush();
    } catch (RuntimeException e) {
      LOG.debug("the last write of cache \"{}\" has failed", range.name(), e);
    }
    if (last() == null) return true;
    LOG.warn("cache \"{}\" is closed with writes that the store did not take, so all caches will be cleared",
        range.name());
    return false;
  }
}
