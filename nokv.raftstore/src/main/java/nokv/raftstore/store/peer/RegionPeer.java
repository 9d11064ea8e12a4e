package nokv.raftstore.store.peer;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.net.EntryPreloader;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.RaftNode;
import nokv.raftstore.raft.ReadState;
import nokv.raftstore.raft.Ready;
import nokv.raftstore.raft.RoleKind;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.apply.PendingProposal;
import nokv.raftstore.store.liveness.LeasePromise;
import nokv.raftstore.store.liveness.StoreMessenger;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import org.jspecify.annotations.Nullable;

/*
 * How a region's peer is driven
 *
 * Events (messages, ticks, proposals, reads) go to the raft node or are collected by the parts of this class.
 * {@code work} runs once per round: it submits the collected proposals and reads to the node and passes on the node's
 * output. Messages go to the network, state to persist goes to the store's next append, committed entries go to the
 * applier. Proposals that arrive while earlier entries are being stored are combined into one entry. All reads of a
 * round share one read index.
 *
 * Entries that change peers or regions are applied only after their commit index is durable. There are two reasons:
 * - A removed peer takes its log with it. If the remaining peers could forget its demotion in a power failure, they
 *   would ask for its vote forever.
 * - A region created by a split has a log and votes of its own. It must be created again after a crash, even if its
 *   parent region can no longer reach the other stores.
 */

/** The replica of one region on this store. Used by the store loop only. */
public final class RegionPeer {
  /**
   * Committed entries that must not be submitted to the applier yet.
   *
   * @param append must be stored before the work is submitted; null if the work only keeps its place in the queue
   */
  private record DeferredApply(Ready.@Nullable StorageAppend append, Applier.EntriesTask work) {}

  /** An empty peer is dropped after this many election timeouts without a message. */
  private static final int ABANDONED_ELECTIONS = 20;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final StoreMessenger messenger;
  private final EntryPreloader preloader;
  private final RaftLogWriter logWriter;
  private final LeasePromise promise;
  /** The longest time for which a follower has promised to vote for no other. */
  private long longestPromiseNanos;
  public final long peerId;
  public final RaftNode node;
  public final RegionLog log;
  public final Applier applier;
  public final PeerTicker ticker;
  public final PeerProposals proposals;
  public final PeerAppends appends;
  public final PeerReads reads;
  public final PeerSnapshots snapshots;
  public final Membership membership;
  public final PeerSuccession succession;
  public final RegionMerge regionMerge;
  private Region region;
  private final long committedAtStart;
  private final ApplyLag applyLag = new ApplyLag();
  private long appliedIndex;
  /** The last entry that the applier has received, or may have applied before a crash. */
  private long submittedIndex;
  /** Store of each peer by peer id, including some former and future members. */
  private final Map<Long, Peer> knownPeers = new HashMap<>();

  /** Work that waits until its commit index is stored, and all later work. */
  private final ArrayDeque<DeferredApply> deferredApplies = new ArrayDeque<>();
  /** Steps submitted to the store's log and not yet stored. */
  private int stepsInFlight;
  /** The term in which the peer last led; 0 if it did not lead. */
  private long leadershipTerm;
  /** Null until this peer leads and has applied an entry of its term. */
  private @Nullable Lease lease;
  private boolean dirty;
  private boolean closed;
  /** True once the group has reported that it removed this peer, which may not be applied here yet. */
  private boolean removedByGroup;
  private long lastMessageTick;
  /**
   * Completed when the peer has applied all entries up to {@link #catchUpIndex} and can be merged into another region.
   */
  private @Nullable CompletableFuture<Void> caughtUp;
  private long catchUpIndex;

  /**
   * @param applier creates the applier, which reports its results to this peer
   */
  public RegionPeer(PeerServices services, PeerRegistry peers, RegionLog log, RegionState state, RandomGenerator random,
      Function<RegionPeer, Applier> applier) {
    loop = services.loop();
    options = services.options();
    messenger = services.messenger();
    preloader = services.preloader();
    logWriter = services.logWriter();
    promise = services.promise();
    this.peers = peers;
    this.log = log;
    peerId = state.peerId();
    region = state.region();
    appliedIndex = state.appliedIndex();
    lastMessageTick = loop.ticks();
    ticker = new PeerTicker(loop, options, logWriter, services.liveness(), peers.elections, this);
    proposals = new PeerProposals(loop, this, options.entryBytes());
    reads = new PeerReads(loop, peers, this);
    snapshots = new PeerSnapshots(loop, peers, messenger, this);
    membership = new Membership(loop, services.identities(), services.liveness(), peers, this);
    succession = new PeerSuccession(options, peers, services.liveness(), logWriter, this);
    regionMerge = new RegionMerge(loop, options, peers, this);
    log.start(state.appliedIndex(), state.appliedTerm(), RegionState.configuration(region), snapshots::prepare);
    node = new RaftNode(options.raft(peerId), log, appliedIndex, random);
    committedAtStart = node.committed();
    submittedIndex = committedAtStart;
    if (log.hasState()) node.withholdVote(promise.earlierTicksLeft());
    appends = new PeerAppends(loop, node, peers.followers, this::sendNow);
    this.applier = applier.apply(this);
    rememberPeers(region);
    if (region.getPeersCount() > 0) beginReplica();
  }

  private void beginReplica() {
    peers.replicas.begin(new Replica(peers, applier, region));
  }

  void rememberPeers(Region known) {
    for (Peer peer : known.getPeersList()) knownPeers.put(peer.getPeerId(), peer);
  }

  public Region region() {
    return region;
  }

  public long appliedIndex() {
    return appliedIndex;
  }

  /** See {@link ApplyLag#recentTicks}. */
  public long recentApplyLagTicks() {
    return applyLag.recentTicks(loop.ticks());
  }

  /** See {@link ApplyLag#ticks}. */
  public long applyLagTicks() {
    return applyLag.ticks(loop.ticks());
  }

  public boolean leads() {
    return node.softState().role() == RoleKind.LEADER;
  }

  public @Nullable Peer leader() {
    return knownPeers.get(node.softState().leader());
  }

  public Peer self() {
    Peer known = knownPeers.get(peerId);
    return known != null ? known : Peer.newBuilder().setPeerId(peerId).setStoreId(peers.storeId).build();
  }

  /** Returns true if this peer leads and all peers have confirmed an entry as durable. */
  boolean isStoredOnAllPeers(long index) {
    return leads() && region.getPeersList().stream().allMatch(peer -> node.matchIndex(peer.getPeerId()) >= index);
  }

  /** Returns true if votes, terms or entries of this peer are being stored. */
  boolean isStoring() {
    return stepsInFlight > 0;
  }

  /** Returns true if no activity depends on the passing of time. */
  boolean isQuiet() {
    return node.isIdle() && lease != null && membership.isQuiet() && regionMerge.isQuiet() && reads.isQuiet()
        && proposals.isQuiet() && stepsInFlight == 0;
  }

  boolean hasLease() {
    return lease != null;
  }

  /** Returns true if a read has used the lease since the last call. */
  boolean takeLeaseUsed() {
    return lease != null && lease.takeUsed();
  }

  /** Returns true if the peer needs no ticks, or only for elections. An empty peer needs them to be dropped. */
  boolean mayFallAsleep() {
    return region.getPeersCount() > 0 && !region.hasMerge() && snapshots.isIdle();
  }

  public boolean follows(Peer leading) {
    return !leads() && node.softState().leader() == leading.getPeerId();
  }

  /** Returns true if the peer is awake, or has entries that are still being stored or applied. */
  public boolean isBusy() {
    return !closed && (!ticker.isAsleep() || isStoring() || appliedIndex < node.committed());
  }

  /**
   * Returns true if the peer was created for a message, but then received neither its region nor further messages. The
   * group may have removed it, and its key range blocks other regions.
   */
  boolean isAbandoned(long ticks) {
    return mayBeDropped() && ticks - lastMessageTick > (long) ABANDONED_ELECTIONS * options.electionTicks();
  }

  /** Returns true if the peer has no data, and the next peer of its region could have its log. */
  boolean mayBeDropped() {
    return region.getPeersCount() == 0 && snapshots.isIdle() && !isStoring();
  }

  /**
   * Returns true if the peer receives no messages and would not ask for them by a campaign: it is a learner, or its
   * store cannot write.
   */
  public boolean isIsolated(long ticks, boolean storeWrites) {
    return !closed && !ticker.isAsleep() && (self().getLearner() || !storeWrites)
        && ticks - lastMessageTick > options.electionTicks();
  }

  /** Returns true if the peer is no member of its group any more, although this store has not applied the removal. */
  public boolean isRemovedByGroup() {
    return removedByGroup;
  }

  /**
   * Returns false while committed entries have to be applied first: they may create regions that had made promises
   * before a crash. Entries that wait for a full disk have created none, and only the erasure frees that disk.
   */
  boolean mayBeErased() {
    return appliedIndex >= (logWriter.diskFull() == null ? node.committed() : submittedIndex);
  }

  /**
   * Returns false until the entries that an earlier process may have applied are applied again. A snapshot must not
   * skip them: a split among them may have created a region whose log has outlasted the crash, but not its state.
   */
  boolean hasReplayed() {
    return appliedIndex >= committedAtStart;
  }

  /** Records that the group has removed this peer. A peer that is added later has another id. */
  void onRemovedByGroup() {
    if (!removedByGroup) peers.markChanged(region.getId());
    removedByGroup = true;
  }

  /** Schedules the peer's work for the end of this round. */
  public void scheduleWork() {
    if (!dirty && !closed) {
      peers.markBusy(this);
      loop.atEndOfRound(() -> guard(this::work));
    }
    dirty = true;
  }

  /** Handles an event of this peer. If that fails, only this region stops. */
  public void handle(Runnable event) {
    guard(event);
    scheduleWork();
  }

  private void guard(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException e) {
      peers.stopBroken(this, e);
    }
  }

  // Events

  public void receive(Peer from, Message message) {
    if (closed || !ticker.onMessage(message)) return;
    lastMessageTick = loop.ticks();
    knownPeers.putIfAbsent(from.getPeerId(), from);
    if (message instanceof Message.TimeoutNow && !succession.isReady(from)) return;
    step(message);
    applyLag.update(appliedIndex, node.committed(), leads(), lastMessageTick);
    if (message instanceof Message.AppendResponse) appends.onResponse();
  }

  /** Notes a new role at once, because the events of one round can begin a leadership, add requests, and end it. */
  private void step(Message message) {
    node.step(message);
    updateRole();
  }

  /** Returns true if the leaders stay together. */
  boolean staysWithPrimary() {
    return peers.together;
  }

  /** Called before a heartbeat response is received, with the lease that it grants. */
  public void onLeaseGranted(long from, long nanos) {
    node.limitLease(from, promise.takenTicks(nanos));
    longestPromiseNanos = Math.max(longestPromiseNanos, nanos);
  }

  /** Called when messages to a store are being lost. */
  public void unreachable(long store) {
    for (Peer peer : region.getPeersList()) if (peer.getStoreId() == store) node.reportUnreachable(peer.getPeerId());
  }

  /** See {@link RaftNode#successors}. */
  public List<Peer> successors() {
    return node.successors().stream().map(knownPeers::get).filter(Objects::nonNull).toList();
  }

  /** Transfers leadership. Waking the region also renews the report of a peer that has declined. */
  public void transferLeadership(Peer to) {
    ticker.wake();
    appends.release();
    node.transferLeadership(to.getPeerId());
  }

  /** Gives leadership up without a successor, and starts no election for some ticks after the others may vote. */
  public void stepDown(int ticks) {
    handle(() -> node.stepDown(ticks + promise.ticksOf(longestPromiseNanos)));
    // Followers that have raised their timeouts would otherwise wait until this peer campaigns again, and elect it.
    notifyOthers(note -> note.setLost(true));
  }

  // The round

  void work() {
    dirty = false;
    if (closed) return;
    ticker.tick();
    updateRole();
    if (stepsInFlight == 0) proposals.propose();
    reads.requestReadIndex();
    reads.commitAwaited();
    membership.work();
    regionMerge.work();
    publishLease();
    while (node.hasReady()) {
      handleReady(node.ready());
      updateRole();
      publishLease();
    }
    snapshots.endUnneededOffer();
  }

  /** Called before the node's messages leave, see {@link Lease}. */
  private void publishLease() {
    if (lease == null) return;
    assert leads() && lease.term() == node.term() : "a lease ends with its leadership";
    assert log.term(appliedIndex) == node.term() : "a lease needs an applied entry of the leader's own term";
    assert lease.region().equals(region) : "a lease ends with its epoch";
    boolean changing = proposals.isChangingRegion() || RegionTransitions.isMergeSource(region);
    lease.setEnd(changing ? Lease.NONE : ticker.leaseEnd());
  }

  private void handleReady(Ready ready) {
    if (ready.softState() != null && region.getPeersCount() > 0) peers.onLeaderChanged(region, leader());
    for (Message message : ready.messages()) send(message);
    for (ReadState state : ready.readStates()) reads.onConfirmed(state);
    reads.completeApplied();
    var append = ready.append();
    if (append != null) {
      if (snapshots.deferIfInstalling(append)) stepsInFlight++;
      else if (stepsInFlight == 0 && !append.mustSync()) completeStep(append);
      else append(append);
    }
    var apply = ready.apply();
    if (apply != null) apply(apply.entries());
  }

  private void send(Message message) {
    if (message instanceof Message.Heartbeat) appends.onHeartbeat();
    if (message instanceof Message.Append append && knownPeers.get(append.to()) instanceof Peer to) {
      appends.send(append, to.getStoreId());
    } else {
      sendNow(message);
    }
  }

  private void sendNow(Message message) {
    assert lease == null || lease.isWithdrawn() || !letsOthersServe(message) : "the lease must end before " + message;
    Peer to = knownPeers.get(message.to());
    if (message instanceof Message.InstallSnapshot install) {
      snapshots.send(to, install);
    } else if (to != null) {
      // A response creates no peer, so its receiver does not need the bounds.
      boolean responds = message instanceof Message.AppendResponse || message instanceof Message.HeartbeatResponse;
      var envelope = preloader.encode(message, responds ? addressedTo(to) : messageTo(to));
      if (responds) envelope.setReadyToLead(succession.isReady(to));
      if (message instanceof Message.HeartbeatResponse) {
        envelope.setLeaseNanos(promise.grantedNanos(log.hasState())).setSyncMillis(logWriter.syncMillis());
      }
      if (message instanceof Message.Heartbeat && message.term() == node.term()) {
        long match = node.matchIndex(to.getPeerId());
        envelope.setAcknowledgedIndex(match).setAcknowledgedTerm(node.termAt(match));
      }
      if (message instanceof Message.TimeoutNow now) envelope.setLastIndex(now.lastIndex());
      messenger.send(envelope);
    }
  }

  /** Returns true if another peer may serve keys of this region once it has a message. */
  private boolean letsOthersServe(Message message) {
    return switch (message) {
      // A sole voter has demoted the receiver since it queued the message. The receiver then needs this peer's vote.
      case Message.TimeoutNow now -> !node.configuration().isSingleVoter();
      case Message.VoteResponse vote -> !vote.pre() && !vote.rejected();
      case Message.Append append -> RegionTransitions.isMergeSource(region)
          || append.entries().stream().anyMatch(entry -> entry.index() > appliedIndex && changesRegion(entry));
      default -> false;
    };
  }

  private static boolean changesRegion(LogEntry entry) {
    return entry.isChange() || RegionCommand.changesRegions(entry.data());
  }

  /** Returns a message to another peer, with the addresses and the region but without contents. */
  public RaftMessage.Builder messageTo(Peer to) {
    return addressedTo(to).setStartKey(region.getStartKey()).setEndKey(region.getEndKey());
  }

  private RaftMessage.Builder addressedTo(Peer to) {
    return RaftMessage.newBuilder().setRegionId(region.getId()).setFrom(self()).setTo(to).setEpoch(region.getEpoch());
  }

  /** Sends a note to all other peers. */
  public void notifyOthers(Consumer<RaftMessage.Builder> contents) {
    for (Peer other : region.getPeersList()) if (other.getPeerId() != peerId) notify(other, contents);
  }

  public void notify(Peer other, Consumer<RaftMessage.Builder> contents) {
    var note = messageTo(other);
    contents.accept(note);
    messenger.send(note);
  }

  private void append(Ready.StorageAppend append) {
    stepsInFlight++;
    store(append);
  }

  /** Submits a step to the store's log. */
  void store(Ready.StorageAppend append) {
    logWriter.add(log, append, () -> handle(() -> onStepStored(append)));
  }

  private void onStepStored(Ready.StorageAppend append) {
    stepsInFlight--;
    if (closed) return;
    completeStep(append);
    submitDeferred(append);
  }

  private void completeStep(Ready.StorageAppend append) {
    for (Message response : append.responses()) {
      if (response.isLocal()) step(response);
      else send(response);
    }
    if (append.hardState() != null && append.entries().isEmpty()) log.updateCommitIndex(append.hardState());
  }

  // Committed entries

  /**
   * Submits entries to the applier. Entries of a merge are submitted one by one, because a commit has to wait for the
   * source region.
   */
  private void apply(List<LogEntry> entries) {
    int from = 0;
    for (int at = 0; at < entries.size(); at++) {
      boolean merge = RegionCommand.isMerge(entries.get(at).data());
      if (merge && at > from) submit(entries.subList(from, at));
      if (merge) submit(entries.subList(at, at + 1));
      if (merge) from = at + 1;
    }
    if (from < entries.size()) submit(entries.subList(from, entries.size()));
  }

  private void submit(List<LogEntry> entries) {
    var work = new Applier.EntriesTask(entries, new Message.Applied(peerId, entries), proposals.takeCommitted(entries));
    boolean changes = false;
    for (LogEntry entry : entries) changes |= changesRegion(entry);
    if (!changes && deferredApplies.isEmpty()) {
      submit(work);
      return;
    }
    var append = changes ? new Ready.StorageAppend(node.hardState(), null, List.of(), true, List.of()) : null;
    deferredApplies.add(new DeferredApply(append, work));
    if (append == null) return;
    append(append);
    appends.releaseWithCommit();
  }

  private void submit(Applier.EntriesTask work) {
    submittedIndex = Math.max(submittedIndex, work.entries().getLast().index());
    applier.submit(work);
  }

  @SuppressWarnings("ReferenceEquality")
  private void submitDeferred(Ready.StorageAppend append) {
    if (deferredApplies.isEmpty() || deferredApplies.getFirst().append != append) return;
    do submit(deferredApplies.remove().work);
    while (!deferredApplies.isEmpty() && deferredApplies.getFirst().append == null);
  }

  /** Called when the applier has applied a batch. */
  public void onApplied(Applier.ApplyResult done) {
    if (closed) return;
    Region before = region;
    updateState(done.state());
    if (region.getEpoch().getVersion() != before.getEpoch().getVersion() && !snapshots.isInstalling()) beginReplica();
    for (var change : done.configurations()) node.applyConfiguration(change.index(), change.configuration());
    node.step(done.appliedMessage());
    membership.onPeersChanged();
    for (RegionState each : done.newRegions()) peers.addSplitRegion(each, leads());
    for (PendingProposal each : done.staleProposals()) {
      loop.fail(each.completion(), peers.epochNotMatch(region, each.proposal().epochVersion()));
    }
    for (RegionState each : done.mergedTombstones()) peers.replaceByTombstone(each, done.sequence());
    regionMerge.onRegionChanged(before);
    endIfCaughtUp();
    updateRole();
    boolean own = leadershipTerm != 0 && done.state().appliedTerm() == leadershipTerm;
    if (own && !closed && (lease == null || !region.equals(lease.region()))) {
      lease = peers.leadership.onLeading(region, leadershipTerm);
    }
    reads.completeApplied();
    if (done.state().status() == RegionState.Status.TOMBSTONE) peers.onRemoved(this, done.state());
    else scheduleWork();
  }

  /** Called when the applier cannot continue, with the committed proposals that it has not applied. */
  public void onApplyFailed(Throwable error, List<Applier.LoggedProposals> unanswered) {
    peers.stopBroken(this, error);
    // A store that is closing has not stopped the peer yet.
    endLease();
    unanswered.forEach(proposals::failUndetermined);
  }

  /** Called when the applier has installed a snapshot. */
  public void onInstalled(RegionState state) {
    if (closed) return;
    assert lease == null : "a lease ends before a snapshot replaces its keys";
    Region before = region;
    updateState(state);
    beginReplica();
    peers.removeMergedRegions(region, this);
    regionMerge.onRegionChanged(before);
    snapshots.onInstalled();
    endIfCaughtUp();
    scheduleWork();
  }

  @SuppressWarnings("ReferenceEquality") // states share the region until it changes
  private void updateState(RegionState state) {
    assert state.appliedIndex() >= appliedIndex : "the applied index never decreases";
    assert region == state.region() || RegionTransitions.mayFollow(region, state.region())
        : region + "cannot become " + state.region();
    appliedIndex = state.appliedIndex();
    applyLag.update(appliedIndex, node.committed(), leads(), loop.ticks());
    if (region == state.region()) return;
    region = state.region();
    rememberPeers(region);
    peers.markChanged(region.getId());
    ticker.onRegionChanged();
  }

  // Leadership

  private void updateRole() {
    long now = leads() ? node.term() : 0;
    if (now == leadershipTerm) return;
    boolean hadLed = leadershipTerm != 0;
    leadershipTerm = now;
    if (!hadLed) return;
    endLease();
    appends.clear();
    failRequests(RegionErrors.notLeader(region.getId(), leader()));
  }

  private void endLease() {
    if (lease != null) peers.leadership.onNotLeading(lease);
    lease = null;
  }

  private void failRequests(RegionException reason) {
    proposals.fail(reason);
    reads.fail(reason);
    membership.fail();
    regionMerge.fail();
  }

  /**
   * Tells a peer what this one has applied. A candidate that has missed the commit of a demotion asks the demoted peer
   * for its vote, whose log may be longer.
   */
  public void notifyCommitted(Peer other) {
    if (!closed && snapshots.isIdle()) {
      notify(other, note -> note.setCommittedIndex(appliedIndex).setCommittedTerm(node.termAt(appliedIndex)));
    }
  }

  /** Records that an entry is committed, as reported by a store that has applied it. */
  public void onCommitReported(long index, long term) {
    node.commitKnown(index, term);
    scheduleWork();
  }

  // The end

  /** Stops the peer and fails all pending requests. */
  void close(RegionException reason) {
    if (closed) return;
    closed = true;
    peers.replicas.end(region.getId());
    peers.elections.remove(this);
    endLease();
    deferredApplies.forEach(each -> each.work.ownProposals().forEach(proposals::failUndetermined));
    deferredApplies.clear();
    appends.clear();
    failRequests(reason);
    snapshots.close(reason);
  }

  public boolean isClosed() {
    return closed;
  }

  /**
   * Applies all entries up to the one that prepared the merge, which is committed and stored here, and then ends the
   * peer, because its region becomes part of another. Completes when this is done.
   */
  CompletableFuture<Void> catchUpForMerge(long index, long term) {
    assert node.lastIndex() >= index : "a merge is committed only when every peer of its source has prepared it";
    assert caughtUp == null : "a region is merged once";
    var done = new CompletableFuture<Void>();
    catchUpIndex = index;
    caughtUp = done;
    onCommitReported(index, term);
    endIfCaughtUp();
    return done;
  }

  boolean isCatchingUpForMerge() {
    return caughtUp != null;
  }

  private void endIfCaughtUp() {
    var done = caughtUp;
    if (done == null || appliedIndex < catchUpIndex) return;
    caughtUp = null;
    closeAfterApplying(RegionErrors.merging(region), () -> done.complete(null));
  }

  /**
   * Stops answering, sending and accepting entries. Runs {@code then}, off the loop, when the applier has finished
   * everything submitted before.
   */
  void closeAfterApplying(RegionException reason, Runnable then) {
    close(reason);
    applier.runAfterAll(then);
  }
}
