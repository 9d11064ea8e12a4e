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
  private final Versions versions;
  /** By the start version of the transaction. */
  private final Map<Long, List<Report>> reported = new HashMap<>();

  /**
   * @param keys at least one of them is rolled back
   * @param forgottenUpTo if the store has only forgotten the outcome, the transaction may have committed at a version
   *     up to this one, which a prewrite can still find at another key; otherwise 0
   */
  private record Report(List<Key> keys, long forgottenUpTo) {}

  Rollbacks(World world, Versions versions) {
    this.world = world;
    this.versions = versions;
  }

  /** Called when a request arrives at a store. The result receives the response. */
  Consumer<Response> onRequest(Request request) {
    List<Report> reports = request.hasPrewrite() ? reportsOn(request.getPrewrite()) : List.of();
    if (reports.isEmpty()) return response -> record(request, response);
    return response -> {
      if (!response.hasPrewrite() || response.getPrewrite().getErrorsCount() > 0) return;
      long committed = response.getPrewrite().getCommitVersion();
      if (committed != 0 && reports.stream().allMatch(each -> committed <= each.forgottenUpTo)) return;
      world.fail("transaction " + request.getPrewrite().getStartVersion() + " locks a key after its rollback");
    };
  }

  private List<Report> reportsOn(Prewrite prewrite) {
    return reported.getOrDefault(prewrite.getStartVersion(), List.of()).stream()
        .filter(each -> prewrite.getMutationsList().stream().map(Mutation::getKey).toList().containsAll(each.keys))
        .toList();
  }

  private void record(Request request, Response response) {
    if (response.hasBatchRollback() && !response.getBatchRollback().hasError()) {
      for (Key key : request.getBatchRollback().getKeysList()) {
        add(request.getBatchRollback().getStartVersion(), List.of(key), 0);
      }
    } else if (response.getCheckTxnStatus().getState() == TxnStatus.State.ROLLED_BACK) {
      add(request.getCheckTxnStatus().getStartVersion(), List.of(request.getCheckTxnStatus().getPrimary()),
          response.getCheckTxnStatus().getForgotten() ? versions.newestApplied() : 0);
    } else if (response.getCheckSecondaryLocks().getRolledBack()) {
      add(request.getCheckSecondaryLocks().getStartVersion(), request.getCheckSecondaryLocks().getKeysList(), 0);
    }
  }

  private void add(long start, List<Key> keys, long forgottenUpTo) {
    reported.computeIfAbsent(start, _ -> new ArrayList<>()).add(new Report(keys, forgottenUpTo));
  }
}
