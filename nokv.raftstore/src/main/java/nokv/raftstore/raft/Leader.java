package nokv.raftstore.raft;

import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.function.LongUnaryOperator;

/*
 * How a leader works
 *
 * A leader starts its term with an empty entry. Entries of earlier terms are committed together with it, never by
 * counting replicas (thesis 3.6.2). It keeps a `Progress` for each member, which controls the appends it sends.
 * The commit index is the greatest index that a majority has stored (both majorities in a joint state). The leader's
 * own copy counts as soon as its storage has confirmed it.
 *
 * Heartbeat rounds: each broadcast of heartbeats has a number, whose upper bits are the tick at which it was sent.
 * Responses of a majority to a round prove that this node was the leader when it sent the round. Reads requested before
 * are then linearizable at the commit index of that time (thesis 6.4). No member of that majority votes for another
 * node within electionTicks of receiving the round, so for leaseTicks reads need no round of their own (6.4.1).
 * A member whose timeout is shorter than the leader's grants less; the lease ends when no majority grants it.
 *
 * `TimeoutNow` allows its receiver to be elected despite the lease, so the lease ends when that message is sent. The
 * message may be declined or lost, but a copy may also arrive at any later time. It therefore names the leader's last
 * index, and a receiver with a longer log ignores it. A member that stores a later entry then refuses every vote
 * request that the message can cause, because the candidate's log is too short. After a failed transfer the leader
 * appends such an entry, and the lease resumes with the grants of the members that store it. A receiver that does not
 * report its readiness may ignore the index, so the lease stays ended for the term.
 */
final class Leader implements NodeRole {
  private static final int TICK_SHIFT = 24;

  private final RaftNode node;
  private final RaftLog log;
  private final RaftOptions options;
  private final ProgressTracker peers;
  private final ReadQueue reads = new ReadQueue();
  private final LongUnaryOperator matchOf;
  private final LongUnaryOperator roundOf;
  private final LongUnaryOperator leaseEndOf;
  private JointConfig quorum;
  private long ticks = 1;
  private int heartbeatElapsed;
  private long round;
  /** The last tick that a majority has granted; 0 = none. */
  private long leaseEnd;
  /** The last index at the last {@code TimeoutNow}; negative = none was sent. */
  private long transferIndex = -1;
  /** True if a {@code TimeoutNow} may take effect for the rest of the term. */
  private boolean leaseOver;
  /** The target of a leadership transfer; 0 = none. */
  private long transferee;
  /**
   * Index of the last configuration change. Only one may be in progress: a new one is refused until this index is
   * applied.
   */
  private long pendingChangeIndex;
  private long uncommittedBytes;

  Leader(RaftNode node) {
    this.node = node;
    log = node.log();
    options = node.options();
    peers = new ProgressTracker(options.maxInflightMessages(), options.maxInflightBytes());
    matchOf = peers::match;
    roundOf = peers::round;
    leaseEndOf = id -> peers.match(id) > transferIndex ? peers.leaseEnd(id) : 0;
    quorum = node.configuration().quorum();
    peers.updateConfiguration(node.configuration(), log.lastIndex() + 1, false);
    // The entries of earlier terms may contain a configuration change.
    pendingChangeIndex = log.lastIndex();
    var self = peers.find(node.id());
    if (self != null) {
      self.acknowledged(log.lastIndex());
      self.becomeReplicate();
      self.recentlyActive(true);
    }
  }

  void begin() {
    append(LogEntry.empty());
    broadcastAppend();
  }

  @Override
  public RoleKind kind() {
    return RoleKind.LEADER;
  }

  ProgressTracker peers() {
    return peers;
  }

  @Override
  public void tick() {
    ticks++;
    node.electionElapsed(node.electionElapsed() + 1);
    if (node.electionElapsed() >= node.quorumTicks()) {
      node.electionElapsed(0);
      if (options.checkQuorum()) {
        if (!isQuorumActive()) {
          node.becomeFollower(node.term(), 0);
          return;
        }
        forgetActivity();
      }
      abortTransfer();
      if (isNewVoter()) maybeLeaveJoint();
      else transferToBestPeer();
    }
    if (++heartbeatElapsed >= options.heartbeatTicks()) broadcastHeartbeat();
  }

  void skip(int missed) {
    ticks += missed;
  }

  /** Continues after the group has slept. The next tick sends heartbeats. */
  void resume(int slept) {
    skip(slept);
    heartbeatElapsed = options.heartbeatTicks();
    forgetActivity();
  }

  /** Returns true if a majority has responded since {@link #forgetActivity}. */
  boolean isQuorumActive() {
    var active = new HashMap<Long, Boolean>();
    for (var peer : peers.all()) active.put(peer.id, peer.isRecentlyActive());
    return quorum.voteResult(active) == VoteResult.WON;
  }

  private void forgetActivity() {
    for (var peer : peers.all()) peer.recentlyActive(peer.id == node.id());
  }

  boolean isIdle() {
    for (var peer : peers.all()) if (peer.state() == Progress.State.SNAPSHOT) return false;
    return transferee == 0;
  }

  @Override
  public void step(Message message) {
    if (message instanceof Message.ReadIndex request) {
      read(request);
      return;
    }
    var peer = peers.find(message.from());
    if (peer == null) return;
    switch (message) {
      case Message.AppendResponse response -> {
        peer.recentlyActive(true);
        if (response.rejected()) onAppendRejected(peer, response);
        else if (!response.onlyAnnouncesTerm()) onAppendAcknowledged(peer, response.index());
      }
      case Message.HeartbeatResponse response -> onHeartbeatResponse(peer, response.round());
      default -> {}
    }
  }

  // Proposals

  Proposal propose(LogEntry entry) {
    if (peers.find(node.id()) == null) return new Proposal.Refused(Proposal.Reason.NOT_MEMBER);
    if (transferee != 0) return new Proposal.Refused(Proposal.Reason.TRANSFERRING);
    long bytes = entry.data().length;
    if (uncommittedBytes > 0 && bytes > 0 && uncommittedBytes + bytes > options.maxUncommittedBytes())
      return new Proposal.Refused(Proposal.Reason.BUSY);
    if (entry.isChange()) {
      if (options.validateChanges() && !isAllowed(ConfChange.decode(entry.data()))) entry = LogEntry.empty();
      else beginChange();
    }
    append(entry);
    broadcastAppend();
    return new Proposal.Appended(node.term(), log.lastIndex());
  }

  private void beginChange() {
    assert !options.validateChanges() || pendingChangeIndex <= log.applied() : "the peers change one step at a time";
    pendingChangeIndex = log.lastIndex() + 1;
  }

  private boolean isAllowed(ConfChange change) {
    return pendingChangeIndex <= log.applied() && change.leavesJoint() == node.configuration().isJoint();
  }

  private void append(LogEntry entry) {
    assert transferee == 0 : "the log does not grow during a transfer";
    assert !entry.isChange() || !options.validateChanges() || hasAppliedEarlierTerms()
        : "an entry of an earlier term may be another change";
    uncommittedBytes += entry.data().length;
    log.append(entry.at(node.term(), log.lastIndex() + 1));
    node.send(Message.AppendResponse.accepted(node.id(), node.id(), node.term(), log.lastIndex()));
  }

  private boolean hasAppliedEarlierTerms() {
    return log.term(log.applied() + 1) == node.term() || log.term(log.applied()) == node.term();
  }

  void releaseUncommitted(List<LogEntry> applied) {
    for (var entry : applied) uncommittedBytes -= entry.data().length;
    // Entries of earlier terms were never counted.
    uncommittedBytes = Math.max(0, uncommittedBytes);
  }

  /**
   * Proposes to leave a joint configuration once it is in effect. The proposal fails during a leadership transfer and
   * is repeated when more entries are applied. A leader that is not among the new voters transfers its leadership
   * instead. If it left, and the other members did not learn that this is committed, they might need its vote but could
   * not get it, because its log is longer.
   */
  void maybeLeaveJoint() {
    if (!node.configuration().autoLeave() || log.applied() < pendingChangeIndex) return;
    if (isNewVoter()) propose(LogEntry.proposed(LogEntry.Kind.CHANGE, ConfChange.leaveJoint().encode()));
    else if (transferee == 0) transferToBestPeer();
  }

  private boolean isNewVoter() {
    return node.configuration().voters().contains(node.id());
  }

  private void transferToBestPeer() {
    successors().stream().filter(node.configuration().voters()::contains).findFirst().ifPresent(this::transfer);
  }

  void onConfigurationChanged() {
    peers.updateConfiguration(node.configuration(), Math.max(log.lastIndex(), 1), true);
    quorum = node.configuration().quorum();
    leaseEnd = quorum.committedIndex(leaseEndOf);
    if (!node.configuration().isVoter(node.id()) || node.configuration().voters().isEmpty()) return;
    if (maybeCommit()) {
      onCommitted();
    } else {
      for (var peer : peers.all()) if (peer.id != node.id()) maybeSendAppend(peer, false);
    }
    if (!node.configuration().isVoter(transferee)) abortTransfer();
    // A smaller majority may have confirmed them already, and a sole voter gets no further response.
    reads.confirmed(quorum.committedIndex(roundOf), this::answer);
  }

  // Replication

  void sendAppends() {
    for (var peer : peers.all()) while (peer.id != node.id() && maybeSendAppend(peer, false)) {}
  }

  private void broadcastAppend() {
    for (var peer : peers.all()) if (peer.id != node.id()) maybeSendAppend(peer, true);
  }

  /**
   * Sends the next entries to a peer, or a snapshot if they are no longer in the log. Returns false if there is nothing
   * to send or the peer is paused.
   */
  private boolean maybeSendAppend(Progress peer, boolean evenIfEmpty) {
    if (peer.isPaused()) return false;
    long previous = peer.next() - 1;
    long previousTerm = log.term(previous);
    if (previousTerm == Storage.UNKNOWN_TERM) return maybeSendSnapshot(peer);
    // With a full window only an empty append may be sent. Its response shows whether the earlier ones were lost.
    boolean full = peer.state() == Progress.State.REPLICATE && peer.inflights().isFull();
    List<LogEntry> entries = full ? List.of() : log.entriesFrom(peer.next(), options.maxMessageBytes());
    if (entries == null) return maybeSendSnapshot(peer);
    if (entries.isEmpty() && !evenIfEmpty) return false;
    long bytes = 0;
    for (var entry : entries) bytes += entry.data().length;
    node.send(new Message.Append(node.id(), peer.id, node.term(), previous, previousTerm, entries, log.committed()));
    peer.sent(entries.size(), bytes);
    peer.sentCommit(log.committed());
    return true;
  }

  private boolean maybeSendSnapshot(Progress peer) {
    if (!peer.isRecentlyActive()) return false;
    var snapshot = log.snapshot();
    if (snapshot == null) return false;
    peer.becomeSnapshot(snapshot.index());
    node.send(new Message.InstallSnapshot(node.id(), peer.id, node.term(), snapshot));
    return true;
  }

  private void onAppendRejected(Progress peer, Message.AppendResponse response) {
    // The terms in this leader's log may show that the logs cannot match at the hint either.
    long hint = response.hintTerm() > 0 ? log.lastIndexNotAbove(response.hintTerm(), response.hint()) : response.hint();
    if (!peer.refused(response.index(), hint)) return;
    if (peer.state() == Progress.State.REPLICATE) peer.becomeProbe();
    maybeSendAppend(peer, true);
  }

  private void onAppendAcknowledged(Progress peer, long index) {
    // An old acknowledgement still ends probing, because it proves that the logs match.
    if (!peer.acknowledged(index) && !(peer.match() == index && peer.state() == Progress.State.PROBE)) return;
    switch (peer.state()) {
      case PROBE -> peer.becomeReplicate();
      case SNAPSHOT -> {
        // The peer may have installed a different snapshot. Replication can continue if the log still holds the next
        // entry.
        if (peer.match() + 1 >= log.firstIndex()) {
          peer.becomeProbe();
          peer.becomeReplicate();
        }
      }
      case REPLICATE -> peer.inflights().freeTo(index);
    }
    boolean self = peer.id == node.id();
    if (maybeCommit()) {
      onCommitted();
    } else if (!self && peer.canRaiseCommit(log.committed())) {
      maybeSendAppend(peer, true);
    }
    if (self) return;
    while (maybeSendAppend(peer, false)) {}
    if (peer.id == transferee && peer.match() == log.lastIndex()) sendTimeoutNow(peer);
  }

  long majorityIndex() {
    return quorum.committedIndex(matchOf);
  }

  private boolean maybeCommit() {
    long index = majorityIndex();
    if (index <= log.committed() || log.term(index) != node.term()) return false;
    log.commitTo(index);
    return true;
  }

  private void onCommitted() {
    assert hasCommittedInTerm() : "a leader commits earlier terms only with an entry of its own";
    answerEarlyReads();
    broadcastAppend();
  }

  void unreachable(long id) {
    var peer = peers.find(id);
    if (peer != null && peer.state() == Progress.State.REPLICATE) peer.becomeProbe();
  }

  void snapshotEnded(long id) {
    var peer = peers.find(id);
    if (peer == null || peer.state() != Progress.State.SNAPSHOT) return;
    // Probes after the snapshot even if that has failed. A peer refuses a snapshot whose entries it has, and only an
    // append finds that out.
    peer.becomeProbe();
    // If the snapshot was sent, the peer's acknowledgement resumes replication. If it failed, the next heartbeat
    // response triggers the probe.
    peer.pause();
  }

  // Leadership

  /** See {@link RaftNode#successors}. */
  List<Long> successors() {
    return Arrays.stream(peers.all()).filter(peer -> peer.id != node.id() && node.configuration().isVoter(peer.id))
        .sorted(Comparator.comparing((Progress peer) -> peer.readiness() == Readiness.DECLINES)
            .thenComparingInt(Progress::transfers).thenComparingLong(peer -> -peer.match()))
        .map(peer -> peer.id).toList();
  }

  void onReadiness(long id, Readiness readiness) {
    var peer = peers.find(id);
    if (peer == null) return;
    peer.readiness(readiness);
    if (readiness == Readiness.DECLINES && id == transferee) abortTransfer();
  }

  void transfer(long to) {
    var peer = peers.find(to);
    if (peer == null || !node.configuration().isVoter(to) || to == transferee) return;
    if (to == node.id()) abortTransfer();
    if (to == node.id() || peer.readiness() == Readiness.DECLINES) return;
    transferee = to;
    peer.countTransfer();
    node.electionElapsed(0);
    if (peer.match() == log.lastIndex()) sendTimeoutNow(peer);
    else maybeSendAppend(peer, true);
  }

  private void sendTimeoutNow(Progress peer) {
    assert peer.match() == log.lastIndex() : "a successor has the whole log";
    transferIndex = log.lastIndex();
    leaseEnd = 0;
    if (peer.readiness() == Readiness.UNKNOWN) leaseOver = true;
    node.send(new Message.TimeoutNow(node.id(), peer.id, node.term(), transferIndex));
    assert leaseTicksLeft() < 0 : "a hand-over ends the lease";
  }

  private void abortTransfer() {
    transferee = 0;
    if (options.leaseReads() && !leaseOver && transferIndex == log.lastIndex()) propose(LogEntry.empty());
  }

  private void broadcastHeartbeat() {
    heartbeatElapsed = 0;
    round = Math.max(round + 1, ticks << TICK_SHIFT);
    for (var peer : peers.all()) {
      if (peer.id == node.id()) {
        onRoundAnswered(peer, round);
        continue;
      }
      long commit = Math.min(peer.match(), log.committed());
      node.send(new Message.Heartbeat(node.id(), peer.id, node.term(), commit, round));
      peer.sentCommit(commit);
    }
  }

  private void onHeartbeatResponse(Progress peer, long answeredRound) {
    peer.recentlyActive(true);
    peer.resume();
    // Sends an empty append even to a peer with a full window or in state PROBE. Its response resumes replication if
    // appends were lost.
    if (peer.match() < log.lastIndex() || peer.state() == Progress.State.PROBE) maybeSendAppend(peer, true);
    onRoundAnswered(peer, answeredRound);
    leaseEnd = quorum.committedIndex(leaseEndOf);
    assert leaseEnd <= ticks + options.leaseTicks() : "a lease counts from the heartbeat that has asked for it";
    assert leaseEnd == 0 || majorityIndex() > transferIndex : "a late hand-over must not be able to win an election";
    reads.confirmed(quorum.committedIndex(roundOf), this::answer);
  }

  private void onRoundAnswered(Progress peer, long answeredRound) {
    peer.answered(answeredRound);
    peer.extendLease(answeredRound >>> TICK_SHIFT, options.leaseTicks());
  }

  // Reads

  boolean read(Message.ReadIndex request) {
    // Until an entry of this term is committed, the commit index may be lower than the index committed by an earlier
    // leader, or by this node before a restart.
    if (!hasCommittedInTerm()) return reads.addEarly(request);
    if (leaseTicksLeft() >= 0) {
      answer(request, log.committed());
      return true;
    }
    return readByRound(request);
  }

  private boolean readByRound(Message.ReadIndex request) {
    if (!reads.add(round + 1, log.committed(), request)) return false;
    broadcastHeartbeat();
    return true;
  }

  private void answerEarlyReads() {
    if (hasCommittedInTerm()) reads.takeEarly().forEach(this::read);
  }

  private boolean hasCommittedInTerm() {
    return log.term(log.committed()) == node.term();
  }

  /**
   * Returns the number of further ticks in which no other leader can be elected; negative if one may be already. This
   * relies on accurate ticks, see docs/internals/raft.md.
   */
  long leaseTicksLeft() {
    if (node.configuration().isSingleVoter() && node.configuration().isVoter(node.id())) return Integer.MAX_VALUE;
    if (!options.leaseReads() || leaseOver) return -1;
    return leaseEnd - ticks;
  }

  private void answer(Message.ReadIndex request, long index) {
    assert hasCommittedInTerm() : "a leader knows the commit index only after an entry of its own term";
    if (request.from() == node.id()) node.outbox().readState(new ReadState(request.context(), index));
    else node.send(new Message.ReadIndexResponse(node.id(), request.from(), node.term(), request.context(), index));
  }
}
