package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import nokv.api.ColumnFamily;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.StorageEngine;
import org.junit.jupiter.api.Test;

/**
 * Goal: a crash at any moment of a peer's removal finds data and state that belong together. Method: a
 * {@link ScriptedCluster} in which a restarted peer applies a write and its own removal in one step.
 */
class PeerRemovalTest {
  private static final byte[] KEY = {'a'};

  @Test
  void theDataOfARemovedPeerAreNeverAheadOfItsState() {
    var script = new ScriptedCluster(1, 3);
    script.get(script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, KEY, KEY)));
    long write = script.peer(1, 1).appliedIndex();
    script.runUntil("the write at store 3", () -> script.peer(3, 1).appliedIndex() >= write);
    script.cluster.network.filter = (from, to, said) -> from == 2 && said instanceof Message.AppendResponse;
    var _ = script.store(1).endpoint.handle(RegionChangeTest.change(ChangePeer.Change.REMOVE, 3, 103)
        .setContext(SimulatedCluster.context(script.region(1))).build());
    script.runUntil("the removal in the log", () -> script.peer(1, 1).node.matchIndex(103) > write);
    script.store(3).crash();
    script.cluster.network.filter = null;
    script.store(3).start();
    StorageEngine engine = script.store(3).engine;
    script.runUntil("the erasure", () -> {
      RegionState state = RegionState.loadAll(engine).getFirst();
      boolean hasWrite = engine.get(ColumnFamily.DEFAULT.id(), KEY, Timestamp.MAX) != null;
      assertTrue(!hasWrite || state.status() != RegionState.Status.NORMAL || state.appliedIndex() >= write,
          state::toString);
      return state.status() == RegionState.Status.TOMBSTONE;
    });
    script.settle();
  }

  @Test
  void aRemovalFindsThePresentPeerOfAStoreEvenIfOnlyAReplicaThatLagsDescribesTheRegion() {
    var five = new ScriptedCluster(1, 5);
    var admin = new RegionAdmin(five.store(1).environment, five.router, five.cluster.topology);
    five.partition(List.of(Set.of(1L, 2L, 3L, 4L)));
    five.get(admin.removePeer(1, 2));
    five.get(admin.addPeer(1, 2, false));
    five.cluster.network.filter = (from, to, said) -> to != 5 && said instanceof Request request
        && request.getStoreStatus().getRegionId() == 1;
    Region region = five.get(admin.removePeer(1, 2));
    assertEquals(List.of(1L, 3L, 4L, 5L), region.getPeersList().stream().map(Peer::getStoreId).sorted().toList());
    five.cluster.stop();
  }
}
