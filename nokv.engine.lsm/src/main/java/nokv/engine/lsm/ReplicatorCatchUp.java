package nokv.engine.lsm;

import java.util.LinkedHashMap;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.spi.Command;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngine;

/**
 * Catches up data of a cluster's store that are only in the replicator's log, where commands that read the engine would
 * miss them.
 */
final class ReplicatorCatchUp {
  private ReplicatorCatchUp() {}

  /** Statistics of the data that are only in the log; empty for an embedded node. Read-only. */
  static Map<String, Object> replayStats(Command.Context context) {
    try (Node node = Node.assemble(context.node().withReadOnly(true), context.environment(), context.plugins())) {
      return hasReplicatorState(node.engine()) ? catchUp(node) : Map.of();
    }
  }

  /**
   * Opens a stopped node with all its data in the engine. Replays the replicator's log into the engine if needed, as
   * the node's next start would.
   *
   * @param figures receives statistics of the replayed data
   */
  static Node open(Command.Context context, Map<String, Object> figures) {
    Node node = Node.assemble(context.node(), context.environment(), context.plugins());
    try {
      if (!hasReplicatorState(node.engine())) return node;
      node.close();
      node = Node.assemble(context.node().withReadOnly(false), context.environment(), context.plugins());
      figures.putAll(catchUp(node));
      return node;
    } catch (Throwable e) {
      node.close();
      throw e;
    }
  }

  /** A replicator keeps its state in the family {@code LOCAL}; in an embedded node that family is empty. */
  private static boolean hasReplicatorState(StorageEngine engine) {
    try (var cursor = engine.scan(ColumnFamily.LOCAL.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      return cursor.next();
    }
  }

  private static Map<String, Object> catchUp(Node node) {
    var figures = new LinkedHashMap<String, Object>();
    for (String name : node.plugins().names(ReplicatorProvider.class)) {
      figures.putAll(node.plugins().get(ReplicatorProvider.class, name)
          .applyCommittedLog(node.environment(), node.config(), node.engine()));
    }
    return figures;
  }
}
