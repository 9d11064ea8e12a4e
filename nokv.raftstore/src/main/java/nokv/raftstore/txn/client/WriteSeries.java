package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.ReadIndex;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Series;
import nokv.raftstore.proto.TxnStatus;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How the waiting commits of a key travel together
 *
 * Each commit gets a start version of its own, which identifies it, and all go to their region in one request. The
 * leader stops at the first one that it cannot commit, so the committed ones are a prefix, also after any number of
 * copies of the request. The client then rolls that one back. Its rollback record stops every delayed copy there, so
 * it and all later commits can be sent again with new start versions.
 */
/** Sends small one-phase commits of one region in one request. Thread-safe; never blocks the caller. */
record WriteSeries(ActiveReadTimestamps pins) {
  static final int MAX_COMMITS = 512;
  /** As a {@link Call} counts them. The request is smaller, and travels with the others. */
  static final long MAX_BYTES = 240 << 10;

  /**
   * @param versions of the first commits
   * @param unknown the failure of all others; null = they have no effect
   */
  record Outcome(List<Long> versions, @Nullable OutcomeUnknownException unknown) {}

  /** Never fails. */
  CompletionStage<Outcome> send(Operation operation, List<Prewrite.Builder> commits) {
    ActiveReadTimestamps.Pin pin = pins.acquire();
    return CompletableFuture.completedFuture(commits.size()).thenCompose(operation::timestamps).thenApply(starts -> {
      var series = Series.newBuilder();
      for (int i = 0; i < starts.length; i++) series.addPrewrites(commits.get(i).setStartVersion(starts[i]).build());
      return series.build();
    }).handle((series, failure) -> failure == null ? send(operation, series) : nothing()).thenCompose(stage -> stage)
        .whenComplete((_, _) -> pin.release());
  }

  private static CompletionStage<Outcome> nothing() {
    return CompletableFuture.completedFuture(new Outcome(List.of(), null));
  }

  private static CompletionStage<Outcome> send(Operation operation, Series series) {
    byte[] first = series.getPrewrites(0).getPrimary().getKey().toByteArray();
    // After a split, any harmless request ends the attempts.
    return operation.beforeEnding().router.sendEach(List.of(first), key -> key,
        (region, _) -> isWithin(region, series)
            ? Request.newBuilder().setSeries(series)
            : Request.newBuilder().setReadIndex(ReadIndex.getDefaultInstance()))
        .handle((answers, failure) -> {
          if (failure != null && !(Stages.cause(failure) instanceof OutcomeUnknownException)) return nothing();
          var versions = new ArrayList<Long>();
          if (failure == null) {
            answers.getFirst().response().getSeries().getResultsList().stream().map(PrewriteResult::getCommitVersion)
                .takeWhile(version -> version != 0).forEach(versions::add);
          }
          return settle(operation, series, versions);
        }).thenCompose(stage -> stage);
  }

  private static boolean isWithin(Region region, Series series) {
    KeyRange bounds = RegionRange.of(region);
    for (Prewrite prewrite : series.getPrewritesList()) {
      for (Mutation each : prewrite.getMutationsList()) {
        if (!bounds.contains(each.getKey().getKey().toByteArray())) return false;
      }
    }
    return true;
  }

  /** Finds the end of the committed prefix, and makes it final. */
  private static CompletionStage<Outcome> settle(Operation operation, Series series, List<Long> versions) {
    if (versions.size() == series.getPrewritesCount()) {
      return CompletableFuture.completedFuture(new Outcome(versions, null));
    }
    Prewrite next = series.getPrewrites(versions.size());
    return operation.locks().forceResolve(next.getPrimary(), next.getStartVersion()).handle((status, failure) -> {
      if (failure != null || status.getForgotten()) {
        String reason = failure == null ? "it is no longer recorded" : Stages.cause(failure).getMessage();
        var unknown = new OutcomeUnknownException("the write may be committed: " + reason);
        return CompletableFuture.completedFuture(new Outcome(versions, unknown));
      }
      if (status.getState() != TxnStatus.State.COMMITTED) {
        return CompletableFuture.completedFuture(new Outcome(versions, null));
      }
      versions.add(status.getCommitVersion());
      return settle(operation, series, versions);
    }).thenCompose(stage -> stage);
  }
}
