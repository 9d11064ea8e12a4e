package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a store that returns from an old copy of its disk loses no write in silence, if any running store can know.
 * Method: store 2 is reverted after writes that only it and store 1 have.
 */
@Execution(ExecutionMode.CONCURRENT)
class RevertedStoreTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static SimulatedCluster reverted(SimulatedCluster cluster) {
    cluster.start();
    IdentityTest.write(cluster, 5);
    SimulatedStore second = cluster.stores.get(1);
    second.crash();
    MemVfs copy = second.disk().afterPowerLoss(1);
    second.start();
    cluster.awaitEqualReplicas();
    cluster.stores.get(2).crash();
    cluster.await("store 1 leads", TIMEOUT, () -> leadsAll(cluster));
    IdentityTest.write(cluster, 20);
    second.crash();
    second.setDisk(copy);
    return cluster;
  }

  private static boolean leadsAll(SimulatedCluster cluster) {
    Store second = cluster.stores.get(1).store;
    for (RegionPeer peer : second.peers.all()) {
      Peer first = peer.region().getPeersList().stream().filter(each -> each.getStoreId() == 1).findFirst()
          .orElseThrow();
      if (peer.leads()) second.loop.post(() -> peer.handle(() -> peer.transferLeadership(first)));
    }
    cluster.pass(Duration.ofMillis(300));
    return cluster.stores.getFirst().store.peers.all().stream().allMatch(RegionPeer::leads);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void aStoreThatLacksWhatItHasAcknowledgedVotesOnlyAfterItWasRebuilt(long seed) {
    var cluster = reverted(IdentityTest.cluster(seed));
    SimulatedStore second = cluster.stores.get(1);
    second.start();
    cluster.await("the new identity", TIMEOUT, () -> second.store.identities.own().getOrigin() == Origin.JOINED);
    assertTrue(second.environment.events().after(0).stream().anyMatch(event -> event.kind().equals("store-reverted")));
    cluster.stores.get(0).crash();
    second.crash();
    second.start();
    cluster.stores.get(2).start();
    cluster.pass(Duration.ofSeconds(20));
    assertFalse(second.store.peers.isServing() || cluster.stores.get(2).store.peers.isServing());
    cluster.stores.get(0).start();
    long directory = second.store.identities.own().getDirectoryId();
    cluster.await("new voters", TIMEOUT,
        () -> second.store.peers.regions().size() == 2 && second.store.peers.all().stream()
            .allMatch(peer -> peer.self().getDirectoryId() == directory && !peer.self().getLearner()));
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aRevertedStoreErasesTheCopiesWhoseRegionsDoNotReturnToIt() {
    var cluster = reverted(new SimulatedCluster(4, SimulatedCluster.topology(3, 3, "h"), Map.of(), null));
    SimulatedStore second = cluster.stores.get(1);
    second.start();
    cluster.await("the new identity", TIMEOUT, () -> second.store.identities.own().getOrigin() == Origin.JOINED);
    cluster.stores.get(2).start();
    cluster.listStores();
    cluster.await("the erasure", TIMEOUT, () -> {
      for (long region = 1; region <= 2; region++) second.store.checkMembership(region);
      cluster.pass(Duration.ofSeconds(1));
      return second.store.peers.all().isEmpty();
    });
    IdentityTest.write(cluster, 5);
    cluster.stop();
  }

  @ParameterizedTest
  @CsvSource({"0, false", "5, false", "40, false", "40, true"})
  void aStoreWithTheOnlyCopyOfCommittedWritesStopsAndKeepsThem(int laterWrites, boolean truncates) {
    var script = new ScriptedCluster(laterWrites, 3, _ -> truncates ? Map.of("log_keep", "256") : Map.of());
    script.store(2).crash();
    MemVfs copy = script.store(2).disk().afterPowerLoss(1);
    script.store(2).start();
    script.store(3).crash();
    for (int i = 0; i < 20; i++)
      script.get(script.client.writeAsync(new WriteBatch().put(new byte[] {1, (byte) i}, value(i))));
    script.pass(Duration.ofSeconds(1));
    script.store(1).crash();
    script.store(2).crash();
    script.store(2).setDisk(copy);
    script.stopCheckingGroups();
    script.store(2).start();
    script.store(3).start();
    script.runUntil("a leader", () -> script.leader(1) != 0);
    for (int i = 0; i < laterWrites; i++)
      script.get(script.client.writeAsync(new WriteBatch().put(new byte[] {2}, value(i))));
    while (truncates && script.peer(script.leader(1), 1).log.truncatedIndex() < 60) {
      script.get(script.client.writeAsync(new WriteBatch().put(new byte[] {2}, new byte[1000])));
      script.get(script.store(script.leader(1)).engine.flush());
      script.pass(Duration.ofSeconds(1));
    }
    script.store(1).start();
    var stopped = script.store(1).store.refused();
    assertTrue(script.get(stopped).getMessage().contains("that the other stores have lost"));
    assertArrayEquals(value(18),
        script.store(1).engine.get(ColumnFamily.DEFAULT.id(), new byte[] {1, 18}, Timestamp.MAX));
    script.cluster.stop();
  }

  private static byte[] value(int number) {
    return new byte[] {(byte) number};
  }
}
