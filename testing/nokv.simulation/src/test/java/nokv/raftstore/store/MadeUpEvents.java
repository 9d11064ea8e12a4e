package nokv.raftstore.store;

import java.util.function.Consumer;
import nokv.raftstore.store.peer.RegionPeer;

/** Makes the leaders of a store do what raft allows at any time, but what real causes would make expensive. */
public final class MadeUpEvents {
  private MadeUpEvents() {}

  /** Lengthens their logs as thousands of clients would. */
  public static void proposeEmptyEntries(Store store, int count) {
    forLeaders(store, peer -> {
      if (peer.region().hasMerge() || peer.proposals.isChangingRegion()) return;
      for (int i = 0; i < count; i++) peer.node.propose(new byte[0]);
    });
  }

  /** Makes them stand for election again. */
  public static void stepDown(Store store) {
    forLeaders(store, peer -> peer.node.stepDown(0));
  }

  private static void forLeaders(Store store, Consumer<RegionPeer> event) {
    store.loop.post(() -> {
      for (RegionPeer peer : store.peers.activePeers()) {
        if (!peer.leads()) continue;
        peer.handle(() -> {
          peer.ticker.wake();
          event.accept(peer);
        });
      }
    });
  }
}
