package nokv.raftstore.store.disk;

import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import nokv.api.DiskFullException;
import nokv.raftstore.health.DiskMonitor;
import nokv.raftstore.raft.Ready;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.rank.OwnRank;
import nokv.raftstore.store.rank.Rank;
import nokv.raftstore.store.rank.Symptom;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.runtime.health.RecurringProblem;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/**
 * Measures the symptoms from which this store's rank follows, and refuses proposals while its disk is full. Used by the
 * store loop only, except for {@link #problem()}.
 *
 * <p>A store that cannot write leaves its groups, and does not campaign. If no majority has space, the leaders refuse
 * new data before that happens, see {@link MajoritySpace}.
 */
public final class DiskHealth {
  /** Election timeouts after which a sync, a read or the applying of an entry is slow; and after which it hangs. */
  private static final int SLOW_ELECTIONS = 5;
  private static final int HANGING_ELECTIONS = 50;
  /** Stores the state of a region again, unchanged. */
  private static final Ready.StorageAppend PROBE = new Ready.StorageAppend(null, null, List.of(), true, List.of());

  public final OwnRank rank;
  public final MajoritySpace space;
  public final OutdatedCopies outdated;
  private final StoreLoop loop;
  private final StoreOptions options;
  private final RaftLogWriter logWriter;
  private final StoreLiveness liveness;
  private final PeerRegistry peers;
  private final RecurringProblem unwritable;
  private final DiskMonitor monitor;
  private final Set<Symptom> symptoms = EnumSet.noneOf(Symptom.class);
  private volatile @Nullable String problem;
  /** As of the last tick: the reason why entries cannot be stored or applied; null if the disk is not full. */
  private @Nullable DiskFullException diskFull;
  private boolean takesPart = true;

  public DiskHealth(StoreLoop loop, StoreOptions options, RaftLogWriter logWriter, StoreLiveness liveness,
      PeerRegistry peers, MajoritySpace space, OutdatedCopies outdated, DiskMonitor monitor, Environment environment) {
    rank = monitor.rank();
    this.space = space;
    this.outdated = outdated;
    this.monitor = monitor;
    this.loop = loop;
    this.options = options;
    this.logWriter = logWriter;
    this.liveness = liveness;
    this.peers = peers;
    unwritable = new RecurringProblem(environment.events(), environment.clock(), EventLog.Level.WARNING,
        "store-unwritable", "store-writable");
  }

  /** Returns the reason why this store cannot write, or null if it can. Thread-safe. */
  public @Nullable String problem() {
    return problem;
  }

  /** Returns true if this store can vote and store entries, if only those that remove data. */
  public boolean takesPart() {
    return takesPart;
  }

  /** Returns the error for proposals to a region led by this store, or null if it accepts them. */
  public @Nullable RegionException proposalError(RegionPeer peer) {
    DiskFullException cause = logWriter.diskFull() != null ? logWriter.diskFull() : diskFull;
    if (cause == null || !peer.leads()) return null;
    if (peer.succession.leavesWith(Rank.CANNOT_WRITE)) {
      return RegionErrors.busy("the disk of store " + peers.storeId + " is full; region " + peer.region().getId()
          + " is moving to another leader");
    }
    return RegionErrors.diskFull("the disk of store " + peers.storeId + " is full, and no other store can lead: "
        + cause.getMessage());
  }

  private @Nullable DiskFullException findDiskFull() {
    DiskFullException log = logWriter.diskFull();
    if (log != null) return log;
    for (RegionPeer peer : peers.busy()) {
      if (!peer.isClosed() && peer.applier.diskFull() != null) return peer.applier.diskFull();
    }
    return null;
  }

  private static String describe(DiskFullException cause) {
    String text = String.valueOf(cause.getMessage());
    return text.startsWith("the disk is full") ? text : "the disk is full: " + text;
  }

  /** Called when a leader has stepped down because it committed nothing. */
  public void onNoCommits() {
    symptoms.add(Symptom.NO_COMMITS);
  }

  /** Called at each tick. */
  public void check() {
    diskFull = findDiskFull();
    space.check();
    outdated.check();
    checkWritable();
    findSymptoms();
    liveness.setOwnRank(rank.update(symptoms, loop.ticksRun()));
    liveness.onSyncTime(peers.storeId, logWriter.syncMillis());
    symptoms.clear();
    if (logWriter.needsProbe() && space.own() == EngineLog.Space.ENOUGH) probeLog();
  }

  private void checkWritable() {
    String now = diskFull != null
        ? describe(diskFull)
        : logWriter.isHanging()
            ? "the disk hangs: a log write has not completed after "
                + Duration.ofNanos(logWriter.appendingTicks() * options.tick().toNanos()).toSeconds()
                + " s; it may be waiting for a flush or for another file"
            : null;
    takesPart = now == null;
    if (now != null) {
      unwritable.onPresent("store " + peers.storeId + " cannot write and transfers its leaders to stores that can: "
          + now);
    } else if (unwritable.isOpen() && !space.isLacking()) {
      unwritable.onAbsent("store " + peers.storeId + " can write again");
    }
    problem = now == null && space.isLacking()
        ? "the disk is full, and no majority has space; only deletes and pops are accepted"
        : now;
  }

  private void findSymptoms() {
    if (diskFull != null) symptoms.add(Symptom.FULL);
    if (space.deniesMajority()) symptoms.add(Symptom.FULL_WITHOUT_MAJORITY);
    // Disks that fill up together reach their floors at slightly different times, which is no reason to move a leader.
    if (space.own().compareTo(EngineLog.Space.RESERVE) >= 0 && !space.isLacking()) symptoms.add(Symptom.NEARLY_FULL);
    if (monitor.readsSlowly()) symptoms.add(Symptom.SLOW_READS);
    judge(logWriter.syncTicks(), Symptom.SLOW_LOG, 1, RaftLogWriter.HANGING_ELECTIONS);
    judge(monitor.longestOperation().dividedBy(options.tick()), Symptom.SLOW_FILE, SLOW_ELECTIONS, HANGING_ELECTIONS);
    // A follower may lag because it catches up.
    long lagTicks = 0;
    for (RegionPeer peer : peers.busy()) {
      if (!peer.isClosed() && peer.leads()) lagTicks = Math.max(lagTicks, peer.recentApplyLagTicks());
    }
    judge(lagTicks, Symptom.SLOW_APPLYING, SLOW_ELECTIONS, HANGING_ELECTIONS);
  }

  private void judge(long ticks, Symptom slow, long slowElections, long hangingElections) {
    if (ticks >= slowElections * options.electionTicks()) symptoms.add(slow);
    if (ticks > hangingElections * options.electionTicks()) symptoms.add(Symptom.HANGING);
  }

  /** Lets an idle store find out whether its disk is still slow. */
  private void probeLog() {
    for (RegionPeer peer : peers.all()) {
      if (!PeerRegistry.isActive(peer) || !peer.log.hasState() || !peer.snapshots.isIdle()) continue;
      logWriter.add(peer.log, PROBE, () -> {});
      return;
    }
  }
}
