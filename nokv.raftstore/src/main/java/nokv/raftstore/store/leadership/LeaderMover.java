package nokv.raftstore.store.leadership;

import java.util.LinkedHashMap;
import java.util.Map;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.rank.LeaderRule.Decision;
import nokv.raftstore.store.rank.LeaderRule.Facts;
import nokv.raftstore.store.rank.LeaderRule.Request;
import nokv.raftstore.store.rank.OwnRank;
import nokv.raftstore.store.rank.Rank;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.spi.EventLog;

/** Carries out what {@link LeaderRule} decides for leaders that are ill or stalled. Used by the store loop only. */
public final class LeaderMover {
  /** Election timeouts between two transfers of a region, which refuses writes during each. */
  private static final int RETRY_ELECTIONS = 2;
  /** Election timeouts in which a better voter should take over. */
  private static final int WAIT_ELECTIONS = 3;
  /** Election timeouts after stepping down in which the others may elect a leader among themselves. */
  private static final int ABSTAIN_ELECTIONS = 4;

  /** The wait of a leader for a ready voter of a better rank. */
  private record HandOver(long sinceTick, long nextTryTick) {}

  private final StoreLoop loop;
  private final int electionTicks;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final DiskHealth disk;
  private final CommitStalls stalls;
  private final EventLog events;
  private final Map<RegionPeer, HandOver> handOvers = new LinkedHashMap<>();
  /** The ranks with which the sleeping leaders were last compared. */
  private Map<Long, Rank> comparedRanks = Map.of();
  private boolean hasReported;

  public LeaderMover(StoreLoop loop, StoreOptions options, PeerRegistry peers, StoreLiveness liveness, DiskHealth disk,
      CommitStalls stalls, EventLog events) {
    this.loop = loop;
    electionTicks = options.electionTicks();
    this.peers = peers;
    this.liveness = liveness;
    this.disk = disk;
    this.stalls = stalls;
    this.events = events;
  }

  public void tick() {
    Rank own = disk.rank.status().rank();
    if (own == Rank.SOUND) {
      handOvers.clear();
      comparedRanks = Map.of();
      hasReported = false;
      return;
    }
    wakeOutranked(own);
    handOvers.keySet().removeIf(peer -> !leads(peer));
    for (RegionPeer peer : peers.busy()) if (leads(peer) && !peer.ticker.isAsleep()) carryOut(peer, false);
  }

  /** Called a few times in an election timeout. */
  public void checkStalls() {
    for (RegionPeer peer : stalls.check()) carryOut(peer, true);
  }

  private static boolean leads(RegionPeer peer) {
    return PeerRegistry.isActive(peer) && peer.leads();
  }

  private void wakeOutranked(Rank own) {
    Map<Long, Rank> ranks = liveness.ranks();
    ranks.put(peers.storeId, own);
    if (ranks.equals(comparedRanks)) return;
    comparedRanks = ranks;
    for (RegionPeer peer : peers.all()) {
      if (leads(peer) && peer.succession.leavesWith(own)) peer.ticker.wakeInTurn();
    }
  }

  private void carryOut(RegionPeer peer, boolean commitsNothing) {
    long now = loop.ticksRun();
    // The first try waits for the heartbeats of the other stores, whose disks may have failed at the same moment.
    HandOver handOver = handOvers.remove(peer) instanceof HandOver running
        ? running
        : new HandOver(now, now + electionTicks / StoreLiveness.HEARTBEATS_PER_ELECTION + 1);
    OwnRank.Status own = disk.rank.status();
    Decision decision = LeaderRule.decide(new Facts(own.rank(), peer.succession.voters(), Request.NONE, commitsNothing,
        now - handOver.sinceTick > (long) WAIT_ELECTIONS * electionTicks));
    switch (decision.reason()) {
      case NOT_OUTRANKED, REQUESTED -> {}
      case NO_SUCCESSOR -> peer.ticker.wake();
      case SUCCESSOR_LAGS, OUTRANKED -> {
        peer.ticker.wake();
        if (decision.successor() instanceof Peer successor && now >= handOver.nextTryTick) {
          transfer(peer, successor, own);
          handOver = new HandOver(handOver.sinceTick, now + (long) RETRY_ELECTIONS * electionTicks);
        }
        handOvers.put(peer, handOver);
      }
      case WAITED_IN_VAIN -> stepDown(peer);
      case COMMITS_NOTHING -> {
        events.report(EventLog.Level.WARNING, "leader-stalled", "store " + peers.storeId + " steps down in region "
            + peer.region().getId() + ": a majority answers, but has stored no entry for "
            + stalls.ticks(peer) / electionTicks + " election timeouts; check the network between the stores");
        disk.onNoCommits();
        stepDown(peer);
      }
    }
  }

  private void transfer(RegionPeer peer, Peer successor, OwnRank.Status own) {
    // A disk that is full or hangs has its own event.
    if (!hasReported && disk.problem() == null) {
      boolean isPrimary = peers.primary() == peers.storeId;
      events.report(EventLog.Level.WARNING, isPrimary ? "primary-slow" : "leaders-slow",
          "store " + peers.storeId + " hands its regions over, because " + own.reason());
    }
    hasReported = true;
    peer.handle(() -> peer.transferLeadership(successor));
  }

  private void stepDown(RegionPeer peer) {
    // The other voters may need several elections. If this peer ran, it would win again with its longer log.
    peer.stepDown((ABSTAIN_ELECTIONS * electionTicks) << Math.max(0, stalls.timeouts(peer) - 1));
  }
}
