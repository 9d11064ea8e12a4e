package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.txn.server.FamilyRange;
import nokv.raftstore.txn.server.Latches;
import nokv.spi.Timer;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * A read or a commit in a {@link CallQueue}. Its time limit begins when it is created.
 *
 * @param <T> its result
 */
final class Call<T extends @Nullable Object> {
  /** Memory of a waiting call, and of each of its keys, besides the keys and values. */
  private static final long CALL_BYTES = 512;
  private static final long KEY_BYTES = 128;
  /** Far above the real memory of a range delete, because every write is compared with each waiting range. */
  private static final long RANGE_BYTES = 16 << 10;
  /** A call takes one more place in its window for each so many bytes, up to {@link #MAX_PLACES}. */
  private static final long PLACE_BYTES = 8 << 10;
  private static final int MAX_PLACES = 32;
  /** The number of windows for calls that span regions. There are too many sets of regions to give each its own. */
  private static final int SHARED_WINDOWS = 1024;

  /** Each kind has windows of its own, so that the backlog of one does not delay the others. */
  enum Kind {
    ASYNCHRONOUS, BLOCKING, LARGE
  }

  /**
   * Names a window.
   *
   * @param regions the ID of the only region; negative = a hash of several; 0 = they are not known yet
   */
  record Window(long regions, Kind kind) {}

  final Operation operation;
  final boolean blocking;
  /** True if its caller must have the failure at the deadline, even if earlier calls take longer. */
  final boolean isWatched;
  final long beganNanos;
  final long limitNanos;
  final Function<Operation, CompletionStage<T>> work;
  final CompletableFuture<T> outcome = new CompletableFuture<>();
  final List<RegionOrderedKey> keys = new ArrayList<>(1);
  final List<FamilyRange> ranges = new ArrayList<>(0);
  /** True if later calls with one of its keys wait for it. */
  boolean latchesKeys;
  long bytes = CALL_BYTES;
  int places = 1;
  private long regions;
  private long lastRegion;
  private boolean isLarge;
  /** What a {@link WriteSeries} sends in place of {@link #work}, without a start version; null = it joins none. */
  Prewrite.@Nullable Builder inSeries;

  /** Runs before the outcome is complete, with the failure or null. */
  Consumer<@Nullable Throwable> onEnd = _ -> {};

  // Guarded by the queue.
  CallQueue.@Nullable Lane lane;
  Latches.@Nullable LatchRequest<Call<?>> latches;
  Timer.@Nullable Cancellable watch;
  /** True once it was sent or refused. */
  boolean isDecided;

  /** @param work sends the call, and reports every error in its stage or by an exception */
  Call(Operation.Parts parts, boolean blocking, Function<Operation, CompletionStage<T>> work) {
    this.blocking = blocking;
    this.work = work;
    operation = parts.begin();
    isWatched = blocking || RequestDeadline.current() != null;
    beganNanos = parts.environment().clock().nanos();
    limitNanos = operation.router.remainingNanos();
  }

  /** Describes a read, which waits for no other call with its keys. */
  Call<T> reading(List<byte[]> read, int entries) {
    for (byte[] key : read) addRegionOf(key);
    places = Math.clamp(entries, 1, MAX_PLACES);
    return this;
  }

  /**
   * Describes a commit. A blocking one needs no latches for its order, because its thread sends no other meanwhile. Over
   * several regions it takes them all the same: only one commit can have the lock of a key, and the others would poll.
   */
  Call<T> writing(List<Mutation> mutations) {
    for (Mutation mutation : mutations) {
      var key = RegionOrderedKey.of(mutation.getKey());
      addRegionOf(key.key());
      bytes += mutation.getValue().size();
      if (mutation.getOp() != Mutation.Op.DELETE_RANGE) {
        keys.add(key);
      } else {
        ranges.add(new FamilyRange(key.family(), key.key(), RegionRange.end(mutation.getValue())));
        addRegionOf(ranges.getLast().end() instanceof byte[] end ? end : key.key());
      }
    }
    isLarge = bytes > Network.LARGE_BYTES;
    bytes += RANGE_BYTES * ranges.size();
    places = (int) Math.min(MAX_PLACES, 1 + bytes / PLACE_BYTES);
    latchesKeys = !blocking || !isInOneRegion();
    return this;
  }

  /**
   * Lets a small asynchronous commit in one region travel with those that it waits for.
   *
   * @param form the fields of its prewrite that are particular to it
   */
  void mayJoinSeries(List<Mutation> mutations, Prewrite.Builder form) {
    if (blocking || !isInOneRegion() || !ranges.isEmpty() || bytes > WriteSeries.MAX_BYTES / 2) return;
    inSeries = form.setOnePhase(true).addAllMutations(mutations).setPrimary(mutations.getFirst().getKey());
  }

  private void addRegionOf(byte[] key) {
    long region = operation.router.cachedRegionId(key);
    // The mutations of a commit are sorted, so the keys of one region mostly follow each other.
    if (bytes == CALL_BYTES) regions = region;
    else if (region != lastRegion) regions = -1L - Math.floorMod(31 * regions + region, SHARED_WINDOWS);
    lastRegion = region;
    bytes += KEY_BYTES + key.length;
  }

  /** Call it once. Never throws, because the other calls of a series have to end too. */
  void complete(@Nullable T result, @Nullable Throwable failure) {
    try {
      onEnd.accept(failure);
    } catch (RuntimeException | Error e) {
      outcome.completeExceptionally(e);
    }
    if (failure == null) outcome.complete(result);
    else outcome.completeExceptionally(failure);
  }

  private boolean isInOneRegion() {
    return regions > 0;
  }

  Window window() {
    return new Window(regions, isLarge ? Kind.LARGE : blocking ? Kind.BLOCKING : Kind.ASYNCHRONOUS);
  }
}
