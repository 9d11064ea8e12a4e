package nokv.raftstore.txn.client;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import nokv.api.Codec;
import nokv.api.ConflictException;
import nokv.api.OutcomeUnknownException;
import nokv.api.SnapshotTooOldException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Value;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.LastWrites;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The writes outside of transactions, which overwrite newer versions: in one phase if their keys belong to one region,
 * otherwise as a transaction that is repeated on a conflict. Thread-safe; never blocks the caller.
 */
record BlindWrites(RaftStore store) {
  private static final int MAX_ATTEMPTS = 32;

  /** @param mutations the writes of single keys that no later range delete covers, in key order */
  private record Checked(List<WriteBatch.DeleteRange> ranges, List<Mutation> mutations) {}

  private Checked check(WriteBatch batch) {
    Limits.checkBatch(batch, store.maxTransactionBytes);
    var sorted = new TreeMap<FamilyKey, Mutation>();
    var ranges = new ArrayList<WriteBatch.DeleteRange>(0);
    for (WriteBatch.Write write : batch.size() > 1 ? LastWrites.of(batch.writes()) : batch.writes()) {
      switch (write) {
        case WriteBatch.Put put -> {
          Limits.checkPut(put.family().id(), put.key(), put.value(), put.expiryMillis());
          var key = new FamilyKey(put.family().id(), put.key());
          sorted.put(key, ProtoConversions.write(key, put.value(), put.expiryMillis()));
        }
        case WriteBatch.Delete delete -> {
          Limits.checkKey(delete.key());
          var key = new FamilyKey(delete.family().id(), delete.key());
          sorted.put(key, ProtoConversions.write(key, null, 0));
        }
        case WriteBatch.DeleteRange delete -> {
          Limits.checkRange(delete.range());
          if (!delete.range().isEmpty()) ranges.add(delete);
        }
      }
    }
    return new Checked(ranges, List.copyOf(sorted.values()));
  }

  /** Checks a batch, and returns the call that writes it. */
  Call<Long> toCall(WriteBatch batch, boolean blocking) {
    Checked checked = check(batch);
    var all = new ArrayList<>(checked.mutations);
    for (var delete : checked.ranges) all.add(RangeDeleter.mutation(delete.family().id(), delete.range()));
    var call = new Call<Long>(store.operationParts, blocking, operation -> write(operation, checked)).writing(all);
    call.mayJoinSeries(all, Prewrite.newBuilder().setBlind(true));
    return call;
  }

  /** Writes a batch at once. One with range deletes is atomic only within a region, see {@link RangeDeleter#write}. */
  CompletionStage<Long> write(Operation operation, WriteBatch batch) {
    return write(operation, check(batch));
  }

  private CompletionStage<Long> write(Operation operation, Checked batch) {
    if (!batch.ranges.isEmpty()) return new RangeDeleter(store).write(operation, batch.ranges, batch.mutations);
    return batch.mutations.isEmpty() ? operation.timestamp() : write(operation, batch.mutations);
  }

  CompletionStage<Long> write(Operation operation, List<Mutation> mutations) {
    return commit(operation, mutations, (committer, _) -> committer.commit());
  }

  /** Returns the blocking call that adds to a counter, and has its new value. */
  Call<Long> increment(FamilyKey key, long delta) {
    List<Mutation> addition = List.of(ProtoConversions.addition(key, Codec.LONG.encode(delta)));
    return new Call<Long>(store.operationParts, true, operation -> commit(operation, addition,
        (committer, admitted) -> committer.commit().thenCompose(version -> committer.sum().isEmpty()
            ? readSum(admitted, key, version)
            : CompletableFuture.completedFuture(Codec.LONG.decode(committer.sum().toByteArray())))))
        .writing(addition);
  }

  /** Reads the result of an addition whose answer was lost. */
  private CompletionStage<Long> readSum(Operation operation, FamilyKey key, long version) {
    return store.clusterReader.get(key.family(), key.key(), version, operation).handle((entry, failure) -> {
      if (failure == null) return Codec.LONG.decode(Objects.requireNonNull(entry).value());
      throw new OutcomeUnknownException("the counter was changed, but its new value cannot be read: "
          + Stages.cause(failure).getMessage());
    });
  }

  /** Returns the blocking call that writes a key if it has a value, and has the value that it has found. */
  Call<byte @Nullable []> compareAndExchange(Mutation write, byte @Nullable [] expected) {
    var value = Value.newBuilder();
    if (expected != null) value.setBytes(ByteString.copyFrom(expected));
    return new Call<byte @Nullable []>(store.operationParts, true,
        operation -> commit(operation, List.of(write), (committer, _) -> committer.expecting(value.build()).commit())
            .<byte @Nullable []>handle((_, failure) -> {
              if (failure == null) return bytesOf(value.build());
              if (Stages.cause(failure) instanceof Committer.MismatchException other) return bytesOf(other.found);
              throw new CompletionException(Stages.cause(failure));
            }))
        .writing(List.of(write));
  }

  private static byte @Nullable [] bytesOf(Value value) {
    return value.hasBytes() ? value.getBytes().toByteArray() : null;
  }

  /** One attempt, which runs while its start version is pinned. */
  private interface Attempt extends BiFunction<Committer, Operation, CompletionStage<Long>> {}

  private CompletionStage<Long> commit(Operation operation, List<Mutation> mutations, Attempt attempt) {
    return store.largeCommits.run(operation, mutations, admitted -> commit(admitted, mutations, attempt, MAX_ATTEMPTS));
  }

  /** Over several regions, a write can conflict. Repeating it is safe, because no reader has seen it. */
  private CompletionStage<Long> commit(Operation operation, List<Mutation> mutations, Attempt attempt, int attempts) {
    return store.atVersion(operation, start -> attempt.apply(Committer.blind(operation, mutations, start), operation))
        .exceptionallyCompose(error -> {
          Throwable cause = Stages.cause(error);
          boolean retry = cause instanceof ConflictException || cause instanceof SnapshotTooOldException;
          if (!retry || attempts == 1) return CompletableFuture.failedFuture(cause);
          if (operation.hasTime()) return commit(operation, mutations, attempt, attempts - 1);
          return CompletableFuture.failedFuture(
              new UnavailableException("nothing was written before the deadline: " + cause.getMessage()));
        });
  }
}
