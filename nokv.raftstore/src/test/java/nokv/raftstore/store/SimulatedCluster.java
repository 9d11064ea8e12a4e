package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreList;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.Topology;
import nokv.testkit.Simulation;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of stores in one thread from one seed. Checks at every step that each term of a region has at most one
 * leader, that a read sees every write acknowledged before it started, and that refused writes never appear. At the
 * end, all stores must have the same data.
 */
final class SimulatedCluster {

  final long seed;
  final Simulation world;
  final SimulatedNetwork network;
  final SimulatedOracle oracle;
  final Topology topology;
  final List<SimulatedStore> stores = new ArrayList<>();
  private final Map<String, String> raftOptions;
  private final @Nullable PlacementOptions placement;
  private final Map<String, Long> leaders = new HashMap<>();
  /** By key: the greatest acknowledged version, and the versions with an unknown outcome. */
  private final long[] acknowledged = new long['z' - 'a' + 1];
  private final List<Long> refused = new ArrayList<>();
  private long nextVersion = 1;
  private final List<String> refusals = new ArrayList<>();
  /** A violation observed by a client, or null. */
  private @Nullable String wrong;
  int writes;
  int reads;
  int undetermined;

  SimulatedCluster(long seed, int size, Map<String, String> raftOptions, String... bounds) {
    this(seed, size, raftOptions, null, bounds);
  }

  /**
   * @param placement null to run without placement
   */
  SimulatedCluster(long seed, int size, Map<String, String> raftOptions, @Nullable PlacementOptions placement,
      String... bounds) {
    this(seed, topology(size, Math.min(3, size), bounds), raftOptions, placement);
  }

  SimulatedCluster(long seed, Topology given, Map<String, String> raftOptions, @Nullable PlacementOptions placement) {
    this.seed = seed;
    world = new Simulation(seed);
    network = new SimulatedNetwork(world);
    oracle = new SimulatedOracle(world);
    topology = given;
    this.raftOptions = raftOptions;
    this.placement = placement;
    for (var store : given.stores()) add(store.storeId(), given);
  }

  /**
   * Adds a store, which has not been started.
   *
   * @param config the topology in its config file
   */
  SimulatedStore add(long id, Topology config) {
    var added = new SimulatedStore(id, world, network, config, raftOptions, listener(id), oracle, placement);
    if (placement == null) added.beforeChangeOfPeers = this::listStores;
    stores.add(added);
    return added;
  }

  /** Gives the running stores a list with all directories, as placement would. */
  void listStores() {
    for (SimulatedStore reader : up()) {
      StoreList before = reader.known.list();
      var list = before.toBuilder().clearStores();
      for (SimulatedStore each : stores) {
        if (each.lastIdentity() instanceof StoreIdentity identity) {
          list.addStoresBuilder().setStoreId(each.id).setAddr("h:1")
              .setIdentity(identity.toBuilder().setClusterId(reader.store.identities.own().getClusterId()));
        }
      }
      if (!list.build().equals(before)) reader.known.update(list.setVersion(before.getVersion() + 1).build());
    }
  }

  /**
   * @param replicas number of peers of each region, on the first stores
   */
  static Topology topology(int size, int replicas, String... bounds) {
    var listed = new ArrayList<Topology.Store>();
    for (long id = 1; id <= size; id++) listed.add(new Topology.Store(id, "h:1", "h:1", "h:1", "h:1"));
    var regions = new ArrayList<Topology.Region>();
    for (int i = 0; i <= bounds.length; i++) {
      var range = new KeyRange(i == 0 ? new byte[0] : bounds[i - 1].getBytes(),
          i == bounds.length ? null : bounds[i].getBytes());
      var peers = new ArrayList<Topology.Peer>();
      for (long id = 1; id <= replicas; id++) peers.add(new Topology.Peer(id, (i + 1) * 100L + id));
      regions.add(new Topology.Region(i + 1, range, 1, 1, peers, 1 + i % replicas));
    }
    return new Topology(8, null, listed, regions);
  }

  private RegionAccess.LeadershipListener listener(long store) {
    return new RegionAccess.LeadershipListener() {
      @Override
      public void onLeading(Region region, long term) {
        Long other = leaders.putIfAbsent(region.getId() + "@" + term, store);
        if (other != null && other != store) {
          fail("stores " + other + " and " + store + " lead region " + region.getId() + " in term " + term + ", seed "
              + seed);
        }
      }

      @Override
      public void onNotLeading(long regionId) {}
    };
  }

  void start() {
    stores.forEach(SimulatedStore::start);
  }

  /** Stops all stores. Their engines have memory outside the heap, which a run of many seeds must free. */
  void stop() {
    up().forEach(store -> store.crash(0));
  }

  /** Runs the cluster until a condition is true. */
  void await(String what, Duration most, BooleanSupplier holds) {
    long limit = world.nanos() + most.toNanos();
    while (!holds.getAsBoolean()) {
      if (world.nanos() > limit) fail(what + " was not reached within " + most + ", seed " + seed);
      step();
    }
  }

  /** Runs the cluster for some time without load. */
  void pass(Duration time) {
    long until = world.nanos() + time.toNanos();
    while (world.nanos() < until) step();
  }

  void step() {
    if (!world.runTask()) world.advanceToNextTimer(Duration.ofMillis(10));
    if (wrong != null) fail(wrong);
  }

  /** Fails if a store may read under its lease while another one leads the region in a later term. */
  void checkLeases() {
    for (SimulatedStore elected : stores) {
      if (!elected.ranLast()) continue;
      for (RegionPeer peer : elected.store.peers.busy()) {
        if (peer.isClosed() || !peer.leads()) continue;
        for (SimulatedStore other : stores) {
          Lease lease = other.isUp() ? other.regions.leaseOf(peer.region().getStartKey().toByteArray()) : null;
          if (lease == null || lease.region().getId() != peer.region().getId()) continue;
          if (lease.term() < peer.node.term() && lease.isValid()) {
            fail("store " + other.id + " has a lease on region " + lease.region().getId() + ", which store "
                + elected.id + " leads in a later term, seed " + seed);
          }
        }
      }
    }
  }

  SimulatedStore any() {
    return stores.get(world.random().nextInt(stores.size()));
  }

  Response ask(SimulatedStore store, Request request) {
    var future = store.endpoint.handle(request).toCompletableFuture();
    await("the answer to " + request.getCommandCase(), Duration.ofSeconds(20), future::isDone);
    return future.join();
  }

  List<nokv.raftstore.proto.RegionStatus> status(SimulatedStore store) {
    return ask(store, Request.newBuilder().setStoreStatus(StoreStatusRequest.getDefaultInstance()).build())
        .getStoreStatus().getRegionsList();
  }

  /** Waits until a region has a leader and returns its store. */
  SimulatedStore leader(long region) {
    var found = new SimulatedStore[1];
    await("a leader of region " + region, Duration.ofSeconds(20), () -> {
      for (SimulatedStore store : stores) {
        if (!store.isUp()) continue;
        for (var status : status(store)) {
          if (status.getRegion().getId() == region && status.getLeader().getStoreId() == store.id) found[0] = store;
        }
      }
      return found[0] != null;
    });
    return found[0];
  }

  static byte[] key(int key) {
    return new byte[] {(byte) ('a' + key)};
  }

  /** Writes the next version of a key through a store, if that leads the region. */
  void write(SimulatedStore store, Region region, int key) {
    RegionAccess access = store.regions;
    access.confirmLeadership(context(region)).whenComplete((lead, error) -> {
      if (error == null) propose(access, lead, key);
      else refusal(error);
    });
  }

  /** Chooses the version only now: confirmations complete in any order, but the versions of a key must ascend. */
  private void propose(RegionAccess access, RegionAccess.Leadership lead, int key) {
    long version = nextVersion++;
    access.propose(lead, List.of(put(key, version))).whenComplete((done, error) -> {
      if (error == null) {
        acknowledged[key] = Math.max(acknowledged[key], version);
        writes++;
      } else if (refusal(error).hasUndetermined()) {
        undetermined++;
      } else {
        refused.add(version);
      }
    });
  }

  private static EngineBatch.Entry put(int key, long version) {
    return new EngineBatch.Entry(0, key(key), version, Kind.PUT, version, 0,
        ByteBuffer.allocate(300).putLong(version).array());
  }

  /** Reads a key through a store, if that leads the region. The read must see every write acknowledged before. */
  void read(SimulatedStore store, Region region, int key) {
    long least = acknowledged[key];
    store.regions.confirmByLease(context(region)).whenComplete((lead, error) -> {
      if (error != null) {
        refusal(error);
        return;
      }
      var found = store.engine.find(0, key(key), Timestamp.MAX);
      long version = found == null ? 0 : found.version();
      if (version < least) {
        wrong = "store " + store.id + " reads version " + version + " of key " + key + ", but " + least
            + " was acknowledged before, seed " + seed;
      }
      reads++;
    });
  }

  private RegionError refusal(Throwable error) {
    Throwable cause = error instanceof CompletionException e ? e.getCause() : error;
    if (cause instanceof RegionException e) return e.error();
    wrong = "a client received " + cause + ", seed " + seed;
    return RegionError.getDefaultInstance();
  }

  static Context context(Region region) {
    return Context.newBuilder().setRegionId(region.getId()).setEpoch(region.getEpoch()).build();
  }

  /** Stops all faults and restarts the stores that are down. */
  void heal() {
    network.loss = 0;
    network.duplication = 0;
    network.delayMillis = 1;
    network.isolated = 0;
    for (SimulatedStore store : stores) if (!store.isUp()) store.start();
  }

  /** Stops all faults and waits until all stores have the same state. There must be no further writes. */
  void healAndAwaitEqualReplicas() {
    heal();
    awaitEqualReplicas();
  }

  /** Waits until all running stores have the same data. There must be no further writes. */
  void awaitEqualReplicas() {
    await("agreement", Duration.ofSeconds(60), this::hasEqualReplicas);
    check();
  }

  private List<SimulatedStore> up() {
    return stores.stream().filter(SimulatedStore::isUp).toList();
  }

  /** Returns true if all peers of each region have applied the complete log and have the same data. */
  private boolean hasEqualReplicas() {
    for (int i = 0; i < 200; i++) step();
    var applied = new HashMap<Long, Long>();
    var peers = new HashMap<Long, Integer>();
    var members = new HashMap<Long, Integer>();
    for (SimulatedStore store : up()) {
      for (RegionPeer peer : store.store.peers.activePeers()) {
        long id = peer.region().getId();
        if (peer.leader() == null || peer.node.lastIndex() != peer.appliedIndex()) return false;
        Long other = applied.putIfAbsent(id, peer.appliedIndex());
        if (other != null && other != peer.appliedIndex()) return false;
        peers.merge(id, 1, Integer::sum);
        members.put(id, peer.region().getPeersCount());
      }
    }
    return peers.equals(members) && !peers.isEmpty();
  }

  private void check() {
    var byRegion = new HashMap<Long, List<String>>();
    for (SimulatedStore store : up()) {
      long listed = 0;
      for (Region region : store.store.peers.regions()) {
        var own = contents(store, RegionState.range(region));
        listed += own.stream().filter(each -> !each.endsWith("DELETE")).count();
        var other = byRegion.putIfAbsent(region.getId(), own);
        if (other != null) {
          assertEquals(other, own, "region " + region.getId() + " on store " + store.id + ", seed " + seed);
        }
        for (int key = 0; key < acknowledged.length; key++) {
          if (RegionState.range(region).contains(key(key))) checkKey(store, key);
        }
      }
      assertEquals(contents(store, KeyRange.ALL).stream().filter(each -> !each.endsWith("DELETE")).count(), listed,
          "store " + store.id + " holds keys of no region, seed " + seed);
    }
  }

  private void checkKey(SimulatedStore store, int key) {
    for (long version : refused) {
      var found = store.engine.find(0, key(key), version);
      assertTrue(found == null || found.version() != version,
          "version " + version + " was refused but exists, seed " + seed);
    }
    if (acknowledged[key] == 0) return;
    var found = store.engine.find(0, key(key), acknowledged[key]);
    assertTrue(found != null && found.version() == acknowledged[key],
        "version " + acknowledged[key] + " of key " + key + " was acknowledged but is lost, seed " + seed);
    assertArrayEquals(put(key, found.version()).value(), found.value());
  }

  /** Returns the contents that a reader above every safe point can see, independent of dropped versions. */
  private List<String> contents(SimulatedStore store, KeyRange range) {
    long safePoint = up().stream().mapToLong(each -> each.store.safePoint().get()).max().orElse(0);
    var all = new ArrayList<String>();
    for (var family : List.of(ColumnFamily.DEFAULT, ColumnFamily.LOCK)) {
      try (var cursor = store.engine.versions(family.id(), RegionState.rangeInFamily(range, family.id()), null)) {
        byte[] floor = {};
        while (cursor.next()) {
          if (cursor.version() <= safePoint) {
            if (Arrays.equals(floor, cursor.key()) || cursor.kind() == Kind.LOCK_ONLY) continue;
            floor = cursor.key();
            if (cursor.kind() != Kind.PUT || Timestamp.expired(cursor.expiryMillis(), safePoint)) continue;
          }
          all.add(family.id() + "/" + new String(cursor.key()) + "@" + cursor.version() + " " + cursor.kind());
        }
      }
    }
    return all;
  }

  /** Sends a request to the leader of the region until it succeeds. Returns the resulting regions. */
  List<Region> administer(long regionId, Function<Region, Request.Builder> request) {
    long limit = world.nanos() + Duration.ofSeconds(60).toNanos();
    while (world.nanos() < limit) {
      for (SimulatedStore store : stores) {
        if (!store.isUp()) continue;
        for (Region region : store.store.peers.regions()) {
          if (region.getId() != regionId) continue;
          var response = ask(store, request.apply(region).setContext(context(region)).build());
          if (!response.hasRegionError()) {
            return switch (response.getResultCase()) {
              case SPLIT_REGION -> response.getSplitRegion().getRegionsList();
              case MERGE_REGION -> response.getMergeRegion().getRegionsList();
              default -> response.getChangePeer().getRegionsList();
            };
          }
          refusals.add(response.getRegionError().getMessage());
        }
      }
      for (int i = 0; i < 50; i++) step();
    }
    throw new AssertionError("region " + regionId + " was not changed, seed " + seed + ": "
        + refusals.subList(Math.max(0, refusals.size() - 10), refusals.size()));
  }
}
