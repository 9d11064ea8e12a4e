package nokv.raftstore;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import nokv.spi.NodeConfig;
import nokv.spi.Topology;
import org.junit.jupiter.api.Test;

/** Goal: options reach the parts that their own tests create with plain numbers. */
final class RaftReplicatorProviderTest {
  @Test
  void theLimitsOfCommandsAndOfARegionsLoadAreThoseOfTheOptions() {
    var store = new Topology.Store(1, "h:1", "h:1", "h:1", "h:1");
    NodeConfig config = NodeConfig.embedded("unused").withTopology(new Topology(8, null, List.of(store), List.of()))
        .with("raft", "commands_size", "3MiB").with("raft", "region_max_load", "77");
    var settings = RaftReplicatorProvider.settings(config.options(new RaftReplicatorProvider()), config);
    assertEquals(3 << 20, settings.commandBytes());
    assertEquals(77, settings.spreadLimits().maxPerSecond());
    assertEquals(77, settings.togetherLimits().maxPerSecond());
  }

  @Test
  void theLimitsOfTransactionsAndHistoryAreThoseOfTheBlockTxn() {
    var store = new Topology.Store(1, "h:1", "h:1", "h:1", "h:1");
    NodeConfig config = NodeConfig.embedded("unused").withTopology(new Topology(8, null, List.of(store), List.of()))
        .with("txn", "max_transaction_size", "3MiB").with("txn", "max_snapshot_age", "0s")
        .with("txn", "keep_versions", "2h").with("txn", "feed_history", "3h");
    var settings = RaftReplicatorProvider.settings(config.options(new RaftReplicatorProvider()), config);
    assertEquals(3 << 20, settings.maxTransactionBytes());
    assertEquals(Duration.ZERO, settings.placement().maxSnapshotAge());
    assertEquals(Duration.ofHours(2), settings.placement().keepVersions());
    assertEquals(Duration.ofHours(3), settings.placement().feedHistory());
  }
}
