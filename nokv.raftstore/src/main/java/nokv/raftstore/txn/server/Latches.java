package nokv.raftstore.txn.server;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Consumer;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.txn.server.MemoryLockTable.Range;
import org.jspecify.annotations.Nullable;

/**
 * Serializes commands that access the same keys or ranges, in order of arrival. A command waits only for earlier ones
 * that overlap it, which rules out deadlocks. No thread blocks: the thread that releases a latch continues the next
 * waiting command. Thread-safe.
 */
final class Latches {
  /** The last request for each key. It waits for all earlier ones. */
  private final Map<RegionOrderedKey, LatchRequest> lastRequests = new HashMap<>();
  private final List<LatchRequest> rangeRequests = new ArrayList<>();
  private int waiting;
  /** The commands that this thread continues in {@link #release}; null outside of it. */
  private final ThreadLocal<@Nullable Queue<LatchRequest>> continuing = new ThreadLocal<>();

  /** The latches of one command. */
  static final class LatchRequest {
    private final List<RegionOrderedKey> keys;
    private final List<Range> ranges;
    private final Consumer<LatchRequest> onAcquired;
    private final List<LatchRequest> successors = new ArrayList<>(0);
    private int predecessors;

    private LatchRequest(List<RegionOrderedKey> keys, List<Range> ranges, Consumer<LatchRequest> onAcquired) {
      this.keys = keys;
      this.ranges = ranges;
      this.onAcquired = onAcquired;
    }

    private void waitFor(@Nullable LatchRequest earlier) {
      if (earlier == null || equals(earlier)) return;
      if (!earlier.successors.isEmpty() && equals(earlier.successors.getLast())) return;
      earlier.successors.add(this);
      predecessors++;
    }

    private boolean overlaps(Range range) {
      for (RegionOrderedKey key : keys) if (range.contains(key)) return true;
      for (Range own : ranges) if (range.overlaps(own)) return true;
      return false;
    }
  }

  /**
   * Requests the latches of keys and ranges.
   *
   * @param then runs when all are held, on this thread or the one that released the last; must return soon, and later
   *     pass its argument to {@link #release}
   */
  void acquire(List<RegionOrderedKey> keys, List<Range> ranges, Consumer<LatchRequest> then) {
    var request = new LatchRequest(keys, ranges, then);
    if (enqueue(request)) then.accept(request);
  }

  /** Returns true if the request need not wait. */
  private synchronized boolean enqueue(LatchRequest request) {
    for (RegionOrderedKey key : request.keys) request.waitFor(lastRequests.put(key, request));
    for (LatchRequest earlier : rangeRequests) {
      for (Range range : earlier.ranges) if (request.overlaps(range)) request.waitFor(earlier);
    }
    for (Range range : request.ranges) {
      lastRequests.forEach((key, earlier) -> {
        if (range.contains(key)) request.waitFor(earlier);
      });
    }
    if (!request.ranges.isEmpty()) rangeRequests.add(request);
    if (request.predecessors > 0) waiting++;
    return request.predecessors == 0;
  }

  /** Returns the number of commands that wait for a latch. */
  synchronized int waiting() {
    return waiting;
  }

  /** Returns true if a command has the latch of a key, or waits for it. */
  synchronized boolean isRequested(RegionOrderedKey key) {
    return lastRequests.containsKey(key);
  }

  void release(LatchRequest held) {
    var ready = new ArrayList<LatchRequest>(0);
    synchronized (this) {
      for (RegionOrderedKey key : held.keys) lastRequests.remove(key, held);
      if (!held.ranges.isEmpty()) rangeRequests.remove(held);
      for (LatchRequest next : held.successors) if (--next.predecessors == 0) ready.add(next);
      waiting -= ready.size();
    }
    // Outside the monitor, because the commands may acquire or release latches themselves.
    if (!ready.isEmpty()) continueAll(ready);
  }

  /** A command that is refused releases its latches at once. By recursion, a hot key would overflow the stack. */
  private void continueAll(List<LatchRequest> ready) {
    if (continuing.get() instanceof Queue<LatchRequest> outer) {
      outer.addAll(ready);
      return;
    }
    var queue = new ArrayDeque<>(ready);
    continuing.set(queue);
    try {
      for (LatchRequest next; (next = queue.poll()) != null;) next.onAcquired.accept(next);
    } finally {
      continuing.remove();
    }
  }
}
