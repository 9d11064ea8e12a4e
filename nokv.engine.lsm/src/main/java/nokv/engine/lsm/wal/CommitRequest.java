package nokv.engine.lsm.wal;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.spi.EngineBatch;
import nokv.spi.EngineLog;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/**
 * One request in the {@link CommitQueue}: a batch, or records of a replicator; with neither, a request to sync. From
 * the time the leader takes it until {@link #done}, only the leader accesses it.
 */
final class CommitRequest {
  final @Nullable EngineBatch batch;
  final List<EngineLog.Record> records;
  /** True if the batch must be written to the log; false if its caller has logged it. */
  final boolean logged;
  final long bytes;
  /** The waiting thread, or null if {@link #onDone} is called instead. */
  final @Nullable Thread waiter;
  final @Nullable Completion onDone;

  /** The previous arrival while the commit is in the arrival stack; after that, the next commit of the group. */
  @Nullable
  CommitRequest next;
  /** The commits that {@link #endGroup} has taken out of the group. */
  private @Nullable CommitRequest deferred;
  /** True if its thread has waited for the throttle outside the queue. */
  boolean throttled;
  /** True once the disk's space was checked for it. */
  boolean admitted;
  boolean prepared;
  long sequence;
  @Nullable
  ValuePointer @Nullable [] pointers;
  List<EngineLog.Position> positions = List.of();
  @Nullable
  Throwable error;
  volatile boolean done;

  /** Completes the future of a commit. */
  @FunctionalInterface
  interface Completion {
    void complete(CommitRequest commit);
  }

  private CommitRequest(@Nullable EngineBatch batch, List<EngineLog.Record> records, boolean logged,
      @Nullable Thread waiter,
      @Nullable Completion onDone) {
    this.batch = batch;
    this.records = records;
    this.logged = logged;
    this.waiter = waiter;
    this.onDone = onDone;
    long size = batch == null ? 0 : batch.byteSize();
    for (EngineLog.Record record : records) size += record.payload().length;
    this.bytes = size + 64;
  }

  static CommitRequest blocking(@Nullable EngineBatch batch) {
    return new CommitRequest(batch, List.of(), true, Thread.currentThread(), null);
  }

  static CommitRequest ofBatch(EngineBatch batch, boolean logged, CompletableFuture<Long> future) {
    return new CommitRequest(batch, List.of(), logged, null, commit -> {
      Throwable error = commit.error;
      if (error == null) future.complete(commit.sequence);
      else future.completeExceptionally(error);
    });
  }

  static CommitRequest ofRecords(List<EngineLog.Record> records, CompletableFuture<List<EngineLog.Position>> future) {
    return new CommitRequest(null, records, true, null, commit -> {
      Throwable error = commit.error;
      if (error == null) future.complete(commit.positions);
      else future.completeExceptionally(error);
    });
  }

  /** Returns a request to sync without a waiter. A failure is reported to the next write. */
  static CommitRequest sync() {
    return new CommitRequest(null, List.of(), true, null, commit -> {});
  }

  /** Returns true if it has no data and only takes a sequence, as for a checkpoint. Its caller waits for it. */
  boolean isBarrier() {
    return !logged && batch != null && batch.entries().isEmpty();
  }

  /** Returns true if this commit or a later one of the group has a batch. */
  boolean hasBatch() {
    for (CommitRequest c = this; c != null; c = c.next) if (c.batch != null) return true;
    return false;
  }

  /** Returns true if this commit or a later one of the group has records that have not been refused. */
  boolean hasRecords() {
    for (CommitRequest c = this; c != null; c = c.next) if (c.error == null && !c.records.isEmpty()) return true;
    return false;
  }

  /** Returns true if the log must be synced before this commit is acknowledged, under every policy. */
  boolean mustSync() {
    return batch == null;
  }

  /** Makes this commit, which is not ready, the last of its group. */
  void endGroup() {
    deferred = next;
    next = null;
  }

  /** Undoes {@link #endGroup}, and makes this commit and the later ones fit for another group. */
  void rejoin() {
    next = deferred;
    deferred = null;
    error = null;
    for (CommitRequest c = this; c != null; c = c.next) c.admitted = false;
  }

  /** Records a failure; the first one counts. */
  void fail(Throwable cause) {
    if (error != null) return;
    error = cause;
    if (!prepared || batch == null) return;
    try {
      batch.runFailed(cause);
    } catch (RuntimeException | Error e) {
      if (!e.equals(cause)) cause.addSuppressed(e);
    }
  }
}
