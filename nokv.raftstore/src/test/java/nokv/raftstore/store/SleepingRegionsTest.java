package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Commit;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.TransferLeader;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.SimulatedNetwork.NetworkLink;
import nokv.raftstore.store.peer.ElectionQueue;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.txn.client.LockGarbageCollector;
import nokv.raftstore.txn.client.RaftStore;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.internal.TxnOptions;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: idle regions cost nothing, and yet no failure leaves one without a leader. Method: simulated clusters of three
 * stores with many regions, in which every fault meets sleeping peers.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class SleepingRegionsTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final Duration SOON = Duration.ofSeconds(3);
  private static final Duration ALL_REGIONS = Duration.ofSeconds(15);
  /** More than the queues of all stores wake at a time. */
  private static final int MANY = 1_500;
  private static final int FEW = 30;
  private static final long SMALL_LOG_BYTES = 512 << 10;
  private static final Map<String, String> SMALL_LOG = Map.of("log_limit", Long.toString(SMALL_LOG_BYTES));

  private SimulatedCluster cluster;
  private Router router;
  private RaftStore client;
  private int regions;
  /** The greatest number of peers that were awake on one store. */
  private long mostAwake;

  private void start(int count, @Nullable PlacementOptions placement) {
    start(count, placement, Map.of());
  }

  private void start(int count, @Nullable PlacementOptions placement, Map<String, String> raftOptions) {
    regions = count;
    String[] bounds = IntStream.range(1, count).mapToObj(i -> "r%06d".formatted(i)).toArray(String[]::new);
    cluster = new SimulatedCluster(count, 3, raftOptions, placement, bounds);
    cluster.start();
    var environment = cluster.world.start().environment();
    router = new Router(environment, cluster.network.of(99), cluster.topology, Router.Settings.of(cluster.topology));
    client = new RaftStore(environment, router, cluster.oracle, 1 << 20, Duration.ofSeconds(10));
    awaitLeadersAfterStart();
    // The region of placement is busy with reports.
    await("sleep", ALL_REGIONS, () -> awake() <= (placement == null ? 0 : 3));
  }

  @AfterEach
  void stop() {
    cluster.stop();
  }

  private SimulatedStore store(long id) {
    return cluster.stores.get((int) id - 1);
  }

  /** Returns a key of a region, which store {@code 1 + index % 3} leads at first. */
  private static byte[] key(int index) {
    return "r%06d-key".formatted(index).getBytes(StandardCharsets.US_ASCII);
  }

  private <T> T get(Duration most, CompletionStage<T> stage) {
    var future = stage.toCompletableFuture();
    cluster.await("an answer", most, future::isDone);
    return future.join();
  }

  private void write(int index, Duration most) {
    get(most, client.writeAsync(new WriteBatch().put(FAMILY, key(index), key(index))));
  }

  private long awake() {
    long sum = 0;
    for (SimulatedStore store : cluster.stores) {
      long awake = store.isUp() ? store.store.peers.all().size() - store.store.peers.asleepCount() : 0;
      mostAwake = Math.max(mostAwake, awake);
      sum += awake;
    }
    return sum;
  }

  private void await(String what, Duration most, BooleanSupplier holds) {
    cluster.await(what, most, () -> {
      cluster.pass(Duration.ofMillis(100));
      awake();
      return holds.getAsBoolean();
    });
  }

  private Stream<RegionPeer> peers(long... stores) {
    return java.util.Arrays.stream(stores).boxed().flatMap(id -> store(id).store.peers.all().stream());
  }

  private void awaitLeaders(long... stores) {
    await("a leader of every region", ALL_REGIONS,
        () -> peers(stores).filter(RegionPeer::leads).map(peer -> peer.region().getId()).distinct().count() == regions);
  }

  private void awaitLeadersAfterStart() {
    if (store(1).store.peers.all().size() < regions) cluster.pass(Duration.ofMillis(500));
    await("the end of the hold", ALL_REGIONS, () -> !store(1).store.peers.elections.isHeld());
    awaitLeaders(1, 2, 3);
  }

  /** Waits until no peer has been awake for longer than any timeout. */
  private void awaitLastingSleep() {
    long[] since = {cluster.world.nanos()};
    await("lasting sleep", ALL_REGIONS.multipliedBy(3), () -> {
      if (awake() > 0) since[0] = cluster.world.nanos();
      return cluster.world.nanos() - since[0] > SOON.toNanos();
    });
  }

  private void awaitEqualSleepingReplicas() {
    awaitLastingSleep();
    cluster.awaitEqualReplicas();
    assertEquals(regions, peers(1, 2, 3).filter(RegionPeer::leads).count());
  }

  /** Returns the tasks and messages of two minutes in which one region is written, so that the safe point moves. */
  private long idleEvents(int count) {
    start(count, PlacementOptions.of("raft", Options.parse("raft", PlacementOptions.DECLARED, Map.of()),
        TxnOptions.of(NodeConfig.embedded("unused"))));
    cluster.pass(Duration.ofSeconds(30));
    long safePoint = store(1).store.safePoint().get();
    long events = -cluster.network.sent;
    for (int second = 0; second < 120; second++) {
      client.writeAsync(new WriteBatch().put(FAMILY, key(0), key(second)));
      for (long end = cluster.world.nanos() + 1_000_000_000; cluster.world.nanos() < end;) {
        if (cluster.world.runTask()) events++;
        else cluster.world.advanceToNextTimer(Duration.ofMillis(10));
      }
    }
    assertTrue(store(1).store.safePoint().get() > safePoint);
    cluster.stop();
    return events + cluster.network.sent;
  }

  private void compareIdleEvents(int count) {
    long few = idleEvents(10);
    long many = idleEvents(count);
    assertTrue(many < few * 1.2, few + " events with 10 regions, " + many + " with " + count);
  }

  @Test
  void idleEventsDoNotGrowWithTheRegions() {
    compareIdleEvents(600);
  }

  @Test
  @Tag("long")
  void idleEventsDoNotGrowWithTenThousandRegions() {
    compareIdleEvents(10_000);
  }

  /** Method: count tasks. Each tick takes one, and so does each heartbeat that arrives. */
  @Test
  void anIdleStoreTicksOnlyForItsHeartbeats() {
    start(FEW, null);
    awaitLastingSleep();
    long sent = cluster.network.sent;
    long ticks = store(1).store.loop.ticksRun();
    int tasks = 0;
    for (long end = cluster.world.nanos() + 10_000_000_000L; cluster.world.nanos() < end;) {
      if (!cluster.world.runTask()) cluster.world.advanceToNextTimer(Duration.ofMillis(10));
      else if (store(1).ranLast()) tasks++;
    }
    assertEquals(200.0, (double) store(1).store.loop.ticksRun() - ticks, 4, "ticks that count");
    assertEquals(300.0, (double) cluster.network.sent - sent, 12, "heartbeats");
    assertTrue(tasks < 200, tasks + " tasks");
  }

  /** A gateway renews its record all the time. */
  @Test
  void reportsAndRenewalsLetTheRegionOfPlacementSleepAndTheSafePointRest() {
    start(FEW, PlacementOptions.of("raft", Options.parse("raft", PlacementOptions.DECLARED, Map.of()),
        TxnOptions.of(NodeConfig.embedded("unused"))));
    var seen = new int[2];
    cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.Heartbeat heartbeat && heartbeat.from() / 100 == 1) seen[0]++;
      if (said instanceof Request request && request.hasFindChanges()) seen[1]++;
      return false;
    };
    for (int round = 0; round < 40; round++) {
      if (round == 28) java.util.Arrays.fill(seen, 0);
      get(SOON, client.writeAsync(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, key(5), key(round))));
      cluster.pass(Duration.ofSeconds(10));
    }
    assertTrue(seen[0] < 180, seen[0] + " heartbeats for 180 reports");
    assertEquals(0, seen[1], "passes over the regions");
  }

  @Test
  void aRegionSleepsSoonAfterItsWork() {
    start(FEW, null);
    write(7, SOON);
    assertEquals(3, awake());
    cluster.pass(Duration.ofMillis(600));
    assertEquals(0, awake());
  }

  private void loseStoreAndGetItBack(int count) {
    start(count, null);
    store(1).crash();
    // Among the last in the queue.
    int requested = count / 3 * 3 - 6;
    write(requested, SOON);
    awaitLeaders(2, 3);
    assertEquals(regions / 2.0, peers(2).filter(RegionPeer::leads).count(), regions / 20.0, "leaders on store 2");
    awaitLastingSleep();
    write(1, SOON);
    cluster.pass(Duration.ofSeconds(1));
    assertEquals(0, awake(), "a dead replica keeps its region awake");
    store(1).start();
    awaitEqualSleepingReplicas();
    assertEquals(0, peers(1).filter(RegionPeer::leads).count(), "the returning store has deposed leaders");
    assertArrayEquals(key(requested), get(SOON, client.getAsync(FAMILY, key(requested))));
    assertTrue(mostAwake <= 4 * ElectionQueue.MAX_TURNS, mostAwake + " peers of a store were awake at once");
  }

  @Test
  void theLossAndTheReturnOfAStoreWakeItsRegionsInTurns() {
    loseStoreAndGetItBack(MANY);
  }

  @Test
  @Tag("long")
  void theLossAndTheReturnOfAStoreWakeTenThousandRegionsInTurns() {
    loseStoreAndGetItBack(10_000);
  }

  /** Writes about this many KiB to the first region. */
  private void fillLog(int kibibytes) {
    for (int i = 0; i < kibibytes; i += 8) {
      get(SOON, client.writeAsync(new WriteBatch().put(FAMILY, key(0), new byte[8 << 10])));
      cluster.pass(Duration.ofMillis(20));
    }
  }

  @Test
  void idleRegionsDoNotHoldTheLogAboveItsLimitBesideABusyOne() {
    start(FEW, null, SMALL_LOG);
    for (int round = 0; round < 8; round++) {
      write(round + 1, SOON);
      fillLog(512);
      for (SimulatedStore store : cluster.stores) {
        assertTrue(store.engine.log().pinnedBytes() < 2 * SMALL_LOG_BYTES, "round " + round);
      }
    }
  }

  /** Each truncation takes so long that the next one is due at its end. */
  @Test
  void truncationsOnSlowDisksTakeTurnsWithWrites() {
    start(FEW, null);
    fillLog(4096);
    for (SimulatedStore store : cluster.stores) {
      store.crash();
      store.setOptions(SMALL_LOG);
      store.start();
      store.slowLog(Duration.ofMillis(300));
    }
    write(1, Duration.ofSeconds(10));
    assertTrue(store(1).engine.log().pinnedBytes() > SMALL_LOG_BYTES, "the write has not waited for all truncations");
    await("the truncations", Duration.ofMinutes(1), () -> store(1).engine.log().pinnedBytes() <= SMALL_LOG_BYTES);
  }

  private long snapshots(String outcome) {
    return cluster.stores.stream()
        .mapToLong(store -> store.environment.metrics().counter("transport.snapshots_" + outcome).getCount()).sum();
  }

  @Test
  void aShortOutageNeedsNoSnapshotsAlthoughTheLogIsAtItsLimit() {
    start(FEW, null, SMALL_LOG);
    fillLog(1024);
    store(3).crash();
    for (int i = 0; i < FEW; i++) write(i, SOON);
    fillLog(128);
    cluster.pass(SOON);
    store(3).start();
    awaitEqualSleepingReplicas();
    assertEquals(0, snapshots("sent"));
  }

  /** Method: a slow log makes each snapshot last, and the network counts the heartbeats meanwhile. */
  @Test
  void afterALongOutageLeadersSleepUntilTheirSnapshotsAreSentAndDoNotHandOverToThatStore() {
    start(200, null, SMALL_LOG);
    store(3).crash();
    for (int i = 0; i < regions; i++) write(i, SOON);
    fillLog(1024);
    store(3).start();
    store(3).slowLog(Duration.ofMillis(100));
    var heartbeats = new AtomicInteger();
    var handovers = new AtomicInteger();
    cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.Heartbeat) heartbeats.incrementAndGet();
      if (said instanceof Message.TimeoutNow) handovers.incrementAndGet();
      return false;
    };
    RegionPeer last = peers(1).filter(RegionPeer::leads).toList().getLast();
    assertTrue(cluster.ask(store(1), Request.newBuilder().setContext(SimulatedCluster.context(last.region()))
        .setTransferLeader(TransferLeader.newBuilder().setPeer(last.region().getPeers(2))).build()).hasRegionError());
    await("all snapshots", Duration.ofMinutes(1), () -> snapshots("sent") >= regions);
    awaitEqualSleepingReplicas();
    assertEquals(0, handovers.get());
    assertTrue(snapshots("failed") < regions / 20, snapshots("failed") + " snapshots were refused");
    assertTrue(heartbeats.get() < 25 * regions, heartbeats + " heartbeats");
  }

  @Test
  void afterACrashOfAllStoresTimestampsAndRequestedRegionsElectFirstAndLeadersKeepTheirRoles() {
    start(900, null);
    cluster.stores.forEach(SimulatedStore::crash);
    cluster.start();
    write(regions - 5, Duration.ofSeconds(2));
    await("a leader for timestamps", Duration.ofMillis(500),
        () -> peers(1, 2, 3).anyMatch(peer -> peer.leads() && peer.region().getId() == regions));
    assertTrue(peers(1, 2, 3).filter(RegionPeer::leads).count() < regions / 2);
    awaitLeadersAfterStart();
    long moved = peers(1, 2, 3)
        .filter(peer -> peer.leads() && peer.self().getStoreId() != 1 + (peer.region().getId() - 1) % 3).count();
    assertTrue(moved < regions / 20, moved + " leaders have moved");
  }

  @Test
  void theRegionsOfALargeStoreWaitWhileItStartsButNoRequestDoes() {
    start(MANY, null);
    cluster.stores.forEach(SimulatedStore::crash);
    cluster.start();
    cluster.pass(SOON);
    assertTrue(peers(1, 2, 3).filter(RegionPeer::leads).count() <= 3, "only the cluster's own regions");
    write(regions - 5, Duration.ofMillis(500));
    store(2).crash();
    write(regions - 5, SOON);
    write(7, SOON);
    store(2).start();
    awaitLeadersAfterStart();
  }

  /** Totals of some of the regions would seem uneven, and a sweep would elect the others one by one. */
  @Test
  void placementMovesNothingAndSweepsNothingWhileALargeClusterElectsItsLeaders() {
    var options = PlacementOptions.of("raft", Options.parse("raft", PlacementOptions.DECLARED, Map.of()),
        TxnOptions.of(NodeConfig.embedded("unused")));
    start(600, options);
    cluster.stores.forEach(SimulatedStore::crash);
    var requests = new AtomicInteger();
    cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && (request.hasScanLocks() || request.hasTransferLeader())) {
        requests.incrementAndGet();
      }
      return false;
    };
    cluster.start();
    awaitLeadersAfterStart();
    cluster.pass(Duration.ofSeconds(15));
    assertEquals(0, requests.get());
    assertTrue(store(1).store.safePoint().get() > 0);
  }

  /** The other stores notice no silence. */
  @Test
  void theRegionsOfAStoreThatRestartsAtOnceGetLeaders() {
    start(FEW, null);
    store(1).crash();
    store(1).start();
    awaitLeaders(1, 2, 3);
    awaitEqualSleepingReplicas();
  }

  @Test
  void sleepingPeersElectInAPartitionSleepOnBothSidesAndAgreeAfterIt() {
    start(FEW, null);
    cluster.network.isolated = 1;
    awaitLeaders(2, 3);
    write(0, SOON);
    awaitLastingSleep();
    cluster.network.isolated = 0;
    awaitEqualSleepingReplicas();
  }

  @Test
  void regionsWithoutAMajoritySleepUntilItReturns() {
    start(FEW, null);
    store(2).crash();
    store(3).crash();
    for (int index = 0; index < 3; index++) client.getAsync(FAMILY, key(index));
    awaitLastingSleep();
    store(2).start();
    awaitLeaders(1, 2);
    awaitLastingSleep();
  }

  /** Store 2 hears nothing from store 1, so its peers look for a leader again and again. */
  @Test
  void aLinkThatIsBrokenInOneDirectionDeposesNoLeader() {
    breakLinkInOneDirection(FEW);
  }

  @Test
  @Tag("long")
  void aLinkThatIsBrokenInOneDirectionWakesNotAllRegions() {
    breakLinkInOneDirection(MANY);
  }

  private void breakLinkInOneDirection(int count) {
    start(count, null);
    mostAwake = 0;
    cluster.network.brokenLinks.add(new NetworkLink(1, 2));
    long end = cluster.world.nanos() + Duration.ofSeconds(7).toNanos();
    await("some turns", ALL_REGIONS, () -> cluster.world.nanos() > end);
    assertTrue(mostAwake <= 3 * ElectionQueue.MAX_TURNS, mostAwake + " peers of a store were awake at once");
    assertEquals(regions / 3, peers(1).filter(RegionPeer::leads).count());
    write(0, SOON);
    cluster.network.brokenLinks.clear();
    awaitEqualSleepingReplicas();
  }

  /** The store goes on sending heartbeats. */
  @Test
  void sleepingLeadersLeaveAHangingDiskAndTheirRegionsSleepAgain() {
    start(FEW, null);
    store(1).hangLog(true);
    write(0, Duration.ofSeconds(8));
    awaitLeaders(2, 3);
    awaitLastingSleep();
    store(1).hangLog(false);
    awaitEqualSleepingReplicas();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aPeerThatHasSleptThroughItsRemovalEnds(boolean paused) {
    start(FEW, null);
    if (paused) store(3).pause(Duration.ofSeconds(8));
    cluster.network.isolated = 3;
    // Store 3 follows in the first region, and leads the third.
    for (long region : new long[] {1, 3}) {
      await("another leader", SOON,
          () -> peers(1, 2).anyMatch(peer -> peer.leads() && peer.region().getId() == region));
      get(SOON,
          router.send(key((int) region - 1), RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, region * 100 + 3)));
    }
    cluster.pass(Duration.ofSeconds(1));
    if (paused) cluster.pass(Duration.ofSeconds(3));
    cluster.network.isolated = 0;
    await("the end of both peers", ALL_REGIONS, () -> store(3).store.peers.all().size() == regions - 2);
  }

  // Sweeps

  /** Returns the ids of the regions whose leaders send heartbeats until a stage is complete. */
  private Set<Long> wokenBy(CompletionStage<?> stage) {
    var woken = new HashSet<Long>();
    cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.Heartbeat heartbeat) woken.add(heartbeat.from() / 100);
      return false;
    };
    get(ALL_REGIONS, stage);
    cluster.pass(Duration.ofMillis(200));
    cluster.network.filter = null;
    return woken;
  }

  private CompletionStage<?> sweep() {
    return new LockGarbageCollector(router, cluster.oracle).resolveLocksBelow(get(SOON, cluster.oracle.next()));
  }

  /** Leaves a transaction that is committed in one region and still has its lock in another. */
  private void commitHalf(int primary, int secondary) {
    long start = get(SOON, cluster.oracle.next());
    var first = Key.newBuilder().setKey(ByteString.copyFrom(key(primary)));
    for (int index : new int[] {primary, secondary}) {
      var put = Mutation.newBuilder().setOp(Mutation.Op.PUT).setValue(ByteString.copyFrom(key(index)))
          .setKey(Key.newBuilder().setKey(ByteString.copyFrom(key(index))));
      get(SOON, router.send(key(index), Request.newBuilder().setPrewrite(
          Prewrite.newBuilder().addMutations(put).setPrimary(first).setStartVersion(start).setLockTtlMillis(1000))));
    }
    get(SOON, router.send(key(primary), Request.newBuilder().setCommit(
        Commit.newBuilder().addKeys(first).setStartVersion(start).setCommitVersion(get(SOON, cluster.oracle.next())))));
  }

  private void assertCommitted(int index) {
    cluster.pass(Duration.ofSeconds(1));
    assertArrayEquals(key(index), store(2).engine.get(FAMILY.id(), key(index), nokv.api.Timestamp.MAX));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aSweepWakesOnlyTheRegionsOfTheLocks(boolean storeDown) {
    start(FEW, null);
    if (storeDown) store(1).crash();
    awaitLastingSleep();
    assertEquals(Set.of(), wokenBy(sweep()));
    commitHalf(4, 20);
    awaitLastingSleep();
    assertEquals(Set.of(5L, 21L), wokenBy(sweep()));
    assertCommitted(20);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void redisKeysAreCountedOnceAndADatabaseIsLocatedWithoutWakingARegion(boolean storeDown) {
    start(FEW, null);
    IntFunction<byte[]> key = i -> "r%06d-%d\0\1%c\0".formatted(i % FEW, i, i == 7 ? 1 : 0)
        .getBytes(StandardCharsets.US_ASCII);
    var batch = new WriteBatch();
    for (int i = 0; i < 4 * FEW; i++) batch.put(ColumnFamily.REDIS, key.apply(i), new byte[2]);
    get(ALL_REGIONS, client.writeAsync(batch));
    awaitLastingSleep();
    if (storeDown) store(1).crash();
    awaitLastingSleep();
    long now = get(SOON, cluster.oracle.next());
    var samples = router.storeChanges().sampleKeys(List.of(1L, 2L, 3L), now);
    var empty = router.storeChanges().empty(List.of(1L, 2L, 3L), ColumnFamily.REDIS.id(), 1 << 1, KeyRange.ALL, now);
    assertEquals(Set.of(), wokenBy(samples.thenCompose(done -> empty)));
    assertEquals(4 * FEW, get(SOON, samples).stream().mapToDouble(KeyGroups.Sample::weight).sum(), 0.01);
    for (int i = 0; i < FEW; i++) assertEquals(i != 7, get(SOON, empty).contains(KeyRange.prefix(key.apply(i))));
  }

  @Test
  void aSweepScansRegionsThatHaveNoLeaderYet() {
    start(FEW, null);
    commitHalf(4, 20);
    cluster.stores.forEach(SimulatedStore::crash);
    cluster.start();
    get(ALL_REGIONS, sweep());
    assertCommitted(20);
  }

  /** Method: the first requests for a confirmation are lost, which is like one before the regions have leaders. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLongPassThatGotNoConfirmationAsksAgainAndLetsTheRestSleep(boolean sweeps) {
    start(400, null);
    commitHalf(4, regions - 1);
    var reads = new AtomicInteger();
    cluster.network.filter = (from, to, said) -> {
      if (!(said instanceof Request request)) return false;
      if (request.hasScan() || request.hasScanLocks()) reads.incrementAndGet();
      return request.hasFindChanges() && reads.get() < 20;
    };
    if (sweeps) get(ALL_REGIONS, sweep());
    else get(ALL_REGIONS, client.scanAsync(FAMILY, KeyRange.ALL, Direction.FORWARD, Integer.MAX_VALUE));
    assertTrue(reads.get() < regions / 2, reads + " regions were read");
    assertCommitted(regions - 1);
  }

  @Test
  void aSweepScansEveryRegionIfNoStoreConfirmsAnything() {
    start(FEW, null);
    commitHalf(4, regions - 1);
    cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasFindChanges();
    get(ALL_REGIONS, sweep());
    assertCommitted(regions - 1);
  }

  @Test
  void aScanFindsEveryKeyAndLockAndLetsMostEmptyRegionsSleep() {
    start(100, null);
    var written = new ArrayList<>(List.of(2, 40, 41, 77, 99));
    for (int index : written) write(index, SOON);
    commitHalf(40, 60);
    written.add(3, 60);
    awaitLastingSleep();
    var scan = client.scanAsync(FAMILY, KeyRange.ALL, Direction.FORWARD, Integer.MAX_VALUE);
    Set<Long> woken = wokenBy(scan);
    assertArrayEquals(written.stream().map(SleepingRegionsTest::key).toArray(),
        get(SOON, scan).stream().map(Entry::key).toArray());
    assertTrue(woken.size() <= 16, "woken: " + woken);
  }
}
