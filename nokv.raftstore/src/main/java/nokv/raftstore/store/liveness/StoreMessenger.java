package nokv.raftstore.store.liveness;

import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.rank.Rank;
import nokv.raftstore.store.snapshot.SnapshotTransport;

/** Sends messages and snapshots to other stores. Used by the store loop only. */
public final class StoreMessenger {
  public final SnapshotTransport snapshots;
  private final Network network;
  private final StoreIdentities identities;

  public StoreMessenger(Network network, StoreIdentities identities, SnapshotTransport snapshots) {
    this.network = network;
    this.identities = identities;
    this.snapshots = snapshots;
  }

  /** Sends a raft message or a note, see {@code MessageReceiver}. */
  public void send(RaftMessage.Builder message) {
    network.send(message.getTo().getStoreId(), identities.sign(message));
  }

  /** Sends a heartbeat, see {@link StoreLiveness}. */
  void sendHeartbeat(long other, boolean absent, Rank rank, DiskRoom room, String options) {
    var heartbeat = RaftMessage.newBuilder().setFrom(Peer.newBuilder().setStoreId(identities.own().getStoreId()))
        .setTo(Peer.newBuilder().setStoreId(other)).setAbsent(absent).setRank(rank.encode()).setOptions(options);
    send(room.addTo(heartbeat));
  }

  /** See {@link Network#suspect}. */
  void suspect(long other) {
    network.suspect(other);
  }
}
