package nokv.admin;

import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.runtime.memory.SpareHeap;

/*
 * How the memory of requests is limited
 *
 * A request reserves an estimate of its heap before it allocates, in three steps:
 *
 * 1. Its body, from a pool of its own. Requests that wait with a body thus never hold what the running ones need.
 * 2. The parsed body and the work of its route, see `RouteNeeds`.
 * 3. Only its response, until the client has read it.
 *
 * Requests wait in order, so that a large one gets its turn. No request gets a whole pool, and small ones pass the
 * queue, so metrics are served beside a large write. Probes reserve nothing, and the queues are short enough to leave
 * them connections.
 */

/** A pool of heap memory that the requests of the admin endpoint share. Thread-safe. */
final class RequestMemory {
  static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();
  /** Limit for the stored bytes in a response of which the client can request the rest. */
  static final int PAGE_BYTES = (int) Math.min(4 << 20, HEAP_BYTES / 64);
  /** Heap for each stored byte of a response: hex doubles it, and the JSON is copied while it grows. */
  static final int RESPONSE_FACTOR = 12;
  static final int MAX_WAITING = 100;
  private static final int SMALL_KIB = 1024;
  /** Heap for each byte of a body: the body, its text, the parser's buffers, the value and its copies in a commit. */
  private static final int BODY_FACTOR = 8;
  /** Heap for each object, list, name and value in a body, with its share of a transaction. */
  private static final int TOKEN_BYTES = 80;

  private final int limitKib;
  private final Duration maxWait;
  private final FreeKib free;
  private final Semaphore queue = new Semaphore(MAX_WAITING);

  @SuppressWarnings("serial")
  private static final class FreeKib extends Semaphore {
    FreeKib(int kib) {
      super(kib, true);
    }

    void overdraw(int kib) {
      reducePermits(kib);
    }
  }

  RequestMemory(long limitBytes, Duration maxWait) {
    this.limitKib = kib(limitBytes);
    this.maxWait = maxWait;
    this.free = new FreeKib(limitKib);
  }

  private static int kib(long bytes) {
    return (int) Math.min(Math.ceilDiv(bytes, 1024), Integer.MAX_VALUE);
  }

  /** Estimates the heap for parsing and executing a JSON body. Many short values take far more than one long one. */
  static long parsedBytes(byte[] json) {
    long tokens = 0;
    boolean quoted = false;
    boolean escaped = false;
    for (byte each : json) {
      if (each == '"' && !escaped) quoted = !quoted;
      else if (!quoted && (each == '{' || each == '[' || each == ':' || each == ',')) tokens++;
      escaped = each == '\\' && !escaped;
    }
    return (long) BODY_FACTOR * json.length + TOKEN_BYTES * tokens;
  }

  /** Returns the most that one request can reserve. */
  long largestBytes() {
    return (limitKib - limitKib / 8) * 1024L;
  }

  /** Returns an empty reservation. */
  Reservation reservation() {
    return new Reservation();
  }

  private boolean await(int kib) {
    if (!queue.tryAcquire()) return false;
    try {
      return free.tryAcquire(kib, maxWait.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ClosedException("the node is stopping", e);
    } finally {
      queue.release();
    }
  }

  /** What one request holds. Not thread-safe. */
  final class Reservation implements AutoCloseable {
    private int heldKib;

    private Reservation() {}

    /**
     * Waits for memory, at most for {@link #largestBytes}. Call it once.
     *
     * @throws BusyException if the queue is full, or the wait is over
     */
    void acquire(long bytes) {
      assert heldKib == 0 : "requests that wait while they hold memory could block each other";
      int kib = kib(Math.min(bytes, largestBytes()));
      if (kib == 0) return;
      if (!(kib <= SMALL_KIB && free.tryAcquire(kib)) && !await(kib)) {
        throw new BusyException("other requests hold the admin endpoint's " + limitKib / 1024
            + " MiB of memory; try again, send fewer at once, or give the node more heap (-Xmx)");
      }
      heldKib = kib;
      SpareHeap.OF_PROCESS.require(1024L * (limitKib - (long) free.availablePermits()));
    }

    /** Holds exactly these bytes from now on. They are allocated already, so it never waits. */
    void keep(long bytes) {
      int change = kib(bytes) - heldKib;
      if (change > 0) free.overdraw(change);
      else free.release(-change);
      heldKib += change;
    }

    @Override
    public void close() {
      keep(0);
    }
  }
}
