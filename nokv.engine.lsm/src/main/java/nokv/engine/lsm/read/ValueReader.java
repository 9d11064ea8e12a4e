package nokv.engine.lsm.read;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.NoKVException;
import nokv.engine.lsm.table.Fetcher;
import nokv.spi.MemoryBudget;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;

/** Reads values of the value store through the {@link ValueCache} and the {@link Fetcher}. Thread-safe. */
public final class ValueReader {
  /** Leaves most of the fetcher's workers to clients. */
  private static final int PARALLEL_READS = 16;
  private static final long MAX_PASS_BYTES = 32 << 20;
  private static final int PASSES_PER_BUDGET = 64;
  /** Large values that wait for the disk take at most the budget divided by this, and so do all other values. */
  private static final int FETCHED_BYTES_DIVISOR = 16;
  /** Smaller values are too small to matter in any heap. */
  private static final long MIN_LARGE_BYTES = 128 << 10;

  private final ValueStore values;
  private final ValueCache cache;
  private final Fetcher fetcher;
  private final MemoryBudget memory;
  /** Values above this size are large: if each worker of the fetcher held one, they would exceed the limit. */
  private final long largeBytes;
  private final LargeReads largeReads;

  public ValueReader(ValueStore values, ValueCache cache, Fetcher fetcher, MemoryBudget memory) {
    this.values = values;
    this.cache = cache;
    this.fetcher = fetcher;
    this.memory = memory;
    long fetchedBytes = Math.max(memory.limitBytes() / FETCHED_BYTES_DIVISOR, MIN_LARGE_BYTES * Fetcher.MAX_WORKERS);
    largeBytes = fetchedBytes / Fetcher.MAX_WORKERS;
    largeReads = new LargeReads(fetchedBytes);
  }

  /** Returns true if a commit keeps such a value inline, so that only a job can have moved it to the value store. */
  boolean isMedium(byte[] value) {
    return value.length < values.thresholdBytes();
  }

  /** Returns a value, which the caller owns. */
  byte[] read(ValuePointer pointer) {
    return read(pointer, true);
  }

  /** Like {@link #read}, for a pass over many values. Only a miss adds the value to the cache. */
  byte[] readOnce(ValuePointer pointer) {
    return read(pointer, false);
  }

  /** Like {@link #isMedium(byte[])}, but counts the key, too. Jobs have written such values in the order of keys. */
  boolean isMedium(ValuePointer pointer) {
    return pointer.length() < values.thresholdBytes();
  }

  /** Begins the pass of a cursor, which is limited to a small part of the memory budget. */
  ValueStore.Pass beginPass() {
    return values.beginPass(Math.min(MAX_PASS_BYTES, memory.limitBytes() / PASSES_PER_BUDGET));
  }

  /** Like {@link #read} or {@link #readOnce}, but a pass reads ahead in medium values. */
  byte[] read(ValuePointer pointer, ValueStore.Pass pass, boolean worthCaching) {
    if (pass.isBuffered(pointer)) return pass.read(pointer);
    if (!isMedium(pointer) || MemoryOnly.isActive() || cache.peek(pointer) != null) return read(pointer, worthCaching);
    // A job's thread may wait, and the page cache would cost it two system calls for each value.
    boolean isJob = !worthCaching && !Thread.currentThread().isVirtual();
    if (!isJob && values.isCached(pointer)) return read(pointer, worthCaching);
    return fetcher.await(() -> pass.read(pointer));
  }

  /**
   * Reads values in parallel, and caches none. Blocks.
   *
   * @return the values that were not in memory and could be read; {@link #readOnce} reports errors
   */
  Map<ValuePointer, byte[]> readMissing(List<ValuePointer> pointers) {
    var missing = new ConcurrentLinkedQueue<ValuePointer>();
    for (ValuePointer pointer : pointers) if (!values.isCached(pointer)) missing.add(pointer);
    var found = new ConcurrentHashMap<ValuePointer, byte[]>();
    Supplier<Object> drain = () -> {
      try {
        while (missing.poll() instanceof ValuePointer pointer) found.put(pointer, values.read(pointer));
      } catch (NoKVException e) {
        missing.clear();
      }
      return found;
    };
    List<Object> ids = Stream.generate(Object::new).limit(Math.min(PARALLEL_READS, missing.size())).toList();
    for (Object id : ids) fetcher.start(id, drain);
    for (Object id : ids) fetcher.fetch(id, drain);
    return found;
  }

  private byte[] read(ValuePointer pointer, boolean worthCaching) {
    byte[] value = cache.get(pointer);
    if (value != null) return value;
    boolean fetches = fetcher.isNeeded() && !values.isCached(pointer);
    if (fetches && MemoryOnly.isActive()) throw RerunException.miss(start(pointer));
    if (fetches && worthCaching && isShareable(pointer)) return fetchShared(pointer);
    value = fetches ? fetchAlone(pointer) : values.read(pointer);
    if (worthCaching) cache.onRead(pointer, value);
    return value;
  }

  /** The limiter knows a client by its thread, and lets every read of a worker pass. So both fetches ask it first. */
  private byte[] fetchShared(ValuePointer pointer) {
    memory.beforeRead(pointer.length());
    return fetcher.fetch(pointer, () -> load(pointer)).clone();
  }

  private byte[] fetchAlone(ValuePointer pointer) {
    if (!Thread.currentThread().isVirtual()) return values.read(pointer);
    memory.beforeRead(pointer.length());
    Supplier<byte[]> read = () -> fetcher.await(() -> values.read(pointer));
    return pointer.length() > largeBytes ? largeReads.run(pointer.length(), read) : read.get();
  }

  /** Returns true if a fetch may load a value into the cache, for all its readers. */
  private boolean isShareable(ValuePointer pointer) {
    return pointer.length() <= largeBytes && cache.fits(pointer);
  }

  /** Starts to fetch a value unless it is in memory. Returns false if it is. */
  boolean prefetch(ValuePointer pointer) {
    if (cache.peek(pointer) != null || values.isCached(pointer)) return false;
    start(pointer);
    return true;
  }

  /** A large value is left to a blocking read, which waits for its memory. */
  private CompletionStage<?> start(ValuePointer pointer) {
    return isShareable(pointer) ? fetcher.start(pointer, () -> load(pointer)) : CompletableFuture.completedFuture(null);
  }

  private byte[] load(ValuePointer pointer) {
    // Another fetch may have ended since the reader has looked.
    byte[] value = cache.peek(pointer);
    if (value == null) {
      value = values.read(pointer);
      cache.onFetch(pointer, value);
    }
    return value;
  }
}
