package nokv.engine.lsm.table;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedCollection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.Clock;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;

/*
 * How reads wait for the disk
 *
 * Problem: a disk needs up to milliseconds for a read, and serves thousands a second only if many are in flight. An
 * event loop that waits for one delays all its clients, and a virtual thread occupies its carrier.
 *
 * Idea: a reader asks the file system whether the bytes are in memory, and reads them itself if they are. Otherwise the
 * read becomes a fetch, which all readers of these bytes share, and which puts its result into a cache. A reader in
 * MemoryOnly throws RerunException, and a virtual thread parks. A platform thread runs the fetch itself unless it has
 * begun, so a simulation never waits for its own thread.
 *
 * Invariants:
 * - A fetch holds no reference to its table or segment. If that is deleted, the fetch fails. A failure is reported only
 *   to a blocking reader that has started the fetch; other readers try again.
 * - Only workers run the continuations of a miss, because a reader may hold locks.
 */
/** Runs the reads of one engine that wait for the disk. Thread-safe. */
public final class Fetcher implements AutoCloseable {
  /** Reads in flight: 64,000 a second from a volume that takes a millisecond for each. */
  public static final int MAX_WORKERS = 64;
  /** Beyond this, only blocking readers add fetches. Their threads limit those. */
  static final int MAX_QUEUED = 4096;
  /**
   * Waking a thread costs as much as a read from a local disk. So queued fetches share a waking worker, which wakes the
   * next one only if no worker has finished and taken them meanwhile.
   */
  private static final int FETCHES_PER_WAKING_WORKER = 8;

  private static final ScopedValue<Boolean> AHEAD = ScopedValue.newInstance();

  private final Executor threads;
  private final Clock clock;
  private final Map<Object, Fetch<?>> unfinished = new ConcurrentHashMap<>();
  /** Guarded by this, like {@link #workers}. */
  private final ArrayDeque<Fetch<?>> queue = new ArrayDeque<>();
  /** Fetches that no reader waits for yet. They move to {@link #queue} when one does. */
  private final LinkedHashSet<Fetch<?>> ahead = new LinkedHashSet<>();
  private int workers;
  /** Workers that have not taken their first fetch yet. */
  private int waking;
  private final AtomicLong started = new AtomicLong();
  /** The sum of the ends of all fetches, minus that of their starts. Guarded by this, like changes of unfinished. */
  private long nanos;
  private volatile boolean closed;

  /** @param threads platform threads, which may wait for the device */
  public Fetcher(Executor threads, Clock clock) {
    this.threads = threads;
    this.clock = clock;
  }

  /** Returns a fetcher without threads, for tools that read tables outside of an engine. */
  public static Fetcher direct() {
    return new Fetcher(Runnable::run, Clock.SYSTEM);
  }

  /**
   * Returns false if this thread can read without asking whether the bytes are in memory, which costs a system call:
   * it may wait, and there is no fetch to share.
   */
  public boolean isNeeded() {
    return Thread.currentThread().isVirtual() || !unfinished.isEmpty() || MemoryOnly.isActive();
  }

  /**
   * Returns data that are not in memory. Other readers may get the same object.
   *
   * @param id equal for loads of the same data
   * @param load reads the data and caches them
   * @throws RerunException in {@link MemoryOnly}
   */
  public <T> T fetch(Object id, Supplier<T> load) {
    if (MemoryOnly.isActive()) throw RerunException.miss(start(id, load));
    var own = new Fetch<>(id, load);
    Fetch<T> shared = submit(own);
    try {
      return shared.await();
    } catch (RuntimeException e) {
      if (shared == own) throw e;
      return await(load);
    }
  }

  /** Runs lookups whose fetches yield to all others, so that one wide MGET does not delay every other miss. */
  public static <T> T ahead(Supplier<T> lookups) {
    return ScopedValue.where(AHEAD, true).call(lookups::get);
  }

  /** Waits for a read whose result no cache keeps, also in {@link MemoryOnly}. */
  public <T> T await(Supplier<T> read) {
    return Thread.currentThread().isVirtual() ? submit(new Fetch<>(new Object(), read)).await() : read.get();
  }

  /**
   * Starts a load like {@link #fetch}, unless the queue is full. The stage never fails. It completes when the load has
   * ended, or when the queue has room.
   */
  public CompletionStage<?> start(Object id, Supplier<?> load) {
    synchronized (this) {
      SequencedCollection<Fetch<?>> own = AHEAD.isBound() ? ahead : queue;
      if (own.size() >= MAX_QUEUED) return own.getLast().ended;
    }
    return submit(new Fetch<>(id, load)).ended;
  }

  /** Returns an unfinished fetch of the same data, or else queues and returns this one. */
  @SuppressWarnings("unchecked") // equal IDs have results of one type
  private <T> Fetch<T> submit(Fetch<T> fetch) {
    boolean awaited = !AHEAD.isBound();
    synchronized (this) {
      Fetch<?> earlier = unfinished.putIfAbsent(fetch.id, fetch);
      if (earlier != null) {
        if (awaited && ahead.remove(earlier)) queue.add(earlier);
        return (Fetch<T>) earlier;
      }
      fetch.number = started.incrementAndGet();
      nanos -= clock.nanos();
      (awaited ? queue : ahead).add(fetch);
    }
    wakeIfNeeded();
    return fetch;
  }

  private void wakeIfNeeded() {
    synchronized (this) {
      if (workers == MAX_WORKERS || queue.size() + ahead.size() <= waking * FETCHES_PER_WAKING_WORKER) return;
      workers++;
      waking++;
    }
    try {
      threads.execute(this::work);
    } catch (RuntimeException | Error e) {
      // The environment is closed, or the process may start no further thread.
      work();
    }
  }

  private void work() {
    Fetch<?> fetch;
    synchronized (this) {
      waking--;
      fetch = next();
    }
    wakeIfNeeded();
    for (; fetch != null; fetch = next()) {
      fetch.finish();
      fetch.ended.complete(null);
    }
  }

  private synchronized @Nullable Fetch<?> next() {
    if (!queue.isEmpty()) return queue.remove();
    if (!ahead.isEmpty()) return ahead.removeFirst();
    workers--;
    return null;
  }

  /** Number of fetches so far. */
  public long started() {
    return started.get();
  }

  private synchronized void onFinished(Object id) {
    unfinished.remove(id);
    nanos += clock.nanos();
  }

  /** Total time of all fetches, also in the queue. Unfinished ones count, or a disk that hangs would look idle. */
  public synchronized long millis() {
    return (nanos + unfinished.size() * clock.nanos()) / 1_000_000;
  }

  /** Returns for how long the oldest running fetch has waited for the disk. Its time in the queue does not count. */
  public long longestRunningMillis() {
    long now = clock.nanos();
    long longest = 0;
    for (Fetch<?> fetch : unfinished.values()) if (fetch.isReading) longest = Math.max(longest, now - fetch.readNanos);
    return longest / 1_000_000;
  }

  /** Number of fetches that are running or queued. */
  public int pending() {
    return unfinished.size();
  }

  /** Waits for the running fetches. Queued and later ones fail without a read. */
  @Override
  public void close() {
    closed = true;
    var left = new ArrayList<>(unfinished.values());
    // The order of the map differs between runs, which a simulation could not repeat.
    if (left.size() > 1) left.sort(Comparator.comparingLong(fetch -> fetch.number));
    for (Fetch<?> fetch : left) fetch.finish();
  }

  private final class Fetch<T> {
    final Object id;
    /** Its place in the order of all fetches. */
    volatile long number;
    final CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
    /** When its read began. Published by {@link #isReading}. */
    long readNanos;
    volatile boolean isReading;
    private final Supplier<T> load;
    private final AtomicBoolean begun = new AtomicBoolean();
    /** Apart from {@link #ended}, because a thread that waits for a future helps to run its continuations. */
    private final CompletableFuture<@Nullable T> result = new CompletableFuture<>();
    private @Nullable Throwable failure;

    Fetch(Object id, Supplier<T> load) {
      this.id = id;
      this.load = load;
    }

    /** Runs the load, or waits for the thread that does. */
    void finish() {
      if (begun.getAndSet(true)) {
        result.join();
        return;
      }
      T loaded = null;
      try {
        loaded = load();
      } catch (Throwable e) {
        failure = e;
      }
      result.complete(loaded);
    }

    private T load() {
      try {
        if (closed) throw new ClosedException("the store was closed");
        readNanos = clock.nanos();
        isReading = true;
        return load.get();
      } finally {
        onFinished(id);
      }
    }

    T await() {
      if (!Thread.currentThread().isVirtual()) finish();
      T loaded = FetchWaits.await(result::join);
      if (loaded != null) return loaded;
      if (failure instanceof Error error) throw error;
      throw failure instanceof RuntimeException e ? e : new IllegalStateException(failure);
    }
  }
}
