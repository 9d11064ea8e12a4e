package nokv.runtime.health;

import java.time.Duration;
import nokv.spi.Clock;
import nokv.spi.EventLog;

/**
 * Reports a problem that can come and go within a second, such as a full disk. Its first end is reported at once. If it
 * then returns, it counts as one problem until it has stayed away for half a minute. Not thread-safe.
 */
public final class RecurringProblem {
  private static final long QUIET_NANOS = Duration.ofSeconds(30).toNanos();

  private final EventLog events;
  private final Clock clock;
  private final EventLog.Level level;
  private final String kind;
  private final String endKind;
  private boolean isOpen;
  private boolean hasReturned;
  /** When it was last seen, or its end was reported. */
  private long lastNanos;

  /**
   * Creates a problem that is absent.
   *
   * @param kind the kind of its event
   * @param endKind that of the event of its end
   */
  public RecurringProblem(EventLog events, Clock clock, EventLog.Level level, String kind, String endKind) {
    this.events = events;
    this.clock = clock;
    this.level = level;
    this.kind = kind;
    this.endKind = endKind;
    lastNanos = clock.nanos() - QUIET_NANOS;
  }

  /** Called whenever the problem is found. */
  public void onPresent(String text) {
    long now = clock.nanos();
    if (!isOpen) {
      hasReturned = now - lastNanos < QUIET_NANOS;
      events.report(level, kind, text);
    }
    isOpen = true;
    lastNanos = now;
  }

  /** Called whenever it is not found, as long as {@link #isOpen}. */
  public void onAbsent(String text) {
    if (!isOpen || (hasReturned && clock.nanos() - lastNanos < QUIET_NANOS)) return;
    isOpen = false;
    lastNanos = clock.nanos();
    events.report(EventLog.Level.INFO, endKind, text);
  }

  /** Returns true until its end is reported. */
  public boolean isOpen() {
    return isOpen;
  }
}
