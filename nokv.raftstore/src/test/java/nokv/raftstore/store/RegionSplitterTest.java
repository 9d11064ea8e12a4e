package nokv.raftstore.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.WriteBatch;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.admin.RegionLimits;
import nokv.raftstore.admin.RegionSplitter;
import nokv.raftstore.client.Router;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.txn.client.RaftStore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: regions follow the data. Those that are too large or too busy are split in the middle, and small ones are
 * merged again. Method: a simulated cluster with real engines, whose config file has bounds at b and d.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class RegionSplitterTest {
  private static final long MAX_BYTES = 96 << 10;
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(500), Duration.ofSeconds(1),
      Duration.ofSeconds(60), Duration.ZERO, Duration.ofHours(72), Duration.ofSeconds(10), Duration.ofMinutes(30), 0);

  private SimulatedCluster cluster;
  private RegionLimits limits;
  private RegionAdmin admin;
  private RaftStore client;
  private DiskReport disk = DiskReport.getDefaultInstance();

  private void start(int stores, @Nullable PlacementOptions placement) {
    cluster = new SimulatedCluster(8, stores, Map.of(), placement, "b", "d");
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    var environment = cluster.world.start().environment();
    var router = new Router(environment, cluster.network.of(99), cluster.topology,
        Router.Settings.of(cluster.topology));
    admin = new RegionAdmin(environment, router, cluster.topology);
    client = new RaftStore(environment, router, cluster.oracle, 8 << 20, PLACEMENT.lease());
  }

  private void startSplitters(long maxBytes, long maxPerSecond) {
    limits = new RegionLimits(maxBytes, maxPerSecond);
    for (SimulatedStore each : cluster.stores) {
      var router = new Router(each.environment, cluster.network.of(each.id), cluster.topology,
          Router.Settings.of(cluster.topology));
      new RegionSplitter(each.environment, each.store.catalog(), each.store.sizes(), each.engine,
          new RegionAdmin(each.environment, router, cluster.topology), () -> limits, each.traffic(),
          () -> disk).start();
    }
  }

  @AfterEach
  void stop() {
    cluster.stop();
  }

  private <T> T get(CompletionStage<T> stage) {
    var future = stage.toCompletableFuture();
    cluster.await("an answer", Duration.ofSeconds(30), future::isDone);
    return future.join();
  }

  /** Writes entries and flushes them to tables. */
  private void fill(ColumnFamily family, int entries, IntFunction<String> key, int valueBytes) {
    var batch = new WriteBatch();
    for (int i = 0; i < entries; i++) {
      byte[] value = new byte[valueBytes];
      cluster.world.random().nextBytes(value);
      batch.put(family, key.apply(i).getBytes(UTF_8), value);
      if (batch.byteSize() < 32 << 10 && i < entries - 1) continue;
      get(client.writeAsync(batch));
      batch = new WriteBatch();
    }
    cluster.pass(Duration.ofMillis(200));
    for (SimulatedStore store : cluster.stores) get(store.engine.flush());
  }

  private void fill(String prefix, int entries, int valueBytes) {
    fill(ColumnFamily.DEFAULT, entries, i -> prefix + "%06d".formatted(i), valueBytes);
  }

  private List<RegionStatus> regions() {
    return get(admin.regions()).regions();
  }

  private List<String> starts() {
    return regions().stream().map(each -> each.getRegion().getStartKey().toStringUtf8()).toList();
  }

  /** Reads ten keys at a time that start with c0 to c9; if spread, the last one as often as all others together. */
  private void read(int seconds, boolean spread) {
    for (int i = 0; i < seconds * 50; i++) {
      int round = i;
      get(client.multiGetAsync(ColumnFamily.DEFAULT, IntStream.range(0, 10)
          .mapToObj(at -> ("c" + (spread && at < 5 ? (round + at) % 9 : 9)).getBytes(UTF_8)).toList()));
      cluster.pass(Duration.ofMillis(15));
    }
  }

  @Test
  void newLimitsApplyToRegionsThatNoLongerChange() {
    start(3, PLACEMENT);
    startSplitters(1 << 30, 0);
    fill("c", 1500, 100);
    cluster.pass(Duration.ofSeconds(15));
    assertEquals(3, starts().size());
    limits = new RegionLimits(MAX_BYTES, 0);
    cluster.pass(Duration.ofSeconds(15));
    assertTrue(starts().size() > 3, starts().toString());
    limits = new RegionLimits(1 << 30, 0);
    cluster.pass(Duration.ofSeconds(90));
    assertEquals(List.of("", "b", "d"), starts());
  }

  @Test
  void aRegionThatIsAskedFarMoreThanOthersIsSplitWhereItsRequestsHalve() {
    start(3, null);
    // Only the keys exceed this rate, not the commands.
    startSplitters(0, 100);
    read(25, false);
    assertEquals(List.of("", "b", "d"), starts(), "a single key has all the load, so no split helps");
    cluster.pass(Duration.ofSeconds(10));
    read(30, true);
    assertEquals(4, starts().size());
    assertTrue(starts().get(2).matches("c[7-9]"), starts().toString());
    cluster.pass(Duration.ofSeconds(30));
    assertEquals(4, starts().size(), "the load has ended");
  }

  @Test
  void aLoadFarBelowTheLimitSplitsARegionIfItSaturatesTheDisk() {
    start(3, null);
    startSplitters(0, 20_000);
    disk = DiskReport.newBuilder().setSaturated(true).setSaturatedLately(true).build();
    read(30, true);
    assertEquals(4, starts().size());
  }

  @Test
  void keysInIncreasingOrderAreNotSplitForTheirLoad() {
    start(3, null);
    startSplitters(0, 100);
    for (int i = 0; i < 4000; i++) {
      get(client.getAsync(ColumnFamily.DEFAULT, "c%06d".formatted(i).getBytes(UTF_8)));
      cluster.pass(Duration.ofMillis(5));
    }
    assertEquals(List.of("", "b", "d"), starts());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 100})
  void aRegionThatHasGrownIsSplitNearItsMiddleAndNotAgain(int commonPrefix) {
    start(3, null);
    // Far more than the error of an estimate, which is a block or two for each table.
    fill("c" + "x".repeat(commonPrefix), 1500, 300);
    startSplitters(regions().get(1).getApproximateBytes() * 3 / 4, 0);
    cluster.pass(Duration.ofSeconds(5));
    assertEquals(4, regions().size());
    long left = regions().get(1).getApproximateBytes();
    long right = regions().get(2).getApproximateBytes();
    assertTrue(left > (left + right) / 4 && right > (left + right) / 4, left + " and " + right + " bytes");
    for (SimulatedStore store : cluster.stores) store.crash();
    cluster.healAndAwaitEqualReplicas();
    startSplitters((left + right) * 3 / 4, 0);
    cluster.pass(Duration.ofSeconds(5));
    assertEquals(4, regions().size());
    Region added = regions().get(2).getRegion();
    assertEquals(added.getId(), added.getAutomaticId(), "the origin of the bound survives a restart");
  }

  /** Both regions may be in one table, whose index shows a large value as small as a pointer. */
  @Test
  void theRegionWithTheLargeValuesIsSplitAndNotTheOneWithTheManySmallOnes() {
    start(3, null);
    fill("a", 600, 20);
    fill("c", 600, 20);
    fill("c9", 7, 20_000);
    startSplitters(128 << 10, 0);
    cluster.pass(Duration.ofSeconds(3));
    assertEquals(4, starts().size(), starts().toString());
    assertTrue(starts().get(2).startsWith("c9"), starts().toString());
  }

  @Test
  void splitsCatchUpWithinSecondsAlthoughTheLargestRegionCannotBeSplit() {
    start(3, null);
    // The elements of one Redis key, and other keys after it.
    fill(ColumnFamily.REDIS, 1200, i -> "bighash\0\1" + "%06d".formatted(i), 1000);
    fill("c", 800, 1000);
    startSplitters(MAX_BYTES, 0);
    cluster.pass(Duration.ofSeconds(3));
    List<RegionStatus> large = regions().stream().filter(each -> each.getApproximateBytes() > MAX_BYTES).toList();
    assertEquals(1, large.size(), starts().toString());
    assertTrue(RegionState.range(large.getFirst().getRegion()).contains("bighash\0\1".getBytes(UTF_8)));
    assertFalse(starts().stream().anyMatch(start -> start.startsWith("bighash\0\1")), "the key stays whole");
    assertTrue(regions().size() > 10, starts().toString());
  }

  @Tag("slow")
  @Test
  void aRangeIsDeletedInMoreRegionsThanOneTimeLimitAllows() {
    start(3, null);
    fill("c", 100, 10);
    for (int i = 1; i < 100; i++) get(admin.split("c%06d".formatted(i).getBytes(UTF_8)));
    cluster.network.delayMillis = 100;
    get(client.writeAsync(new WriteBatch().deleteRange(ColumnFamily.DEFAULT,
        new KeyRange("c000001".getBytes(UTF_8), "c000099".getBytes(UTF_8)))));
    var keys = IntStream.range(0, 100).mapToObj(i -> "c%06d".formatted(i).getBytes(UTF_8)).toList();
    List<byte[]> values = get(client.multiGetAsync(ColumnFamily.DEFAULT, keys));
    assertEquals(List.of(0, 99), IntStream.range(0, 100).filter(i -> values.get(i) != null).boxed().toList());
  }

  /** With a fourth store, neighbours are on different stores. */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {3, 4})
  void emptiedRegionsMergeButNotOverTheBoundsOfAConfigFileOrAnOperator(int stores) {
    start(stores, PLACEMENT);
    startSplitters(MAX_BYTES, 0);
    fill("c", 800, 1000);
    fill("a", 1, 10);
    cluster.pass(Duration.ofSeconds(20));
    get(admin.split("c000400x".getBytes(UTF_8)));
    assertTrue(regions().size() > 10, starts().toString());
    var kept = List.of("", "b", "c000400x", "d");
    get(client.writeAsync(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, KeyRange.from("b".getBytes(UTF_8)))));
    cluster.await("the merges", Duration.ofMinutes(5), () -> {
      // Requests to the regions succeed meanwhile.
      get(client.writeAsync(new WriteBatch().put("c000700".getBytes(UTF_8), new byte[1])));
      cluster.pass(Duration.ofSeconds(2));
      return starts().equals(kept);
    });
    cluster.pass(Duration.ofSeconds(20));
    assertEquals(kept, starts());
    assertEquals(10, get(client.getAsync(ColumnFamily.DEFAULT, "a000000".getBytes(UTF_8))).length);
    cluster.awaitEqualReplicas();
  }

  @Test
  void regionsThatWereSplitForTheirLoadMergeOnlyAfterItHasEnded() {
    start(3, PLACEMENT);
    startSplitters(MAX_BYTES, 300);
    read(35, true);
    assertEquals(4, regions().size());
    long split = regions().get(2).getRegion().getId();
    read(25, true);
    assertEquals(split, regions().get(2).getRegion().getId());
    cluster.pass(Duration.ofSeconds(75));
    assertEquals(List.of("", "b", "d"), starts());
  }
}
