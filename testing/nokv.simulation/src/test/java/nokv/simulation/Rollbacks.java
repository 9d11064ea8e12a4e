package nokv.simulation;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.TxnStatus;
import nokv.simulation.world.World;

/**
 * Checks that a rollback is final: once a store has reported it, no later prewrite locks these keys. A client sees such
 * a lock as a partial commit only if it still waits for the answer, which is much rarer.
 */
final class Rollbacks {
  private final World world;
  /** By transaction: groups of keys, in each of which at least one is rolled back. */
  private final Map<Long, List<List<Key>>> reported = new HashMap<>();

  Rollbacks(World world) {
    this.world = world;
  }

  /** Called when a request arrives at a store. The result receives the response. */
  Consumer<Response> onRequest(Request request) {
    if (!request.hasPrewrite() || !isRolledBack(request.getPrewrite())) return response -> record(request, response);
    return response -> {
      if (!response.hasPrewrite() || response.getPrewrite().getErrorsCount() > 0) return;
      world.fail("transaction " + request.getPrewrite().getStartVersion() + " locks a key after its rollback");
    };
  }

  private boolean isRolledBack(Prewrite prewrite) {
    return reported.getOrDefault(prewrite.getStartVersion(), List.of()).stream()
        .anyMatch(keys -> prewrite.getMutationsList().stream().map(Mutation::getKey).toList().containsAll(keys));
  }

  private void record(Request request, Response response) {
    if (response.hasBatchRollback() && !response.getBatchRollback().hasError()) {
      for (Key key : request.getBatchRollback().getKeysList()) {
        add(request.getBatchRollback().getStartVersion(), List.of(key));
      }
    } else if (response.getCheckTxnStatus().getState() == TxnStatus.State.ROLLED_BACK) {
      add(request.getCheckTxnStatus().getStartVersion(), List.of(request.getCheckTxnStatus().getPrimary()));
    } else if (response.getCheckSecondaryLocks().getRolledBack()) {
      add(request.getCheckSecondaryLocks().getStartVersion(), request.getCheckSecondaryLocks().getKeysList());
    }
  }

  private void add(long start, List<Key> keys) {
    reported.computeIfAbsent(start, _ -> new ArrayList<>()).add(keys);
  }
}
