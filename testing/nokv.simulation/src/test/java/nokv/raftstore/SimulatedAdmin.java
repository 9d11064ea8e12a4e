package nokv.raftstore;

import java.util.concurrent.CompletionStage;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.StoreMember;
import nokv.runtime.Node;

/** Gives the simulation the client for operations on regions, which the product offers only to its own commands. */
public final class SimulatedAdmin {
  private SimulatedAdmin() {}

  /** Returns the administration of a node that has opened its store. */
  public static RegionAdmin of(Node node) {
    return replicator(node).admin();
  }

  /** Stores the setting of the commands {@code leaders spread} and {@code leaders together}. */
  public static CompletionStage<?> setLeaders(Node node, Leaders leaders) {
    return replicator(node).changeStores(ChangeStore.newBuilder().setLeaders(leaders));
  }

  /** Drains or removes a store, or takes its drain back. */
  public static CompletionStage<?> changeStore(Node node, long store, StoreMember.State state) {
    return replicator(node).changeStores(ChangeStore.newBuilder().setStoreId(store).setState(state));
  }

  private static RaftReplicator replicator(Node node) {
    try {
      var replicator = Node.class.getDeclaredField("replicator");
      replicator.setAccessible(true);
      return (RaftReplicator) replicator.get(node);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("Node has changed; adapt this class", e);
    }
  }
}
