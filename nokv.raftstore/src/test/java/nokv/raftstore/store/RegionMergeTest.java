package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import nokv.api.KeyRange;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.MergeRegion;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.TransferLeader;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: two regions either become one or remain two, and no acknowledged write is lost, under any faults of networks,
 * processes and disks. Method: complete clusters in one thread from a seed, see {@link SimulatedCluster}, with power
 * cuts at every step of a merge, partitions at its critical points, and random merges and splits under load and faults.
 */
@Execution(ExecutionMode.CONCURRENT)
class RegionMergeTest {
  private static final Map<String, String> SMALL_LOGS = Map.of("log_limit", "128KiB", "log_keep", "4KiB",
      "entry_cache_size", "1KiB");

  private static SimulatedCluster begin(long seed, int stores, Map<String, String> options) {
    var cluster = new SimulatedCluster(seed, stores, options, "e", "j");
    cluster.start();
    StoreTest.load(cluster, 1500, false);
    cluster.healAndAwaitEqualReplicas();
    return cluster;
  }

  /** Creates the request to merge the right neighbour of a region, as known to any store. */
  static Request.Builder merge(SimulatedCluster cluster, Region region) {
    var regions = cluster.stores.stream().filter(SimulatedStore::isUp)
        .flatMap(store -> store.store.peers.regions().stream());
    Region neighbour = regions.filter(each -> each.getStartKey().equals(region.getEndKey()))
        .max(Comparator.comparingLong(each -> each.getEpoch().getVersion())).orElse(Region.getDefaultInstance());
    return Request.newBuilder().setMergeRegion(MergeRegion.newBuilder().setNeighbour(neighbour));
  }

  /** Sends the request to the leader of region 1 without waiting for the result. */
  private static void ask(SimulatedCluster cluster) {
    SimulatedStore leader = cluster.leader(1);
    Region region = region(leader, 1);
    leader.endpoint.handle(merge(cluster, region).setContext(SimulatedCluster.context(region)).build());
  }

  private static Region region(SimulatedStore store, long id) {
    return store.store.peers.regions().stream().filter(each -> each.getId() == id).findFirst()
        .orElse(Region.getDefaultInstance());
  }

  private static void awaitSource(SimulatedCluster cluster, Predicate<Region> stage) {
    cluster.await("a stage of the merge", Duration.ofSeconds(20),
        () -> cluster.stores.stream().filter(SimulatedStore::isUp).anyMatch(store -> stage.test(region(store, 2))));
  }

  private static List<String> ends(SimulatedCluster cluster) {
    return Objects.requireNonNull(cluster.stores.getFirst().store).peers.regions().stream()
        .map(each -> each.getId() + " to " + each.getEndKey().toStringUtf8()).toList();
  }

  /** Checks that no merge is left unfinished and that the regions cover all keys. */
  private static void checkWhole(SimulatedCluster cluster) {
    cluster.heal();
    cluster.await("the end of all merges", Duration.ofMinutes(2),
        () -> cluster.stores.stream()
            .allMatch(store -> store.store.peers.regions().stream().noneMatch(Region::hasMerge)));
    cluster.healAndAwaitEqualReplicas();
    var regions = new ArrayList<Region>();
    for (SimulatedStore store : cluster.stores) {
      for (Region each : store.store.peers.regions()) {
        if (regions.stream().noneMatch(known -> known.getId() == each.getId())) regions.add(each);
      }
    }
    regions.sort(Comparator.comparing(Region::getStartKey, ByteString.unsignedLexicographicalComparator()));
    assertTrue(regions.getFirst().getStartKey().isEmpty() && regions.getLast().getEndKey().isEmpty(),
        () -> regions + ", seed " + cluster.seed);
    for (int i = 1; i < regions.size(); i++) {
      assertEquals(regions.get(i - 1).getEndKey(), regions.get(i).getStartKey(),
          () -> regions + ", seed " + cluster.seed);
    }
  }

  /** The source is not prepared while one of its peers is silent, so its peers can still change. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aMergeEndsIfItsSourceLeavesTheStoreOfTheLeader(boolean missesItsRemoval) {
    var script = new ScriptedCluster(1, 3, "e");
    SimulatedCluster cluster = script.cluster;
    Peer leaving = script.peer(1, 2).self();
    cluster.administer(2, region -> Request.newBuilder()
        .setTransferLeader(TransferLeader.newBuilder().setPeer(script.peer(2, 2).self())));
    cluster.network.filter = (from, to, said) -> said instanceof Message sent && sent.to() == leaving.getPeerId();
    script.store(2).store.loop.post(() -> script.peer(2, 2).ticker.wake());
    script.runUntil("a silent peer", () -> !script.peer(2, 2).node.areAllMembersActive());
    ask(cluster);
    script.runUntil("the merge", () -> script.peer(1, 1).region().hasMerge());
    cluster.administer(2, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 1, leaving.getPeerId()));
    if (!missesItsRemoval) cluster.network.filter = null;
    script.runUntil("the removal", () -> script.store(1).store.peers.findActive(2) == null);
    cluster.network.filter = null;
    assertEquals(1, script.leader(1));
    checkWhole(cluster);
  }

  /** A peer that stops leaves no tombstone, like one that is removed before it has data. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aMergeEndsIfTheStoreOfTheLeaderKnowsNothingOfItsSource(int ignorantStores) {
    var script = new ScriptedCluster(1, 5, "e");
    SimulatedCluster cluster = script.cluster;
    cluster.administer(2, region -> Request.newBuilder()
        .setTransferLeader(TransferLeader.newBuilder().setPeer(script.peer(5, 2).self())));
    script.runUntil("the leader of the source", () -> script.leader(2) == 5);
    // The source is never ready while a peer gets no entries.
    long silent = script.peer(1, 2).peerId;
    cluster.network.filter = (from, to, said) -> said instanceof Message.Append sent && sent.to() == silent;
    ask(cluster);
    script.runUntil("the merge", () -> script.peer(1, 1).region().hasMerge());
    for (int store = 1; store <= ignorantStores; store++) stopByDivergedLog(script, store, 2);
    cluster.network.filter = null;

    script.runUntil("the end of the merge", () -> !script.peer(1, 1).region().hasMerge());
    for (int store = 1; store <= ignorantStores; store++) script.store(store).crash();
    checkWhole(cluster);
  }

  private static void stopByDivergedLog(ScriptedCluster script, long store, long region) {
    RegionPeer peer = script.peer(store, region);
    Peer leader = script.peer(script.leader(region), region).self();
    script.store(store).store.loop.post(() -> peer.handle(() -> peer.receive(leader,
        new Message.Heartbeat(leader.getPeerId(), peer.peerId, peer.node.term(), peer.node.lastIndex() + 1000, 0))));
    script.runUntil("the stop", peer::isClosed);
  }

  /** A client repeats its request if the reply was lost. */
  @Test
  void aRepeatedRequestJoinsTheMergeInProgress() {
    var cluster = begin(4, 3, Map.of());
    ask(cluster);
    awaitSource(cluster, Region::hasMerge);
    assertEquals("j", cluster.administer(1, region -> merge(cluster, region)).getFirst().getEndKey().toStringUtf8());
    checkWhole(cluster);
  }

  /** The leader's region still contains the keys of the neighbour, as it would after the merge. */
  @Test
  void aLeaderThatHasNotAppliedASplitDoesNotReportTheMergeAsDone() {
    var script = new ScriptedCluster(1, 3);
    Region region = script.region(1);
    Region later = region.toBuilder().setId(9).setStartKey(ByteString.copyFromUtf8("m"))
        .setEpoch(region.getEpoch().toBuilder().setVersion(region.getEpoch().getVersion() + 1)).build();
    Response answer = script.get(script.store(1).endpoint.handle(Request.newBuilder()
        .setContext(SimulatedCluster.context(region)).setMergeRegion(MergeRegion.newBuilder().setNeighbour(later))
        .build()));
    assertTrue(answer.getRegionError().hasServerIsBusy(), answer::toString);
  }

  @Test
  void aRegionTakesInItsNeighboursOneAfterTheOther() {
    var cluster = begin(1, 3, Map.of());
    assertEquals("j", cluster.administer(1, region -> merge(cluster, region)).getFirst().getEndKey().toStringUtf8());
    StoreTest.load(cluster, 1500, false);
    checkWhole(cluster);
    assertEquals(List.of("1 to j", "3 to "), ends(cluster));
    cluster.administer(1, region -> merge(cluster, region));
    for (SimulatedStore store : cluster.stores) store.crash();
    cluster.start();
    StoreTest.load(cluster, 1500, false);
    checkWhole(cluster);
    assertEquals(List.of("1 to "), ends(cluster));
    cluster.administer(1, region -> RegionChangeTest.split("c", 9, 91L, 92L, 93L));
    StoreTest.load(cluster, 1500, false);
    checkWhole(cluster);
  }

  @Test
  void aRequestToAMergedRegionReturnsTheRegionWithItsKeys() {
    var cluster = begin(2, 3, Map.of());
    Region source = region(cluster.stores.getFirst(), 2);
    cluster.administer(1, region -> merge(cluster, region));
    checkWhole(cluster);
    for (SimulatedStore store : cluster.stores) {
      var error = cluster.ask(store, RegionChangeTest.split("f", 9, 91L, 92L, 93L)
          .setContext(SimulatedCluster.context(source)).build()).getRegionError();
      assertEquals(1, error.getEpochNotMatch().getCurrent(0).getId(), error::toString);
    }
  }

  @Test
  void invalidMergesAreRefusedWithTheReason() {
    var cluster = begin(3, 4, Map.of());
    Region third = region(cluster.stores.getFirst(), 3);
    cluster.administer(2, region -> RegionChangeTest.add(4));
    cluster.healAndAwaitEqualReplicas();
    SimulatedStore leader = cluster.leader(1);
    Region first = region(leader, 1);
    var far = cluster.ask(leader, Request.newBuilder().setMergeRegion(MergeRegion.newBuilder().setNeighbour(third))
        .setContext(SimulatedCluster.context(first)).build()).getRegionError();
    assertTrue(far.hasInvalidRequest() && far.getMessage().contains("does not begin where region 1 ends"),
        far::toString);
    var elsewhere = cluster.ask(leader, merge(cluster, first).setContext(SimulatedCluster.context(first)).build())
        .getRegionError();
    assertTrue(elsewhere.hasInvalidRequest() && elsewhere.getMessage().contains("[1, 2, 3, 4]"), elsewhere::toString);
  }

  /** One store loses power at the n-th step after the merge was requested. */
  @ParameterizedTest
  @Seeds({1, 2})
  void theStoresLosePowerAtEveryStepOfAMerge(long seed) {
    int merged = 0;
    for (int at = 0; at < 400; at += LongRun.choose(32, 8)) {
      var cluster = begin(seed * 1000 + at, 3, Map.of());
      ask(cluster);
      for (int i = 0; i < at; i++) cluster.step();
      cluster.any().crash();
      if (at % 3 == 0) cluster.stores.stream().filter(SimulatedStore::isUp).forEach(SimulatedStore::crash);
      StoreTest.load(cluster, 300, false);
      checkWhole(cluster);
      StoreTest.load(cluster, 300, false);
      checkWhole(cluster);
      if (ends(cluster).size() == 2) merged++;
    }
    assertTrue(merged > LongRun.choose(0, 5), merged + " merges");
  }

  @Test
  void aSourceWithAPeerOutOfReachGoesOnServingByItself() {
    var cluster = begin(4, 3, Map.of());
    cluster.network.isolated = bystander(cluster);
    cluster.pass(Duration.ofSeconds(2));
    ask(cluster);
    cluster.pass(Duration.ofSeconds(3));
    assertTrue(cluster.stores.stream().noneMatch(store -> RegionTransitions.isMergeSource(region(store, 2))));
    cluster.pass(Duration.ofSeconds(10));
    assertFalse(region(cluster.leader(1), 1).hasMerge());
    int before = cluster.writes;
    StoreTest.load(cluster, 1500, false);
    assertTrue(cluster.writes > before);
    checkWhole(cluster);
    assertEquals(3, ends(cluster).size());
    cluster.administer(1, region -> merge(cluster, region));
    checkWhole(cluster);
    assertEquals(2, ends(cluster).size());
  }

  /** Returns a store that leads neither region 1 nor region 2. */
  private static long bystander(SimulatedCluster cluster) {
    var leaders = List.of(cluster.leader(1).id, cluster.leader(2).id);
    return cluster.stores.stream().map(store -> store.id).filter(id -> !leaders.contains(id)).findFirst().orElseThrow();
  }

  @Test
  void aSourceThatWaitsForAPeerInVainIsItselfAgain() {
    for (long seed = 40; seed < 50; seed++) {
      var cluster = begin(seed, 3, Map.of());
      long bystander = bystander(cluster);
      ask(cluster);
      awaitSource(cluster, RegionTransitions::isMergeSource);
      cluster.network.isolated = bystander;
      cluster.await("an end of the merge", Duration.ofSeconds(20), () -> !region(cluster.leader(1), 1).hasMerge());
      int before = cluster.writes;
      StoreTest.load(cluster, 1500, false);
      assertTrue(cluster.writes > before, "seed " + seed);
      checkWhole(cluster);
    }
  }

  /** Isolates a store when the source is ready. It has the source's log, but receives nothing after that. */
  private static SimulatedCluster mergedWithout(long seed, long absent) {
    var cluster = begin(seed, 4, SMALL_LOGS);
    ask(cluster);
    awaitSource(cluster, region -> region.getMerge().getReady());
    cluster.network.isolated = absent;
    cluster.await("the merge", Duration.ofSeconds(30), () -> cluster.stores.stream().filter(store -> store.id != absent)
        .anyMatch(store -> region(store, 1).getEndKey().toStringUtf8().equals("j") && !region(store, 1).hasMerge()));
    return cluster;
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void aPeerThatGetsASnapshotFromBehindTheMergeHasAllOfBoth(long absent) {
    for (long seed = 10; seed < LongRun.choose(11, 15); seed++) {
      var cluster = mergedWithout(seed, absent);
      StoreTest.load(cluster, 6000, false);
      checkWhole(cluster);
      assertEquals(2, ends(cluster).size());
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void aPeerThatWasAwayGetsASnapshotOfWhatTheMergedRegionWasSplitInto(long absent) {
    for (long seed = 20; seed < LongRun.choose(21, 25); seed++) {
      var cluster = mergedWithout(seed, absent);
      cluster.administer(1, region -> RegionChangeTest.split("c", 9, 91L, 92L, 93L));
      StoreTest.load(cluster, 6000, false);
      checkWhole(cluster);
      assertEquals(3, cluster.leader(1).store.peers.regions().size());
    }
  }

  /** The merged region is split inside the former source, and the new region leaves the store that is away. */
  @Test
  void aSnapshotThatReplacesHalfOfASourceErasesTheOtherHalf() {
    var cluster = mergedWithout(20, 3);
    SimulatedStore away = cluster.stores.get(2);
    var rest = new KeyRange(new byte[] {'g'}, new byte[] {'j'});
    assertTrue(hasVersions(away, rest));
    cluster.administer(1, region -> RegionChangeTest.split("g", 9, 91L, 92L, 93L));
    cluster.administer(9, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 93));
    long stored = away.store.peers.findActive(1).log.lastIndex();
    while (cluster.leader(1).store.peers.findActive(1).log.truncatedIndex() <= stored) {
      StoreTest.load(cluster, 3000, false);
    }
    // The other stores would tell the source that it has ended.
    cluster.network.filter = (from, to, said) -> said instanceof Message sent && sent.from() / 100 == 2;
    cluster.network.isolated = 0;
    cluster.await("the snapshot", Duration.ofSeconds(60), () -> region(away, 1).getEndKey().toStringUtf8().equals("g"));
    assertFalse(hasVersions(away, rest));
    cluster.network.filter = null;
    checkWhole(cluster);
  }

  private static boolean hasVersions(SimulatedStore store, KeyRange range) {
    try (var versions = store.engine.versions(0, range, null)) {
      return versions.next();
    }
  }

  /** Store 3 prepares every source, but misses the merges and a later split, and gets no answer about the sources. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void anEmptyPeerGetsASnapshotThatReplacesAnyNumberOfSources(int sources) {
    var script = new ScriptedCluster(1, 3, "e", "j", "m");
    SimulatedCluster cluster = script.cluster;
    for (long source : List.of(2L, 3L, 4L)) {
      cluster.administer(source, region -> Request.newBuilder()
          .setTransferLeader(TransferLeader.newBuilder().setPeer(script.peer(1, source).self())));
    }
    cluster.network.filter = (_, _, said) -> said instanceof Message sent && sent.to() == 103
        || said instanceof Request request && !request.getDescribeRegion().getKey().isEmpty();
    for (int i = 0; i < sources; i++) cluster.administer(1, region -> merge(cluster, region));
    cluster.administer(1, region -> RegionChangeTest.split("c", 9, 91L, 92L, 93L));
    cluster.administer(1, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103));
    script.runUntil("an empty peer", () -> script.store(3).store.peers.findActive(9) != null);
    script.runUntil("the snapshot", () -> script.peer(3, 9).appliedIndex() > 0);
    checkWhole(cluster);
    assertEquals(4 - sources, script.store(3).store.peers.regions().size());
  }

  /** Its source would pass for an orphan, and be missing when an old snapshot and then the merge arrive. */
  @Test
  void aMergeWaitsUntilAllPeersOfItsTargetHaveData() {
    var script = new ScriptedCluster(1, 3, "e");
    SimulatedCluster cluster = script.cluster;
    cluster.network.filter = (_, _, said) -> said instanceof Message sent && (sent.to() == 103 || sent.to() == 93);
    cluster.administer(1, _ -> RegionChangeTest.split("c", 9, 91L, 92L, 93L));
    script.runUntil("a leader", () -> script.leader(9) != 0);
    Region target = script.region(9);
    var refusal = cluster.ask(cluster.leader(9),
        merge(cluster, target).setContext(SimulatedCluster.context(target)).build());
    assertTrue(refusal.getRegionError().getMessage().contains("has no data"), refusal::toString);
    cluster.network.filter = null;
    cluster.administer(9, region -> merge(cluster, region));
    checkWhole(cluster);
  }

  /** The old source learns of its end, but its applier stalls until a snapshot has begun to replace its keys. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void theErasureOfAnOldSourceSparesTheSnapshotThatReplacesIt(long absent) {
    for (long seed = 40; seed < LongRun.choose(42, 50); seed++) {
      var cluster = mergedWithout(seed, absent);
      cluster.administer(1, region -> RegionChangeTest.split("e", 9, 91L, 92L, 93L));
      SimulatedStore away = cluster.stores.get((int) absent - 1);
      long stored = away.store.peers.findActive(1).log.lastIndex();
      while (cluster.leader(1).store.peers.findActive(1).log.truncatedIndex() <= stored) {
        StoreTest.load(cluster, 3000, false);
      }
      cluster.heal();
      cluster.await("the snapshot of the target", Duration.ofSeconds(60),
          () -> !region(away, 1).hasMerge() && region(away, 1).getEpoch().getVersion() > 1);
      away.stallAppliers(Duration.ofSeconds(5));
      checkWhole(cluster);
    }
  }

  /**
   * The isolated store still has a peer of the source. It must end, although no other peer of its group exists that
   * could notify it.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void anOrphanedSourcePeerIsRemoved(long absent) {
    for (long seed = 30; seed < LongRun.choose(31, 35); seed++) {
      var cluster = mergedWithout(seed, absent);
      cluster.administer(1, region -> RegionChangeTest.add(4));
      cluster.administer(1, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, absent, 100 + absent));
      StoreTest.load(cluster, 3000, false);
      cluster.heal();
      SimulatedStore away = cluster.stores.get((int) absent - 1);
      cluster.await("the end of the orphan, seed " + seed, Duration.ofSeconds(60),
          () -> away.store.peers.regions().stream().map(Region::getId).toList().equals(List.of(3L)));
      checkWhole(cluster);
    }
  }

  @ParameterizedTest
  @Seeds({1, 1001, 2001})
  void regionsMergeAndSplitUnderFaults(long first) {
    int merged = 0;
    for (long seed = first; seed < first + LongRun.choose(4, 8); seed++) merged += reshape(seed);
    assertTrue(merged > LongRun.choose(0, 3), merged + " merges");
  }

  @Test
  @Tag("long")
  void regionsMergeAndSplitUnderFaultsForManySeeds() {
    LongRun.forSeeds(1000, seed -> reshape(seed));
  }

  /** Returns the number of merged regions. */
  static int reshape(long seed) {
    var cluster = new SimulatedCluster(seed, 3, SMALL_LOGS, "e", "j");
    cluster.start();
    var random = cluster.world.random();
    long id = 10;
    for (int round = 0; round < 25; round++) {
      StoreTest.load(cluster, 300, true);
      SimulatedStore store = cluster.any();
      if (!store.isUp() || store.store.peers.regions().isEmpty()) continue;
      Region region = store.store.peers.regions().get(random.nextInt(store.store.peers.regions().size()));
      String key = String.valueOf((char) ('a' + random.nextInt(16)));
      var request = random.nextInt(3) == 0
          ? RegionChangeTest.split(key, id, id * 10 + 1, id * 10 + 2, id * 10 + 3)
          : merge(cluster, region);
      for (SimulatedStore each : cluster.stores) {
        if (each.isUp()) each.endpoint.handle(request.setContext(SimulatedCluster.context(region)).build());
      }
      id++;
    }
    checkWhole(cluster);
    StoreTest.load(cluster, 500, false);
    checkWhole(cluster);
    var known = cluster.stores.stream().flatMap(store -> store.store.peers.regions().stream()).map(Region::getId)
        .distinct()
        .toList();
    return (int) List.of(1L, 2L, 3L).stream().filter(each -> !known.contains(each)).count();
  }
}
