package nokv.simulation;

import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.fence.ClusterFence.State;
import nokv.runtime.fence.UnfinishedMark;
import nokv.simulation.world.Fiber;

/** Begins a restore beside the first writes of the clients. If it comes first, none of them may get through. */
final class Restorer {
  private final Cluster cluster;
  private final KvStore store;
  private boolean ending;

  Restorer(Cluster cluster, KvStore store) {
    this.cluster = cluster;
    this.store = store;
  }

  void run() {
    cluster.hasRestorer = true;
    ClusterFence.Pass.RESTORE.grant(store);
    commit(transaction -> {
      if (ClusterFence.reserve(transaction)) put(transaction, ClusterFence.restoreMark());
    });
    Fiber.sleep(cluster.world.random.nextLong(2 * SECOND));
    commit(transaction -> {
      if (ClusterFence.read(transaction).state() != State.RESTORE) return;
      // A transaction that has asked to end the restore may commit although it has failed.
      if (!ending && cluster.versions.newestApplied() != 0) cluster.world.fail("a client has written during a restore");
      ending = true;
      transaction.delete(ColumnFamily.STANDBY, UnfinishedMark.clusterKey());
      put(transaction, ClusterFence.openEntry(transaction.startTimestamp()));
    });
  }

  private static void put(Transaction transaction, WriteBatch.Put put) {
    transaction.put(put.family(), put.key(), put.value());
  }

  private void commit(Consumer<Transaction> work) {
    while (true) {
      try {
        store.transact(work);
        return;
      } catch (NoKVException _) {
        Fiber.sleep(10 * MILLI);
      }
    }
  }
}
