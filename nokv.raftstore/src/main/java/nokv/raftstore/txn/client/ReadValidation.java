package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ConflictException;
import nokv.api.KeyRange;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.KeyResult;
import nokv.raftstore.proto.Refresh;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * The reads of a serializable transaction that must be unchanged at its commit. Keys that it also puts or deletes
 * are left out: the conflict check of the writes covers them.
 */
final class ReadValidation {
  /** What a range counts in a step: each takes a request of its own. */
  private static final long RANGE_BYTES = 512;

  private record Range(int family, KeyRange keys) {}

  private final long start;
  /** Of the commit, whose own locks are no conflict. */
  private long commitStart;
  private final ReadSet reads;
  private final List<Key> keys = new ArrayList<>();
  private final List<Range> ranges = new ArrayList<>();

  private ReadValidation(ReadSet reads, long start) {
    this.reads = reads;
    this.start = start;
    commitStart = start;
  }

  /**
   * Returns the validation of a transaction, or null if it needs none.
   *
   * @param reads null = the transaction is not serializable
   */
  static @Nullable ReadValidation of(@Nullable ReadSet reads, WriteSet writes, long start) {
    if (reads == null) return null;
    var validation = new ReadValidation(reads, start);
    for (FamilyKey key : reads.keys()) {
      WriteSet.Write own = writes.get(key.family(), key.key());
      if (own == null || own.isAddition()) validation.keys.add(ProtoConversions.key(key));
    }
    for (ReadSet.Passed passed : reads.ranges()) {
      if (passed.range() instanceof KeyRange range && !range.isEmpty())
        validation.ranges.add(new Range(passed.family(), range));
    }
    return validation.keys.isEmpty() && validation.ranges.isEmpty() ? null : validation;
  }

  /** Prepares for an attempt to commit with another start version. */
  void beginAttempt(long startVersion) {
    commitStart = startVersion;
  }

  boolean contains(FamilyKey key) {
    return keys.contains(ProtoConversions.key(key))
        || ranges.stream().anyMatch(range -> range.family == key.family() && range.keys.contains(key.key()));
  }

  /** Returns the number of keys and ranges. */
  int size() {
    return keys.size() + ranges.size();
  }

  /** Returns true if a region contains all reads. */
  boolean isWithin(Region region) {
    KeyRange bounds = RegionRange.of(region);
    return keys.stream().allMatch(key -> bounds.contains(key.getKey().toByteArray()))
        && ranges.stream().allMatch(range -> RegionRange.clip(range.keys, region).equals(range.keys));
  }

  /** Returns all reads, for a commit in one phase. */
  Refresh.Builder all() {
    Refresh.Builder all = refresh().addAllKeys(keys);
    for (Range range : ranges) all.addRanges(toProto(range.family, range.keys));
    return all;
  }

  private Refresh.Builder refresh() {
    return Refresh.newBuilder().setFrom(start).setStartVersion(commitStart);
  }

  private Refresh.Range.Builder toProto(int family, KeyRange range) {
    return Refresh.Range.newBuilder().setFamily(family).setStartKey(ProtoConversions.bytes(range.start()))
        .setEndKey(ProtoConversions.end(range.end())).setHeadsOnly(reads.hasHeadsOnly(family));
  }

  /**
   * Asks every region to confirm that the reads are unchanged at the commit version, and to refuse later commits below
   * it (the read refresh of CockroachDB: Taft et al., SIGMOD 2020).
   */
  CompletionStage<@Nullable Void> validate(Operation operation, long commitVersion) {
    CompletionStage<?> ofKeys = Steps.run(operation, Steps.divide(keys, Key::getSerializedSize),
        (each, step) -> each.router.sendEach(step, key -> key.getKey().toByteArray(),
            (region, group) -> Request.newBuilder().setRefresh(refresh().addAllKeys(group).setTo(commitVersion)))
            .thenAccept(answers -> answers.forEach(answer -> check(answer.response().getRefresh()))));
    CompletionStage<?> ofRanges = Steps.run(operation, Steps.divide(ranges, range -> RANGE_BYTES),
        (each, step) -> CompletableFuture.allOf(step.stream()
            .map(range -> validate(each, range.family, range.keys, commitVersion).toCompletableFuture())
            .toArray(CompletableFuture[]::new)));
    return CompletableFuture.allOf(ofKeys.toCompletableFuture(), ofRanges.toCompletableFuture());
  }

  private CompletionStage<@Nullable Void> validate(Operation operation, int family, KeyRange range, long to) {
    return operation.router.sendEach(List.of(range.start()), key -> key, (region, one) -> Request.newBuilder()
        .setRefresh(refresh().addRanges(toProto(family, RegionRange.clip(range, region))).setTo(to)))
        .thenCompose(answers -> {
          check(answers.getFirst().response().getRefresh());
          byte[] end = RegionRange.clip(range, answers.getFirst().region()).end();
          return end == null || ClusterReader.isAtOrAbove(end, range.end())
              ? CompletableFuture.<@Nullable Void>completedFuture(null)
              : validate(operation, family, new KeyRange(end, range.end()), to);
        });
  }

  private void check(KeyResult result) {
    if (!result.hasError()) return;
    KeyError error = result.getError();
    if (error.hasSnapshotTooOld() || error.hasConflict()) throw ProtoConversions.toException(error);
    if (error.hasLocked()) throw ProtoConversions.toConflict(error.getLocked());
    throw new ConflictException(
        "data that the transaction has read was modified after its start at " + start + "; run it again");
  }
}
