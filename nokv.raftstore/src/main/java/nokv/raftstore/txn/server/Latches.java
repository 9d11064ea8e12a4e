package nokv.raftstore.txn.server;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.Predicate;
import nokv.raftstore.key.RegionOrderedKey;
import org.jspecify.annotations.Nullable;

/**
 * Serializes commands that access the same keys or ranges, in order of arrival. A command waits only for earlier ones
 * that overlap it, which rules out deadlocks. No thread blocks: the thread that releases a latch continues the next
 * waiting command. A leader orders its commands so, and a client its writes. Thread-safe.
 *
 * @param <C> a command that can run together with those before it, see {@link #takeFollowers}
 */
public final class Latches<C> {
  /** The last request for each key. It waits for all earlier ones. */
  private final Map<RegionOrderedKey, LatchRequest<C>> lastRequests = new HashMap<>();
  private final List<LatchRequest<C>> rangeRequests = new ArrayList<>();
  private int waiting;
  /** The commands that this thread continues in {@link #release}; null outside of it. */
  private final ThreadLocal<@Nullable Queue<LatchRequest<C>>> continuing = new ThreadLocal<>();

  /** The latches of one command. */
  public static final class LatchRequest<C> {
    private final List<RegionOrderedKey> keys;
    private final List<FamilyRange> ranges;
    private final @Nullable C command;
    private final Consumer<LatchRequest<C>> onAcquired;
    private final List<LatchRequest<C>> successors = new ArrayList<>(0);
    private int predecessors;
    /** True while it runs with its predecessors. */
    private boolean taken;

    /**
     * @param command null = it always runs alone
     * @param onAcquired runs on the thread that has released the last latch; must return soon
     */
    public LatchRequest(List<RegionOrderedKey> keys, List<FamilyRange> ranges, @Nullable C command,
        Consumer<LatchRequest<C>> onAcquired) {
      this.keys = keys;
      this.ranges = ranges;
      this.command = command;
      this.onAcquired = onAcquired;
    }

    private void waitFor(@Nullable LatchRequest<C> earlier) {
      if (earlier == null || equals(earlier)) return;
      if (!earlier.successors.isEmpty() && equals(earlier.successors.getLast())) return;
      earlier.successors.add(this);
      predecessors++;
    }

    private boolean overlaps(FamilyRange range) {
      for (RegionOrderedKey key : keys) if (range.contains(key)) return true;
      for (FamilyRange own : ranges) if (range.overlaps(own)) return true;
      return false;
    }
  }

  /** Like {@link #enqueue} with latches, but also runs the request's action if it need not wait. */
  void acquire(LatchRequest<C> request) {
    if (enqueue(request, true)) request.onAcquired.accept(request);
  }

  /**
   * Lines a request up behind the earlier ones that overlap it.
   *
   * @param latches true = later requests wait for it, until its {@link #release}; false = it only waits
   * @return true if it need not wait; its action is then not run
   */
  public synchronized boolean enqueue(LatchRequest<C> request, boolean latches) {
    for (RegionOrderedKey key : request.keys) {
      request.waitFor(latches ? lastRequests.put(key, request) : lastRequests.get(key));
    }
    for (LatchRequest<C> earlier : rangeRequests) {
      for (FamilyRange range : earlier.ranges) if (request.overlaps(range)) request.waitFor(earlier);
    }
    for (FamilyRange range : request.ranges) {
      lastRequests.forEach((key, earlier) -> {
        if (range.contains(key)) request.waitFor(earlier);
      });
    }
    if (latches && !request.ranges.isEmpty()) rangeRequests.add(request);
    if (request.predecessors > 0) waiting++;
    return request.predecessors == 0;
  }

  /**
   * Takes the commands that wait only for a running one, or for those taken before them. Their actions are not run: the
   * caller executes them in the returned order, and then releases each, or {@linkplain #giveBack gives it back}.
   *
   * @param joins is asked once for each such command, under the monitor
   */
  public synchronized List<C> takeFollowers(LatchRequest<C> held, Predicate<C> joins) {
    if (held.successors.isEmpty()) return List.of();
    var commands = new ArrayList<C>();
    var takenPredecessors = new HashMap<LatchRequest<C>, Integer>();
    var unvisited = new ArrayDeque<>(List.of(held));
    for (LatchRequest<C> member; (member = unvisited.poll()) != null;) {
      for (LatchRequest<C> next : member.successors) {
        if (next.predecessors > 1 && takenPredecessors.merge(next, 1, Integer::sum) < next.predecessors) continue;
        if (next.command == null || !joins.test(next.command)) continue;
        next.taken = true;
        commands.add(next.command);
        unvisited.add(next);
      }
    }
    return commands;
  }

  /** Lets a taken command wait again. Call it before any command of its group is released. */
  public synchronized void giveBack(LatchRequest<C> follower) {
    assert follower.taken && follower.predecessors > 0;
    follower.taken = false;
  }

  /** Returns the number of commands that wait for a latch. */
  synchronized int waiting() {
    return waiting;
  }

  /** Returns true if a command has the latch of a key, or waits for it. */
  synchronized boolean isRequested(RegionOrderedKey key) {
    return lastRequests.containsKey(key);
  }

  /** Ends a command, after all that it has waited for. */
  public void release(LatchRequest<C> held) {
    var ready = new ArrayList<LatchRequest<C>>(0);
    synchronized (this) {
      assert held.predecessors == 0 : "the commands of a key end in their order";
      for (RegionOrderedKey key : held.keys) lastRequests.remove(key, held);
      if (!held.ranges.isEmpty()) rangeRequests.remove(held);
      for (LatchRequest<C> next : held.successors) {
        if (--next.predecessors > 0) continue;
        waiting--;
        if (!next.taken) ready.add(next);
      }
    }
    // Outside the monitor, because the commands may acquire or release latches themselves.
    if (!ready.isEmpty()) continueAll(ready);
  }

  /** A command that is refused releases its latches at once. By recursion, a hot key would overflow the stack. */
  private void continueAll(List<LatchRequest<C>> ready) {
    Queue<LatchRequest<C>> outer = continuing.get();
    if (outer != null) {
      outer.addAll(ready);
      return;
    }
    var queue = new ArrayDeque<>(ready);
    continuing.set(queue);
    try {
      for (LatchRequest<C> next; (next = queue.poll()) != null;) next.onAcquired.accept(next);
    } finally {
      continuing.remove();
    }
  }
}
