package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Counter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ClosedException;
import nokv.api.DiskFullException;
import nokv.api.ReadOnlyException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.FakeStore;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

/** Goal: no caller waits for a job that never runs. Method: the scheduler alone, with jobs that the test ends. */
class JobSchedulerTest {
  private final Queue<Runnable> background = new ArrayDeque<>();
  private final ManualClock clock = new ManualClock();
  private final Environment environment = clock.environment(background::add, background::add, 1);
  private final StoreState state = new StoreState(null);
  private final DiskLedger space = new DiskLedger(environment, new StoreDirectory(MemVfs.plain(), "/"), 0,
      new FakeStore());
  private final JobScheduler scheduler = new JobScheduler(environment, 1, state, space);
  private final Queue<Runnable> flushes = new ArrayDeque<>();

  JobSchedulerTest() {
    scheduler.start(flushes::poll, () -> null, () -> {});
  }

  private static void runAll(Queue<Runnable> tasks) {
    while (!tasks.isEmpty()) tasks.remove().run();
  }

  private static void assertFailed(Class<? extends Throwable> expected, CompletableFuture<Void> future) {
    assertTrue(future.isDone(), "the caller still waits");
    assertInstanceOf(expected, future.exceptionNow());
  }

  @Test
  void requestsRunOneAfterTheOther() {
    var order = new ArrayList<Integer>();
    var first = scheduler.request(() -> () -> order.add(1));
    var second = scheduler.request(() -> () -> order.add(2));
    assertFalse(first.isDone());
    runAll(background);
    assertTrue(first.isDone() && second.isDone());
    assertEquals(List.of(1, 2), order);
  }

  @Test
  void aRequestWaitsForTheClaimOfAnIngestAlthoughNoJobRuns() {
    var claimed = new AtomicBoolean(true);
    var erased = new AtomicBoolean();
    var request = scheduler.request(() -> claimed.get() ? null : () -> erased.set(true));
    runAll(background);
    assertFalse(request.isDone(), "it has completed without its work");
    claimed.set(false);
    scheduler.wake();
    runAll(background);
    assertTrue(request.isDone() && erased.get());
  }

  @Test
  void aFailedJobFailsTheRequestsThatWaitForIt() {
    var failing = scheduler.request(() -> () -> {
      throw new IllegalStateException("damaged");
    });
    var waiting = scheduler.request(() -> () -> {});
    runAll(background);
    assertFailed(ReadOnlyException.class, failing);
    assertFailed(ReadOnlyException.class, waiting);
    assertFailed(ReadOnlyException.class, scheduler.nextFlush());
  }

  @Test
  void aFlushWithoutSpaceIsRetriedAfterAPauseUnlessTheStoreHasFailed() {
    flushes.add(() -> {
      throw new DiskFullException("full");
    });
    var first = scheduler.nextFlush();
    runAll(background);
    assertFailed(DiskFullException.class, first);
    assertNotNull(scheduler.flushFailure());
    flushes.add(() -> {});
    var retried = scheduler.nextFlush();
    assertFalse(retried.isDone(), "no pause");
    clock.runWaitingTimers();
    runAll(background);
    assertTrue(retried.isDone() && !retried.isCompletedExceptionally());
    assertNull(scheduler.flushFailure());

    flushes.add(() -> {
      throw new DiskFullException("full");
    });
    scheduler.wake();
    runAll(background);
    var refused = scheduler.nextFlush();
    state.fail(new IllegalStateException("the manifest was not written"));
    clock.runWaitingTimers();
    runAll(background);
    assertFailed(ReadOnlyException.class, refused);
  }

  @Test
  void closingFailsWhatHasNotStarted() {
    var running = scheduler.request(() -> () -> {});
    var waiting = scheduler.request(() -> () -> {});
    state.close();
    scheduler.close();
    runAll(background);
    assertFailed(ClosedException.class, running);
    assertFailed(ClosedException.class, waiting);
  }
}
