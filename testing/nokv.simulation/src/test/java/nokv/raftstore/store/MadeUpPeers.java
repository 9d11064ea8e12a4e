package nokv.raftstore.store;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.raft.HardState;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.simulation.world.World;

/**
 * Plays candidates and leaders for a store that has started alone on a copy of a disk. A recovery can look right, and
 * yet leave a log that loses what is written next. So the store gives new promises, which must outlast another crash.
 */
public final class MadeUpPeers {
  private static final int MAX_ENTRIES = 3;

  private final World world;
  /** The last of each kind, by the peer that has sent it. */
  private final Map<Long, Message.VoteResponse> votes = new HashMap<>();
  private final Map<Long, Message.AppendResponse> acknowledgements = new HashMap<>();

  /** @param world that of the store */
  public MadeUpPeers(World world) {
    this.world = world;
  }

  /** Sends messages to each peer of the store, within the next millisecond. */
  public void address(Store store) {
    store.loop.post(() -> store.peers.activePeers().forEach(peer -> address(store, peer)));
  }

  private void address(Store store, RegionPeer peer) {
    List<Peer> others = peer.region().getPeersList().stream()
        .filter(other -> other.getPeerId() != peer.peerId && !other.getLearner()).toList();
    if (others.isEmpty() || peer.region().hasMerge() || peer.leads()) return;
    Peer winner = others.getFirst();
    long term = peer.node.term() + world.random.nextInt(2);
    if (term == peer.node.term() || world.oneIn(2)) {
      append(peer, winner, term);
      return;
    }
    // A candidate without entries loses, but the peer learns the term from it.
    if (world.oneIn(2)) askForVote(peer, others.getLast(), term, 0);
    store.loop.postLater(Duration.ofNanos(world.between(World.MICRO, World.MILLI)),
        () -> askForVote(peer, winner, term, term - 1));
  }

  /** As after a hand-over, so that no lease is in the way. */
  private static void askForVote(RegionPeer peer, Peer from, long term, long lastTerm) {
    peer.handle(() -> peer.receive(from, new Message.VoteRequest(from.getPeerId(), peer.peerId, term, false,
        lastTerm == 0 ? 0 : peer.node.lastIndex(), lastTerm, true)));
  }

  /** Commits only its own entries, because real ones may depend on what other regions have committed. */
  private void append(RegionPeer peer, Peer from, long term) {
    long last = peer.log.lastIndex();
    List<LogEntry> entries = LongStream.rangeClosed(last + 1, last + 1 + world.random.nextInt(MAX_ENTRIES))
        .mapToObj(index -> new LogEntry(term, index, LogEntry.Kind.DATA, new byte[0])).toList();
    long commit = peer.node.committed() == last ? last + entries.size() : peer.node.committed();
    peer.handle(() -> peer.receive(from,
        new Message.Append(from.getPeerId(), peer.peerId, term, last, peer.log.term(last), entries, commit)));
  }

  /** Records the promise in a message of the store. */
  public void onSent(RaftMessage envelope) {
    if (envelope.getMessage().isEmpty() || envelope.getPreloadId() != 0) return;
    switch (MessageCodec.decode(envelope.getMessage())) {
      case Message.VoteResponse vote when !vote.pre() && !vote.rejected() -> votes.put(vote.from(), vote);
      case Message.AppendResponse response when !response.rejected() -> acknowledgements.put(response.from(), response);
      default -> {}
    }
  }

  /** Checks the store after its next start. */
  public void checkPromises(Store store) {
    for (RegionPeer peer : store.peers.all()) {
      HardState stored = peer.log.hardState();
      if (votes.get(peer.peerId) instanceof Message.VoteResponse vote
          && (stored.term() < vote.term() || stored.term() == vote.term() && stored.vote() != vote.to())) {
        world.fail("after another crash, peer " + peer.peerId + " has " + stored + ", but has sent " + vote);
      }
      if (acknowledgements.get(peer.peerId) instanceof Message.AppendResponse response
          && (stored.term() < response.term() || peer.log.lastIndex() < response.index())) {
        world.fail("after another crash, peer " + peer.peerId + " has " + stored + " and a log up to "
            + peer.log.lastIndex() + ", but has sent " + response);
      }
    }
  }
}
