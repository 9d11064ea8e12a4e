package nokv.spi;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ClosedException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class EnvironmentTest {
  private static Environment.Owned open() {
    return Environment.system(2, 1 << 20, new MetricRegistry());
  }

  private static long threads(String name) {
    return Thread.getAllStackTraces().keySet().stream().filter(thread -> thread.getName().startsWith(name)).count();
  }

  @Test
  void environmentsShareTheThreadOfTheirTimers() throws Exception {
    var opened = new ArrayList<Environment.Owned>();
    var done = new CountDownLatch(50);
    for (int i = 0; i < 50; i++) {
      opened.add(open());
      opened.getLast().environment().timer().schedule(Duration.ofMillis(1), done::countDown);
    }
    assertTrue(done.await(30, TimeUnit.SECONDS));
    assertEquals(1, threads("nokv-timer"));
    opened.forEach(Environment.Owned::close);
  }

  @Test
  void afterClosingNoTimerFiresAndThoseOfOthersDo() throws Exception {
    var fired = new AtomicBoolean();
    var other = new CountDownLatch(1);
    try (var remaining = open()) {
      Timer timer;
      try (var closed = open()) {
        timer = closed.environment().timer();
        timer.schedule(Duration.ofSeconds(1), () -> fired.set(true));
      }
      assertThrows(RejectedExecutionException.class, () -> timer.schedule(Duration.ZERO, () -> fired.set(true)));
      remaining.environment().timer().schedule(Duration.ofMillis(1100), other::countDown);
      assertTrue(other.await(30, TimeUnit.SECONDS));
      assertFalse(fired.get());
    }
  }

  @Test
  void aTaskThatCannotContinueAfterClosingEndsQuietlyButOtherFailuresAreReported() {
    var group = new TaskGroup(Runnable::run);
    var timer = new SharedTimer(group);
    assertThrows(RejectedExecutionException.class, () -> group.execute(() -> {
      throw new RejectedExecutionException("a queue is full");
    }));
    assertDoesNotThrow(() -> group.execute(() -> {
      timer.close();
      timer.schedule(Duration.ofHours(1), () -> {});
    }));
    assertDoesNotThrow(() -> group.execute(() -> {
      group.close();
      group.execute(() -> {});
    }));
  }

  @Test
  void closingEndsWaitsWithAnError() {
    var ended = new ArrayList<Throwable>();
    Timer timer;
    try (var closed = open()) {
      timer = closed.environment().timer();
      for (int i = 0; i < 3; i++)
        timer.completeAfter(Duration.ofHours(1)).whenComplete((over, error) -> ended.add(error));
    }
    timer.completeAfter(Duration.ZERO).whenComplete((over, error) -> ended.add(error));
    assertEquals(4, ended.size());
    for (Throwable error : ended) assertInstanceOf(ClosedException.class, error);
  }

  @Test
  void closingWaitsForRunningTasksAndRejectsLaterOnes() {
    var ended = new AtomicInteger();
    var owned = open();
    var environment = owned.environment();
    var executors = List.of(environment.io(), environment.background(), environment.syncs());
    for (Executor executor : executors) {
      executor.execute(() -> {
        LockSupport.parkNanos(50_000_000);
        ended.incrementAndGet();
      });
    }
    Thread.currentThread().interrupt();
    owned.close();
    assertTrue(Thread.interrupted());
    assertEquals(3, ended.get());
    for (Executor executor : executors)
      assertThrows(RejectedExecutionException.class, () -> executor.execute(ended::incrementAndGet));
  }

  /** A continuation of a future may close the store on one of its own threads. */
  @Test
  @Timeout(20)
  void aTaskCanCloseItsOwnEnvironment() throws Exception {
    for (int i = 0; i < 3; i++) {
      var owned = open();
      var environment = owned.environment();
      var closed = new CountDownLatch(1);
      List.of(environment.io(), environment.background(), environment.syncs()).get(i).execute(() -> {
        owned.close();
        closed.countDown();
      });
      closed.await();
    }
  }

  @Test
  void aCancelledTimerDoesNotFire() throws Exception {
    var fired = new AtomicBoolean();
    var later = new CountDownLatch(1);
    try (var owned = open()) {
      Timer timer = owned.environment().timer();
      var cancelled = timer.schedule(Duration.ofSeconds(1), () -> fired.set(true));
      cancelled.cancel();
      cancelled.cancel();
      timer.schedule(Duration.ofMillis(1100), later::countDown);
      assertTrue(later.await(30, TimeUnit.SECONDS));
      assertFalse(fired.get());
    }
  }
}
