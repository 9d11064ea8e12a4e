package nokv.runtime.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import java.util.concurrent.TimeUnit;
import nokv.spi.Clock;
import nokv.spi.EventLog;
import org.junit.jupiter.api.Test;

/** A problem that comes and goes fills no log, and its last event is true. */
final class RecurringProblemTest {
  private long seconds;
  private final Clock clock = new Clock() {
    @Override
    public long millis() {
      return TimeUnit.SECONDS.toMillis(seconds);
    }

    @Override
    public long nanos() {
      return TimeUnit.SECONDS.toNanos(seconds);
    }
  };
  private final EventLog events = new EventLog(clock);
  private final RecurringProblem problem = new RecurringProblem(events, clock, EventLog.Level.INFO, "full", "free");

  private List<String> kinds() {
    return events.after(0).reversed().stream().map(EventLog.Event::kind).toList();
  }

  private void comeAndGo() {
    problem.onPresent("full");
    problem.onAbsent("free");
  }

  @Test
  void aProblemThatReturnsEverySecondEndsAfterHalfAMinuteOfAbsence() {
    problem.onAbsent("never there");
    for (; seconds < 100; seconds++) comeAndGo();
    for (; seconds < 125; seconds++) problem.onAbsent("free");
    assertEquals(List.of("full", "free", "full"), kinds());
    for (; seconds < 135; seconds++) problem.onAbsent("free");
    assertEquals(List.of("full", "free", "full", "free"), kinds());
    assertFalse(problem.isOpen());
  }

  @Test
  void theEndOfARareProblemIsReportedAtOnce() {
    comeAndGo();
    seconds += 60;
    comeAndGo();
    assertEquals(List.of("full", "free", "full", "free"), kinds());
  }
}
