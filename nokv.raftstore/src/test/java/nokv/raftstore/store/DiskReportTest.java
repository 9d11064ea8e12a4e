package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.health.HealthSummary;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.txn.client.RaftStore;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: what a store measures of its disk reaches placement and the operator. Method: a simulated cluster. */
@Tag("extended")
final class DiskReportTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1),
      Duration.ofSeconds(60), Duration.ZERO, Duration.ofHours(72), Duration.ofSeconds(1), Duration.ofMinutes(10), 0);

  private SimulatedCluster cluster = new SimulatedCluster(1, 4, Map.of(), PLACEMENT, "c", "f", "i");

  @AfterEach
  void stop() {
    cluster.stop();
  }

  @Test
  void aStoreReceivesReplicasOnlyOnceItHasRoom() {
    SimulatedStore small = cluster.stores.getLast();
    small.disk().capacity(1 << 20);
    cluster.start();
    cluster.pass(Duration.ofSeconds(8));
    assertEquals(List.of(), small.store.peers.regions());
    small.disk().capacity(1 << 30);
    cluster.await("a replica", TIMEOUT, () -> !small.store.peers.regions().isEmpty());
  }

  /** Method: the file system refuses the log from some write on, and goes on reporting free space. */
  @Test
  void aStoreThatAQuotaStopsReportsNoFreeSpace() {
    cluster.start();
    cluster.pass(Duration.ofSeconds(3));
    SimulatedStore limited = cluster.stores.getFirst();
    assertTrue(limited.store.diskMonitor().report().getFreeBytes() > 0);
    limited.crash();
    limited.start(List.of(Map.of("op", "write", "path", "*.wal", "after", 5, "action", "full")));
    cluster.await("a full disk", TIMEOUT, () -> limited.store.diskMonitor().warning().contains("store 1 is full"));
    for (int i = 0; i < 50; i++) {
      assertEquals(0, limited.store.diskMonitor().report().getFreeBytes());
      cluster.pass(Duration.ofMillis(200));
    }
    var status = Request.newBuilder().setStoreStatus(StoreStatusRequest.getDefaultInstance()).build();
    assertEquals(0, cluster.ask(limited, status).getStoreStatus().getProcess().getDiskFreeBytes());
  }

  /** On a small disk, the space that is kept for removals is more than the tenth at which replicas move anyway. */
  @Test
  void aStoreThatKeepsTheRestOfItsDiskForRemovalsReportsNoFreeSpace() {
    cluster = new SimulatedCluster(1, 3, Map.of(), PLACEMENT, "c");
    cluster.stores.forEach(store -> store.disk().capacity(8 << 20));
    cluster.start();
    Environment environment = cluster.world.start().environment();
    var router = new Router(environment, cluster.network.of(99), cluster.topology,
        Router.Settings.of(cluster.topology));
    var client = new RaftStore(environment, router, cluster.oracle, 1 << 20, PLACEMENT.lease());
    SimulatedStore observed = cluster.stores.getFirst();
    for (int i = 0; observed.engine.log().space() == EngineLog.Space.ENOUGH; i++) {
      assertTrue(i < 2000, "the disk never fills");
      var value = new byte[8000];
      cluster.world.random().nextBytes(value);
      var _ = client.writeAsync(new WriteBatch().put(("a" + i).getBytes(StandardCharsets.UTF_8), value));
      cluster.pass(Duration.ofMillis(30));
    }
    assertEquals(EngineLog.Space.LOW, observed.engine.log().space());
    observed.store.diskMonitor().measure();
    assertEquals(0, observed.store.diskMonitor().report().getFreeBytes());
  }

  @Test
  void aSlowStoreStaysWithoutLeadersAlthoughPlacementRanOnIt() {
    cluster.start();
    cluster.pass(Duration.ofSeconds(8));
    SimulatedStore slow = cluster.stores.stream()
        .filter(each -> each.store.peers.holderOf(PlacementKey.bytes()) instanceof RegionPeer peer && peer.leads())
        .findFirst().orElseThrow();
    for (SimulatedStore each : cluster.stores) {
      grow(each, "cache.fetches", 50);
      grow(each, "cache.fetch_millis", each.id == slow.id ? 10_000 : 50);
    }
    cluster.await("no leaders", TIMEOUT, () -> slow.regions.ledRegions().isEmpty());
    cluster.pass(Duration.ofSeconds(5));
    assertTrue(slow.regions.ledRegions().isEmpty());
    var request = Request.newBuilder().setStoreStatus(StoreStatusRequest.getDefaultInstance()).build();
    var answers = new HashMap<Long, StoreStatus>();
    for (SimulatedStore each : cluster.stores) answers.put(each.id, cluster.ask(each, request).getStoreStatus());
    assertEquals("the disk of store " + slow.id + " reads much more slowly than the others, so other stores take its "
        + "leaders: check the disk; store " + slow.id
        + " has the rank \"slow\", because its disk reads much more slowly "
        + "than the others", new HealthSummary(answers).withDiskWarnings(null));
  }

  @ParameterizedTest
  @CsvSource({"500, true", "60, false", "0, false"})
  void aSaturatedPrimaryHandsOverOnlyToDisksThatHaveProvedMuchFaster(int othersPerSecond, boolean handsOver) {
    cluster = new SimulatedCluster(1, 3, Map.of("leaders", "together"), PLACEMENT, "c");
    cluster.start();
    cluster.pass(Duration.ofSeconds(5));
    SimulatedStore primary = cluster.leader(1);
    for (SimulatedStore each : cluster.stores) {
      grow(each, "cache.fetches", each.id == primary.id ? 50 : othersPerSecond);
      grow(each, "cache.fetch_millis", each.id == primary.id ? 10_000 : 50);
    }
    cluster.pass(Duration.ofSeconds(10));
    assertEquals(handsOver, primary.store.diskMonitor().isSlow());
    assertEquals(handsOver ? 0 : 2, primary.regions.ledRegions().size());
  }

  @Test
  void aSaturatedFollowerLeavesItsReadsToThePrimaryUntilThatIsSaturatedToo() {
    cluster = new SimulatedCluster(1, 3, Map.of("leaders", "together"), PLACEMENT, "c");
    cluster.start();
    cluster.pass(Duration.ofSeconds(5));
    SimulatedStore primary = cluster.leader(1);
    SimulatedStore follower = cluster.stores.get((int) primary.id % 3);
    assertFalse(follower.store.diskMonitor().needsRelief());
    grow(follower, "cache.fetches", 50);
    grow(follower, "cache.fetch_millis", 10_000);
    cluster.await("the relief", TIMEOUT, follower.store.diskMonitor()::needsRelief);
    grow(follower, "cache.fetch_millis", 0);
    cluster.pass(Duration.ofSeconds(5));
    assertTrue(follower.store.diskMonitor().needsRelief(), "an unused disk has not recovered");
    grow(primary, "cache.fetches", 50);
    grow(primary, "cache.fetch_millis", 10_000);
    cluster.await("its end", Duration.ofSeconds(2), () -> !follower.store.diskMonitor().needsRelief());
  }

  @Test
  void aSlowFollowerDoesNotReportThatItsDiskIsReadAgain() {
    cluster = new SimulatedCluster(1, 3, Map.of("leaders", "together"), PLACEMENT, "c");
    cluster.start();
    cluster.pass(Duration.ofSeconds(5));
    SimulatedStore follower = cluster.stores.get((int) cluster.leader(1).id % 3);
    for (SimulatedStore each : cluster.stores) {
      grow(each, "cache.fetches", each.id == follower.id ? 50 : 500);
      grow(each, "cache.fetch_millis", each.id == follower.id ? 10_000 : 50);
    }
    cluster.await("a slow disk", TIMEOUT, follower.store.diskMonitor()::isSlow);
    follower.store.diskMonitor().onPrimaryAnswer(true);
    follower.store.diskMonitor().onPrimaryAnswer(false);
    assertEquals(List.of("reads-forwarded"), follower.environment.events().after(0).stream().map(EventLog.Event::kind)
        .filter(kind -> kind.startsWith("reads-")).toList());
  }

  /** Replaces a metric of the engine, because a simulated disk takes no time. */
  private void grow(SimulatedStore store, String metric, long perSecond) {
    long began = cluster.world.nanos();
    assertTrue(store.environment.metrics().getMetrics().containsKey(metric), metric);
    store.environment.metrics().remove(metric);
    store.environment.metrics().registerGauge(metric,
        () -> (cluster.world.nanos() - began) * perSecond / 1_000_000_000);
  }
}
