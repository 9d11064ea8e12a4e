package nokv.engine.lsm.space;

import nokv.engine.lsm.level.StoreDirectory;
import nokv.spi.VfsException;

/*
 * How a quota is measured
 *
 * A quota hides the end of the space. A write that fails although the file system reports space therefore sets the free
 * space to 0. From there, the sizes of the store's own files tell how much has returned. The quota counts as lifted
 * when the ballast can be grown far enough to prove that new data fit again, or that the reported space exists. The
 * latter also corrects a wrong guess: the space may have returned between the failure and the measurement.
 *
 * ZFS and btrfs return the space of a shortened file only after seconds. What the ballast has released therefore counts
 * as *returning* until the free space has risen by as much, or for a limited time: another program may have taken it.
 */
/** The free space of a store's disk, also under a quota. Not thread-safe; its methods wait for the disk. */
final class FreeSpace {
  /** A file system without a limit reports Long.MAX_VALUE, which would overflow in sums. */
  static final long MAX_BYTES = 1L << 55;
  /** Calls of {@link #onTimer} for which released space is expected. ZFS takes up to 5 s by default. */
  private static final int RETURN_PERIODS = 10;
  private static final long NO_LIMIT = Long.MAX_VALUE;

  private final StoreDirectory directory;
  private final DiskLedger.Store store;
  private final Ballast ballast;
  private long reportedBytes = MAX_BYTES;
  /** The size of the store's files at which a quota has refused a write. */
  private long quotaBytes = NO_LIMIT;
  /** A size that a quota has refused to the ballast. Unlike {@link #quotaBytes}, it is only an upper bound. */
  private long refusedBallastBytes = NO_LIMIT;
  private long lastBytes;
  private long returningBytes;
  private int returnPeriods;

  FreeSpace(StoreDirectory directory, DiskLedger.Store store, Ballast ballast) {
    this.directory = directory;
    this.store = store;
    this.ballast = ballast;
  }

  /** Returns the free bytes. */
  long measure() {
    try {
      reportedBytes = Math.min(MAX_BYTES, directory.vfs().freeBytes(directory.path()));
    } catch (VfsException _) {
      // The last measurement stays in use. If the disk has failed, the next write reports that.
    }
    long limit = quotaBytes == NO_LIMIT ? refusedBallastBytes - ballast.bytes() : quotaBytes - ownBytes();
    long bytes = Math.clamp(limit, 0, reportedBytes);
    returningBytes -= Math.clamp(bytes - lastBytes, 0, returningBytes);
    lastBytes = bytes;
    return bytes;
  }

  /** Shrinks the ballast. Returns true if most of its space is not free yet. */
  boolean release(long bytes) {
    long before = ballast.bytes();
    measure();
    long earlier = returningBytes;
    ballast.shrinkTo(Math.max(0, before - bytes));
    long released = before - ballast.bytes();
    returningBytes += released;
    measure();
    // A small difference comes from pages and from other writers.
    if (returningBytes - earlier <= released / 2) {
      returningBytes = Math.min(returningBytes, earlier);
      return false;
    }
    returnPeriods = RETURN_PERIODS;
    return true;
  }

  /** Returns what the ballast has released, and was not free yet at the last measurement. */
  long returningBytes() {
    return returningBytes;
  }

  void onTimer() {
    if (--returnPeriods <= 0) returningBytes = 0;
  }

  private long ownBytes() {
    return store.dataBytes() + store.logBytes() + ballast.bytes();
  }

  /** Called when a write of so many bytes has found no space. If the file system reports enough, that is a quota. */
  void onRefused(long bytes) {
    measure();
    if (reportedBytes >= bytes) quotaBytes = ownBytes();
  }

  /** Called when the ballast could not grow to a size. */
  void onBallastRefused(long size) {
    refusedBallastBytes = size;
  }

  boolean hasQuota() {
    return quotaBytes != NO_LIMIT || refusedBallastBytes != NO_LIMIT;
  }

  void forgetQuota() {
    quotaBytes = NO_LIMIT;
    refusedBallastBytes = NO_LIMIT;
  }

  /**
   * Tries to grow the ballast to a size, or as far as the file system reports space. Returns true if that has worked,
   * so that the quota is forgotten.
   *
   * @param keptBytes the part of the reported space that the attempt leaves to the manifest and the log
   */
  boolean probeQuota(long wantedBytes, long keptBytes, long seed) {
    long size = Math.min(wantedBytes, ballast.bytes() + reportedBytes - keptBytes);
    if (size <= ballast.bytes() || !ballast.growTo(size, seed)) return false;
    forgetQuota();
    return true;
  }
}
