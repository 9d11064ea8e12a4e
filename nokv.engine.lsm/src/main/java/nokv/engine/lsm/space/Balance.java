package nokv.engine.lsm.space;

/**
 * The figures of a {@link DiskLedger} at one moment. All sizes are bytes.
 *
 * @param unused the free space and the ballast
 * @param reserved the part of {@code unused} that running jobs have reserved and not written yet
 * @param available what will be unused when the running jobs have ended, at worst
 * @param reserve the unit of the floors
 * @param isFull true from when {@code available} falls below the floor of new data, until it is clearly above it again
 * @param isScarce true if the disk may become full within seconds, so that files and memtables are kept small
 */
record Balance(long unused, long reserved, long available, long reserve, long memtables, boolean isFull,
    boolean isScarce) {
  long floor(DiskWriter writer) {
    return writer.floor(reserve, memtables);
  }

  Balance withReserve(long bytes) {
    return new Balance(unused, reserved, available, bytes, memtables, isFull, isScarce);
  }

  /**
   * Returns the available space at which a full disk takes new data again. The margin keeps the state from flapping.
   */
  long resumeBytes() {
    return floor(DiskWriter.NEW_DATA) + reserve / 2;
  }

  /** Returns what appends of a class may still take; negative if that much is missing. */
  long roomForAppends(DiskWriter writer) {
    if (writer == DiskWriter.NEW_DATA) {
      // The write that crosses the floor is accepted. Otherwise a disk would refuse writes without ever being full.
      return isFull ? available - resumeBytes() : roomForAppends(DiskWriter.LARGE_JOB);
    }
    // Running jobs still hold space. A new job must leave this much of what is unused now.
    long kept = writer == DiskWriter.LARGE_JOB ? floor(DiskWriter.REMOVAL) : DiskWriter.flushBytes(reserve, memtables);
    return Math.min(available - floor(writer), unused - kept);
  }

  /** Returns what a further job of a class may reserve; negative if that much is missing. */
  long roomForJob(DiskWriter writer) {
    return unused - reserved - floor(writer);
  }
}
