package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ConflictException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.runtime.commit.ConflictingKey;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.Stages;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * The commit of a transaction that has writes. Over several regions, one with additions may have to give way to the
 * lock of another addition. That is no conflict of the transaction, so the commit is repeated with a new start version.
 */
final class TransactionCommit {
  private final RaftStore store;
  private final List<Mutation> mutations;
  private final @Nullable ReadValidation reads;
  private final long readVersion;
  private final long givenVersion;
  private final boolean removal;
  private final long deadlineMillis;
  private final boolean adds;

  /**
   * @param givenVersion the commit version; 0 = taken from the oracle or the leaders
   * @param deadlineMillis see {@link nokv.spi.txn.CommitDeadline}; 0 = none
   */
  TransactionCommit(RaftStore store, Footprint footprint, long readVersion, long givenVersion, long deadlineMillis) {
    this.store = store;
    this.readVersion = readVersion;
    this.givenVersion = givenVersion;
    this.deadlineMillis = deadlineMillis;
    mutations = new ArrayList<>(footprint.writes().size());
    footprint.writes().forEach((key, write) -> mutations.add(mutation(key, write)));
    reads = ReadValidation.of(footprint.reads(), footprint.writes(), readVersion);
    removal = footprint.isRemoval();
    adds = Committer.hasAdditions(mutations);
  }

  private static Mutation mutation(FamilyKey key, WriteSet.Write write) {
    byte[] value = write.value();
    if (value == null || !write.isAddition()) return ProtoConversions.write(key, value, write.expiryMillis());
    return ProtoConversions.addition(key, value);
  }

  Call<Long> toCall(boolean blocking) {
    var call = new Call<Long>(store.operationParts, blocking, operation -> store.largeCommits.run(operation, mutations,
        admitted -> adds ? commitAdditions(admitted) : commit(admitted, readVersion))).writing(mutations);
    if (adds && reads == null) {
      call.mayJoinSeries(mutations,
          Prewrite.newBuilder().setReadVersion(readVersion).setRemoval(removal).setDeadlineMillis(deadlineMillis));
    }
    return call;
  }

  private CompletionStage<Long> commit(Operation operation, long start) {
    if (reads != null) reads.beginAttempt(start);
    return new Committer(operation, mutations, start, reads, givenVersion).readAt(readVersion).asRemoval(removal)
        .before(deadlineMillis).commit();
  }

  private CompletionStage<Long> commitAdditions(Operation operation) {
    return operation.timestamp().thenCompose(start -> commit(operation, start)).exceptionallyCompose(error -> {
      if (!(Stages.cause(error) instanceof ConflictException conflict) || !isOnlyAdded(ConflictingKey.of(conflict))) {
        return CompletableFuture.failedFuture(error);
      }
      return operation.hasTime()
          ? commitAdditions(operation)
          : CompletableFuture.failedFuture(
              new UnavailableException("nothing was written before the deadline: " + conflict.getMessage()));
    });
  }

  private boolean isOnlyAdded(@Nullable FamilyKey key) {
    // Without a key, another client has rolled back locks that had expired. Any real conflict shows again.
    if (key == null) return deadlineMillis == 0;
    if (reads != null && reads.contains(key)) return false;
    var wanted = ProtoConversions.key(key);
    return mutations.stream().anyMatch(each -> each.getOp() == Mutation.Op.ADD && each.getKey().equals(wanted));
  }
}
