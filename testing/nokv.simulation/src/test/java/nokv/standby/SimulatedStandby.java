package nokv.standby;

import nokv.api.ColumnFamily;
import nokv.api.Reader;
import nokv.runtime.Node;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.NodeConfig;
import nokv.spi.txn.Stages;

/** Starts a standby as {@link Standby} does, but takes the configuration of its source instead of a file. */
public final class SimulatedStandby {
  private static final String SOURCE = "the cluster";

  private SimulatedStandby() {}

  /** Makes a single node follow a cluster. Blocks. Returns what ends that, and closes the node. */
  public static AutoCloseable follow(Node node, NodeConfig cluster) {
    var source = new ClusterSource(cluster, false, node.environment(), node.plugins());
    StandbyStore store = node.store().unwrap(StandbyStore.class).orElseGet(() -> node.makeStandby(new StandbyRecord(
        StandbyRecord.Phase.COPYING, node.environment().random().getAsLong(), SOURCE, StandbyRecord.Position.NONE)));
    var destination = new NodeDestination(store, () -> Stages.await(node.engine().flush()));
    var applier = new RoundApplier(store, destination, SOURCE);
    var follower = new StandbyFollower(store, applier, new SourceWatch(store, applier, SourceWatch.Ports.PROTECTED),
        source, SOURCE,
        node.environment());
    var _ = follower.start();
    return () -> {
      follower.stop();
      source.close();
      follower.awaitEnd();
      node.close();
    };
  }

  /** Returns the version of the source whose state a snapshot of a standby has. */
  public static long version(Reader snapshot) {
    return StandbyRecord.decode(snapshot.get(ColumnFamily.STANDBY, StandbyRecord.key())).position().version();
  }
}
