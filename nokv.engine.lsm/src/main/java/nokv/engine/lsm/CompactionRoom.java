package nokv.engine.lsm;

import nokv.engine.lsm.compaction.CompactionPlan;
import nokv.spi.Clock;

/*
 * Why a compaction does not fill the disk
 *
 * How much a compaction writes is known only at its end, and only then does it free its inputs. If it took the last
 * space, the log would fail beside it. A cluster would then change its leaders, and never move its safe point far
 * enough for the next attempt to fit. So on a nearly full disk, a compaction gives up while some space is left. For a
 * while only those start whose inputs would fit, and purges make room for the others.
 */
/** Keeps the compactions that nobody has asked for within the free space. Thread-safe. */
final class CompactionRoom {
  private static final long FIRST_PAUSE_NANOS = 1_000_000_000;
  private static final long LONGEST_PAUSE_NANOS = 16 * FIRST_PAUSE_NANOS;

  /** Ends a compaction that has come too close to a full disk. It has changed nothing. */
  static final class ExhaustedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private ExhaustedException() {
      super("the compaction does not fit on the disk", null, false, false);
    }
  }

  private final Clock clock;
  private final DiskSpace space;
  /** 0 = no compaction has given up yet. */
  private long pauseNanos;
  private long gaveUpNanos;

  CompactionRoom(Clock clock, DiskSpace space) {
    this.clock = clock;
    this.space = space;
  }

  /** Returns true if a compaction has lately given up. Jobs that free space go first then. */
  synchronized boolean isLacking() {
    return clock.nanos() - gaveUpNanos < 2 * pauseNanos && pauseNanos > 0;
  }

  /** Returns true if a job may start. Does not ask the disk. */
  synchronized boolean admits(CompactionPlan job) {
    return pauseNanos == 0 || clock.nanos() - gaveUpNanos >= pauseNanos || fits(job);
  }

  private boolean fits(CompactionPlan job) {
    return job.isTrivialMove() || job.inputBytes() <= space.freeBytes() - space.marginBytes();
  }

  /** Returns the check that a job which starts now runs while it writes. It throws {@link ExhaustedException}. */
  Runnable newCheck(CompactionPlan job) {
    // One that seems to fit would start again at once.
    long marginBytes = fits(job) ? 0 : space.marginBytes();
    return () -> {
      if (marginBytes > 0 && space.releasedFailure() == null && !space.hasRoom(marginBytes)) {
        throw new ExhaustedException();
      }
    };
  }

  synchronized void onGivenUp() {
    pauseNanos = isLacking() ? Math.min(2 * pauseNanos, LONGEST_PAUSE_NANOS) : FIRST_PAUSE_NANOS;
    gaveUpNanos = clock.nanos();
  }
}
