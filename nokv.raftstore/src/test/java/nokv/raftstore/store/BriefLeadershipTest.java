package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.RegionPeer;
import org.junit.jupiter.api.Test;

/**
 * Goal: a request gets an answer if its peer wins and loses the leadership within one round, as after a pause. Method:
 * one round of the store loop has the deciding vote, the request, and a message of a later leader.
 */
final class BriefLeadershipTest {
  private final ScriptedCluster script = new ScriptedCluster(1, 3);
  private final RegionPeer candidate = script.peer(2, 1);
  private final Peer voter = script.peer(3, 1).self();
  private final CompletableFuture<RegionAccess.Leadership> read = new CompletableFuture<>();

  @Test
  void aReadIsRefusedIfTheVoteOfAnotherPeerDecides() {
    Message.VoteResponse vote = campaign();
    // The candidate stores its own vote.
    script.pass(Duration.ofMillis(20));

    post(() -> {
      candidate.receive(voter, vote);
      readAndDepose(vote);
    });
    script.pass(Duration.ofMillis(100));
    assertTrue(read.isCompletedExceptionally());
  }

  @Test
  void aReadIsRefusedIfThePeersOwnStoredVoteDecides() {
    script.store(2).hangLog(true);
    Message.VoteResponse vote = campaign();
    post(() -> candidate.receive(voter, vote));
    script.pass(Duration.ofMillis(20));
    assertFalse(candidate.leads());

    script.store(2).hangLog(false);
    post(() -> readAndDepose(vote));
    script.pass(Duration.ofMillis(100));
    assertTrue(read.isCompletedExceptionally());
  }

  /** Returns a vote for the candidate, which the network has dropped. */
  private Message.VoteResponse campaign() {
    var votes = new ArrayList<Message.VoteResponse>();
    script.cluster.network.filter = (from, to, said) -> {
      if (from == 3 && said instanceof Message.VoteResponse vote && !vote.pre() && !vote.rejected()) votes.add(vote);
      return said instanceof Message.VoteResponse || said instanceof Message.ReadIndex;
    };
    script.store(1).store.loop.post(() -> script.peer(1, 1).transferLeadership(candidate.self()));
    script.runUntil("a vote", () -> !votes.isEmpty());
    return votes.getFirst();
  }

  private void post(Runnable event) {
    script.store(2).store.loop.post(() -> candidate.handle(event));
  }

  private void readAndDepose(Message.VoteResponse vote) {
    assertTrue(candidate.leads());
    candidate.reads.add(SimulatedCluster.context(candidate.region()), read);
    candidate.receive(voter, new Message.Heartbeat(vote.from(), vote.to(), vote.term() + 1, 0, 1));
    assertFalse(candidate.leads());
  }
}
