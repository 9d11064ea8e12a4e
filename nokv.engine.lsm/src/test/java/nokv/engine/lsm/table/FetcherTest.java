package nokv.engine.lsm.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.spi.Clock;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class FetcherTest {
  @Test
  void anAwaitedFetchOvertakesThoseThatLoadAhead() {
    var workers = new ArrayList<Runnable>();
    var fetcher = new Fetcher(workers::add, Clock.SYSTEM);
    var order = new ArrayList<String>();
    for (String id : List.of("a", "b", "c")) Fetcher.ahead(() -> fetcher.start(id, () -> order.add(id)));
    for (String id : List.of("awaited", "c")) fetcher.start(id, () -> order.add(id));
    workers.getFirst().run();
    assertEquals(List.of("awaited", "c", "a", "b"), order);
  }

  /** Each read waits until all are in flight, so one that stays in the queue behind another would hang. */
  @Test
  @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void fetchesThatShareAWakingWorkerStillRunInParallel() {
    var awake = new CompletableFuture<Boolean>();
    var fetcher = new Fetcher(work -> Thread.ofPlatform().daemon().start(() -> {
      awake.join();
      work.run();
    }), Clock.SYSTEM);
    var inFlight = new Phaser(Fetcher.MAX_WORKERS);
    var stages = new ArrayList<CompletionStage<?>>();
    for (int id = 0; id < Fetcher.MAX_WORKERS; id++) stages.add(fetcher.start(id, inFlight::arriveAndAwaitAdvance));
    awake.complete(true);
    stages.forEach(stage -> stage.toCompletableFuture().join());
    assertEquals(1, inFlight.getPhase());
  }

  @Test
  void threadsAndQueueAreBoundedAndEveryMissEnds() {
    var workers = new ArrayList<Runnable>();
    var fetcher = new Fetcher(workers::add, Clock.SYSTEM);
    var loads = new AtomicInteger();
    var stages = new ArrayList<CompletionStage<?>>();
    for (int id = 0; id < 2 * Fetcher.MAX_QUEUED; id++) stages.add(fetcher.start(id, loads::incrementAndGet));
    assertEquals(Fetcher.MAX_WORKERS, workers.size());
    assertEquals(Fetcher.MAX_QUEUED, fetcher.pending());
    assertFalse(stages.getLast().toCompletableFuture().isDone());
    assertEquals("read", fetcher.fetch("blocking", () -> "read"));
    workers.forEach(Runnable::run);
    assertEquals(Fetcher.MAX_QUEUED, loads.get());
    assertEquals(0, fetcher.pending());
    for (CompletionStage<?> stage : stages) assertTrue(stage.toCompletableFuture().isDone());
  }

  @Test
  void theLongestRunningFetchCountsItsReadButNotItsTimeInTheQueue() {
    var clock = new ManualClock();
    var workers = new ArrayList<Runnable>();
    var fetcher = new Fetcher(workers::add, clock);
    var seen = new ArrayList<Long>();
    fetcher.start("a", () -> {
      clock.advance(Duration.ofSeconds(2));
      return seen.add(fetcher.longestRunningMillis());
    });
    clock.advance(Duration.ofSeconds(3));
    seen.add(fetcher.longestRunningMillis());
    workers.getFirst().run();
    seen.add(fetcher.longestRunningMillis());
    assertEquals(List.of(0L, 2000L, 0L), seen);
  }

  @Test
  void theTimeOfAFetchCountsWhileItHangsAndOnlyOnce() {
    var clock = new ManualClock();
    var workers = new ArrayList<Runnable>();
    var fetcher = new Fetcher(workers::add, clock);
    for (String id : List.of("a", "b", "a")) fetcher.start(id, () -> id);
    clock.advance(Duration.ofSeconds(3));
    assertEquals(6000, fetcher.millis());
    workers.getFirst().run();
    clock.advance(Duration.ofSeconds(3));
    assertEquals(6000, fetcher.millis());
  }
}
