package nokv.raftstore.raft;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import nokv.raftstore.raft.ConfChange.Change;
import nokv.raftstore.raft.ConfChange.Type;
import org.junit.jupiter.api.Test;

/**
 * Tests properties that only a rare order of events can violate, each with exactly that order. The test simulates the
 * other nodes.
 */
class RaftNodeTest {
  private static final Configuration THREE = Configuration.of(IdSet.of(1, 2, 3), IdSet.EMPTY);
  private static final byte[] DATA = {1};

  private final MemoryStorage storage = new MemoryStorage();

  private RaftNode node(Configuration configuration, boolean leaseReads, HardState hard, LogEntry... log) {
    storage.applied(new SnapshotMetadata(0, 0, configuration, DATA));
    storage.store(hard, null, List.of(log));
    var options = new RaftOptions(1, 10, 1, false, true, leaseReads, false, false, true, 1 << 20, 1 << 20, 1 << 20, 16,
        0);
    return new RaftNode(options, storage, 0, new Random(1));
  }

  /** Processes all pending output and returns the messages sent. */
  private List<Message> work(RaftNode node) {
    var sent = new ArrayList<Message>();
    while (node.hasReady()) {
      var ready = node.ready();
      storage.store(ready.hardState(), ready.snapshot(), ready.entries());
      sent.addAll(ready.messages());
      node.advance();
    }
    return sent;
  }

  private RaftNode elected(RaftNode node) {
    node.campaign();
    work(node);
    node.step(new Message.VoteResponse(2, 1, node.term(), false, false));
    assertEquals(RoleKind.LEADER, node.softState().role());
    work(node);
    return node;
  }

  private static Leader leader(RaftNode node) {
    return assertInstanceOf(Leader.class, node.role());
  }

  /** Responds, as node 2, to the heartbeats among the messages. */
  private static void answerRound(RaftNode node, List<Message> sent) {
    for (var message : sent) {
      if (message instanceof Message.Heartbeat beat && beat.to() == 2)
        node.step(new Message.HeartbeatResponse(2, 1, node.term(), beat.round()));
    }
  }

  private RaftNode leaderWithLease() {
    var node = elected(node(THREE, true, HardState.EMPTY));
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), node.lastIndex()));
    node.tick();
    answerRound(node, work(node));
    assertTrue(leader(node).leaseTicksLeft() >= 0);
    return node;
  }

  /** No further response would arrive that confirms it. */
  @Test
  void aWaitingReadIsAnsweredWhenTheLeaderBecomesTheOnlyVoter() {
    var node = elected(node(Configuration.of(IdSet.of(1, 2), IdSet.EMPTY), false, HardState.EMPTY));
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), node.lastIndex()));
    work(node);
    assertTrue(node.readIndex(7));
    work(node);
    node.applyConfiguration(1, Configuration.of(IdSet.of(1), IdSet.EMPTY));
    assertTrue(node.hasReady());
    assertEquals(List.of(new ReadState(7, node.committed())), node.ready().readStates());
  }

  /** After a crash it would not know the term, and could append other entries in it. */
  @Test
  void aCandidateDoesNotLeadBeforeItsTermIsStored() {
    var node = node(THREE, false, HardState.EMPTY);
    node.campaign();
    node.step(new Message.VoteResponse(2, 1, node.term(), false, false));
    node.step(new Message.VoteResponse(3, 1, node.term(), false, false));
    assertEquals(RoleKind.CANDIDATE, node.softState().role());
    work(node);
    assertEquals(RoleKind.LEADER, node.softState().role());
  }

  @Test
  void anEntryOfAnEarlierTermIsNotCommittedByCountingItsCopies() {
    var node = elected(node(THREE, false, new HardState(2, 0, 0), new LogEntry(2, 1, LogEntry.Kind.DATA, DATA)));
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), 1));
    assertEquals(0, node.committed(), "a later leader may still replace it");
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), 2));
    assertEquals(2, node.committed());
  }

  @Test
  void theLeaseEndsWhenNoMajorityAnswers() {
    var node = leaderWithLease();
    int ticks = 0;
    for (; leader(node).leaseTicksLeft() >= 0; ticks++) node.tick();
    assertTrue(ticks < 10 - 1, "it lasted " + ticks + " ticks, but others may be elected after 10");
    node.readIndex(7);
    assertTrue(node.ready().readStates().isEmpty(), "read without a lease and without a round");
  }

  @Test
  void theLeaseEndsForTheTermWithATransferToAPeerThatHasReportedNothing() {
    var node = leaderWithLease();
    node.transferLeadership(2);
    assertTrue(work(node).stream().anyMatch(Message.TimeoutNow.class::isInstance));
    for (int i = 0; i < 12; i++) {
      node.tick();
      answerRound(node, work(node));
      assertFalse(leader(node).leaseTicksLeft() >= 0, "the one asked may still be on its way to be elected");
    }
  }

  @Test
  void afterAFailedTransferTheLeaseResumesWithTheMembersThatStoreALaterEntry() {
    var node = leaderWithLease();
    long before = node.lastIndex();
    node.reportReadiness(2, Readiness.READY);
    node.transferLeadership(2);
    assertTrue(work(node).contains(new Message.TimeoutNow(1, 2, node.term(), before)));
    for (int i = 0; i < 12; i++) {
      assertTrue(node.leaseTicksLeft() < 0, "node 2 would still obey the message");
      node.tick();
      answerRound(node, work(node));
    }
    node.step(Message.AppendResponse.accepted(3, 1, node.term(), before + 1));
    node.tick();
    answerRound(node, work(node));
    assertTrue(node.leaseTicksLeft() < 0, "only node 2 grants it, and would vote for a log without that entry");
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), before + 1));
    node.tick();
    answerRound(node, work(node));
    assertTrue(node.leaseTicksLeft() >= 0);
    assertEquals(List.of(3L, 2L), node.successors(), "the other one is next");
  }

  @Test
  void aFollowerIgnoresTheTimeoutNowOfAnAbortedTransferAlsoAfterARestart() {
    var node = node(THREE, true, new HardState(1, 2, 0), new LogEntry(1, 1, LogEntry.Kind.DATA, DATA),
        new LogEntry(1, 2, LogEntry.Kind.DATA, DATA));
    node.step(new Message.TimeoutNow(2, 1, 1, 1));
    assertEquals(RoleKind.FOLLOWER, node.softState().role());
    node.step(new Message.TimeoutNow(2, 1, 1, 2));
    assertEquals(RoleKind.CANDIDATE, node.softState().role());
  }

  @Test
  void aPeerThatDeclinesOrLagsCostsNoLease() {
    var node = leaderWithLease();
    node.reportReadiness(2, Readiness.DECLINES);
    assertEquals(List.of(3L, 2L), node.successors());
    node.transferLeadership(2);
    assertInstanceOf(Proposal.Appended.class, node.propose(DATA));
    node.transferLeadership(3);
    assertTrue(node.leaseTicksLeft() >= 0);
    node.reportReadiness(3, Readiness.DECLINES);
    assertInstanceOf(Proposal.Appended.class, node.propose(DATA));
  }

  @Test
  void aNodeThatMayHaveConfirmedALeaseGrantsNoVoteInAnyTerm() {
    var node = node(THREE, true, HardState.EMPTY);
    node.step(new Message.Heartbeat(2, 1, 1, 0, 1));
    node.step(Message.AppendResponse.accepted(3, 1, 2, 0));
    assertEquals(2, node.term());
    work(node);
    node.step(new Message.VoteRequest(3, 1, 3, false, 9, 2, false));
    assertTrue(work(node).isEmpty());
    for (int i = 0; i < 10; i++) node.tick();
    work(node);
    node.step(new Message.VoteRequest(3, 1, 9, false, 9, 2, false));
    assertTrue(work(node).contains(new Message.VoteResponse(1, 3, 9, false, false)));
  }

  @Test
  void aRestartedNodeGrantsNoVoteWhileAnEarlierLeaseMayBeValid() {
    var node = node(THREE, true, new HardState(1, 2, 0));
    node.step(new Message.VoteRequest(3, 1, 2, false, 9, 1, false));
    assertTrue(work(node).isEmpty());
  }

  @Test
  void aRestartedSingleVoterReadsOnlyAfterItsEarlierCommits() {
    var node = node(Configuration.of(IdSet.of(1), IdSet.EMPTY), false, new HardState(1, 1, 0),
        new LogEntry(1, 1, LogEntry.Kind.DATA, DATA));
    node.campaign();
    var first = node.ready();
    storage.store(first.hardState(), null, first.entries());
    node.advance();
    assertEquals(RoleKind.LEADER, node.softState().role());
    assertTrue(node.readIndex(7));
    var states = new ArrayList<ReadState>();
    while (node.hasReady()) {
      var ready = node.ready();
      states.addAll(ready.readStates());
      storage.store(ready.hardState(), null, ready.entries());
      node.advance();
    }
    assertEquals(List.of(new ReadState(7, 2)), states);
  }

  @Test
  void anEarlyReadIsAnsweredIfASmallerQuorumCommitsTheFirstEntryOfTheTerm() {
    var node = node(Configuration.of(IdSet.of(1, 2, 3, 4), IdSet.EMPTY), false, new HardState(1, 0, 1),
        new LogEntry(1, 1, LogEntry.Kind.DATA, DATA));
    node.campaign();
    work(node);
    for (long voter = 2; voter <= 3; voter++) node.step(new Message.VoteResponse(voter, 1, node.term(), false, false));
    work(node);
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), 2));
    assertTrue(node.readIndex(7));
    node.applyConfiguration(1, THREE);
    answerRound(node, work(node));
    assertEquals(List.of(new ReadState(7, 2)), node.ready().readStates());
  }

  @Test
  void onlyOneConfigurationChangeIsInProgress() {
    var node = elected(node(THREE, false, HardState.EMPTY));
    node.step(Message.AppendResponse.accepted(2, 1, node.term(), 1));
    work(node);
    assertInstanceOf(Proposal.Appended.class, node.propose(ConfChange.of(new Change(Type.REMOVE, 3))));
    assertInstanceOf(Proposal.Appended.class, node.propose(ConfChange.of(new Change(Type.ADD_VOTER, 4))));
    work(node);
    assertEquals(LogEntry.Kind.CHANGE, storage.entry(2).kind());
    assertEquals(LogEntry.Kind.DATA, storage.entry(3).kind());
  }

  /** Returns the leader of term 3, whose log begins after entry 5. */
  private RaftNode leaderWithTruncatedLog() {
    var snapshot = new SnapshotMetadata(5, 2, THREE, DATA);
    storage.store(new HardState(2, 1, 5), snapshot, List.of());
    storage.applied(snapshot);
    var options = new RaftOptions(1, 10, 1, false, true, false, false, false, true, 1 << 20, 1 << 20, 1 << 20, 16, 0);
    return elected(new RaftNode(options, storage, 5, new Random(1)));
  }

  @Test
  void theResponseToAnAppendOfAnEarlierTermCausesNoSnapshot() {
    var node = leaderWithTruncatedLog();
    node.step(Message.AppendResponse.accepted(2, 1, 3, 0));
    assertEquals(List.of(), work(node));
  }

  @Test
  void aPeerIsProbedBeforeItGetsAnotherSnapshot() {
    var node = leaderWithTruncatedLog();
    for (int attempt = 0; attempt < 2; attempt++) {
      node.step(new Message.AppendResponse(2, 1, 3, 5, true, 0, 0));
      assertInstanceOf(Message.InstallSnapshot.class, work(node).getFirst());
      node.reportSnapshot(2);
      node.step(new Message.HeartbeatResponse(2, 1, 3, 0));
      assertEquals(5, assertInstanceOf(Message.Append.class, work(node).getFirst()).previousIndex());
    }
    node.step(Message.AppendResponse.accepted(2, 1, 3, 6));
    assertEquals(6, node.committed());
  }

  @Test
  void aPreVoteOfAnEarlierCampaignStartsNoElection() {
    var node = node(THREE, false, new HardState(2, 1, 0));
    node.campaign(CampaignType.PRE);
    work(node);
    node.step(new Message.VoteResponse(2, 1, 2, true, false));
    assertEquals(2, node.term());
    node.step(new Message.VoteResponse(2, 1, 3, true, false));
    assertEquals(3, node.term());
  }
}
