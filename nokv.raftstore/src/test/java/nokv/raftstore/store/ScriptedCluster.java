package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.fail;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.LongFunction;
import nokv.raftstore.client.Router;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.txn.client.RaftStore;
import nokv.runtime.fetch.FollowerReplica;

/**
 * A simulated cluster that executes a given sequence of events, for cases that random simulation would reach only after
 * many seeds. Every store has a peer of every region, and store 1 leads region 1 at first. {@link GroupInvariants} are
 * checked after every step.
 */
final class ScriptedCluster {
  private static final long CLIENT = 99;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  final SimulatedCluster cluster;
  final Router router;
  final RaftStore client;
  private final GroupInvariants invariants = new GroupInvariants();
  private boolean checksGroups = true;

  ScriptedCluster(long seed, int size, String... bounds) {
    this(seed, size, store -> Map.of(), bounds);
  }

  /** @param options returns the block {@code raft} of a store */
  ScriptedCluster(long seed, int size, LongFunction<Map<String, String>> options, String... bounds) {
    cluster = new SimulatedCluster(seed, SimulatedCluster.topology(size, size, bounds), Map.of(), null);
    for (SimulatedStore store : cluster.stores) store.setOptions(options.apply(store.id));
    cluster.start();
    var environment = cluster.world.start().environment();
    router = new Router(environment, cluster.network.of(CLIENT), cluster.topology,
        Router.Settings.of(cluster.topology));
    client = new RaftStore(environment, router, cluster.oracle, 1 << 20, Duration.ofHours(1));
    runUntil("a leader of every region", () -> cluster.topology.regions().stream()
        .allMatch(region -> leader(region.id()) != 0));
    transferTo(1);
    // Wait until all stores know the leader.
    pass(Duration.ofMillis(200));
  }

  private void step() {
    cluster.step();
    if (!checksGroups) return;
    for (SimulatedStore store : cluster.stores) if (store.ranLast()) invariants.checkStore(store);
    cluster.checkLeases();
  }

  /** For a fault that Raft does not survive. */
  void stopCheckingGroups() {
    checksGroups = false;
  }

  void runUntil(String what, BooleanSupplier holds) {
    long limit = cluster.world.nanos() + TIMEOUT.toNanos();
    while (!holds.getAsBoolean()) {
      if (cluster.world.nanos() > limit) {
        fail(what + " was not reached within " + TIMEOUT + ", seed " + cluster.seed);
      }
      step();
    }
  }

  void pass(Duration time) {
    long until = cluster.world.nanos() + time.toNanos();
    while (cluster.world.nanos() < until) step();
  }

  <T> T get(CompletionStage<T> stage) {
    var future = stage.toCompletableFuture();
    runUntil("an answer", future::isDone);
    return future.join();
  }

  /** Compares the data of replicas with the same applied index. */
  void compare() {
    for (SimulatedStore store : cluster.stores) if (store.isUp()) invariants.compare(store);
  }

  /** Stops all faults and checks that all replicas end with the same data. */
  void settle() {
    cluster.network.filter = null;
    cluster.network.brokenLinks.clear();
    cluster.heal();
    pass(Duration.ofSeconds(2));
    cluster.healAndAwaitEqualReplicas();
  }

  /** Returns a client in the process of a follower, once it reads the replica there. Needs the leaders together. */
  RaftStore readingFollower(long id) {
    RaftStore opened = store(id).localClient(store(id).environment, cluster.network.of(id));
    runUntil("a readable replica", opened.unwrap(FollowerReplica.class).orElseThrow()::isReadable);
    return opened;
  }

  SimulatedStore store(long id) {
    return cluster.stores.get((int) id - 1);
  }

  RegionPeer peer(long store, long region) {
    var peer = store(store).store.peers.findActive(region);
    if (peer == null) {
      throw new AssertionError("region " + region + " is not on store " + store + ", seed " + cluster.seed);
    }
    return peer;
  }

  Region region(long id) {
    return cluster.stores.stream().filter(SimulatedStore::isUp).map(store -> store.store.peers.findActive(id))
        .filter(peer -> peer != null && peer.leads()).findFirst().orElseThrow().region();
  }

  /** Returns the store that leads a region in the greatest term; 0 if there is none. */
  long leader(long region) {
    long found = 0;
    long term = 0;
    for (SimulatedStore store : cluster.stores) {
      var peer = store.isUp() ? store.store.peers.findActive(region) : null;
      if (peer == null || !peer.leads() || peer.node.term() < term) continue;
      found = store.id;
      term = peer.node.term();
    }
    return found;
  }

  /**
   * Partitions the network: only stores of the same group can communicate, and stores in no group are isolated. Clients
   * reach all stores.
   */
  void partition(List<Set<Long>> groups) {
    cluster.network.brokenLinks.clear();
    for (SimulatedStore from : cluster.stores) {
      for (SimulatedStore to : cluster.stores) {
        boolean together = groups.stream().anyMatch(group -> group.contains(from.id) && group.contains(to.id));
        if (!together) cluster.network.brokenLinks.add(new SimulatedNetwork.NetworkLink(from.id, to.id));
      }
    }
  }

  /** Makes the leader of region 1 hand over to a store. */
  void transferTo(long store) {
    runUntil("store " + store + " as a leader", () -> {
      long leading = leader(1);
      if (leading == store) return true;
      if (leading != 0) {
        store(leading).store.loop.post(() -> peer(leading, 1).transferLeadership(peer(store, 1).self()));
      }
      pass(Duration.ofMillis(100));
      return false;
    });
  }

  /** Lets only the given store win an election. {@code sieve} selects further messages to drop meanwhile. */
  void elect(long store, long region, SimulatedNetwork.MessageFilter sieve) {
    cluster.network.filter = (from, to, said) -> (said instanceof Message.VoteRequest && from != store)
        || sieve.drops(from, to, said);
    long term = peer(store, region).node.term();
    runUntil("store " + store + " leads", () -> {
      RegionPeer peer = peer(store, region);
      if (peer.leads() && peer.node.term() > term) return true;
      store(store).store.loop.post(() -> {
        peer.ticker.wake();
        peer.node.campaign();
        peer.scheduleWork();
      });
      pass(Duration.ofMillis(40));
      return false;
    });
    cluster.network.filter = sieve;
  }

  void elect(long store, long region) {
    elect(store, region, (from, to, said) -> false);
  }
}
