package nokv.engine.lsm.space;

import com.codahale.metrics.Counter;
import nokv.spi.Environment;

/**
 * Decides the size of the reserve, and how much of it the {@link Ballast} holds. Not thread-safe; its methods wait for
 * the disk.
 *
 * <p>The reserve is 1/64 of the store. While space is scarce, it is 1/16 of what the store uses and could use, so that
 * it does not depend on the share of garbage. Files then have at most an eighth of it, so that each can be rewritten.
 */
final class Reserve {
  /**
   * While space is scarce, a file ends at the reserve divided by this. The same amount stays free beside the ballast,
   * for the manifest and the log's preallocation.
   */
  static final int FILES_PER_RESERVE = 8;
  /** A smaller reserve has no file. */
  private static final long MIN_BYTES = 64 << 10;
  private static final int STORE_PER_RESERVE = 64;
  private static final int DISK_PER_RESERVE = 16;
  /** The reserve shrinks with the store when it is this many times too large. */
  private static final int SHRINK_FACTOR = 4;

  private final Environment environment;
  private final Ballast ballast;
  private final FreeSpace free;
  private final long maxBytes;
  private final Counter releases;
  /** The size that the ballast should have. */
  private long wantedBytes;
  /** False until the first {@link #resize}. */
  private boolean isSized;
  /** True from a shrinking of the ballast for a writer until it is whole again. */
  private boolean isReleased;
  /** False if the space of the last release came at once. Otherwise a full disk releases it ahead of need. */
  private boolean returnsLate = true;

  Reserve(Environment environment, Ballast ballast, FreeSpace free, long maxBytes) {
    this.environment = environment;
    this.ballast = ballast;
    this.free = free;
    this.maxBytes = maxBytes;
    releases = environment.metrics().counter("write.reserve_spent");
    wantedBytes = Math.min(ballast.bytes(), maxBytes);
  }

  /**
   * Returns the size from which the floors follow. If another program has taken the space before the ballast had it,
   * they divide what there is.
   */
  long bytes(Balance last, long unusedBytes) {
    return Math.clamp(Math.max(last.reserve(), unusedBytes), MIN_BYTES, Math.max(MIN_BYTES, wantedBytes));
  }

  /** Adapts the reserve to the store and its disk. */
  void resize(Balance now, long dataBytes) {
    long ofDisk = now.isScarce() ? (now.unused() + dataBytes) / DISK_PER_RESERVE : 0;
    long shareBytes = Math.min(maxBytes, Long.highestOneBit(Math.max(dataBytes / STORE_PER_RESERVE, ofDisk)));
    boolean shrinks = !now.isScarce() && Math.max(shareBytes, MIN_BYTES) <= wantedBytes / SHRINK_FACTOR;
    // Growing the reserve must not make the disk full. The first call is exempt: the ballast may have been released.
    while (isSized && shareBytes > wantedBytes && now.withReserve(shareBytes).resumeBytes() > now.available()) {
      shareBytes /= 2;
    }
    isSized = true;
    if (shareBytes > wantedBytes || shrinks) wantedBytes = shareBytes;
    if (wantedBytes < MIN_BYTES) wantedBytes = 0;
    if (ballast.bytes() > wantedBytes) ballast.shrinkTo(wantedBytes);
  }

  /** Grows the ballast towards the size of the reserve. */
  void refill(Balance now) {
    long size = Math.min(wantedBytes, now.unused() - now.reserve() / 2);
    long missing = size - ballast.bytes();
    // Small steps would be released again by the next job.
    if (missing <= 0 || (size < wantedBytes && missing < now.reserve() / 4) || free.returningBytes() > 0) return;
    if (!ballast.growTo(size, environment.random().getAsLong())) free.onBallastRefused(size);
    isReleased &= ballast.bytes() < wantedBytes;
  }

  /** Shrinks the ballast until so many bytes fit beside it. Returns true if it has shrunk. */
  boolean release(Balance now, long bytes) {
    long step = now.reserve() / FILES_PER_RESERVE;
    long margin = returnsLate && now.isFull() ? now.reserve() / 2 : step;
    long missing = bytes + margin - (now.unused() - ballast.bytes() + free.returningBytes());
    if (missing <= 0 || ballast.bytes() == 0) return false;
    if (!isReleased) releases.inc();
    isReleased = true;
    returnsLate = free.release(missing + step);
    return true;
  }

  /** Finds out whether a quota still limits the store. */
  void probeQuota(Balance now) {
    long keptBytes = now.reserve() / FILES_PER_RESERVE;
    if (!free.probeQuota(now.resumeBytes(), keptBytes, environment.random().getAsLong())) return;
    ballast.shrinkTo(Math.min(ballast.bytes(), wantedBytes));
    isReleased &= ballast.bytes() < wantedBytes;
  }
}
