package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SeriesResult;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.runtime.version.PreviousRelease;
import org.jspecify.annotations.Nullable;

/** A request with one prewrite or a series of them, from its arrival at a store to its response. */
final class PrewriteCommand {
  /** Limits of a group. Its commands wait for each other's evaluation, and share one entry of the log. */
  private static final int MAX_GROUP_PREWRITES = 1024;
  private static final int MAX_GROUP_BYTES = 256 << 10;

  /** @param keys the key of each mutation */
  record Part(Prewrite prewrite, List<RegionOrderedKey> keys) {}

  final Context context;
  final List<Part> parts = new ArrayList<>(1);
  final List<RegionOrderedKey> written = new ArrayList<>();
  /** The written keys, and those that are validated. */
  final List<RegionOrderedKey> latched = new ArrayList<>();
  final List<FamilyRange> deleted = new ArrayList<>(0);
  final Latches.LatchRequest<PrewriteCommand> latches;
  final CompletableFuture<Response> response = new CompletableFuture<>();
  private final boolean isSeries;
  private final int bytes;
  /** Of the last evaluation. */
  List<PrewriteResult> results = List.of();
  /** Fails this command, but not its group. */
  @Nullable
  RegionException refusal;

  /** @param onLatched runs when the command has its latches, unless it has joined a group */
  PrewriteCommand(Request request, Consumer<PrewriteCommand> onLatched) {
    context = request.getContext();
    isSeries = request.hasSeries();
    bytes = request.getSerializedSize();
    for (Prewrite prewrite : prewritesOf(request)) add(withoutGuard(prewrite));
    if (parts.isEmpty() || parts.size() > 1 && !mayShare()) {
      throw RegionErrors.invalid("a series needs one prewrite, or several that can share a group");
    }
    latches = new Latches.LatchRequest<>(latched, deleted, mayShare() ? this : null, _ -> onLatched.accept(this));
  }

  static boolean isOne(Request request) {
    return request.hasPrewrite() || request.hasSeries();
  }

  static List<Prewrite> prewritesOf(Request request) {
    return request.hasSeries() ? request.getSeries().getPrewritesList() : List.of(request.getPrewrite());
  }

  /** Removes the mutation of {@link PreviousRelease#GUARDS_READS}. */
  private static Prewrite withoutGuard(Prewrite prewrite) {
    if (!prewrite.hasReads()) return prewrite;
    if (!prewrite.getOnePhase()) throw RegionErrors.invalid("a prewrite with reads must have one phase");
    int last = prewrite.getMutationsCount() - 1;
    boolean guarded = last > 0 && prewrite.getMutations(last).getOp() == Mutation.Op.DELETE_RANGE;
    return guarded ? prewrite.toBuilder().removeMutations(last).build() : prewrite;
  }

  private void add(Prewrite prewrite) {
    var keys = new ArrayList<RegionOrderedKey>(prewrite.getMutationsCount());
    for (Mutation mutation : prewrite.getMutationsList()) {
      var key = RegionOrderedKey.of(mutation.getKey());
      keys.add(key);
      if (mutation.getOp() != Mutation.Op.DELETE_RANGE) continue;
      deleted.add(new FamilyRange(key.family(), key.key(), RegionRange.end(mutation.getValue())));
    }
    parts.add(new Part(prewrite, keys));
    written.addAll(keys);
    latched.addAll(keys);
    for (Key read : prewrite.getReads().getKeysList()) latched.add(RegionOrderedKey.of(read));
  }

  /** An ordinary transaction would only conflict with the command before it. */
  boolean mayShare() {
    if (!deleted.isEmpty() || isLarge() || validatesRanges()) return false;
    for (Part part : parts) {
      if (!part.prewrite.getOnePhase() || !part.prewrite.getBlind() && part.prewrite.getReadVersion() == 0)
        return false;
    }
    return true;
  }

  boolean isLarge() {
    return bytes > Network.LARGE_BYTES;
  }

  boolean validatesRanges() {
    for (Part part : parts) if (part.prewrite.getReads().getRangesCount() > 0) return true;
    return false;
  }

  boolean leaderChoosesVersion() {
    return parts.getFirst().prewrite.getOnePhase() || parts.getFirst().prewrite.getAsyncCommit();
  }

  /** Returns the test for the commands that join the group of this one, which counts them. */
  Predicate<PrewriteCommand> followers() {
    int[] prewritesAndBytes = {parts.size(), bytes};
    return next -> {
      boolean sameLeader = next.context.getRegionId() == context.getRegionId()
          && next.context.getEpoch().equals(context.getEpoch()) && next.context.getPeer().equals(context.getPeer());
      return sameLeader && (prewritesAndBytes[0] += next.parts.size()) <= MAX_GROUP_PREWRITES
          && (prewritesAndBytes[1] += next.bytes) <= MAX_GROUP_BYTES;
    };
  }

  /** @param failure of the whole group; null = its writes are applied */
  void respond(@Nullable Throwable failure) {
    if (failure != null || refusal != null) {
      response.completeExceptionally(failure != null ? failure : refusal);
    } else if (isSeries) {
      response.complete(Response.newBuilder().setSeries(SeriesResult.newBuilder().addAllResults(results)).build());
    } else {
      response.complete(Response.newBuilder().setPrewrite(results.getFirst()).build());
    }
  }
}
