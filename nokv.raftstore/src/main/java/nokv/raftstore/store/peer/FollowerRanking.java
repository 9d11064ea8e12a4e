package nokv.raftstore.store.peer;

import java.util.HashMap;
import java.util.Map;

/**
 * Tells all leaders of a store whether to spare followers, and which (see {@link PeerAppends}). A store saves a round
 * and a sync only if every region spares it. Used by the store loop only.
 */
final class FollowerRanking {
  /** Entries in a tick from which a store is busy. */
  private static final int BUSY_ENTRIES = 3;
  /** Ticks after a read for which its store is not spared. */
  private static final int READING_TICKS = 3;

  /** By store: the number of the last race that it has lost. */
  private final Map<Long, Long> lastLosses = new HashMap<>();
  /** By store: the tick until which it counts as reading. */
  private final Map<Long, Long> readingUntil = new HashMap<>();
  private long ticks;
  private long losses;
  private int tickEntries;
  private boolean busy;
  private boolean raceDue;

  /** Called once per tick, before the peers. */
  void tick() {
    ticks++;
    busy = tickEntries >= BUSY_ENTRIES;
    tickEntries = 0;
    raceDue = true;
  }

  boolean isBusy() {
    return busy;
  }

  /** Counts a new entry. Returns true for the first of a tick, for which all followers race. */
  boolean onEntry() {
    tickEntries++;
    boolean races = raceDue;
    raceDue = false;
    return races;
  }

  /** Called when a majority has acknowledged an entry before a store that got it no later. */
  void onRaceLost(long store) {
    lastLosses.put(store, ++losses);
  }

  /** Called when reads at a store wait for entries. */
  void onReading(long store) {
    readingUntil.put(store, ticks + READING_TICKS);
  }

  boolean isReading(long store) {
    return readingUntil.getOrDefault(store, 0L) > ticks;
  }

  /** Returns true if a store should get entries at once rather than another. */
  boolean prefers(long store, long other) {
    int order = Long.compare(lastLosses.getOrDefault(store, 0L), lastLosses.getOrDefault(other, 0L));
    return order != 0 ? order < 0 : store < other;
  }
}
