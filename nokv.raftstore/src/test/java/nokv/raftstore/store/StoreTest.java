package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.ConfigException;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SplitRegion;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.internal.TxnOptions;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import nokv.testkit.Simulation;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: a store keeps its guarantees to clients under any faults of networks, processes and disks. Method: complete
 * clusters in one thread from a seed, see {@link SimulatedCluster}.
 */
@Execution(ExecutionMode.CONCURRENT)
class StoreTest {
  private static final int STEPS = 6000;

  static void load(SimulatedCluster cluster, int steps, boolean faults) {
    var random = cluster.world.random();
    for (int i = 0; i < steps; i++) {
      cluster.step();
      int dice = random.nextInt(1000);
      SimulatedStore store = cluster.any();
      if (dice < 100 && store.isUp()) request(cluster, store, dice % 2 == 0);
      if (!faults) continue;
      if (dice == 500 && store.isUp() && cluster.stores.stream().filter(SimulatedStore::isUp).count() > 1) {
        store.crash();
      }
      if (dice > 500 && dice < 506 && !store.isUp()) store.start();
      if (dice == 510) cluster.network.isolated = cluster.network.isolated != 0 ? 0 : store.id;
      if (dice == 511) cluster.network.loss = random.nextInt(3) * 0.1;
      if (dice == 512) cluster.network.delayMillis = 1 + random.nextInt(3) * 40;
      if (dice == 513) cluster.network.duplication = random.nextInt(2) * 0.2;
    }
  }

  private static void request(SimulatedCluster cluster, SimulatedStore store, boolean write) {
    int key = cluster.world.random().nextInt(16);
    var regions = store.store.peers.regions();
    for (Region region : regions) {
      if (!RegionState.range(region).contains(SimulatedCluster.key(key))) continue;
      if (write) cluster.write(store, region, key);
      else cluster.read(store, region, key);
    }
  }

  @Test
  void aWriteAboveTheSizeOfTheMailboxIsReplicatedAsTheOnlyOne() {
    var cluster = new SimulatedCluster(1, 3, Map.of("mailbox_size", "64KiB"));
    cluster.start();
    SimulatedStore leader = cluster.leader(1);
    var large = new EngineBatch.Entry(0, SimulatedCluster.key(1), 1, Kind.PUT, 1, 0, new byte[200_000]);
    var written = leader.regions
        .confirmLeadership(SimulatedCluster.context(leader.store.peers.regions().getFirst()))
        .thenCompose(lead -> leader.regions.propose(lead, List.of(large))).toCompletableFuture();
    cluster.await("the write", Duration.ofSeconds(20), written::isDone);
    written.join();
    cluster.healAndAwaitEqualReplicas();
  }

  @ParameterizedTest
  @Seeds({1, 1001, 2001, 3001})
  void promisesHoldUnderCrashesPartitionsAndLoss(long first) {
    int writes = 0;
    int seeds = LongRun.choose(10, 25);
    for (long seed = first; seed < first + seeds; seed++) {
      var cluster = new SimulatedCluster(seed, 3, Map.of("log_limit", "128KiB", "log_keep", "16KiB"), "h");
      cluster.start();
      load(cluster, STEPS, true);
      cluster.healAndAwaitEqualReplicas();
      writes += cluster.writes;
    }
    assertTrue(writes > 20 * seeds, writes + " writes");
  }

  /**
   * Moves a region's peer from one store to another, splits the region there, and moves both halves back, under load
   * and faults.
   */
  private static void live(SimulatedCluster cluster) {
    cluster.start();
    load(cluster, STEPS / 2, true);
    cluster.healAndAwaitEqualReplicas();
    cluster.administer(1, region -> RegionChangeTest.add(4));
    load(cluster, STEPS / 4, true);
    cluster.healAndAwaitEqualReplicas();
    cluster.administer(1, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, 1, 101));
    load(cluster, STEPS / 4, true);
    cluster.healAndAwaitEqualReplicas();
    var halves = cluster.administer(1, region -> Request.newBuilder()
        .setSplitRegion(SplitRegion.newBuilder().setKey(ByteString.copyFromUtf8("e")).setNewRegionId(9)
            .addAllNewPeerIds(List.of(901L, 902L, 903L))));
    assertEquals(2, halves.size());
    load(cluster, STEPS / 4, true);
    cluster.healAndAwaitEqualReplicas();
    cluster.administer(9, region -> RegionChangeTest.add(1));
    load(cluster, STEPS / 4, true);
    cluster.healAndAwaitEqualReplicas();
    for (SimulatedStore store : cluster.stores) store.crash();
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
  }

  @ParameterizedTest
  @Seeds({1, 101})
  void peersMoveAndRegionsSplitUnderFaults(long first) {
    for (long seed = first; seed < first + LongRun.choose(3, 10); seed++) {
      live(new SimulatedCluster(seed, 4, Map.of("log_limit", "128KiB", "log_keep", "4KiB", "entry_cache_size", "1KiB"),
          "h"));
    }
  }

  @Test
  void idleRegionsSleepAndTheLossOfTheirLeadersStoreWakesThem() {
    var bounds = IntStream.range(0, 99).mapToObj(i -> "h" + (char) ('0' + i)).toArray(String[]::new);
    var cluster = new SimulatedCluster(3, 3, Map.of(), bounds);
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    cluster.pass(Duration.ofSeconds(10));
    long before = cluster.network.sent;
    cluster.pass(Duration.ofSeconds(10));
    long idle = cluster.network.sent - before;
    assertTrue(idle < 600, idle + " messages in ten idle seconds with 100 regions");
    cluster.stores.getFirst().crash();
    var others = cluster.stores.subList(1, 3);
    cluster.await("new leaders", Duration.ofSeconds(4),
        () -> others.stream().flatMap(store -> cluster.status(store).stream())
            .filter(status -> status.getLeader().getStoreId() > 1).map(status -> status.getRegion().getId()).distinct()
            .count() == 100);
    cluster.stores.getFirst().start();
    load(cluster, STEPS, false);
    cluster.healAndAwaitEqualReplicas();
    assertTrue(cluster.writes > 50 && cluster.reads > 50, cluster.writes + " writes, " + cluster.reads + " reads");
  }

  @Test
  void aStoreThatDoesNotSyncIsRefused() {
    var config = NodeConfig.embedded("db").with("engine", "sync", "interval").withStoreId(1L);
    var world = new Simulation(1);
    var options = StoreOptions.of("raft", Options.parse("raft", StoreOptions.DECLARED, Map.of()),
        TxnOptions.of(NodeConfig.embedded("unused")));
    var refused = assertThrows(ConfigException.class,
        () -> Store.open(new StoreResources(world.start().environment(), Runnable::run, (delay, task) -> () -> {},
            new SimulatedCluster(1, 3, Map.of()).stores.getFirst().engine, null, new KnownStores(config.topology()),
            new SimulatedNetwork(world).of(1)), options, config));
    assertTrue(refused.getMessage().contains("engine.sync"), refused.getMessage());
  }
}
