package nokv.raftstore.txn.server;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.raftstore.key.RegionOrderedKey;
import org.jspecify.annotations.Nullable;

/**
 * Serializes commands that access the same keys, in order of arrival. A key maps to a slot by its hash. A command
 * acquires its slots in ascending order, which rules out deadlocks. No thread blocks: the thread that releases a latch
 * continues the next waiting command. Thread-safe.
 */
final class Latches {
  private static final int SLOT_BITS = 15;
  /** Registers have slots of their own, so that the renewal of a lease never waits for a commit of many keys. */
  private static final int REGISTER_SLOT = 1 << SLOT_BITS;
  private static final int REGISTER_SLOTS = 256;
  private static final int[] ALL = IntStream.range(0, 1 << SLOT_BITS).toArray();

  private final @Nullable LatchRequest[] owners = new LatchRequest[REGISTER_SLOT + REGISTER_SLOTS];
  private final Map<Integer, Queue<LatchRequest>> waiting = new HashMap<>();

  /** The slots of one command, and the number of those already acquired. */
  static final class LatchRequest {
    private final int[] slots;
    private final Runnable onAcquired;
    private int acquired;

    private LatchRequest(int[] slots, Runnable then) {
      this.slots = slots;
      this.onAcquired = then;
    }
  }

  /**
   * Creates a request for the latches of some keys; {@link #acquire} queues it.
   *
   * @param then runs when all latches are held, on the thread that acquired the last one; must return soon
   */
  static LatchRequest request(Collection<RegionOrderedKey> keys, Runnable then) {
    int[] slots = new int[keys.size()];
    int count = 0;
    for (RegionOrderedKey key : keys) slots[count++] = slot(key);
    Arrays.sort(slots);
    int distinct = 0;
    for (int slot : slots) if (distinct == 0 || slot != slots[distinct - 1]) slots[distinct++] = slot;
    return new LatchRequest(distinct == count ? slots : Arrays.copyOf(slots, distinct), then);
  }

  private static int slot(RegionOrderedKey key) {
    int slot = (key.hashCode() * 0x9E3779B1) >>> (32 - SLOT_BITS);
    return key.family() == ColumnFamily.REGISTER.id() ? REGISTER_SLOT + slot % REGISTER_SLOTS : slot;
  }

  /** Creates a request for the latches of all keys except registers. */
  static LatchRequest requestAll(Runnable then) {
    return new LatchRequest(ALL, then);
  }

  void acquire(LatchRequest hold) {
    boolean taken;
    synchronized (this) {
      taken = tryAcquire(hold);
    }
    if (taken) hold.onAcquired.run();
  }

  private boolean tryAcquire(LatchRequest hold) {
    // A command that had to wait continues with the slot it waited for, which release() has assigned to it.
    for (; hold.acquired < hold.slots.length; hold.acquired++) {
      int slot = hold.slots[hold.acquired];
      if (owners[slot] == null) {
        owners[slot] = hold;
      } else if (owners[slot] != hold) {
        waiting.computeIfAbsent(slot, empty -> new ArrayDeque<>()).add(hold);
        return false;
      }
    }
    return true;
  }

  void release(LatchRequest hold) {
    var ready = new ArrayDeque<LatchRequest>(0);
    synchronized (this) {
      for (int slot : hold.slots) {
        Queue<LatchRequest> queue = waiting.isEmpty() ? null : waiting.get(slot);
        if (queue == null) {
          owners[slot] = null;
          continue;
        }
        LatchRequest next = queue.remove();
        if (queue.isEmpty()) waiting.remove(slot);
        owners[slot] = next;
        if (tryAcquire(next)) ready.add(next);
      }
    }
    // Outside the monitor, because the commands may acquire or release latches themselves.
    for (LatchRequest next : ready) next.onAcquired.run();
  }
}
