package nokv.raftstore.txn.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.WriteBatch;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.CheckTxnStatus;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.TxnStatus;
import org.jspecify.annotations.Nullable;

/**
 * Deletes ranges of keys with a one-phase commit in each region. The part of each region is deleted once, also if
 * requests are repeated while regions split or merge. Thread-safe.
 */
record RangeDeleter(RaftStore store) {
  private static final int PARALLEL_REGIONS = 32;

  /** Deletes ranges one after the other. Completes with the version of the last one. */
  CompletionStage<Long> delete(Operation operation, List<WriteBatch.DeleteRange> deletes) {
    return deleteRanges(operation, deletes, 0);
  }

  private CompletionStage<Long> deleteRanges(Operation operation, List<WriteBatch.DeleteRange> deletes, int from) {
    var delete = deletes.get(from);
    return deleteRegions(operation, delete.family().id(), delete.range())
        .thenCompose(version -> from + 1 == deletes.size()
            ? CompletableFuture.completedFuture(version)
            : deleteRanges(operation, deletes, from + 1));
  }

  /**
   * Deletes a range in several regions at a time. Each further group of regions has a time limit of its own, because
   * there may be thousands. Completes with the greatest version.
   */
  private CompletionStage<Long> deleteRegions(Operation operation, int family, KeyRange range) {
    return store.clusterReader.divide(range, PARALLEL_REGIONS).thenCompose(parts -> {
      CompletionStage<Long> all = CompletableFuture.completedFuture(0L);
      for (KeyRange part : parts) all = all.thenCombine(deleteRange(operation, family, part), Math::max);
      byte[] end = parts.getLast().end();
      return end == null || ClusterReader.isAtOrAbove(end, range.end())
          ? all
          : all.thenCompose(version -> deleteRegions(operation.parts.begin(), family, new KeyRange(end, range.end()))
              .thenApply(later -> Math.max(version, later)));
    });
  }

  private CompletionStage<Long> deleteRange(Operation operation, int family, KeyRange range) {
    return store.atVersion(operation, start -> deleteRange(operation, family, range, start));
  }

  /**
   * Deletes a range that was within one region. Every attempt sends the same range, even after a split or merge: a
   * store recognizes a repeated request by its first key and start version, and would answer it with the outcome of the
   * earlier range.
   */
  private CompletionStage<Long> deleteRange(Operation operation, int family, KeyRange range, long start) {
    Key first = ProtoConversions.key(family, range.start());
    var mutation = Mutation.newBuilder().setOp(Mutation.Op.DELETE_RANGE).setKey(first)
        .setValue(ProtoConversions.end(range.end()));
    var delete = Request.newBuilder().setPrewrite(Prewrite.newBuilder().addMutations(mutation).setPrimary(first)
        .setStartVersion(start).setOnePhase(true).setBlind(true));
    // Reports whether a copy of the request has taken effect, and prevents a delayed one from doing so.
    var cancel = Request.newBuilder().setCheckTxnStatus(
        CheckTxnStatus.newBuilder().setPrimary(first).setStartVersion(start).setRollbackIfMissing(true));
    return operation.router.sendEach(List.of(range.start()), key -> key,
        (region, one) -> RegionRange.clip(range, region).equals(range) ? delete : cancel).thenCompose(answers -> {
          Response response = answers.getFirst().response();
          if (response.hasCheckTxnStatus()) return deleteAgain(operation, family, range, response);
          var result = response.getPrewrite();
          if (result.getErrorsCount() == 0) return CompletableFuture.completedFuture(result.getCommitVersion());
          KeyError error = result.getErrors(0);
          // A delayed copy is too old as well.
          if (error.hasSnapshotTooOld()) return deleteRegions(operation, family, range);
          if (!error.hasLocked() && !error.hasConflict()) throw ProtoConversions.toException(error);
          CompletionStage<@Nullable Void> ready = error.hasLocked()
              ? operation.awaitLock(error, 0)
              : CompletableFuture.completedFuture(null);
          return ready.thenCompose(ignored -> operation.router.send(range.start(), cancel))
              .thenCompose(cancelled -> deleteAgain(operation, family, range, cancelled));
        });
  }

  /** Repeats a cancelled range delete with a newer start version, unless it had already taken effect. */
  private CompletionStage<Long> deleteAgain(Operation operation, int family, KeyRange range, Response cancelled) {
    TxnStatus status = cancelled.getCheckTxnStatus();
    if (status.hasError()) throw ProtoConversions.toException(status.getError());
    if (status.getForgotten()) {
      throw new OutcomeUnknownException("a range may be deleted only in part, because the request took too long; "
          + "delete it again");
    }
    return status.getState() == TxnStatus.State.COMMITTED
        ? CompletableFuture.completedFuture(status.getCommitVersion())
        : deleteRegions(operation, family, range);
  }
}
