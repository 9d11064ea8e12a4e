package nokv.raftstore.txn.server;

import nokv.spi.Clock;

/**
 * Ends the page of a read early if the disk is slow. Otherwise the page could take longer than its client waits, in
 * every attempt. Not thread-safe.
 */
final class PageTimer {
  private static final long MAX_NANOS = 250_000_000;
  /** Spares most entries the clock, and lets each page make progress. */
  private static final int ENTRIES_PER_CHECK = 16;

  private final Clock clock;
  private int entries;
  private long startNanos;

  PageTimer(Clock clock) {
    this.clock = clock;
  }

  /** Call it before each entry. Returns true if the page should end there. */
  boolean isUp() {
    if (++entries % ENTRIES_PER_CHECK != 0) return false;
    long now = clock.nanos();
    if (entries == ENTRIES_PER_CHECK) startNanos = now;
    return now - startNanos > MAX_NANOS;
  }
}
