package nokv.raftstore.store.apply;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.api.BusyException;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.raftstore.proto.Merge;
import nokv.raftstore.proto.MergeStep;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.TermStart;
import nokv.raftstore.raft.ConfChange;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.InvalidChangeException;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.raftstore.store.region.TermStarts;
import nokv.raftstore.store.snapshot.SnapshotInstaller;
import nokv.raftstore.store.snapshot.StagedSnapshot;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.Kind;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How entries are applied
 *
 * The store loop submits committed entries. Each step combines them with the region's new state in one engine batch,
 * which small steps share with other regions (`ApplyRound`); a large step has an I/O task. The engine writes no log
 * record for the batch, because the raft entries are its redo log. Data, applied index, bounds and peers therefore
 * change atomically; after a crash they are all of one moment, and entries are applied again from there.
 *
 * Applying an entry does not depend on the store: every peer either applies a given proposal or skips it.
 */

/**
 * Applies one region's committed entries to the engine, in order. The store loop calls {@link #submit}; everything else
 * runs in tasks, one at a time.
 */
public final class Applier {
  private static final Duration RETRY_DELAY = Duration.ofMillis(20);
  private static final int MAX_MARKS = 64;
  private static final String PART = "the applier";
  /** Entries below this size take less time to apply than to hand over to an I/O task. */
  private static final long SMALL_TASK_BYTES = 16 << 10;

  /**
   * Entries to apply.
   *
   * @param ownProposals proposals of this store among the entries, in ascending order of their indexes
   */
  public record EntriesTask(List<LogEntry> entries, Message.Applied appliedMessage,
      List<LoggedProposals> ownProposals) implements ApplierTask {}

  /**
   * Replaces all data of the region by a staged snapshot.
   *
   * @param displaced the regions that the snapshot has merged
   */
  public record InstallTask(StagedSnapshot staged, RegionState snapshot, List<TermStart> termStarts,
      SnapshotInstaller.Displaced displaced) implements ApplierTask {}

  private record BarrierTask(Runnable then) implements ApplierTask {}

  /** A step of the applier's queue. */
  sealed interface ApplierTask {}

  /**
   * Result of one applied batch, for the store loop.
   *
   * @param staleProposals proposals made at another epoch version, which were skipped
   * @param mergedTombstones tombstones of regions that were merged into this one
   * @param sequence the engine's sequence number of the batch
   * @param dataBytes size of the keys and values that were written, without locks
   * @param emptied true if a range delete has covered the whole region
   */
  public record ApplyResult(RegionState state, Message.Applied appliedMessage,
      List<AppliedConfiguration> configurations,
      List<RegionState> newRegions,
      List<PendingProposal> staleProposals, List<RegionState> mergedTombstones, long sequence, long dataBytes,
      boolean emptied) {}

  /** A configuration that is in effect from an entry on. */
  public record AppliedConfiguration(long index, Configuration configuration) {}

  private record FlushMark(long sequence, long index) {}

  private final Environment environment;
  private final ApplyRound round;
  private final SnapshotInstaller snapshotInstaller;
  private final RecentWrites recentWrites;
  private final Consumer<ApplyResult> onApplied;
  private final Consumer<RegionState> onInstalled;
  private final BiConsumer<Throwable, List<LoggedProposals>> onFailure;
  private final Function<RegionCommand.Merge, CompletionStage<Void>> catchUpSource;
  private final ArrayDeque<ApplierTask> queue = new ArrayDeque<>();
  private boolean running;
  private RegionState state;
  /** The state without the batch under construction. */
  private volatile RegionState applied;
  /** The region as it was last stored, and its bytes. It changes far less often than the applied index. */
  private Region described = Region.getDefaultInstance();
  private byte[] descriptor = {};
  /** The fields from here to {@link #staleProposals} belong to the batch under construction. */
  private List<EngineBatch.Entry> writes = new ArrayList<>();
  private List<AppliedConfiguration> changes = new ArrayList<>();
  private final List<TermStart> termStarts = new ArrayList<>(0);
  private List<RegionState> newRegions = new ArrayList<>();
  private List<RegionState> mergedTombstones = new ArrayList<>();
  private List<Runnable> completions = new ArrayList<>();
  private List<PendingProposal> staleProposals = new ArrayList<>();
  private final ArrayDeque<FlushMark> flushMarks = new ArrayDeque<>();
  private volatile long flushedIndex;
  private volatile @Nullable DiskFullException diskFull;

  /**
   * @param done receives the result of each batch, in order
   * @param installed called when a snapshot has been installed
   * @param failed receives an error after which the region cannot continue, and the proposals that it has to answer
   * @param bringUp makes the source of a merge apply all its entries and end, before the merge is committed
   */
  public Applier(Environment environment, ApplyRound round, SnapshotInstaller staging,
      RecentWrites recentWrites, RegionState state, Consumer<ApplyResult> done,
      Consumer<RegionState> installed, BiConsumer<Throwable, List<LoggedProposals>> failed,
      Function<RegionCommand.Merge, CompletionStage<Void>> bringUp) {
    this.environment = environment;
    this.round = round;
    this.snapshotInstaller = staging;
    this.recentWrites = recentWrites;
    this.state = state;
    applied = state;
    this.onApplied = done;
    this.onInstalled = installed;
    this.onFailure = failed;
    this.catchUpSource = bringUp;
    flushedIndex = state.appliedIndex();
    recentWrites.open(state.region().getId());
  }

  public void submit(EntriesTask work) {
    add(work);
  }

  public void submit(InstallTask install) {
    add(install);
  }

  private void add(ApplierTask work) {
    synchronized (queue) {
      queue.add(work);
      if (running) return;
      running = true;
    }
    next();
  }

  private @Nullable ApplierTask take() {
    synchronized (queue) {
      ApplierTask next = queue.poll();
      if (next == null) running = false;
      return next;
    }
  }

  /** Begins the next step, if there is one. */
  private void next() {
    switch (take()) {
      case null -> {}
      case InstallTask install -> environment.io().execute(() -> install(install));
      case BarrierTask barrier -> environment.io().execute(() -> {
        barrier.then.run();
        next();
      });
      case EntriesTask work when isSmall(work) -> round.join(batch -> begin(work, batch));
      case EntriesTask work -> environment.io().execute(() -> applyAfterSource(work));
    }
  }

  private static boolean isSmall(EntriesTask work) {
    long bytes = 0;
    for (LogEntry entry : work.entries) bytes += entry.bytes();
    return bytes < SMALL_TASK_BYTES && !RegionCommand.isMerge(work.entries.getFirst().data());
  }

  /** Applies entries alone. The commit of a merge first waits for its source. */
  private void applyAfterSource(EntriesTask work) {
    RegionCommand.Merge commit = committedMerge(work);
    if (commit == null) applyAlone(work);
    else catchUpSource.apply(commit).whenCompleteAsync(environment.failStop().guard(PART, (caughtUp, error) -> {
      if (error != null) stopAfterError(work, error);
      else applyAlone(work);
    }), environment.io());
  }

  /** Returns the merge that {@code work} commits, or null. Such work consists of that entry alone. */
  private RegionCommand.@Nullable Merge committedMerge(EntriesTask work) {
    LogEntry entry = work.entries.getFirst();
    if (work.entries.size() > 1 || !RegionCommand.isMerge(entry.data()) || entry.index() <= state.appliedIndex()
        || state.status() == RegionState.Status.TOMBSTONE) {
      return null;
    }
    var merge = (RegionCommand.Merge) RegionCommand.decode(entry.data());
    boolean valid = merge.step().getKind() == MergeStep.Kind.COMMIT
        && RegionTransitions.applyMergeStep(state.region(), merge.step(), merge.epochVersion(), entry.index(),
            entry.term()) != null;
    return valid ? merge : null;
  }

  private void applyAlone(EntriesTask work) {
    var batch = new EngineBatch();
    var receiver = begin(work, batch);
    if (receiver != null) receiver.accept(round.apply(batch));
  }

  /** See {@link ApplyRound.Step}. */
  private @Nullable Consumer<CompletableFuture<Long>> begin(EntriesTask work, EngineBatch batch) {
    try {
      prepare(work);
      recentWrites.onApplying(state.region().getId(), writes);
    } catch (RuntimeException e) {
      stopAfterError(work, e);
      return null;
    }
    addTo(batch);
    return applied -> await(work, applied);
  }

  private void await(EntriesTask work, CompletableFuture<Long> applied) {
    if (applied.state() == Future.State.SUCCESS) {
      resume(work, applied.resultNow(), null);
    } else {
      var _ = applied.whenComplete((sequence, error) -> environment.io().execute(() -> resume(work, sequence, error)));
    }
  }

  /** Runs an action when everything submitted so far has been applied. */
  public void runAfterAll(Runnable then) {
    add(new BarrierTask(then));
  }

  private void install(InstallTask install) {
    snapshotInstaller.install(install.staged, install.snapshot, install.termStarts, state.region(), install.displaced)
        .whenCompleteAsync(environment.failStop().guard(PART, (installed, error) -> {
          if (error != null) {
            stopAfterError(install, error);
            return;
          }
          state = installed;
          applied = installed;
          recentWrites.forget(installed.region().getId());
          synchronized (flushMarks) {
            // The engine has written the snapshot durably.
            flushMarks.clear();
            flushedIndex = installed.appliedIndex();
          }
          this.onInstalled.accept(installed);
          next();
        }), environment.io());
  }

  /** Stops applying. The committed entries take effect on other stores, but this one cannot report their outcome. */
  private void stopAfterError(ApplierTask current, Throwable cause) {
    var unanswered = new ArrayList<LoggedProposals>();
    for (ApplierTask job = current; job != null; job = take()) {
      if (job instanceof EntriesTask work) unanswered.addAll(work.ownProposals);
    }
    onFailure.accept(cause, unanswered);
  }

  private void resume(EntriesTask work, @Nullable Long sequence, @Nullable Throwable error) {
    Throwable cause = error == null ? null : Stages.cause(error);
    if (sequence != null) {
      try {
        complete(work, sequence);
      } catch (RuntimeException e) {
        stopAfterError(work, e);
        return;
      }
      next();
    } else if (cause instanceof BusyException || cause instanceof DiskFullException) {
      // Nothing was applied. The entries are committed, so the only way is to retry.
      diskFull = cause instanceof DiskFullException noSpace ? noSpace : null;
      environment.timer().schedule(RETRY_DELAY, () -> environment.io().execute(() -> retry(work)));
    } else {
      stopAfterError(work, cause == null ? new IllegalStateException("the engine returned no sequence number") : cause);
    }
  }

  private void retry(EntriesTask work) {
    var batch = new EngineBatch();
    addTo(batch);
    await(work, round.apply(batch));
  }

  private void addTo(EngineBatch batch) {
    for (EngineBatch.Entry write : writes) {
      // A rollback may be written after newer versions of its key. The locks of transactions ensure that all other
      // versions are written in ascending order.
      if (write.kind() == Kind.ROLLBACK) batch.setOutOfOrder();
      batch.add(write);
    }
    // A removed peer gets its tombstone only when its keys are erased.
    if (state.status() == RegionState.Status.TOMBSTONE) state.with(RegionState.Status.ERASING).addTo(batch);
    else addState(batch);
    for (TermStart start : termStarts) TermStarts.addTo(batch, state.region().getId(), start);
    for (RegionState region : newRegions) region.addTo(batch);
    for (RegionState region : mergedTombstones) region.addTo(batch);
  }

  private void addState(EngineBatch batch) {
    if (!state.region().equals(described)) descriptor = state.region().toByteArray();
    described = state.region();
    state.addTo(batch, descriptor);
  }

  private void complete(EntriesTask work, long sequence) {
    diskFull = null;
    mark(sequence);
    recentWrites.onApplied(state.region().getId(), writes);
    if (!mergedTombstones.isEmpty() || state.status() == RegionState.Status.TOMBSTONE) {
      recentWrites.forget(state.region().getId());
    }
    for (RegionState ended : mergedTombstones) recentWrites.forget(ended.region().getId());
    applied = state;
    var result = new ApplyResult(state, work.appliedMessage, changes, newRegions, staleProposals, mergedTombstones,
        sequence, dataBytes(), isEmptied());
    var callbacks = completions;
    writes = new ArrayList<>();
    changes = new ArrayList<>();
    termStarts.clear();
    newRegions = new ArrayList<>();
    mergedTombstones = new ArrayList<>();
    completions = new ArrayList<>();
    staleProposals = new ArrayList<>();
    onApplied.accept(result);
    callbacks.forEach(Runnable::run);
  }

  private long dataBytes() {
    long bytes = 0;
    for (EngineBatch.Entry write : writes) {
      if (!Limits.isInternal(write.family())) bytes += write.key().length + write.value().length;
    }
    return bytes;
  }

  private boolean isEmptied() {
    for (EngineBatch.Entry write : writes) {
      if (write.kind() != Kind.DELETE_RANGE) continue;
      KeyRange bounds = RegionState.range(state.region());
      byte[] end = bounds.end();
      if (Arrays.equals(write.key(), bounds.start()) && Arrays.equals(write.value(), end == null ? new byte[0] : end)) {
        return true;
      }
    }
    return false;
  }

  private void prepare(EntriesTask work) {
    var own = work.ownProposals.iterator();
    LoggedProposals next = own.hasNext() ? own.next() : null;
    for (LogEntry entry : work.entries) {
      LoggedProposals proposed = null;
      if (next != null && next.index() == entry.index()) {
        proposed = next;
        next = own.hasNext() ? own.next() : null;
      }
      if (entry.index() <= state.appliedIndex()) continue;
      if (state.status() == RegionState.Status.TOMBSTONE) {
        // A leader can log entries after its own removal. They take effect on the other stores only.
        accepted.clear();
        skipReason = RegionErrors.undetermined(state.region().getId());
        if (proposed != null) answer(proposed);
        continue;
      }
      if (entry.index() != state.appliedIndex() + 1) {
        throw new IllegalStateException("region " + state.region().getId() + " would apply entry " + entry.index()
            + " after entry " + state.appliedIndex());
      }
      accepted.clear();
      skipReason = null;
      if (entry.kind() == LogEntry.Kind.CHANGE) {
        change(entry);
      } else if (entry.data().length > 0) {
        command(commandOf(entry, proposed), entry);
      } else {
        skipReason = RegionErrors
            .busy("another membership change of region " + state.region().getId() + " is in progress");
      }
      if (entry.term() != state.appliedTerm()) {
        termStarts.add(TermStart.newBuilder().setIndex(entry.index()).setTerm(entry.term()).build());
      }
      state = state.withApplied(entry.index(), entry.term());
      if (proposed != null) answer(proposed);
    }
  }

  /** The proposer still has the writes, so it need not copy them out of the entry. */
  private static RegionCommand commandOf(LogEntry entry, @Nullable LoggedProposals proposed) {
    if (proposed == null || RegionCommand.changesRegions(entry.data())) return RegionCommand.decode(entry.data());
    var proposals = new ArrayList<RegionCommand.Proposal>(proposed.proposals.size());
    for (PendingProposal each : proposed.proposals) proposals.add(each.proposal());
    return new RegionCommand.Writes(proposals);
  }

  /** For each proposal of the current entry: true if it was applied. */
  private final List<Boolean> accepted = new ArrayList<>();
  /** Reason why the whole current entry was skipped; null if it was applied or only its epoch version did not match. */
  private @Nullable RegionException skipReason;

  private void command(RegionCommand command, LogEntry entry) {
    long epochVersion = state.region().getEpoch().getVersion();
    switch (command) {
      case RegionCommand.Writes all -> {
        for (var proposal : all.proposals()) {
          boolean valid = proposal.epochVersion() == epochVersion && !RegionTransitions.isMergeSource(state.region());
          if (valid) write(proposal.writes());
          accepted.add(valid);
        }
      }
      case RegionCommand.Split split -> {
        // Peers may have been added or removed since the new peer ids were assigned.
        boolean valid = split.epochVersion() == epochVersion && !state.region().hasMerge()
            && RegionTransitions.isInside(state.region(), split.split().getKey())
            && split.split().getNewPeerIdsCount() == state.region().getPeersCount();
        if (valid) split(split);
        accepted.add(valid);
      }
      case RegionCommand.Merge merge -> accepted.add(merge(merge.step(), merge.epochVersion(), entry));
    }
  }

  private void write(List<EngineBatch.Entry> proposed) {
    assert !RegionTransitions.isMergeSource(state.region()) : "the source of a merge takes no writes";
    assert proposed.stream().allMatch(this::isInRegion) : "a region writes only its own keys";
    writes.addAll(proposed);
  }

  private boolean isInRegion(EngineBatch.Entry write) {
    KeyRange keys = RegionState.rangeInFamily(RegionState.range(state.region()), write.family());
    if (!keys.contains(write.key())) return false;
    return write.kind() != Kind.DELETE_RANGE || keys.end() == null
        || write.value().length > 0 && Arrays.compareUnsigned(write.value(), keys.end()) <= 0;
  }

  private void split(RegionCommand.Split split) {
    var halves = RegionTransitions.split(state, split.split());
    state = halves.left();
    newRegions.add(halves.right());
  }

  private boolean merge(MergeStep step, long epochVersion, LogEntry entry) {
    Region merged = RegionTransitions.applyMergeStep(state.region(), step, epochVersion, entry.index(), entry.term());
    if (merged == null) return false;
    if (step.getKind() == MergeStep.Kind.COMMIT) {
      mergedTombstones.add(RegionTransitions.mergedTombstone(step.getOther(), neighbour(step.getOther()), merged));
    }
    state = state.with(merged);
    return true;
  }

  /** Returns the id of another region's peer on the same store. */
  private long neighbour(Region other) {
    long store = state.region().getPeersList().stream().filter(peer -> peer.getPeerId() == state.peerId()).findFirst()
        .orElseThrow().getStoreId();
    return other.getPeersList().stream().filter(peer -> peer.getStoreId() == store).findFirst().orElseThrow()
        .getPeerId();
  }

  private void change(LogEntry entry) {
    if (state.region().hasMerge()) {
      skipReason = RegionErrors.busy("region " + state.region().getId() + " is being merged");
      return;
    }
    try {
      Region changed = RegionTransitions.applyChange(state.region(), ConfChange.decode(entry.data()));
      state = state.with(changed);
      // The store erases the data and writes the tombstone durably.
      if (!RegionTransitions.contains(changed, state.peerId())) state = state.with(RegionState.Status.TOMBSTONE);
      changes.add(new AppliedConfiguration(entry.index(), RegionState.configuration(changed)));
      accepted.add(true);
    } catch (InvalidChangeException e) {
      // Every peer skips the change at this entry.
      skipReason = RegionErrors.invalid("the peers of region " + state.region().getId() + " cannot be changed: "
          + e.getMessage());
    }
  }

  private void answer(LoggedProposals proposed) {
    Region now = state.region();
    for (int i = 0; i < proposed.proposals().size(); i++) {
      PendingProposal waiting = proposed.proposals().get(i);
      RegionException reason = skipReason;
      if (i < accepted.size() && accepted.get(i)) completions.add(() -> waiting.completion().complete(now));
      else if (reason != null) completions.add(() -> waiting.completion().completeExceptionally(reason));
      else staleProposals.add(waiting);
    }
  }

  /**
   * A proposal of this store in the log.
   *
   * @param proposals the proposals in the entry, in its order
   */
  public record LoggedProposals(long index, long term, List<PendingProposal> proposals) {}

  private void mark(long sequence) {
    synchronized (flushMarks) {
      flushMarks.add(new FlushMark(sequence, state.appliedIndex()));
      if (flushMarks.size() <= MAX_MARKS) return;
      // Dropping every other mark only makes {@code flushedIndex} lag a little.
      var all = new ArrayList<>(flushMarks);
      flushMarks.clear();
      for (int i = 1; i < all.size(); i += 2) flushMarks.add(all.get(i));
      if (!all.getLast().equals(flushMarks.peekLast())) flushMarks.add(all.getLast());
    }
  }

  /** Called when all batches up to a sequence number are flushed to tables. */
  public void flushed(long sequence) {
    synchronized (flushMarks) {
      while (!flushMarks.isEmpty() && flushMarks.getFirst().sequence <= sequence)
        flushedIndex = flushMarks.remove().index;
    }
  }

  /** Returns the reason why committed entries wait for disk space, or null. Thread-safe. */
  public @Nullable DiskFullException diskFull() {
    return diskFull;
  }

  /** Returns the index up to which applied entries are durable in the engine. */
  public long flushedIndex() {
    return flushedIndex;
  }

  /** Returns the state that the engine contains. Thread-safe. */
  public RegionState applied() {
    return applied;
  }
}
