package nokv.runtime.memory;

import java.util.IdentityHashMap;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import nokv.spi.MemoryBudget;

/*
 * How caches borrow the heap
 *
 * Problem: a server must accept a value of a quarter of its heap, but hardly ever gets one. Caches that always left
 * room for it would leave most of the heap idle.
 *
 * Idea: the limits of requests count only what the caches claim from the budget. The caches borrow the rest:
 *
 *   caches = min(5/8 usable, 7/8 usable - others) - required
 *
 * - `usable` is the heap for objects that live long.
 * - `others` is what these objects take beside the caches. It covers memory that grows slowly, and that of plugins,
 *   which announce nothing. Garbage must not count. G1 first marks it, and then frees a part in each of the next
 *   collections. So `others` may fall at any time, but rises only after old objects were collected: to the least that
 *   is seen during the next ten collections, or within ten seconds.
 * - `required` is the most that a request has lately announced, before it allocated. It fades with time, so callers
 *   release nothing.
 */

/** The part of a server's heap that its caches borrow. Thread-safe. */
public final class SpareHeap {
  /** The heap of this process. It lends nothing until the first {@link #update}. */
  public static final SpareHeap OF_PROCESS = new SpareHeap(Runtime.getRuntime().maxMemory());

  /** For young objects, and for the free regions that the collector copies them to. */
  private static final long YOUNG_BYTES = 128L << 20;
  /** A request for up to the heap divided by this number fits beside full caches. */
  private static final int SMALL_REQUEST_DIVISOR = 16;
  /** With four updates a second, a requirement halves in eleven seconds. */
  private static final int FADING_DIVISOR = 64;
  private static final int WATCHED_UPDATES = 40;
  private static final int WATCHED_COLLECTIONS = 10;

  /**
   * A cache that borrows.
   *
   * @param claimedBytes its size without a loan
   * @param usedBytes what it holds now
   * @param onResize receives each change of the loan. It evicts before it returns, and must not call this class
   */
  public record Borrower(long claimedBytes, LongSupplier usedBytes, LongConsumer onResize) {}

  /** Marks the budget of a server. */
  private static final class Grant {
    volatile boolean given;
  }

  private final long heapBytes;
  private final Map<Borrower, Long> loans = new IdentityHashMap<>();
  private long usableBytes;
  private long otherBytes;
  /** The watch after a collection of old objects: its remaining updates (0 = no watch), its end, and its least size. */
  private int watchedUpdates;
  private long lastWatchedCollection;
  private long leastOtherBytes;
  /** Changed under the lock, after the caches have shrunk. */
  private volatile long requiredBytes;

  SpareHeap(long heapBytes) {
    this.heapBytes = heapBytes;
  }

  /** Allows the caches of a budget to borrow. An application's heap is not ours, so only a server calls it. */
  public static void grantTo(MemoryBudget budget) {
    budget.shared(Grant.class, Grant::new).given = true;
    budget.setReadLimiter(SpareHeap::beforeRead);
  }

  /** Makes room for a read of a stored value. A read limiter that replaces this one must call it. */
  public static void beforeRead(long bytes) {
    // A read holds the value twice: in the record, and as a copy.
    OF_PROCESS.require(2 * bytes);
  }

  public static boolean isGrantedTo(MemoryBudget budget) {
    return budget.shared(Grant.class, Grant::new).given;
  }

  /** Adds a cache. Several caches get equal parts. */
  public synchronized void add(Borrower borrower) {
    loans.put(borrower, 0L);
    divide(requiredBytes);
  }

  /** Takes the loan of a cache back for good. */
  public synchronized void remove(Borrower borrower) {
    if (loans.remove(borrower) instanceof Long bytes) borrower.onResize.accept(-bytes);
    divide(requiredBytes);
  }

  /**
   * Shrinks the caches for requests that are about to allocate. Cheap if they need little, or no more than lately.
   * Call it again every second while the memory is in use. The caller must not hold a lock of a cache.
   *
   * @param bytes what all requests of the caller need, with their copies and the room to place large arrays
   */
  public void require(long bytes) {
    if (bytes <= heapBytes / SMALL_REQUEST_DIVISOR || bytes <= requiredBytes) return;
    synchronized (this) {
      long required = Math.clamp(bytes, requiredBytes, heapBytes);
      divide(required);
      requiredBytes = required;
    }
  }

  /**
   * Takes a measurement of the heap; call it four times a second.
   *
   * @param oldLimitBytes the most that the collector can keep as old objects
   * @param oldBytes their size, with their garbage
   * @param wereCollected true if they were collected since the last call
   * @param collections the number of all collections so far
   */
  public synchronized void update(long oldLimitBytes, long oldBytes, boolean wereCollected, long collections) {
    usableBytes = Math.min(oldLimitBytes, heapBytes - YOUNG_BYTES);
    long seen = oldBytes - loans.keySet().stream().mapToLong(cache -> cache.usedBytes.getAsLong()).sum();
    if (wereCollected && watchedUpdates == 0) {
      watchedUpdates = WATCHED_UPDATES;
      lastWatchedCollection = collections + WATCHED_COLLECTIONS;
      leastOtherBytes = seen;
    }
    leastOtherBytes = Math.min(leastOtherBytes, seen);
    otherBytes = Math.min(otherBytes, seen);
    if (watchedUpdates > 0 && (--watchedUpdates == 0 || collections >= lastWatchedCollection)) {
      watchedUpdates = 0;
      otherBytes = leastOtherBytes;
    }
    long faded = requiredBytes - requiredBytes / FADING_DIVISOR;
    requiredBytes = faded <= heapBytes / SMALL_REQUEST_DIVISOR ? 0 : faded;
    divide(requiredBytes);
  }

  private void divide(long required) {
    long cacheBytes = Math.min(usableBytes / 8 * 5, usableBytes / 8 * 7 - otherBytes) - required;
    for (Map.Entry<Borrower, Long> loan : loans.entrySet()) {
      long bytes = Math.max(0, cacheBytes / loans.size() - loan.getKey().claimedBytes);
      long change = bytes - loan.setValue(bytes);
      if (change != 0) loan.getKey().onResize.accept(change);
    }
  }
}
