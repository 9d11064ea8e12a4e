package nokv.raftstore.store;

/** Lengthens raft logs as thousands of clients would, at almost no cost. */
public final class EmptyEntries {
  private EmptyEntries() {}

  /** Proposes so many in each region that the store leads. */
  public static void propose(Store store, int count) {
    store.loop.post(() -> {
      for (RegionPeer peer : store.peers.activePeers()) {
        if (!peer.leads() || peer.region().hasMerge() || peer.proposals.isChangingRegion()) continue;
        peer.handle(() -> {
          peer.ticker.wake();
          for (int i = 0; i < count; i++) peer.node.propose(new byte[0]);
        });
      }
    });
  }
}
