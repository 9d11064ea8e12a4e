package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import nokv.api.OutcomeUnknownException;
import nokv.api.WriteBatch;
import nokv.runtime.commit.BatchWriter;
import nokv.runtime.commit.BatchWriter.Commit;
import nokv.spi.FailStop;
import nokv.spi.txn.Stages;

/*
 * How independent writes share a commit
 *
 * Writes with the same regions become one commit: they depend on the same leaders anyway. If it fails without an
 * effect, each runs alone and gets its own error.
 *
 * Writes that span regions (MSET, pipelines of SET) share a commit whatever their regions, so each region gets one
 * request instead of one per client. That commit is tentative: it gives up at a lock or at a region that does not
 * answer. Its writes are then grouped by their regions, and so are all others for a while.
 */
/** Implements {@link nokv.runtime.commit.BatchWriter}. Thread-safe; never blocks the caller. */
final class CombinedWrites {
  /** Size of a mutation beside its key and value. */
  private static final long MUTATION_BYTES = 16;
  /** Ten times as long as a tentative commit can stall its writes. */
  private static final long NARROW_NANOS = 5_000_000_000L;

  /** @param regions empty = it shares no commit */
  private record Write(WriteBatch batch, Operation operation, Set<Long> regions, CompletableFuture<Long> outcome) {}

  private final Operation.Parts parts;
  private final BiFunction<Operation, WriteBatch, CompletionStage<Long>> writer;
  private final long maxBytes;
  /** Until then only writes with the same regions share a commit. */
  private volatile long narrowUntilNanos;

  /** @param writer commits one batch, and reports every error in its stage */
  CombinedWrites(Operation.Parts parts, BiFunction<Operation, WriteBatch, CompletionStage<Long>> writer,
      long maxTransactionBytes) {
    this.parts = parts;
    this.writer = writer;
    maxBytes = Math.min(BatchWriter.SMALL_COMMIT_BYTES, maxTransactionBytes);
    narrowUntilNanos = nanos();
  }

  private long nanos() {
    return parts.environment().clock().nanos();
  }

  List<CompletionStage<Long>> write(List<Commit> commits) {
    var outcomes = new ArrayList<CompletionStage<Long>>(commits.size());
    var narrow = new ArrayList<Write>(commits.size());
    var spanning = new ArrayList<Write>();
    boolean widens = nanos() - narrowUntilNanos >= 0;
    for (Commit commit : commits) {
      var write = new Write(commit.writes(), parts.begin(commit.deadline()), regionsOf(commit.writes()),
          new CompletableFuture<>());
      outcomes.add(write.outcome);
      if (write.regions.isEmpty()) commit(List.of(write));
      else(widens && write.regions.size() > 1 ? spanning : narrow).add(write);
    }
    commitByRegions(narrow);
    commitWithinLimit(spanning);
    return outcomes;
  }

  private Set<Long> regionsOf(WriteBatch batch) {
    if (batch.byteSize() > maxBytes) return Set.of();
    var regions = HashSet.<Long>newHashSet(1);
    for (WriteBatch.Write write : batch.writes()) {
      long region = switch (write) {
        case WriteBatch.Put put -> parts.router().cachedRegionId(put.key());
        case WriteBatch.Delete delete -> parts.router().cachedRegionId(delete.key());
        case WriteBatch.DeleteRange _ -> 0;
      };
      if (region == 0) return Set.of();
      regions.add(region);
    }
    return regions;
  }

  private void commitByRegions(List<Write> writes) {
    var groups = new LinkedHashMap<Set<Long>, List<Write>>();
    for (Write write : writes) groups.computeIfAbsent(write.regions, _ -> new ArrayList<>()).add(write);
    groups.values().forEach(this::commitWithinLimit);
  }

  private void commitWithinLimit(List<Write> writes) {
    Steps.divide(writes, write -> write.batch.byteSize() + MUTATION_BYTES * write.batch.size(), maxBytes)
        .forEach(this::commit);
  }

  private void commit(List<Write> writes) {
    Write first = writes.getFirst();
    Operation earliest = first.operation;
    boolean sameRegions = true;
    for (Write write : writes) {
      if (write.operation.router.endsBefore(earliest.router)) earliest = write.operation;
      sameRegions &= write.regions.equals(first.regions);
    }
    boolean tentative = !sameRegions;
    writer.apply(tentative ? earliest.tentative() : earliest, writes.size() == 1 ? first.batch : merge(writes))
        .whenComplete(FailStop.failing(error -> failAll(writes, error), (version, failure) -> {
          if (failure == null) writes.forEach(write -> write.outcome.complete(version));
          else onFailure(writes, tentative, Stages.cause(failure));
        }));
  }

  private static void failAll(List<Write> writes, Throwable failure) {
    writes.forEach(write -> write.outcome.completeExceptionally(failure));
  }

  private static WriteBatch merge(List<Write> writes) {
    var merged = new WriteBatch();
    for (Write each : writes) {
      for (WriteBatch.Write write : each.batch.writes()) {
        switch (write) {
          case WriteBatch.Put put -> merged.put(put.family(), put.key(), put.value(), put.expiryMillis());
          case WriteBatch.Delete delete -> merged.delete(delete.family(), delete.key());
          case WriteBatch.DeleteRange delete -> merged.deleteRange(delete.family(), delete.range());
        }
      }
    }
    return merged;
  }

  private void onFailure(List<Write> writes, boolean tentative, Throwable failure) {
    if (writes.size() == 1 || failure instanceof OutcomeUnknownException) {
      failAll(writes, failure);
    } else if (tentative) {
      narrowUntilNanos = nanos() + NARROW_NANOS;
      commitByRegions(writes);
    } else {
      writes.forEach(write -> commit(List.of(write)));
    }
  }
}
