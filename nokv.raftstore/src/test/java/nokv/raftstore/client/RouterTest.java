package nokv.raftstore.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.Get;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.store.region.RegionErrors;
import nokv.testkit.LongRun;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a request reaches its region's leader regardless of the client's initial cache. Without a leader, it fails in
 * time with the right error. Time is virtual.
 */
class RouterTest {
  private static final long SEED = LongRun.seed();

  private final ManualClock time = ManualClock.at(Instant.EPOCH);
  private final FakeCluster cluster = new FakeCluster(time);
  private final Router router = new Router(
      time.environment(Runnable::run, Runnable::run, SEED), cluster, FakeCluster.topology(),
      new Router.Settings(8, Duration.ofSeconds(10), Duration.ofSeconds(3)));

  private static Request.Builder write(List<String> keys) {
    var prewrite = Prewrite.newBuilder();
    for (String key : keys)
      prewrite.addMutations(
          Mutation.newBuilder().setKey(Key.newBuilder().setFamily(16).setKey(ByteString.copyFromUtf8(key))));
    return Request.newBuilder().setPrewrite(prewrite);
  }

  private CompletableFuture<?> write(String key) {
    return router.send(key.getBytes(UTF_8), write(List.of(key))).toCompletableFuture();
  }

  private <T> T finished(CompletionStage<T> stage) {
    time.runAllTimers();
    var future = stage.toCompletableFuture();
    assertTrue(future.isDone(), "never ended, seed " + SEED);
    return future.join();
  }

  private Throwable failure(CompletionStage<?> stage) {
    return assertThrows(CompletionException.class, () -> finished(stage), "seed " + SEED).getCause();
  }

  @Test
  void theFirstRequestGoesToTheLeaderInTheTopology() {
    finished(write("a"));
    finished(write("z"));
    assertEquals(2, cluster.calls);
  }

  @Test
  void answersThatFillTheHeapTogetherArriveOneAfterTheOther() {
    cluster.largeAnswerBytes = Integer.MAX_VALUE;
    var ends = new HashSet<Long>();
    for (int i = 0; i < 20; i++) {
      var read = Request.newBuilder().setGet(Get.getDefaultInstance());
      var _ = router.send(new byte[] {'a'}, read).thenRun(() -> ends.add(time.nanos()));
    }
    time.runAllTimers();
    assertEquals(20, ends.size());
  }

  @Test
  void aHintIsFollowedImmediatelyAndCached() {
    cluster.leaders.put(1L, 3L);
    finished(write("a"));
    finished(write("b"));
    assertEquals(3, cluster.calls);
    assertTrue(time.millis() < 2, "waited " + time.millis() + " ms");
  }

  /** During the election, followers first point to the dead leader, then know no leader, then one of them leads. */
  @ParameterizedTest
  @ValueSource(ints = {200, 1_000, 2_500, 8_000})
  void writesGoOnATenthOfASecondAfterTheElection(int electionMillis) {
    cluster.dead.add(1L);
    cluster.leaders.remove(1L);
    cluster.hints.put(1L, 1L);
    time.schedule(Duration.ofMillis(electionMillis / 2), () -> cluster.hints.remove(1L));
    time.schedule(Duration.ofMillis(electionMillis), () -> cluster.leaders.put(1L, 2L));
    var done = new ArrayList<Long>();
    for (int i = 0; i < 64; i++) {
      var _ = write("key" + i).thenRun(() -> done.add(time.millis()));
    }
    time.runAllTimers();
    assertEquals(64, done.size(), "seed " + SEED);
    assertTrue(done.getLast() <= electionMillis + 210, "found the leader at " + done.getLast() + " ms, seed " + SEED);
    assertTrue(cluster.calls < 64 * (10 + electionMillis / 20), cluster.calls + " calls");
  }

  /** The regions of the new cluster have lower epochs than the cached ones, and may have other IDs and bounds. */
  @ParameterizedTest
  @ValueSource(ints = {1, 7})
  void aClusterThatWasBuiltAnewAtTheSameAddressesIsReached(long id) {
    cluster.regions.replaceAll(region -> region.toBuilder().setEpoch(region.getEpoch().toBuilder().setVersion(9))
        .build());
    finished(write("a"));
    finished(write("z"));
    cluster.regions.clear();
    cluster.regions.add(FakeCluster.region(id, "", "x", 1));
    cluster.regions.add(FakeCluster.region(id + 1, "x", "", 1));
    cluster.leaders.putAll(Map.of(id, 3L, id + 1, 3L));
    cluster.dead.add(1L);
    for (String key : List.of("z", "n", "a")) finished(write(key));
  }

  @Test
  void aPausedLeaderCostsOneAttempt() {
    cluster.unresponsive.add(1L);
    time.schedule(Duration.ofMillis(1_500), () -> cluster.leaders.put(1L, 2L));
    long millis = finished(write("a").thenApply(written -> time.millis()));
    assertTrue(millis < 3_300, "took " + millis + " ms");
  }

  @Test
  void withoutALeaderARequestFailsAtItsDeadline() {
    cluster.leaders.remove(1L);
    var failure = failure(write("a"));
    assertInstanceOf(UnavailableException.class, failure);
    assertTrue(time.millis() <= 10_000 && time.millis() > 9_800, "gave up at " + time.millis());
  }

  @Test
  void aWriteWithoutResponseHasAnUnknownOutcome() {
    cluster.unresponsive.addAll(List.of(1L, 2L, 3L));
    assertInstanceOf(OutcomeUnknownException.class, failure(write("a")));
  }

  @Test
  void aReadHasNoUnknownOutcome() {
    cluster.unresponsive.addAll(List.of(1L, 2L, 3L));
    var read = Request.newBuilder().setGet(
        Get.newBuilder().setKey(Key.newBuilder().setKey(ByteString.copyFromUtf8("a"))));
    assertInstanceOf(UnavailableException.class, failure(router.send(new byte[] {'a'}, read)));
  }

  @Test
  void aLeaderOutOfReachIsAskedThroughAnotherStore() {
    cluster.cutOff.add(1L);
    finished(write("a"));
    assertTrue(time.millis() < 50, "took " + time.millis() + " ms");
    cluster.calls = 0;
    finished(write("b"));
    assertEquals(1, cluster.calls, "the way to the leader was forgotten");
  }

  @Test
  void theLeaderIsAskedDirectlyOnceItIsInReachAgain() {
    cluster.cutOff.add(1L);
    finished(write("a"));
    cluster.cutOff.clear();
    time.schedule(Duration.ofSeconds(6), () -> cluster.dead.addAll(List.of(2L, 3L)));
    time.runAllTimers();
    finished(write("b"));
    assertTrue(time.millis() < 6_050, "took " + time.millis() + " ms");
  }

  /** The store that passes requests on dies, then the leader itself, and another is elected. */
  @Test
  void anotherWayIsFoundIfTheOneToTheLeaderBreaks() {
    cluster.cutOff.add(1L);
    finished(write("a"));
    cluster.dead.add(2L);
    finished(write("b"));
    cluster.dead.clear();
    cluster.dead.add(1L);
    cluster.leaders.put(1L, 3L);
    finished(write("c"));
    assertTrue(time.millis() < 200, "took " + time.millis() + " ms");
  }

  @Test
  void aLargeWriteIsSentOnlyToTheLeader() {
    cluster.leaders.put(1L, 3L);
    finished(write("a".repeat(1 << 20)));
    cluster.leaders.put(1L, 2L);
    cluster.dead.add(3L);
    finished(write("a".repeat(1 << 20)));
    assertEquals(List.of(3L, 2L), cluster.largeCalls);
  }

  @Test
  void aLargeWriteWithoutAnswerIsNotSentAgainAndAgain() {
    // After the question who leads, before the write.
    time.schedule(Duration.ofNanos(150_000), () -> cluster.unresponsive.addAll(List.of(1L, 2L, 3L)));
    assertInstanceOf(OutcomeUnknownException.class, failure(write("a".repeat(1 << 20))));
    assertTrue(cluster.largeCalls.size() <= 1, "sent " + cluster.largeCalls.size() + " times");
  }

  /** A store can refuse a large write only after it has received it. */
  @Test
  void aLargeWriteToABusyStoreLeavesTheNetworkToOthersHalfOfTheTime() {
    cluster.slowMillis = 500;
    cluster.broken.put(1L, RegionError.newBuilder().setServerIsBusy(RegionError.ServerIsBusy.getDefaultInstance())
        .build());
    assertInstanceOf(UnavailableException.class, failure(write("a".repeat(1 << 20))));
    assertTrue(cluster.largeCalls.size() <= 10, "sent " + cluster.largeCalls.size() + " times");
  }

  @Test
  void requestsOfAnOperationShareItsDeadline() {
    cluster.leaders.remove(1L);
    var operation = router.forOperation(null);
    failure(operation.send(new byte[] {'a'}, write(List.of("a"))));
    cluster.leaders.put(1L, 1L);
    cluster.calls = 0;
    time.schedule(Duration.ofSeconds(1), () -> {});
    time.runAllTimers();
    assertInstanceOf(UnavailableException.class, failure(operation.send(new byte[] {'a'}, write(List.of("a")))));
    assertEquals(0, cluster.calls, "sent after the deadline");
  }

  @Test
  void aFullDiskIsReportedImmediately() {
    cluster.broken.put(1L, RegionError.newBuilder().setDiskFull(RegionError.DiskFull.getDefaultInstance()).build());
    assertInstanceOf(DiskFullException.class, failure(write("a")));
    assertEquals(1, cluster.calls);
  }

  @Test
  void anInvalidRequestIsReportedImmediately() {
    cluster.broken.put(
        1L, RegionError.newBuilder().setMessage("the key lies outside")
            .setInvalidRequest(RegionError.InvalidRequest.getDefaultInstance()).build());
    assertEquals(
        "the key lies outside", assertInstanceOf(InvalidArgumentException.class, failure(write("a"))).getMessage());
    assertEquals(1, cluster.calls);
  }

  @Test
  void aBusyStoreIsRetriedAfterItsBackoff() {
    cluster.broken.put(
        1L, RegionError.newBuilder().setServerIsBusy(RegionError.ServerIsBusy.newBuilder().setBackoffMillis(700))
            .build());
    time.schedule(Duration.ofMillis(600), cluster.broken::clear);
    finished(write("a"));
    assertEquals(2, cluster.calls);
  }

  @ParameterizedTest
  @CsvSource({"40, 46, 12", "90, 96, 25", "5000, 5110, 130"})
  void aSwitchOfLeadersIsPolledOftenUnlessItTakesLong(int switchMillis, int latestMillis, int mostCalls) {
    cluster.broken.put(1L, RegionErrors.switching("being transferred").error());
    time.schedule(Duration.ofMillis(switchMillis), cluster.broken::clear);
    finished(write("a"));
    assertTrue(time.millis() <= latestMillis && cluster.calls <= mostCalls, time.millis() + " ms, " + cluster.calls);
  }

  @Test
  void itemsAreRegroupedAfterASplit() {
    cluster.regions.clear();
    cluster.regions.addAll(
        List.of(FakeCluster.region(1, "", "f", 2), FakeCluster.region(3, "f", "m", 2),
            FakeCluster.region(2, "m", "", 1)));
    cluster.leaders.put(3L, 2L);
    var answers = finished(
        router.sendEach(List.of("a", "g", "b", "z", "h", "f"), key -> key.getBytes(UTF_8),
            (region, keys) -> write(keys)));
    var grouped = new TreeSet<String>();
    for (var answer : answers) grouped.add(answer.region().getId() + "=" + answer.items());
    assertEquals(new TreeSet<>(List.of("1=[a, b]", "2=[z]", "3=[g, h, f]")), grouped);
    assertEquals(3, cluster.served.size());
  }

  private static String numbered(int number) {
    return "%05d".formatted(number);
  }

  /** Replaces the regions of the topology by new ones, which store 3 leads. */
  private void growTo(int regions) {
    cluster.regions.clear();
    for (int i = 0; i < regions; i++) {
      cluster.regions.add(FakeCluster.region(i + 10, i == 0 ? "" : numbered(i),
          i == regions - 1 ? "" : numbered(i + 1), 9));
      cluster.leaders.put(i + 10L, 3L);
    }
  }

  @Test
  void aKeyIsFoundAmongManyRegionsWithoutListingThem() {
    growTo(10_000);
    finished(write(numbered(7000)));
    finished(write(numbered(3000)));
    assertEquals(List.of(7010L, 3010L), cluster.served.stream().map(each -> each.getContext().getRegionId()).toList());
    assertTrue(cluster.listedRegions < 2000, cluster.listedRegions + " regions were listed");
  }

  @Test
  void aStoreThatHangsDoesNotDelayALookup() {
    growTo(1000);
    finished(write(numbered(900)));
    cluster.unresponsive.add(1L);
    long began = time.nanos();
    long took = finished(write(numbered(5)).thenApply(done -> time.nanos() - began));
    assertTrue(took < 50_000_000, took + " ns");
  }

  @Test
  void itemsOfManyUnknownRegionsAreSentInTime() {
    growTo(400);
    cluster.ignoresRoutes = true;
    var keys = IntStream.range(0, 400).mapToObj(RouterTest::numbered).toList();
    assertEquals(400, finished(router.sendEach(keys, key -> key.getBytes(UTF_8), (region, own) -> write(own))).size());
  }

  @Test
  void theLastRegionOfARangeIsFoundWithoutPassingTheKnownOnes() {
    growTo(10_000);
    finished(write("z"));
    assertEquals(10_009, finished(router.lastRegion(KeyRange.ALL)).getId());
    assertEquals(5009, finished(router.lastRegion(KeyRange.ALL.before(numbered(5000).getBytes(UTF_8)))).getId());
    cluster.calls = 0;
    assertEquals(5009, finished(router.lastRegion(KeyRange.ALL.before(numbered(5000).getBytes(UTF_8)))).getId());
    assertEquals(0, cluster.calls);
  }

  @Test
  void itemsOfMergedRegionsBecomeOneRequest() {
    cluster.regions.clear();
    cluster.regions.add(FakeCluster.region(1, "", "", 5));
    var answers = finished(
        router.sendEach(List.of("a", "z"), key -> key.getBytes(UTF_8), (region, keys) -> write(keys)));
    assertEquals(2, answers.stream().mapToInt(answer -> answer.items().size()).sum());
    assertEquals(1, finished(router.region(new byte[] {'z'})).getId());
  }

  @Test
  void aFailureInOneRegionIsReportedAfterAllOthersHaveResponded() {
    cluster.leaders.remove(2L);
    assertInstanceOf(UnavailableException.class,
        failure(router.sendEach(List.of("a", "z"), key -> key.getBytes(UTF_8), (region, keys) -> write(keys))));
    assertEquals(1, cluster.served.size());
  }

  @Test
  void aMovedRegionIsFoundThroughTheOtherStores() {
    cluster.regions.clear();
    cluster.regions.add(FakeCluster.region(9, "", "", 7));
    cluster.leaders.put(9L, 3L);
    finished(write("a"));
    assertEquals(9, finished(router.region(new byte[] {'a'})).getId());
    assertTrue(time.millis() < 100, "took " + time.millis() + " ms");
  }

  @Test
  void snapshotReadsMayGoToFollowersAndFallBackToTheLeader() {
    var followers = new FollowerReads(router, 9);
    var get = Get.newBuilder().setVersion(9).setKey(Key.newBuilder().setKey(ByteString.copyFromUtf8("a")));
    for (int i = 0; i < 12; i++) finished(router.send(new byte[] {'a'}, Request.newBuilder().setGet(get), followers));
    assertEquals(13, cluster.calls, "the leader is asked once what has to be applied");
    assertTrue(cluster.served.stream().map(each -> each.getContext().getPeer().getStoreId()).distinct().count() > 1,
        "seed " + SEED);
    cluster.dead.addAll(List.of(2L, 3L));
    for (int i = 0; i < 12; i++) finished(router.send(new byte[] {'a'}, Request.newBuilder().setGet(get), followers));
    finished(write("a"));
    assertEquals(0, cluster.served.getLast().getContext().getApplied());
  }

  /**
   * Moves leaders, splits regions, and stops and restarts stores during requests. After the faults end, every request
   * succeeds.
   */
  @Test
  void everyRequestSucceedsOnceTheClusterHasRecovered() {
    var random = new java.util.SplittableRandom(SEED);
    long version = 2;
    for (int step = 0; step < 60; step++) {
      long at = random.nextLong(6_000);
      long split = version++;
      switch (random.nextInt(4)) {
        case 0 ->
          time.schedule(Duration.ofMillis(at),
              () -> cluster.leaders.replaceAll((region, leader) -> 1 + random.nextLong(3)));
        case 1 -> time.schedule(Duration.ofMillis(at), () -> cluster.dead.add(1 + random.nextLong(3)));
        case 2 -> time.schedule(Duration.ofMillis(at), cluster.dead::clear);
        default -> time.schedule(Duration.ofMillis(at), () -> reshape(random, 1_000 + split));
      }
    }
    time.schedule(Duration.ofSeconds(6), cluster.dead::clear);
    var writes = new ArrayList<CompletableFuture<?>>();
    for (int i = 0; i < 500; i++) {
      String key = "" + (char) ('a' + random.nextInt(26)) + i;
      time.schedule(Duration.ofMillis(random.nextLong(6_000)), () -> writes.add(write(key)));
    }
    time.runAllTimers();
    for (var write : writes) write.join();
    assertEquals(500, writes.size(), "seed " + SEED);
  }

  private void reshape(java.util.SplittableRandom random, long version) {
    String middle = String.valueOf((char) ('b' + random.nextInt(20)));
    cluster.regions.clear();
    cluster.regions.addAll(
        List.of(FakeCluster.region(version, "", middle, version + time.millis()),
            FakeCluster.region(version + 5_000, middle, "", version + time.millis())));
    cluster.leaders.put(version, 1 + random.nextLong(3));
    cluster.leaders.put(version + 5_000, 1 + random.nextLong(3));
  }
}
