package nokv.raftstore.store.peer;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;

/**
 * Limits the snapshots that a store sends at a time. The other leaders wait here and may sleep meanwhile: after a long
 * outage of a store they are thousands, and their heartbeats would take the processor from the transfers. Used by the
 * store loop only.
 */
public final class SnapshotQueue {
  private static final int MAX_CONCURRENT_SNAPSHOTS = 2;
  private static final int TICKS_BETWEEN_LOG_LINES = 1200;

  private final SequencedSet<RegionPeer> waiting = new LinkedHashSet<>();
  /** By store id. */
  private final Map<Long, Long> nextLogTicks = new HashMap<>();
  private int sending;
  private long heldBytes;

  /** Returns true if a leader may send a snapshot now. Otherwise it is woken in its turn. */
  boolean admit(RegionPeer leader) {
    boolean free = sending < MAX_CONCURRENT_SNAPSHOTS;
    if (free) waiting.remove(leader);
    else waiting.add(leader);
    return free;
  }

  boolean isWaiting(RegionPeer leader) {
    return waiting.contains(leader);
  }

  void onSending() {
    sending++;
  }

  void onSent() {
    sending--;
  }

  /** Returns the size of the log that all {@link OutgoingSnapshot}s together may hold. */
  public long heldBytes() {
    return heldBytes;
  }

  void onHoldChanged(long addedBytes) {
    heldBytes += addedBytes;
  }

  /** Returns true if a failed transfer should be logged. Those of other regions usually fail for the same reason. */
  boolean isTimeToLog(long store, long ticks) {
    if (ticks < nextLogTicks.getOrDefault(store, 0L)) return false;
    nextLogTicks.put(store, ticks + TICKS_BETWEEN_LOG_LINES);
    return true;
  }

  /** Called once per tick. A woken leader asks again after its next heartbeat, if the snapshot is still needed. */
  void tick() {
    for (int i = sending; i < MAX_CONCURRENT_SNAPSHOTS && !waiting.isEmpty(); i++) waiting.removeFirst().ticker.rouse();
  }
}
