package nokv.raftstore.store;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.api.DiskFullException;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.raft.Proposal;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/*
 * How a store behaves when it cannot write
 *
 * A leader does not need its own disk to send heartbeats. With a full disk it would keep leading and accept no writes,
 * although a majority has space. So it transfers leadership, but only if other stores can write: an election in which
 * no store can vote would make reads fail as well. An empty entry proves it. It is proposed after this store's disk has
 * failed, so every peer that stores it was able to write after that moment; once it is committed, a majority can elect
 * a leader without this store. If all disks are full, the entry stays uncommitted and the leader keeps its role. It
 * also does if its disk hangs and the others are about as slow.
 *
 * The entry also stays uncommitted if a link of this store is broken, although the others could go on without it. So a
 * follower that hears a majority of sound stores says so, and the leader then takes its word instead of the proof. If
 * that follower does not catch up, perhaps because it needs data from the failing disk, the leader steps down. The
 * follower can then vote for a peer with a longer log.
 *
 * A store that cannot store a vote does not campaign either: the clocks of its followers are stopped. A store whose log
 * is writable but whose engine has no space can be elected if there is no other candidate, and transfers leadership as
 * soon as another peer can take it.
 *
 * If no majority has space, the stores take part again with the reserve of their disks, see `DiskReserve`.
 */

/**
 * Detects that this store cannot write and transfers its leaders to other stores. Used by the store loop only, except
 * for {@link #problem()}.
 */
final class DiskHealth {
  /**
   * Election timeouts allowed for a leadership transfer. Until then, writes are refused as busy, so that clients retry.
   */
  private static final int TRANSFER_ELECTIONS = 3;
  private static final byte[] EMPTY_ENTRY = {};

  /**
   * The empty entry that proves that other stores can write.
   *
   * @param nextTry the tick from which on leadership is offered again; 0 = it was not offered yet
   */
  private record WriteProbe(long term, long index, long nextTry) {}

  final DiskReserve reserve;
  private final StoreLoop loop;
  private final StoreOptions options;
  private final RaftLogWriter logWriter;
  private final StoreLiveness liveness;
  private final PeerRegistry peers;
  private final EventLog events;
  private final Map<Long, WriteProbe> probes = new HashMap<>();
  private volatile @Nullable String problem;
  /** As of the last tick: the reason why entries cannot be stored or applied; null if the disk is not full. */
  private @Nullable DiskFullException diskFull;
  private long problemTick;

  DiskHealth(StoreLoop loop, StoreOptions options, RaftLogWriter logWriter, StoreLiveness liveness, PeerRegistry peers,
      DiskReserve reserve, EventLog events) {
    this.reserve = reserve;
    this.loop = loop;
    this.options = options;
    this.logWriter = logWriter;
    this.liveness = liveness;
    this.peers = peers;
    this.events = events;
  }

  /** Returns the reason why this store cannot write, or null if it can. Thread-safe. */
  @Nullable
  String problem() {
    return problem;
  }

  /** Returns true if this store can vote and store entries, if only those that remove data. */
  boolean takesPart() {
    return !peers.unwritable;
  }

  /** Returns the error for proposals to a region led by this store, or null if it accepts them. */
  @Nullable
  RegionException proposalError(RegionPeer peer) {
    DiskFullException cause = logWriter.diskFull() != null ? logWriter.diskFull() : diskFull;
    if (cause == null || !peer.leads()) return null;
    boolean handingOver = !peer.successors().isEmpty()
        && (takesPart() || loop.ticks() - problemTick < (long) TRANSFER_ELECTIONS * options.electionTicks());
    if (handingOver) {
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

  /** Called at each tick. */
  void check() {
    diskFull = findDiskFull();
    reserve.check(diskFull != null);
    String now = diskFull != null
        ? describe(diskFull)
        : logWriter.isHanging()
            ? "the disk hangs: a log write has not completed after "
                + Duration.ofNanos(logWriter.appendingTicks() * options.tick().toNanos()).toSeconds() + " s"
            : null;
    boolean tookPart = takesPart();
    peers.unwritable = now != null;
    if (now == null) {
      if (problem != null && !reserve.isInUse()) {
        events.report(EventLog.Level.INFO, "store-writable", "store " + peers.storeId + " can write again");
      }
      if (problem == null && reserve.isInUse()) wakeLeaders();
      problem = reserve.isInUse() ? "the disk is full, and no majority has space; only deletes are accepted" : null;
      probes.values().removeIf(probe -> probe.nextTry <= loop.ticks());
      return;
    }
    if (problem == null) {
      events.report(EventLog.Level.WARNING, "store-unwritable", "store " + peers.storeId
          + " cannot write and transfers its leaders to stores that can: " + now);
    }
    if (tookPart) {
      problemTick = loop.ticks();
      wakeLeaders();
    }
    problem = now;
    for (RegionPeer peer : peers.busy()) {
      if (PeerRegistry.isActive(peer) && peer.leads() && !peer.ticker.isAsleep()) transferLeadership(peer);
    }
  }

  private void wakeLeaders() {
    for (RegionPeer peer : peers.all()) if (peer.leads()) peer.ticker.wakeInTurn();
  }

  /** Called when a follower hears a majority whose disks have no problem. */
  void onOtherMajority(RegionPeer peer, Peer follower) {
    boolean hearsAll = peer.region().getPeersList().stream()
        .allMatch(other -> other.getStoreId() == peers.storeId || liveness.isPresent(other.getStoreId()));
    if (problem == null || hearsAll || !peer.leads() || peer.node.declinesToLead(follower.getPeerId())) return;
    if (diskFull == null && !reserve.isInUse() && !peer.syncsMuchSlowerThan(follower)) return;
    if (probes.get(peer.region().getId()) instanceof WriteProbe probe && probe.nextTry > 0) {
      if (loop.ticks() < probe.nextTry) return;
      if (probe.term == peer.node.term() && peer.node.matchIndex(follower.getPeerId()) < probe.index) {
        peer.stepDown(TRANSFER_ELECTIONS * options.electionTicks());
        return;
      }
    }
    offer(peer, follower, peer.node.lastIndex());
  }

  private void transferLeadership(RegionPeer peer) {
    // The region may sleep until another store can write; its return wakes the region.
    if (peer.successors().stream().noneMatch(other -> liveness.isPresent(other.getStoreId()))) return;
    peer.ticker.wake();
    long region = peer.region().getId();
    long ticks = loop.ticks();
    WriteProbe probe = probes.get(region);
    if (probe == null || probe.term != peer.node.term()) {
      if (!(peer.node.propose(EMPTY_ENTRY) instanceof Proposal.Appended appended)) return;
      probes.put(region, new WriteProbe(appended.term(), appended.index(), 0));
      peer.scheduleWork();
      return;
    }
    if (ticks < probe.nextTry || peer.node.committed() < probe.index) return;
    List<Peer> candidates = (diskFull != null ? peer.successors() : peer.fasterSuccessors()).stream()
        .filter(other -> peer.node.matchIndex(other.getPeerId()) >= probe.index
            && !peer.node.declinesToLead(other.getPeerId()))
        .toList();
    if (candidates.isEmpty()) return;
    offer(peer, candidates.getFirst(), probe.index);
  }

  private void offer(RegionPeer peer, Peer successor, long probeIndex) {
    probes.put(peer.region().getId(),
        new WriteProbe(peer.node.term(), probeIndex, loop.ticks() + 2L * options.electionTicks()));
    peer.transferLeadership(successor);
    peer.scheduleWork();
  }
}
