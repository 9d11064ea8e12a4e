package nokv.raftstore.store.peer;

import nokv.raftstore.log.RegionLog;

/**
 * The part of a region's log that is kept for the receiver of a snapshot. All holds of a store together take at most
 * half of its free disk space. Used by the store loop only.
 */
final class LogHold {
  private final SnapshotQueue queue;
  private final RegionLog log;
  private long bytes;

  LogHold(SnapshotQueue queue, RegionLog log) {
    this.queue = queue;
    this.log = log;
  }

  void take(long wantedBytes, long freeBytes) {
    release();
    bytes = Math.clamp(freeBytes / 2 - queue.heldBytes(), 0, wantedBytes);
    queue.onHoldChanged(bytes);
  }

  long bytes() {
    return bytes;
  }

  /** Returns the index up to which the log may be truncated, at most {@code limit}. */
  long truncationIndex(long lastUnneeded, long limit) {
    return lastUnneeded >= limit ? limit : Math.max(lastUnneeded, log.truncationIndex(limit, bytes));
  }

  void release() {
    queue.onHoldChanged(-bytes);
    bytes = 0;
  }
}
