package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SafeIndexRequest;
import nokv.raftstore.proto.SafeIndexResult;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.Replica;
import nokv.raftstore.store.region.RegionErrors;

/** The primary's part of {@link SafeIndex}: answers the requests of followers. Thread-safe; never blocks the caller. */
record SafeIndexService(RegionAccess regions, MaxReadTimestamp timestamps, MemoryLockTable memoryLocks,
    LockFreeRegions lockFree) {
  /** The lookups of locks that an answer probably saves its follower. */
  private static final int LOOKUPS_PER_ANSWER = 64;

  CompletionStage<SafeIndexResult> answer(SafeIndexRequest request) {
    int count = request.getTimestamps();
    if (count < 0 || count > SafeIndex.MAX_TIMESTAMPS) {
      throw RegionErrors.invalid(count + " timestamps requested, expected at most " + SafeIndex.MAX_TIMESTAMPS);
    }
    if (count == 0) return answerAfterCommits(request);
    var issued = new ArrayList<CompletionStage<Long>>(count);
    for (int i = 0; i < count; i++) issued.add(timestamps.next());
    return all(issued).thenCompose(fresh -> {
      long version = Collections.max(fresh);
      timestamps.raise(version);
      return addPositions(request, SafeIndexResult.newBuilder().addAllTimestamps(fresh)
          .addAllPendingPrefixes(memoryLocks.blockingPrefixes(version)));
    });
  }

  private CompletionStage<SafeIndexResult> answerAfterCommits(SafeIndexRequest request) {
    timestamps.raise(request.getVersion());
    var pending = memoryLocks.findBlocking(FamilyRange.ALL, request.getVersion());
    return pending == null
        ? addPositions(request, SafeIndexResult.newBuilder())
        : pending.released().thenCompose(_ -> answerAfterCommits(request));
  }

  /** Follows the look at the memory locks: a commit that has left them is applied, unless the leadership was lost. */
  private CompletionStage<SafeIndexResult> addPositions(SafeIndexRequest request, SafeIndexResult.Builder result) {
    var confirmations = new ArrayList<CompletionStage<RegionAccess.Leadership>>(request.getReplicasCount());
    for (var asked : request.getReplicasList()) {
      confirmations.add(regions.confirmByLease(
          Context.newBuilder().setRegionId(asked.getRegionId()).setEpoch(asked.getEpoch()).build()));
    }
    return all(confirmations).thenApply(led -> {
      result.setLockFree(true);
      for (int i = 0; i < led.size(); i++) {
        Region region = led.get(i).region();
        if (!lockFree.hasNoLocks(region.getId(), LOOKUPS_PER_ANSWER)) result.setLockFree(false);
        Replica replica = regions.replicas().find(region.getId());
        if (replica == null || !regions.stillLeads(region, led.get(i).term())) {
          throw RegionErrors.busy("the leader or the bounds of region " + region.getId() + " have changed");
        }
        SafeIndexResult.Position applied = replica.applied();
        result.addPositions(applied);
        if (request.getReplicas(i).getApplied() < applied.getIndex()) replica.stopSparing(request.getStoreId());
      }
      return result.build();
    });
  }

  private static <T> CompletionStage<List<T>> all(List<CompletionStage<T>> stages) {
    CompletionStage<List<T>> all = CompletableFuture.completedFuture(new ArrayList<>(stages.size()));
    for (CompletionStage<T> stage : stages) {
      all = all.thenCombine(stage, (results, next) -> {
        results.add(next);
        return results;
      });
    }
    return all;
  }
}
