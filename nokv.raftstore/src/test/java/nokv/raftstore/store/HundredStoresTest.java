package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Topology;
import nokv.spi.internal.TxnOptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: the costs that the documentation works out for 100 stores hold. Method: they run in one thread. */
@Tag("long")
final class HundredStoresTest {
  private static final int STORES = 100;
  private static final int REGIONS = 1_000;

  private final SimulatedCluster cluster = new SimulatedCluster(1, topology(), Map.of(),
      PlacementOptions.of("raft", Options.parse("raft", PlacementOptions.DECLARED, Map.of()),
          TxnOptions.of(NodeConfig.embedded("unused"))));

  private static Topology topology() {
    Topology onThree = SimulatedCluster.topology(STORES, 3,
        IntStream.range(1, REGIONS).mapToObj("r%06d"::formatted).toArray(String[]::new));
    var regions = new ArrayList<Topology.Region>();
    for (Topology.Region region : onThree.regions()) {
      List<Topology.Peer> peers = IntStream.of(0, 1, 37)
          .mapToObj(step -> new Topology.Peer(1 + (region.id() + step) % STORES, region.id() * 100 + step)).toList();
      regions.add(new Topology.Region(region.id(), region.range(), 1, 1, peers, peers.getFirst().storeId()));
    }
    return new Topology(onThree.maxRetries(), null, onThree.stores(), regions);
  }

  private void awaitLeaders() {
    cluster.await("a leader of every region", Duration.ofSeconds(15), () -> {
      cluster.pass(Duration.ofMillis(200));
      return cluster.stores.stream().filter(SimulatedStore::isUp).flatMap(store -> store.store.peers.all().stream())
          .filter(RegionPeer::leads).count() == REGIONS;
    });
  }

  @Test
  void anIdleStoreSendsOnlyHeartbeatsAndTheRegionsOfALostOneElectAtOnce() {
    try {
      cluster.start();
      awaitLeaders();
      cluster.pass(Duration.ofSeconds(3));
      long sent = cluster.network.sent;
      cluster.pass(Duration.ofSeconds(2));
      assertEquals(5 * (STORES - 1), (cluster.network.sent - sent) / 2.0 / STORES, 10, "messages a second");
      cluster.stores.get(50).crash();
      long crashed = cluster.world.nanos();
      awaitLeaders();
      assertTrue(cluster.world.nanos() - crashed < Duration.ofSeconds(3).toNanos());
    } finally {
      cluster.stop();
    }
  }
}
