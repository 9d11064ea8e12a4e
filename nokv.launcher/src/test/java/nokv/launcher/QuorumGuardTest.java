package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.ClusterMonitor;
import nokv.runtime.health.StoreHealth;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.Register;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

/** Goal: no stop breaks the quorum within its limit. Method: scripted measurements of three stores, a manual clock. */
final class QuorumGuardTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private final ManualClock clock = new ManualClock();
  private final Environment environment = clock.environment();
  private final Cluster cluster = new Cluster();

  private final class Cluster implements ClusterMonitor, Register {
    ClusterHealth.State state = ClusterHealth.State.AVAILABLE;
    StoreHealth.State third = StoreHealth.State.IN_SYNC;
    long primary = 1;
    int followers = 2;
    long register;
    int issued;

    CompletionStage<Long> timestamp() {
      return CompletableFuture.completedFuture(Timestamp.of(environment.clock().millis(), ++issued));
    }

    @Override
    public void attach(String address, Runnable listener) {}

    @Override
    public ClusterHealth health() {
      return new ClusterHealth(state, third == StoreHealth.State.IN_SYNC ? 1 : 0, 3, primary, 1, 0,
          List.of(new StoreHealth(3, "", third, true, 0, 0, 0)), null);
    }

    @Override
    public CompletionStage<OptionalInt> awaitFollowers(int wanted, Duration limit) {
      return CompletableFuture.completedFuture(OptionalInt.of(followers));
    }

    @Override
    public CompletionStage<Long> read() {
      long value = register;
      return environment.timer().completeAfter(Duration.ofMillis(1)).thenApply(late -> value);
    }

    @Override
    public CompletionStage<Boolean> compareAndSet(long expected, long next) {
      if (register == expected) register = next;
      return CompletableFuture.completedFuture(register == next);
    }
  }

  private CompletableFuture<Void> stop(long store) {
    return new QuorumGuard(environment, store, cluster, cluster, cluster::timestamp).awaitTurn(LIMIT)
        .toCompletableFuture();
  }

  @Test
  void ofTwoWaitingStoresOnlyOneStopsWhenTheThirdReturns() {
    cluster.third = StoreHealth.State.DOWN;
    var first = stop(1);
    var second = stop(2);
    clock.advance(Duration.ofSeconds(20));
    assertFalse(first.isDone() || second.isDone());
    cluster.third = StoreHealth.State.IN_SYNC;
    clock.advance(Duration.ofSeconds(9));
    assertTrue(first.isDone() ^ second.isDone());
    clock.advance(Duration.ofSeconds(2));
    assertTrue(first.isDone() && second.isDone(), "the first is in sync again");
  }

  @Test
  void aCrashThatIsNotMeasuredYetDelaysTheStopUpToItsLimit() {
    cluster.followers = 1;
    var stop = stop(1);
    clock.advance(LIMIT.minusSeconds(1));
    assertFalse(stop.isDone());
    clock.advance(Duration.ofSeconds(2));
    assertTrue(stop.isDone());
    assertEquals(List.of("stop-forced", "stop-delayed"),
        environment.events().after(0).stream().map(EventLog.Event::kind).toList());
  }

  @Test
  void aStoreThatIsInNoQuorumStopsAtOnceButNotDuringAnElection() {
    cluster.third = StoreHealth.State.NOT_VOTING;
    assertTrue(stop(3).isDone());
    cluster.primary = 0;
    assertFalse(stop(3).isDone());
    cluster.state = ClusterHealth.State.CUT_OFF;
    assertTrue(stop(3).isDone());
  }
}
