package nokv.engine.lsm;

import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;

/**
 * Measures how far flushes and compactions lag. A growing backlog passes three stages: background work stops yielding
 * the disk, then heavy writers are delayed, and at last {@link MemtableWriter} delays all. Thread-safe.
 */
record Backlog(EngineOptions options, EngineMemory.Share memory, VersionSet versions, DiskLedger space)
    implements
      DiskPacer.Urgency {
  /** The first stage. */
  @Override
  public double urgency(DiskPacer.Priority priority) {
    if (priority == DiskPacer.Priority.COPY) return 0;
    if (space.isFull()) return 1;
    SuperVersion now = versions.current();
    return priority == DiskPacer.Priority.FLUSH
        ? progress(memtables(now), 1, heavyMemtables())
        : progress(now.levels.layout().level0Runs(), usualRuns(), heavyRuns());
  }

  /** The second stage: 0 before it, and 1 at its end. A job that finds no space frees nothing for a waiting writer. */
  double pressure() {
    if (space.isFull()) return 0;
    SuperVersion now = versions.current();
    double memtables = memtables(now);
    // Each memtable will be a run.
    double runs = now.levels.layout().level0Runs() + memtables;
    return Math.max(progress(memtables, heavyMemtables(), options.memtables()),
        progress(runs, heavyRuns() + 1, options.level0Slowdown() + 1));
  }

  /** The sealed memtables, and the filled part of the active one. */
  private double memtables(SuperVersion now) {
    return now.sealed.size() + Math.min(1, (double) now.active.bytes() / memory.memtableBytes());
  }

  private double heavyMemtables() {
    return Math.max(1.5, options.memtables() - 1);
  }

  /** A compaction of level 0 is due at this many runs at the latest. */
  private double usualRuns() {
    return 2.0 * options.levels().level0Trigger();
  }

  private double heavyRuns() {
    return (usualRuns() + 2.0 * options.level0Slowdown()) / 3;
  }

  private static double progress(double value, double from, double to) {
    return Math.clamp((value - from) / (to - from), 0, 1);
  }
}
