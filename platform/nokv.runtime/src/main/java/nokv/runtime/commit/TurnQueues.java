package nokv.runtime.commit;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import nokv.spi.txn.FamilyKey;
import org.jspecify.annotations.Nullable;

/*
 * How the losers of conflicts take turns
 *
 * A key has a queue while a call that has lost on it is running. One call holds the turn and makes its attempts; the
 * others wait, the oldest first. A turn only saves attempts. The store still checks every commit, so a call may run
 * without its turn at any time.
 *
 * Several keys. A call keeps the turns of all keys on which it has lost, or it could lose on two keys alternately
 * forever. It takes them in key order, and first gives up those above a new key. So calls never wait in a cycle.
 *
 * Stalls. The holder runs the application's code, which may block: on an outage, or on a lock that a waiting thread
 * holds. So a turn has a lease. If the holder begins no attempt for that long, the queue is dissolved and all its calls
 * run. To pass the turn on instead would make the last call wait for one lease after another.
 *
 * Invariants:
 * - A queue is in the map exactly while it has a holder. A call holds at most MAX_KEYS turns, so the memory is bounded
 *   by the number of threads.
 * - A waiting call holds only turns of smaller keys.
 */
/** The fair queues of one store's contended keys. Thread-safe. */
final class TurnQueues {
  static final int MAX_KEYS = 8;

  private final ReentrantLock lock = new ReentrantLock();
  /** Changed under the lock. */
  private final Map<FamilyKey, KeyQueue> queues = new ConcurrentHashMap<>();
  private final AtomicLong tickets = new AtomicLong();

  private static final class KeyQueue {
    final FamilyKey key;
    final PriorityQueue<Contender> waiting = new PriorityQueue<>(Comparator.comparingLong(each -> each.ticket));
    /** Null = the queue has ended. */
    @Nullable
    Contender holder;
    /** Grows with each new holder and each attempt. */
    long progress;

    KeyQueue(FamilyKey key, Contender holder) {
      this.key = key;
      this.holder = holder;
    }
  }

  boolean isEmpty() {
    return queues.isEmpty();
  }

  boolean isContended(FamilyKey key) {
    return queues.containsKey(key);
  }

  /** One call of {@code transact}, from its first conflict on. Only its thread uses it. */
  final class Contender {
    private final long ticket = tickets.getAndIncrement();
    private final Condition turn = lock.newCondition();
    private final TreeSet<FamilyKey> keys = new TreeSet<>();
    /** In key order. Some may have been dissolved. */
    private final List<KeyQueue> held = new ArrayList<>();
    private long leaseNanos;

    boolean holdsAny() {
      return !held.isEmpty();
    }

    /**
     * Waits until this call has the turn of a key and of its earlier keys, a queue is dissolved, or the time is over.
     *
     * @param lease the time for which others wait for the next attempt
     * @return false if the call had that turn already, or cannot take more
     */
    boolean await(FamilyKey key, long lease, long maxNanos) throws InterruptedException {
      lock.lock();
      try {
        leaseNanos = lease;
        held.removeIf(queue -> !equals(queue.holder));
        for (KeyQueue queue : held) queue.progress++;
        if (keys.size() < MAX_KEYS) keys.add(key);
        boolean isNew = keys.contains(key) && held.stream().noneMatch(queue -> queue.key.equals(key));
        long left = maxNanos;
        int index = 0;
        for (FamilyKey next : keys) {
          if (index == held.size() || !held.get(index).key.equals(next)) {
            while (held.size() > index) passOn(held.removeLast());
            left = take(next, left);
            if (held.size() == index) break;
          }
          index++;
        }
        return isNew;
      } finally {
        lock.unlock();
      }
    }

    /** Returns the time that is left. */
    private long take(FamilyKey key, long maxNanos) throws InterruptedException {
      assert held.isEmpty() || held.getLast().key.compareTo(key) < 0 : "turns are taken in key order";
      KeyQueue queue = queues.computeIfAbsent(key, _ -> new KeyQueue(key, this));
      long left = maxNanos;
      if (!equals(queue.holder)) queue.waiting.add(this);
      try {
        while (left > 0 && queue.holder instanceof Contender other && !equals(other)) {
          long seen = queue.progress;
          long lease = other.leaseNanos;
          long wait = Math.min(left, lease);
          long waited = wait - turn.awaitNanos(wait);
          left -= waited;
          if (waited >= lease && queue.progress == seen) dissolve(queue);
        }
        return left;
      } finally {
        // An interrupted call may have got the turn meanwhile, and must pass it on.
        if (equals(queue.holder)) held.add(queue);
        else queue.waiting.remove(this);
      }
    }

    /** Gives each turn to the oldest call that waits for it. */
    void release() {
      end(false);
    }

    /** Lets all calls that wait for this one run, because each would take as long to fail. */
    void releaseAll() {
      end(true);
    }

    private void end(boolean all) {
      if (held.isEmpty()) return;
      lock.lock();
      try {
        for (KeyQueue queue : held) {
          if (all && equals(queue.holder)) dissolve(queue);
          else passOn(queue);
        }
        held.clear();
      } finally {
        lock.unlock();
      }
    }

    private void passOn(KeyQueue queue) {
      if (!equals(queue.holder)) return;
      Contender next = queue.waiting.poll();
      queue.holder = next;
      queue.progress++;
      if (next == null) queues.remove(queue.key, queue);
      else next.turn.signal();
    }

    private void dissolve(KeyQueue queue) {
      queues.remove(queue.key, queue);
      queue.holder = null;
      for (Contender waiting : queue.waiting) waiting.turn.signal();
      queue.waiting.clear();
    }
  }
}
