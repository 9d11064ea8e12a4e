package nokv.raftstore.raft;

/** Follows a leader: stores its entries and acknowledges them. */
final class Follower implements NodeRole {
  private final RaftNode node;

  Follower(RaftNode node) {
    this.node = node;
  }

  @Override
  public RoleKind kind() {
    return RoleKind.FOLLOWER;
  }

  @Override
  public void tick() {
    node.tickElection();
  }

  @Override
  public void step(Message message) {
    switch (message) {
      case Message.Append append -> {
        node.onLeaderMessage(append.from());
        append(append);
      }
      case Message.Heartbeat heartbeat -> {
        node.onLeaderMessage(heartbeat.from());
        node.log().commitTo(heartbeat.commit());
        node.send(new Message.HeartbeatResponse(node.id(), heartbeat.from(), node.term(), heartbeat.round()));
      }
      case Message.InstallSnapshot install -> {
        node.onLeaderMessage(install.from());
        node.log().requireAgreement(install.snapshot().index(), install.snapshot().term());
        boolean restored = node.restore(install.snapshot());
        acknowledge(install.from(), restored ? node.log().lastIndex() : node.log().committed());
      }
      // This node led the term and stepped down, because it had heard from no majority.
      case Message.HeartbeatResponse response -> node.onSlowNode();
      case Message.TimeoutNow now -> {
        if (now.lastIndex() == 0 || node.lastIndex() <= now.lastIndex()) node.campaign(CampaignType.TRANSFER);
      }
      case Message.ReadIndex request -> node.readIndex(request);
      case Message.ReadIndexResponse response ->
        node.outbox().readState(new ReadState(response.context(), response.index()));
      default -> {}
    }
  }

  private void append(Message.Append append) {
    var log = node.log();
    log.requireAgreement(append.previousIndex(), append.previousTerm());
    if (append.previousIndex() < log.committed()) {
      for (LogEntry entry : append.entries()) log.requireAgreement(entry.index(), entry.term());
      acknowledge(append.from(), log.committed());
      return;
    }
    long last = log.append(append.previousIndex(), append.previousTerm(), append.entries(), append.commit());
    if (last >= 0) {
      acknowledge(append.from(), last);
      return;
    }
    // Entries here with a term above the leader's term at this index cannot match, so the leader can skip them.
    long hint = log.lastIndexNotAbove(append.previousTerm(), Math.min(append.previousIndex(), log.lastIndex()));
    long hintTerm = Math.max(0, log.term(hint));
    node.send(
        new Message.AppendResponse(node.id(), append.from(), node.term(), append.previousIndex(), true, hint,
            hintTerm));
  }

  private void acknowledge(long leader, long index) {
    node.send(Message.AppendResponse.accepted(node.id(), leader, node.term(), index));
  }
}
