package nokv.simulation;

import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.SimulatedAdmin;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.Region;
import nokv.simulation.world.Fiber;
import nokv.spi.txn.Primary;

/** Changes regions as the commands of the launcher do, beside placement. It does not wait for their results. */
final class Operator implements Runnable {
  enum Change {
    SPLIT, MERGE, TRANSFER, FAILOVER, ADD_PEER, REMOVE_PEER, MOVE_PEER, SET_LEADERS;

    boolean removesPeer() {
      return this == REMOVE_PEER || this == MOVE_PEER;
    }
  }

  private final Cluster cluster;
  private final RegionAdmin admin;

  Operator(Cluster cluster) {
    this.cluster = cluster;
    admin = SimulatedAdmin.of(cluster.operator.node);
  }

  @Override
  public void run() {
    while (!cluster.settings.changes.isEmpty()) {
      Fiber.sleep(cluster.world.random.nextLong(2 * cluster.settings.changeIntervalNanos));
      List<Region> regions = cluster.raft.regions();
      if (!regions.isEmpty()) change(cluster.any(cluster.settings.changes), cluster.any(regions), regions.size());
    }
  }

  private void change(Change change, Region region, int regions) {
    long id = region.getId();
    long member = cluster.any(region.getPeersList()).getStoreId();
    Machine store = cluster.any(cluster.stores);
    CompletionStage<?> result = switch (change) {
      case SPLIT ->
        regions < cluster.settings.maxRegions ? admin.split(cluster.any(cluster.versions.keys).bytes) : admin.merge(id);
      case MERGE -> admin.merge(id);
      case TRANSFER -> admin.transfer(id, member);
      case FAILOVER -> failOver(store);
      case ADD_PEER -> admin.addPeer(id, store.host, false);
      case REMOVE_PEER -> region.getPeersCount() > 2 ? admin.removePeer(id, member) : null;
      case MOVE_PEER -> admin.move(id, member, store.host);
      case SET_LEADERS -> SimulatedAdmin.setLeaders(cluster.operator.node,
          cluster.any(List.of(Leaders.LEADERS_SPREAD, Leaders.LEADERS_TOGETHER)));
    };
    if (result == null) return;
    cluster.world.detail("operator", change + " of region " + id);
    result.thenRun(() -> cluster.world.note("operator", change + " of region " + id + " is done"));
  }

  private static CompletionStage<?> failOver(Machine asked) {
    if (asked.isUp() && asked.store.unwrap(Primary.class).orElse(null) instanceof Primary primary) {
      asked.process.start(Fiber.Kind.VIRTUAL, primary::handOver);
    }
    return null;
  }
}
