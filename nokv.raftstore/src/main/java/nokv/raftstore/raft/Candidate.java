package nokv.raftstore.raft;

import java.util.HashMap;
import java.util.Map;

/** Collects votes, or pre-votes as a pre-candidate. */
final class Candidate implements NodeRole {
  private final RaftNode node;
  private final boolean pre;
  private final Map<Long, Boolean> votes = new HashMap<>();

  Candidate(RaftNode node, boolean pre) {
    assert !node.log().hasUnappliedChange() : "a candidate counts its votes by the last committed configuration";
    this.node = node;
    this.pre = pre;
  }

  @Override
  public RoleKind kind() {
    return pre ? RoleKind.PRE_CANDIDATE : RoleKind.CANDIDATE;
  }

  @Override
  public void tick() {
    node.tickElection();
  }

  @Override
  public void step(Message message) {
    switch (message) {
      case Message.Append m -> follow(m);
      case Message.Heartbeat m -> follow(m);
      case Message.InstallSnapshot m -> follow(m);
      case Message.VoteResponse response when response.pre() == pre -> vote(response);
      // A vote for the election that this node has given up. It took long to store.
      case Message.VoteResponse response when pre && !response.pre() -> node.onSlowNode();
      default -> {}
    }
  }

  /** Another node has won this term. */
  private void follow(Message message) {
    if (pre && node.hasTimedOut() && message.term() == node.term()) node.onSlowNode();
    node.becomeFollower(message.term(), message.from());
    node.role().step(message);
  }

  private void vote(Message.VoteResponse response) {
    // A pre-vote is granted for the next term. One for this term answers an earlier campaign.
    if (pre && !response.rejected() && response.term() == node.term()) return;
    votes.putIfAbsent(response.from(), !response.rejected());
    switch (node.configuration().quorum().voteResult(votes)) {
      case WON -> {
        if (pre) node.campaign(CampaignType.REAL);
        // Its own vote arrives when the term is stored. Before that, a crash would let it lead this term twice.
        else if (votes.containsKey(node.id())) node.becomeLeader();
      }
      case LOST -> node.becomeFollower(node.term(), 0);
      case PENDING -> {}
    }
  }
}
