package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.WriteBatch;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.CheckTxnStatus;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.TxnStatus;
import nokv.spi.txn.Stages;

/**
 * Deletes ranges of keys with a one-phase commit in each region. The part of each region is deleted once, also if
 * requests are repeated while regions split or merge. Thread-safe; for one batch.
 *
 * @param hasDeleted true once a part of the batch has taken effect
 */
record RangeDeleter(RaftStore store, AtomicBoolean hasDeleted) {
  private static final int PARALLEL_REGIONS = 32;
  /** Returned instead of a version if a commit had no effect, and must be repeated with a newer start version. */
  private static final long AGAIN = -1;

  RangeDeleter(RaftStore store) {
    this(store, new AtomicBoolean());
  }

  /**
   * Writes a batch with range deletes: as one commit if it lies in one region and needs no steps. A range cannot be
   * locked, so any other batch deletes its ranges first, one after the other, and then commits its keys. If it fails
   * after a part has taken effect, it fails with {@link OutcomeUnknownException}, whatever the cause.
   *
   * @param keys the writes of single keys that no later range delete of the batch covers, in key order
   */
  CompletionStage<Long> write(Operation operation, List<WriteBatch.DeleteRange> deletes, List<Mutation> keys) {
    return attempt(operation, deletes, keys).exceptionallyCompose(error -> {
      Throwable cause = Stages.cause(error);
      return CompletableFuture.failedFuture(!hasDeleted.get() || cause instanceof OutcomeUnknownException
          ? cause
          : new OutcomeUnknownException("the batch has deleted some or all of its ranges, and the rest of it has "
              + "failed; repeat the batch. Of that rest: " + cause.getMessage(), cause));
    });
  }

  private CompletionStage<Long> attempt(Operation operation, List<WriteBatch.DeleteRange> deletes,
      List<Mutation> keys) {
    if (deletes.size() == 1 && keys.isEmpty()) return deleteRanges(operation, deletes, 0);
    // The ranges come first: all get one version, and the engine lets the later entry win.
    var all = new ArrayList<Mutation>(deletes.size() + keys.size());
    for (var delete : deletes) all.add(mutation(delete.family().id(), delete.range()));
    all.addAll(keys);
    if (Committer.needsSteps(all, 0)) return writeInParts(operation, deletes, keys);
    return operation.router.region(deletes.getFirst().range().start()).thenCompose(region -> isWithin(region, all)
        ? store.largeCommits.run(operation, all, admitted -> commit(admitted, all))
            .thenCompose(version -> version == AGAIN
                ? attempt(operation, deletes, keys)
                : CompletableFuture.completedFuture(version))
        : writeInParts(operation, deletes, keys));
  }

  private CompletionStage<Long> writeInParts(Operation operation, List<WriteBatch.DeleteRange> deletes,
      List<Mutation> keys) {
    return deleteRanges(operation, deletes, 0).thenCompose(
        version -> keys.isEmpty()
            ? CompletableFuture.completedFuture(version)
            : store.blindWrites.write(operation, keys));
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
    return commit(operation, List.of(mutation(family, range))).thenCompose(version -> {
      if (version == AGAIN) return deleteRegions(operation, family, range);
      hasDeleted.set(true);
      return CompletableFuture.completedFuture(version);
    });
  }

  static Mutation mutation(int family, KeyRange range) {
    return Mutation.newBuilder().setOp(Mutation.Op.DELETE_RANGE).setKey(ProtoConversions.key(family, range.start()))
        .setValue(ProtoConversions.end(range.end())).build();
  }

  private static boolean isWithin(Region region, List<Mutation> mutations) {
    KeyRange bounds = RegionRange.of(region);
    for (Mutation mutation : mutations) {
      byte[] key = mutation.getKey().getKey().toByteArray();
      if (!bounds.contains(key)) return false;
      if (mutation.getOp() != Mutation.Op.DELETE_RANGE) continue;
      var range = new KeyRange(key, RegionRange.end(mutation.getValue()));
      if (!RegionRange.clip(range, region).equals(range)) return false;
    }
    return true;
  }

  private CompletionStage<Long> commit(Operation operation, List<Mutation> mutations) {
    return store.atVersion(operation, start -> commit(operation, mutations, start));
  }

  /**
   * Commits mutations that were within one region, of which the first deletes a range. Every attempt sends the same
   * ones, even after a split or merge: a store recognizes a repeated request by its first key and start version, and
   * would answer it with the outcome of the earlier one. Completes with the version, or with {@link #AGAIN}.
   */
  private CompletionStage<Long> commit(Operation operation, List<Mutation> mutations, long start) {
    Key first = mutations.getFirst().getKey();
    byte[] firstKey = first.getKey().toByteArray();
    var write = Request.newBuilder().setPrewrite(Prewrite.newBuilder().addAllMutations(mutations).setPrimary(first)
        .setStartVersion(start).setOnePhase(true).setBlind(true));
    // Reports whether a copy of the request has taken effect, and prevents a delayed one from doing so.
    var cancel = Request.newBuilder().setCheckTxnStatus(
        CheckTxnStatus.newBuilder().setPrimary(first).setStartVersion(start).setRollbackIfMissing(true));
    return operation.router.sendEach(List.of(firstKey), key -> key,
        (region, one) -> isWithin(region, mutations) ? write : cancel).thenCompose(answers -> {
          Response response = answers.getFirst().response();
          if (response.hasCheckTxnStatus()) return CompletableFuture.completedFuture(afterCancel(response));
          var result = response.getPrewrite();
          if (result.getErrorsCount() == 0) return CompletableFuture.completedFuture(result.getCommitVersion());
          KeyError error = result.getErrors(0);
          // A delayed copy is too old as well.
          if (error.hasSnapshotTooOld()) return CompletableFuture.completedFuture(AGAIN);
          if (!error.hasLocked() && !error.hasConflict()) throw ProtoConversions.toException(error);
          // Cancelled before the wait for a lock, so that nothing can be written after that wait has failed.
          return operation.router.send(firstKey, cancel).exceptionally(failure -> {
            throw new OutcomeUnknownException("a range delete was refused, and its rollback was not confirmed: "
                + Stages.cause(failure).getMessage());
          }).thenApply(RangeDeleter::afterCancel).thenCompose(version -> version == AGAIN && error.hasLocked()
              ? operation.awaitLock(error, 0).thenApply(_ -> AGAIN)
              : CompletableFuture.completedFuture(version));
        });
  }

  /** Returns the version of a cancelled commit that had already taken effect, otherwise {@link #AGAIN}. */
  private static long afterCancel(Response cancelled) {
    TxnStatus status = cancelled.getCheckTxnStatus();
    if (status.hasError()) throw ProtoConversions.toException(status.getError());
    if (status.getForgotten()) {
      throw new OutcomeUnknownException("a range may be deleted only in part, because the request took too long; "
          + "delete it again");
    }
    return status.getState() == TxnStatus.State.COMMITTED ? status.getCommitVersion() : AGAIN;
  }
}
