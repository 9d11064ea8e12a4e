package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import nokv.api.ChangeBatch;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.txn.client.ClusterChangeSource;
import nokv.raftstore.txn.client.RaftStore;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.feed.Feeds;
import nokv.spi.txn.Stages;
import nokv.testkit.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: versions remain readable while a client needs them, up to the maximum age, and are dropped afterwards. Method:
 * a complete cluster with its clients, in one thread from one seed.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class SafePointSimulationTest {
  private static final long CLIENT = 99;
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int KEYS = 8;
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1),
      Duration.ofSeconds(20), Duration.ZERO, Duration.ofSeconds(40), Duration.ofMillis(500), Duration.ofMinutes(10), 0);

  private SimulatedCluster cluster = new SimulatedCluster(5, 3, Map.of(), PLACEMENT, "d");
  private Simulation.Node client = cluster.world.start();
  private RaftStore store;

  SafePointSimulationTest() {
    cluster.start();
    store = open(client);
  }

  private RaftStore open(Simulation.Node life) {
    var router = new Router(life.environment(), cluster.network.of(CLIENT), cluster.topology,
        Router.Settings.of(cluster.topology));
    return new RaftStore(life.environment(), router, cluster.oracle, 1 << 20, PLACEMENT.lease());
  }

  private <T> T get(CompletionStage<T> stage) {
    var future = stage.toCompletableFuture();
    cluster.await("an operation", Duration.ofSeconds(60), future::isDone);
    return future.join();
  }

  private static byte[] key(int i) {
    return new byte[] {(byte) ('a' + i)};
  }

  private static byte[] number(long value) {
    return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
  }

  /** Overwrites all keys in both regions {@code rounds} times. */
  private void overwrite(int rounds) {
    for (int round = 0; round < rounds; round++) {
      var batch = new WriteBatch();
      for (int i = 0; i < KEYS; i++) batch.put(FAMILY, key(i), number(round));
      get(store.writeAsync(batch));
    }
  }

  private void pass(Duration time) {
    cluster.pass(time);
  }

  /** Counts all versions on one store after a compaction, including locks and outcome records. */
  private long versions(SimulatedStore store) {
    var compacted = store.engine.compact(KeyRange.ALL).toCompletableFuture();
    cluster.await("a compaction", Duration.ofSeconds(60), compacted::isDone);
    long count = 0;
    for (var family : new ColumnFamily[] {FAMILY, ColumnFamily.LOCK, ColumnFamily.REGISTER}) {
      try (var cursor = store.engine.versions(family.id(), KeyRange.ALL, null)) {
        while (cursor.next()) count++;
      }
    }
    return count;
  }

  private void assertTooOld(CompletionStage<?> stage) {
    var failure = assertThrows(CompletionException.class, () -> get(stage));
    assertInstanceOf(SnapshotTooOldException.class, Stages.cause(failure));
  }

  @Test
  void overwrittenVersionsAreDroppedOnEveryStore() {
    overwrite(100);
    pass(PLACEMENT.lease().multipliedBy(4));
    for (SimulatedStore each : cluster.stores) {
      long left = versions(each);
      assertTrue(left >= KEYS && left < 4 * KEYS,
          () -> left + " versions are left of " + 100 * KEYS + " on store " + each.id);
    }
    assertEquals(99, ByteBuffer.wrap(get(store.getAsync(FAMILY, key(0)))).getLong());
  }

  @Test
  void aFullDiskShortensTheInterval() {
    var rarely = new PlacementOptions(PLACEMENT.report(), PLACEMENT.lease(), PLACEMENT.maxSnapshotAge(), Duration.ZERO,
        PLACEMENT.feedHistory(), Duration.ofHours(1), PLACEMENT.goneAfter(), 0);
    cluster = new SimulatedCluster(6, 3, Map.of(), rarely, "d");
    cluster.start();
    client = cluster.world.start();
    store = open(client);
    pass(Duration.ofSeconds(5));
    overwrite(20);
    pass(Duration.ofSeconds(5));
    SimulatedStore observed = cluster.stores.getFirst();
    assertTrue(versions(observed) >= 20 * KEYS);
    cluster.stores.getLast().limitDisk(0);
    while (!cluster.stores.getLast().store.isUnwritable()) get(store.writeAsync(new WriteBatch().put(key(0), key(0))));
    pass(Duration.ofSeconds(10));
    assertTrue(versions(observed) < 4 * KEYS);
  }

  /** Without any reader, and on every store. */
  @Test
  void versionsAreKeptForTheConfiguredTime() {
    var keeping = new PlacementOptions(PLACEMENT.report(), PLACEMENT.lease(), PLACEMENT.maxSnapshotAge(),
        Duration.ofSeconds(10), PLACEMENT.feedHistory(), PLACEMENT.interval(), PLACEMENT.goneAfter(), 0);
    cluster = new SimulatedCluster(6, 3, Map.of(), keeping, "d");
    cluster.start();
    client = cluster.world.start();
    store = open(client);
    overwrite(20);
    pass(Duration.ofSeconds(8));
    for (SimulatedStore each : cluster.stores) assertTrue(versions(each) >= 20 * KEYS);
    pass(Duration.ofSeconds(6));
    for (SimulatedStore each : cluster.stores) assertTrue(versions(each) < 4 * KEYS);
  }

  @Test
  void aSnapshotKeepsItsVersionsUntilItIsTooOldAndThenSaysSo() {
    overwrite(3);
    Snapshot snapshot = get(store.snapshotAsync());
    overwrite(50);
    for (int second = 0; second < PLACEMENT.maxSnapshotAge().toSeconds() - 2; second++) {
      pass(Duration.ofSeconds(1));
      if (second % 6 == 0) cluster.stores.forEach(this::versions);
      for (int i = 0; i < KEYS; i++) assertArrayEquals(number(2), get(snapshot.getAsync(FAMILY, key(i))));
    }
    pass(PLACEMENT.lease().multipliedBy(4));
    assertTooOld(snapshot.getAsync(FAMILY, key(0)));
    assertTooOld(snapshot.scanAsync(FAMILY, KeyRange.ALL, nokv.api.Direction.FORWARD, 10));
    snapshot.close();
  }

  /** Opens the only feed. Its blocking methods run the simulation. */
  private Feeds feeds() {
    return new Feeds(SteppingStore.of(store, this::get), new ClusterChangeSource(store), client.environment());
  }

  private Feed acknowledgedFeed() {
    overwrite(1);
    Feed feed = feeds().open("copy", FAMILY, KeyRange.ALL);
    ChangeBatch stored = get(feed.nextAsync());
    assertEquals(KEYS, stored.changes().size());
    feed.acknowledge(stored);
    return feed;
  }

  @Test
  void aSnapshotNeverGetsTooOldIfItsAgeHasNoLimit() {
    var unlimited = new PlacementOptions(PLACEMENT.report(), PLACEMENT.lease(), Duration.ZERO, Duration.ZERO,
        PLACEMENT.feedHistory(), PLACEMENT.interval(), PLACEMENT.goneAfter(), 0);
    cluster = new SimulatedCluster(6, 3, Map.of(), unlimited, "d");
    cluster.start();
    client = cluster.world.start();
    store = open(client);
    overwrite(3);
    Snapshot snapshot = get(store.snapshotAsync());
    overwrite(20);
    pass(PLACEMENT.maxSnapshotAge().multipliedBy(2));
    assertArrayEquals(number(2), get(snapshot.getAsync(FAMILY, key(0))));
    snapshot.close();
    pass(PLACEMENT.lease().multipliedBy(4));
    for (SimulatedStore each : cluster.stores) assertTrue(versions(each) < 4 * KEYS);
  }

  @Test
  void aFeedKeepsWhatFollowsItsPositionLongerThanASnapshotUntilItIsDropped() {
    acknowledgedFeed().close();
    overwrite(30);
    pass(PLACEMENT.maxSnapshotAge().plus(PLACEMENT.lease().multipliedBy(4)));
    for (SimulatedStore each : cluster.stores) assertTrue(versions(each) >= 30 * KEYS);
    try (Feed continued = feeds().open("copy", FAMILY, KeyRange.ALL)) {
      assertEquals(30 * KEYS, get(continued.nextAsync()).changes().size());
    }
    assertTrue(feeds().drop("copy"));
    pass(PLACEMENT.lease().multipliedBy(4));
    for (SimulatedStore each : cluster.stores) assertTrue(versions(each) < 4 * KEYS);
  }

  @Test
  void aFeedThatIsNotReadEndsAndThenHoldsNothing() {
    Feed feed = acknowledgedFeed();
    overwrite(30);
    pass(PLACEMENT.feedHistory().plus(PLACEMENT.lease()));
    overwrite(1);
    pass(PLACEMENT.lease().multipliedBy(4));
    for (SimulatedStore each : cluster.stores) assertTrue(versions(each) < 4 * KEYS);
    var failure = assertThrows(CompletionException.class, () -> get(feed.nextAsync()));
    assertInstanceOf(FeedEndedException.class, failure.getCause());
    assertThrows(FeedEndedException.class, () -> feeds().open("copy", FAMILY, KeyRange.ALL));
    assertEquals(1, cluster.stores.stream().flatMap(each -> each.environment.events().after(0).stream())
        .filter(event -> event.kind().equals("feed-ended")).count());
  }

  /** The record of a feed keeps the versions before the first acknowledgement, too. */
  @Test
  void aFeedThatLosesItsConnectionWhenItBeginsMissesNothing() {
    overwrite(1);
    Feed feed = feeds().open("copy", FAMILY, KeyRange.ALL);
    ChangeBatch stored = get(feed.nextAsync());
    client.pause(PLACEMENT.lease().multipliedBy(6));
    RaftStore paused = store;
    store = open(cluster.world.start());
    overwrite(30);
    pass(PLACEMENT.lease().multipliedBy(7));
    store = paused;
    feed.acknowledge(stored);
    feed.close();
    try (Feed continued = feeds().open("copy", FAMILY, KeyRange.ALL)) {
      assertEquals(30 * KEYS, get(continued.nextAsync()).changes().size());
    }
  }

  /** Its reader may be moving the feed to that commit, as a standby does before its first copy. */
  @Test
  void aFeedThatBeginsBelowTheSafePointEndsWithoutLosingVersionsAfterItsCommit() {
    var seldom = new PlacementOptions(PLACEMENT.report(), PLACEMENT.lease(), PLACEMENT.maxSnapshotAge(), Duration.ZERO,
        PLACEMENT.feedHistory(), PLACEMENT.lease().multipliedBy(5), PLACEMENT.goneAfter(), 0);
    cluster = new SimulatedCluster(6, 3, Map.of(), seldom, "d");
    cluster.start();
    client = cluster.world.start();
    store = open(client);
    long early = get(store.writeAsync(new WriteBatch().put(FAMILY, key(0), number(0))));
    byte[] late = FeedRecord.keeping(FAMILY, KeyRange.ALL, early).encode();
    pass(seldom.interval().multipliedBy(2));
    // The feeds are stored at different times between two moves.
    for (int i = 0; i < 3; i++) {
      long stored = get(store.writeAsync(new WriteBatch().put(ColumnFamily.FEED, key(i), late)));
      pass(seldom.interval().plus(seldom.lease().multipliedBy(2)));
      var ended = FeedRecord.decode(Objects.requireNonNull(get(store.getAsync(ColumnFamily.FEED, key(i)))));
      assertEquals(0, ended.held());
      assertTrue(ended.oldest() < stored, "the feed has lost versions after its commit");
    }
  }

  @Test
  void aTransactionThatIsTooOldDoesNotCommit() {
    overwrite(1);
    for (int keys : new int[] {1, KEYS}) {
      Transaction transaction = get(store.beginAsync(TransactionOptions.READ_WRITE));
      for (int i = 0; i < keys; i++) transaction.put(FAMILY, key(i), number(77));
      pass(PLACEMENT.maxSnapshotAge().plus(PLACEMENT.lease().multipliedBy(3)));
      assertTooOld(transaction.commitAsync());
      assertArrayEquals(number(0), get(store.getAsync(FAMILY, key(0))));
    }
  }

  @Test
  void aClientThatIsGoneHoldsNothingBack() {
    overwrite(1);
    var other = cluster.world.start();
    get(open(other).snapshotAsync());
    other.kill();
    overwrite(60);
    pass(PLACEMENT.lease().multipliedBy(5));
    assertTrue(versions(cluster.stores.getFirst()) < 4 * KEYS);
  }

  @Test
  void locksOfAClientThatIsGoneAreEndedBeforeTheSafePointPassesThem() {
    overwrite(1);
    var other = cluster.world.start();
    RaftStore doomed = open(other);
    for (int round = 0; round < 20; round++) {
      Transaction transaction = get(doomed.beginAsync(TransactionOptions.READ_WRITE));
      for (int i = 0; i < KEYS; i++) transaction.put(FAMILY, key(i), number(1000 + round));
      transaction.commitAsync();
      // Isolate the client somewhere between its first lock and its last.
      for (int i = 0; i < 40 + 20 * round; i++) cluster.step();
      other.kill();
      other = cluster.world.start();
      doomed = open(other);
    }
    pass(PLACEMENT.lease().multipliedBy(6));
    for (SimulatedStore each : cluster.stores) {
      try (var cursor = each.engine.versions(ColumnFamily.LOCK.id(), KeyRange.ALL, null)) {
        while (cursor.next()) {
          assertTrue(cursor.kind() != nokv.spi.Kind.PUT || cursor.expiryMillis() != 0,
              "a lock is left on store " + each.id);
        }
      }
    }
    var values = get(store.multiGetAsync(FAMILY,
        java.util.stream.IntStream.range(0, KEYS).mapToObj(SafePointSimulationTest::key).toList()));
    for (byte[] value : values) assertArrayEquals(values.getFirst(), value, "a transaction was committed partially");
  }

  @Test
  void theSafePointRestsWhileNothingIsWritten() {
    overwrite(2);
    pass(PLACEMENT.lease().multipliedBy(4).plusMinutes(2));
    long passed = cluster.stores.getFirst().store.safePoint().get();
    pass(PLACEMENT.lease().multipliedBy(10));
    assertEquals(passed, cluster.stores.getFirst().store.safePoint().get());
    overwrite(1);
    pass(PLACEMENT.lease().multipliedBy(4));
    assertTrue(cluster.stores.getFirst().store.safePoint().get() > passed);
  }

  @Test
  void theSafePointDoesNotGoBackOverCrashesAndNewLeaders() {
    long highest = 0;
    for (int round = 0; round < 6; round++) {
      overwrite(5);
      pass(PLACEMENT.lease().multipliedBy(3));
      long before = highest;
      for (SimulatedStore each : cluster.stores) {
        highest = Math.max(highest, each.store.safePoint().get());
      }
      long now = highest;
      assertTrue(now > before, () -> "the safe point stays at " + before);
      SimulatedStore victim = cluster.stores.get(round % 3);
      long known = victim.store.safePoint().get();
      victim.crash();
      victim.start();
      assertEquals(known, victim.store.safePoint().get());
    }
  }
}
