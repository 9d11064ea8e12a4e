package nokv.raftstore.store.loop;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.api.BusyException;
import nokv.api.DiskFullException;
import nokv.raftstore.log.LogBatch;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.net.Network;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Ready;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.EngineLog;
import nokv.spi.EventLog;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Writes the raft logs of all regions of a store. While one append is in progress, the next one is collected, so one
 * sync covers all its regions. On a full disk, the steps that do not fit wait, in their order. An append that the
 * engine refuses all the same is retried until there is space. Used by the store loop only.
 */
public final class RaftLogWriter {
  /** Election timeouts after which an append counts as hanging. */
  public static final int HANGING_ELECTIONS = 5;

  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  private record PendingStep(RegionLog log, Ready.StorageAppend append, Runnable stored) {}

  private final long storeId;
  private final StoreLoop loop;
  private final StoreOptions options;
  private final RaftLogs logs;
  private final EventLog events;
  private List<PendingStep> pendingSteps = new ArrayList<>();
  private boolean appending;
  /** True while a round is scheduled in which the pending steps are tried again. */
  private boolean waitsForRoom;
  /** Ticks that had run when the current append was started or last refused. */
  private long appendTick;
  /** Duration of the last append that was synced. */
  private long lastSyncTicks;
  private long syncedTick;
  private @Nullable DiskFullException diskFull;

  public RaftLogWriter(long storeId, StoreLoop loop, StoreOptions options, RaftLogs logs, EventLog events) {
    this.storeId = storeId;
    this.loop = loop;
    this.options = options;
    this.logs = logs;
    this.events = events;
  }

  /** Adds a region's step to the next append. Calls {@code stored} when it is durable. */
  public void add(RegionLog log, Ready.StorageAppend append, Runnable stored) {
    pendingSteps.add(new PendingStep(log, append, stored));
  }

  /** Returns the error if the last append waits for disk space, otherwise null. */
  public @Nullable DiskFullException diskFull() {
    return diskFull;
  }

  /**
   * Returns how long the current append has been in progress, in ticks that have run; 0 if there is none, or it has
   * failed for good. While this process was paused, the append may have completed unnoticed.
   */
  public long appendingTicks() {
    return appending && loop.stopReason() == null ? loop.ticksRun() - appendTick : 0;
  }

  /**
   * Returns the duration of the last sync or the age of the present one, whichever is longer; 0 = about a tick, or the
   * log waits for space instead.
   */
  public long syncTicks() {
    long ticks = Math.max(lastSyncTicks, appendingTicks());
    return ticks <= 1 || diskFull != null ? 0 : ticks;
  }

  /** See {@link #syncTicks}. */
  public long syncMillis() {
    return syncTicks() * options.tick().toMillis();
  }

  /**
   * Returns true if the last sync was slow, and the log has been idle since. It must have been idle for twice that time,
   * so that few writes wait for a probe.
   */
  public boolean needsProbe() {
    long pauseTicks = 2 * Math.min(lastSyncTicks, (long) HANGING_ELECTIONS * options.electionTicks());
    return lastSyncTicks >= options.electionTicks() && !appending && pendingSteps.isEmpty()
        && loop.ticksRun() - syncedTick > pauseTicks;
  }

  public boolean isHanging() {
    return appendingTicks() > (long) HANGING_ELECTIONS * options.electionTicks();
  }

  /** Returns true if votes can be stored, as far as is known. */
  public boolean canStoreVotes() {
    return diskFull == null && !isHanging();
  }

  /** Returns true if the next append will write to a log. */
  public boolean hasStepsOf(RegionLog log) {
    return pendingSteps.stream().anyMatch(step -> step.log.region() == log.region());
  }

  public boolean isAppending() {
    return appending;
  }

  /** Appends the collected steps, unless an append is in progress. Called once per round. */
  public void work() {
    if (appending || pendingSteps.isEmpty()) return;
    int count = fittingSteps();
    if (count == 0) {
      onNoRoom();
      return;
    }
    var collected = pendingSteps;
    pendingSteps = new ArrayList<>();
    if (count < collected.size()) {
      List<PendingStep> rest = collected.subList(count, collected.size());
      pendingSteps.addAll(rest);
      rest.clear();
    }
    var batch = logs.batch();
    boolean syncs = false;
    for (PendingStep step : collected) {
      batch.add(step.log, step.append.entries(), step.append.hardState(), step.append.snapshot(),
          step.append.mustSync());
      syncs |= step.append.mustSync();
    }
    boolean timed = syncs;
    append(batch, () -> {
      if (timed) {
        syncedTick = loop.ticksRun();
        lastSyncTicks = syncedTick - appendTick;
      }
      collected.forEach(step -> step.stored.run());
    });
  }

  /** Returns how many of the pending steps the disk has space for. */
  private int fittingSteps() {
    long room = logs.roomBytes();
    long bytes = 0;
    for (int i = 0; i < pendingSteps.size(); i++) {
      for (LogEntry entry : pendingSteps.get(i).append.entries()) bytes += entry.bytes();
      if (bytes > Math.max(0, room)) return i;
    }
    return pendingSteps.size();
  }

  /** The steps wait here and not in an append, so that a truncation can pass them and free the log. */
  private void onNoRoom() {
    if (diskFull == null) {
      diskFull = new DiskFullException("store " + storeId + " has no space for the entries of its log; if df shows "
          + "free space, check the quota. Free some space; the store then continues");
    }
    if (waitsForRoom) return;
    waitsForRoom = true;
    loop.postLater(RETRY_DELAY, () -> waitsForRoom = false);
  }

  /** Appends a batch and calls {@code then} when it is durable. No other append may be in progress. */
  public void append(LogBatch batch, Runnable then) {
    appending = true;
    appendTick = loop.ticksRun();
    if (batch.isEmpty()) loop.post(() -> onAppended(batch, List.of(), then));
    else write(batch).whenComplete((positions, error) -> loop.post(() -> {
      if (error == null) onAppended(batch, positions, then);
      else onAppendFailed(batch, Stages.cause(error), then);
    }));
  }

  private CompletionStage<List<EngineLog.Position>> write(LogBatch batch) {
    return batch.readsDisk() || batch.bytes() > Network.LARGE_BYTES ? loop.inTask(batch::append) : batch.append();
  }

  private void onAppended(LogBatch batch, List<EngineLog.Position> positions, Runnable then) {
    if (loop.stopReason() != null) return;
    appending = false;
    diskFull = null;
    batch.onStored(positions);
    then.run();
  }

  private void onAppendFailed(LogBatch batch, Throwable error, Runnable then) {
    if (loop.isClosed() || loop.stopReason() != null) return;
    if (error instanceof DiskFullException || error instanceof BusyException) {
      if (error instanceof DiskFullException noSpace) diskFull = noSpace;
      appendTick = loop.ticksRun();
      loop.postLater(RETRY_DELAY, () -> append(batch, then));
      return;
    }
    loop.failStop().onFailure("the raft log", error);
    if (!loop.failStop().isStopped()) {
      events.report(EventLog.Level.ERROR, "regions-stopped", "store " + storeId
          + " cannot write its log; all its regions are stopped until it is restarted", error);
    }
    loop.stop(RegionErrors.readOnly("the log of store " + storeId + " cannot be written: " + error.getMessage()));
  }
}
