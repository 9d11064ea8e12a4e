package nokv.raftstore.store.peer;

/**
 * Measures how long a peer takes to apply committed entries, on one entry at a time. Used by the store loop only.
 */
final class ApplyLag {
  /** The entry that is measured; 0 = all are applied. */
  private long index;
  private long committedTick;
  private long lastTicks;
  /**
   * The time of the last entry, even if all were applied after it, and the tick at which it was applied. The time is 0
   * if the peer then followed: the entry may have waited for a catch-up, or for a hang that has ended since.
   */
  private long finishedTicks;
  private long finishedTick;

  /** Call it when an index may have changed. */
  void update(long applied, long committed, boolean leads, long tick) {
    if (applied < index) return;
    lastTicks = index == 0 ? 0 : tick - committedTick;
    if (index != 0) {
      finishedTicks = leads ? lastTicks : 0;
      finishedTick = tick;
    }
    index = applied < committed ? committed : 0;
    committedTick = tick;
  }

  /** Returns the time of the last entry or the age of the present one, whichever is longer; 0 = all are applied. */
  long ticks(long now) {
    return index == 0 ? 0 : Math.max(lastTicks, now - committedTick);
  }

  /**
   * As {@link #ticks}, but a leader's last entry still counts for a while. Clients that wait for their writes leave a
   * pause after each, and a slow engine must not look sound in it.
   */
  long recentTicks(long now) {
    return Math.max(ticks(now), index != 0 || now - finishedTick <= finishedTicks / 2 ? finishedTicks : 0);
  }
}
