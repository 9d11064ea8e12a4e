package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import nokv.api.ColumnFamily;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.admin.StorePrimary;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.region.RegionState;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: with {@code raft.leaders = together}, one store leads all regions, also after failures and switches. Method: a
 * simulated cluster whose file names a different leader for each region.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class LeadersTogetherTest {
  private static final Map<String, String> TOGETHER = Map.of("leaders", "together");
  private static final String[] BOUNDS = {"c", "f", "i", "r", "u"};

  private static SimulatedCluster start(long seed, Map<String, String> options, String... bounds) {
    var placement = new PlacementOptions(Duration.ofMillis(200), Duration.ofSeconds(1), Duration.ofMinutes(1),
        Duration.ZERO, Duration.ofHours(1), Duration.ofSeconds(1), Duration.ofMinutes(10), 0);
    var cluster = new SimulatedCluster(seed, 3, options, placement, bounds);
    cluster.start();
    return cluster;
  }

  /** Waits until one store leads all regions, and all running stores name it. */
  private static SimulatedStore awaitPrimary(SimulatedCluster cluster, Duration limit) {
    var found = new ArrayList<SimulatedStore>();
    cluster.await("one primary", limit, () -> {
      var up = cluster.stores.stream().filter(SimulatedStore::isUp).toList();
      up.stream().filter(each -> each.regions.ledRegions().size() == cluster.topology.regions().size()
          && up.stream().allMatch(other -> other.store.primary().primary() == each.id)).forEach(found::add);
      return !found.isEmpty();
    });
    return found.getFirst();
  }

  private static StorePrimary primaryAt(SimulatedCluster cluster, SimulatedStore store) {
    var router = new Router(store.environment, cluster.network.of(90), cluster.topology,
        Router.Settings.of(cluster.topology));
    return new StorePrimary(store.environment, store.store.primary(), store.regions, store.engine, router);
  }

  @ParameterizedTest
  @Seeds({1, 2, 3, 4})
  void theLeadersGatherAndStayAfterEachLossOfThePrimary(long seed) {
    var cluster = start(seed, TOGETHER, BOUNDS);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    for (int loss = 0; loss < 3; loss++) {
      SimulatedStore lost = primary;
      lost.crash();
      primary = awaitPrimary(cluster, Duration.ofSeconds(4));
      lost.start();
      cluster.pass(Duration.ofSeconds(6));
      assertSame(primary, awaitPrimary(cluster, Duration.ZERO), "seed " + seed);
    }
    cluster.stop();
  }

  @ParameterizedTest
  @Seeds({1, 2, 3, 4})
  void anyStoreHandsAllLeadersOverWithoutAnElectionTimeout(long seed) {
    var cluster = start(seed, TOGETHER, BOUNDS);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    cluster.pass(Duration.ofSeconds(2));
    for (int store : List.of(0, 1, 2, 0, 0)) {
      SimulatedStore asked = cluster.stores.get(store);
      var done = primaryAt(cluster, asked).handOver().toCompletableFuture();
      cluster.await("the switch", Duration.ofMillis(50), done::isDone);
      done.join();
      SimulatedStore next = awaitPrimary(cluster, Duration.ofMillis(50));
      assertNotSame(primary, next, "seed " + seed);
      if (asked.id == 1 && asked != primary) assertSame(asked, next, "a follower names the first store");
      primary = next;
      cluster.pass(Duration.ofSeconds(1));
    }
    cluster.stop();
  }

  @ParameterizedTest
  @CsvSource({"leaders, spread", "tick, 60ms", "election_ticks, 15"})
  void allStoresWarnWhileAnOptionDiffersThatTheyMustShare(String option, String value) {
    var options = new HashMap<>(TOGETHER);
    var cluster = start(1, options);
    awaitPrimary(cluster, Duration.ofSeconds(5));
    options.put(option, value);
    for (SimulatedStore restarted : cluster.stores) {
      restarted.crash();
      restarted.start();
      cluster.pass(Duration.ofSeconds(2));
      for (SimulatedStore each : cluster.stores) {
        assertEquals(restarted.id < 3, each.store.stats().toString().contains(option + " = " + value));
      }
    }
    cluster.stop();
  }

  private static void setLeaders(SimulatedCluster cluster, Leaders leaders) {
    var router = new Router(cluster.world.start().environment(), cluster.network.of(90), cluster.topology,
        Router.Settings.of(cluster.topology));
    var done = router.send(PlacementKey.bytes(),
        Request.newBuilder().setChangeStore(ChangeStore.newBuilder().setLeaders(leaders))).toCompletableFuture();
    cluster.await("the setting", Duration.ofSeconds(10), done::isDone);
    done.join();
  }

  private static void awaitSpread(SimulatedCluster cluster) {
    cluster.await("two leaders on each store", Duration.ofSeconds(30), () -> cluster.stores.stream()
        .allMatch(each -> each.regions.ledRegions().size() == 2 && !each.store.primary().isTogether()));
  }

  private static long terms(SimulatedCluster cluster) {
    return cluster.stores.getFirst().store.peers.all().stream().mapToLong(peer -> peer.node.term()).sum();
  }

  @Test
  void theClustersSettingOverridesTheOptionsAtOnceAndAfterRestarts() {
    var cluster = start(1, TOGETHER, BOUNDS);
    awaitPrimary(cluster, Duration.ofSeconds(5));
    cluster.pass(Duration.ofSeconds(10));
    setLeaders(cluster, Leaders.LEADERS_SPREAD);
    awaitSpread(cluster);

    cluster.stores.forEach(store -> store.crash(1));
    cluster.stores.getFirst().setOptions(Map.of("leaders", "spread"));
    cluster.start();
    assertTrue(cluster.stores.stream().noneMatch(each -> each.store.primary().isTogether()));
    awaitSpread(cluster);
    assertTrue(cluster.stores.getLast().environment.events().after(0).stream()
        .anyMatch(event -> event.text().contains("overrides raft.leaders = together")));
    for (SimulatedStore each : cluster.stores) assertEquals(Map.of(), each.store.stats(), "the options do not matter");

    setLeaders(cluster, Leaders.LEADERS_TOGETHER);
    awaitPrimary(cluster, Duration.ofSeconds(5));
    cluster.stop();
  }

  @ParameterizedTest
  @CsvSource({"together, spread", "spread, together"})
  void storesWithDifferentOptionsUndoNoTransfersAndTheLastRestartDecides(String before, String after) {
    var cluster = start(1, Map.of("leaders", before), BOUNDS);
    cluster.pass(Duration.ofSeconds(10));
    for (SimulatedStore restarted : cluster.stores) {
      restarted.crash();
      restarted.setOptions(Map.of("leaders", after));
      restarted.start();
      cluster.pass(Duration.ofSeconds(15));
      long settled = terms(cluster);
      cluster.pass(Duration.ofSeconds(15));
      assertEquals(settled, terms(cluster), "leaders change after the restart of store " + restarted.id);
      if ((restarted.id < 3 ? before : after).equals("spread")) awaitSpread(cluster);
      else awaitPrimary(cluster, Duration.ZERO);
    }
    cluster.stop();
  }

  @Test
  void aPrimaryWhoseEntriesAreLostLosesAllRegionsForGood() {
    var cluster = new SimulatedCluster(1, 3, TOGETHER, "c");
    cluster.start();
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    cluster.pass(Duration.ofSeconds(5));
    cluster.network.filter = (from, to, said) -> from == primary.id && said instanceof Message.Append;
    cluster.write(primary, primary.store.peers.findActive(1).region(), 0);
    cluster.pass(Duration.ofSeconds(12));
    SimulatedStore successor = awaitPrimary(cluster, Duration.ZERO);
    assertNotSame(primary, successor);
    long term = successor.store.peers.findActive(1).node.term();
    cluster.pass(Duration.ofSeconds(20));
    cluster.network.filter = null;
    cluster.pass(Duration.ofSeconds(30));
    assertSame(successor, awaitPrimary(cluster, Duration.ZERO));
    assertEquals(term, successor.store.peers.findActive(1).node.term());
    cluster.stop();
  }

  /** An election takes several syncs, in which its region serves nothing. */
  @Test
  void theLeadersGatherOnlyWhenTheDisksAreFastAgain() {
    var cluster = start(1, Map.of(), BOUNDS);
    cluster.pass(Duration.ofSeconds(5));
    for (var each : cluster.stores) each.slowLog(Duration.ofMillis(1200));
    writeFor(cluster, 5);
    List<Integer> led = cluster.stores.stream().map(each -> each.regions.ledRegions().size()).toList();
    setLeaders(cluster, Leaders.LEADERS_TOGETHER);
    cluster.pass(Duration.ofSeconds(20));
    assertEquals(led, cluster.stores.stream().map(each -> each.regions.ledRegions().size()).toList());
    for (var each : cluster.stores) each.slowLog(Duration.ZERO);
    awaitPrimary(cluster, Duration.ofSeconds(20));
    cluster.stop();
  }

  private static int firstKey(Region region) {
    return region.getStartKey().isEmpty() ? 0 : region.getStartKey().byteAt(0) - 'a';
  }

  /** Lets time pass while each store's clients write ten times a second. */
  private static void writeFor(SimulatedCluster cluster, int seconds) {
    for (int i = 0; i < 10 * seconds; i++) {
      for (SimulatedStore store : cluster.stores) {
        for (var region : store.regions.ledRegions()) cluster.write(store, region, firstKey(region));
      }
      cluster.pass(Duration.ofMillis(100));
    }
  }

  @ParameterizedTest
  @CsvSource({"600, 0, true", "1000, 20, true", "2500, 0, true", "100, 0, false", "800, 800, false", "900, 600, false"})
  void aPrimaryHandsOverOnlyIfItsDiskIsMuchSlowerThanTheOthers(int ownMillis, int otherMillis, boolean handsOver) {
    var cluster = start(1, TOGETHER);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    for (var each : cluster.stores) each.slowLog(Duration.ofMillis(each == primary ? ownMillis : otherMillis));
    writeFor(cluster, 10);
    assertEquals(handsOver, awaitPrimary(cluster, Duration.ZERO) != primary);
    cluster.stop();
  }

  @ParameterizedTest
  @CsvSource({"1500, 0, 0", "2500, 400, 0", "400, 0, 2", "1500, 1500, 2"})
  void spreadLeadersLeaveOnlyAVerySlowDiskAndDoNotReturnAtOnce(int ownMillis, int otherMillis, int led) {
    var cluster = start(1, Map.of(), BOUNDS);
    awaitSpread(cluster);
    SimulatedStore slow = cluster.leader(1);
    for (var each : cluster.stores) each.slowLog(Duration.ofMillis(each == slow ? ownMillis : otherMillis));
    writeFor(cluster, 10);
    for (int second = 0; second < 15; second++) {
      assertEquals(led, slow.regions.ledRegions().size());
      writeFor(cluster, 1);
    }
    for (var each : cluster.stores) each.slowLog(Duration.ZERO);
    awaitSpread(cluster);
    cluster.stop();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aSwitchPassesOverAStoreThatHasNotAppliedItsLog(int lagging) {
    var cluster = start(1, TOGETHER);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    List<SimulatedStore> others = cluster.stores.stream().filter(each -> each.id != primary.id).toList();
    others.get(lagging).applying.hang(true);
    writeFor(cluster, 2);
    cluster.world.await(primaryAt(cluster, primary).handOver());
    assertSame(others.get(1 - lagging), awaitPrimary(cluster, Duration.ofMillis(100)));
    others.get(lagging).applying.hang(false);
    cluster.stop();
  }

  /**
   * The followers begin each sync a moment after the primary. An entry that arrives in between is in their next sync
   * but not in the primary's, which therefore nearly always seems to be the last.
   */
  @Test
  void ifAllDisksAreEquallySlowThePrimaryStays() {
    var cluster = start(1, TOGETHER, BOUNDS);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    var regions = primary.regions.ledRegions().stream()
        .filter(region -> !RegionState.range(region).contains(PlacementKey.bytes())).toList();
    for (var each : cluster.stores) each.slowLog(Duration.ofMillis(each == primary ? 3000 : 3200));
    cluster.write(primary, regions.getLast(), firstKey(regions.getLast()));
    cluster.pass(Duration.ofMillis(100));
    for (var each : cluster.stores) each.slowLog(Duration.ofSeconds(3));
    for (int sync = 0; sync < 8; sync++) {
      Region region = regions.get(sync % regions.size());
      cluster.write(primary, region, firstKey(region));
      cluster.pass(Duration.ofSeconds(3));
      assertEquals(cluster.topology.regions().size(), primary.regions.ledRegions().size(), "after sync " + sync);
    }
    assertFalse(primary.environment.events().after(0).toString().contains("primary-slow"));
    cluster.stop();
  }

  private static boolean hasLease(SimulatedStore store) {
    return store.regions.leaseOf(PlacementKey.bytes()) instanceof Lease lease && lease.isValid();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aSlowPrimaryHandsOverToTheStoreThatIsReady(int lagging) {
    var cluster = start(1, TOGETHER);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    List<SimulatedStore> others = cluster.stores.stream().filter(each -> each.id != primary.id).toList();
    others.get(lagging).applying.hang(true);
    primary.slowLog(Duration.ofSeconds(1));
    writeFor(cluster, 6);
    assertSame(others.get(1 - lagging), awaitPrimary(cluster, Duration.ZERO));
    others.get(lagging).applying.hang(false);
    cluster.stop();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void thePrimaryHasItsLeaseAfterASwitchThatWasDeclinedOrLost(boolean lost) {
    var cluster = start(1, TOGETHER);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    if (lost) cluster.network.filter = (from, to, said) -> said instanceof Message.TimeoutNow;
    for (var each : cluster.stores) each.applying.hang(!lost && each != primary);
    writeFor(cluster, 2);
    assertThrows(UnavailableException.class, () -> cluster.world.await(primaryAt(cluster, primary).handOver()));
    writeFor(cluster, 1);
    assertTrue(hasLease(primary));
    for (var each : cluster.stores) each.applying.hang(false);
    cluster.stop();
  }

  @Test
  void aStoreWithoutReplicasStartsASwitch() {
    var cluster = new SimulatedCluster(1, SimulatedCluster.topology(4, 3), TOGETHER, null);
    cluster.start();
    SimulatedStore primary = cluster.leader(1);
    cluster.pass(Duration.ofSeconds(2));
    primaryAt(cluster, cluster.stores.stream().filter(each -> each.store.peers.all().isEmpty()).findFirst()
        .orElseThrow()).handOver();
    cluster.pass(Duration.ofMillis(100));
    assertNotSame(primary, cluster.leader(1));
    cluster.stop();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aStoreWithoutReplicasReportsADeclinedSwitchAndTriesAnotherStoreNextTime(int recovering) {
    var cluster = new SimulatedCluster(1, SimulatedCluster.topology(4, 3), TOGETHER, null);
    cluster.start();
    SimulatedStore primary = cluster.leader(1);
    StorePrimary outside = primaryAt(cluster, cluster.stores.getLast());
    List<SimulatedStore> others = cluster.stores.stream().limit(3).filter(each -> each.id != primary.id).toList();
    others.forEach(each -> each.applying.hang(true));
    writeFor(cluster, 2);
    assertThrows(UnavailableException.class, () -> cluster.world.await(outside.handOver()));
    others.get(recovering).applying.hang(false);
    cluster.pass(Duration.ofSeconds(5));
    cluster.world.await(outside.handOver().exceptionallyCompose(declined -> outside.handOver()));
    assertSame(others.get(recovering), cluster.leader(1));
    others.get(1 - recovering).applying.hang(false);
    cluster.stop();
  }

  @Test
  void aSwitchWithoutAnotherStoreIsRefused() {
    var cluster = start(1, TOGETHER);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    for (SimulatedStore other : cluster.stores) if (other != primary) other.crash();
    var done = primaryAt(cluster, primary).handOver();
    assertThrows(UnavailableException.class, () -> cluster.world.await(done));
    cluster.stop();
  }

  @Test
  void aSwitchMovesNoLeaderOnceTheLeadersAreSpread() {
    var cluster = start(1, TOGETHER);
    SimulatedStore primary = awaitPrimary(cluster, Duration.ofSeconds(5));
    cluster.network.filter = (from, to, said) -> said instanceof Message.TimeoutNow;
    var done = primaryAt(cluster, primary).handOver();
    setLeaders(cluster, Leaders.LEADERS_SPREAD);
    // The attempt that is under way ends.
    cluster.pass(Duration.ofSeconds(2));
    cluster.network.filter = null;
    long terms = terms(cluster);
    cluster.pass(Duration.ofSeconds(5));
    assertEquals(terms, terms(cluster));
    var refusal = assertThrows(UnavailableException.class, () -> cluster.world.await(done));
    assertTrue(refusal.getMessage().contains("the leaders are spread"), refusal.getMessage());
    cluster.stop();
  }

  @Test
  void aStoreThatWasAwayCatchesUpFromALogThatHasGrownWithTheData() {
    assertEquals(0, snapshotsAfterAnAbsence("together"));
    assertNotEquals(0, snapshotsAfterAnAbsence("spread"));
  }

  private static long snapshotsAfterAnAbsence(String leaders) {
    var cluster = start(1, Map.of("leaders", leaders, "log_keep", "4KiB", "log_limit", "128KiB"));
    SimulatedStore leader = cluster.leader(1);
    var client = leader.localClient(cluster.world.start().environment(), cluster.network.of(90));
    IntConsumer write = count -> {
      for (int i = 0; i < count; i++) {
        var key = new byte[16];
        var value = new byte[8 << 10];
        cluster.world.random().nextBytes(key);
        cluster.world.random().nextBytes(value);
        cluster.world.await(client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, key, value)));
      }
    };
    write.accept(400);
    SimulatedStore away = cluster.stores.get((int) leader.id % 3);
    away.crash();
    cluster.pass(Duration.ofSeconds(1));
    write.accept(50);
    cluster.pass(Duration.ofSeconds(5));
    cluster.healAndAwaitEqualReplicas();
    long sent = leader.environment.metrics().counter("transport.snapshots_sent").getCount();
    cluster.stop();
    return sent;
  }
}
