package nokv.raftstore.log;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.raftstore.raft.HardState;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.SnapshotMetadata;
import nokv.raftstore.raft.Storage;
import nokv.spi.EngineLog;
import org.jspecify.annotations.Nullable;

/**
 * Steps of many regions that become durable with one append and one sync. The store loop fills a batch, appends it, and
 * calls {@link #onStored} when the append has completed. Until then the regions' logs do not show the changes. At most
 * one batch is in flight.
 */
public final class LogBatch {
  private record RegionChange(RegionLog log, List<LogEntry> entries, @Nullable StateRecord state, boolean removed) {
    EngineLog.Record encode() {
      if (removed) return RemovedRecord.encode(log.region());
      return state != null ? state.encode() : EntriesRecord.encode(log.region(), entries);
    }
  }

  private final EngineLog log;
  private final Consumer<EngineLog.Position> onRemoval;
  private final List<RegionChange> changes = new ArrayList<>();
  /** Each fills the entries of a change. */
  private final List<Runnable> reads = new ArrayList<>(0);
  private long bytes;

  LogBatch(EngineLog log, Consumer<EngineLog.Position> onRemoval) {
    this.onRemoval = onRemoval;
    this.log = log;
  }

  /**
   * Adds the entries and the hard state of one step.
   *
   * @param hard null if unchanged. A new commit index alone is written only if {@code sync} is true; otherwise it waits
   *     for the next entries. After a restart, it keeps a leader that has lost those entries from replacing them
   * @param snapshot replaces the log, before {@code entries}
   */
  public void add(RegionLog region, List<LogEntry> entries, @Nullable HardState hard,
      @Nullable SnapshotMetadata snapshot,
      boolean sync) {
    HardState before = region.cachedHardState();
    if (hard != null && takesBack(hard, before)) {
      throw new IllegalStateException("region " + region.region() + " would store " + hard + " after " + before);
    }
    if (hard != null) region.cachedHardState(hard);
    HardState now = region.cachedHardState();
    if (snapshot != null || region.isTruncationUnrecorded() || !region.hasState()) {
      // The entries continue a new beginning, so its record comes first. A crash can tear them off.
      long commit = entries.isEmpty() ? now.commit() : Math.min(now.commit(), entries.getFirst().index() - 1);
      var first = new HardState(now.term(), now.vote(), commit);
      if (snapshot != null) addState(region, first, snapshot.index(), snapshot.term());
      else addState(region, first);
      addEntries(region, entries);
    } else {
      addEntries(region, entries);
      boolean isDue = entries.isEmpty() ? sync : now.commit() > region.recordedCommit();
      if (isDue || now.term() != before.term() || now.vote() != before.vote()) addState(region, now);
    }
  }

  private static boolean takesBack(HardState next, HardState before) {
    return next.term() < before.term()
        || next.term() == before.term() && before.vote() != 0 && next.vote() != before.vote();
  }

  /** Truncates the entries up to an index, which must have been applied durably. */
  public void truncate(RegionLog region, long index) {
    long term = region.term(index);
    if (term != Storage.UNKNOWN_TERM) addState(region, region.cachedHardState(), index, term);
  }

  /** Appends everything that the region still needs again, so that it no longer pins older records. */
  public void appendAgain(RegionLog region) {
    if (region.lastIndex() >= region.firstIndex()) {
      var entries = new ArrayList<LogEntry>();
      var reader = region.readerOfAll();
      reads.add(() -> entries.addAll(reader.get()));
      changes.add(new RegionChange(region, entries, null, false));
      bytes += region.bytes();
    }
    addState(region, region.cachedHardState());
  }

  /** Marks the region's peer as removed from this store. */
  public void remove(RegionLog region) {
    changes.add(new RegionChange(region, List.of(), null, true));
  }

  private void addEntries(RegionLog region, List<LogEntry> entries) {
    if (entries.isEmpty()) return;
    changes.add(new RegionChange(region, entries, null, false));
    for (LogEntry entry : entries) bytes += entry.bytes();
  }

  private void addState(RegionLog region, HardState hard) {
    addState(region, hard, region.truncatedIndex(), region.term(region.truncatedIndex()));
  }

  private void addState(RegionLog region, HardState hard, long truncatedIndex, long truncatedTerm) {
    changes.add(new RegionChange(region, List.of(), region.nextState(hard, truncatedIndex, truncatedTerm), false));
    bytes += StateRecord.BYTES;
  }

  public boolean isEmpty() {
    return changes.isEmpty();
  }

  /** Returns true if {@link #append} may wait for the disk before it returns. */
  public boolean readsDisk() {
    return !reads.isEmpty();
  }

  public long bytes() {
    return bytes;
  }

  /**
   * Encodes, appends and syncs the batch, on any thread.
   *
   * @return a stage that fails with {@link nokv.api.DiskFullException} or {@link nokv.api.BusyException} if nothing was
   *     appended and the call may be repeated
   */
  public CompletionStage<List<EngineLog.Position>> append() {
    reads.forEach(Runnable::run);
    reads.clear();
    var records = new ArrayList<EngineLog.Record>(changes.size());
    for (RegionChange change : changes) records.add(change.encode());
    return log.append(records);
  }

  /** Applies the changes to the regions' logs after the batch has become durable. */
  public void onStored(List<EngineLog.Position> positions) {
    for (int i = 0; i < changes.size(); i++) {
      RegionChange part = changes.get(i);
      StateRecord state = part.state;
      if (part.removed) {
        part.log.clear();
        onRemoval.accept(positions.get(i));
      } else if (state != null) {
        // The hard state may have changed since the record was encoded.
        var current = new StateRecord(state.region(), part.log.cachedHardState(), state.truncatedIndex(),
            state.truncatedTerm());
        part.log.onStored(current, positions.get(i));
      } else {
        part.log.onStored(part.entries, positions.get(i));
      }
    }
  }
}
