package nokv.txn.local;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import nokv.api.Timestamp;
import nokv.spi.Clock;

/*
 * Where time continues after a crash
 *
 * The ceiling of a running store is some seconds ahead of its time. A restart that jumped there would end lifetimes
 * early. One that continued at the wall clock could repeat timestamps, and revive expired entries, if that clock was
 * set back. So the ceiling also records the store's time relative to the monotonic clock, which all processes of a
 * machine share until it reboots:
 *
 *   the stored ceiling is       time continues
 *   closed, or in the past      at the ceiling or the wall clock, whichever is later
 *   ahead; both clocks agree    at the present: they confirm each other, so no earlier timestamp is above it
 *   ahead; they differ          at the ceiling, after waiting as long as it can have been ahead at the crash
 */

/**
 * The value of the local oracle's register: a timestamp above all that were issued.
 * <pre>
 *  63            18     15       0
 *  +-------------+------+--------+
 *  | millisecond | lead | offset |
 *  +-------------+------+--------+
 * </pre>
 * {@code lead} is 0 if the store was closed. Otherwise the ceiling was at most 2^(lead - 1) seconds ahead when it was
 * written; 7 = any time. {@code offset} is the store's time minus the monotonic clock, in milliseconds modulo 2^15.
 */
final class StoredCeiling {
  private static final int OFFSET_BITS = 15;
  private static final int OFFSETS = 1 << OFFSET_BITS;
  private static final int MAX_LEAD = 7;
  /** Clocks agree within this difference. Those of another boot do so by chance once in 160 times. */
  private static final long TOLERANCE_MILLIS = 100;

  /**
   * @param timestamp at or above all earlier timestamps
   * @param delay must pass before the store's time may be that of {@code timestamp}
   */
  record Restart(long timestamp, Duration delay) {}

  private StoredCeiling() {}

  /**
   * Returns the ceiling of a running store.
   *
   * @param nanos the monotonic clock, read before {@code nowMillis} so that a pause overestimates the time
   * @param nowMillis the store's time
   */
  static long running(long ceilingMillis, long nanos, long nowMillis) {
    int lead = 1;
    while (lead < MAX_LEAD && leadMillis(lead) < ceilingMillis - nowMillis) lead++;
    int offset = Math.floorMod(nowMillis - TimeUnit.NANOSECONDS.toMillis(nanos), OFFSETS);
    return Timestamp.of(ceilingMillis, lead << OFFSET_BITS | offset);
  }

  private static long leadMillis(int lead) {
    return 1000L << (lead - 1);
  }

  /** Returns how a store that opens now continues after the stored ceiling. */
  static Restart restart(long stored, Clock clock) {
    long wallMillis = clock.millis();
    int lead = (int) (Timestamp.logical(stored) >> OFFSET_BITS);
    if (lead == 0) return new Restart(stored, Duration.ZERO);
    // Continues with empty low bits, or the ceiling of a close in the same millisecond would look like a running one.
    long above = Timestamp.of(Timestamp.physicalMillis(stored) + 1, 0);
    long ahead = Timestamp.physicalMillis(above) - wallMillis;
    if (ahead <= 0) return new Restart(above, Duration.ZERO);
    long continuedMillis = Timestamp.logical(stored) + TimeUnit.NANOSECONDS.toMillis(clock.nanos());
    int difference = Math.floorMod(continuedMillis - wallMillis + OFFSETS / 2, OFFSETS) - OFFSETS / 2;
    boolean plausible = lead == MAX_LEAD || ahead <= leadMillis(lead) + 2 * TOLERANCE_MILLIS;
    if (!plausible || Math.abs(difference) > TOLERANCE_MILLIS) {
      return new Restart(above, Duration.ofMillis(Math.min(ahead, leadMillis(lead))));
    }
    return new Restart(Math.min(above, Timestamp.of(wallMillis + Math.max(0, difference) + 1, 0)), Duration.ZERO);
  }
}
