package nokv.spi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import nokv.api.UnavailableException;
import org.junit.jupiter.api.Test;

/** Goal: a task has at most one timer, survives failures, misses no work, and ends with its close. */
final class PeriodicTaskTest implements Timer {
  private static final Duration SECOND = Duration.ofSeconds(1);

  private final Deque<Runnable> timers = new ArrayDeque<>();
  private final List<Long> pauses = new ArrayList<>();
  private final Environment environment = new Environment(Clock.SYSTEM, Runnable::run, Runnable::run, this, () -> 1,
      new MemoryBudget(1 << 20), new MetricRegistry());
  private boolean timerClosed;
  private PeriodicTask task;
  private int steps;

  @Override
  public Cancellable schedule(Duration delay, Runnable work) {
    if (timerClosed) throw new RejectedExecutionException();
    pauses.add(delay.toSeconds());
    timers.add(work);
    return () -> timers.remove(work);
  }

  private void runTimers(int count) {
    for (int i = 0; i < count; i++) {
      assertEquals(1, timers.size());
      timers.remove().run();
    }
  }

  @Test
  void aStepThatThrowsRunsAgainAfterTheInterval() {
    task = PeriodicTask.paced(environment, "test", SECOND, () -> switch (++steps) {
      case 2 -> throw new UnavailableException("on purpose");
      case 3 -> throw new IllegalStateException("on purpose");
      case 4 -> throw new OutOfMemoryError("on purpose");
      default -> Duration.ofSeconds(60);
    });
    task.wake();
    runTimers(3);
    assertThrows(OutOfMemoryError.class, () -> runTimers(1));
    runTimers(1);
    assertEquals(List.of(1L, 60L, 1L, 1L, 1L, 60L), pauses);
  }

  @Test
  void aTaskWithoutWorkHasNoTimerUntilItIsWoken() {
    task = PeriodicTask.onDemand(environment, "test", SECOND, () -> ++steps < 2);
    assertEquals(0, timers.size());
    task.wake();
    task.wake();
    runTimers(2);
    assertEquals(0, timers.size());
    task.wake();
    runTimers(1);
    assertEquals(3, steps);
  }

  @Test
  void workThatArrivesDuringTheLastStepGetsAnotherOne() {
    task = PeriodicTask.onDemand(environment, "test", SECOND, () -> {
      if (++steps == 1) task.wake();
      assertEquals(0, timers.size(), "steps would overlap");
      return false;
    });
    task.wake();
    runTimers(2);
    assertEquals(0, timers.size());
  }

  @Test
  void noStepBeginsAfterCloseEvenIfItsTimerHasFired() {
    task = PeriodicTask.start(environment, "test", SECOND, () -> steps++);
    runTimers(2);
    Runnable fired = timers.element();
    task.close();
    task.wake();
    assertEquals(0, timers.size());
    fired.run();
    assertEquals(2, steps);
  }

  @Test
  void aStepCanCloseItsTask() {
    task = PeriodicTask.start(environment, "test", SECOND, () -> task.close());
    runTimers(1);
    assertEquals(0, timers.size());
  }

  @Test
  void aTaskEndsQuietlyWithItsEnvironment() {
    task = PeriodicTask.start(environment, "test", SECOND, () -> timerClosed = true);
    runTimers(1);
    task.wake();
    assertEquals(0, timers.size());
  }
}
