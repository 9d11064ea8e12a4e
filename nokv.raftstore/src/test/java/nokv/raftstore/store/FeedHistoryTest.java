package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.txn.client.ClusterChangeSource;
import nokv.raftstore.txn.client.RaftStore;
import nokv.runtime.feed.Feeds;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Goal: a feed of a cluster ends when it holds too many bytes, and not before. Method: a simulated cluster. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class FeedHistoryTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int VALUE_BYTES = 100_000;
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(100), Duration.ofSeconds(1),
      Duration.ofHours(1), Duration.ZERO, Duration.ofHours(72), Duration.ofMillis(200), Duration.ofMinutes(10), 3);

  private final SimulatedCluster cluster = new SimulatedCluster(1, 3, Map.of("feed_history_size", "1MiB"), PLACEMENT,
      "m");
  private RaftStore store;
  private Feeds feeds;

  private <T> T get(CompletionStage<T> stage) {
    cluster.await("an answer", Duration.ofMinutes(1), stage.toCompletableFuture()::isDone);
    return Stages.await(stage);
  }

  /** Writes values that a reader keeps up with. Returns the version of the last. */
  private long write(int values, Feed reader) {
    long version = 0;
    for (int i = 0; i < values; i++) {
      version = get(store.writeAsync(new WriteBatch().put(FAMILY, new byte[] {'z'}, new byte[VALUE_BYTES])));
      ChangeBatch batch;
      do {
        batch = get(reader.nextAsync());
      } while (batch.resolved() < version);
      reader.acknowledge(batch);
      cluster.pass(Duration.ofMillis(150));
    }
    cluster.pass(Duration.ofSeconds(3));
    return version;
  }

  private long gauge(SimulatedStore of, String name) {
    return (Long) of.environment.metrics().getGauges().get(name).getValue();
  }

  private boolean hasEnded(String name) {
    return Long.valueOf(0).equals(get(feeds.heldAsync()).get(name));
  }

  private void start() {
    cluster.start();
    var environment = cluster.world.start().environment();
    var router = new Router(environment, cluster.network.of(99), cluster.topology,
        Router.Settings.of(cluster.topology));
    store = new RaftStore(environment, router, cluster.oracle, 1 << 20, PLACEMENT.lease());
    feeds = new Feeds(SteppingStore.of(store, this::get), new ClusterChangeSource(store), environment);
  }

  @Test
  void aStreamThatIsNotReadKeepsOnlyTheHistoryWithinTheLimit() {
    start();
    try (Feed reader = feeds.open("reading", FAMILY, KeyRange.ALL, ChangeOption.ONLY_NEW)) {
      long first = write(1, reader);
      try (var _ = feeds.changes(FAMILY, KeyRange.ALL, first + Timestamp.of(2_500, 0))) {
        long early = write(3, reader);
        for (SimulatedStore each : cluster.stores) assertTrue(each.store.safePoint().get() < early);
        long recent = write(12, reader);
        write(3, reader);
        for (SimulatedStore each : cluster.stores) {
          assertTrue(each.store.safePoint().get() > early);
          assertTrue(each.store.safePoint().get() < recent);
        }
      }
    }
  }

  /** All stores lose power halfway, so that neither they nor placement remember anything in memory. */
  @Test
  void aFeedEndsWhenTooMuchWasWrittenSinceItsPositionAlsoOverRestarts() {
    start();
    feeds.open("away", FAMILY, KeyRange.ALL, ChangeOption.ONLY_NEW).close();
    try (Feed reader = feeds.open("reading", FAMILY, KeyRange.ALL, ChangeOption.ONLY_NEW)) {
      write(7, reader);
      for (SimulatedStore each : cluster.stores) {
        assertEquals(7, gauge(each, "feed.held_bytes") / VALUE_BYTES);
        assertTrue(gauge(each, "feed.lag_millis") > 900);
        assertEquals(0, gauge(each, "feed.ended"));
      }
      cluster.stores.forEach(SimulatedStore::crash);
      cluster.start();
      write(1, reader);
      assertFalse(hasEnded("away"));
      long version = write(4, reader);
      assertTrue(hasEnded("away"));
      assertFalse(hasEnded("reading"));
      assertThrows(FeedEndedException.class, () -> feeds.open("away", FAMILY, KeyRange.ALL));
      write(2, reader);
      for (SimulatedStore each : cluster.stores) {
        assertTrue(each.store.safePoint().get() > version);
        assertTrue(gauge(each, "feed.held_bytes") < 3 * VALUE_BYTES);
        assertEquals(1, gauge(each, "feed.ended"));
      }
      assertTrue(feeds.drop("away"));
      write(1, reader);
      for (SimulatedStore each : cluster.stores) assertEquals(0, gauge(each, "feed.ended"));
    }
  }
}
