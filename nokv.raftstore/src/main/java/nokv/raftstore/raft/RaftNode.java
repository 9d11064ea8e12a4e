package nokv.raftstore.raft;

import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/*
 * How the core works
 *
 * A node is a function of its inputs: messages ({@code step}), time ({@code tick}), and commands ({@code propose},
 * {@code campaign}, ...). Each input changes the state in memory and may produce output. The driver checks
 * {@code hasReady} and takes the output with {@code ready}. A vote or an acknowledgement leaves the node only together
 * with the state that has to be stored first.
 *
 * Time is counted in ticks, and randomness is passed in. A whole cluster can therefore run in one thread from one seed.
 *
 * Terms: a message with a higher term makes its receiver a follower in that term; a message with a lower term is
 * dropped. There are two exceptions. Pre-votes refer to a term that may never start (thesis 9.6). Vote requests are
 * ignored if a leader was active within the election timeout (checkQuorum), because they would depose a working leader
 * (thesis 4.2.3).
 *
 * Safety depends on these rules: a node votes once per term, and stores the vote before sending it. It votes only for a
 * node whose log is at least as complete as its own ({@code RaftLog}). It acknowledges only stored entries. A leader
 * never overwrites its own entries, and counts replicas only for entries of its own term ({@code Leader}; thesis
 * 3.6.2).
 */
/**
 * One node of one raft group. Not thread-safe. An exception means a violated invariant or a storage failure: discard
 * the node.
 */
public final class RaftNode {
  private static final int MAX_DOUBLINGS = 3;
  /** Election timeouts without a further mistake after which the timeout is halved again. */
  private static final int CALM_ELECTIONS = 50;

  private final RaftOptions options;
  private final RandomGenerator random;
  private final RaftLog log;
  private final Outbox outbox;
  private Configuration configuration;
  /** Index of the entry or snapshot with the current configuration, or the applied index at the start of the node. */
  private long configurationIndex;
  private NodeRole role = new Follower(this);
  private long term;
  private long vote;
  private long leader;
  /**
   * Ticks since the last message of a leader, the start of an election or a granted vote. For a leader: ticks since its
   * last quorum check.
   */
  private int electionElapsed;
  private int electionTimeout;
  /**
   * With lease reads: remaining ticks for which this node refuses to vote, because it may have confirmed a leader's
   * lease. Independent of later changes of its term.
   */
  private int leasePromiseTicks;
  /** Remaining ticks in which this node starts no election, because it has stepped down. */
  private int abstainTicks;
  /** Doublings of the election timeout, because nodes that seemed to be silent were only slow. */
  private int doublings;
  /** Ticks since the term has changed. */
  private int termTicks;
  /** Ticks since {@link #doublings} has changed. */
  private int calmTicks;
  /** True if the current campaign has begun because no leader was heard for an election timeout. */
  private boolean timedOut;

  /**
   * Starts a node from its stored state.
   *
   * @param applied the greatest index applied to the application's state; at least the stored log's
   *     {@code firstIndex - 1}
   */
  public RaftNode(RaftOptions options, Storage storage, long applied, RandomGenerator random) {
    this.options = options;
    this.random = random;
    log = new RaftLog(storage, !options.asyncStorage(), options.maxApplyBytes());
    var hard = storage.hardState();
    configuration = storage.configuration();
    configurationIndex = applied;
    term = hard.term();
    vote = hard.vote();
    log.commitTo(hard.commit());
    log.appliedTo(applied, 0);
    leasePromiseTicks = options.leaseReads() && storage.hasState() ? options.electionTicks() : 0;
    becomeFollower(term, 0);
    outbox = new Outbox(this, options.asyncStorage(), softState(), hardState());
  }

  /** Advances the time by one tick. */
  public void tick() {
    if (leasePromiseTicks > 0) leasePromiseTicks--;
    if (abstainTicks > 0) abstainTicks--;
    termTicks++;
    if (doublings > 0 && ++calmTicks > CALM_ELECTIONS * options.electionTicks()) {
      doublings--;
      calmTicks = 0;
    }
    role.tick();
  }

  /**
   * Adds ticks in which this node did not run, because its process was stopped or had no processor. They end a lease,
   * but do not count as silence of the other nodes, whose messages may be unread.
   */
  public void skip(int ticks) {
    if (role instanceof Leader leading) leading.skip(ticks);
  }

  /**
   * Adds ticks in which the whole group has slept. They end a lease and the promise given for one, but do not count as
   * silence of the other nodes: the timeouts start anew.
   */
  public void resume(long ticks) {
    int slept = (int) Math.min(ticks, options.electionTicks());
    leasePromiseTicks = (int) Math.max(0, leasePromiseTicks - ticks);
    abstainTicks = (int) Math.max(0, abstainTicks - ticks);
    termTicks += slept;
    long calmPeriod = (long) CALM_ELECTIONS * options.electionTicks();
    doublings = (int) Math.max(0, doublings - (calmTicks + ticks) / calmPeriod);
    calmTicks = (int) ((calmTicks + ticks) % calmPeriod);
    restartElectionTimeout();
    if (role instanceof Leader leading) leading.resume(slept);
  }

  /** Postpones the next election or quorum check by some ticks. Leases and promises end as usual. */
  public void extendTimeout(int ticks) {
    electionElapsed -= ticks;
  }

  /** Returns true if this node is a follower with a more complete log than a candidate. */
  public boolean isFollowerAheadOf(Message.VoteRequest candidate) {
    return role instanceof Follower && !log.isUpToDate(candidate.lastIndex(), candidate.lastTerm());
  }

  /** Processes a message. Returns false if it was ignored because it is a response from a node that is not a member. */
  public boolean step(Message message) {
    boolean answer = message instanceof Message.AppendResponse || message instanceof Message.VoteResponse
        || message instanceof Message.HeartbeatResponse
        || message instanceof Message.ReadIndexResponse;
    if (answer && !message.isLocal() && !configuration.contains(message.from())) return false;
    if (message instanceof Message.VoteRequest request && !request.transfer()
        && (leasePromiseTicks > 0 || (request.term() > term && hasActiveLeader())))
      return true;
    if (message.term() > term) adoptTerm(message);
    if (message.term() != 0 && message.term() < term) {
      stepStale(message);
      return true;
    }
    switch (message) {
      case Message.VoteRequest request -> vote(request);
      case Message.Stored stored -> {
        if (stored.index() != 0) log.unstable().stored(stored.index(), stored.logTerm());
        snapshotStored(stored.snapshot());
      }
      case Message.Applied applied -> applied(applied);
      default -> role.step(message);
    }
    return true;
  }

  private void adoptTerm(Message message) {
    switch (message) {
      case Message.VoteRequest request when request.pre() -> {}
      case Message.VoteResponse response when response.pre() && !response.rejected() -> {}
      case Message.Append append -> becomeFollower(append.term(), append.from());
      case Message.Heartbeat heartbeat -> becomeFollower(heartbeat.term(), heartbeat.from());
      case Message.InstallSnapshot install -> becomeFollower(install.term(), install.from());
      default -> becomeFollower(message.term(), 0);
    }
  }

  private boolean hasActiveLeader() {
    return options.checkQuorum() && leader != 0 && electionElapsed < options.electionTicks();
  }

  /**
   * Called when a node sends a message that was believed to be silent. It gets more time before the next election
   * (Chandra and Toueg 1996, section 6.2), so that a busy machine keeps its leaders.
   */
  void onSlowNode() {
    doublings = Math.min(MAX_DOUBLINGS, doublings + 1);
    calmTicks = 0;
  }

  /** Returns the ticks after which a leader that hears from no majority steps down. */
  public int quorumTicks() {
    return options.electionTicks() << doublings;
  }

  private void stepStale(Message message) {
    // A leader that was deposed by its own message, as in a transfer, sends no more heartbeats in later ticks.
    if (message instanceof Message.Heartbeat && termTicks > options.heartbeatTicks()) onSlowNode();
    switch (message) {
      // This node has a higher term than a leader that has not noticed, because that leader's followers ignore this
      // node's vote requests. Without a response, this node could never rejoin.
      case Message.Append append -> sendCurrentTerm(append);
      case Message.Heartbeat heartbeat -> sendCurrentTerm(heartbeat);
      // Without a response, a pre-candidate with a lower term would repeat its request indefinitely.
      case Message.VoteRequest request when request.pre() ->
        send(new Message.VoteResponse(id(), request.from(), term, true, true));
      // Stored entries may have been replaced since, but a snapshot is committed state in any term.
      case Message.Stored stored -> snapshotStored(stored.snapshot());
      default -> {}
    }
  }

  private void sendCurrentTerm(Message message) {
    if (options.checkQuorum() || options.preVote())
      send(Message.AppendResponse.accepted(id(), message.from(), term, 0));
  }

  private void vote(Message.VoteRequest request) {
    boolean free = vote == request.from() || (vote == 0 && leader == 0) || (request.pre() && request.term() > term);
    if (!free || !log.isUpToDate(request.lastIndex(), request.lastTerm())) {
      send(new Message.VoteResponse(id(), request.from(), term, request.pre(), true));
      return;
    }
    send(new Message.VoteResponse(id(), request.from(), request.term(), request.pre(), false));
    if (!request.pre()) {
      assert request.term() == term && (vote == 0 || vote == request.from()) : "a node votes once in a term";
      assert request.transfer() || leasePromiseTicks == 0 : "a node that has granted a lease votes only in a transfer";
      assert request.lastIndex() >= log.committed() : "a candidate must have the committed entries";
      electionElapsed = 0;
      vote = request.from();
    }
  }

  private void applied(Message.Applied applied) {
    long bytes = 0;
    for (var entry : applied.entries()) bytes += entry.bytes();
    appliedTo(applied.entries().getLast().index(), bytes);
    if (role instanceof Leader leading) leading.releaseUncommitted(applied.entries());
  }

  private void appliedTo(long index, long bytes) {
    log.appliedTo(index, bytes);
    if (role instanceof Leader leading) leading.maybeLeaveJoint();
  }

  private void snapshotStored(@Nullable SnapshotMetadata snapshot) {
    if (snapshot == null) return;
    log.unstable().snapshotStored(snapshot.index());
    appliedTo(snapshot.index(), 0);
  }

  // Elections

  /**
   * Starts an election. Has no effect if this node is the leader, cannot be elected, or may have confirmed a leader's
   * lease that is still valid.
   */
  public void campaign() {
    timedOut = false;
    if (leasePromiseTicks == 0 && abstainTicks == 0) campaign(options.preVote() ? CampaignType.PRE : CampaignType.REAL);
  }

  void campaign(CampaignType kind) {
    if (role instanceof Leader || !isElectable() || log.hasUnappliedChange()) return;
    boolean pre = kind == CampaignType.PRE;
    if (pre) {
      leader = 0;
    } else {
      assert log.unstable().snapshot() == null : "a node that installs a snapshot does not campaign";
      reset(term + 1);
      vote = id();
    }
    role = new Candidate(this, pre);
    long newTerm = pre ? term + 1 : term;
    configuration.quorum().ids().stream().forEach(to -> send(to == id()
        ? new Message.VoteResponse(id(), id(), newTerm, pre, false)
        : new Message.VoteRequest(id(), to, newTerm, pre, log.lastIndex(), log.lastTerm(),
            kind == CampaignType.TRANSFER)));
  }

  private boolean isElectable() {
    return configuration.isVoter(id()) && log.unstable().snapshot() == null;
  }

  void tickElection() {
    electionElapsed++;
    if (isElectable() && electionElapsed >= electionTimeout) {
      electionElapsed = 0;
      campaign();
      timedOut = true;
    }
  }

  boolean hasTimedOut() {
    return timedOut;
  }

  private void reset(long newTerm) {
    assert newTerm >= term : "the term never decreases";
    if (newTerm != term) {
      termTicks = 0;
      term = newTerm;
      vote = 0;
    }
    leader = 0;
    restartElectionTimeout();
  }

  private void restartElectionTimeout() {
    electionElapsed = 0;
    electionTimeout = randomTimeout() << doublings;
  }

  private int randomTimeout() {
    return options.electionTicks() + random.nextInt(options.electionTicks());
  }

  void becomeFollower(long newTerm, long newLeader) {
    reset(newTerm);
    leader = newLeader;
    role = new Follower(this);
  }

  void becomeLeader() {
    assert vote == id() : "a node leads only a term for which it has campaigned";
    // The snapshot that founds a group may already name the term of its first election.
    assert log.lastTerm() < term || log.lastIndex() < log.firstIndex() : "a term has no entries before its leader";
    reset(term);
    leader = id();
    var leading = new Leader(this);
    role = leading;
    leading.begin();
  }

  void onLeaderMessage(long from) {
    assert leader == 0 || leader == from : "a term has one leader";
    electionElapsed = 0;
    leader = from;
    if (options.leaseReads()) withholdVote(options.electionTicks());
  }

  /** Makes this node grant no vote for at least some ticks, because a leader's lease may rely on that. */
  public void withholdVote(int ticks) {
    leasePromiseTicks = Math.max(leasePromiseTicks, ticks);
  }

  /**
   * Limits the lease that this leader takes from the further heartbeat responses of a peer, whose options may differ.
   *
   * @param ticks of this node, after the tick of the heartbeat; negative = no lease
   */
  public void limitLease(long peer, int ticks) {
    var progress = role instanceof Leader leading ? leading.peers().find(peer) : null;
    if (progress != null) progress.grantedTicks(ticks);
  }

  /** Makes a leader a follower that starts no election for some ticks. It has the longest log, and would win again. */
  public void stepDown(int ticks) {
    if (!(role instanceof Leader)) return;
    becomeFollower(term, 0);
    abstainTicks = ticks;
  }

  /** Called when this follower's leader has stepped down. It is not merely slow, so the plain timeout applies. */
  public void onLeaderSteppedDown() {
    electionTimeout = Math.min(electionTimeout, randomTimeout());
  }

  /**
   * Makes a follower drop its leader, which the driver knows to be dead, so that it grants votes immediately. Has no
   * effect in other roles, or with lease reads, because such a vote would violate the lease.
   */
  public void forgetLeader() {
    if (role instanceof Follower && !options.leaseReads()) leader = 0;
  }

  /**
   * Makes a follower drop its leader as if its election timeout had passed. It grants votes as soon as no lease that it
   * has confirmed can be valid.
   */
  public void dropLeader() {
    if (role instanceof Follower) leader = 0;
  }

  // Commands

  /** Proposes a command. */
  public Proposal propose(byte[] data) {
    return propose(LogEntry.proposed(LogEntry.Kind.DATA, data));
  }

  /**
   * Proposes a configuration change. If the current configuration does not allow it, or another change is in progress,
   * it becomes an empty entry.
   */
  public Proposal propose(ConfChange change) {
    return propose(LogEntry.proposed(LogEntry.Kind.CHANGE, change.encode()));
  }

  Proposal propose(LogEntry entry) {
    return role instanceof Leader leading ? leading.propose(entry) : new Proposal.Refused(Proposal.Reason.NOT_LEADER);
  }

  /**
   * Puts a configuration into effect. The driver computes it with {@link Configuration#after} from the application's
   * configuration and a committed change. It calls this method for each such entry before it reports the entry as
   * applied, and stores the configuration together with the applied index. Has no effect if a snapshot contained a
   * later configuration.
   */
  public void applyConfiguration(long index, Configuration newConfiguration) {
    if (index <= configurationIndex) return;
    configurationIndex = index;
    configuration = newConfiguration;
    if (!(role instanceof Leader leading)) return;
    leading.onConfigurationChanged();
    if (!configuration.isVoter(id()) && options.stepDownOnRemoval()) becomeFollower(term, 0);
  }

  /** Replaces log and configuration by a snapshot. Returns false if the snapshot is not needed. */
  boolean restore(SnapshotMetadata snapshot) {
    if (snapshot.index() <= log.committed() || !snapshot.configuration().contains(id())) return false;
    if (log.matches(snapshot.index(), snapshot.term())) {
      log.commitTo(snapshot.index());
      return false;
    }
    assert !(role instanceof Leader) : "a leader never replaces its log";
    log.restore(snapshot);
    configuration = snapshot.configuration();
    configurationIndex = snapshot.index();
    return true;
  }

  /**
   * Transfers the leadership to a voter once it has the complete log. Proposals are refused during the transfer. The
   * transfer is aborted after an election timeout. Has no effect on other nodes than the leader, or if the voter
   * {@link #declinesToLead}.
   */
  public void transferLeadership(long to) {
    if (role instanceof Leader leading) leading.transfer(to);
  }

  /** Tells a leader what a peer has said about taking over. Call it before stepping the response that says it. */
  public void reportReadiness(long peer, Readiness readiness) {
    if (role instanceof Leader leading) leading.onReadiness(peer, readiness);
  }

  /** Returns true if this node is the leader, and a peer has last reported that it would not take over. */
  public boolean declinesToLead(long peer) {
    var progress = role instanceof Leader leading ? leading.peers().find(peer) : null;
    return progress != null && progress.readiness() == Readiness.DECLINES;
  }

  /**
   * Returns the other voters, the best target of a transfer first: one that does not decline, has failed the fewest
   * transfers, and has the longest log. Empty if this node is not the leader.
   */
  public List<Long> successors() {
    return role instanceof Leader leading ? leading.successors() : List.of();
  }

  /**
   * Requests an index at which a read is linearizable. The result appears in {@link Ready#readStates}, but may be lost:
   * repeat the request after a timeout. Returns false if no leader is known or too many reads are waiting.
   *
   * @param context returned with the result
   */
  public boolean readIndex(long context) {
    return readIndex(new Message.ReadIndex(id(), id(), context));
  }

  boolean readIndex(Message.ReadIndex request) {
    if (role instanceof Leader leading) return leading.read(request);
    if (!(role instanceof Follower) || leader == 0) return false;
    send(new Message.ReadIndex(request.from(), leader, request.context()));
    return true;
  }

  /**
   * Informs the node that an entry is committed, which the driver knows from a source outside this group. Has no effect
   * if the node's log does not contain the entry.
   */
  public void commitKnown(long index, long entryTerm) {
    if (index > log.committed() && log.matches(index, entryTerm)) log.commitTo(index);
  }

  /** Reports that a message to a peer was lost, so that appends in flight are no longer relied on. */
  public void reportUnreachable(long peer) {
    if (role instanceof Leader leading) leading.unreachable(peer);
  }

  /** Lets the next {@link Ready} have the committed entries that were loaded, see {@link Storage#entriesInMemory}. */
  public void resumeApplying() {
    log.resumeApplying();
  }

  /** Sends peers the entries that they lack, see {@link Storage#entriesInMemory}. */
  public void sendAppends() {
    if (role instanceof Leader leading) leading.sendAppends();
  }

  /** Reports that the transfer of a snapshot to a peer has ended, with or without success. */
  public void reportSnapshot(long peer) {
    if (role instanceof Leader leading) leading.snapshotEnded(peer);
  }

  // Output

  public boolean hasReady() {
    return outbox.hasReady();
  }

  /**
   * Returns the pending output. Without asynchronous storage, {@link #advance} must be called before any other method.
   */
  public Ready ready() {
    return outbox.take();
  }

  /** Confirms that the last {@link Ready} has been processed. Only without asynchronous storage. */
  public void advance() {
    for (var message : outbox.takeOnAdvance()) step(message);
  }

  // State

  public long id() {
    return options.id();
  }

  public long term() {
    return term;
  }

  public Configuration configuration() {
    return configuration;
  }

  public SoftState softState() {
    return new SoftState(leader, role.kind());
  }

  public HardState hardState() {
    return new HardState(term, vote, log.committed());
  }

  public long committed() {
    return log.committed();
  }

  public long applied() {
    return log.applied();
  }

  public long lastIndex() {
    return log.lastIndex();
  }

  /**
   * Checks an entry that another node has committed.
   *
   * @throws LostCommitException this node has committed another one in its place
   */
  public void requireAgreement(long index, long term) {
    log.requireAgreement(index, term);
  }

  /** Returns the term of an entry; 0 if the log does not have it, or no longer. */
  public long termAt(long index) {
    return Math.max(0, log.term(index));
  }

  /**
   * Returns true if the log has never had an entry, or has another one in its place.
   *
   * @param entryTerm 0 = not known
   */
  public boolean lacks(long index, long entryTerm) {
    return index > lastIndex() || entryTerm != 0 && termAt(index) != 0 && termAt(index) != entryTerm;
  }

  /** Returns the size of the entries that are being stored or applied on this node. */
  public long pendingBytes() {
    return log.pendingBytes();
  }

  /** Returns the index up to which a majority has this leader's log; 0 if this node is not the leader. */
  public long majorityIndex() {
    return role instanceof Leader leading ? leading.majorityIndex() : 0;
  }

  /** Returns the size of the entries that this leader has sent to a peer and that are not acknowledged. */
  public long bytesInFlight(long peer) {
    var progress = role instanceof Leader leading ? leading.peers().find(peer) : null;
    return progress == null ? 0 : progress.bytesInFlight();
  }

  /** Returns the index up to which a peer's log is known to match; 0 if this node is not the leader. */
  public long matchIndex(long peer) {
    var progress = role instanceof Leader leading ? leading.peers().find(peer) : null;
    return progress == null ? 0 : progress.match();
  }

  /**
   * Returns true if this node is the leader and sends entries to a peer as soon as they arrive. An append without
   * entries then only announces the commit index.
   */
  public boolean isStreamingTo(long peer) {
    var progress = role instanceof Leader leading ? leading.peers().find(peer) : null;
    return progress != null && progress.state() == Progress.State.REPLICATE && !progress.inflights().isFull();
  }

  /**
   * Returns true if this node is the leader, has applied its whole log, and neither transfers its leadership nor sends
   * a snapshot.
   */
  public boolean isIdle() {
    return role instanceof Leader leading && log.applied() == log.lastIndex() && leading.isIdle();
  }

  /** Returns true if this node is the leader, and a peer has its whole log and has responded since the quorum check. */
  public boolean isUpToDate(long peer) {
    var progress = role instanceof Leader leading ? leading.peers().find(peer) : null;
    return progress != null && progress.match() == log.lastIndex() && progress.isRecentlyActive();
  }

  /** Returns the number of further ticks in which this leader may read without asking; negative = it may not. */
  public long leaseTicksLeft() {
    return role instanceof Leader leading ? leading.leaseTicksLeft() : -1;
  }

  /** Returns true if this node is the leader and a majority has responded since the last quorum check. */
  public boolean isQuorumActive() {
    return role instanceof Leader leading && leading.isQuorumActive();
  }

  /** Returns true if this node is the leader and all other members have responded since the last quorum check. */
  public boolean areAllMembersActive() {
    if (!(role instanceof Leader leading)) return false;
    for (var peer : leading.peers().all()) if (peer.id != id() && !peer.isRecentlyActive()) return false;
    return true;
  }

  RaftOptions options() {
    return options;
  }

  RaftLog log() {
    return log;
  }

  Outbox outbox() {
    return outbox;
  }

  NodeRole role() {
    return role;
  }

  void send(Message message) {
    outbox.send(message);
  }

  int electionElapsed() {
    return electionElapsed;
  }

  void electionElapsed(int ticks) {
    electionElapsed = ticks;
  }

  void electionTimeout(int ticks) {
    electionTimeout = ticks;
  }
}
