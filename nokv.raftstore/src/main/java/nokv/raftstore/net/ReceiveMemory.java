package nokv.raftstore.net;

import java.util.concurrent.atomic.AtomicLong;
import nokv.runtime.memory.SpareHeap;
import nokv.spi.MemoryBudget;

/*
 * How a store limits the large messages that it holds
 *
 * While a store executes a write, it holds the value about six times: in the request, the raft entry, the record of
 * the log, the writes to apply, and the messages to other stores that are not sent yet. A follower holds it four
 * times. So a few large values can exceed the heap, which ends the process. gRPC limits only what waits in its
 * flow-control window.
 *
 * Therefore the sender of a large message tells its size first, and the store reads the message only when it has room:
 *
 * - A request that has no room is refused at once. It counts until its response is known, even if its client has gone.
 * - A raft message waits, and so does the leader, which has a limit for the appends in flight. It counts until its
 *   entries are stored and applied. Only the disk of this store is needed for that: if it also waited for the entries
 *   that this store leads, two stores could wait for each other.
 *
 * Both kinds have the same limit, and separate sums.
 *
 * A small request can have a large answer, which is known only when its values were read. The answer counts until the
 * connection has sent it. If it has no room, the store drops it, and the client repeats its read.
 */
/** Limits the large messages that a store holds, by the size of its heap. Thread-safe. */
final class ReceiveMemory {
  /** The copies of a request and of a raft message, and room for the garbage collector to place large arrays. */
  private static final int COPIES = 14;
  /** Messages of this size are always received, one at a time. */
  private static final long MIN_LIMIT_BYTES = 1 << 20;
  /** Largest message that is received without an announcement, in relation to the limit. */
  private static final int UNANNOUNCED = 3;
  private static final long MIN_UNANNOUNCED_BYTES = 8 << 20;

  /** Part of the limit that small entries take at most. */
  private static final int SMALL_ENTRIES_DIVISOR = 8;

  /** An answer has at most two copies, so the limit for answers is this multiple of that for requests. */
  private static final int ANSWERS_PER_REQUEST = 3;
  private static final int ANSWER_COPIES = 2;

  private final long limitBytes;
  private final AtomicLong requestBytes = new AtomicLong();
  private final AtomicLong arrivingBytes = new AtomicLong();
  private final AtomicLong answerBytes = new AtomicLong();

  ReceiveMemory(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  /** Returns the memory of this process. Call it when all caches are open. */
  static ReceiveMemory of(MemoryBudget budget) {
    return new ReceiveMemory(limit(Runtime.getRuntime().maxMemory(), budget.claimedHeapBytes()));
  }

  static long limit(long heap, long caches) {
    return Math.max(MIN_LIMIT_BYTES, (heap - caches) / COPIES);
  }

  /** Shrinks the caches for messages of this size and their copies. */
  static void requireHeap(long bytes) {
    SpareHeap.OF_PROCESS.require(COPIES * bytes);
  }

  long limitBytes() {
    return limitBytes;
  }

  /** Returns the limit for a single message of any kind, as a last resort against senders that do not announce it. */
  int maxMessageBytes() {
    return (int) Math.clamp(UNANNOUNCED * limitBytes, MIN_UNANNOUNCED_BYTES, GrpcTransport.MESSAGE_BYTES);
  }

  /** Reserves memory for a request. Returns false if there is none now. */
  boolean tryReserveRequest(long bytes) {
    long held = requestBytes.addAndGet(bytes);
    if (held <= limitBytes) {
      requireHeap(held);
      return true;
    }
    requestBytes.addAndGet(-bytes);
    return false;
  }

  void releaseRequest(long bytes) {
    requestBytes.addAndGet(-bytes);
  }

  /**
   * Reserves memory for a raft message until it has arrived. A message that exceeds the limit alone is received when
   * little else is held: the leader may have slightly more memory than this store.
   *
   * @param pendingBytes size of the entries that were received before and are not applied yet
   */
  boolean tryReserveArrival(long bytes, long pendingBytes) {
    long before = arrivingBytes.getAndAdd(bytes);
    long held = before + pendingBytes;
    if (held <= limitBytes / SMALL_ENTRIES_DIVISOR || held + bytes <= limitBytes) {
      requireHeap(held + bytes);
      return true;
    }
    arrivingBytes.addAndGet(-bytes);
    return false;
  }

  void releaseArrival(long bytes) {
    arrivingBytes.addAndGet(-bytes);
  }

  /**
   * Reserves memory for the answer to a read. Returns false if there is none now. An answer of any size fits when no
   * other one is held.
   *
   * @param streamBytes what the answer's stream holds already. It gets half of the limit, so that a client that has
   *     stopped reading leaves room for the others
   */
  boolean tryReserveAnswer(long bytes, long streamBytes) {
    long limit = ANSWERS_PER_REQUEST * limitBytes;
    if (streamBytes > limit / 2) return false;
    long held = answerBytes.addAndGet(bytes);
    if (held <= Math.max(limit, bytes)) {
      SpareHeap.OF_PROCESS.require(ANSWER_COPIES * held);
      return true;
    }
    answerBytes.addAndGet(-bytes);
    return false;
  }

  void releaseAnswers(long bytes) {
    if (bytes > 0) answerBytes.addAndGet(-bytes);
  }
}
