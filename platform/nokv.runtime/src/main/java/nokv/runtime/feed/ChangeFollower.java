package nokv.runtime.feed;

import java.time.Duration;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the two snapshots between which a caller reads the changes of a store. The caller repeats three steps:
 * {@link #awaitWrite}, {@link #nextTarget}, and reading the changes from the base to the target.
 *
 * <p>The <em>target</em> is the newer snapshot. It sees every commit up to its version, and later commits get higher
 * versions, so no change is missed. The <em>base</em> is the previous target. It stays open, so that compaction keeps
 * the versions between the two.
 *
 * <p>No method blocks. Make the next call only after the previous call and its stage have completed.
 *
 * <p>Preview.
 */
public final class ChangeFollower {
  private final KvStore store;
  private final Timer timer;
  private final KeyRange range;
  /** By the ID of a watched family: completes with a write after some target, or in vain. */
  private final Map<Integer, CompletableFuture<?>> writes = new HashMap<>();
  /** The number of users of each shared snapshot, besides one. */
  private final Map<Snapshot, Integer> shares = new IdentityHashMap<>();
  private @Nullable Snapshot base;
  private @Nullable Snapshot target;

  /** Creates a follower without a snapshot that waits for writes to a range of a family. */
  public ChangeFollower(KvStore store, Timer timer, ColumnFamily family, KeyRange range) {
    this.store = store;
    this.timer = timer;
    this.range = range;
    watch(family);
  }

  /** Also waits for writes to the range in another family. */
  public void watch(ColumnFamily family) {
    writes.putIfAbsent(family.id(), CompletableFuture.completedFuture(null));
  }

  /**
   * Waits for a write after the last target, for a few seconds at most. A caller that releases its target before it
   * waits calls this before the release, too.
   */
  public CompletionStage<?> awaitWrite() {
    if (target instanceof Snapshot last) {
      // A wait that began at an earlier target also ends with the next write.
      writes.replaceAll((id, write) -> write.isDone()
          ? last.awaitWriteAsync(new ColumnFamily(id, "watched"), range).toCompletableFuture()
          : write);
    }
    return CompletableFuture.anyOf(writes.values().toArray(CompletableFuture<?>[]::new));
  }

  /** Gives up the present waits, so that the next one lasts its full time. */
  void forgetWaits() {
    writes.replaceAll((id, write) -> CompletableFuture.completedFuture(null));
  }

  /**
   * Opens the next target. The present one, if any, becomes the base.
   *
   * @param pause lets writes gather first, which then share the cost of a target; zero or negative = none
   */
  public CompletionStage<Snapshot> nextTarget(Duration pause) {
    if (pause.isPositive()) return timer.completeAfter(pause).thenCompose(over -> nextTarget(Duration.ZERO));
    return store.snapshotAsync().thenApply(opened -> {
      Snapshot last = target;
      target = opened;
      if (last != null) setBase(last);
      return opened;
    });
  }

  /** Returns the state that the changes lead to; null = there is none yet. */
  public @Nullable Snapshot target() {
    return target;
  }

  /** Returns the state that the changes begin at; null = there is none. */
  public @Nullable Snapshot base() {
    return base;
  }

  /** Replaces the base, which the follower then owns. Null releases it, once the target is reached. */
  public void setBase(@Nullable Snapshot next) {
    Snapshot last = base;
    base = next;
    release(last);
  }

  /** Returns the last state of each key written between base and target, see {@link Snapshot#changesSince}. */
  public Iterable<WriteBatch.Write> lastStates(ColumnFamily family, KeyRange keys) {
    return Objects.requireNonNull(target).changesSince(Objects.requireNonNull(base), family, keys);
  }

  /** Gives up a target whose changes were not used. The base is the target again. */
  public void stepBack() {
    Snapshot last = target;
    target = base;
    base = null;
    release(last);
  }

  /** Keeps the base or the target open until the returned task has run: once, on any thread. */
  public synchronized Runnable share(Snapshot state) {
    shares.merge(state, 1, Integer::sum);
    return () -> release(state);
  }

  /** Releases both snapshots. The follower can go on with {@link #nextTarget}. */
  public void release() {
    setBase(null);
    stepBack();
  }

  private void release(@Nullable Snapshot state) {
    if (state != null && !dropShare(state)) state.close();
  }

  private synchronized boolean dropShare(Snapshot state) {
    Integer others = shares.remove(state);
    if (others != null && others > 1) shares.put(state, others - 1);
    return others != null;
  }
}
