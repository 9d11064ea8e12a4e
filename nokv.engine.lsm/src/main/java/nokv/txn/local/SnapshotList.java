package nokv.txn.local;

import java.time.Duration;
import nokv.api.KeyRange;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.spi.Clock;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/*
 * Which old versions are kept
 *
 * Open read points are in a list ordered by timestamp, oldest first. A new one is rarely below the last, so it is
 * soon placed. `advance` runs regularly. It ends read points past their maximum age, then reports to the engine the
 * version below which nothing is read: the oldest open read point, or the newest visible version, or the configured
 * retention, or what a feed still needs. It first publishes that bound in `retentionBound`. Reads without a read point
 * (plain gets, reads at a version) check `retentionBound` afterwards: if it is still at or below their timestamp, no
 * version that they needed was dropped.
 *
 * A stream of changes that begins in the past has a limited read point. It keeps no more history than a feed may: the
 * bound passes it when too much was written since, which ends its reads. It still keeps the versions within the limit,
 * for streams that are opened later.
 *
 * While there are neither writes nor read points, the engine receives the present, less the retention, instead of the
 * newest version, so that expired entries are removed from disk. Nothing is overwritten meanwhile, so `retentionBound`
 * stays.
 *
 * Invariant: `retentionBound` ≤ the timestamp of every read point that has not ended, and ≤ the newest visible version.
 */

/**
 * The open read points, and the versions that the engine must keep for them. Thread-safe; no lock is held during I/O.
 */
final class SnapshotList {
  private final StorageEngine engine;
  private final CommitSequencer versions;
  private final LocalFeedRetention feeds;
  private final Clock clock;
  private final long maxAgeNanos;
  private final long keepMillis;
  private final ReadPoint list = new ReadPoint(0, 0);
  private int openCount;
  private volatile int limitedCount;
  private long lastTimestamp;
  private volatile long retentionBound;
  /** The bound reported to the engine last. */
  private long reportedBound;

  /** An entry of the list. */
  static final class ReadPoint {
    final long timestamp;
    private final long openedNanos;
    private ReadPoint older = this;
    private ReadPoint newer = this;
    private boolean limited;
    private volatile boolean ended;

    private ReadPoint(long timestamp, long openedNanos) {
      this.timestamp = timestamp;
      this.openedNanos = openedNanos;
    }

    /** True if the read point has exceeded its age or its history: reads may be incomplete from now on. */
    boolean ended() {
      return ended;
    }

    boolean isLimited() {
      return limited;
    }
  }

  SnapshotList(StorageEngine engine, CommitSequencer versions, Clock clock, LocalStore.Settings settings,
      LocalFeedRetention feeds) {
    this.engine = engine;
    this.versions = versions;
    this.clock = clock;
    this.feeds = feeds;
    Duration maxAge = settings.maxSnapshotAge();
    this.maxAgeNanos = maxAge.isZero() ? Long.MAX_VALUE : maxAge.toNanos();
    this.keepMillis = settings.keepVersions().toMillis();
    this.retentionBound = Math.min(settings.retainedAtOpen(), feeds.oldest());
  }

  /** Returns true if no read point is open. Takes no lock, so it may miss one that is being opened or closed. */
  boolean isEmpty() {
    return list.newer == list;
  }

  /** Versions that only reads below this timestamp need may have been dropped. */
  long retentionBound() {
    return retentionBound;
  }

  /** Opens a read point at the present. Returns null if the oracle currently has no timestamp. */
  synchronized @Nullable ReadPoint open() {
    long timestamp = versions.safeTimestamp();
    if (timestamp == CommitSequencer.NO_TIMESTAMP) return null;
    lastTimestamp = Math.max(lastTimestamp, timestamp);
    return add(lastTimestamp);
  }

  /** Like {@link #open}, but takes the time of the clock if the oracle has no timestamp. Null = it knows no time. */
  synchronized @Nullable ReadPoint openPromptly() {
    if (open() instanceof ReadPoint point) return point;
    long now = versions.now();
    return now == 0 ? null : add(Math.max(lastTimestamp, versions.unstoredTimestamp(now)));
  }

  /** Opens a read point at the caller's timestamp. */
  synchronized ReadPoint openAt(long timestamp) {
    checkRetained(timestamp);
    return add(timestamp);
  }

  /** Like {@link #openAt}, for a read point that keeps no more history than a feed may. */
  synchronized ReadPoint openLimitedAt(long timestamp) {
    ReadPoint point = openAt(timestamp);
    point.limited = true;
    limitedCount = limitedCount + 1;
    return point;
  }

  /** Returns true if a limited read point is open, so that the history has to be measured. */
  boolean hasLimited() {
    return limitedCount > 0;
  }

  private ReadPoint add(long timestamp) {
    ReadPoint before = list.older;
    while (before != list && before.timestamp > timestamp) before = before.older;
    var point = new ReadPoint(timestamp, clock.nanos());
    point.older = before;
    point.newer = before.newer;
    point.newer.older = point;
    before.newer = point;
    openCount++;
    return point;
  }

  synchronized void close(ReadPoint point) {
    if (point.newer == point) return;
    point.older.newer = point.newer;
    point.newer.older = point.older;
    point.older = point;
    point.newer = point;
    openCount--;
    if (point.limited) limitedCount = limitedCount - 1;
  }

  void checkRetained(long timestamp) {
    if (timestamp < retentionBound) {
      throw new SnapshotTooOldException(
          "version " + timestamp + " is below " + retentionBound + ", below which overwritten "
              + "versions may have been dropped; raise txn.keep_versions to read older versions");
    }
  }

  /** Ends old read points and lets the engine drop versions that no reader needs. Cheap if nothing has changed. */
  void advance() {
    long bound;
    long expired;
    synchronized (this) {
      endExpired();
      // Read the present first: commits that are not visible yet get a later version.
      long present = list.newer == list ? present() : 0;
      long kept = keepMillis > 0 ? Timestamp.of(Math.max(0, versions.now() - keepMillis), 0) : Long.MAX_VALUE;
      bound = Math.min(oldestNeeded(versions.visible()), kept);
      // Read after the list: a feed keeps its versions before the snapshot at its position is closed.
      long held = feeds.oldest();
      bound = Math.min(bound, held);
      expired = Math.min(Math.max(bound, Math.min(present, kept)), held);
      if (expired <= reportedBound) return;
      reportedBound = expired;
      retentionBound = Math.max(retentionBound, bound);
      for (ReadPoint point = list.newer; point != list && point.timestamp < bound; point = point.newer) {
        if (point.limited) point.ended = true;
      }
    }
    engine.retain(KeyRange.ALL, expired);
  }

  /** Returns the oldest timestamp for which a read point keeps versions, at most {@code newest}. */
  private long oldestNeeded(long newest) {
    long floor = limitedCount == 0 ? 0 : feeds.versionAtLimit();
    long oldest = newest;
    for (ReadPoint point = list.newer; point != list && point.timestamp < oldest; point = point.newer) {
      oldest = Math.min(oldest, point.limited ? Math.max(point.timestamp, floor) : point.timestamp);
    }
    return oldest;
  }

  /** A timestamp that is at or below that of every later read point. */
  private long present() {
    lastTimestamp = Math.max(lastTimestamp, versions.safeTimestamp());
    return lastTimestamp;
  }

  private void endExpired() {
    if (maxAgeNanos == Long.MAX_VALUE) return;
    long now = clock.nanos();
    for (ReadPoint point = list.newer, next; point != list; point = next) {
      next = point.newer;
      if (now - point.openedNanos <= maxAgeNanos) continue;
      point.ended = true;
      close(point);
    }
  }

  synchronized int openCount() {
    return openCount;
  }

  synchronized long oldestAgeMillis() {
    long oldest = clock.nanos();
    long now = oldest;
    for (ReadPoint point = list.newer; point != list; point = point.newer) oldest = Math.min(oldest, point.openedNanos);
    return (now - oldest) / 1_000_000;
  }
}
