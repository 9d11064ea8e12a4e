package nokv.raftstore.store.peer;

import java.util.List;
import java.util.function.Predicate;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.RoleKind;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionTransitions;

/*
 * How regions sleep
 *
 * A sleeping peer gets no ticks. It wakes for a request or a message, or in its turn (ElectionQueue). Peers start
 * asleep. On waking, the node learns how long it has slept, so a lease and the promise not to vote end on time.
 *
 * A leader falls asleep soon after its work, and notifies the others. It does not wait for members whose stores are not
 * present (StoreLiveness). A peer that gets nowhere falls asleep too: a leader with a member that does not catch up,
 * and any other peer that hears from no leader.
 *
 * What keeps a sleeping region available: a peer that sleeps with something left to do is *unsettled*, and waits for a
 * turn whenever that has a chance of success. It is unsettled after a start, after a failed attempt, if it has left a
 * member behind, and when its leader is gone or a store of its region was away for long. A request wakes any peer. A
 * woken peer without a leader campaigns at once if it is its group's candidate; any other wakes the rest of the group
 * and campaigns after its timeout, as usual. So peers that wake together do not split their votes.
 *
 * How a busy processor is told apart from a silent leader
 *
 * After a pause of this process, the messages of the leader wait unread. So only a few ticks of each round count
 * towards an election or a quorum check; the others only end the lease. If this process gets little processor time, its
 * elections take longer accordingly. Nor do ticks count in which a peer waits for a store that is known to be slow
 * (StoreLiveness). In turn, followers do not wait for their timeouts once the leader's store counts as silent.
 */

/** Ticks the raft node of a peer, and decides when the peer sleeps and wakes. Used by the store loop only. */
public final class PeerTicker {
  /** Election timeouts after which a peer without requests gives up and waits for another turn. */
  static final int ATTEMPT_ELECTIONS = 4;
  /** Election timeouts without a leader after which a peer may have missed its removal. */
  private static final int MISSED_ELECTIONS = 2;
  /** Minimum number of rounds in an election timeout. */
  private static final int ROUNDS_PER_ELECTION = 4;
  /** Keeps the endless lease of a single voter within the range of a clock. */
  private static final int MAX_LEASE_TICKS = 50_000;
  /** Spreads region ids, which are allocated in steps, evenly (Fibonacci hashing). */
  private static final long SPREAD = 0x9E3779B97F4A7C15L;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final RaftLogWriter logWriter;
  private final StoreLiveness liveness;
  private final ElectionQueue queue;
  private final RegionPeer peer;
  private long lastTick;
  /** The leaps of the wall clock that the node has been told of. */
  private long leapNanos;
  /** Ticks without a request, and without work of this leader or a message of another. */
  private long quietTicks;
  private boolean asleep;
  private long wokenTick;
  /** The last tick in which this peer has led, or has got a message of a leader. */
  private long ledTick;
  /** The value of {@link StoreLoop#ticksRun} when the peer fell asleep. */
  private long asleepSince;
  private boolean unsettled;
  /** The store that should lead in the first term, according to the topology; 0 if there is none. */
  private long firstLeader;

  PeerTicker(StoreLoop loop, StoreOptions options, RaftLogWriter logWriter, StoreLiveness liveness,
      ElectionQueue queue, RegionPeer peer) {
    this.loop = loop;
    this.options = options;
    this.logWriter = logWriter;
    this.liveness = liveness;
    this.queue = queue;
    this.peer = peer;
    lastTick = loop.ticks();
    wokenTick = lastTick;
  }

  public boolean isAsleep() {
    return asleep;
  }

  /** Returns true if the peer is awake and has had no leader for a while, although its group could elect one. */
  boolean missesLeader() {
    return !asleep && loop.ticks() - Math.max(wokenTick, ledTick) > (long) MISSED_ELECTIONS * options.electionTicks()
        && hasMajority();
  }

  boolean hasHadLeaderAfter(long tick) {
    return ledTick > tick;
  }

  /** Returns the end of the node's lease, for {@link Lease#setEnd}. */
  long leaseEnd() {
    long left = Math.min(peer.node.leaseTicksLeft(), MAX_LEASE_TICKS);
    return left < 0 ? Lease.NONE : loop.nanosAt(lastTick + left + 1) + leapNanos;
  }

  // Waking

  /** Wakes the peer for a request or a command, and keeps it awake. An election may have to wait for its turn. */
  public void wake() {
    quietTicks = 0;
    if (!asleep) return;
    if (lacksLeader() && hasMajority()) {
      unsettled = true;
      queue.addRequested(peer);
    } else {
      rouse();
    }
  }

  /** Wakes the peer now, so that it gets in contact with its group. */
  public void rouse() {
    if (!asleep || peer.isClosed()) return;
    resume();
    if (lacksLeader()) peer.node.dropLeader();
    seekLeader();
  }

  /** Lets a sleeping peer wake in its turn, as soon as a majority of its group is present. */
  public void wakeInTurn() {
    if (!asleep || peer.isClosed()) return;
    unsettled = true;
    if (hasMajority()) {
      queue.add(peer, lacksLeader() && isCandidate());
      return;
    }
    queue.remove(peer);
    if (peer.leader() != null && lacksLeader()) {
      peer.node.dropLeader();
      peer.scheduleWork();
    }
  }

  /** Called before the node gets a message. Returns false if the message is to be dropped. */
  boolean onMessage(Message message) {
    // A response to the last heartbeat needs no reaction.
    if (message instanceof Message.HeartbeatResponse) return !asleep;
    boolean slept = asleep;
    if (slept) resume();
    if (message instanceof Message.Append || message instanceof Message.Heartbeat
        || message instanceof Message.InstallSnapshot) {
      quietTicks = 0;
      ledTick = loop.ticks();
      // The ticks before this message must not count against the promise that the node gives for it.
      if (message.term() >= peer.node.term() && loop.ticks() > lastTick) passMissedTicks();
      return true;
    }
    Peer leading = peer.leader();
    if (peer.leads()) return true;
    if (message instanceof Message.VoteRequest request && (leading == null || liveness.isOverdue(leading))) {
      onCandidate(request);
      return true;
    }
    if (leading == null) return true;
    // A leader that asks for votes has restarted or stepped down.
    boolean resigned = message instanceof Message.VoteRequest && message.from() == leading.getPeerId()
        && message.term() > peer.node.term();
    if (resigned || (slept && liveness.isOverdue(leading))) peer.node.dropLeader();
    else if (slept) seekLeader();
    return true;
  }

  /** A candidate that lacks entries of this peer, as a spare follower does (PeerAppends), needs it to campaign. */
  private void onCandidate(Message.VoteRequest request) {
    peer.node.dropLeader();
    if (request.pre() && peer.node.isFollowerAheadOf(request) && liveness.isPresent(peer.self().getStoreId())) {
      peer.node.campaign();
    }
  }

  /** Called when the state of a store has changed that has a peer of this region. */
  void onStoreChanged(StoreLiveness.Event event) {
    boolean returned = event != StoreLiveness.Event.LEFT;
    if (!asleep) {
      // The vote of that store may have been missing.
      if (returned && peer.leader() == null) seekLeader();
      if (!returned && peer.leader() != null && lacksLeader()) {
        peer.node.dropLeader();
        seekLeader();
      }
      return;
    }
    unsettled |= event == StoreLiveness.Event.RETURNED_LATE
        || (peer.leads() ? !hasMajority() : peer.leader() != null && lacksLeader());
    if (unsettled && (returned || !peer.leads())) wakeInTurn();
  }

  /** Called when the peer has applied a change of its region. A majority may be present now. */
  void onRegionChanged() {
    if (unsettled) wakeInTurn();
  }

  private void resume() {
    asleep = false;
    wokenTick = loop.ticks();
    if (unsettled) queue.remove(peer);
    unsettled = false;
    quietTicks = 0;
    passMissedTicks();
    if (peer.leads()) {
      for (Peer other : peer.region().getPeersList()) {
        if (liveness.hasLostMessages(other.getStoreId(), asleepSince)) peer.node.reportUnreachable(other.getPeerId());
      }
    }
    peer.scheduleWork();
  }

  private void passMissedTicks() {
    long now = loop.ticks();
    peer.node.resume(Math.max(0, now - lastTick));
    lastTick = now;
  }

  private void seekLeader() {
    // A candidate waits for its votes: a store with a very slow disk leaves and returns with each one that it stores.
    if (peer.leads() || peer.node.softState().role() == RoleKind.CANDIDATE) return;
    Peer leading = peer.leader();
    if (leading != null) peer.notify(leading, note -> note.setLost(true));
    else if (isCandidate()) peer.node.campaign();
    else peer.notifyOthers(note -> note.setLost(true));
    peer.scheduleWork();
  }

  private boolean lacksLeader() {
    Peer leading = peer.leader();
    return leading == null || liveness.isGone(leading);
  }

  /** Returns true if this peer and the voters on present stores are a majority. */
  boolean hasMajority() {
    return hasMajority(true);
  }

  /** Like {@link #hasMajority()}, but this peer counts only if its own store can write. */
  public boolean hasWritingMajority() {
    return hasMajority(liveness.isPresent(peer.self().getStoreId()));
  }

  private boolean hasMajority(boolean withSelf) {
    return isMajority(member -> member.getPeerId() == peer.peerId ? withSelf : isAvailable(member));
  }

  /** Returns true if a majority of the voters fulfils a condition. */
  public boolean isMajority(Predicate<Peer> counts) {
    int surplus = 0;
    for (Peer member : peer.region().getPeersList()) {
      if (!member.getLearner()) surplus += counts.test(member) ? 1 : -1;
    }
    return surplus > 0;
  }

  private boolean isAvailable(Peer member) {
    return liveness.isPresent(member.getStoreId()) && !liveness.isGone(member);
  }

  /**
   * Returns true if this peer should be the first to campaign. All peers usually agree on it: the last leader keeps its
   * role if it can, and the others share the regions of one that is gone, unless the leaders stay together.
   */
  private boolean isCandidate() {
    if (!liveness.isPresent(peer.self().getStoreId())) return false;
    if (firstLeader != 0 && peer.node.term() == RegionTransitions.FIRST_TERM) {
      return firstLeader == peer.self().getStoreId();
    }
    List<Peer> voters = peer.region().getPeersList().stream().filter(each -> !each.getLearner() && isAvailable(each))
        .toList();
    long vote = peer.node.hardState().vote();
    if (voters.stream().anyMatch(each -> each.getPeerId() == vote)) return vote == peer.peerId;
    if (peer.staysWithPrimary()) return voters.stream().noneMatch(each -> each.getStoreId() < peer.self().getStoreId());
    long spread = (peer.region().getId() * SPREAD) >>> Integer.SIZE;
    return !voters.isEmpty() && voters.get((int) (spread % voters.size())).getPeerId() == peer.peerId;
  }

  // Falling asleep

  /**
   * Lets a new peer sleep until its turn.
   *
   * @param leader the store that the topology names as the first leader; 0 after the first start. The peers on other
   *     stores do not wait for a turn yet
   */
  void startAsleep(long leader) {
    firstLeader = leader;
    sleep(leader == 0 || leader == peer.self().getStoreId());
  }

  /** Called when a leader has announced that it falls asleep. If this peer lags, the leader will wake it again. */
  public void onLeaderSleeps(Peer leader) {
    if (peer.follows(leader) && !asleep && peer.mayFallAsleep()) sleep(false);
  }

  private void sleep(boolean workLeft) {
    asleep = true;
    asleepSince = loop.ticksRun();
    unsettled = workLeft;
    // The last message of a leader may have arrived after the last tick, and its promise counts from then.
    if (!peer.leads()) lastTick = loop.ticks();
    queue.endTurn(peer);
  }

  private void sleepIfQuiet() {
    // Before the next heartbeat, whose round takes more messages than the notice.
    if (quietTicks < Math.max(1, options.heartbeatTicks() - 1) || !peer.mayFallAsleep()) return;
    boolean givesUp = quietTicks >= (long) ATTEMPT_ELECTIONS * peer.node.quorumTicks();
    if (peer.leads()) {
      sleepAsLeader(givesUp);
    } else if (givesUp || (quietTicks >= options.electionTicks() - 1 && lacksLeader() && !hasMajority())) {
      peer.node.dropLeader();
      sleep(true);
      wakeInTurn();
    }
  }

  private void sleepAsLeader(boolean givesUp) {
    if (!peer.isQuiet() || !peer.node.isQuorumActive()) return;
    boolean lagging = false;
    boolean missing = false;
    for (Peer member : peer.region().getPeersList()) {
      if (member.getPeerId() == peer.peerId) continue;
      if (liveness.isPresent(member.getStoreId())) lagging |= !peer.node.isUpToDate(member.getPeerId());
      else missing = true;
    }
    boolean queued = peer.snapshots.isWaitingToSend();
    if (lagging && !givesUp && !queued) return;
    sleep(lagging || missing);
    peer.notifyOthers(
        note -> note.setSleep(true).setCommittedIndex(peer.node.committed()).setCommittedTerm(peer.node.term()));
    if (lagging && !queued) wakeInTurn();
  }

  // Ticks

  /** Advances time, unless the peer is asleep. */
  void tick() {
    if (peer.leads()) endLeaseAfterLeap();
    long now = loop.ticks();
    if (asleep || now <= lastTick) return;
    if (peer.leads()) ledTick = now;
    if (peer.takeLeaseUsed()) quietTicks = 0;
    // Before the tick: its heartbeat could arrive after the sleep notice and wake the other peers again.
    sleepIfQuiet();
    if (asleep) return;
    long due = Math.min(now - lastTick, Math.max(1, options.electionTicks() / ROUNDS_PER_ELECTION));
    if (awaitsSlowStore()) peer.node.extendTimeout((int) due);
    peer.node.skip((int) Math.min(now - lastTick - due, Integer.MAX_VALUE));
    lastTick = now;
    // While a peer stores a vote, another election would only make that vote useless. While it cannot store one, it
    // must not campaign.
    boolean waits = !peer.leads() && (peer.isStoring() || !logWriter.canStoreVotes());
    if (peer.leads()) quietTicks = peer.isQuiet() ? quietTicks + due : 0;
    else if (!waits || !logWriter.canStoreVotes()) quietTicks += due;
    if (waits) return;
    for (; due > 0; due--) peer.node.tick();
    peer.appends.tick();
    // Proposals wait for the entries before them, so that they share one. On a slow disk that costs a further sync.
    if (peer.leads() && logWriter.appendingTicks() > 1) peer.proposals.propose();
  }

  /** The machine may have been suspended. Responses to earlier heartbeats must not renew the lease either. */
  private void endLeaseAfterLeap() {
    long leaps = loop.leaseClock.leapNanos();
    if (leaps != leapNanos) peer.node.skip(options.electionTicks());
    leapNanos = leaps;
  }

  private boolean awaitsSlowStore() {
    if (!peer.leads()) return peer.leader() instanceof Peer leading && liveness.isLate(leading.getStoreId());
    for (Peer member : peer.region().getPeersList()) {
      if (liveness.isLate(member.getStoreId())) return !peer.node.isQuorumActive();
    }
    return false;
  }
}
