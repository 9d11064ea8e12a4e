package nokv.raftstore.store;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import nokv.raftstore.proto.Peer;

/**
 * Checks that every region with a majority on healthy stores commits within a bound, while the other stores keep their
 * faults. Healing all stores would hide a leader that is stuck with one follower: it would commit with the other, or be
 * replaced. The idea is that of TigerBeetle's simulator.
 */
final class LivenessCheck {
  /** Enough for a stalled leader to step down, and for elections among stores that were slow. */
  static final Duration BOUND = Duration.ofSeconds(60);
  private static final long PROBE_NANOS = 200_000_000;
  /** More than an election commits by itself. */
  private static final int ENTRIES = 3;

  private final SimulatedCluster cluster;
  private final List<SimulatedStore> healthy;

  LivenessCheck(SimulatedCluster cluster, List<SimulatedStore> healthy) {
    this.cluster = cluster;
    this.healthy = healthy;
  }

  /** @param step advances the simulation */
  void run(Runnable step) {
    var goals = new TreeMap<Long, Long>();
    for (SimulatedStore store : healthy) {
      for (RegionPeer peer : store.store.peers.activePeers()) {
        goals.merge(peer.region().getId(), peer.node.committed() + ENTRIES, Math::max);
      }
    }
    long limit = cluster.world.nanos() + BOUND.toNanos();
    while (!goals.isEmpty()) {
      if (cluster.world.nanos() > limit) {
        throw new AssertionError("the regions " + goals.keySet() + " commit nothing within " + BOUND
            + " with the healthy stores " + healthy.stream().map(store -> store.id).toList()
            + describe(goals.firstKey()));
      }
      goals.keySet().forEach(this::propose);
      for (long end = cluster.world.nanos() + PROBE_NANOS; cluster.world.nanos() < end;) step.run();
      goals.entrySet().removeIf(goal -> !hasHealthyMajority(goal.getKey())
          || peers(healthy, goal.getKey()).anyMatch(peer -> peer.node.committed() >= goal.getValue()));
    }
  }

  private String describe(long region) {
    var text = new StringBuilder();
    for (SimulatedStore store : cluster.stores) {
      if (!store.isUp() || !(store.store.peers.findActive(region) instanceof RegionPeer peer)) continue;
      text.append("\nstore %d: %s, %s, last index %d, %s, %s".formatted(store.id, peer.node.softState(),
          peer.node.hardState(), peer.node.lastIndex(), peer.node.configuration().voters(), store.store.stats()));
    }
    return text.toString();
  }

  /** Asks every peer, as clients would. */
  private void propose(long region) {
    for (SimulatedStore store : cluster.stores) {
      if (!store.isUp() || !(store.store.peers.findActive(region) instanceof RegionPeer peer)) continue;
      store.store.loop.post(() -> {
        if (peer.isClosed()) return;
        peer.handle(() -> {
          peer.ticker.wake();
          peer.node.propose(new byte[0]);
        });
      });
    }
  }

  /** A region may have two peers, or have lost one with a disk. It may also have been merged meanwhile. */
  private boolean hasHealthyMajority(long region) {
    List<Long> running = peers(healthy, region).map(peer -> peer.peerId).toList();
    List<Long> voters = peers(healthy, region).map(RegionPeer::region)
        .max(Comparator.comparingLong(each -> each.getEpoch().getConfVersion())).stream()
        .flatMap(newest -> newest.getPeersList().stream()).filter(peer -> !peer.getLearner()).map(Peer::getPeerId)
        .toList();
    return 2 * voters.stream().filter(running::contains).count() > voters.size();
  }

  private static Stream<RegionPeer> peers(List<SimulatedStore> stores, long region) {
    return stores.stream().map(store -> store.store.peers.findActive(region)).filter(Objects::nonNull);
  }
}
