package nokv.raftstore.store;

import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;

/** Sends messages and snapshots to other stores. Used by the store loop only. */
final class StoreMessenger {
  final SnapshotTransport snapshots;
  private final Network network;
  private final StoreIdentities identities;

  StoreMessenger(Network network, StoreIdentities identities, SnapshotTransport snapshots) {
    this.network = network;
    this.identities = identities;
    this.snapshots = snapshots;
  }

  /** Sends a raft message or a note, see {@link MessageReceiver}. */
  void send(RaftMessage.Builder message) {
    network.send(message.getTo().getStoreId(), fromHere(message));
  }

  private RaftMessage fromHere(RaftMessage.Builder message) {
    return message.setFromDirectory(identities.own().getDirectoryId()).build();
  }

  /** Sends a sign of life, see {@link StoreLiveness}. */
  void sendSignOfLife(long other, boolean absent, String options) {
    send(RaftMessage.newBuilder().setFrom(Peer.newBuilder().setStoreId(identities.own().getStoreId()))
        .setTo(Peer.newBuilder().setStoreId(other)).setAbsent(absent).setOptions(options));
  }

  /** See {@link Network#suspect}. */
  void suspect(long other) {
    network.suspect(other);
  }
}
