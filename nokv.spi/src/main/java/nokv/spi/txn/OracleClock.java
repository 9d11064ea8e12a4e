package nokv.spi.txn;

import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import nokv.api.Timestamp;
import nokv.spi.Clock;
import nokv.spi.EventLog;

/*
 * How the store's time works
 *
 * One time decides when entries expire: the physical part of the oracle's timestamps. The wall clock is not suitable,
 * because it can be set. Set back, it extends lifetimes; set forward, it ends them at once. So the store's time follows
 * these rules:
 *
 *   1. It starts at the wall clock or at the greatest earlier timestamp, if that is later.
 *   2. Then it runs at the rate of the monotonic clock. It never stops and never goes back.
 *   3. If the wall clock differs, the store's time is slewed towards it by at most 1 ms in 200 ms: an hour takes about
 *      9 days. Durations are therefore accurate to half a percent even if the wall clock is stepped, and the offset
 *      does not last.
 *   4. If the wall clock is ahead, the next start removes the remaining offset by rule 1.
 *   5. A new leader continues the time of its predecessor, which it derives from earlier timestamps.
 *
 * A wall-clock time (EXPIREAT) is converted with the offset between both clocks at the time of the command.
 *
 * The monotonic clock does not advance while a machine is suspended, so a suspension acts like a wall-clock step.
 */
/**
 * The store's time: a slewed clock that approaches the wall clock without steps. An oracle reads it with
 * {@link #slewedMillis}; a client of an oracle derives it from received timestamps with {@link #observe} and reads it
 * with {@link #millis}. Thread-safe and lock-free. A call costs little more than reading the monotonic clock.
 */
public final class OracleClock {
  /** Slew rate: the clock gains or loses at most one part in this many. */
  private static final long SLEW_DIVISOR = 200;
  /** Interval at which an oracle compares its time with the wall clock. */
  private static final long SLEW_INTERVAL_NANOS = 1_000_000_000;
  /** Resolution of the wall clock, which is read in milliseconds. */
  private static final long WALL_CLOCK_RESOLUTION_MICROS = 1_000;

  private final Clock clock;
  private final long toleranceMillis;
  private final EventLog events;
  private final AtomicReference<LinearSegment> segment;
  private volatile boolean offsetReported;

  /**
   * Linear segment of the clock, from one reading of the monotonic clock on.
   *
   * @param startNanos monotonic time at the start of the segment
   * @param startMicros the store's time at the start of the segment, in microseconds since 1970
   * @param wallClockOffsetMicros offset of the wall clock at the start of the segment, in microseconds, to be slewed
   *     away
   */
  private record LinearSegment(long startNanos, long startMicros, long wallClockOffsetMicros) {
    long microsAt(long now) {
      long passed = Math.max(0, now - startNanos) / 1_000;
      long most = passed / SLEW_DIVISOR;
      return startMicros + passed + Math.clamp(wallClockOffsetMicros, -most, most);
    }
  }

  /** Both clocks at the same moment. */
  private record ClockReading(long nanos, long wallMicros) {}

  /**
   * Creates a clock that starts at the wall clock.
   *
   * @param clock the system's clocks
   * @param toleranceMillis offset between the wall clock and this time above which a warning is logged
   */
  public OracleClock(Clock clock, long toleranceMillis) {
    this(clock, toleranceMillis, new EventLog(clock));
  }

  /**
   * Creates a clock that starts at the wall clock.
   *
   * @param clock the system's clocks
   * @param toleranceMillis offset between the wall clock and this time above which a warning is reported
   * @param events receives the warning
   */
  public OracleClock(Clock clock, long toleranceMillis, EventLog events) {
    this.events = events;
    this.clock = clock;
    this.toleranceMillis = toleranceMillis;
    ClockReading start = readClocks();
    segment = new AtomicReference<>(new LinearSegment(start.nanos, start.wallMicros, 0));
  }

  /** Reads both clocks again if the thread was paused in between: the pause would look like a wrong wall clock. */
  private ClockReading readClocks() {
    while (true) {
      long nanos = clock.nanos();
      long wallMicros = clock.millis() * 1_000;
      if (clock.nanos() - nanos <= WALL_CLOCK_RESOLUTION_MICROS * 1_000) return new ClockReading(nanos, wallMicros);
    }
  }

  /** Returns the present segment. Call this before reading the clocks: a later segment may start after the reading. */
  private LinearSegment segment() {
    return Objects.requireNonNull(segment.get());
  }

  /**
   * Returns the time as an oracle assigns it, slewed towards the wall clock.
   *
   * @return milliseconds since 1970
   */
  public long slewedMillis() {
    LinearSegment leg = segment();
    long now = clock.nanos();
    if (now - leg.startNanos > SLEW_INTERVAL_NANOS) leg = slew(leg);
    return leg.microsAt(now) / 1_000;
  }

  private LinearSegment slew(LinearSegment leg) {
    ClockReading now = readClocks();
    long micros = leg.microsAt(now.nanos);
    long ahead = now.wallMicros + WALL_CLOCK_RESOLUTION_MICROS / 2 - micros;
    var next = new LinearSegment(now.nanos, micros, Math.abs(ahead) <= WALL_CLOCK_RESOLUTION_MICROS ? 0 : ahead);
    if (!segment.compareAndSet(leg, next)) return segment();
    reportOffset(ahead / 1_000);
    return next;
  }

  /**
   * Returns the time as a client of the oracle knows it, without reading the wall clock.
   *
   * @return milliseconds since 1970
   */
  public long millis() {
    return segment().microsAt(clock.nanos()) / 1_000;
  }

  /**
   * Advances the clock to a time that must have passed, such as that of an earlier timestamp. Has no effect if the
   * clock is already there.
   *
   * @param millis milliseconds since 1970
   */
  public void advanceTo(long millis) {
    for (;;) {
      LinearSegment leg = segment();
      long now = clock.nanos();
      if (leg.microsAt(now) >= millis * 1_000 || segment.compareAndSet(leg, new LinearSegment(now, millis * 1_000, 0)))
        return;
    }
  }

  /**
   * Adjusts the clock to a received timestamp. The oracle assigned it between the request and now, so the accuracy is
   * that of the round-trip time.
   *
   * @param timestamp the timestamp
   * @param requestNanos monotonic time of the request
   */
  public void observe(long timestamp, long requestNanos) {
    LinearSegment leg = segment();
    long now = clock.nanos();
    long least = Timestamp.physicalMillis(timestamp) * 1_000;
    long most = least + Math.max(0, now - requestNanos) / 1_000 + WALL_CLOCK_RESOLUTION_MICROS;
    long micros = leg.microsAt(now);
    if (micros >= least && micros <= most && now - leg.startNanos < SLEW_INTERVAL_NANOS) return;
    if (segment.compareAndSet(leg, new LinearSegment(now, Math.clamp(micros, least, most), 0)))
      reportOffset(wallClockOffsetMillis());
  }

  /**
   * Returns the offset of the wall clock.
   *
   * @return milliseconds; positive = the wall clock is ahead of the store's time
   */
  public long wallClockOffsetMillis() {
    LinearSegment leg = segment();
    ClockReading now = readClocks();
    return (now.wallMicros - leg.microsAt(now.nanos)) / 1_000;
  }

  /** Reports when the wall clock starts to differ from the store's time and when it agrees again. */
  private void reportOffset(long difference) {
    long distance = Math.abs(difference);
    if (!offsetReported && distance > toleranceMillis) {
      offsetReported = true;
      events.report(EventLog.Level.WARNING, "clock-differs", "this machine's clock is " + distance / 1000.0 + " s "
          + (difference > 0 ? "ahead of" : "behind") + " the store's time. Lifetimes of entries are not affected. "
          + "Check the clock and its synchronisation (NTP)");
    } else if (offsetReported && distance <= toleranceMillis / 2) {
      offsetReported = false;
      events.report(EventLog.Level.INFO, "clock-agrees", "this machine's clock agrees with the store's time again");
    }
  }
}
