package nokv.raftstore.store.apply;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.snapshot.SnapshotInstaller;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.StorageEngine;

/**
 * Applies the raft log of a stopped store to its engine, as the store itself would, without contacting other stores.
 * Regions are processed one after the other, including those created by splits on the way. The source of a merge is
 * applied completely before the merge. The engine must not be used otherwise in the meantime.
 */
public final class RaftLogReplay {
  private static final long CACHE_BYTES = 1 << 20;
  private static final long STEP_BYTES = 4 << 20;

  /**
   * How far a region is applied on a store.
   *
   * @param applied index of the last entry applied to the engine
   * @param committed index of the last entry known to be committed; later ones may be committed, too
   * @param last index of the last entry in the log
   */
  public record ApplyProgress(Region region, long applied, long committed, long last) {}

  private final Environment environment;
  private final StorageEngine engine;
  private final NodeConfig config;
  private final RaftLogs logs;
  private final SnapshotInstaller snapshotInstaller;
  private final List<RegionState> initialStates;
  private final List<ApplyProgress> progress;
  private final Map<Long, RegionReplay> replicas = new TreeMap<>();
  private final ArrayDeque<RegionReplay> pending = new ArrayDeque<>();
  private boolean includesUncommitted;

  /**
   * Reads the log, which an engine allows only once. The engine may be read-only if {@link #apply} is not called.
   *
   * @param config the config of the store whose directory it is
   */
  public RaftLogReplay(Environment environment, StorageEngine engine, NodeConfig config) {
    this.environment = environment;
    this.engine = engine;
    this.config = config;
    // In read-only mode no entry is read, so none is cached.
    logs = RaftLogs.open(() -> engine, config.readOnly() ? 0 : CACHE_BYTES);
    snapshotInstaller = new SnapshotInstaller(environment, engine, config.directory());
    initialStates = RegionState.loadAll(engine);
    progress = initialStates.stream().filter(state -> state.status() == RegionState.Status.NORMAL)
        .map(state -> progress(state, openLog(state))).toList();
  }

  /** Returns the progress of the regions before anything was applied. */
  public List<ApplyProgress> progress() {
    return progress;
  }

  private RegionLog openLog(RegionState state) {
    RegionLog log = logs.region(state.region().getId());
    log.start(state.appliedIndex(), state.appliedTerm(), RegionState.configuration(state.region()), () -> null);
    return log;
  }

  private static ApplyProgress progress(RegionState state, RegionLog log) {
    return new ApplyProgress(state.region(), state.appliedIndex(), Math.min(log.hardState().commit(), log.lastIndex()),
        log.lastIndex());
  }

  /**
   * Applies the logs. Completes with the states of the remaining regions when everything is durable. Called once.
   *
   * @param all true to also apply entries that are not known to be committed
   */
  public CompletionStage<List<RegionState>> apply(boolean all) {
    includesUncommitted = all;
    CompletionStage<Void> opened = CompletableFuture.completedFuture(null);
    for (RegionState state : initialStates) {
      if (state.status() == RegionState.Status.NORMAL) add(state);
      // The snapshot is completely staged; finish its installation.
      else
        if (state.status() == RegionState.Status.APPLYING)
          opened = opened.thenCompose(before -> snapshotInstaller.resume(state))
              .thenAccept(this::add);
    }
    return opened.thenCompose(added -> replayNext()).thenCompose(applied -> engine.flush())
        .thenApply(durable -> states());
  }

  private void add(RegionState state) {
    if (replicas.containsKey(state.region().getId())) return;
    var replica = new RegionReplay(state);
    replicas.put(state.region().getId(), replica);
    pending.add(replica);
  }

  private List<RegionState> states() {
    var states = new ArrayList<RegionState>();
    for (RegionReplay replica : replicas.values()) {
      if (replica.state.status() == RegionState.Status.NORMAL) states.add(replica.state);
    }
    return states;
  }

  private CompletionStage<Void> replayNext() {
    RegionReplay replica = pending.poll();
    if (replica == null) return CompletableFuture.completedFuture(null);
    long to = includesUncommitted ? replica.log.lastIndex() : progress(replica.state, replica.log).committed();
    return replica.applyTo(to).thenCompose(applied -> replayNext());
  }

  /** Applies all entries of a merge's source before the merge is committed. */
  private CompletionStage<Void> catchUpSource(Region source) {
    RegionReplay replica = replicas.get(source.getId());
    if (replica == null) {
      return CompletableFuture.failedFuture(new IllegalStateException("region " + source.getId()
          + " is the source of a merge, but is not in " + config.directory()));
    }
    return replica.applyTo(source.getMerge().getPrepared());
  }

  /** The log of one region and its apply progress. */
  private final class RegionReplay {
    private final RegionLog log;
    private final Applier applier;
    private volatile RegionState state;
    private volatile CompletableFuture<Void> step = new CompletableFuture<>();

    RegionReplay(RegionState state) {
      this.state = state;
      log = openLog(state);
      applier = new Applier(environment, new ApplyRound(environment.io(), engine), snapshotInstaller,
          new RecentWrites(engine, environment), state,
          this::onApplied, installed -> {}, (error, _) -> step.completeExceptionally(error),
          commit -> catchUpSource(commit.step().getOther()));
    }

    CompletionStage<Void> applyTo(long index) {
      if (state.status() != RegionState.Status.NORMAL || state.appliedIndex() >= index) {
        return CompletableFuture.completedFuture(null);
      }
      var entries = firstTask(log.entries(state.appliedIndex() + 1, index + 1, STEP_BYTES));
      var completion = new CompletableFuture<Void>();
      step = completion;
      applier.submit(new Applier.EntriesTask(entries, new Message.Applied(state.peerId(), entries), List.of()));
      return completion.thenCompose(applied -> applyTo(index));
    }

    /** Returns the entries to apply together. An entry of a merge is applied alone. */
    private static List<LogEntry> firstTask(List<LogEntry> entries) {
      int count = 0;
      while (count < entries.size() && !RegionCommand.isMerge(entries.get(count).data())) count++;
      return entries.subList(0, Math.max(1, count));
    }

    private void onApplied(Applier.ApplyResult done) {
      state = done.state();
      done.newRegions().forEach(RaftLogReplay.this::add);
      for (RegionState taken : done.mergedTombstones()) {
        RegionReplay source = replicas.get(taken.region().getId());
        if (source != null) source.state = taken;
      }
      step.complete(null);
    }
  }
}
