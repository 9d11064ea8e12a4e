package nokv.protocol.resp.server.statistics;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Timer;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import nokv.protocol.resp.server.statistics.RequestTimes.Stage;
import nokv.spi.HistogramTimer;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

/** Goal: the time of a slow request is counted once, for its cause. Method: a manual clock. */
final class SlowRequestsTest {
  private final MetricRegistry registry = new MetricRegistry();
  private final Timer syncs = HistogramTimer.in(registry, "wal.sync_latency");
  private final ManualClock clock = new ManualClock();
  private final RequestTimes times = new RequestTimes(clock.nanos());

  private void spend(Stage stage, int millis) {
    times.enter(stage, clock.nanos());
    clock.advance(Duration.ofMillis(millis));
  }

  private void sync(int millis) {
    clock.advance(Duration.ofMillis(millis));
    syncs.update(Duration.ofMillis(millis));
  }

  private List<Long> millis(SlowRequests slow, RequestTimes finished) {
    finished.enter(Stage.CLIENT, clock.nanos());
    slow.record(finished);
    return Stream.of("queue", "fetch", "execute", "sync", "replication")
        .map(stage -> registry.counter("resp.slow_" + stage + "_micros").getCount() / 1000).toList();
  }

  @Test
  void onlyASyncDuringTheCommitCountsAsFsync() {
    try (var slow = new SlowRequests(registry, clock, true)) {
      sync(7);
      spend(Stage.FETCH, 2);
      spend(Stage.EXECUTE, 3);
      spend(Stage.COMMIT, 5);
      sync(40);
      assertEquals(List.of(7L, 2L, 3L, 40L, 5L), millis(slow, times));
    }
  }

  @Test
  void theSyncsOfABusyLogDoNotHideASlowFollower() {
    try (var slow = new SlowRequests(registry, clock, true)) {
      spend(Stage.COMMIT, 0);
      for (int i = 0; i < 100; i++) sync(2);
      assertEquals(List.of(0L, 0L, 0L, 4L, 196L), millis(slow, times));
    }
  }

  @Test
  void aWriteStallOfANodeIsQueueing() {
    try (var slow = new SlowRequests(registry, clock, false)) {
      spend(Stage.COMMIT, 50);
      sync(2);
      assertEquals(List.of(50L, 0L, 0L, 2L, 0L), millis(slow, times));
    }
  }

  @Test
  void aRequestBehindABlockedOneIsNotSlow() {
    try (var slow = new SlowRequests(registry, clock, false)) {
      var next = new RequestTimes(clock.nanos());
      spend(Stage.CLIENT, 500);
      spend(Stage.QUEUE, 9);
      millis(slow, times);
      next.follow(times);
      assertEquals(List.of(0L, 0L, 0L, 0L, 0L), millis(slow, next));
    }
  }
}
